//! Queries of the node's resolver, where manifest and operator allow them (ABI 1.3).

use super::{host, socket, Code, Error};
use std::net::IpAddr;

const MOST: usize = 64 << 10; // the longest answer, so that no query is repeated

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub enum Type {
    A = 1,
    Txt = 16,
    Aaaa = 28,
    Srv = 33,
}

/// A record. Names end with a dot.
#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    pub name: String,
    /// In seconds.
    pub ttl: u32,
    pub data: Data,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Data {
    /// Of A or AAAA.
    Address(IpAddr),
    Srv { priority: u16, weight: u16, port: u16, target: String },
    /// The strings of the record, unescaped. Bytes that are not UTF-8 become U+FFFD.
    Txt(Vec<String>),
    /// Such as a CNAME, with its data as in a zone file.
    Other { kind: String, data: String },
}

/// The records of an answer, with those of its additional section. None: there is no
/// such name. An empty list: the name has no records of that type.
pub fn lookup(kind: Type, name: &str) -> Result<Option<Vec<Record>>, Error> {
    let what = || format!("dns: {}", name);
    let mut text = vec![0; MOST];
    match host::dns_lookup(kind as i32, name, &mut text) {
        -1 => return Ok(None),
        code if code < 0 => return Err(socket::failure(&what(), code)),
        length if length as usize > MOST => return Err(socket::failure(&what(), Code::TooLarge as i32)),
        length => text.truncate(length as usize),
    }
    let unreadable = |line| Error::new(Code::Invalid, format!("{:?} is not NAME TTL TYPE DATA", line)).of(what());
    host::text(text).lines().map(|line| parse(line).ok_or_else(|| unreadable(line.to_string()))).collect::<Result<_, _>>().map(Some)
}

fn parse(line: &str) -> Option<Record> {
    let (name, rest) = field(line)?;
    let (ttl, rest) = field(rest)?;
    let (kind, rest) = field(rest).unwrap_or((rest, ""));
    let data = match kind {
        "A" | "AAAA" => Data::Address(rest.parse().ok()?),
        "SRV" => {
            let mut fields = rest.splitn(4, ' ');
            let mut number = || fields.next()?.parse().ok();
            Data::Srv { priority: number()?, weight: number()?, port: number()?, target: fields.next()?.into() }
        }
        "TXT" => Data::Txt(strings(rest)?),
        _ => Data::Other { kind: kind.into(), data: rest.into() },
    };
    Some(Record { name: name.into(), ttl: ttl.parse().ok()?, data })
}

/// Cuts at the first space that no backslash escapes.
fn field(text: &str) -> Option<(&str, &str)> {
    let mut escaped = false;
    let at = text.bytes().position(|c| {
        let ends = c == b' ' && !escaped;
        escaped = c == b'\\' && !escaped;
        ends
    })?;
    Some((&text[..at], &text[at + 1..]))
}

/// Quoted strings, in which \" is a quote and \065 an A.
fn strings(text: &str) -> Option<Vec<String>> {
    let (mut all, mut bytes) = (Vec::new(), text.bytes());
    while let Some(first) = bytes.find(|c| *c != b' ') {
        if first != b'"' {
            return None;
        }
        let mut string = Vec::new();
        loop {
            string.push(match bytes.next()? {
                b'"' => break,
                b'\\' => match bytes.next()? {
                    c @ b'0'..=b'9' => std::str::from_utf8(&[c, bytes.next()?, bytes.next()?]).ok()?.parse().ok()?,
                    c => c,
                },
                c => c,
            });
        }
        all.push(host::text(string));
    }
    Some(all)
}
