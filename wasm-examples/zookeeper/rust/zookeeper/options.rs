//! The configuration.

use crate::edgecache::json::{Kind, Value};
use crate::edgecache::{failed, secret, Code, Error};

#[derive(Clone, Copy, PartialEq)]
pub enum Layout {
    Curator,
    Dubbo,
}

pub struct Options {
    /// As the host takes them: tcp://host:port.
    pub servers: Vec<String>,
    pub layout: Layout,
    /// The chroot and the path, without a slash at the end.
    pub base: String,
    user: Option<String>,
}

const SERVERS: &str = "a list of HOST:PORT or tls://HOST:PORT expected, or one text with commas";

impl Options {
    pub fn read(config: Value) -> Result<Options, String> {
        let text = |key: &str| match config.get(key) {
            None => Ok(None),
            Some(v) => v.text().filter(|t| !t.is_empty()).map(|t| Some(t.into_owned())).ok_or(format!("{}: a text expected", key)),
        };
        let (layout, usual) = match text("layout")?.as_deref() {
            None | Some("curator") => (Layout::Curator, "/services"),
            Some("dubbo") => (Layout::Dubbo, "/dubbo"),
            Some(other) => return Err(format!("layout: {:?}: curator or dubbo expected; Spring Cloud's is curator", other)),
        };
        let joined = match config.get("servers") {
            Some(v) if v.kind() == Kind::List => v.items().map(Value::text).collect::<Option<Vec<_>>>().map(|all| all.join(",")),
            v => v.and_then(Value::text).map(String::from),
        };
        let (servers, chroot) = servers(&joined.ok_or(format!("servers: {}", SERVERS))?)?;
        let path = text("path")?.unwrap_or_else(|| usual.into());
        let base = format!("{}{}", chroot.trim_end_matches('/'), path.trim_end_matches('/'));
        let odd = |part: &str| matches!(part, "" | "." | "..") || part.bytes().any(|c| c < b' ');
        if !path.starts_with('/') || base.is_empty() || base.split('/').skip(1).any(odd) {
            return Err(format!("path: {:?}: the path of a node below the root expected, such as {}", chroot + &path, usual));
        }
        let user = text("user")?;
        if user.as_ref().map_or(false, |u| u.contains(':')) {
            return Err("user: a name without a colon expected; the password goes into the secret named password".into());
        }
        Ok(Options { servers, layout, base, user })
    }

    /// user:password, with what the secret's file has now; empty without a user.
    pub fn login(&self) -> Result<String, Error> {
        match &self.user {
            None => Ok(String::new()),
            Some(user) => match secret("password")? {
                Some(password) => Ok(format!("{}:{}", user, password)),
                None => failed(Code::Denied, "user needs secrets: {password: {file: FILE, reveal: true}}"),
            },
        }
    }
}

/// Reads a connect string, whose last server may be followed by a chroot.
fn servers(text: &str) -> Result<(Vec<String>, String), String> {
    let (mut all, mut chroot) = (Vec::new(), "");
    for server in text.split(',').map(str::trim) {
        let (scheme, rest) = server.split_once("://").unwrap_or(("tcp", server));
        let (address, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        if address.contains('@') {
            return Err("servers: a login does not belong here; set user, and the secret named password".into());
        }
        let (host, port) = address.rsplit_once(':').filter(|_| !address.ends_with(']')).unwrap_or((address, "2181"));
        let is_host = !host.is_empty() && !host.contains(' ') && (!host.contains(':') || host.starts_with('['));
        if !matches!(scheme, "tcp" | "tls") || !is_host || port.parse::<u16>().unwrap_or(0) == 0 {
            return Err(format!("servers: {:?}: {}", server, SERVERS));
        }
        if !chroot.is_empty() {
            return Err("servers: only the last one can be followed by a chroot".into());
        }
        chroot = path;
        all.push(format!("{}://{}:{}", scheme, host, port));
    }
    Ok((all, chroot.into()))
}
