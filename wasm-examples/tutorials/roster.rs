// The adapter of docs/extend/socket-tutorial.md, without a list. A module in Rust has one
// thread, so its watch reads with a timeout, and pings when nothing has come.
#[path = "pdk/rust/adapter.rs"]
mod edgecache;

use edgecache::socket::{self, Socket};
use edgecache::{config, failed, found, not_found, record, secret, Answer, Code, Error, Started, Watch};

edgecache::adapter!(start, lookup, _, _, watch);

struct Roster {
    url: String,
    socket: Option<Socket>,
    unread: Vec<u8>,
}

fn start() -> Started<Roster> {
    let address = config("/address").ok_or("address: a host and a port expected")?;
    Ok(Roster { url: format!("tcp://{}", address), socket: None, unread: Vec::new() })
}

impl Roster {
    fn send(&mut self, request: &str) -> Result<(), Error> {
        if self.socket.is_none() {
            self.socket = Some(socket::open(&self.url, 5000)?);
            self.send(&format!("AUTH {}", secret("password")?.unwrap_or_default()))?;
            if self.line(5000)?.as_deref() != Some("OK") {
                return failed(Code::Unavailable, "the login has failed");
            }
        }
        self.socket.as_mut().unwrap().send(format!("{}\n", request).as_bytes())
    }

    /// The next line; None: nothing has come for so many milliseconds.
    fn line(&mut self, ms: u32) -> Result<Option<String>, Error> {
        let mut buffer = [0; 4096];
        loop {
            if let Some(end) = self.unread.iter().position(|&b| b == b'\n') {
                let line: Vec<u8> = self.unread.drain(..=end).collect();
                return Ok(Some(String::from_utf8_lossy(&line).trim().into()));
            }
            match self.socket.as_mut().unwrap().read_within(&mut buffer, ms)? {
                None => return Ok(None),
                Some(0) => return failed(Code::Unavailable, "the registry has hung up"),
                Some(n) => self.unread.extend(&buffer[..n]),
            }
        }
    }
}

fn service(name: &str, addresses: &[&str]) -> Option<String> {
    let mut record = record(name);
    for at in addresses {
        let (host, port) = at.rsplit_once(':')?;
        record.instance(at).address(host.trim_matches(['[', ']'].as_slice())).port(port.parse().ok()?);
    }
    Some(record.json())
}

fn lookup(r: &mut Roster, name: &str, _: Option<&str>) -> Answer {
    if !name.bytes().all(|b| b.is_ascii_graphic()) {
        return not_found();
    }
    r.send(&format!("GET {}", name))?;
    match r.line(5000)?.unwrap_or_default().split(' ').collect::<Vec<_>>()[..] {
        ["NONE", n] if n == name => not_found(),
        ["SERVICE", n, ref addresses @ ..] if n == name => match service(name, addresses) {
            Some(json) => found(json, None),
            None => failed(Code::Invalid, "host:port expected"),
        },
        _ => failed(Code::Unavailable, "SERVICE or NONE expected"),
    }
}

fn watch(r: &mut Roster, w: &mut Watch) -> Result<(), Error> {
    r.send("WATCH")?;
    let mut ready = false;
    loop {
        let mut line = r.line(w.heartbeat())?;
        if line.is_none() {
            r.send("PING")?;
            line = r.line(5000)?;
        }
        match line.unwrap_or_default().split(' ').collect::<Vec<_>>()[..] {
            ["SERVICE", name, ref addresses @ ..] => match service(name, addresses) {
                Some(json) => w.upsert(name, json)?,
                None => w.invalidate(name)?,
            },
            ["NONE", name] => w.delete(name)?,
            ["READY"] => {
                ready = true;
                w.complete()?;
                continue;
            }
            ["PONG"] => {}
            _ => return failed(Code::Unavailable, "SERVICE, NONE, READY or PONG expected"),
        }
        if ready && r.unread.is_empty() {
            w.commit()?;
        }
    }
}
