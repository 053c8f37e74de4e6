//! What a container is as an instance, and what containers are as a record.

use crate::edgecache::json::Value;
use crate::edgecache::{failed, record, Code, Error};
use crate::options::{port, word, Options, PROJECT};
use std::collections::BTreeMap;

const ONE_OFF: &str = "com.docker.compose.oneoff";
const PORT: &str = "edgecache.port";
const SHORT_ID: usize = 12;

/// By id, so that a record does not depend on the order of a list.
pub type Containers = BTreeMap<String, Container>;

#[derive(PartialEq)]
pub struct Container {
    pub service: String,
    name: String,
    /// None: it is stopped. The error says why nobody can connect to it.
    place: Option<Result<Place, String>>,
    health: &'static str,
    metadata: Vec<(String, String)>,
}

/// An address, and a port if there is one.
type Place = (String, Option<u16>);

/// Reads an item of the list. None: it belongs to no service.
pub fn read(o: &Options, item: Value) -> Result<Option<(String, Container)>, Error> {
    // Each get would go over the whole item again.
    let members: Vec<_> = item.members().collect();
    let member = |key: &str| members.iter().find(|(k, _)| k == key).map(|(_, v)| *v);
    let (id, state) = match (member("Id").and_then(id), member("State").and_then(word)) {
        (Some(id), Some(state)) => (id, state),
        _ => return failed(Code::Invalid, "an Id and a State for each container expected"),
    };
    let labels: Vec<_> = member("Labels").into_iter().flat_map(Value::members).collect();
    let label = |key: &str| labels.iter().find(|(k, _)| k == key).and_then(|(_, v)| word(*v));
    let counts = state != "created" && label(ONE_OFF).as_deref() != Some("True") && (o.project.is_none() || o.project == label(PROJECT));
    let service = match label(&o.label) {
        Some(service) if counts => service,
        _ => return Ok(None),
    };
    // The other names are those of links, as in /app/db.
    let mut names = member("Names").into_iter().flat_map(Value::items).filter_map(word);
    let name = names.find_map(|n| n.strip_prefix('/').filter(|n| !n.contains('/')).map(String::from)).unwrap_or_else(|| id.clone());
    let place = (state == "running" || state == "paused").then(|| {
        let ports = member("Ports").into_iter().flat_map(Value::items).filter_map(Port::read).collect::<Vec<_>>();
        let wanted = match label(PORT) {
            Some(text) => Some(text.parse().ok().filter(|p| *p > 0).ok_or(format!("its label {} is no port", PORT))?),
            None => o.port,
        };
        if o.published {
            return published(o, &ports, wanted);
        }
        let address = address(o, member("NetworkSettings").and_then(|v| v.get("Networks")))?;
        Ok((address, wanted.or_else(|| ports.iter().map(|p| p.private).min())))
    });
    let mut metadata: Vec<(String, String)> = Vec::new();
    let own = [("container", Some(name.clone())), ("image", member("Image").and_then(word)), ("project", label(PROJECT))];
    for (key, value) in own.into_iter().chain(o.metadata.iter().map(|key| (key.as_str(), label(key)))) {
        if metadata.iter().all(|(k, _)| k != key) {
            metadata.extend(value.map(|value| (key.into(), value)));
        }
    }
    let checked = member("Health").and_then(|v| v.get("Status")).and_then(word).unwrap_or_default();
    let health = health(&state, &checked, &member("Status").and_then(word).unwrap_or_default());
    Ok(Some((id, Container { service, name, place, health, metadata })))
}

/// The engine reads an id in a filter as a regular expression, so nothing else may pass.
pub fn id(v: Value) -> Option<String> {
    word(v).filter(|id| id.len() <= 64 && id.bytes().all(|c| c.is_ascii_alphanumeric()))
}

/// Before API 1.52, the list has the result of a health check only in its words for people.
/// Podman has it only in the field.
fn health(state: &str, checked: &str, status: &str) -> &'static str {
    if state == "paused" {
        "maintenance"
    } else if ["unhealthy", "starting"].contains(&checked) || status.ends_with("(unhealthy)") || status.ends_with("(health: starting)") {
        "critical"
    } else {
        "passing"
    }
}

/// A TCP port of a container.
struct Port {
    private: u16,
    public: Option<u16>,
    bound: Option<String>, // None: all addresses of the machine
}

impl Port {
    fn read(v: Value) -> Option<Port> {
        v.get("Type")?.text().filter(|kind| kind == "tcp")?;
        let bound = v.get("IP").and_then(word).filter(|ip| ip != "0.0.0.0" && ip != "::");
        Some(Port { private: port(v.get("PrivatePort")?)?, public: v.get("PublicPort").and_then(port), bound })
    }
}

fn published(o: &Options, ports: &[Port], wanted: Option<u16>) -> Result<Place, String> {
    let candidates = ports.iter().filter(|p| p.public.is_some() && wanted.map_or(true, |wanted| p.private == wanted));
    let first = candidates.min_by_key(|p| (p.private, &p.bound, p.public));
    let place = first.and_then(|p| Some((p.bound.clone().or_else(|| o.host.clone())?, p.public)));
    place.ok_or_else(|| wanted.map_or("it publishes no TCP port".into(), |port| format!("it does not publish the port {}/tcp", port)))
}

fn address(o: &Options, networks: Option<Value>) -> Result<String, String> {
    let wanted = networks.into_iter().flat_map(Value::members).filter(|(name, _)| o.network.as_ref().map_or(true, |n| n == name));
    let addresses = wanted.filter_map(|(name, network)| {
        let own = ["IPAddress", "GlobalIPv6Address"].into_iter().find_map(|key| word(network.get(key)?));
        let address = if name == "host" { o.host.clone() } else { own };
        Some((name, address?))
    });
    addresses.min().map(|(_, address)| address).ok_or_else(|| match &o.network {
        Some(network) => format!("it has no address on the network {}", network),
        None => "it has no address; the setting host gives one to containers on the host's network".into(),
    })
}

/// The record of a service; None: no container belongs to it.
pub fn record_of<'a>(service: &str, containers: impl IntoIterator<Item = (&'a String, &'a Container)>) -> Option<String> {
    let (mut r, mut exists, mut left_out) = (record(service), false, None);
    for (id, c) in containers.into_iter().filter(|(_, c)| c.service == service) {
        exists = true;
        match &c.place {
            Some(Ok((address, port))) => {
                let mut instance = r.instance(&id[..id.len().min(SHORT_ID)]);
                instance.address(address).health(c.health).metadata(c.metadata.iter().map(|(k, v)| (k, v)));
                if let Some(port) = port {
                    instance.port(*port);
                }
            }
            Some(Err(why)) => left_out = left_out.or_else(|| Some(format!("{}: {}", c.name, why))),
            None => {}
        }
    }
    if let Some(why) = left_out {
        r.metadata([("left_out", why)]);
    }
    exists.then(|| r.json())
}
