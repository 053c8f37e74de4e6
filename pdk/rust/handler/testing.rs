//! A stand-in for the node under `cargo test`. It has no cache.

use super::{caching, head, host, serve, Body, Error};
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use std::cell::RefCell;
use std::rc::Rc;

const MAX_BODY: usize = 32 << 20;

type Origin = dyn Fn(Request<Vec<u8>>) -> Response<Vec<u8>>;

#[derive(Clone)]
pub struct Host {
    origin: Rc<Origin>,
    config: Vec<(String, String)>,
    needs: Option<Vec<String>>,
    values: Vec<(String, String)>, // by the beginning of the head that reads them
}

/// The response of a handler.
#[derive(Debug, Default)]
pub struct Answer {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Vec<u8>,
    /// The body did not come from the module.
    pub passed: bool,
    pub cacheable: bool,
    pub expiring: bool,
    /// The request goes on with `headers`, and there is no response.
    pub admitted: bool,
    pub until: Option<i64>,
    /// The guard has not seen the URL.
    pub all_urls: bool,
}

impl Host {
    /// `origin` answers the fetches, for all mirrors. It gets a `Caching` as headers such as caching-ttl.
    pub fn new(origin: impl Fn(Request<Vec<u8>>) -> Response<Vec<u8>> + 'static) -> Host {
        Host { origin: Rc::new(origin), config: Vec::new(), needs: None, values: Vec::new() }
    }

    /// Sets the configuration at a JSON pointer.
    pub fn config(mut self, pointer: &str, value: &str) -> Host {
        self.config.push((pointer.into(), value.into()));
        self
    }

    /// Gives a binding a value. Any other key has none.
    pub fn value(mut self, binding: &str, key: &str, value: &str) -> Host {
        self.values.push((format!("GET /?{}\n:binding: {}\n", caching::escaped(key), caching::escaped(binding)), value.into()));
        self
    }

    /// Sets needs.headers of the manifest. Without it, the handler is shown all headers.
    pub fn headers(mut self, names: &[&str]) -> Host {
        self.needs = Some(names.iter().map(|name| name.to_lowercase()).collect());
        self
    }

    /// Gives a request to a handler. It returns an error where a node would answer 502.
    /// For a handler with a state, pass `|request| handle(&mut start()?, request)`.
    pub fn serve(&self, request: Request<impl Into<Vec<u8>>>, handle: impl FnOnce(Request<Body>) -> Result<Response<Body>, Error>) -> Result<Answer, Error> {
        self.run(request, || serve::answer(serve::request, handle))
    }

    /// Is `serve` for the function of `guard!`.
    pub fn guard(&self, request: Request<impl Into<Vec<u8>>>, check: impl FnOnce(HeaderMap) -> Result<Response<Body>, Error>) -> Result<Answer, Error> {
        self.run(request, || serve::answer(serve::headers, check))
    }

    fn run(&self, request: Request<impl Into<Vec<u8>>>, answer: impl FnOnce() -> Result<(), Error>) -> Result<Answer, Error> {
        let (parts, body) = request.into_parts();
        let base = if parts.uri.host().is_none() { "http://mirror" } else { "" };
        let client = Message { headers: parts.headers, body: body.into(), ..Message::default() };
        let line = format!("{} {}{}", parts.method, base, parts.uri);
        CALL.with(|call| *call.borrow_mut() = Some(Call { host: self.clone(), line, messages: vec![None, Some(client)], answer: None }));
        answer()?;
        Ok(with(|call| call.answer.take()).ok_or("no response")?)
    }
}

struct Call {
    host: Host,
    line: String,
    messages: Vec<Option<Message>>, // by handle; None: closed
    answer: Option<Answer>,
}

#[derive(Default)]
struct Message {
    status: u16,
    headers: HeaderMap,
    body: Vec<u8>,
    read: usize,
    passed: bool,
}

thread_local! {
    static CALL: RefCell<Option<Call>> = RefCell::new(None);
}

fn with<R>(work: impl FnOnce(&mut Call) -> R) -> R {
    CALL.with(|call| work(call.borrow_mut().as_mut().expect("the kit works only in Host::serve")))
}

impl Call {
    fn message(&mut self, handle: i64) -> &mut Message {
        self.messages[handle as usize].as_mut().expect("the handle is closed")
    }

    /// Returns the first line of a head, and its message.
    fn parse(&mut self, text: &[u8], made: &[u8]) -> (String, Message) {
        let (first, rest) = text.split_at(text.iter().position(|&byte| byte == b'\n').unwrap());
        let (mut message, mut own) = (Message { body: made.into(), ..Message::default() }, HeaderMap::new());
        for (name, value) in head::fields(rest) {
            match name {
                b":headers" => message.headers = self.message(host::CLIENT).headers.clone(),
                b":drop" => drop(message.headers.remove(HeaderName::from_bytes(value).unwrap())),
                b":body" => {
                    message.body = self.message(String::from_utf8_lossy(value).parse().unwrap()).body.clone();
                    message.passed = true;
                }
                [b':', about @ ..] => drop(own.append(HeaderName::from_bytes(&[b"caching-", about].concat()).unwrap(), HeaderValue::from_bytes(value).unwrap())),
                _ => drop(own.append(HeaderName::from_bytes(name).unwrap(), HeaderValue::from_bytes(value).unwrap())),
            }
        }
        message.headers.extend(own);
        (String::from_utf8_lossy(first).into(), message)
    }

    fn admitted(&mut self, lines: &[u8]) -> Answer {
        let mut headers = self.parse(&[b"admit\n:headers: 1\n", lines].concat(), &[]).1.headers;
        let until = headers.remove("caching-until").and_then(|ms| ms.to_str().ok()?.parse().ok());
        let all_urls = headers.remove("caching-urls").is_some();
        Answer { admitted: true, headers, until, all_urls, ..Answer::default() }
    }
}

pub(super) mod imports {
    use super::*;

    const TOO_LARGE: i32 = -6;

    fn give(value: &[u8], buffer: &mut [u8]) -> i32 {
        if let Some(room) = buffer.get_mut(..value.len()) {
            room.copy_from_slice(value);
        }
        value.len() as i32
    }

    pub fn log(_: i32, text: &str) {
        eprintln!("{}", text)
    }

    pub fn error_set(_: &str) {}

    pub fn error_get(buffer: &mut [u8]) -> i32 {
        give(b"a handler reads or makes a body of at most 32 MiB", buffer)
    }

    pub fn config_get(key: &str, buffer: &mut [u8]) -> i32 {
        with(|call| call.host.config.iter().find(|(pointer, _)| pointer == key).map_or(-1, |(_, value)| give(value.as_bytes(), buffer)))
    }

    pub fn fuel_left() -> i32 {
        i32::MAX
    }

    pub fn now_ms() -> i64 {
        std::time::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as i64)
    }

    pub fn input_get(slot: i32, buffer: &mut [u8]) -> i32 {
        with(|call| match slot {
            host::REQUEST => give(call.line.as_bytes(), buffer),
            _ if call.message(host::CLIENT).body.is_empty() => -1,
            _ => 0,
        })
    }

    pub fn send(text: &[u8], made: &[u8]) -> i64 {
        if made.len() > MAX_BODY {
            return TOO_LARGE.into();
        }
        with(|call| {
            let (first, message) = call.parse(text, made);
            if message.headers.contains_key("caching-binding") {
                let found = call.host.values.iter().find(|(head, _)| text.starts_with(head.as_bytes()));
                let (status, body) = found.map_or((404, Vec::new()), |(_, value)| (200, value.clone().into()));
                call.messages.push(Some(Message { status, body, ..Message::default() }));
                return call.messages.len() as i64 - 1;
            }
            let (method, uri) = first.split_once(' ').unwrap();
            let mut request = Request::builder().method(method).uri(uri).body(message.body).unwrap();
            *request.headers_mut() = message.headers;
            let (parts, body) = (call.host.origin)(request).into_parts();
            call.messages.push(Some(Message { status: parts.status.as_u16(), headers: parts.headers, body, ..Message::default() }));
            call.messages.len() as i64 - 1
        })
    }

    pub fn respond(text: &[u8], made: &[u8], flags: i32) -> i32 {
        if made.len() > MAX_BODY {
            return TOO_LARGE;
        }
        with(|call| {
            if let Some(lines) = text.strip_prefix(b"admit\n") {
                call.answer = Some(call.admitted(lines));
                return 0;
            }
            let (first, Message { headers, body, passed, .. }) = call.parse(text, made);
            let (cacheable, expiring) = (flags & host::CACHEABLE != 0, flags & host::VOLATILE != 0);
            call.answer = Some(Answer { status: first.parse().unwrap(), headers, body, passed, cacheable, expiring, ..Answer::default() });
            0
        })
    }

    pub fn status(handle: i64) -> i32 {
        with(|call| call.message(handle).status.into())
    }

    pub fn headers(handle: i64, buffer: &mut [u8]) -> i32 {
        with(|call| {
            let needs = call.host.needs.clone().filter(|_| handle == host::CLIENT);
            let mut lines = Vec::new();
            for (name, value) in &call.message(handle).headers {
                if needs.as_ref().map_or(true, |needs| needs.iter().any(|needed| needed == name.as_str())) {
                    head::put_field(&mut lines, name, value);
                }
            }
            give(&lines, buffer)
        })
    }

    pub fn read_body(handle: i64, buffer: &mut [u8]) -> i32 {
        with(|call| {
            let message = call.message(handle);
            if message.body.len() > MAX_BODY {
                return TOO_LARGE;
            }
            let from = message.read;
            message.read = message.body.len().min(from + buffer.len());
            give(&message.body[from..message.read], buffer)
        })
    }

    pub fn close(handle: i64) {
        with(|call| call.messages[handle as usize] = None)
    }
}
