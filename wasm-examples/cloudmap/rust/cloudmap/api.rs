//! The three operations of Cloud Map that the adapter calls, and their errors.

use crate::edgecache::http::{self, Response};
use crate::edgecache::json::{self, Kind, Value};
use crate::edgecache::{failed, retry_after, Code, Error, Names};

/// The most instances that one answer can have. DiscoverInstances has no further pages.
pub const MOST_INSTANCES: usize = 1000;

pub struct Api {
    pub url: String,
    pub data_url: String,
    pub namespace: String,
}

/// An answer that is an error, and the type that AWS gives it.
struct Refusal {
    kind: String,
    error: Error,
}

impl Api {
    /// The answer of DiscoverInstances; None: the namespace has no such service.
    pub fn discover(&self, name: &str) -> Result<Option<String>, Error> {
        let (namespace, service) = (quoted(&self.namespace), quoted(name));
        let body = format!(r#"{{"NamespaceName":{},"ServiceName":{},"HealthStatus":"ALL","MaxResults":{}}}"#, namespace, service, MOST_INSTANCES);
        match call(&self.data_url, "DiscoverInstances", body)? {
            Ok(answer) => Ok(Some(answer)),
            Err(r) if r.kind == "ServiceNotFound" => Ok(None),
            Err(r) if matches!(&*r.kind, "InvalidInput" | "ValidationException") && !is_name(name) => Ok(None),
            Err(r) => Err(r.error),
        }
    }

    /// Asks each time, because a namespace that is made again has another ID, and the
    /// old one would list no services.
    pub fn namespace_id(&self) -> Result<String, Error> {
        let filters = format!(r#"{{"Name":"HTTP_NAME","Values":[{}]}},{{"Name":"RESOURCE_OWNER","Values":["SELF"]}}"#, quoted(&self.namespace));
        let mut token = None;
        loop {
            let answer = self.page("ListNamespaces", &filters, token.as_deref())?;
            let page = json::parse(&answer)?;
            for namespace in list_in(page, "Namespaces")? {
                if text_at(namespace, "/Properties/HttpProperties/HttpName").as_ref() == Some(&self.namespace) {
                    return text_at(namespace, "/Id").ok_or_else(|| Error::new(Code::Invalid, "ListNamespaces: a namespace has no Id"));
                }
            }
            token = text_at(page, "/NextToken");
            if token.is_none() {
                return failed(Code::Unavailable, format!("ListNamespaces: no namespace has the HTTP name {}", self.namespace));
            }
        }
    }

    /// One page of the namespace's services. It may be empty although more follow.
    pub fn services(&self, id: &str, token: Option<&str>) -> Result<Names, Error> {
        let answer = self.page("ListServices", &format!(r#"{{"Name":"NAMESPACE_ID","Values":[{}]}}"#, quoted(id)), token)?;
        let page = json::parse(&answer)?;
        let names: Option<_> = list_in(page, "Services")?.map(|s| text_at(s, "/Name")).collect();
        let names = names.ok_or_else(|| Error::new(Code::Invalid, "ListServices: a service has no Name"))?;
        Ok(Names { names, next: text_at(page, "/NextToken") })
    }

    fn page(&self, operation: &str, filters: &str, token: Option<&str>) -> Result<String, Error> {
        let next = token.map_or(String::new(), |t| format!(r#","NextToken":{}"#, quoted(t)));
        call(&self.url, operation, format!(r#"{{"Filters":[{}]{}}}"#, filters, next))?.map_err(|r| r.error)
    }
}

fn call(url: &str, operation: &str, body: String) -> Result<Result<String, Refusal>, Error> {
    let mut answer = http::request("POST", url)
        .header("Content-Type", "application/x-amz-json-1.1")
        .header("X-Amz-Target", &format!("Route53AutoNaming_v20170314.{}", operation))
        .body(body)
        .send()?;
    let text = answer.text()?;
    Ok(if answer.status() == 200 { Ok(text) } else { Err(refusal(&answer, operation, &text)) })
}

fn refusal(answer: &Response, operation: &str, body: &str) -> Refusal {
    let member = |pointer| json::parse(body).ok().and_then(|v| text_at(v, pointer));
    let kind = answer.header("X-Amzn-ErrorType").or_else(|| member("/__type")).unwrap_or_default();
    let kind = kind.split(':').next().and_then(|k| k.rsplit('#').next()).unwrap_or_default(); // of prefix#Type:URL
    let status = answer.status();
    let code = match (kind, status) {
        ("RequestLimitExceeded" | "ThrottlingException" | "Throttling", _) | (_, 429) => {
            retry_after(1000); // unless the answer says more
            Code::RateLimited
        }
        ("InvalidInput" | "ValidationException", _) => Code::Invalid,
        ("AccessDeniedException", _) | (_, 401 | 403) => Code::Denied,
        _ => Code::Unavailable, // also a missing namespace, which concerns all names
    };
    answer.retry_after();
    let said = member("/Message").or_else(|| member("/message")).unwrap_or_default();
    let text = format!("{}: status {} {} {}", operation, status, kind, said);
    Refusal { kind: kind.into(), error: answer.error(code, text.trim_end()) }
}

/// The items of a list that an answer must have. Without it, any JSON would pass for an
/// empty list.
pub fn list_in<'a>(answer: Value<'a>, key: &str) -> Result<impl Iterator<Item = Value<'a>>, Error> {
    match answer.get(key) {
        Some(list) if list.kind() == Kind::List => Ok(list.items()),
        _ => failed(Code::Invalid, format!("an answer with the list {} expected", key)),
    }
}

/// A text that is not empty.
pub fn text_at(value: Value, pointer: &str) -> Option<String> {
    value.at(pointer)?.text().filter(|t| !t.is_empty()).map(String::from)
}

/// Whether Cloud Map allows a service to have this name.
fn is_name(name: &str) -> bool {
    let is_label = |l: &str| {
        let allowed = l.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-' || c == b'_');
        allowed && (1..=63).contains(&l.len()) && !l.starts_with('-') && !l.ends_with('-') && l != "_"
    };
    name.len() <= 127 && name.split('.').all(is_label)
}

fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    for c in text.chars() {
        match c {
            '"' | '\\' | '\0'..='\x1f' => out += &format!("\\u{:04x}", c as u32),
            _ => out.push(c),
        }
    }
    out + "\""
}
