//! What would make a fixture too long.

use crate::edgecache::testing::{exchange, Host, Told};
use crate::edgecache::Code;
use crate::{lookup, poll, start};

const CONFIG: &str = r#"{"url": "http://aws.test", "data_url": "http://data.test", "namespace": "shop"}"#;

fn list(key: &str, n: usize, item: impl Fn(usize) -> String) -> String {
    format!(r#"{{"{}": [{}]}}"#, key, (0..n).map(item).collect::<Vec<_>>().join(","))
}

#[test]
fn a_full_answer_is_not_taken_for_the_whole_service() {
    for (n, want) in [(999, None), (1000, Some(Code::TooLarge))] {
        let host = Host::new(CONFIG);
        host.exchange(exchange("POST http://data.test/").answer(list("Instances", n, |i| format!(r#"{{"InstanceId": "{}"}}"#, i))));
        assert_eq!(lookup(&mut start().unwrap(), "web", None).err().map(|e| e.code), want);
    }
}

#[test]
fn a_poll_leaves_what_it_has_no_requests_for_to_the_host() {
    let host = Host::new(CONFIG);
    host.exchange(exchange("POST http://aws.test/").answer(r#"{"Namespaces": [{"Id": "n", "Properties": {"HttpProperties": {"HttpName": "shop"}}}]}"#));
    host.exchange(exchange("POST http://aws.test/").answer(list("Services", 300, |i| format!(r#"{{"Name": "s{}"}}"#, i))));
    host.exchange(exchange("POST http://data.test/").answer(r#"{"Instances": []}"#));
    let told = host.poll(&mut start().unwrap(), poll, None).unwrap().0;
    let left = told.iter().filter(|t| matches!(t, Told::Invalidate(_))).count();
    assert_eq!((told.len(), left, host.requests().len()), (300, 101, 201));
}

#[test]
fn throttling_asks_for_a_pause() {
    let throttled = || exchange("POST http://data.test/").status(400).answer(r#"{"__type": "RequestLimitExceeded"}"#);
    for (answer, want) in [(throttled(), "1000"), (throttled().header("Retry-After", "7"), "7000")] {
        let host = Host::new(CONFIG);
        host.exchange(answer);
        assert_eq!(lookup(&mut start().unwrap(), "web", None).unwrap_err().code, Code::RateLimited);
        assert_eq!(host.output(5).as_deref(), Some(want));
    }
}
