//! Tests of the kit for handlers. They need the crate `http`, so a test of `edgecache plugin new`
//! runs them in place of the source of a new handler.

#[path = "pdk/rust/handler.rs"]
mod edgecache;

use edgecache::testing::{Answer, Host};
use edgecache::{cacheable, fetch, get, Body, Error};
use http::{Request, Response};

/// Answers with the request's body, and tells the rest in headers.
fn echo(request: Request<Vec<u8>>) -> Response<Vec<u8>> {
    let mut got: Vec<_> = request.headers().iter().map(|(name, value)| format!("{}={}", name, value.to_str().unwrap())).collect();
    got.sort();
    let response = Response::builder().header("asked", format!("{} {}", request.method(), request.uri())).header("got", got.join(" "));
    response.header("set-cookie", "a=1").header("set-cookie", "b=2").body(request.into_body()).unwrap()
}

/// Sends a POST with three headers, of which the handler is shown two.
fn serve(body: &str, handle: impl FnOnce(Request<Body>) -> Result<Response<Body>, Error>) -> Result<Answer, Error> {
    let request = Request::post("http://shop/a%2Fb?c=d").header("one", "1").header("two", "2").header("hidden", "3").body(body)?;
    Host::new(echo).headers(&["One", "two"]).config("/greeting", "hello").serve(request, handle)
}

#[test]
fn a_forwarded_request_keeps_the_headers_that_were_not_shown() {
    let cases: [(&str, fn(&mut Request<Body>)); 5] = [
        ("hidden=3 one=1 two=2", |r| assert_eq!(r.headers().len(), 2)),
        ("hidden=3 one=1 one=x two=2", |r| assert!(r.headers_mut().append("one", "x".parse().unwrap()))),
        ("hidden=3 one=1", |r| drop(r.headers_mut().remove("two"))),
        ("hidden=x one=1 two=2", |r| drop(r.headers_mut().insert("hidden", "x".parse().unwrap()))),
        ("", |r| *r = Request::new(Body::default())),
    ];
    for (want, edit) in cases {
        let answer = serve("body", |mut request| {
            edit(&mut request);
            fetch(request)
        });
        assert_eq!(answer.unwrap().headers["got"], want);
    }
}

#[test]
fn unread_bodies_stay_outside_the_module() {
    let large = "x".repeat(33 << 20);
    let answer = serve(&large, fetch).unwrap();
    assert!(answer.passed && !answer.cacheable && answer.body == large.as_bytes());
    assert_eq!(answer.headers["asked"], "POST http://shop/a%2Fb?c=d");
    assert_eq!(answer.headers.get_all("set-cookie").iter().count(), 2);
    let error = serve(&large, |request| Ok(Response::new(request.into_body().bytes()?.into()))).unwrap_err();
    assert!(error.to_string().contains("at most 32 MiB"));
}

#[test]
fn a_body_can_be_read_and_replaced() {
    let answer = serve(&"x".repeat(5000), |request| {
        let (parts, body) = request.into_parts();
        let text = format!("{} {}", edgecache::config("/greeting").unwrap(), body.text()?.len());
        Ok(cacheable(fetch(Request::from_parts(parts, text.into()))?))
    });
    let answer = answer.unwrap();
    assert!(answer.cacheable && answer.body == b"hello 5000");
    assert_eq!(answer.headers["got"], "hidden=3 one=1 two=2");
}

#[test]
fn a_fetch_says_how_it_is_cached() {
    let caching = edgecache::Caching { ttl: Some(60), status_ttl: vec![(404, -1)], key: Some("a\nb".into()), tags: vec!["x".into()], post: true, ..Default::default() };
    let answer = serve("", |_| fetch(Request::get("/").extension(caching).body(Body::default())?).map(edgecache::expiring)).unwrap();
    assert_eq!(answer.headers["got"], "caching-key=a%0Ab caching-post=read caching-tag=x caching-ttl=404=-1 200-299=60");
    assert!(answer.cacheable && answer.expiring);
}

#[test]
fn a_binding_has_values() {
    let answer = Host::new(echo).value("MY_FLAGS", "a b", "on").serve(Request::new(""), |_| {
        assert_eq!(edgecache::value("MY_FLAGS", "other")?, None);
        Ok(Response::new(edgecache::value("MY_FLAGS", "a b")?.unwrap().into()))
    });
    assert_eq!(answer.unwrap().body, b"on");
}

#[test]
fn a_uri_is_a_path_or_names_a_mirror() {
    for (uri, want) in [("/a?b", "GET /a?b"), ("http://next", "GET http://next/"), ("http://next?a", "GET http://next/?a")] {
        assert_eq!(serve("", |_| get(uri)).unwrap().headers["asked"], want);
    }
}

#[test]
fn a_query_that_a_uri_cannot_hold_is_escaped() {
    let uri = edgecache::serve::uri("http://shop/a?q=\"<ä>\"&b=%20".as_bytes()).unwrap();
    assert_eq!(uri, "http://shop/a?q=%22%3C%C3%A4%3E%22&b=%20");
}

#[test]
fn a_verdict_holds_for_all_urls_only_if_the_guard_has_not_seen_one() {
    use edgecache::{admit, Verdict};
    let verdict = || Verdict { until: Some(7), set: [("two".parse().unwrap(), "x".parse().unwrap())].into_iter().collect(), remove: vec!["one".parse().unwrap()] };
    let request = || Request::get("/a").header("one", "1").header("two", "2").header("three", "3").body("").unwrap();
    let host = Host::new(echo);
    assert!(!host.serve(request(), |_| Ok(admit(verdict()))).unwrap().all_urls);
    let answer = host.guard(request(), |_| Ok(admit(verdict()))).unwrap();
    assert!(answer.admitted && answer.all_urls && answer.until == Some(7));
    assert!(answer.headers.len() == 2 && answer.headers["two"] == "x" && answer.headers["three"] == "3");
    assert!(!host.guard(request(), |_| edgecache::request().map(|_| admit(verdict()))).unwrap().all_urls);
    let refused = host.guard(request(), |_| {
        let mut response = admit(verdict());
        *response.status_mut() = http::StatusCode::FORBIDDEN;
        Ok(response)
    });
    assert_eq!(refused.unwrap().status, 403);
}
