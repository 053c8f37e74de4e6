//! A copy of the nodes below the base. Lookups, lists and the watch all read through it, so
//! they agree on what a service is.
//!
//! The watch sets a one-time watch with each read. A recursive watch would need fewer, but
//! ZooKeeper has it only from 3.6 on, and hides from it the nodes that the client may not
//! read: a service with only such instances would look empty.

use crate::dubbo::PROVIDERS;
use crate::edgecache::{log, Code, Error, Level};
use crate::options::{Layout, Options};
use crate::service::{self, Instance, Service};
use crate::session::{Read, Reply, Session};
use crate::wire::Stat;
use crate::{curator, dubbo};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem::{replace, take};

const WINDOW: usize = 256; // requests that are sent before a reply is read
const AUDIT: usize = 100; // nodes that a heartbeat reads again
const LONGEST: usize = 512; // name that the host takes
const NO_AUTH: &str = "NoAuth: its ACL does not let this client read it; check user and the secret named password";

#[derive(Clone, Copy, PartialEq)]
pub enum Purpose<'a> {
    Lookup(&'a str),
    List,
    Watch,
}

enum Child {
    Unread,
    Folder,
    /// With the transaction that wrote it; -1: it may not be read.
    Instance(i64, Instance),
}

#[derive(Default)]
struct Folder {
    children: Vec<(String, Child)>, // sorted
    denied: bool,
}

/// All paths are relative to the base, which is "".
pub struct Tree<'a> {
    options: &'a Options,
    purpose: Purpose<'a>,
    root: String,
    folders: BTreeMap<String, Folder>,
    todo: VecDeque<(Read, String)>,
    changed: BTreeSet<String>,
    denied: BTreeSet<(Read, String)>, // these reads have set no watch
    audited: VecDeque<String>,        // the nodes whose turn is still to come
}

impl<'a> Tree<'a> {
    pub fn new(options: &'a Options, purpose: Purpose<'a>) -> Tree<'a> {
        let (root, folders, todo, changed, denied, audited) = Default::default();
        let mut tree = Tree { options, purpose, root, folders, todo, changed, denied, audited };
        if let Purpose::Lookup(name) = purpose {
            if options.layout == Layout::Dubbo && name.contains('/') {
                return tree;
            }
            tree.root = tree.folder_of(name);
        }
        tree.todo.push_back((Read::Children, tree.root.clone()));
        tree
    }

    /// Reads until nothing is left to read.
    pub fn settle(&mut self, session: &mut Session) -> Result<(), Error> {
        while self.step(session)? {}
        Ok(())
    }

    /// Reads some nodes in one round trip, and returns whether more are left.
    pub fn step(&mut self, session: &mut Session) -> Result<bool, Error> {
        let mut asked: Vec<_> = self.todo.drain(..self.todo.len().min(WINDOW)).collect();
        asked.sort();
        asked.dedup();
        for (read, path) in &asked {
            session.ask(*read, &self.absolute(path), self.purpose == Purpose::Watch);
        }
        for (read, path) in asked {
            let understood = match (session.reply()?, read) {
                (Reply::NoAuth, _) if path.is_empty() => return Err(Error { code: Code::Denied, ..session.failure(NO_AUTH) }.of(&self.options.base)),
                (Reply::NoAuth, _) => Some(self.deny(read, path)),
                (Reply::NoNode, Read::Exists) => Some(()),
                (Reply::NoNode, _) => Some(self.lose(&path)),
                (Reply::Is(_), Read::Exists) => Some(self.todo.push_back((Read::Children, path))),
                (Reply::Is(mut f), Read::Data) => f.bytes().zip(f.stat()).map(|(data, stat)| self.take_data(path, data, stat)),
                (Reply::Is(mut f), Read::Children) => f.names().zip(f.stat()).map(|(names, stat)| self.take_children(path, names, stat)),
            };
            understood.ok_or_else(|| session.garbage())?;
        }
        Ok(!self.todo.is_empty())
    }

    /// Has a node read again whose watch has fired. Its path is absolute.
    pub fn touch(&mut self, path: &str) {
        match path.strip_prefix(&self.options.base) {
            Some("") => self.read_again(""),
            rest => rest.and_then(|r| r.strip_prefix('/')).into_iter().for_each(|path| self.read_again(path)),
        }
    }

    /// Has the nodes read again that were closed, and some others in turn, because ZooKeeper
    /// sends no event when an ACL changes, and none for a node that it has closed.
    pub fn audit(&mut self) {
        self.todo.extend(take(&mut self.denied));
        if self.audited.is_empty() {
            for (path, folder) in &self.folders {
                let instances = folder.instances().filter(|_| self.options.layout == Layout::Curator);
                self.audited.extend(instances.map(|i| join(path, &i.id)).chain([path.clone()]));
            }
        }
        if self.is_missing() {
            self.read_again("");
        }
        for _ in 0..AUDIT.min(self.audited.len()) {
            self.audited.pop_front().into_iter().for_each(|path| self.read_again(&path));
        }
    }

    /// Whether the base does not exist.
    pub fn is_missing(&self) -> bool {
        self.folders.is_empty()
    }

    /// The names that may have changed since the last call.
    pub fn take_changed(&mut self) -> BTreeSet<String> {
        take(&mut self.changed)
    }

    pub fn has(&self, name: &str) -> bool {
        self.find(name).is_some()
    }

    pub fn service(&self, name: &str) -> Service {
        let path = self.absolute(&self.folder_of(name));
        let only_closed = |folder: &Folder| folder.instances().next().is_some() && folder.instances().all(|i| matches!(i.read, Err(NO_AUTH)));
        match self.find(name) {
            None => Service::Absent,
            Some(folder) if folder.denied || only_closed(folder) => Service::Closed(format!("{}: {}", path, NO_AUTH)),
            Some(folder) => service::of(name, &path, folder.instances().collect()),
        }
    }

    /// The folder of a service. One that only has other folders is a part of their names.
    fn find(&self, name: &str) -> Option<&Folder> {
        let closed = self.folders.get(name).filter(|f| f.denied);
        let folder = closed.or_else(|| self.folders.get(&self.folder_of(name)))?;
        Some(folder).filter(|f| f.denied || f.children.is_empty() || f.instances().next().is_some())
    }

    fn read_again(&mut self, path: &str) {
        if self.has_data(path) {
            self.todo.push_back((Read::Data, path.into()));
        }
        if path.is_empty() || self.folders.contains_key(path) {
            self.todo.push_back((Read::Children, path.into()));
        }
    }

    fn take_children(&mut self, path: String, mut names: Vec<&str>, stat: Stat) {
        if path == self.root && self.has_data(&path) && !is_folder(&stat) {
            return; // a lookup has asked for an instance
        }
        let old = match self.open(&path) {
            Some(folder) => take(folder),
            None => return,
        };
        let of_dubbo = self.options.layout == Layout::Dubbo && !path.is_empty();
        let has_providers = of_dubbo && path.contains('/');
        if of_dubbo {
            names.retain(|name| if has_providers { self.purpose != Purpose::List } else { *name == PROVIDERS });
        }
        names.sort_unstable();
        names.dedup();
        let mut same = !old.denied && old.children.len() == names.len();
        let (mut before, mut children) = (old.children.into_iter().peekable(), Vec::with_capacity(names.len()));
        for name in names {
            while let Some((gone, _)) = before.next_if(|(n, _)| n.as_str() < name) {
                self.forget(&join(&path, &gone));
            }
            let (name, mut child) = before.next_if(|(n, _)| n == name).unwrap_or_else(|| (name.into(), Child::Unread));
            if matches!(child, Child::Unread) {
                same = false;
                child = if has_providers { self.instance(&path, 0, dubbo::read(&name)) } else { self.discover(join(&path, &name)) };
            }
            children.push((name, child));
        }
        before.for_each(|(gone, _)| self.forget(&join(&path, &gone)));
        if !same {
            self.change(&path);
        }
        self.folders.insert(path, Folder { children, denied: false });
    }

    /// Has a new child read. Only its data tells whether a deeper one is an instance.
    fn discover(&mut self, path: String) -> Child {
        if self.has_data(&path) {
            self.todo.push_back((Read::Data, path));
            return Child::Unread;
        }
        self.descend(path)
    }

    fn descend(&mut self, path: String) -> Child {
        if path.len() <= LONGEST && !matches!(self.purpose, Purpose::Lookup(_)) {
            self.todo.push_back((Read::Children, path));
        }
        Child::Folder
    }

    fn take_data(&mut self, path: String, data: &[u8], stat: Stat) {
        let (parent, id) = split(&path);
        let child = match self.child(&path) {
            None => return,
            Some(Child::Folder) if is_folder(&stat) => return,
            Some(_) if is_folder(&stat) => self.descend(path.clone()),
            Some(Child::Instance(written, _)) if *written == stat.written => return,
            Some(_) => {
                self.forget(&path);
                let read = if self.purpose == Purpose::List { Err("not needed") } else { curator::read(id, data) };
                self.instance(parent, stat.written, Instance { id: id.into(), since: 0, read })
            }
        };
        self.set(&path, child);
    }

    fn instance(&self, parent: &str, written: i64, instance: Instance) -> Child {
        if let Err(why) = instance.read {
            self.warn(&join(parent, &instance.id), why);
        }
        Child::Instance(written, instance)
    }

    fn deny(&mut self, read: Read, path: String) {
        if read == Read::Children {
            if self.open(&path).map_or(false, |folder| !replace(&mut folder.denied, true)) {
                self.warn(&path, NO_AUTH);
                self.change(&path);
            }
        } else if !matches!(self.child(&path), None | Some(Child::Folder | Child::Instance(-1, _))) {
            let (parent, id) = split(&path);
            self.set(&path, self.instance(parent, -1, Instance { id: id.into(), since: 0, read: Err(NO_AUTH) }));
        }
        self.denied.insert((read, path));
    }

    /// Notes that a node is gone. Its parent is read again, which also finds what has taken
    /// its place: else a service would look empty while one instance replaces another.
    fn lose(&mut self, path: &str) {
        self.forget(path);
        if path != self.root && self.child(path).is_some() {
            self.set(path, Child::Unread);
            self.todo.push_back((Read::Children, split(path).0.into()));
        } else if path.is_empty() && self.purpose == Purpose::Watch {
            self.todo.push_back((Read::Exists, String::new()));
        }
    }

    fn forget(&mut self, path: &str) {
        if let Some(folder) = self.folders.remove(path) {
            self.change(path);
            folder.children.iter().filter(|c| matches!(c.1, Child::Folder)).for_each(|(name, _)| self.forget(&join(path, name)));
        }
    }

    /// The folder at a path, made if it is new. None: it has gone since it was asked for.
    fn open(&mut self, path: &str) -> Option<&mut Folder> {
        if !self.folders.contains_key(path) {
            if path != self.root && !matches!(self.child(path), Some(Child::Folder)) {
                return None;
            }
            self.change(path);
        }
        Some(self.folders.entry(path.into()).or_default())
    }

    fn child(&mut self, path: &str) -> Option<&mut Child> {
        let (parent, name) = split(path);
        let children = &mut self.folders.get_mut(parent)?.children;
        let at = children.binary_search_by(|(n, _)| n.as_str().cmp(name)).ok()?;
        Some(&mut children[at].1)
    }

    fn set(&mut self, path: &str, to: Child) {
        if let Some(child) = self.child(path) {
            *child = to;
            self.change(split(path).0);
        }
    }

    fn change(&mut self, folder: &str) {
        let name = if self.options.layout == Layout::Dubbo { folder.split('/').next().unwrap_or("") } else { folder };
        if !name.is_empty() {
            self.changed.insert(name.into());
        }
    }

    /// Only the watch logs a flaw, since it meets each one once.
    fn warn(&self, path: &str, why: &str) {
        if self.purpose == Purpose::Watch {
            log(Level::Warn, &format!("{}: {}", self.absolute(path), why));
        }
    }

    fn has_data(&self, path: &str) -> bool {
        self.options.layout == Layout::Curator && path.contains('/')
    }

    fn folder_of(&self, name: &str) -> String {
        match self.options.layout {
            Layout::Curator => name.into(),
            Layout::Dubbo => join(name, PROVIDERS),
        }
    }

    fn absolute(&self, path: &str) -> String {
        join(&self.options.base, path)
    }
}

impl Folder {
    fn instances(&self) -> impl Iterator<Item = &Instance> {
        self.children.iter().filter_map(|(_, child)| match child {
            Child::Instance(_, instance) => Some(instance),
            _ => None,
        })
    }
}

/// Curator makes a node without data for each part of a name with slashes.
fn is_folder(stat: &Stat) -> bool {
    !stat.ephemeral && (stat.length == 0 || stat.children > 0)
}

fn join(parent: &str, name: &str) -> String {
    [parent, if parent.is_empty() || name.is_empty() { "" } else { "/" }, name].concat()
}

fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}
