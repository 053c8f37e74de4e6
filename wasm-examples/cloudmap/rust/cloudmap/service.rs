//! How the instances of a service become a record.

use crate::api::{list_in, text_at, MOST_INSTANCES};
use crate::edgecache::json::{self, Value};
use crate::edgecache::{failed, log, record, Code, Error, Level, Record};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The attributes that may have an instance's address, the preferred one first.
const ADDRESSES: [&str; 4] = ["AWS_INSTANCE_IPV4", "AWS_INSTANCE_IPV6", "AWS_INSTANCE_CNAME", "AWS_ALIAS_DNS_NAME"];

/// The record in an answer of DiscoverInstances. Cloud Map shuffles its answers, so
/// instances and attributes are sorted: equal services give equal records.
pub fn record_of(name: &str, answer: &str) -> Result<String, Error> {
    let listed: Vec<Value> = list_in(json::parse(answer)?, "Instances")?.collect();
    if listed.len() >= MOST_INSTANCES {
        return failed(Code::TooLarge, format!("the answer is full with {} instances, so some may be missing; fewer expected", listed.len()));
    }
    let by_id: Option<BTreeMap<_, _>> = listed.into_iter().map(|i| Some((text_at(i, "/InstanceId")?, i))).collect();
    let by_id = by_id.ok_or_else(|| Error::new(Code::Invalid, "an instance has no InstanceId"))?;
    let mut record = record(name);
    let unread: Vec<_> = by_id.iter().filter_map(|(id, i)| add(&mut record, id, *i).err().map(|why| format!("instance {}: {}", id, why))).collect();
    match unread.first() {
        Some(first) if unread.len() == by_id.len() => return failed(Code::Invalid, first),
        Some(first) => log(Level::Warn, &format!("{}: {} left out; {}", name, unread.len(), first)),
        None => {}
    }
    Ok(record.json())
}

fn add(record: &mut Record, id: &str, instance: Value) -> Result<(), &'static str> {
    let members = instance.get("Attributes").into_iter().flat_map(Value::members);
    let mut attributes: BTreeMap<_, Cow<str>> = members.filter_map(|(key, value)| Some((key, value.text()?))).collect();
    let mut take = |key: &str| attributes.remove(key).filter(|value| !value.is_empty());
    let port = take("AWS_INSTANCE_PORT").map(|p| p.parse::<u16>()).transpose().map_err(|_| "AWS_INSTANCE_PORT: 0 to 65535 expected")?;
    let address = ADDRESSES.iter().find_map(|key| take(key)).unwrap_or_default();
    let (second, zone, region) = (take("AWS_INSTANCE_IPV6"), take("AVAILABILITY_ZONE"), take("REGION"));
    let health = match text_at(instance, "/HealthStatus").as_deref() {
        Some("HEALTHY") => "passing",
        Some("UNHEALTHY") => "critical",
        _ => "unknown",
    };
    let mut out = record.instance(id);
    out.address(&address).health(health).zone(&zone.unwrap_or_default()).region(&region.unwrap_or_default());
    if let Some(port) = port {
        out.port(port);
    }
    if !attributes.is_empty() {
        out.metadata(attributes);
    }
    if let Some(address) = second {
        let mut endpoint = out.endpoint("ipv6");
        endpoint.address(&address);
        if let Some(port) = port {
            endpoint.port(port);
        }
    }
    Ok(())
}
