//! A TCP connection, with or without TLS.
//!
//! Event loops call a stream without blocking, and other threads with a time limit. Both see only
//! the decrypted bytes.
//!
//! One port can serve both kinds of connections: only a TLS client starts with the byte 22.
//!
//! So a cluster adopts TLS without new addresses. Only TLS 1.3 is offered, by rustls with ring,
//! which builds with the C compiler that Rust needs for linking anyway.

use crate::net::connect::left;
use crate::net::socket::Stream;
use mio::net::TcpStream;
use rustls::pki_types::ServerName;
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConnection, Connection, Error, ServerConfig, ServerConnection,
};
use socket2::SockRef;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{IpAddr, Shutdown};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The first byte of a connection with TLS.
const HANDSHAKE: u8 = 22;

/// A TCP connection, with or without TLS.
#[derive(Debug)]
pub struct MaybeTlsStream {
    tcp: TcpStream,
    layer: Layer,
    /// The number of bytes of the caller that are encrypted, but not all sent.
    encrypted: usize,
    /// Whether the last read may have left bytes.
    has_more: bool,
    /// Whether reads and writes wait for the other side.
    is_blocking: bool,
    /// The time at which a read ends, even if the parts of a record keep arriving.
    until: Option<Instant>,
}

#[derive(Debug)]
enum Layer {
    Plain,
    /// The first byte of the other side decides.
    Undecided {
        config: Arc<ServerConfig>,
        may_be_plain: bool,
    },
    Tls(Box<Connection>),
}

impl MaybeTlsStream {
    /// Wraps a connection without TLS.
    pub fn plain(tcp: TcpStream) -> MaybeTlsStream {
        MaybeTlsStream::new(tcp, Layer::Plain)
    }

    /// Wraps an accepted connection. The other side begins with TLS, or without if that is allowed.
    pub(crate) fn accepted(
        tcp: TcpStream,
        config: Arc<ServerConfig>,
        may_be_plain: bool,
    ) -> MaybeTlsStream {
        MaybeTlsStream::new(tcp, Layer::Undecided { config, may_be_plain })
    }

    /// Begins TLS on a connection to a server. Blocks until the handshake is complete.
    pub(crate) fn dialed(
        tcp: TcpStream,
        tls: ClientConnection,
        until: Instant,
    ) -> io::Result<MaybeTlsStream> {
        let mut stream = MaybeTlsStream::new(tcp, Layer::Tls(Box::new(tls.into())));
        while let Layer::Tls(tls) = &mut stream.layer
            && tls.is_handshaking()
        {
            flush(tls, &mut stream.tcp)?;
            stream.block_until(until)?;
            if stream.receive()? == 0 {
                let why = "the other side has ended the connection; perhaps it does not use TLS, \
                           or has too many connections";
                return Err(io::Error::new(ErrorKind::UnexpectedEof, why));
            }
        }
        Ok(stream)
    }

    fn new(tcp: TcpStream, layer: Layer) -> MaybeTlsStream {
        MaybeTlsStream {
            tcp,
            layer,
            encrypted: 0,
            has_more: false,
            is_blocking: false,
            until: None,
        }
    }

    /// Returns the connection, for a poll.
    pub(crate) fn tcp(&mut self) -> &mut TcpStream {
        &mut self.tcp
    }

    /// Makes each read and write wait for the other side, at most for this time.
    ///
    /// # Errors
    /// The system refuses, because the connection is closed.
    pub fn block(&mut self, limit: Duration) -> io::Result<()> {
        (self.is_blocking, self.until) = (true, None);
        let socket = SockRef::from(&self.tcp);
        socket.set_read_timeout(Some(limit))?;
        socket.set_write_timeout(Some(limit))?;
        socket.set_nonblocking(false)
    }

    /// Makes the next read or write wait at most until this time.
    ///
    /// # Errors
    /// The system refuses, because the connection is closed.
    pub fn block_until(&mut self, until: Instant) -> io::Result<()> {
        self.block(left(until))?;
        self.until = Some(until);
        Ok(())
    }

    /// Makes reads and writes return at once.
    ///
    /// # Errors
    /// The system refuses, because the connection is closed.
    pub fn unblock(&mut self) -> io::Result<()> {
        (self.is_blocking, self.until) = (false, None);
        SockRef::from(&self.tcp).set_nonblocking(true)
    }

    /// Finds out whether the other side uses TLS.
    fn decide(&mut self) -> io::Result<()> {
        let Layer::Undecided { config, may_be_plain } = &self.layer else { return Ok(()) };
        let mut first = [0];
        let count = self.tcp.peek(&mut first)?;
        self.layer = if first[..count] == [HANDSHAKE] {
            let tls = ServerConnection::new(Arc::clone(config)).map_err(io::Error::other)?;
            Layer::Tls(Box::new(tls.into()))
        } else if *may_be_plain || count == 0 {
            Layer::Plain
        } else {
            return Err(io::Error::new(ErrorKind::InvalidData, "the other side does not use TLS"));
        };
        Ok(())
    }

    /// Receives bytes once, and answers a handshake. Returns the number of encrypted bytes.
    fn receive(&mut self) -> io::Result<usize> {
        let Layer::Tls(tls) = &mut self.layer else { return Ok(0) };
        if let Some(until) = self.until {
            if Instant::now() >= until {
                // A socket reports its timeout in the same way.
                return Err(ErrorKind::WouldBlock.into());
            }
            SockRef::from(&self.tcp).set_read_timeout(Some(left(until)))?;
        }
        let mut source = Source { tcp: &mut self.tcp, is_drained: true };
        let read = tls.read_tls(&mut source);
        self.has_more = !source.is_drained;
        let count = read?;
        let processed = tls.process_new_packets();
        // After an error, the other side hears the reason.
        let flushed = flush(tls, &mut self.tcp);
        processed.map_err(|error| {
            io::Error::new(ErrorKind::InvalidData, format!("TLS: {}", describe(&error)))
        })?;
        match flushed {
            // The next write sends the rest.
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            _ => Ok(count),
        }
    }
}

/// Sends all encrypted bytes.
fn flush(tls: &mut Connection, tcp: &mut TcpStream) -> io::Result<()> {
    while tls.wants_write() {
        tls.write_tls(tcp)?;
    }
    Ok(())
}

/// A socket that is read once.
struct Source<'a> {
    tcp: &'a mut TcpStream,
    /// Whether the read has left no bytes.
    is_drained: bool,
}

impl Read for Source<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.tcp.read(buffer)?;
        self.is_drained = count < buffer.len();
        Ok(count)
    }
}

impl Read for MaybeTlsStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.decide()?;
        let mut filled = 0;
        loop {
            let Layer::Tls(tls) = &mut self.layer else { return self.tcp.read(buffer) };
            let is_over = match tls.reader().read(&mut buffer[filled..]) {
                Ok(count) => {
                    filled += count;
                    count == 0 || filled == buffer.len()
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => false,
                // Many programs close the connection without a TLS `close_notify`.
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => true,
                Err(error) => return Err(error),
            };
            // The next read returns the rest, the end or the error.
            self.has_more |= is_over;
            if is_over || (filled > 0 && (self.is_blocking || !self.has_more)) {
                return Ok(filled);
            }
            match self.receive() {
                Err(error) if filled > 0 => {
                    self.has_more = error.kind() != ErrorKind::WouldBlock;
                    return Ok(filled);
                }
                received => received?,
            };
        }
    }
}

impl Write for MaybeTlsStream {
    /// With TLS, bytes count as written when all of them are sent. Until then, the caller repeats
    /// the call with the same bytes, as for any nonblocking stream.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.layer {
            Layer::Undecided { may_be_plain: false, .. } => Err(ErrorKind::WouldBlock.into()),
            Layer::Plain | Layer::Undecided { .. } => self.tcp.write(bytes),
            Layer::Tls(tls) => {
                if self.encrypted == 0 {
                    self.encrypted = tls.writer().write(bytes)?;
                }
                flush(tls, &mut self.tcp)?;
                Ok(std::mem::take(&mut self.encrypted))
            }
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Stream for MaybeTlsStream {
    fn end_reading(&mut self) {
        // This fails if the connection is closed already.
        let _ = self.tcp.shutdown(Shutdown::Read);
    }

    fn end_writing(&mut self) {
        if let Layer::Tls(tls) = &mut self.layer {
            tls.send_close_notify();
            // The other side may be gone.
            let _ = flush(tls, &mut self.tcp);
        }
        let _ = self.tcp.shutdown(Shutdown::Write);
    }

    fn has_more(&self) -> bool {
        self.has_more
    }

    /// With a low-water mark of one byte, a socket is writable only while nothing is unsent.
    #[cfg(any(target_os = "linux", target_os = "android"))]
    fn has_unsent(&mut self) -> bool {
        use rustix::event::{PollFd, PollFlags, Timespec, poll};

        if SockRef::from(&self.tcp).set_tcp_notsent_lowat(1).is_err() {
            return false;
        }
        let mut sockets = [PollFd::new(&self.tcp, PollFlags::OUT)];
        poll(&mut sockets, Some(&Timespec::default())) == Ok(0)
    }

    fn local_port(&self) -> Option<u16> {
        self.tcp.local_addr().ok().map(|address| address.port())
    }

    fn peer_ip(&self) -> Option<IpAddr> {
        self.tcp.peer_addr().ok().map(|address| address.ip())
    }

    fn is_certified_for(&self, name: &str) -> bool {
        let Layer::Tls(tls) = &self.layer else { return matches!(self.layer, Layer::Plain) };
        let certificate = tls.peer_certificates().and_then(|chain| chain.first());
        let certificate = certificate.and_then(|der| ParsedCertificate::try_from(der).ok());
        let name = ServerName::try_from(name).ok();
        certificate.zip(name).is_some_and(|(certificate, name)| {
            rustls::client::verify_server_name(&certificate, &name).is_ok()
        })
    }
}

impl Drop for MaybeTlsStream {
    fn drop(&mut self) {
        if matches!(self.layer, Layer::Tls(_)) {
            self.end_writing();
        }
    }
}

/// Describes a TLS error with a text that stays the same while its cause lasts.
///
/// The logs recognise a repeated problem by its text, and rustls would include the current time.
pub(crate) fn describe(error: &Error) -> String {
    let (what, time) = match error {
        Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
            ("expired: not valid after", not_after)
        }
        Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. }) => {
            ("not valid yet: not valid before", not_before)
        }
        _ => return error.to_string(),
    };
    format!("invalid peer certificate: certificate {what} {} (Unix time)", time.as_secs())
}
