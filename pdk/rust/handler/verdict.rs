//! What a guard returns to let a request go on (docs/extend/guards.md). It needs ABI 1.6.

use super::{head, Body};
use http::{HeaderMap, HeaderName, Response, StatusCode};

/// Says how an admitted request goes on.
#[derive(Clone, Debug, Default)]
pub struct Verdict {
    /// Promises that any request with the same reads is admitted before this time, in milliseconds since 1970, so the node
    /// need not ask again. Leave it out if the verdict depends on chance or on an earlier request. If it is past, the client gets 403.
    pub until: Option<i64>,
    /// These headers replace those of the request.
    pub set: HeaderMap,
    pub remove: Vec<HeaderName>,
}

/// The client gets this status if code copies the result of `admit` without its extensions.
pub(super) const STAND_IN: StatusCode = StatusCode::INTERNAL_SERVER_ERROR;

/// Returns what a handler returns to let the request go on, with its body, to the next handler or the cache.
pub fn admit(verdict: Verdict) -> Response<Body> {
    let mut response = Response::new(Body::default());
    *response.status_mut() = STAND_IN;
    response.extensions_mut().insert(verdict);
    response
}

pub(super) fn head_of(verdict: &Verdict, saw_url: bool) -> Vec<u8> {
    let mut lines = String::from(if saw_url { "admit\n" } else { "admit\n:urls: all\n" });
    lines.extend(verdict.until.map(|until| format!(":until: {}\n", until)));
    lines.extend(verdict.remove.iter().map(|name| format!(":drop: {}\n", name)));
    let mut head = lines.into_bytes();
    for (name, value) in &verdict.set {
        head::put_field(&mut head, name, value);
    }
    head
}
