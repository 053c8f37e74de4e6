//! The configuration.

use crate::edgecache::json::{self, Kind, Value};
use crate::edgecache::{config, Started};

pub const SERVICE: &str = "com.docker.compose.service";
pub const PROJECT: &str = "com.docker.compose.project";

pub struct Options {
    pub url: String, // without a slash at its end
    pub label: String,
    pub project: Option<String>,
    pub network: Option<String>,
    pub published: bool,
    pub host: Option<String>,
    pub port: Option<u16>,
    pub metadata: Vec<String>,
}

impl Options {
    /// Reads the configuration. The error names all mistakes.
    pub fn read() -> Started<Options> {
        let text = config("").unwrap_or_else(|| "{}".into());
        let mut r = Reader { all: json::parse(&text).map_err(|e| e.text)?, mistakes: Vec::new() };
        let url = r.take("url", "http://host or https://host", |v| word(v).filter(|u| is_url(u)));
        let o = Options {
            url: url.as_deref().unwrap_or("http://docker").trim_end_matches('/').into(),
            label: r.take("label", "the name of a label", |v| word(v).filter(|l| !l.contains('='))).unwrap_or_else(|| SERVICE.into()),
            project: r.take("project", "the name of a Compose project", word),
            network: r.take("network", "the name of a network", word),
            published: r.take("published", "true or false", Value::boolean).unwrap_or(false),
            host: r.take("host", "a name or an IP address without a port", |v| word(v).filter(|h| is_host(h))),
            port: r.take("port", "1 to 65535", port),
            metadata: r.take("metadata", "a list of names of labels", words).unwrap_or_default(),
        };
        if o.published && r.all.get("host").is_none() {
            r.mistakes.push("host: missing; with published, the address at which clients reach the engine's machine expected".into());
        }
        if o.published && o.network.is_some() {
            r.mistakes.push("network: published ports are on no network; only one of network and published expected".into());
        }
        if r.mistakes.is_empty() {
            Ok(o)
        } else {
            Err(r.mistakes.join("; "))
        }
    }
}

struct Reader<'a> {
    all: Value<'a>,
    mistakes: Vec<String>,
}

impl<'a> Reader<'a> {
    fn take<T>(&mut self, key: &str, expected: &str, read: impl Fn(Value<'a>) -> Option<T>) -> Option<T> {
        let value = read(self.all.get(key)?);
        if value.is_none() {
            self.mistakes.push(format!("{}: {} expected", key, expected));
        }
        value
    }
}

/// A text that is not empty.
pub fn word(v: Value) -> Option<String> {
    v.text().filter(|text| !text.is_empty()).map(String::from)
}

pub fn port(v: Value) -> Option<u16> {
    u16::try_from(v.whole()?).ok().filter(|port| *port > 0)
}

fn words(v: Value) -> Option<Vec<String>> {
    v.items().map(word).collect::<Option<_>>().filter(|_| v.kind() == Kind::List)
}

fn is_url(url: &str) -> bool {
    let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://")).unwrap_or("");
    !rest.is_empty() && !rest.starts_with('/') && !rest.bytes().any(|c| c <= b' ' || b"?#@".contains(&c))
}

/// An IPv6 address has at least two colons, so a single one comes before a port.
fn is_host(host: &str) -> bool {
    host.bytes().all(|c| c.is_ascii_alphanumeric() || b".-_:".contains(&c)) && host.bytes().filter(|c| *c == b':').count() != 1
}
