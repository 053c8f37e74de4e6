//! What a real server does not do on request. The tests in Go have the rest.

use crate::edgecache::testing::{dialogue, Dialogue, Host, Told};
use crate::edgecache::{host, now, Code, Outcome};
use crate::service::{self, Service};
use crate::wire::Frame;
use crate::{curator, dubbo, list, lookup, start, watch};

const A: &str = "tcp://a:2181";
const B: &str = "tcp://b:2181";
const ONE: &str = r#"{"address":"10.0.0.1"}"#;

fn framed(frame: Frame) -> Vec<u8> {
    let mut out = Vec::new();
    frame.append_to(&mut out);
    out
}

fn hello(url: &str) -> Dialogue {
    dialogue(url).expects(framed(Frame::default().raw(&[0; 12]).int(30_000).raw(&[0; 8]).int(16).raw(&[0; 17])))
}

fn welcome(timeout: i32, read_only: u8) -> Vec<u8> {
    framed(Frame::default().int(0).int(timeout).raw(&[1; 8]).int(16).raw(&[0; 16]).raw(&[read_only]))
}

fn reply(id: i32, code: i32) -> Frame {
    Frame::default().int(id).raw(&[0; 8]).int(code)
}

fn with_stat(frame: Frame, length: usize) -> Vec<u8> {
    framed(frame.raw(&[0; 52]).int(length as i32).raw(&[0; 12]))
}

/// The steps of a server. Each takes the id of its request.
trait Script: Sized {
    fn asked_to_sync(self, id: i32) -> Dialogue;
    fn asked(self, id: i32, op: i32, path: &str, watch: u8) -> Dialogue;

    fn syncs(self, id: i32) -> Dialogue {
        self.asked_to_sync(id).sends(framed(reply(id, 0).text("/")))
    }

    fn lists(self, id: i32, path: &str, watch: u8, names: &[&str]) -> Dialogue {
        let list = names.iter().fold(reply(id, 0).int(names.len() as i32), |f, name| f.text(name));
        self.asked(id, 12, path, watch).sends(with_stat(list, 0))
    }
}

impl Script for Dialogue {
    fn asked_to_sync(self, id: i32) -> Dialogue {
        self.expects(framed(Frame::default().int(id).int(9).text("/")))
    }

    fn asked(self, id: i32, op: i32, path: &str, watch: u8) -> Dialogue {
        self.expects(framed(Frame::default().int(id).int(op).text(path).raw(&[watch])))
    }
}

fn session(url: &str) -> Dialogue {
    hello(url).sends(welcome(30_000, 0))
}

fn empty(d: Dialogue) -> Dialogue {
    d.syncs(1).lists(2, "/services/web", 0, &[])
}

fn look() -> Result<String, (Code, String)> {
    match lookup(&mut start().unwrap(), "web", None) {
        Ok(Outcome::Found { record, .. }) => Ok(record),
        Ok(other) => Ok(format!("{:?}", other)),
        Err(e) => Err((e.code, e.text)),
    }
}

fn faults() -> Vec<(Dialogue, &'static str)> {
    let trickle = welcome(30_000, 0).iter().fold(hello(A), |d, byte| d.pauses(1000).sends([*byte]));
    vec![
        (hello(A), "it has no quorum"),
        (hello(A).sends(welcome(30_000, 1)), "only a read-only one"),
        (hello(A).sends(welcome(0, 0)), "gives no session"),
        (hello(A).sends([0x7f, 0xff, 0xff, 0xff]), "a frame of 2147483647 bytes"),
        (hello(A).sends([0xff; 4]), "a frame of 4294967295 bytes"),
        (hello(A).sends([0; 4]), "not in ZooKeeper's protocol"),
        (trickle, "no answer in time"),
        (session(A).asked_to_sync(1).pauses(60_000), "no answer in time"), // a follower that hears nothing of its leader
        (session(A).asked_to_sync(1).sends(framed(reply(1, -112))), "the session has expired"),
        (session(A).asked_to_sync(1).sends(framed(reply(7, 0))), "not in ZooKeeper's protocol"),
    ]
}

#[test]
fn a_server_that_fails_says_why_and_the_next_one_answers() {
    for (fault, why) in faults() {
        Host::new(r#"{"servers": "a"}"#).dialogue(fault.clone());
        let (code, text) = look().unwrap_err();
        assert!(matches!(code, Code::Unavailable | Code::Timeout) && text.contains(why), "{:?} {}, want {}", code, text, why);
        Host::new(r#"{"servers": "a,b"}"#).dialogue(fault).dialogue(empty(session(B)));
        assert_eq!(look(), Ok(r#"{"name":"web","instances":[]}"#.into()), "after {}", why);
    }
}

#[test]
fn a_session_that_has_ended_between_calls_is_replaced() {
    Host::new(r#"{"servers": "a"}"#).dialogue(empty(session(A))).dialogue(empty(session(A)));
    let mut r = start().unwrap();
    assert_eq!(lookup(&mut r, "web", None), Ok(lookup(&mut r, "web", None).unwrap()));
}

#[test]
fn a_list_of_children_that_lies_is_not_an_empty_one() {
    for count in [-1, 1, i32::MAX] {
        let list = framed(reply(2, 0).int(count));
        Host::new(r#"{"servers": "a"}"#).dialogue(session(A).syncs(1).asked(2, 12, "/services/web", 0).sends(list));
        assert_eq!(look().unwrap_err().0, Code::Unavailable);
    }
}

#[test]
fn an_instance_that_is_replaced_during_a_lookup_leaves_no_gap() {
    let gone = session(A).syncs(1).lists(2, "/services/web", 0, &["old"]).asked(3, 4, "/services/web/old", 0).sends(framed(reply(3, -101)));
    let new = gone.lists(4, "/services/web", 0, &["new"]).asked(5, 4, "/services/web/new", 0).sends(with_stat(reply(5, 0).text(ONE), ONE.len()));
    Host::new(r#"{"servers": "a"}"#).dialogue(new);
    assert_eq!(look(), Ok(r#"{"name":"web","instances":[{"id":"new","address":"10.0.0.1","health":"unknown"}]}"#.into()));
}

#[test]
fn a_watch_confirms_only_after_a_sync() {
    let h = Host::new(r#"{"servers": "a"}"#);
    let begun = || session(A).syncs(1).lists(2, "/services", 1, &[]);
    h.input(host::HEARTBEAT, "20000").dialogue(begun().syncs(3).lists(4, "/services", 1, &[]).asked_to_sync(5).pauses(80_000));
    let (told, ended) = h.watch(&mut start().unwrap(), watch);
    assert_eq!((told, ended.unwrap_err().code), (vec![Told::Complete, Told::Commit], Code::Timeout));
    assert_eq!(h.output(host::DELIBERATE), Some("".into()));
    assert_eq!(now(), 10_000 + 10_000 + 10_000, "a third of the session's timeout lies between two syncs");

    let event = |kind, state| framed(reply(-1, 0).int(kind).int(state).text("/services"));
    for d in [begun().sends(event(4, 3)).asked_to_sync(3), begun().sends(event(-1, -112)).pauses(80_000)] {
        h.dialogue(d);
        let (told, ended) = h.watch(&mut start().unwrap(), watch);
        assert_eq!((told, ended.unwrap_err().code), (vec![Told::Complete], Code::Unavailable));
    }
}

fn instances(json: String) -> String {
    json[json.find('[').unwrap() + 1..json.len() - 2].into()
}

// The nodes of the next two tests are as Curator 5.7, Spring Cloud 4.1 and Dubbo 3.3 wrote them, but shorter.
#[test]
fn what_curator_writes() {
    for (node, want) in [
        (
            r#"{"name":"plain","id":"x","address":"10.0.0.1","port":80,"sslPort":null,"payload":"hello","registrationTimeUTC":1798289670200,"serviceType":"DYNAMIC","uriSpec":null,"enabled":true}"#,
            Ok(r#""port":80,"health":"passing","registered":"2026-12-26T12:54:30.200Z","metadata":{"payload":"hello"}"#),
        ),
        (r#"{"address":"10.0.0.1","port":null,"sslPort":443,"serviceType":"STATIC","enabled":false}"#, Ok(r#""port":443,"tls":true,"health":"maintenance""#)),
        (
            r#"{"address":"10.0.0.1","port":8080,"sslPort":8443,"payload":{"@class":"org.springframework.cloud.zookeeper.discovery.ZookeeperInstance","id":"application-1","metadata":{"zone":"eu-1a","instance_status":"OUT_OF_SERVICE","user.password":"x"}},"serviceType":"DYNAMIC"}"#,
            Ok(r#""port":8443,"tls":true,"health":"maintenance","zone":"eu-1a","metadata":{"zone":"eu-1a","instance_status":"OUT_OF_SERVICE"},"endpoints":[{"name":"plain","port":8080}]"#),
        ),
        (
            r#"{"address":"10.0.0.1","port":20880,"payload":{"metadata":{"dubbo.endpoints":"[{\"port\":20880,\"protocol\":\"dubbo\"}]"}},"serviceType":"DYNAMIC"}"#,
            Ok(r#""port":20880,"health":"passing","metadata":{"dubbo.endpoints":"[{\"port\":20880,\"protocol\":\"dubbo\"}]"},"endpoints":[{"name":"dubbo","port":20880,"protocol":"dubbo"}]"#),
        ),
        (r#"{"address":"10.0.0.1","payload":{"@class":"a.B","n":[1],"metadata":5}}"#, Ok(r#""health":"unknown","metadata":{"n":"[1]","metadata":"5"}"#)),
        (r#"{"address":"10.0.0.1","port":65536}"#, Err("port: a number from 0 to 65535 expected")),
        (r#"{"address":"10.0.0.1","enabled":"false"}"#, Err("enabled: true or false expected")),
        (r#"{"port":80}"#, Err("address: a text expected")),
        ("10.0.0.1", Err("an object of JSON expected")),
    ] {
        let got = curator::read("x", node.as_bytes()).map(|r| instances(r.json()));
        assert_eq!(got, want.map(|rest| format!(r#"{{"id":"x","address":"10.0.0.1",{}}}"#, rest)));
    }
}

fn providers(nodes: &[&str]) -> String {
    let all: Vec<_> = nodes.iter().map(|node| dubbo::read(node)).collect();
    match service::of("a.B", "/dubbo/a.B/providers", all.iter().collect()) {
        Service::Found(json) => instances(json),
        Service::Unreadable(why) | Service::Closed(why) => why,
        Service::Absent => unreachable!(),
    }
}

#[test]
fn what_dubbo_writes() {
    let node = |query: &str| format!("dubbo%3A%2F%2Fme%3Asesame%4010.0.0.9%3A20880%2Fa.B%3F{}", query);
    let full = node("dubbo.tag%3Dgray%26group%3Dblue%26note%3Da+b%2Bc%2520%C3%A9%26token%3Dsesame%26version%3D1.0.0%26weight%3D200");
    let want = r#"{"id":"dubbo://10.0.0.9:20880/blue/a.B:1.0.0","address":"10.0.0.9","port":20880,"protocol":"dubbo","version":"1.0.0","weight":2.00,"health":"passing","tags":["gray"],"metadata":{"dubbo.tag":"gray","group":"blue","note":"a b+c%20é","version":"1.0.0","weight":"200"}}"#;
    assert_eq!(providers(&[&full]), want);
    assert!(providers(&[&node("enabled%3Dfalse")]).contains("maintenance"));

    // A provider that restarts has two nodes until its old session expires.
    let both = providers(&[&node("timestamp%3D1"), &node("disabled%3Dtrue%26timestamp%3D2")]);
    assert!(both.contains("maintenance") && !both.contains("passing"), "{}", both);
    for odd in [node("weight%3Dmuch%26token%3Dsesame"), node("%f"), "sesame".into()] {
        let why = providers(&[&odd]);
        assert!(why.ends_with("no instance can be read") && !why.contains("sesame"), "{}", why);
    }
}

#[test]
fn a_list_of_dubbo_asks_only_for_providers() {
    let d = session(A).syncs(1).lists(2, "/dubbo", 0, &["a.B"]).lists(3, "/dubbo/a.B", 0, &["consumers", "providers"]);
    Host::new(r#"{"servers": "a", "layout": "dubbo"}"#).dialogue(d.lists(4, "/dubbo/a.B/providers", 0, &["odd"]));
    assert_eq!(list(&mut start().unwrap(), None).unwrap().names, ["a.B"]);
}
