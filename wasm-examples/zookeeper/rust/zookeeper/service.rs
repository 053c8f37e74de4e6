//! What both layouts make of nodes.

use crate::edgecache::{record, Record};

pub struct Instance {
    pub id: String,
    /// When it was registered. Of two with the same id, the later one counts.
    pub since: u64,
    /// A record with only this instance, or why its node cannot be read.
    pub read: Result<Record, &'static str>,
}

pub enum Service {
    Absent,
    Found(String),
    Unreadable(String),
    Closed(String), // by an ACL
}

/// The service that has these instances, below a path.
pub fn of(name: &str, path: &str, mut all: Vec<&Instance>) -> Service {
    if let Some(Instance { id, read: Err(why), .. }) = all.first().filter(|_| all.iter().all(|i| i.read.is_err())) {
        return Service::Unreadable(format!("{}/{}: {}; no instance can be read", path, id, why));
    }
    all.sort_by(|a, b| a.id.cmp(&b.id).then(b.since.cmp(&a.since)));
    all.dedup_by_key(|i| &i.id);
    let mut whole = record(name);
    for instance in all {
        match &instance.read {
            Ok(one) => drop(whole.instances_of(one)),
            Err(_) => drop(whole.instance(&instance.id)), // without an address, so the host leaves it out and reports it
        }
    }
    Service::Found(whole.json())
}

/// A record that the host cannot read, so that it keeps its earlier answer for the name.
pub fn unreadable(name: &str) -> String {
    let mut r = record(name);
    r.instance("unreadable");
    r.json()
}

/// Whether a key of metadata is named like a credential. Dubbo registers the token that
/// lets a client call the provider, and ZooKeeper's ACLs do not reach a node's clients.
pub fn is_secret(key: &str) -> bool {
    let key = key.as_bytes();
    let ends = |word: &str| key.len() >= word.len() && key[key.len() - word.len()..].eq_ignore_ascii_case(word.as_bytes());
    ["token", "password", "secret", "secretkey", "accesskey", "secret-key", "access-key"].into_iter().any(ends)
}

/// Whether so many milliseconds since 1970 are a time that the host takes.
pub fn is_time(ms: u64) -> bool {
    (1..7_258_118_400_000).contains(&ms) // the year 2200
}
