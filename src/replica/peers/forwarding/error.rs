//! The reasons why a request has no reply, and what each says about its effect.
//!
//! Each variant has one meaning. Between servers and in the blocking calls of a replica, several
//! share one encoding, which only `request_error` knows.

use crate::handshake::RETIRED;
use quorate_core::Index;
use quorate_runtime::Error;
use std::fmt;

/// The reply to a request, or the reason why there is none.
pub type RouteResult<R> = Result<R, RouteError>;

/// The reason why a request has no reply.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum RouteError {
    /// The server that was asked does not lead. The router retries, so no client sees this.
    NotLeader,
    /// The reply does not fit into the allowance of its batch. No client sees this either.
    Cut {
        /// The memory that the reply needs, in bytes.
        needs: u64,
    },
    /// A queue on the way to the log has no room for the request.
    Busy,
    /// The log has reached this limit, in bytes.
    OutOfSpace(u64),
    /// The same request would fail again, for this reason.
    Refused(String),
    /// The server that was to execute the request has stopped, for this reason.
    Stopped(String),
    /// This server is stopping, and waits for no other leader.
    Stopping,
    /// The configuration at this index has removed this server.
    Removed(Index),
    /// This server knows no leader.
    NoLeader,
    /// The request timeout has passed during a wait.
    Expired(Awaited),
    /// The cluster has forgotten the session or the reply of this write, or of an earlier one.
    SessionFailed,
    /// A cause that nothing acts on, and that only this text describes.
    Unavailable(String),
    /// The reply has this many bytes, which is too large to be sent.
    ReplyTooLarge(usize),
    /// The reply does not survive its encoding, for this reason.
    ReplyUnsendable(String),
    /// A leader may have appended the write, and has not told its outcome.
    InDoubt,
}

/// What an expired request was waiting for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Awaited {
    /// A connection to the leader.
    Connection,
    /// A leader that does not turn the request away.
    Acceptance,
    /// Room in the queues of the leader.
    Room,
    /// The session in which this server numbers its writes.
    Session,
    /// The answer to a read. A write without an answer is in doubt instead.
    Answer,
}

/// What is known about the effect of a request without a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RequestEffect {
    /// It has had no effect, and never will.
    None,
    /// It was executed, and only its reply is lost.
    Applied,
    /// It may have taken effect, or may still do so.
    Unknown,
}

impl RouteError {
    /// Returns whether the request had an effect. Whatever clients are told about that comes from
    /// here, and `models/server/forwarding` checks it against the log.
    pub fn effect(&self) -> RequestEffect {
        match self {
            RouteError::NotLeader
            | RouteError::Cut { .. }
            | RouteError::Busy
            | RouteError::OutOfSpace(_)
            | RouteError::Refused(_)
            | RouteError::Stopped(_)
            | RouteError::Stopping
            | RouteError::Removed(_)
            | RouteError::NoLeader
            | RouteError::Expired(_)
            | RouteError::SessionFailed
            | RouteError::Unavailable(_) => RequestEffect::None,
            RouteError::ReplyTooLarge(_) | RouteError::ReplyUnsendable(_) => RequestEffect::Applied,
            RouteError::InDoubt => RequestEffect::Unknown,
        }
    }
}

impl From<Error> for RouteError {
    fn from(error: Error) -> RouteError {
        match error {
            Error::NotLeader { .. } => RouteError::NotLeader,
            Error::Busy => RouteError::Busy,
            Error::OutOfSpace { limit } => RouteError::OutOfSpace(limit),
            Error::InDoubt => RouteError::InDoubt,
            Error::TimedOut => RouteError::Expired(Awaited::Answer),
            Error::Stopped { reason } => RouteError::Stopped(reason.to_string()),
        }
    }
}

impl fmt::Display for RouteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RouteError::NotLeader => f.write_str("the server does not lead"),
            RouteError::Cut { needs } => write!(f, "the reply needs an allowance of {needs} bytes"),
            RouteError::Busy => f.write_str("the server is busy"),
            RouteError::OutOfSpace(limit) => write!(f, "log limit reached: {limit} bytes"),
            RouteError::Refused(why) => write!(f, "refused: {why}"),
            RouteError::Stopped(why) => write!(f, "the server stopped: {why}"),
            RouteError::Stopping => f.write_str("this server is stopping"),
            RouteError::Removed(index) => {
                write!(f, "this server {RETIRED}, see index {index}; use another server")
            }
            RouteError::NoLeader => f.write_str("no leader is known"),
            RouteError::Expired(awaited) => f.write_str(match awaited {
                Awaited::Connection => "no leader could be reached in time",
                Awaited::Acceptance => "no leader accepted the request in time",
                Awaited::Room => "the leader had no room for the request in time",
                Awaited::Session => "the leader did not commit a session for this server in time",
                Awaited::Answer => "no answer in time",
            }),
            RouteError::SessionFailed => {
                f.write_str("the session of this write or of an earlier one has failed")
            }
            RouteError::Unavailable(why) => f.write_str(why),
            RouteError::ReplyTooLarge(size) => {
                write!(f, "a reply of {size} bytes is too large; ask for less at once")
            }
            RouteError::ReplyUnsendable(why) => write!(f, "the reply cannot be sent: {why}"),
            RouteError::InDoubt => f.write_str("the write may or may not take effect"),
        }
    }
}

impl std::error::Error for RouteError {}
