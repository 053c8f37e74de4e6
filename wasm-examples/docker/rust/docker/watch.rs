//! The watch. An event only says which container to list again, so that lookups and the
//! watch make their records of the same answers.

use crate::container::{record_of, Container, Containers};
use crate::edgecache::{deliberate, now, Error, Watch};
use crate::engine::{self, Events, Which};
use crate::options::Options;
use std::collections::{BTreeMap, BTreeSet};

/// The engine announces some changes before its list has them, such as pause and die. So
/// a container is listed at once, and again after each of these pauses, in milliseconds.
const PAUSES: [u64; 4] = [25, 100, 400, 1600];

/// For more containers than this, the watch lists all of them. A URL has limited room.
const MOST_IDS: usize = 64;

/// The host ends a watch that does not commit for 90 s.
const LONGEST_INTERVAL: u32 = 60_000;

/// When a container is listed next, and how often it was since its last event.
#[derive(Clone, Copy)]
struct Turn {
    at: u64,
    listed: usize,
}

pub fn watch(o: &mut Options, w: &mut Watch) -> Result<(), Error> {
    let interval = w.heartbeat().min(LONGEST_INTERVAL) as u64;
    let mut events = Events::open(o)?; // before the list, so that nothing falls between them
    let mut clock = Clock { read: now(), passed: 0 };
    let mut known = Containers::new();
    update(w, &mut known, engine::containers(o, Which::All)?, None)?;
    w.complete()?;
    let mut turns = BTreeMap::<String, Turn>::new();
    let mut confirm_at = interval;
    loop {
        let next = turns.values().map(|turn| turn.at).fold(confirm_at, u64::min);
        let announced = events.read(next.saturating_sub(clock.now()) as u32)?;
        let at = clock.now();
        for id in announced {
            turns.insert(id, Turn { at, listed: 0 });
        }
        let due = take_due(&mut turns, at);
        if at >= confirm_at || due.len() > MOST_IDS {
            // The stream has no heartbeat, so only a list shows that it has missed nothing.
            update(w, &mut known, engine::containers(o, Which::All)?, None)?;
            confirm_at = clock.now() + interval;
        } else if !due.is_empty() {
            update(w, &mut known, engine::containers(o, Which::Ids(&due))?, Some(&due))?;
        } else {
            continue;
        }
        w.commit()?;
    }
}

/// Returns the containers whose turn it is, and gives each its next one.
fn take_due(turns: &mut BTreeMap<String, Turn>, at: u64) -> Vec<String> {
    let mut due = Vec::new();
    turns.retain(|id, turn| {
        if turn.at > at {
            return true;
        }
        due.push(id.clone());
        // Turns are rounded up to whole pauses, so that many containers share a request.
        let next = PAUSES.get(turn.listed).map(|pause| Turn { at: (at + 2 * pause - 1) / pause * pause, listed: turn.listed + 1 });
        next.map(|next| *turn = next).is_some()
    });
    due
}

/// Takes over a list of the containers that were asked for, or of all, and tells the
/// services that have changed.
fn update(w: &mut Watch, known: &mut Containers, listed: Containers, asked: Option<&[String]>) -> Result<(), Error> {
    deliberate();
    let mut changed = BTreeSet::new();
    known.retain(|id, old| {
        let stays = listed.get(id).map_or_else(|| asked.map_or(false, |ids| !ids.contains(id)), |new| new == old);
        if !stays {
            changed.insert(old.service.clone());
        }
        stays
    });
    for (id, new) in listed {
        known.entry(id).or_insert_with(|| {
            changed.insert(new.service.clone());
            new
        });
    }
    let mut members = BTreeMap::<&str, Vec<(&String, &Container)>>::new();
    for (id, container) in known.iter().filter(|(_, c)| changed.contains(&c.service)) {
        members.entry(&container.service).or_default().push((id, container));
    }
    for service in &changed {
        match record_of(service, members.remove(service.as_str()).unwrap_or_default()) {
            Some(record) => w.upsert(service, record)?,
            None => w.delete(service)?,
        }
    }
    Ok(())
}

/// Counts milliseconds, and does not go back when the machine's clock is set back.
struct Clock {
    read: u64,
    passed: u64,
}

impl Clock {
    fn now(&mut self) -> u64 {
        let before = std::mem::replace(&mut self.read, now());
        self.passed += self.read.saturating_sub(before);
        self.passed
    }
}
