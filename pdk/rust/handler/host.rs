//! The imports of a handler, and the numbers of the ABI.

use super::Error;

pub const CLIENT: i64 = 1; // the handle of the client's request

// Slots of input_get.
pub const REQUEST: i32 = 0;
pub const HAS_BODY: i32 = 5;

pub const CACHEABLE: i32 = 1; // a flag of http_respond
pub const VOLATILE: i32 = 2; // another

// Codes.
pub const INVALID: i32 = -5;
pub const INTERNAL: i32 = -7;

/// Returns what `get` copies into a buffer, whatever its length, or None if there is no such value.
pub fn read(get: impl Fn(&mut [u8]) -> i32) -> Option<Vec<u8>> {
    let mut buffer = vec![0; 512];
    loop {
        let length = usize::try_from(get(&mut buffer)).ok()?;
        let fits = length <= buffer.len();
        buffer.resize(length, 0);
        if fits {
            return Some(buffer);
        }
    }
}

/// Returns the host's reason for the code that it has just returned.
pub fn refusal(code: i64) -> Error {
    format!("{} (code {})", String::from_utf8_lossy(&read(error_get).unwrap_or_default()), code).into()
}

#[cfg(not(target_arch = "wasm32"))]
pub use super::testing::imports::*;
#[cfg(target_arch = "wasm32")]
pub use imports::*;

#[cfg(target_arch = "wasm32")]
mod imports {
    mod raw {
        #[link(wasm_import_module = "edgecache_v1")]
        extern "C" {
            pub fn log(level: i32, text: *const u8, length: usize);
            pub fn error_set(text: *const u8, length: usize);
            pub fn error_get(buffer: *mut u8, capacity: usize) -> i32;
            pub fn config_get(key: *const u8, key_length: usize, buffer: *mut u8, capacity: usize) -> i32;
            pub fn fuel_left() -> i32;
            pub fn now_ms() -> i64;
            pub fn input_get(slot: i32, buffer: *mut u8, capacity: usize) -> i32;
            pub fn http_send(head: *const u8, head_length: usize, body: *const u8, body_length: usize, timeout: u32) -> i64;
            pub fn http_respond(head: *const u8, head_length: usize, body: *const u8, body_length: usize, flags: i32) -> i32;
            pub fn http_status(handle: i64) -> i32;
            pub fn http_header(handle: i64, name: *const u8, name_length: usize, buffer: *mut u8, capacity: usize) -> i32;
            pub fn http_read(handle: i64, buffer: *mut u8, capacity: usize) -> i32;
            pub fn http_close(handle: i64) -> i32;
        }
    }

    pub fn log(level: i32, text: &str) {
        unsafe { raw::log(level, text.as_ptr(), text.len()) }
    }

    pub fn error_set(text: &str) {
        unsafe { raw::error_set(text.as_ptr(), text.len()) }
    }

    pub fn error_get(buffer: &mut [u8]) -> i32 {
        unsafe { raw::error_get(buffer.as_mut_ptr(), buffer.len()) }
    }

    pub fn config_get(key: &str, buffer: &mut [u8]) -> i32 {
        unsafe { raw::config_get(key.as_ptr(), key.len(), buffer.as_mut_ptr(), buffer.len()) }
    }

    pub fn fuel_left() -> i32 {
        unsafe { raw::fuel_left() }
    }

    pub fn now_ms() -> i64 {
        unsafe { raw::now_ms() }
    }

    pub fn input_get(slot: i32, buffer: &mut [u8]) -> i32 {
        unsafe { raw::input_get(slot, buffer.as_mut_ptr(), buffer.len()) }
    }

    pub fn send(head: &[u8], made: &[u8]) -> i64 {
        unsafe { raw::http_send(head.as_ptr(), head.len(), made.as_ptr(), made.len(), 0) }
    }

    pub fn respond(head: &[u8], made: &[u8], flags: i32) -> i32 {
        unsafe { raw::http_respond(head.as_ptr(), head.len(), made.as_ptr(), made.len(), flags) }
    }

    pub fn status(handle: i64) -> i32 {
        unsafe { raw::http_status(handle) }
    }

    pub fn headers(handle: i64, buffer: &mut [u8]) -> i32 {
        unsafe { raw::http_header(handle, std::ptr::null(), 0, buffer.as_mut_ptr(), buffer.len()) }
    }

    pub fn read_body(handle: i64, buffer: &mut [u8]) -> i32 {
        unsafe { raw::http_read(handle, buffer.as_mut_ptr(), buffer.len()) }
    }

    pub fn close(handle: i64) {
        unsafe { raw::http_close(handle) };
    }
}
