//! Queries the identity of the server at an address.
//!
//! A new server learns the initial members of its cluster from any member. The leader learns the
//! identity of a new server before it adds the server. Both use a connection of their own, which
//! ends with the answer.

use crate::certificates::Certificates;
use crate::handshake::{self, HandshakeError, Hello, Identity, LIMIT};
use crate::net::frame::{Decoder, HEADER};
use crate::net::tls_stream::MaybeTlsStream;
use quorate_core::{Addresses, LogId, Member, ServerId, Stage};
use quorate_runtime::NEWEST_VERSION;
use std::fmt;
use std::io::{self, ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::time::Duration;

/// The usual time limit of [`ask`].
pub const TIMEOUT: Duration = Duration::from_secs(2);

/// The reason why a server does not introduce itself.
#[derive(Debug)]
pub enum IntroductionError {
    /// There is no connection, or no answer in time.
    NoAnswer(io::Error),
    /// One side has refused the other.
    Refused(HandshakeError),
}

impl fmt::Display for IntroductionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            IntroductionError::NoAnswer(error) => write!(f, "no server answers there: {error}"),
            IntroductionError::Refused(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for IntroductionError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            IntroductionError::NoAnswer(error) => Some(error),
            IntroductionError::Refused(error) => Some(error),
        }
    }
}

impl From<io::Error> for IntroductionError {
    fn from(error: io::Error) -> IntroductionError {
        // Systems differ in the error of a read that has timed out.
        let is_late = error.kind() == ErrorKind::WouldBlock;
        let late = || io::Error::new(ErrorKind::TimedOut, "no answer in time");
        IntroductionError::NoAnswer(if is_late { late() } else { error })
    }
}

impl From<HandshakeError> for IntroductionError {
    fn from(error: HandshakeError) -> IntroductionError {
        IntroductionError::Refused(error)
    }
}

/// Asks the server at `host:port` for its identity, which names the initial members of its cluster.
/// The server belongs to a cluster with the same name as that of `me`. The `timeout` begins after
/// the name lookup.
///
/// # Errors
/// No server answers in time, or it belongs to another cluster.
pub fn ask(
    address: &str,
    me: &Identity,
    certificates: &Certificates,
    timeout: Duration,
) -> Result<Identity, IntroductionError> {
    begin(address, me, certificates, timeout).map(|(who, _)| who)
}

/// Returns the identity with which an operator's tool asks. It belongs to no cluster, so the
/// servers of all clusters answer it.
pub fn visitor() -> Identity {
    let id = ServerId::new(u32::MAX).unwrap_or_else(|| unreachable!("it is not zero"));
    let member = Member { id, log: LogId(0), addresses: Addresses::default() };
    let (cluster, stage) = (String::new(), Stage::Asking);
    Identity { cluster, member, incarnation: 0, stage, version: NEWEST_VERSION }
}

/// Asks a server for its identity as [`ask`] does. The connection is open for one request.
pub(crate) fn begin(
    address: &str,
    me: &Identity,
    certificates: &Certificates,
    timeout: Duration,
) -> Result<(Identity, MaybeTlsStream), IntroductionError> {
    let me = Identity { stage: Stage::Asking, ..me.clone() };
    let (mut stream, until) = certificates.connect_within(address, timeout)?;
    stream.block_until(until)?;
    stream.write_all(&Hello { from: me.clone(), to: me.id() }.encode())?;
    let (mut answer, mut buffer) = (Decoder::new(LIMIT), [0; LIMIT + HEADER]);
    loop {
        if let Some(payload) = answer.next_frame().map_err(HandshakeError::Frame)? {
            let who = handshake::check_introduction(&me, payload)?;
            me.check_certificate(&who, &stream).map_err(HandshakeError::Refused)?;
            return Ok((who, stream));
        }
        stream.block_until(until)?;
        match stream.read(&mut buffer)? {
            0 => return Err(io::Error::from(ErrorKind::UnexpectedEof).into()),
            count => answer.feed(&buffer[..count]),
        }
    }
}

/// Returns the address at which other machines reach a server. A server that listens on all
/// addresses of its machine announces none of them. `known` is an address of that machine.
pub fn reachable(announced: &str, known: &str) -> String {
    let address =
        announced.parse::<SocketAddr>().ok().filter(|address| address.ip().is_unspecified());
    match address.zip(known.rsplit_once(':')) {
        Some((address, (host, _))) => format!("{host}:{}", address.port()),
        None => announced.to_owned(),
    }
}

#[test]
fn unspecified_address_is_replaced() {
    assert_eq!(reachable("0.0.0.0:7379", "10.0.0.4:55000"), "10.0.0.4:7379");
    assert_eq!(reachable("[::]:7379", "[::1]:55000"), "[::1]:7379");
    assert_eq!(reachable("10.0.0.5:7379", "10.0.0.4:55000"), "10.0.0.5:7379");
    assert_eq!(reachable("", "10.0.0.4:55000"), "");
}
