//! cloudmap: the services of one namespace of AWS Cloud Map. The host signs the requests:
//! see README.md.

#[path = "cloudmap/api.rs"]
mod api;
#[path = "cloudmap/changes.rs"]
mod changes;
#[path = "../../../pdk/rust/adapter.rs"]
mod edgecache;
#[path = "cloudmap/service.rs"]
mod service;

use api::Api;
use changes::Seen;
use edgecache::{config, deliberate, found, not_found, Answer, Error, Names, Poll, Started};

edgecache::adapter!(start, lookup, list, poll);

pub struct Registry {
    api: Api,
    seen: Option<Seen>,
}

fn start() -> Started<Registry> {
    let url = base("url")?.ok_or("url: missing; one such as https://servicediscovery.eu-west-1.amazonaws.com expected")?;
    let data_url = base("data_url")?.unwrap_or_else(|| url.replacen("://servicediscovery", "://data-servicediscovery", 1));
    let namespace = config("/namespace").filter(|n| !n.is_empty()).ok_or("namespace: missing; its HTTP name expected")?;
    Ok(Registry { api: Api { url, data_url, namespace }, seen: None })
}

/// The URL in a setting, with the slash to which requests go.
fn base(key: &str) -> Started<Option<String>> {
    match config(&format!("/{}", key)) {
        None => Ok(None),
        Some(url) if url.starts_with("https://") || url.starts_with("http://") => Ok(Some(format!("{}/", url.trim_end_matches('/')))),
        Some(_) => Err(format!("{}: a URL that begins with https:// or http:// expected", key)),
    }
}

/// The record's content is its version, because Cloud Map's revision ignores health.
fn lookup(r: &mut Registry, name: &str, _held: Option<&str>) -> Answer {
    deliberate(); // Cloud Map does not lose registrations
    match r.api.discover(name)? {
        Some(answer) => found(service::record_of(name, &answer)?, None),
        None => not_found(),
    }
}

/// Lists one page. A cursor is the namespace's ID, a space, and Cloud Map's token.
fn list(r: &mut Registry, cursor: Option<&str>) -> Result<Names, Error> {
    let (id, token) = match cursor.and_then(|c| c.split_once(' ')) {
        Some((id, token)) => (id.to_string(), Some(token)),
        None => (r.api.namespace_id()?, None),
    };
    let page = r.api.services(&id, token)?;
    Ok(Names { names: page.names, next: page.next.map(|token| format!("{} {}", id, token)) })
}

fn poll(r: &mut Registry, poll: &mut Poll) -> Result<u32, Error> {
    deliberate();
    changes::poll(&r.api, &mut r.seen, poll)?;
    Ok(i32::MAX as u32) // the registry's key poll shortens the pause
}

#[cfg(test)]
#[path = "cloudmap/tests.rs"]
mod tests;
