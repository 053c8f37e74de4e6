//! What a handler says about caching, and its bindings (docs/extend/handler-caching.md). Both need ABI 1.6.

use super::{fetch, Body, Error};
use http::{Request, StatusCode};

/// Says how the node caches a fetch. Put it into the extensions of the request.
#[derive(Clone, Debug, Default)]
pub struct Caching {
    /// In seconds, for the statuses from 200 to 299. With 0 the response is only for an outage, and below that it is not stored.
    pub ttl: Option<i32>,
    /// The same for single statuses. It comes before `ttl`.
    pub status_ttl: Vec<(u16, i32)>,
    /// Stands for the query and the body.
    pub key: Option<String>,
    pub tags: Vec<String>,
    /// A POST only reads.
    pub post: bool,
    /// What a write invalidates, in place of its URL.
    pub purge_tags: Vec<String>,
}

#[derive(Clone)]
struct Binding(String);

/// Reads a key in one of the handler's `bindings`. For a service, that gives its healthy instances as a
/// JSON array. A kept response changes with the value. An error says that the node cannot know it.
pub fn value(binding: &str, key: &str) -> Result<Option<Vec<u8>>, Error> {
    let response = fetch(Request::get(format!("/?{}", escaped(key))).extension(Binding(binding.into())).body(Body::default())?)?;
    match response.status() {
        StatusCode::OK => Ok(Some(response.into_body().bytes()?)),
        StatusCode::NOT_FOUND => Ok(None),
        _ => Err(format!("binding {}: {}", binding, response.into_body().text()?).into()),
    }
}

/// Returns what a head says of the caching of a request.
pub(super) fn lines(of: &http::Extensions) -> String {
    let line = |name: &str, text: &String| format!(":{}: {}\n", name, escaped(text));
    let mut lines: String = of.get::<Binding>().iter().map(|binding| line("binding", &binding.0)).collect();
    let c = match of.get::<Caching>() {
        Some(c) => c,
        None => return lines,
    };
    let mut ttls: Vec<_> = c.status_ttl.iter().map(|(status, ttl)| format!("{}={}", status, ttl)).collect();
    ttls.extend(c.ttl.map(|ttl| format!("200-299={}", ttl)));
    if !ttls.is_empty() {
        lines += &format!(":ttl: {}\n", ttls.join(" "));
    }
    if c.post {
        lines += ":post: read\n";
    }
    lines.extend(c.key.iter().map(|key| line("key", key)));
    lines.extend(c.tags.iter().map(|tag| line("tag", tag)));
    lines.extend(c.purge_tags.iter().map(|tag| line("purge", tag)));
    lines
}

pub(super) fn escaped(text: &str) -> String {
    text.bytes().map(|byte| if byte.is_ascii_alphanumeric() { char::from(byte).into() } else { format!("%{:02X}", byte) }).collect()
}
