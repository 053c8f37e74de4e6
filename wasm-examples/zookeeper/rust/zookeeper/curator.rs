//! The JSON of Curator's service discovery, which Spring Cloud and Dubbo 3 write too.

use crate::edgecache::json::{self, Kind, Value};
use crate::edgecache::{record, rfc3339, Record};
use crate::service::{is_secret, is_time};
use std::borrow::Cow;

#[derive(Default)]
struct Fields<'a> {
    address: Option<Cow<'a, str>>,
    port: Option<u16>,
    ssl_port: Option<u16>,
    disabled: bool,
    dynamic: bool,
    registered: Option<u64>,
    metadata: Vec<(Cow<'a, str>, Cow<'a, str>)>,
}

pub fn read(id: &str, data: &[u8]) -> Result<Record, &'static str> {
    let value = std::str::from_utf8(data).ok().and_then(|text| json::parse(text).ok());
    let f = fields(value.filter(|v| v.kind() == Kind::Object).ok_or("an object of JSON expected")?)?;
    let meta = |key: &str| f.metadata.iter().find(|(k, _)| k == key).map_or("", |(_, v)| v);
    let mut one = record("");
    let mut i = one.instance(id);
    i.address(f.address.as_deref().filter(|a| !a.is_empty()).ok_or("address: a text expected")?);
    if let Some(port) = f.ssl_port {
        i.port(port).tls(true);
        if let Some(plain) = f.port {
            i.endpoint("plain").port(plain);
        }
    } else if let Some(port) = f.port {
        i.port(port);
    }
    for (port, protocol) in dubbo_endpoints(meta("dubbo.endpoints")) {
        i.endpoint(&protocol).port(port).protocol(&protocol);
    }
    i.health(match meta("instance_status") {
        _ if f.disabled => "maintenance",
        "OUT_OF_SERVICE" => "maintenance",
        "UP" => "passing",
        "" if f.dynamic => "passing",
        "" => "unknown",
        _ => "critical",
    });
    i.zone(meta("zone")).region(meta("region")).version(meta("version"));
    if let Some(ms) = f.registered {
        i.registered(&rfc3339(ms));
    }
    if !f.metadata.is_empty() {
        i.metadata(f.metadata.iter().map(|(k, v)| (k, v)));
    }
    drop(i);
    Ok(one)
}

fn fields(object: Value) -> Result<Fields, &'static str> {
    let mut f = Fields::default();
    for (key, v) in object.members().filter(|(_, v)| !v.is_null()) {
        match &*key {
            "address" => f.address = v.text(),
            "port" => f.port = Some(port(v).ok_or("port: a number from 0 to 65535 expected")?),
            "sslPort" => f.ssl_port = Some(port(v).ok_or("sslPort: a number from 0 to 65535 expected")?).filter(|p| *p > 0),
            "enabled" => f.disabled = !v.boolean().ok_or("enabled: true or false expected")?,
            "serviceType" => f.dynamic = v.raw().starts_with("\"DYNAMIC"),
            "registrationTimeUTC" => f.registered = v.raw().parse().ok().filter(|ms| is_time(*ms)),
            "payload" => f.metadata = metadata(v),
            _ => {}
        }
    }
    Ok(f)
}

fn port(v: Value) -> Option<u16> {
    v.raw().parse().ok()
}

fn metadata(payload: Value) -> Vec<(Cow<str>, Cow<str>)> {
    let text = |v| Value::text(v).unwrap_or_else(|| Value::raw(v).into());
    if payload.kind() != Kind::Object {
        return vec![("payload".into(), text(payload))];
    }
    let members = payload.get("metadata").filter(|m| m.kind() == Kind::Object).unwrap_or(payload).members();
    members.filter(|(k, v)| k != "@class" && !v.is_null() && !is_secret(k)).map(|(k, v)| (k, text(v))).collect()
}

/// Dubbo 3 lists the port of each protocol as JSON within a text.
fn dubbo_endpoints(text: &str) -> Vec<(u16, String)> {
    let list = Some(text).filter(|t| !t.is_empty()).and_then(|t| json::parse(t).ok());
    let endpoint = |e: Value| Some((port(e.get("port")?)?, e.get("protocol")?.text()?.into()));
    list.map_or(Vec::new(), |list| list.items().filter_map(endpoint).collect())
}
