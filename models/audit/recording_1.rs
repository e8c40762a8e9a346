//! Replays stored recordings of format 1, which begin with `QUORREC1`.
//!
//! The core that wrote them had another rule for votes, so their inputs are translated.

use quorate_core::{Input, LogPosition, Message, State};

/// The version of a recording file. All versions have the same encoding.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Version {
    /// A learner refuses a candidate with an older log, and never stands itself.
    First,
    Current,
}

/// The first bytes of a file of [`Version::First`].
pub(crate) const FIRST_MAGIC: [u8; 8] = *b"QUORREC1";

impl Version {
    /// Returns an input that has the effect which `input` had on the recorded server.
    pub(crate) fn translate<C>(self, state: &State<C>, mut input: Input<C>) -> Input<C> {
        if self == Version::First
            && let Input::Receive(envelope) = &mut input
            && let Message::RequestPreVote { last, .. } | Message::RequestVote { last, .. } =
                &mut envelope.message
            && *last < state.log.last_position()
        {
            // An empty log is refused like any older one, but cannot hold a learner's promotion.
            *last = LogPosition::default();
        }
        input
    }
}
