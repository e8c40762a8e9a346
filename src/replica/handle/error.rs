//! The errors of a [`Handle`](crate::Handle).

use quorate_peers::forwarding::{RequestEffect, RouteError};
use std::fmt;

/// The reason why a call has failed. Each variant says whether it had an effect, and whether a retry
/// can succeed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum HandleError {
    /// No effect, and a retry may succeed: there is no leader, or it is busy, or its log is full.
    Unavailable(String),
    /// No effect, and the same call fails again. The text says what to change.
    Refused(String),
    /// No effect: this server has stopped, or was removed from the cluster. Use another one.
    Stopped(String),
    /// The write may take effect, now or later. A retry may apply it twice.
    InDoubt,
    /// The write took effect, but its reply is too large or does not survive the encoding.
    ReplyLost(String),
    /// A membership change is not complete, for this reason. Repeating the call continues it.
    Unfinished(String),
}

impl HandleError {
    /// Classifies the error of a write or a read at a server that runs.
    pub(super) fn of(error: RouteError, is_write: bool) -> HandleError {
        match (error.effect(), error) {
            (RequestEffect::None, RouteError::Refused(why)) => HandleError::Refused(why),
            (RequestEffect::None, error) => HandleError::Unavailable(error.to_string()),
            (RequestEffect::Applied, error) if is_write => {
                HandleError::ReplyLost(error.to_string())
            }
            // The same read would lose its reply again.
            (RequestEffect::Applied, error) => HandleError::Refused(error.to_string()),
            (RequestEffect::Unknown, _) => HandleError::InDoubt,
        }
    }
}

impl fmt::Display for HandleError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HandleError::Unavailable(why) => write!(f, "unavailable: {why}"),
            HandleError::Refused(why) => write!(f, "refused: {why}"),
            HandleError::Stopped(why) => write!(f, "this server has stopped: {why}"),
            HandleError::InDoubt => f.write_str("the write may or may not take effect"),
            HandleError::ReplyLost(why) => write!(f, "the write took effect, but {why}"),
            HandleError::Unfinished(why) => write!(f, "the change is not complete yet: {why}"),
        }
    }
}

impl std::error::Error for HandleError {}
