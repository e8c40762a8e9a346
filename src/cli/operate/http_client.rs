//! Requests a page from the HTTP port of a server, with the operator's credentials if there are any.

use crate::cli::operate::operator::{OperatorCredentials, VARIABLE};
use base64::prelude::{BASE64_STANDARD, Engine};
use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

/// The maximum length of an answer in bytes.
const MAX_ANSWER: usize = 1 << 20;

/// The answer of a server.
pub(crate) struct Response {
    /// The status code, such as 200.
    pub(crate) code: u16,
    pub(crate) body: String,
}

impl Response {
    /// Returns the first line of the body, in which a server explains its status code.
    pub(crate) fn reason(&self) -> &str {
        self.body.lines().next().unwrap_or("no reason given")
    }
}

/// Returns the page at a path.
pub(crate) fn get(address: &str, path: &str, timeout: Duration) -> io::Result<Response> {
    let answer = ask(address, path, timeout).map_err(|error| match error.kind() {
        ErrorKind::WouldBlock => late(),
        ErrorKind::ConnectionReset => with_tls_hint(&error.to_string()),
        _ => error,
    })?;
    parse(&answer).ok_or_else(|| with_tls_hint("it is not a server of quorate"))
}

/// Explains a failure that plain text may have caused, because a protected server just hangs up.
fn with_tls_hint(why: &str) -> io::Error {
    if OperatorCredentials::get().is_ok_and(|operator| operator.certificates.are_loaded()) {
        return io::Error::other(why);
    }
    io::Error::other(format!("{why}; if it requires TLS, set {VARIABLE}"))
}

fn parse(answer: &[u8]) -> Option<Response> {
    let (head, body) = str::from_utf8(answer).ok()?.split_once("\r\n\r\n")?;
    let code = head.split(' ').nth(1)?.parse().ok()?;
    Some(Response { code, body: body.to_owned() })
}

/// Sends the request, and reads until the server closes the connection.
fn ask(address: &str, path: &str, timeout: Duration) -> io::Result<Vec<u8>> {
    let operator = OperatorCredentials::get()?;
    let login = operator.password.as_ref().map(|password| {
        let login = BASE64_STANDARD.encode(format!("operator:{password}"));
        format!("Authorization: Basic {login}\r\n")
    });
    let login = login.unwrap_or_default();
    let request =
        format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{login}\r\n");

    let (mut stream, until) = operator.certificates.connect_within(address, timeout)?;
    stream.block_until(until)?;
    stream.write_all(request.as_bytes())?;

    let mut answer = Vec::new();
    let mut buffer = [0; 16 * 1024];
    while answer.len() <= MAX_ANSWER {
        if Instant::now() >= until {
            return Err(late());
        }
        stream.block_until(until)?;
        match stream.read(&mut buffer)? {
            0 => return Ok(answer),
            count => answer.extend_from_slice(&buffer[..count]),
        }
    }
    Err(io::Error::other("its answer exceeds 1 MiB; it is not a server of quorate"))
}

fn late() -> io::Error {
    io::Error::new(ErrorKind::TimedOut, "no complete answer in time")
}
