//! Connects to a peer whose host name may have several IP addresses.
//!
//! **The rule: only the refusal of the IP address that has answered is a sign of an exit.** Another
//! address may be unusable, like one of IPv6 on a machine without it. It may also always refuse,
//! because the peer does not listen there.
//!
//! An unusable address can take the whole connect timeout, which is longer than an election
//! timeout. So the first attempts after a connection try only the address that has answered.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};

/// The most attempts that skip the other addresses: one after the loss of the connection, and the
/// dialer's two checks for an exit.
const SOLE_ATTEMPTS: u8 = 3;

/// The IP address at which a peer has answered under a name.
#[derive(Clone, Debug)]
pub struct AnsweredIp {
    /// The `host:port` that was dialed.
    pub(crate) name: String,
    ip: IpAddr,
    /// The number of further attempts that skip the other addresses.
    sole_attempts: u8,
}

impl AnsweredIp {
    /// Notes an answer at `host:port`. Returns `None` if the host is an IP address itself.
    pub fn new(name: &str, ip: IpAddr) -> Option<AnsweredIp> {
        if name.parse::<SocketAddr>().is_ok() {
            return None;
        }
        Some(AnsweredIp { name: name.to_owned(), ip, sole_attempts: SOLE_ATTEMPTS })
    }

    /// Notes the outcome of an attempt to connect to the name.
    pub fn note_attempt(&mut self, error: Option<ErrorKind>) {
        self.sole_attempts = match error {
            // A process that exits may close its listener last.
            None | Some(ErrorKind::ConnectionReset) => self.sole_attempts.saturating_sub(1),
            Some(_) => 0,
        };
    }
}

/// Connects to the first address of a name that accepts.
///
/// # Errors
/// The error of the address that has answered, or else that of the last one. After an answer, no
/// other address causes [`ErrorKind::ConnectionRefused`].
pub fn connect_to_any<S>(
    addresses: &[SocketAddr],
    answered: Option<&AnsweredIp>,
    mut connect: impl FnMut(&SocketAddr) -> io::Result<S>,
) -> io::Result<S> {
    let has_answered =
        |address: &SocketAddr| answered.is_some_and(|answered| answered.ip == address.ip());
    if answered.is_some_and(|answered| answered.sole_attempts > 0)
        && let Some(address) = addresses.iter().copied().find(has_answered)
    {
        return connect(&address);
    }

    let mut decisive = None;
    let mut last = io::Error::new(ErrorKind::NotFound, "the name has no address");
    for address in addresses {
        match connect(address) {
            Ok(stream) => return Ok(stream),
            Err(error) if has_answered(address) => decisive = Some(error),
            // This keeps the text of the error, and hides its kind.
            Err(error) if answered.is_some() => last = io::Error::other(error),
            Err(error) => last = error,
        }
    }
    Err(decisive.unwrap_or(last))
}
