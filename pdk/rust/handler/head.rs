//! Heads in the form of the ABI. The types of `http` admit no line break, so nothing here checks for one.

use super::{caching, host, Error, Shown};
use http::{request, response, HeaderMap, HeaderName, HeaderValue};

/// Returns the headers of a handle.
pub fn headers(handle: i64) -> Result<HeaderMap, Error> {
    let lines = host::read(|buffer| host::headers(handle, buffer)).unwrap_or_default();
    let mut headers = HeaderMap::new();
    for (name, value) in fields(&lines) {
        headers.append(HeaderName::from_bytes(name)?, HeaderValue::from_bytes(value)?);
    }
    Ok(headers)
}

/// Splits lines `Name: value`. A name may begin with a colon.
pub fn fields(lines: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    lines.split(|&byte| byte == b'\n').filter_map(|line| {
        let space = line.iter().position(|&byte| byte == b' ')?;
        Some((line[..space].strip_suffix(b":")?, &line[space + 1..]))
    })
}

pub fn of_request(parts: &request::Parts, passed: Option<i64>) -> Vec<u8> {
    let mut head = Vec::with_capacity(256);
    put(&mut head, &[parts.method.as_str(), " "]);
    if let Some(authority) = parts.uri.authority() {
        put(&mut head, &[parts.uri.scheme_str().unwrap_or("http"), "://", authority.as_str()]);
    }
    put(&mut head, &[parts.uri.path()]);
    if let Some(query) = parts.uri.query() {
        put(&mut head, &["?", query]);
    }
    end_first_line(&mut head, passed);
    put(&mut head, &[&caching::lines(&parts.extensions)]);
    let shown = parts.extensions.get::<Shown>().map(|shown| &shown.0);
    if let Some(shown) = shown {
        put(&mut head, &[":headers: 1\n"]);
        for name in shown.keys().filter(|&name| !parts.headers.contains_key(name)) {
            put(&mut head, &[":drop: ", name.as_str(), "\n"]);
        }
    }
    for (name, value) in &parts.headers {
        if shown.map_or(true, |shown| !places(shown, name).eq(places(&parts.headers, name))) {
            put_field(&mut head, name, value);
        }
    }
    head
}

/// Returns where the values of a header lie. A clone shares them, and an equal value of the handler's own does not.
/// The host must learn of that one, or a client could keep it out of the cache key by sending it too.
fn places<'a>(headers: &'a HeaderMap, name: &HeaderName) -> impl Iterator<Item = *const [u8]> + 'a {
    headers.get_all(name).into_iter().map(|value| value.as_bytes() as *const [u8])
}

#[test]
fn only_a_header_that_the_handler_has_set_is_in_the_head() {
    let red = || HeaderValue::from_bytes(b"red").unwrap();
    let (mut parts, ()) = http::Request::get("/").header("team", red()).header("other", red()).body(()).unwrap().into_parts();
    parts.extensions.insert(Shown(parts.headers.clone()));
    parts.headers.insert("team", red());
    assert_eq!(of_request(&parts, None), b"GET /\n:headers: 1\nteam: red\n");
}

pub fn of_response(parts: &response::Parts, passed: Option<i64>) -> Vec<u8> {
    let mut head = Vec::with_capacity(512);
    put(&mut head, &[parts.status.as_str()]);
    end_first_line(&mut head, passed);
    for (name, value) in &parts.headers {
        put_field(&mut head, name, value);
    }
    head
}

fn end_first_line(head: &mut Vec<u8>, passed: Option<i64>) {
    head.push(b'\n');
    if let Some(handle) = passed {
        put(head, &[":body: ", &handle.to_string(), "\n"]);
    }
}

pub fn put_field(head: &mut Vec<u8>, name: &HeaderName, value: &HeaderValue) {
    put(head, &[name.as_str(), ": "]);
    head.extend_from_slice(value.as_bytes());
    head.push(b'\n');
}

fn put(head: &mut Vec<u8>, texts: &[&str]) {
    for text in texts {
        head.extend_from_slice(text.as_bytes());
    }
}
