//! Connections to the registry, where manifest and operator allow them (ABI 1.3).

use super::{host, Code, Error};
use std::io;

/// A connection, which is closed when it is dropped. It outlives the call that opened it,
/// so keep it in what start returned. After a failed call the host starts a new instance.
pub struct Socket {
    what: String,
    fd: i32,
    timeout: u32,
}

/// Connects to "tcp://host:port", "tls://host:port" or "unix:///path" within so many
/// milliseconds; 0: until the call's deadline.
pub fn open(url: &str, timeout: u32) -> Result<Socket, Error> {
    match host::sock_open(url, millis(timeout)) {
        fd if fd >= 0 => Ok(Socket::of(url.into(), fd)),
        code => Err(failure(url, code)),
    }
}

impl Socket {
    pub(super) fn of(what: String, fd: i32) -> Socket {
        Socket { what, fd, timeout: 0 }
    }

    /// Starts TLS on a tcp:// socket, with the registry's `tls`. The timeout is as in open.
    pub fn start_tls(&mut self, timeout: u32) -> Result<(), Error> {
        self.counted(host::sock_tls(self.fd, millis(timeout))).map(drop)
    }

    /// How many milliseconds each read of io::Read may wait before it fails with TimedOut.
    /// The default is 0: until the call's deadline.
    pub fn set_timeout(&mut self, ms: u32) {
        self.timeout = ms;
    }

    /// Reads what comes within so many milliseconds; with 0, what has come already.
    /// None: nothing came, and the socket stays usable. Some(0): the other side has closed.
    pub fn read_within(&mut self, buffer: &mut [u8], ms: u32) -> Result<Option<usize>, Error> {
        match host::sock_read(self.fd, buffer, if ms == 0 { -1 } else { millis(ms) }) {
            code if code == Code::Timeout as i32 && host::deadline_ms() > 0 => Ok(None),
            n => self.counted(n).map(Some),
        }
    }

    /// Writes all of the bytes.
    pub fn send(&mut self, bytes: &[u8]) -> Result<(), Error> {
        self.counted(host::sock_write(self.fd, bytes)).map(drop)
    }

    /// An error that says of which connection it is.
    pub fn error(&self, code: Code, text: impl Into<String>) -> Error {
        Error::new(code, text).of(&self.what)
    }

    pub fn close(self) {}

    fn counted(&self, n: i32) -> Result<usize, Error> {
        usize::try_from(n).map_err(|_| failure(&self.what, n))
    }
}

impl io::Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() {
            return Ok(0);
        }
        Ok(self.counted(host::sock_read(self.fd, buffer, millis(self.timeout)))?)
    }
}

impl io::Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.send(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        host::sock_close(self.fd);
    }
}

fn millis(ms: u32) -> i32 {
    ms.min(i32::MAX as u32) as i32
}

pub(super) fn failure(what: &str, code: i32) -> Error {
    let code = Code::of(code as i64);
    let why = match code {
        Code::Unavailable => "no connection, or it broke",
        Code::Timeout => "no answer in time",
        Code::Denied => "not allowed", // the host adds the reason
        Code::Invalid => "the host refuses it as invalid",
        Code::TooLarge => "too large, or too many",
        Code::Unsupported => "not possible in this call",
        Code::RateLimited => "too often",
        Code::Closed => "closed",
        Code::Internal => "the host failed",
    };
    Error::new(code, format!("{}: {}", what, why))
}

impl std::error::Error for Error {}

impl From<Error> for io::Error {
    fn from(e: Error) -> io::Error {
        let kind = match e.code {
            Code::Timeout => io::ErrorKind::TimedOut,
            Code::Denied => io::ErrorKind::PermissionDenied,
            _ => io::ErrorKind::Other,
        };
        io::Error::new(kind, e)
    }
}

/// Lets `?` pass on an error of io::Read or io::Write with the code that the host gave.
impl From<io::Error> for Error {
    fn from(e: io::Error) -> Error {
        if let Some(own) = e.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
            return own.clone();
        }
        match e.kind() {
            io::ErrorKind::UnexpectedEof => Error::new(Code::Unavailable, "the connection closed in the middle of an answer"),
            io::ErrorKind::InvalidData => Error::new(Code::Invalid, e.to_string()),
            _ => Error::new(Code::Unavailable, e.to_string()),
        }
    }
}
