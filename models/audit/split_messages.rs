//! Decides when the audit forgets a message that has arrived in parts.
//!
//! Such a message stays in flight for its other parts. No part marks its end: only the first part
//! of a probe is sent, a part may fit several messages, and one without commands may arrive again.
//! So the audit keeps the latest split messages of each connection, which bounds their memory.

use quorate_core::{Envelope, ServerId};
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// The number of split messages that stay in flight from one server to another. The parts of a
/// message are sent together, so far fewer messages can arrive between them.
pub(crate) const KEPT: usize = 1000;

/// The messages from one server to another of which a part has arrived, the newest first.
#[derive(Debug, Default)]
pub(crate) struct SplitMessages(FxHashMap<(ServerId, ServerId), VecDeque<Envelope<()>>>);

impl SplitMessages {
    /// Notes that a part of a message has arrived. Returns a message that is no longer in flight.
    pub(crate) fn note(&mut self, whole: &Envelope<()>) -> Option<Envelope<()>> {
        let latest = self.0.entry((whole.from, whole.to)).or_default();
        latest.retain(|known| known != whole);
        latest.push_front(whole.clone());
        if latest.len() > KEPT { latest.pop_back() } else { None }
    }
}
