//! zookeeper: the services that Curator, Spring Cloud or Dubbo register in ZooKeeper. See
//! README.md.

#[path = "zookeeper/curator.rs"]
mod curator;
#[path = "zookeeper/dubbo.rs"]
mod dubbo;
#[path = "../../../pdk/rust/adapter.rs"]
mod edgecache;
#[path = "zookeeper/options.rs"]
mod options;
#[path = "zookeeper/service.rs"]
mod service;
#[path = "zookeeper/session.rs"]
mod session;
#[cfg(test)]
#[path = "zookeeper/tests.rs"]
mod tests;
#[path = "zookeeper/tree.rs"]
mod tree;
#[path = "zookeeper/wire.rs"]
mod wire;

use edgecache::{config, deadline, deliberate, failed, forbidden, found, json, kv, log, not_found, now, Answer, Code, Error, Level, Names, Started, Watch};
use options::Options;
use service::Service;
use session::Session;
use tree::{Purpose, Tree};

edgecache::adapter!(start, lookup, list, _, watch);

const CONNECT: u32 = 5000; // the most milliseconds that a server gets while another is left to try
const LAST: u32 = 60_000; // and the last one
const ROUNDS: usize = 4; // of reading before a commit, if changes keep coming
const NEXT_SERVER: &str = "server"; // the key of the one that a new session begins with

pub struct Registry {
    options: Options,
    server: usize, // of the session
    session: Option<Session>,
}

fn start() -> Started<Registry> {
    let text = config("").unwrap_or_else(|| "{}".into());
    let options = Options::read(json::parse(&text).map_err(|e| e.text)?)?;
    Ok(Registry { options, server: 0, session: None })
}

impl Registry {
    /// Takes a session whose server has just caught up with the leader. Each attempt gets
    /// a share of the call's time, so that a server that hangs leaves some to the next.
    fn connect(&mut self) -> Result<Session, Error> {
        let count = self.options.servers.len();
        let share = |attempts: usize| (deadline() / attempts as u32).clamp(1, if attempts == 1 { LAST } else { CONNECT });
        let login = self.options.login()?;
        if let Some(mut session) = self.session.take() {
            if self.heed(session.log_in(&login, share(count + 1))).is_ok() {
                return Ok(session);
            }
        }
        let next = kv::get(NEXT_SERVER).unwrap_or_default();
        self.server = self.options.servers.iter().position(|server| server.as_bytes() == next).unwrap_or(self.server);
        let mut failures: Vec<Error> = Vec::new();
        for left in (1..=count).rev() {
            let time = share(left);
            let end = deadline().saturating_sub(time);
            let opened = Session::open(&self.options.servers[self.server], time);
            match opened.and_then(|mut s| s.log_in(&login, deadline().saturating_sub(end)).map(|()| s)) {
                Ok(session) => return Ok(session),
                Err(e) => failures.push(e),
            }
            self.pass_over();
        }
        let texts: Vec<&str> = failures.iter().map(|e| e.text.as_str()).collect();
        failed(failures[count - 1].code, texts.join("; "))
    }

    /// Makes all instances of the module begin with the next server, so that only one of
    /// them waits for a server that hangs.
    fn pass_over(&mut self) {
        let servers = &self.options.servers;
        self.server = (self.server + 1) % servers.len();
        if servers.len() > 1 {
            let _ = kv::set(NEXT_SERVER, &servers[self.server], 0); // it only saves time
        }
    }

    /// Passes over the session's server if it has not answered in time.
    fn heed<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        if matches!(&result, Err(e) if e.code == Code::Timeout) {
            self.pass_over();
        }
        result
    }
}

fn lookup(r: &mut Registry, name: &str, _: Option<&str>) -> Answer {
    let mut session = r.connect()?;
    let mut tree = Tree::new(&r.options, Purpose::Lookup(name));
    let service = tree.settle(&mut session).map(|()| tree.service(name));
    let answer = match r.heed(service)? {
        Service::Absent => not_found(),
        Service::Found(record) => found(record, None),
        Service::Unreadable(why) => failed(Code::Invalid, why),
        Service::Closed(why) => {
            // If the base is closed too, the registry has failed, and not only this name.
            Tree::new(&r.options, Purpose::List).step(&mut session)?;
            forbidden(why)
        }
    };
    r.session = Some(session);
    answer
}

fn list(r: &mut Registry, _: Option<&str>) -> Result<Names, Error> {
    let mut session = r.connect()?;
    let mut tree = Tree::new(&r.options, Purpose::List);
    let names = tree.settle(&mut session).map(|()| tree.take_changed().into_iter().filter(|name| tree.has(name)).collect());
    let names = r.heed(names)?;
    r.session = Some(session);
    Ok(Names { names, next: None })
}

fn watch(r: &mut Registry, w: &mut Watch) -> Result<(), Error> {
    let session = r.connect()?;
    let ended = follow(&r.options, session, w);
    r.heed(ended)
}

fn follow(options: &Options, mut session: Session, w: &mut Watch) -> Result<(), Error> {
    let mut tree = Tree::new(options, Purpose::Watch);
    while tree.step(&mut session)? {
        w.commit()?; // renews the fuel, and confirms nothing yet
    }
    if tree.is_missing() {
        log(Level::Warn, &format!("{} does not exist, so there are no services; check path and layout", options.base));
    }
    catch_up(&mut tree, &mut session)?;
    tell(&mut tree, w, false)?;
    w.complete()?;

    let pause = w.heartbeat().min(session.timeout() / 3);
    let mut audited = now();
    loop {
        let since = now().abs_diff(audited).min(pause as u64) as u32;
        if since == pause || !session.await_event(pause - since)? {
            audited = now();
            session.log_in(&options.login()?, session.patience())?;
            tree.audit();
        } else {
            session.sync()?;
        }
        catch_up(&mut tree, &mut session)?;
        deliberate(); // the session has seen the nodes go; an ensemble that has lost them ends it
        tell(&mut tree, w, true)?;
        w.commit()?;
    }
}

/// Reads what the events name. Events that come meanwhile are read too, since a commit
/// confirms all that the server has said; but a busy tree must not put it off for ever.
fn catch_up(tree: &mut Tree, session: &mut Session) -> Result<(), Error> {
    for _ in 0..ROUNDS {
        session.events.drain(..).for_each(|path| tree.touch(&path));
        tree.settle(session)?;
        if session.events.is_empty() {
            break;
        }
    }
    Ok(())
}

fn tell(tree: &mut Tree, w: &mut Watch, deletes: bool) -> Result<(), Error> {
    for name in tree.take_changed() {
        match tree.service(&name) {
            Service::Found(record) => w.upsert(&name, record)?,
            Service::Unreadable(_) | Service::Closed(_) => w.upsert(&name, service::unreadable(&name))?,
            Service::Absent if deletes => w.delete(&name)?,
            Service::Absent => {}
        }
    }
    Ok(())
}
