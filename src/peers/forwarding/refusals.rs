//! The errors that a retry cannot cure.
//!
//! [`RequestError`] is released and travels between servers, so it cannot get a variant. These errors
//! are therefore [`RequestError::Unavailable`], with a text whose beginning marks them.

use crate::encoding::{EncodingError, MAX_REPLY, read_back, size_of_encoding};
use crate::forwarding::packet::{RequestError, RequestResult};
use crate::replicated::Replicated;
use std::fmt::Display;

/// Marks a request that had no effect, and would fail again.
const REFUSED: &str = "refused: ";
/// Marks a request that the leader has executed. Leaders of all releases send this text.
const REPLY_LOST: &str = "the reply cannot be sent: ";

impl RequestError {
    /// Returns the error of a request that had no effect, and would fail again.
    #[doc(hidden)]
    pub fn refused(why: impl Display) -> RequestError {
        RequestError::Unavailable(format!("{REFUSED}{why}"))
    }

    /// Returns the cause, if the error comes from [`RequestError::refused`].
    #[doc(hidden)]
    pub fn refusal(&self) -> Option<&str> {
        let RequestError::Unavailable(text) = self else { return None };
        text.strip_prefix(REFUSED)
    }

    /// Returns whether the leader has executed the request, and cannot send its reply.
    #[doc(hidden)]
    pub fn is_reply_lost(&self) -> bool {
        match self {
            RequestError::Unavailable(text) => text.starts_with(REPLY_LOST),
            other => matches!(other, RequestError::TooLarge(_)),
        }
    }
}

/// Replaces a reply that another server could not read by an error. Adds the size of any other
/// reply to `bytes`.
pub(super) fn sendable<M: Replicated>(
    result: RequestResult<M::Reply>,
    bytes: &mut usize,
) -> RequestResult<M::Reply> {
    let reply = result?;
    let checked = match M::has_checked_types() {
        true => size_of_encoding(&reply),
        false => read_back(&reply, MAX_REPLY).map(|(_, size)| size),
    };
    match checked {
        Ok(size @ ..=MAX_REPLY) => {
            *bytes += size;
            Ok(reply)
        }
        Ok(size) | Err(EncodingError::TooLarge { size, .. }) => Err(RequestError::TooLarge(size)),
        Err(error) => Err(RequestError::Unavailable(format!("{REPLY_LOST}it {error}"))),
    }
}
