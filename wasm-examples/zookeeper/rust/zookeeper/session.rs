//! A session with one server. It is never resumed: it owns no node, and whoever loses it
//! reads everything again.

use crate::edgecache::socket::{self, Socket};
use crate::edgecache::{deadline, Code, Error};
use crate::wire::{Fields, Frame};

const TIMEOUT: i32 = 30_000; // that the session asks for, in milliseconds
const PATIENCE: u32 = 10_000; // with an answer; ZooKeeper's own clients give up as soon after a ping
const LONGEST: usize = 8 << 20; // frame; ZooKeeper's own clients take 1 MiB
const CHUNK: usize = 32 << 10;

// The ids that stand for no request.
const EVENT: i32 = -1;
const LOGIN: i32 = -4;

const OP_SYNC: i32 = 9;
const OP_LOGIN: i32 = 100;

/// A request that reads one node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Read {
    Exists = 3,
    Data = 4,
    Children = 12,
}

pub enum Reply<'a> {
    Is(Fields<'a>),
    NoNode,
    NoAuth,
}

pub struct Session {
    socket: Socket,
    timeout: u32,
    login: String,
    sent: i32, // the id of the last request
    answered: i32,
    out: Vec<u8>,
    input: Vec<u8>, // of which from..to is unread
    from: usize,
    to: usize,
    /// The paths of the watches that have fired.
    pub events: Vec<String>,
}

impl Session {
    /// Opens a session within so many milliseconds. It is not one that may be read-only,
    /// so a server without a quorum refuses it.
    pub fn open(url: &str, time: u32) -> Result<Session, Error> {
        let end = deadline().saturating_sub(time);
        let socket = socket::open(url, time)?;
        let (login, out, input, events) = Default::default();
        let mut s = Session { socket, timeout: 0, login, sent: 0, answered: 0, out, input, from: 0, to: 0, events };
        // Version and last transaction; the timeout; no session yet, nor its password; not read-only.
        Frame::default().raw(&[0; 12]).int(TIMEOUT).raw(&[0; 8]).int(16).raw(&[0; 17]).append_to(&mut s.out);
        let frame = s.frame(end).map_err(|mut e| {
            if e.text.ends_with(CLOSED) {
                e.text += " at once: it has no quorum, has too many clients, or wants TLS";
            }
            e
        })?;
        let mut fields = Fields(&s.input[frame]);
        match (fields.int(), fields.int(), fields.long(), fields.bytes()) {
            (Some(0), Some(timeout), Some(_), Some(_)) if timeout > 0 && fields.0 != [1] => s.timeout = timeout.clamp(300, TIMEOUT) as u32,
            (Some(0), Some(_), Some(_), Some(_)) => return Err(s.failure("the server gives no session, or only a read-only one")),
            _ => return Err(s.garbage()),
        }
        Ok(s)
    }

    /// After how many milliseconds without a request the server ends the session.
    pub fn timeout(&self) -> u32 {
        self.timeout
    }

    /// How many milliseconds an answer may take.
    pub fn patience(&self) -> u32 {
        self.timeout.min(PATIENCE)
    }

    /// Logs in unless the session has this login already, and syncs, within so many
    /// milliseconds. A wrong password only shows later, as NoAuth.
    pub fn log_in(&mut self, login: &str, time: u32) -> Result<(), Error> {
        if self.login != login {
            Frame::default().int(LOGIN).int(OP_LOGIN).int(0).text("digest").text(login).append_to(&mut self.out);
            self.login = login.into();
        }
        self.sync_within(time)
    }

    /// Returns once the server has all that its leader had, and has sent the events of it.
    /// A ping would not do, since a follower that lags answers those too.
    pub fn sync(&mut self) -> Result<(), Error> {
        self.sync_within(self.patience())
    }

    fn sync_within(&mut self, time: u32) -> Result<(), Error> {
        self.request(OP_SYNC).text("/").append_to(&mut self.out);
        match self.reply_within(time)? {
            Reply::Is(_) => Ok(()),
            _ => Err(self.failure("the server refuses to sync")),
        }
    }

    /// Queues a request, which the next call of reply sends.
    pub fn ask(&mut self, read: Read, path: &str, watch: bool) {
        self.request(read as i32).text(path).raw(&[watch as u8]).append_to(&mut self.out);
    }

    fn request(&mut self, op: i32) -> Frame {
        self.sent = next(self.sent);
        Frame::default().int(self.sent).int(op)
    }

    /// The reply to the oldest request that has none yet.
    pub fn reply(&mut self) -> Result<Reply<'_>, Error> {
        self.reply_within(self.patience())
    }

    fn reply_within(&mut self, time: u32) -> Result<Reply<'_>, Error> {
        let end = deadline().saturating_sub(time);
        self.answered = next(self.answered);
        loop {
            match self.message(end)? {
                None => continue,
                Some((id, _, _)) if id != self.answered => return Err(self.garbage()),
                Some((_, 0, body)) => return Ok(Reply::Is(Fields(&self.input[body]))),
                Some((_, -101 | -8, _)) => return Ok(Reply::NoNode), // -8: no node can have such a path
                Some((_, -102, _)) => return Ok(Reply::NoAuth),
                Some((_, code, _)) => return Err(self.refusal(code)),
            }
        }
    }

    /// Whether there is an event, or one comes within so many milliseconds.
    pub fn await_event(&mut self, time: u32) -> Result<bool, Error> {
        if self.events.is_empty() && (self.from < self.to || self.fill(time)?) {
            if self.message(deadline().saturating_sub(self.patience()))?.is_some() {
                return Err(self.garbage());
            }
        }
        Ok(!self.events.is_empty())
    }

    /// Reads a message: the id of its request, its code and where its body is. None: it was
    /// an event, or says that the login is accepted.
    fn message(&mut self, end: u32) -> Result<Option<(i32, i32, Range)>, Error> {
        let frame = self.frame(end)?;
        let mut fields = Fields(&self.input[frame.clone()]);
        match (fields.int(), fields.long(), fields.int()) {
            (Some(EVENT), _, Some(_)) => match (fields.int(), fields.int(), fields.text()) {
                (Some(1..=4), _, Some(path)) => self.events.push(path.into()),
                _ => return Err(self.failure("the server has ended the session")),
            },
            (Some(LOGIN), _, Some(0)) => {}
            (Some(LOGIN), _, Some(code)) => return Err(self.refusal(code)),
            (Some(id), _, Some(code)) => return Ok(Some((id, code, frame.start + 16..frame.end))),
            _ => return Err(self.garbage()),
        }
        Ok(None)
    }

    /// Sends what is queued, and reads a frame before the call has only end milliseconds left.
    fn frame(&mut self, end: u32) -> Result<Range, Error> {
        if !self.out.is_empty() {
            self.socket.send(&self.out)?;
            self.out.clear();
        }
        loop {
            if let Some(length) = Fields(&self.input[self.from..self.to]).int().map(|n| n as u32 as usize) {
                if length > LONGEST {
                    return Err(self.failure(&format!("a frame of {} bytes, and the most is {}; is this ZooKeeper?", length, LONGEST)));
                }
                if self.to - self.from >= 4 + length {
                    self.from += 4 + length;
                    return Ok(self.from - length..self.from);
                }
            }
            let time = deadline().saturating_sub(end);
            if time == 0 || !self.fill(time)? {
                return Err(self.socket.error(Code::Timeout, "no answer in time"));
            }
        }
    }

    /// Whether more bytes came within so many milliseconds.
    fn fill(&mut self, time: u32) -> Result<bool, Error> {
        if self.from > 0 {
            self.input.copy_within(self.from..self.to, 0);
            (self.from, self.to) = (0, self.to - self.from);
        }
        if self.input.len() < self.to + CHUNK {
            self.input.resize(self.to + CHUNK, 0);
        }
        match self.socket.read_within(&mut self.input[self.to..], time)? {
            None => return Ok(false),
            Some(0) => return Err(self.failure(CLOSED)),
            Some(n) => self.to += n,
        }
        Ok(true)
    }

    fn refusal(&self, code: i32) -> Error {
        self.failure(&match code {
            -112 => "the session has expired".into(),
            -115 => "the server refuses logins by digest".into(),
            -124 => "the server wants another login, such as SASL".into(),
            _ => format!("the server answers with the error {}", code),
        })
    }

    pub fn garbage(&self) -> Error {
        self.failure("the answer is not in ZooKeeper's protocol")
    }

    /// An error of the whole registry: the host takes Invalid or TooLarge for that of one name.
    pub fn failure(&self, text: &str) -> Error {
        self.socket.error(Code::Unavailable, text)
    }
}

const CLOSED: &str = "the server has closed the connection";

type Range = std::ops::Range<usize>;

/// Ids stay positive, since the others have meanings.
fn next(id: i32) -> i32 {
    id % i32::MAX + 1
}
