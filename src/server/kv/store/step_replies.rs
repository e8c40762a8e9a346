//! Collects the replies to the steps of a transaction, up to their maximum size.

use crate::Reply;
use crate::log::encoded::ListWriter;
use crate::log::extension::{MAX_STORE_REPLY, StepReply};
use postcard::ser_flavors::Size;

/// The replies so far.
#[derive(Clone, Debug, Default)]
pub(super) struct StepReplies(ListWriter<StepReply>);

impl StepReplies {
    /// Adds a reply if it fits, and returns whether it does.
    pub(super) fn push(&mut self, reply: &StepReply) -> bool {
        // An MGET can name a large value many times, so its reply is measured before it is copied.
        let size =
            postcard::serialize_with_flavor(reply, Size::default()).unwrap_or(MAX_STORE_REPLY);
        // The kind of the answer and the number of its replies need a few bytes.
        let fits = self.0.size() + size <= MAX_STORE_REPLY - 8;
        if fits {
            self.0.push(reply);
        }
        fits
    }

    /// Returns the reply to the whole transaction.
    pub(super) fn into_reply(self) -> Reply {
        Reply::executed(self.0)
    }
}
