//! Polls: each service is read again and compared. DiscoverInstancesRevision would save
//! no request, and misses changes of health.

use crate::api::Api;
use crate::edgecache::{Error, Poll};
use crate::service::record_of;
use std::collections::hash_map::DefaultHasher;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

/// A poll has limits of requests and of fuel. Beyond these amounts, it leaves the services
/// to lookups of the host, each of which has its own limits.
const MOST_REQUESTS: usize = 200;
const MOST_BYTES: usize = 1 << 20;

/// The names of the last poll, each with the hash of its record if the poll has read it.
pub type Seen = BTreeMap<String, Option<u64>>;

pub fn poll(api: &Api, seen: &mut Option<Seen>, poll: &mut Poll) -> Result<(), Error> {
    let before = seen.take().filter(|s| poll.cursor() == Some(&cursor_of(s)));
    if before.is_none() && poll.cursor().is_some() {
        poll.again()?; // the cursor is another instance's
    }
    let (before, mut now) = (before.unwrap_or_default(), Seen::new());
    let (names, mut requests) = all_names(api)?;
    let mut bytes = 0;
    for name in names {
        let mut record = None;
        if requests < MOST_REQUESTS && bytes < MOST_BYTES {
            requests += 1;
            let answer = match api.discover(&name)? {
                Some(answer) => answer,
                None => continue, // it was deleted after the list
            };
            bytes += answer.len();
            record = record_of(&name, &answer).ok(); // the host's lookup reports the error, for this name alone
        }
        let hash = record.as_ref().map(hash_of);
        match record {
            None => poll.invalidate(&name)?,
            Some(record) if before.get(&name) != Some(&hash) => poll.upsert(&name, record)?,
            Some(_) => {}
        }
        now.insert(name, hash);
    }
    for name in before.keys().filter(|name| !now.contains_key(*name)) {
        poll.delete(name)?;
    }
    poll.next(cursor_of(&now));
    *seen = Some(now);
    Ok(())
}

/// The names of all services, and how many pages they took.
fn all_names(api: &Api) -> Result<(BTreeSet<String>, usize), Error> {
    let (id, mut names, mut token, mut pages) = (api.namespace_id()?, BTreeSet::new(), None, 0);
    while pages == 0 || token.is_some() {
        let page = api.services(&id, token.as_deref())?;
        names.extend(page.names);
        token = page.next;
        pages += 1;
    }
    Ok((names, pages))
}

fn hash_of(text: &String) -> u64 {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish()
}

/// Only the instance that has made the last poll knows what the host has. The host
/// passes no other cursor to it, so the number of names is enough of a check.
fn cursor_of(seen: &Seen) -> String {
    seen.len().to_string()
}
