//! Parses the head of an HTTP request, which is all that the server reads.

use super::response::Response;
use crate::users::Users;
use base64::prelude::{BASE64_STANDARD, Engine};

/// The maximum size of a request head, in bytes.
pub(super) const MAX_HEAD: usize = 8 * 1024;
/// The maximum number of header fields.
const MAX_FIELDS: usize = 64;

/// The paths that need no login. A kubelet and most load balancers cannot send one.
const PROBES: [&str; 2] = ["/healthz", "/readyz"];

/// The name and the password in a request.
struct Login {
    name: Vec<u8>,
    password: Vec<u8>,
}

impl Login {
    /// Decodes the header field `Authorization`.
    fn decode(field: &[u8]) -> Option<Login> {
        let (scheme, encoded) = field.split_at_checked(6)?;
        let is_basic = scheme.eq_ignore_ascii_case(b"Basic ");
        let decoded = is_basic.then(|| BASE64_STANDARD.decode(encoded.trim_ascii()).ok())??;
        let colon = decoded.iter().position(|byte| *byte == b':')?;
        let (name, password) = (decoded[..colon].to_vec(), decoded[colon + 1..].to_vec());
        Some(Login { name, password })
    }
}

/// A request, valid or not.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Request {
    /// The path, or the response to an invalid request.
    pub(super) path: Result<String, Response>,
    /// Whether the client wants only the head of the response.
    pub(super) head_only: bool,
    /// Whether the client lacks a login, and may therefore learn only the status code.
    pub(super) status_only: bool,
    /// The values of the header field `Accept`.
    pub(super) accept: String,
}

impl Request {
    /// Returns a malformed request, with its response.
    pub(super) fn refused(response: Response) -> Request {
        Request { path: Err(response), head_only: false, status_only: false, accept: String::new() }
    }
}

/// Returns the response to a request that exceeds a limit.
pub(super) fn too_large() -> Response {
    let what =
        format!("the head of a request has at most {MAX_HEAD} bytes and {MAX_FIELDS} fields");
    Response::error((431, "Request Header Fields Too Large"), what)
}

/// Parses a request from this address, once its head is complete. If the server has users, only a
/// probe or an authenticated request gets a path.
pub(super) fn parse(arrived: &[u8], users: &Users, client: &str) -> Option<Request> {
    let mut fields = [httparse::EMPTY_HEADER; MAX_FIELDS];
    let mut request = httparse::Request::new(&mut fields);
    Some(match request.parse(arrived) {
        Ok(httparse::Status::Partial) => return None,
        Ok(httparse::Status::Complete(length)) if length > MAX_HEAD => {
            Request::refused(too_large())
        }
        Ok(httparse::Status::Complete(_)) => authorize(&request, users, client),
        Err(httparse::Error::TooManyHeaders) => Request::refused(too_large()),
        Err(error) => {
            let what = format!("no request of HTTP/1.1: {error}; expected GET /status HTTP/1.1");
            Request::refused(Response::bad(what))
        }
    })
}

/// Returns the values of the header fields with this name.
fn values<'a>(
    request: &'a httparse::Request<'_, '_>,
    name: &'static str,
) -> impl Iterator<Item = &'a [u8]> {
    let fields = request.headers.iter();
    fields.filter(move |field| field.name.eq_ignore_ascii_case(name)).map(|field| field.value)
}

/// Checks the login of a request. Without one, all requests but probes get the same response. A
/// wrong login is refused for probes, too.
fn authorize(request: &httparse::Request<'_, '_>, users: &Users, client: &str) -> Request {
    let field = values(request, "authorization").next();
    let log_in = |Login { name, password }| users.log_in(client, &name, &password);
    let is_authorized =
        users.is_empty() || field.and_then(Login::decode).and_then(log_in).is_some();
    let path = requested_path(request);
    let is_probe = path.as_deref().is_ok_and(|path| PROBES.contains(&path));
    let status_only = !is_authorized && field.is_none() && is_probe;
    let accept: Vec<_> = values(request, "accept").map(String::from_utf8_lossy).collect();
    Request {
        path: if is_authorized || status_only { path } else { Err(Response::unauthorized()) },
        head_only: request.method == Some("HEAD"),
        status_only,
        accept: accept.join(","),
    }
}

/// Returns the path of a request, or the response to an invalid one.
fn requested_path(request: &httparse::Request<'_, '_>) -> Result<String, Response> {
    let (method, target) = (request.method.unwrap_or_default(), request.path.unwrap_or_default());
    let (hosts, must_have_host) = (values(request, "host").count(), request.version == Some(1));
    if hosts > 1 || (must_have_host && hosts == 0) {
        return Err(Response::bad(format!("{hosts} header fields Host; expected one")));
    }
    if !["GET", "HEAD"].contains(&method) {
        return Err(Response::not_allowed(method));
    }
    let path = path(target).map(str::to_owned);
    path.ok_or_else(|| Response::bad(format!("target {target:?}; expected a path, like /status")))
}

/// Returns the path of a target, which may be a whole URL and may have a query.
fn path(target: &str) -> Option<&str> {
    let (path, _) = target.split_once('?').unwrap_or((target, ""));
    if path.starts_with('/') {
        return Some(path);
    }
    let (_, rest) =
        path.split_once("://").filter(|(scheme, _)| scheme.eq_ignore_ascii_case("http"))?;
    Some(rest.find('/').map_or("/", |at| &rest[at..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the path or the status code, and whether the client wants only the head.
    fn status(request: &str) -> Option<(Result<String, u16>, bool)> {
        let Request { path, head_only, .. } =
            parse(request.as_bytes(), &Users::default(), "a client")?;
        Some((path.map_err(|response| response.status.0), head_only))
    }

    fn request(path: &str, head_only: bool) -> Option<(Result<String, u16>, bool)> {
        Some((Ok(path.into()), head_only))
    }

    #[test]
    fn requests_are_parsed_when_they_are_complete() {
        let whole = "GET /status?pretty HTTP/1.1\r\nHost: a\r\nAccept: */*\r\n\r\n";
        for length in 0..whole.len() {
            assert_eq!(status(&whole[..length]), None, "{length}");
        }
        assert_eq!(status(whole), request("/status", false));
        assert_eq!(status("HEAD / HTTP/1.0\r\n\r\n"), request("/", true));
        assert_eq!(
            status("GET http://a:1/b?c HTTP/1.1\r\nhost: a:1\r\n\r\n"),
            request("/b", false)
        );
        assert_eq!(status("GET HTTP://a HTTP/1.1\r\nhost: a\r\n\r\n"), request("/", false));
    }

    #[test]
    fn invalid_requests_are_refused() {
        let host = "HTTP/1.1\r\nHost: a\r\n\r\n";
        let refused = [
            ("*1\r\n$4\r\nPING\r\n".to_owned(), 400),
            ("GET / HTTP/2.0\r\nHost: a\r\n\r\n".into(), 400),
            ("GET / HTTP/1.1\r\n\r\n".into(), 400),
            ("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n".into(), 400),
            ("GET / HTTP/1.1\r\nHo st: a\r\n\r\n".into(), 400),
            (format!("GET status {host}"), 400),
            (format!("GET * {host}"), 400),
            (format!("GET ftp://a/b {host}"), 400),
            (format!("POST /status {host}"), 405),
            (format!("get /status {host}"), 405),
            (format!("GET / HTTP/1.1\r\nHost: a\r\n{}\r\n", "a: b\r\n".repeat(MAX_FIELDS)), 431),
            (format!("GET /{} {host}", "a".repeat(MAX_HEAD)), 431),
        ];
        for (request, code) in refused {
            assert_eq!(status(&request), Some((Err(code), false)), "{request:?}");
        }
    }

    #[test]
    fn names_and_passwords_are_decoded() {
        let decode = |field: &str| {
            let Login { name, password } = Login::decode(field.as_bytes())?;
            Some((String::from_utf8(name).ok()?, String::from_utf8(password).ok()?))
        };
        let login = |name: &str, password: &str| Some((name.into(), password.into()));
        assert_eq!(decode("basic  YTpvbmU= "), login("a", "one"));
        assert_eq!(decode("Basic YTpvbjpl"), login("a", "on:e"));
        for wrong in ["", "Basic", "Bearer YTpvbmU=", "Basic YTpvbmU", "Basic YW9uZQ=="] {
            assert_eq!(decode(wrong), None, "{wrong:?}");
        }
    }
}
