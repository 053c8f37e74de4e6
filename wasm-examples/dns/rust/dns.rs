//! dns: a service is the SRV records of a name. See README.md.

#[path = "../../../pdk/rust/adapter.rs"]
mod edgecache;

use edgecache::dns::{self, Data, Record, Type};
use edgecache::{config, deliberate, found, not_found, record, Answer, Code, Error, Started};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

edgecache::adapter!(start, lookup);

pub struct Zone {
    query: String,
    /// The types of address in the order of preference; none: instances have names.
    families: &'static [Type],
}

fn start() -> Started<Zone> {
    let query = config("/query").unwrap_or_else(|| "{name}".into());
    if !query.contains("{name}") || !is_name(&query.replace("{name}", "x")) {
        return Err(format!("query: {:?}: {}", query, "a DNS name with {name} in it expected, such as _{name}._tcp.example.com"));
    }
    let families: &[Type] = match config("/addresses").as_deref() {
        None | Some("ipv4") => &[Type::A, Type::Aaaa],
        Some("ipv6") => &[Type::Aaaa, Type::A],
        Some("names") => &[],
        Some(other) => return Err(format!("addresses: {:?}: ipv4, ipv6 or names expected", other)),
    };
    Ok(Zone { query, families })
}

fn is_name(text: &str) -> bool {
    let text = text.strip_suffix('.').unwrap_or(text);
    let is_label = |label: &str| (1..64).contains(&label.len()) && label.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-' || c == b'_');
    text.len() < 254 && text.split('.').all(is_label)
}

fn lookup(zone: &mut Zone, name: &str, _held: Option<&str>) -> Answer {
    let query = zone.query.replace("{name}", name);
    if !is_name(&query) {
        return not_found();
    }
    let answer = ask(Type::Srv, &query)?;
    let mut hosts = Hosts::of(&answer);
    let mut targets = BTreeMap::new(); // sorted, because servers shuffle their answers
    for r in &answer {
        if let Data::Srv { priority, weight, port, target } = &r.data {
            hosts.ttl = hosts.ttl.min(r.ttl);
            let best = targets.entry((target.to_lowercase(), *port)).or_insert((*priority, *weight));
            *best = (*priority, *weight).min(*best);
        }
    }
    if targets.is_empty() {
        return not_found();
    }
    targets.retain(|(target, _), _| target != ".");
    if targets.is_empty() {
        deliberate(); // RFC 2782: the service is decidedly not there
    }
    let weighted = targets.values().any(|(_, weight)| *weight > 0);

    let mut service = record(name);
    for ((target, port), (priority, weight)) in &targets {
        let host = target.trim_end_matches('.');
        let found = hosts.addresses(target, zone.families)?;
        let health = if found.is_empty() && !zone.families.is_empty() { "critical" } else { "passing" };
        let mut addresses: Vec<String> = found.iter().map(IpAddr::to_string).collect();
        if addresses.is_empty() {
            addresses.push(host.into());
        }
        for address in &addresses {
            let id = if addresses.len() > 1 { format!("{}:{}/{}", host, port, address) } else { format!("{}:{}", host, port) };
            let mut instance = service.instance(&id);
            instance.address(address).port(*port).node(host).priority(*priority).health(health);
            if weighted {
                instance.weight((f64::from(*weight) / addresses.len() as f64).max(0.01));
            }
        }
    }
    service.ttl_ms(1000 * u64::from(hosts.ttl.max(1)));
    found(service.json(), None)
}

/// A client chooses the name, so one that is not granted must not pass for an outage.
fn ask(kind: Type, name: &str) -> Result<Vec<Record>, Error> {
    match dns::lookup(kind, name) {
        Err(e) if e.code == Code::Denied => Err(Error::new(Code::Invalid, format!("allow does not grant dns:{}", name.trim_end_matches('.')))),
        other => Ok(other?.unwrap_or_default()),
    }
}

/// The addresses that are known in one lookup, by name and by whether they are IPv6.
struct Hosts {
    known: BTreeMap<(String, bool), (BTreeSet<IpAddr>, u32)>,
    /// The lowest of all records that the answer is made of.
    ttl: u32,
}

impl Hosts {
    fn of(additional: &[Record]) -> Hosts {
        let mut hosts = Hosts { known: BTreeMap::new(), ttl: u32::MAX };
        hosts.learn(additional);
        hosts
    }

    fn learn(&mut self, records: &[Record]) {
        for r in records {
            if let Data::Address(address) = r.data {
                let (addresses, ttl) = self.known.entry((r.name.to_lowercase(), address.is_ipv6())).or_insert((BTreeSet::new(), r.ttl));
                addresses.insert(address);
                *ttl = r.ttl.min(*ttl);
            }
        }
    }

    /// Those of the first family that the target has.
    fn addresses(&mut self, target: &str, families: &[Type]) -> Result<BTreeSet<IpAddr>, Error> {
        for family in families {
            let key = (target.to_string(), *family == Type::Aaaa);
            if !self.known.contains_key(&key) && is_name(target) {
                self.learn(&ask(*family, target)?);
            }
            let (addresses, ttl) = self.known.entry(key).or_insert((BTreeSet::new(), u32::MAX));
            if !addresses.is_empty() {
                self.ttl = self.ttl.min(*ttl);
                return Ok(addresses.clone());
            }
        }
        Ok(BTreeSet::new())
    }
}

#[cfg(test)]
mod tests {
    use super::edgecache::{testing::Host, Outcome};
    use super::*;

    fn looked_up(name: &str) -> String {
        match lookup(&mut start().unwrap(), name, None).unwrap() {
            Outcome::Found { record, .. } => record,
            other => format!("{:?}", other),
        }
    }

    #[test]
    fn the_order_of_an_answer_does_not_change_the_record() {
        let (a, b) = ("web. 30 SRV 1 0 80 A.test.\na.test. 9 A 10.0.0.1\n", "web. 30 SRV 1 0 80 b.test.\nb.test. 30 A 10.0.0.2\n");
        let records = [[a, b], [b, a]].map(|lines| {
            let host = Host::new("{}");
            host.dns(Type::Srv, "web", Ok(&lines.concat()));
            looked_up("web")
        });
        assert_eq!(records[0], records[1]);
        assert!(records[0].contains(r#""ttl_ms":9000"#), "{}", records[0]);
    }

    #[test]
    fn what_is_no_dns_name_is_not_asked_for() {
        let _host = Host::new("{}");
        assert_eq!(looked_up("io.github.acme/search"), "NotFound");
    }
}
