//! Reads one HTTP request and writes its response, within limits on time and size.
//!
//! The connection ends after the response, so a body that is not needed is never stored. No
//! announced length is trusted: a body takes only the memory of the bytes that arrive.
//!
//! Unlike a server's HTTP port, this code needs bodies and no TLS, and builds without that crate.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

/// The maximum length of a head, in bytes. Browsers send all cookies of `localhost` to each port.
const MAX_HEAD: u64 = 256 << 10;
/// The maximum number of header fields.
const MAX_FIELDS: usize = 128;
/// The maximum length of a body, in bytes. It is that of a scenario file.
const MAX_BODY: u64 = 64 << 20;
/// The time in which a request must arrive, and for which a response may stall.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The time that the client has to read the response before the connection ends.
const LINGER: Duration = Duration::from_secs(1);

/// The answer to a request.
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) content_type: &'static str,
    pub(crate) body: String,
}

impl Answer {
    pub(crate) fn text(status: u16, body: impl Into<String>) -> Answer {
        Answer { status, content_type: "text/plain; charset=utf-8", body: body.into() }
    }
}

/// A connection whose reads fail after a deadline.
struct Timed<'a> {
    stream: &'a TcpStream,
    until: Instant,
}

impl Read for Timed<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let late = || io::Error::new(ErrorKind::TimedOut, "it took too long; send it at once");
        let left = self.until.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(late());
        }
        self.stream.set_read_timeout(Some(left))?;
        let read = self.stream.read(buffer);
        read.map_err(|error| if error.kind() == ErrorKind::WouldBlock { late() } else { error })
    }
}

/// A request whose head has arrived.
pub(crate) struct Request<'a> {
    pub(crate) method: String,
    /// The target without its query.
    pub(crate) path: String,
    fields: Vec<(String, String)>,
    input: BufReader<Timed<'a>>,
}

/// Reads a request, and writes the answer that `handle` gives.
pub(crate) fn exchange(
    mut stream: &TcpStream,
    handle: impl FnOnce(&mut Request<'_>) -> Answer,
) -> io::Result<()> {
    stream.set_write_timeout(Some(TIMEOUT))?;
    stream.set_nodelay(true)?;
    let mut input = BufReader::new(Timed { stream, until: Instant::now() + TIMEOUT });
    // Browsers open connections in advance, and may never use them.
    if input.fill_buf()?.is_empty() {
        return Ok(());
    }
    let (has_body, Answer { status, content_type, body }) = match Request::read(input) {
        Ok(mut request) => (request.method != "HEAD", handle(&mut request)),
        Err(why) => (true, Answer::text(400, format!("the request: {why}\n"))),
    };
    let phrase = match status {
        200 => "OK",
        403 => "Forbidden",
        404 => "Not Found",
        _ => "Bad Request",
    };
    let head = format!(
        "HTTP/1.1 {status} {phrase}\r\nContent-Type: {content_type}\r\nContent-Length: {}\r\n\
         Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n\
         Content-Security-Policy: frame-ancestors 'none'\r\nConnection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes())?;
    stream.write_all(if has_body { body.as_bytes() } else { &[] })?;
    // Unread bytes would make the system reset the connection, and the response could be lost.
    stream.shutdown(Shutdown::Write)?;
    io::copy(&mut Timed { stream, until: Instant::now() + LINGER }, &mut io::sink()).map(drop)
}

impl<'a> Request<'a> {
    fn read(mut input: BufReader<Timed<'a>>) -> io::Result<Request<'a>> {
        let (mut head, mut limited) = (Vec::new(), input.by_ref().take(MAX_HEAD));
        while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
            if limited.read_until(b'\n', &mut head)? == 0 {
                let expected = format!("expected an empty line within {MAX_HEAD} bytes");
                return Err(io::Error::other(format!("its head has no end; {expected}")));
            }
        }
        let mut fields = [httparse::EMPTY_HEADER; MAX_FIELDS];
        let mut parsed = httparse::Request::new(&mut fields);
        parsed.parse(&head).map_err(|error| {
            io::Error::other(format!("{error}; expected HTTP/1.1 with at most {MAX_FIELDS} fields"))
        })?;
        let field = |field: &httparse::Header<'_>| {
            (field.name.to_owned(), String::from_utf8_lossy(field.value).into_owned())
        };
        Ok(Request {
            method: parsed.method.unwrap_or_default().to_owned(),
            path: parsed.path.unwrap_or_default().split('?').next().unwrap_or_default().to_owned(),
            fields: parsed.headers.iter().map(field).collect(),
            input,
        })
    }

    /// Returns the value of a header field.
    pub(crate) fn field(&self, name: &str) -> Option<&str> {
        let field = self.fields.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        field.map(|(_, value)| value.as_str())
    }

    /// Reads the body.
    pub(crate) fn body(&mut self) -> Result<String, String> {
        let text = self.bytes().and_then(|body| String::from_utf8(body).map_err(io::Error::other));
        text.map_err(|error| format!("the scenario: {error}"))
    }

    fn bytes(&mut self) -> io::Result<Vec<u8>> {
        let has = |name, value| self.field(name).is_some_and(|has| has.eq_ignore_ascii_case(value));
        if has("Expect", "100-continue") {
            let mut stream = self.input.get_ref().stream;
            stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n")?;
        }
        let mut body = Vec::new();
        if !has("Transfer-Encoding", "chunked") {
            let length = self.field("Content-Length").map_or(Ok(0), str::parse);
            let length = length.map_err(|_| io::Error::other("Content-Length is no length"))?;
            self.append(&mut body, length)?;
            return Ok(body);
        }
        loop {
            let Ok(httparse::Status::Complete((_, length))) =
                httparse::parse_chunk_size(&self.line()?)
            else {
                return Err(io::Error::other("expected the length of a chunk"));
            };
            if length == 0 {
                return Ok(body);
            }
            self.append(&mut body, length)?;
            if self.line()? != b"\r\n" {
                return Err(io::Error::other("expected the end of a chunk"));
            }
        }
    }

    fn line(&mut self) -> io::Result<Vec<u8>> {
        let mut line = Vec::new();
        self.input.by_ref().take(MAX_HEAD).read_until(b'\n', &mut line)?;
        Ok(line)
    }

    /// Reads this many bytes of the body.
    fn append(&mut self, body: &mut Vec<u8>, length: u64) -> io::Result<()> {
        if length > MAX_BODY - body.len() as u64 {
            return Err(io::Error::other(format!("more than {MAX_BODY} bytes; expected fewer")));
        }
        match self.input.by_ref().take(length).read_to_end(body)? as u64 == length {
            true => Ok(()),
            false => Err(io::Error::other("it is shorter than announced")),
        }
    }
}
