//! Bodies, which stay with the host until they are read.

use super::{host, Error};

/// The body of a request or response. One that the handler only passes on never enters the module,
/// and may have any size. One that it reads or makes may take an eighth of the module's memory,
/// usually 32 MiB. The default is empty.
#[derive(Debug, Default)]
pub struct Body {
    handle: Option<i64>,
    made: Vec<u8>,
}

impl Body {
    pub(super) fn held(handle: i64) -> Body {
        Body { handle: Some(handle), made: Vec::new() }
    }

    /// Reads the whole body.
    pub fn bytes(mut self) -> Result<Vec<u8>, Error> {
        let handle = match self.handle {
            Some(handle) => handle,
            None => return Ok(std::mem::take(&mut self.made)),
        };
        let (mut all, mut length) = (vec![0; 2048], 0);
        loop {
            match host::read_body(handle, &mut all[length..]) {
                0 => break,
                code if code < 0 => return Err(host::refusal(code.into())),
                more => length += more as usize,
            }
            if length == all.len() {
                all.resize(2 * length, 0);
            }
        }
        all.truncate(length);
        Ok(all)
    }

    /// Reads the whole body, which must be UTF-8.
    pub fn text(self) -> Result<String, Error> {
        Ok(String::from_utf8(self.bytes()?)?)
    }

    /// Gives the handle or the bytes to the host. The handle stays open, because the host reads it later.
    pub(super) fn send<R>(mut self, send: impl FnOnce(Option<i64>, &[u8]) -> R) -> R {
        send(self.handle.take(), &self.made)
    }
}

impl Drop for Body {
    fn drop(&mut self) {
        // The client's handle also stands for its headers, which a later fetch may inherit.
        if let Some(handle) = self.handle.filter(|&handle| handle != host::CLIENT) {
            host::close(handle);
        }
    }
}

impl From<Vec<u8>> for Body {
    fn from(made: Vec<u8>) -> Body {
        Body { handle: None, made }
    }
}

impl From<String> for Body {
    fn from(text: String) -> Body {
        text.into_bytes().into()
    }
}

impl From<&str> for Body {
    fn from(text: &str) -> Body {
        text.as_bytes().to_vec().into()
    }
}
