//! The errors with which a request can fail.

use quorate_core::ServerId;
use std::fmt;
use std::sync::Arc;

/// The reason why a request has no reply. Each variant says whether the request had an effect,
/// which decides whether it can be retried.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Error {
    /// The request had no effect: this server is not the leader.
    NotLeader {
        /// The leader of the current term, if it is known.
        hint: Option<ServerId>,
    },
    /// The request had no effect: too many requests are pending.
    Busy,
    /// The write had no effect: the log has reached its limit. Reads still work.
    OutOfSpace {
        /// The limit in bytes: [`Limits::max_log_bytes`](crate::Limits::max_log_bytes).
        limit: u64,
    },
    /// The write may or may not take effect, now or later. The leader changed, the server stopped,
    /// or the request timed out.
    InDoubt,
    /// The read timed out, or its query panicked. It had no effect.
    TimedOut,
    /// The request had no effect: the server has stopped.
    Stopped {
        /// The reason why it stopped.
        reason: Arc<str>,
    },
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::NotLeader { hint: Some(hint) } => write!(f, "not leader; try {hint}"),
            Error::NotLeader { hint: None } => f.write_str("not leader; no leader is known"),
            Error::Busy => f.write_str("busy: too many requests are waiting; try again later"),
            Error::OutOfSpace { limit } => write!(f, "log limit reached: {limit} bytes"),
            Error::InDoubt => f.write_str("in doubt: the write may or may not take effect"),
            Error::TimedOut => f.write_str("timed out: the read was not answered in time"),
            Error::Stopped { reason } => write!(f, "the server has stopped: {reason}"),
        }
    }
}

impl std::error::Error for Error {}
