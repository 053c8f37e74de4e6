//! docker: the containers of a Docker engine as services, by a label. See README.md.

#[path = "docker/container.rs"]
mod container;
#[path = "../../../pdk/rust/adapter.rs"]
mod edgecache;
#[path = "docker/engine.rs"]
mod engine;
#[path = "docker/options.rs"]
mod options;
#[cfg(test)]
#[path = "docker/tests.rs"]
mod tests;
#[path = "docker/watch.rs"]
mod watch;

use edgecache::{deliberate, found, not_found, Answer, Error, Names};
use engine::Which;
use options::Options;
use std::collections::BTreeSet;
use watch::watch;

edgecache::adapter!(Options::read, lookup, list, _, watch);

fn lookup(o: &mut Options, name: &str, _held: Option<&str>) -> Answer {
    let containers = engine::containers(o, Which::Service(name))?;
    deliberate(); // an engine does not lose its containers when it restarts
    match container::record_of(name, &containers) {
        Some(record) => found(record, None),
        None => not_found(),
    }
}

fn list(o: &mut Options, _cursor: Option<&str>) -> Result<Names, Error> {
    let mut names = BTreeSet::new();
    for container in engine::containers(o, Which::All)?.into_values() {
        names.insert(container.service);
    }
    Ok(Names { names: names.into_iter().collect(), next: None })
}
