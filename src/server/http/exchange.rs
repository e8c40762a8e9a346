//! Handles one HTTP request and its response, within a time limit and a size limit.
//!
//! Only the head of a request is read: GET and HEAD have no body. The connection is closed after
//! the response [Fielding22 §9.6].
//!
//! The HTTP server is our own, because it must enforce strict limits on time and size.

use super::format::Format;
use super::pages::page;
use super::request::{MAX_HEAD, Request, parse, too_large};
use super::response::Response;
use crate::metrics::Watcher;
use crate::users::Users;
use quorate_peers::net::socket::Stream;
use quorate_peers::net::tls_stream::MaybeTlsStream;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The time that the client has to read the response before the connection ends.
const LINGER: Duration = Duration::from_millis(200);

/// A connection.
pub(super) struct Exchange<'a> {
    stream: MaybeTlsStream,
    /// The address of the client.
    client: SocketAddr,
    users: &'a Users,
    until: Instant,
    /// The reason why the handshake or the request was refused, except for a missing login.
    pub(super) refusal: Option<String>,
}

impl<'a> Exchange<'a> {
    /// Starts the time limit of a connection.
    pub(super) fn new(
        stream: MaybeTlsStream,
        client: SocketAddr,
        users: &'a Users,
        time: Duration,
    ) -> Exchange<'a> {
        Exchange { stream, client, users, until: Instant::now() + time, refusal: None }
    }

    /// Reads a request and writes the response.
    pub(super) fn answer(&mut self, watcher: Option<&Watcher>) -> io::Result<()> {
        let Some(Request { path, head_only, status_only, accept }) = self.read()? else {
            return Ok(());
        };
        let response = match path {
            Ok(path) => {
                let page = page(&path, Format::accepted(&accept), watcher);
                if status_only { page.without_details() } else { page }
            }
            Err(response) if response == Response::unauthorized() => response,
            Err(response) => {
                // The body can quote the request, which does not belong in the log.
                self.refusal = Some(format!("{} {}", response.status.0, response.status.1));
                response
            }
        };
        tracing::debug!(status = response.status.0, "answered over http");
        self.write(&response, head_only)
    }

    /// Reads a request. Returns `None` if the client sent nothing.
    fn read(&mut self) -> io::Result<Option<Request>> {
        let (mut arrived, mut piece) = (Vec::new(), [0; 1024]);
        loop {
            let count = match self.read_some(&mut piece, self.until) {
                Err(error) if is_timeout(&error) => {
                    let late = "the request took too long; send it at once".to_owned();
                    let late = Response::error((408, "Request Timeout"), late);
                    return Ok(Some(Request::refused(late)));
                }
                Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                    self.refusal = Some(error.to_string());
                    return Err(error);
                }
                other => other?,
            };
            if count == 0 && arrived.is_empty() {
                return Ok(None);
            }
            arrived.extend_from_slice(&piece[..count]);
            if let Some(request) = parse(&arrived, self.users, &self.client.to_string()) {
                return Ok(Some(request));
            }
            if count == 0 {
                let half =
                    "the request ends before its head does; expected an empty line".to_owned();
                return Ok(Some(Request::refused(Response::bad(half))));
            }
            if arrived.len() > MAX_HEAD {
                return Ok(Some(Request::refused(too_large())));
            }
        }
    }

    fn read_some(&mut self, piece: &mut [u8], until: Instant) -> io::Result<usize> {
        self.left(until)?;
        self.stream.block_until(until)?;
        self.stream.read(piece)
    }

    /// Returns the time until a deadline, or an error if it has passed.
    fn left(&self, until: Instant) -> io::Result<Duration> {
        let left = until.saturating_duration_since(Instant::now());
        if left.is_zero() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(left) }
    }

    /// Writes the response, and gives the client time to read it.
    fn write(&mut self, response: &Response, head_only: bool) -> io::Result<()> {
        let mut out = response.head();
        if !head_only {
            out.extend_from_slice(&response.body);
        }
        let mut rest = out.as_slice();
        while !rest.is_empty() {
            // A request that used up its time still gets a response.
            let left = self.left(self.until).unwrap_or(LINGER);
            self.stream.block(left)?;
            let count = self.stream.write(rest)?;
            if count == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            rest = &rest[count..];
        }
        // If unread bytes were left, the system would reset the connection, and the response could
        // be lost.
        self.stream.end_writing();
        let until = Instant::now() + LINGER;
        let mut piece = [0; 4096];
        while self.read_some(&mut piece, until)? > 0 {}
        Ok(())
    }
}

/// Returns whether an error is a timeout. Its kind depends on the system.
fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}
