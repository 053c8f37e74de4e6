//! Tests of sockets, watches, DNS and secrets: rustc --edition 2021 --test stream_test.rs

#[path = "adapter.rs"]
mod edgecache;

use edgecache::dns::{self, Data, Type};
use edgecache::testing::{dialogue, exchange, Host, Told};
use edgecache::{found, host, http, secret, socket, Answer, Code, Error, Started, Watch};
use std::io::{BufRead, BufReader, Read, Write};

const URL: &str = "tcp://r.test:1";

fn start() -> Started<()> {
    Ok(())
}

fn lookup(_: &mut (), name: &str, _: Option<&str>) -> Answer {
    let mut s = socket::open(URL, 0)?;
    s.set_timeout(500);
    writeln!(s, "GET {}", name)?;
    let mut record = [0; 2];
    s.read_exact(&mut record)?;
    found(String::from_utf8_lossy(&record), None)
}

fn watch(_: &mut (), w: &mut Watch) -> Result<(), Error> {
    let mut s = socket::open(URL, 0)?;
    w.complete()?;
    loop {
        let mut byte = [0];
        match s.read_within(&mut byte, w.heartbeat())? {
            None => s.send(b"?")?,
            Some(0) => return Ok(()),
            Some(_) if byte == *b"!" => w.commit()?,
            Some(_) => w.delete(&String::from_utf8_lossy(&byte))?,
        }
    }
}

edgecache::adapter!(start, lookup, _, _, watch);

#[test]
fn errors_of_io_keep_their_code() {
    let h = Host::new("{}");
    let asked = || dialogue(URL).expects("GET web\n");
    h.input(host::NAME, "web");
    assert_eq!(ec_init(), 0);
    for (d, code, text) in [
        (asked().sends("{").pauses(499).sends("}"), 0, ""),
        (asked().pauses(501).sends("{}"), -3, "tcp://r.test:1: no answer in time"),
        (asked().sends("{"), -2, "the connection closed in the middle of an answer"),
        (asked().breaks(), -2, "tcp://r.test:1: no connection, or it broke"),
        (asked().error(Code::Denied), -4, "tcp://r.test:1: not allowed"),
    ] {
        h.dialogue(d);
        assert_eq!((ec_lookup(), h.error().as_str(), h.open()), (code, text, 0));
    }
}

#[test]
fn a_watch_pings_in_silence_and_fails_when_it_returns() {
    let h = Host::new("{}");
    h.input(host::HEARTBEAT, "2000").dialogue(dialogue(URL).sends("a").expects("?").sends("!"));
    assert_eq!(h.watch(&mut (), watch), (vec![Told::Complete, Told::Delete("a".into()), Told::Commit], Ok(())));
    assert_eq!(edgecache::now(), 2000);
    h.dialogue(dialogue(URL));
    assert_eq!((ec_init(), ec_watch(), h.error()), (0, -2, "the stream has ended".into()));
}

#[test]
fn the_deadline_is_no_silence() {
    let h = Host::new("{}");
    h.time(0, 100).dialogue(dialogue(URL).starts_tls().pauses(1000));
    let mut s = socket::open(URL, 0).unwrap();
    s.start_tls(0).unwrap();
    assert_eq!((s.read_within(&mut [0], 0), edgecache::now()), (Ok(None), 0));
    assert_eq!(s.read_within(&mut [0], 200).unwrap_err().code, Code::Timeout);
}

#[test]
fn a_body_is_read_with_a_timeout() {
    let h = Host::new("{}");
    h.exchange(exchange("GET http://r.test/").header("Retry-After", "7").streams(dialogue("").pauses(300).sends("a\nb\n")));
    let answer = http::request("GET", "http://r.test/").send().unwrap();
    answer.retry_after();
    let mut body = answer.stream().unwrap();
    assert_eq!(body.read_within(&mut [0], 200), Ok(None));
    assert_eq!(BufReader::new(body).lines().map(Result::unwrap).collect::<Vec<_>>(), ["a", "b"]);
    assert_eq!((h.open(), h.output(host::RETRY_AFTER)), (0, Some("7000".into())));
}

#[test]
fn records_of_dns() {
    let h = Host::new("{}");
    let zone = "a\\ b.test. 30 SRV 10 5 8080 a.test.\na.test. 5 AAAA ::1\na.test. 5 TXT \"k=\\\"v w\\\"\" \"\\065\"\nb.test. 1 CNAME a.test.\n";
    h.dns(Type::Srv, "web", Ok(zone)).dns(Type::A, "down", Err(Code::Timeout)).dns(Type::A, "bad", Ok("bad. 1 A nowhere"));
    let records = dns::lookup(Type::Srv, "web").unwrap().unwrap();
    assert_eq!((records[0].name.as_str(), records[0].ttl), ("a\\ b.test.", 30));
    let want = [
        Data::Srv { priority: 10, weight: 5, port: 8080, target: "a.test.".into() },
        Data::Address("::1".parse().unwrap()),
        Data::Txt(vec!["k=\"v w\"".into(), "A".into()]),
        Data::Other { kind: "CNAME".into(), data: "a.test.".into() },
    ];
    assert_eq!(records.into_iter().map(|r| r.data).collect::<Vec<_>>(), want);
    assert_eq!((dns::lookup(Type::A, "web"), dns::lookup(Type::A, "none")), (Ok(Some(vec![])), Ok(None)));
    assert_eq!(["down", "bad"].map(|name| dns::lookup(Type::A, name).unwrap_err().code), [Code::Timeout, Code::Invalid]);
}

#[test]
fn a_secret_that_is_not_revealed_is_not_a_missing_one() {
    let long = "x".repeat(1000);
    Host::new("{}").secret("long", Some(&long)).secret("hidden", None);
    assert_eq!((secret("long"), secret("none")), (Ok(Some(long)), Ok(None)));
    assert_eq!(secret("hidden").unwrap_err().code, Code::Denied);
}
