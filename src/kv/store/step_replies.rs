//! Collects the replies to the steps of a transaction, up to their maximum size.

use crate::request::{MAX_REPLY, StepReply};
use postcard::ser_flavors::Size;

/// The replies so far.
#[derive(Clone, Debug, Default)]
pub(super) struct StepReplies {
    pub(super) list: Vec<StepReply>,
    /// Their encoded size in bytes.
    size: usize,
}

impl StepReplies {
    /// Adds a reply, and returns whether all still fit.
    pub(super) fn push(&mut self, reply: StepReply) -> bool {
        self.size += postcard::serialize_with_flavor(&reply, Size::default()).unwrap_or(MAX_REPLY);
        self.list.push(reply);
        // The kind of the answer and the number of its replies need a few bytes.
        self.size <= MAX_REPLY - 8
    }
}
