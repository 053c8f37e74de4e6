//! Turns the calls of the host, which handler! exports, into calls of the handler.

use super::{head, host, verdict, Body, Cacheable, Error, Shown, Verdict};
use http::{HeaderMap, Method, Request, Response, StatusCode, Uri};
use std::cell::{Cell, RefCell};

type Handle = dyn FnMut() -> Result<(), Error>;

thread_local! {
    static HANDLE: RefCell<Option<Box<Handle>>> = RefCell::new(None);
    static SAW_URL: Cell<bool> = Cell::new(false);
}

pub fn init<T: 'static>(start: fn() -> Result<T, Error>, handle: fn(&mut T, Request<Body>) -> Result<Response<Body>, Error>) -> i32 {
    start_with(start, move |state| answer(request, |request| handle(state, request)))
}

pub fn init_guard<T: 'static>(start: fn() -> Result<T, Error>, check: fn(&mut T, HeaderMap) -> Result<Response<Body>, Error>) -> i32 {
    start_with(start, move |state| answer(headers, |headers| check(state, headers)))
}

fn start_with<T: 'static>(start: fn() -> Result<T, Error>, serve: impl Fn(&mut T) -> Result<(), Error> + 'static) -> i32 {
    // The host gives fuel in slices only to modules that import this function.
    host::fuel_left();
    #[cfg(target_arch = "wasm32")]
    std::panic::set_hook(Box::new(|panic| host::error_set(&panic.to_string())));
    let started = start().map(|mut state| HANDLE.with(|h| *h.borrow_mut() = Some(Box::new(move || serve(&mut state)))));
    code(started, host::INVALID)
}

pub fn handle() -> i32 {
    code(HANDLE.with(|h| h.borrow_mut().as_mut().expect("called before ec_init")()), host::INTERNAL)
}

fn code(result: Result<(), Error>, failure: i32) -> i32 {
    match result {
        Ok(()) => 0,
        Err(error) => {
            host::error_set(&error.to_string());
            failure
        }
    }
}

pub(super) fn answer<I>(input: fn() -> Result<I, Error>, handle: impl FnOnce(I) -> Result<Response<Body>, Error>) -> Result<(), Error> {
    SAW_URL.with(|saw| saw.set(false));
    let response = match input() {
        Ok(input) => handle(input)?,
        // The client has sent what the types of `http` cannot hold, which is no failure of the handler.
        Err(error) => Response::builder().status(StatusCode::BAD_REQUEST).body(error.to_string().into())?,
    };
    let (parts, body) = response.into_parts();
    let flags = parts.extensions.get::<Cacheable>().map_or(0, |cacheable| cacheable.0);
    // Code that has given the result of `admit` another status means to answer.
    let code = match parts.extensions.get::<Verdict>().filter(|_| parts.status == verdict::STAND_IN) {
        Some(verdict) => host::respond(&verdict::head_of(verdict, SAW_URL.with(Cell::get)), &[], 0),
        None => body.send(|passed, made| host::respond(&head::of_response(&parts, passed), made, flags)),
    };
    match code {
        0 => Ok(()),
        code => Err(host::refusal(code.into())),
    }
}

pub(super) fn headers() -> Result<HeaderMap, Error> {
    head::headers(host::CLIENT)
}

/// Returns the client's request. A verdict then holds only for its URL.
pub fn request() -> Result<Request<Body>, Error> {
    SAW_URL.with(|saw| saw.set(true));
    let line = host::read(|buffer| host::input_get(host::REQUEST, buffer)).unwrap_or_default();
    let space = line.iter().position(|&byte| byte == b' ').ok_or("no request")?;
    let has_body = host::input_get(host::HAS_BODY, &mut []) >= 0;
    let mut request = Request::new(if has_body { Body::held(host::CLIENT) } else { Body::default() });
    *request.method_mut() = Method::from_bytes(&line[..space])?;
    *request.uri_mut() = uri(&line[space + 1..])?;
    let shown = headers()?;
    *request.headers_mut() = shown.clone();
    request.extensions_mut().insert(Shown(shown));
    Ok(request)
}

/// Clients send queries with quotes, angle brackets and other bytes that a Uri cannot hold unescaped.
pub fn uri(url: &[u8]) -> Result<Uri, Error> {
    if let Ok(uri) = Uri::try_from(url) {
        return Ok(uri);
    }
    let plain = |byte: u8| byte.is_ascii_graphic() && !b"\"<>`".contains(&byte);
    let escaped: String = url.iter().map(|&byte| if plain(byte) { char::from(byte).into() } else { format!("%{:02X}", byte) }).collect();
    Ok(escaped.parse()?)
}
