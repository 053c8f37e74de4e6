//! Passes each request on, and keeps no result.

#[path = "../../../../pdk/rust/handler.rs"]
mod edgecache;

edgecache::handler!(edgecache::fetch);
