//! The plugin kit for handlers in Rust, of ABI 1.5 (docs/extend/handlers.md). It needs the
//! crate `http`, so Cargo builds the plugin.
//!
//! ```text
//! #[path = "…/pdk/rust/handler.rs"]
//! mod edgecache;
//! edgecache::handler!(handle);
//!
//! fn handle(request: Request<Body>) -> Result<Response<Body>, Error>
//! ```
//!
//! With `handler!(start, handle)`, `fn start() -> Result<T, Error>` runs once for each module
//! instance, and `handle` gets `&mut T` before the request. After an error of `handle`, the
//! client gets 502.
//!
//! The request has an absolute URI, and the headers that needs.headers of the manifest lists, or
//! all if there is no such list. The response depends on each of them, so list few.
//!
//! A handler that only decides who may ask returns `admit(verdict)`. With `guard!` in place of `handler!`, it gets
//! a HeaderMap in place of the request. It does not see the URL unless it calls `request()`, so the
//! node keeps its verdict for all URLs.
//!
//! Elsewhere the kit compiles as it is, for `cargo test`: see `testing`.
#![allow(dead_code, unused_imports, unused_macros)]

#[path = "handler/body.rs"]
mod body;
#[path = "handler/caching.rs"]
mod caching;
#[path = "handler/head.rs"]
mod head;
#[path = "handler/host.rs"]
mod host;
#[cfg(target_arch = "wasm32")]
#[path = "adapter/memory.rs"]
mod memory;
#[path = "handler/serve.rs"]
pub mod serve;
#[cfg(not(target_arch = "wasm32"))]
#[path = "handler/testing.rs"]
pub mod testing;
#[path = "handler/verdict.rs"]
mod verdict;

pub use body::Body;
pub use caching::{value, Caching};
use http::{HeaderMap, Request, Response, StatusCode};
pub use serve::request;
pub use verdict::{admit, Verdict};

/// Any error, so that `?` works on all.
pub type Error = Box<dyn std::error::Error>;

/// Marks the client's request, and has its headers as the handler got them.
#[derive(Clone)]
struct Shown(HeaderMap);

/// Has the flags of http_respond.
#[derive(Clone)]
struct Cacheable(i32);

/// Fetches through the cache, on behalf of the present client, and waits for the head of the
/// response. The URI is a path of the handler's own mirror, or has the name of another mirror as
/// its host. Whatever a mirror or its origin refuses is a response, and so is a redirect.
///
/// The client's request, also after edits or `into_parts`, carries the headers that the handler
/// was not shown. To remove such a header, list it in needs.headers. A new request has only its own.
pub fn fetch(request: Request<Body>) -> Result<Response<Body>, Error> {
    let (parts, body) = request.into_parts();
    let handle = body.send(|passed, made| host::send(&head::of_request(&parts, passed), made));
    if handle < 0 {
        return Err(host::refusal(handle));
    }
    let mut response = Response::new(Body::held(handle));
    *response.status_mut() = StatusCode::from_u16(host::status(handle) as u16)?;
    *response.headers_mut() = head::headers(handle)?;
    Ok(response)
}

/// Fetches a URI with GET, and with none of the client's headers.
pub fn get(uri: &str) -> Result<Response<Body>, Error> {
    fetch(Request::get(uri).body(Body::default())?)
}

/// Lets the node keep a response until something that the handler has fetched changes. Use it only
/// if the response depends on nothing but the request, the fetches and the configuration. The kit
/// cannot tell whether the handler has used the clock, chance or an earlier request.
pub fn cacheable(mut response: Response<Body>) -> Response<Body> {
    response.extensions_mut().insert(Cacheable(host::CACHEABLE));
    response
}

/// Is `cacheable` for a response that also depends on the clock. The node keeps it for no longer
/// than the s-maxage that the handler has put into its Cache-Control.
pub fn expiring(mut response: Response<Body>) -> Response<Body> {
    response.extensions_mut().insert(Cacheable(host::CACHEABLE | host::VOLATILE));
    response
}

/// Returns the milliseconds since 1970.
pub fn now_ms() -> i64 {
    host::now_ms()
}

/// The level of a line in the host's log, lowest first.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Level {
    Trace,
    Debug,
    Info,
    Warn,
    Error,
}

/// Writes a line to the host's log, which accepts about 100 lines a second from a plugin.
pub fn log(level: Level, text: &str) {
    host::log(level as i32, text)
}

/// Returns the configuration at a JSON pointer (RFC 6901); "" is all of it. A string is returned
/// as its text, and any other value as JSON.
pub fn config(pointer: &str) -> Option<String> {
    host::read(|buffer| host::config_get(pointer, buffer)).map(|text| String::from_utf8_lossy(&text).into())
}

/// Exports a handler.
macro_rules! handler {
    ($handle:expr) => {
        $crate::edgecache::handler!(|| Ok(()), |_: &mut (), request| $handle(request));
    };
    ($start:expr, $handle:expr) => {
        $crate::edgecache::exports!($crate::edgecache::serve::init($start, $handle));
    };
}
pub(crate) use handler;

/// Exports a handler that gets only the request's headers.
macro_rules! guard {
    ($check:expr) => {
        $crate::edgecache::guard!(|| Ok(()), |_: &mut (), headers| $check(headers));
    };
    ($start:expr, $check:expr) => {
        $crate::edgecache::exports!($crate::edgecache::serve::init_guard($start, $check));
    };
}
pub(crate) use guard;

macro_rules! exports {
    ($init:expr) => {
        #[no_mangle]
        pub extern "C" fn edgecache_abi_v1() {}

        #[no_mangle]
        pub extern "C" fn ec_abi() -> i32 {
            1 << 16 | 5
        }

        #[no_mangle]
        pub extern "C" fn ec_init() -> i32 {
            $init
        }

        #[no_mangle]
        pub extern "C" fn ec_handle() -> i32 {
            $crate::edgecache::serve::handle()
        }
    };
}
pub(crate) use exports;
