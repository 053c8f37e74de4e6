//! The two requests to the engine.

use crate::container::{self, Containers};
use crate::edgecache::http::{self, Response};
use crate::edgecache::json::{self, Kind};
use crate::edgecache::socket::Socket;
use crate::edgecache::{failed, Code, Error};
use crate::options::{Options, PROJECT};

const LIST_TIMEOUT: u32 = 20_000; // milliseconds
const LONGEST_EVENT: usize = 1 << 20;

/// The events that can change a record. Health checks alone cause three others each time.
pub const EVENTS: &str = r#"{"type":["container","network"],"event":["start","die","destroy","pause","unpause","rename","health_status","connect","disconnect"]}"#;

pub enum Which<'a> {
    All,
    Service(&'a str),
    Ids(&'a [String]),
}

/// Lists the containers that belong to a service, also the stopped ones.
pub fn containers(o: &Options, which: Which) -> Result<Containers, Error> {
    let mut labels = vec![match which {
        Which::Service(name) => format!("{}={}", o.label, name),
        _ => o.label.clone(),
    }];
    labels.extend(o.project.iter().map(|project| format!("{}={}", PROJECT, project)));
    let filters = match which {
        Which::Ids(ids) => format!(r#"{{"id":{},"label":{}}}"#, list_of(ids), list_of(&labels)),
        _ => format!(r#"{{"label":{}}}"#, list_of(&labels)),
    };
    let what = "the list of containers";
    let text = get(o, "/containers/json?all=1", &filters, LIST_TIMEOUT)?.text()?;
    let list = json::parse(&text).map_err(|e| e.of(what))?;
    if list.kind() != Kind::List {
        return failed(Code::Invalid, format!("{}: a JSON array expected", what));
    }
    let mut all = Containers::new();
    for item in list.items() {
        if let Some((id, container)) = container::read(o, item).map_err(|e| e.of(what))? {
            all.insert(id, container);
        }
    }
    Ok(all)
}

fn list_of(texts: &[String]) -> String {
    let quoted: Vec<_> = texts.iter().map(|text| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))).collect();
    format!("[{}]", quoted.join(","))
}

fn get(o: &Options, path: &str, filters: &str, timeout: u32) -> Result<Response, Error> {
    let mut answer = http::request("GET", &format!("{}{}&filters={}", o.url, path, http::escape(filters))).timeout(timeout).send()?;
    let status = answer.status();
    if status == 200 {
        return Ok(answer);
    }
    answer.retry_after();
    let body = answer.text().unwrap_or_default();
    let message = json::parse(&body).ok().and_then(|v| v.get("message")?.text()).map(|m| format!(": {}", m));
    let code = if status == 429 { Code::RateLimited } else { Code::Unavailable };
    failed(code, format!("GET {}{}: status {}{}", o.url, path, status, message.unwrap_or_default()))
}

/// The stream of events.
pub struct Events {
    socket: Socket,
    begun: Vec<u8>, // a line whose end has not come yet
}

impl Events {
    /// The engine sends the head of its answer before it subscribes. With `since` it first
    /// repeats its latest events, so none is lost in between, whatever its clock says.
    pub fn open(o: &Options) -> Result<Events, Error> {
        Ok(Events { socket: get(o, "/events?since=1", EVENTS, 0)?.stream()?, begun: Vec::new() })
    }

    /// Waits up to so many milliseconds for the stream, and returns the ids of the
    /// containers of all events that have come.
    pub fn read(&mut self, mut wait: u32) -> Result<Vec<String>, Error> {
        let (mut buffer, mut ids) = ([0; 8 << 10], Vec::new());
        while let Some(n) = self.socket.read_within(&mut buffer, wait)? {
            if n == 0 {
                return failed(Code::Unavailable, "the engine has ended the stream of events");
            }
            for piece in buffer[..n].split_inclusive(|c| *c == b'\n') {
                self.begun.extend_from_slice(piece);
                if self.begun.len() > LONGEST_EVENT {
                    return failed(Code::TooLarge, "an event of at most 1 MiB expected");
                }
                if piece.ends_with(b"\n") {
                    ids.extend(container_of(&String::from_utf8_lossy(&self.begun)).map_err(|e| e.of("an event"))?);
                    self.begun.clear();
                }
            }
            wait = 0;
        }
        Ok(ids)
    }
}

fn container_of(line: &str) -> Result<Option<String>, Error> {
    if line.trim().is_empty() {
        return Ok(None);
    }
    let event = json::parse(line)?;
    let id = match event.get("Type").and_then(|v| v.text()).as_deref() {
        Some("container") => event.at("/Actor/ID"),
        Some("network") => event.at("/Actor/Attributes/container"),
        Some(_) => None,
        None => return failed(Code::Invalid, "an object with a Type expected"),
    };
    Ok(id.and_then(container::id))
}
