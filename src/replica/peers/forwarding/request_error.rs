//! The error of a request, and how it encodes a [`RouteError`].
//!
//! [`RequestError`] travels between servers, and the blocking calls of a replica return it. Causes
//! without a variant are marked by the beginning of a text, or by the range of a number.

use crate::encoding::MAX_REPLY;
use crate::forwarding::error::{Awaited, RouteError};
use quorate_runtime::Error;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Marks [`RouteError::Refused`].
const REFUSED: &str = "refused: ";
/// Marks [`RouteError::ReplyUnsendable`].
const REPLY_UNSENDABLE: &str = "the reply cannot be sent: ";
/// Marks [`RouteError::Stopped`].
const STOPPED: &str = "the server stopped: ";

/// The reply to a request, or the reason why there is none.
pub type RequestResult<R> = Result<R, RequestError>;

/// The reason why a request has no reply, and what is known of its effect.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum RequestError {
    /// No effect: the server does not lead, or it lost leadership during a read.
    NotLeader,
    /// No effect: too many requests are pending.
    Busy,
    /// No effect: the log has reached its limit, in bytes.
    OutOfSpace(u64),
    /// No effect, for this reason. If it begins with `refused: `, the same request fails again.
    Unavailable(String),
    /// The request was executed, but its reply of this many bytes is too large to be sent.
    TooLarge(usize),
    /// The write may or may not take effect. It has, if only its reply could not be encoded.
    InDoubt,
}

impl RequestError {
    /// Returns the error of a read without a reply in time.
    pub fn timed_out() -> RequestError {
        RouteError::Expired(Awaited::Answer).encode()
    }
}

impl RouteError {
    /// Returns the encoding between servers.
    pub fn encode(self) -> RequestError {
        let marked = |mark, why| RequestError::Unavailable(format!("{mark}{why}"));
        match self {
            RouteError::NotLeader | RouteError::NoLeader => RequestError::NotLeader,
            RouteError::Cut { needs } => RequestError::TooLarge(needs as usize),
            RouteError::Busy => RequestError::Busy,
            RouteError::OutOfSpace(limit) => RequestError::OutOfSpace(limit),
            RouteError::Refused(why) => marked(REFUSED, why),
            RouteError::Stopped(why) => marked(STOPPED, why),
            RouteError::Stopping
            | RouteError::Removed(_)
            | RouteError::Expired(_)
            | RouteError::SessionFailed
            | RouteError::Unavailable(_) => RequestError::Unavailable(self.to_string()),
            RouteError::ReplyTooLarge(size) => RequestError::TooLarge(size),
            RouteError::ReplyUnsendable(why) => marked(REPLY_UNSENDABLE, why),
            RouteError::InDoubt => RequestError::InDoubt,
        }
    }

    /// Reads the error of another server. Only a batch with an allowance can be cut.
    pub fn decode(error: RequestError, has_allowance: bool) -> RouteError {
        match error {
            RequestError::NotLeader => RouteError::NotLeader,
            RequestError::Busy => RouteError::Busy,
            RequestError::OutOfSpace(limit) => RouteError::OutOfSpace(limit),
            RequestError::Unavailable(text) => decode_text(text),
            RequestError::TooLarge(size @ ..=MAX_REPLY) if has_allowance => {
                RouteError::Cut { needs: size as u64 }
            }
            RequestError::TooLarge(size) => RouteError::ReplyTooLarge(size),
            RequestError::InDoubt => RouteError::InDoubt,
        }
    }

    /// Returns the error of the blocking call that writes.
    pub fn for_blocking_write(self) -> RequestError {
        match self {
            // Its encoding is `Unavailable`, which would deny the effect.
            RouteError::ReplyUnsendable(_) => RequestError::InDoubt,
            other => other.encode(),
        }
    }

    /// Returns the error of the blocking call that reads.
    pub fn for_blocking_read(self) -> RequestError {
        match self {
            RouteError::ReplyUnsendable(_) => RouteError::Refused(self.to_string()).encode(),
            other => other.encode(),
        }
    }
}

fn decode_text(text: String) -> RouteError {
    if let Some(why) = text.strip_prefix(REFUSED) {
        RouteError::Refused(why.into())
    } else if let Some(why) = text.strip_prefix(REPLY_UNSENDABLE) {
        RouteError::ReplyUnsendable(why.into())
    } else if let Some(why) = text.strip_prefix(STOPPED) {
        RouteError::Stopped(why.into())
    } else {
        RouteError::Unavailable(text)
    }
}

impl From<Error> for RequestError {
    fn from(error: Error) -> RequestError {
        RouteError::from(error).encode()
    }
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RequestError::NotLeader => RouteError::NoLeader.fmt(f),
            RequestError::Unavailable(text) => f.write_str(text),
            other => RouteError::decode(other.clone(), false).fmt(f),
        }
    }
}

impl std::error::Error for RequestError {}

#[cfg(test)]
mod tests {
    use super::{MAX_REPLY, REFUSED, REPLY_UNSENDABLE, RequestError, RouteError, STOPPED};
    use proptest::prelude::*;
    use proptest::sample::select;

    /// Returns texts that may begin with marks, as those of users can.
    fn text() -> impl Strategy<Value = String> {
        let part = select(vec![REFUSED, REPLY_UNSENDABLE, STOPPED, "why", "é"]);
        prop::collection::vec(part, 0..3).prop_map(|parts| parts.concat())
    }

    proptest! {
        #![proptest_config(crate::fixed())]

        #[test]
        fn a_request_error_survives_the_conversion(
            text in text(),
            size in 0..2 * MAX_REPLY,
            has_allowance: bool,
        ) {
            for error in [
                RequestError::NotLeader,
                RequestError::Busy,
                RequestError::OutOfSpace(size as u64),
                RequestError::Unavailable(text),
                RequestError::TooLarge(size),
                RequestError::InDoubt,
            ] {
                prop_assert_eq!(RouteError::decode(error.clone(), has_allowance).encode(), error);
            }
        }

        #[test]
        fn a_marked_error_keeps_its_meaning(text in text(), size in 0..=MAX_REPLY) {
            for error in [
                RouteError::Cut { needs: size as u64 },
                RouteError::ReplyTooLarge(MAX_REPLY + 1 + size),
                RouteError::Refused(text.clone()),
                RouteError::Stopped(text.clone()),
                RouteError::ReplyUnsendable(text),
            ] {
                prop_assert_eq!(RouteError::decode(error.clone().encode(), true), error);
            }
        }
    }
}
