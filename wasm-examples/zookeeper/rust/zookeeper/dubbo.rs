//! Dubbo's providers: the name of each node is an encoded URL.

use crate::edgecache::{record, rfc3339, Record};
use crate::service::{is_secret, is_time, Instance};

/// The child of an interface's node that has them.
pub const PROVIDERS: &str = "providers";

pub fn read(node: &str) -> Instance {
    parse(node).unwrap_or_else(|why| {
        // The name may have a token, so it must not show in a log or an answer.
        let hash = node.bytes().fold(0x811c9dc5u32, |h, c| (h ^ c as u32).wrapping_mul(0x1000193));
        Instance { id: format!("provider-{:08x}", hash), since: 0, read: Err(why) }
    })
}

fn parse(node: &str) -> Result<Instance, &'static str> {
    const URL: &str = "an encoded URL expected, such as that of dubbo://10.0.0.1:20880/a.Service";
    let url = decode(node).ok_or(URL)?;
    let (place, query) = url.split_once('?').unwrap_or((&url, ""));
    let (protocol, place) = place.split_once("://").ok_or(URL)?;
    let place = place.rsplit('@').next().unwrap_or(place); // without a login
    let (address, path) = place.split_once('/').unwrap_or((place, ""));
    let (host, port) = address.rsplit_once(':').ok_or(URL)?;
    let port = port.parse().map_err(|_| "port: a number from 0 to 65535 expected")?;

    // Dubbo does not encode the values a second time. Of two with one key, the last counts.
    let mut parameters: Vec<_> = query.rsplit('&').filter_map(|p| p.split_once('=')).filter(|(k, _)| !k.is_empty() && !is_secret(k)).collect();
    parameters.sort_by_key(|p| p.0);
    parameters.dedup_by_key(|p| p.0);
    let find = |key: &str| parameters.iter().find(|p| p.0 == key).map(|p| p.1);
    let get = |key: &str| find(key).or_else(|| find(&["default.", key].concat())).unwrap_or("");

    let (group, version) = (get("group"), get("version"));
    let between = |sign, text: &str| if text.is_empty() { "" } else { sign };
    let id = [protocol, "://", address, "/", group, between("/", group), path, between(":", version), version].concat();
    let since = find("timestamp").and_then(|ms| ms.parse().ok()).filter(|ms| is_time(*ms));
    let mut one: Record = record("");
    let mut i = one.instance(&id);
    i.address(host).port(port).protocol(protocol).version(version).zone(get("zone")).region(get("region"));
    if !get("weight").is_empty() {
        let weight: i32 = get("weight").parse().map_err(|_| "weight: a whole number expected")?;
        i.weight(weight.max(0) as f64 / 100.0);
    }
    let says = |key, word| find(key).map_or(false, |v| v.eq_ignore_ascii_case(word));
    i.health(match () {
        _ if says("disabled", "true") || find("disabled").is_none() && says("enabled", "false") => "maintenance",
        _ if says("dynamic", "false") => "unknown",
        _ => "passing",
    });
    if says("ssl-enabled", "true") {
        i.tls(true);
    }
    if let Some(tag) = find("dubbo.tag").filter(|t| !t.is_empty()) {
        i.tags([tag]);
    }
    if let Some(ms) = since {
        i.registered(&rfc3339(ms));
    }
    i.metadata(parameters.iter().copied());
    drop(i);
    Ok(Instance { id, since: since.unwrap_or(0), read: Ok(one) })
}

fn decode(text: &str) -> Option<String> {
    let (mut out, mut bytes) = (Vec::with_capacity(text.len()), text.bytes());
    let digit = |c: Option<u8>| Some((c? as char).to_digit(16)? as u8);
    while let Some(c) = bytes.next() {
        out.push(match c {
            b'%' => digit(bytes.next())? << 4 | digit(bytes.next())?,
            b'+' => b' ',
            c => c,
        });
    }
    String::from_utf8(out).ok()
}
