//! What a server says on a socket in a test.

use super::Code;
use std::collections::VecDeque;

#[derive(Clone, Debug, PartialEq)]
enum Step {
    Expect(Vec<u8>),
    Send(Vec<u8>),
    Pause(i64),
    Tls,
    Break,
}

/// One connection, step by step. After the last step the server closes it.
#[derive(Clone, Debug)]
pub struct Dialogue {
    pub(super) url: String,
    pub(super) refusal: Option<Code>,
    steps: VecDeque<Step>,
}

/// A dialogue with the server at "tcp://registry.test:2181".
pub fn dialogue(url: &str) -> Dialogue {
    Dialogue { url: url.into(), refusal: None, steps: VecDeque::new() }
}

impl Dialogue {
    /// The adapter must write these bytes, in any pieces. The server is silent until then.
    pub fn expects(self, bytes: impl AsRef<[u8]>) -> Dialogue {
        self.then(Step::Expect(bytes.as_ref().into()))
    }

    /// The server sends these bytes.
    pub fn sends(self, bytes: impl AsRef<[u8]>) -> Dialogue {
        self.then(Step::Send(bytes.as_ref().into()))
    }

    /// The server is silent for so many milliseconds. The test's clock moves on.
    pub fn pauses(self, ms: u32) -> Dialogue {
        self.then(Step::Pause(ms as i64))
    }

    /// The adapter must start TLS.
    pub fn starts_tls(self) -> Dialogue {
        self.then(Step::Tls)
    }

    /// The connection breaks.
    pub fn breaks(self) -> Dialogue {
        self.then(Step::Break)
    }

    /// There is no connection.
    pub fn error(mut self, code: Code) -> Dialogue {
        self.refusal = Some(code);
        self
    }

    fn then(mut self, step: Step) -> Dialogue {
        if !matches!(&step, Step::Expect(bytes) | Step::Send(bytes) if bytes.is_empty()) {
            self.steps.push_back(step);
        }
        self
    }

    /// What sock_read returns, and how many of the milliseconds that it may wait it did.
    pub(super) fn read(&mut self, buffer: &mut [u8], most: i64) -> (i32, i64) {
        let mut waited = 0;
        loop {
            match self.steps.front_mut() {
                None => return (0, waited),
                Some(Step::Break) => return (Code::Unavailable as i32, waited),
                Some(Step::Expect(_) | Step::Tls) => return (Code::Timeout as i32, most),
                Some(Step::Pause(ms)) if waited + *ms > most => {
                    *ms -= most - waited;
                    return (Code::Timeout as i32, most);
                }
                Some(Step::Pause(ms)) => waited += *ms,
                Some(Step::Send(bytes)) => {
                    let n = bytes.len().min(buffer.len()).min(1000); // a few at a time, as a network may
                    buffer[..n].copy_from_slice(&bytes[..n]);
                    bytes.drain(..n);
                    if bytes.is_empty() {
                        self.steps.pop_front();
                    }
                    return (n as i32, waited);
                }
            }
            self.steps.pop_front();
        }
    }

    /// Takes what the adapter writes, which may be ahead of what it has read.
    pub(super) fn write(&mut self, mut bytes: &[u8]) -> i32 {
        while !bytes.is_empty() {
            let at = match self.steps.iter().position(|s| !matches!(s, Step::Send(_) | Step::Pause(_))) {
                Some(at) => at,
                None => return 0, // lost, as the server is about to close
            };
            let want = match &mut self.steps[at] {
                Step::Expect(want) => want,
                Step::Tls => panic!("{}: a write before TLS was started", self.url),
                _ => return Code::Unavailable as i32,
            };
            let n = want.len().min(bytes.len());
            assert_eq!(bytes[..n].escape_ascii().to_string(), want[..n].escape_ascii().to_string(), "written to {}", self.url);
            want.drain(..n);
            bytes = &bytes[n..];
            if want.is_empty() {
                self.steps.remove(at);
            }
        }
        0
    }

    pub(super) fn tls(&mut self) -> i32 {
        match self.steps.pop_front() {
            Some(Step::Tls) => 0,
            None | Some(Step::Break) => Code::Unavailable as i32,
            Some(other) => panic!("{}: TLS was started where the dialogue has {:?}", self.url, other),
        }
    }
}
