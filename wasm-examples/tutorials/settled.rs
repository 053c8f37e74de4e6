// The filter of docs/extend/plugins-tutorial.md. Times are unsigned, so it adds to the earlier
// time rather than subtract that from the later one.
#![cfg_attr(target_os = "unknown", no_std)]
#[path = "pdk/rust/edgecache.rs"]
mod edgecache;
use edgecache::{Call, Verdict};

edgecache::filter!(|| Ok(()), decide);

fn decide(call: &Call) -> Verdict {
    call.keep_where(|at| call.now() >= at.registered() + 30_000 || at.has_tag("stable")).verdict()
}
