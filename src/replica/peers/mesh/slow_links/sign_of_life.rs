//! Turns the bytes of long transfers into signs of life.
//!
//! A large entry takes seconds on a slow link, and the heartbeats behind it take as long. The
//! follower would start an election. Its leader would get no acknowledgements, and step down
//! (CheckQuorum). A large forwarded write holds up acknowledgements in the same way.
//!
//! So while such bytes arrive, the receiver delivers the last heartbeat or acknowledgement of the
//! connection again. The protocol allows duplicates, because each message states a fact. A follower
//! answers each copy, so its leader hears from it too.
//! The copy of a heartbeat begins at index 0, so that no follower rejects it.
//!
//! Only reads that end in the middle of a frame count. Keepalives and short replies prove nothing,
//! because a server whose driver hangs still sends them.

use crate::message::MessageKind;
use std::time::{Duration, Instant};

/// The time between two copies. It is well below any usual election timeout.
const INTERVAL: Duration = Duration::from_millis(20);

/// The last sign of life on one inbound connection.
#[derive(Default)]
pub(crate) struct SignOfLife {
    /// The payload of its frame, or nothing.
    payload: Vec<u8>,
    /// The time since which all reads have ended in the middle of a frame, and neither entries
    /// nor a sign of life have been delivered.
    waiting_since: Option<Instant>,
}

impl SignOfLife {
    /// Records a packet that has arrived with this payload.
    pub(crate) fn note(&mut self, kind: MessageKind, payload: &[u8]) {
        match kind {
            MessageKind::SignOfLife => payload.clone_into(&mut self.payload),
            MessageKind::Commands { .. } => {}
            // The sender may have another role now.
            MessageKind::Election => self.payload.clear(),
            MessageKind::Other => return,
        }
        self.waiting_since = None;
    }

    /// Returns the payload to deliver again after a read, if one is due.
    pub(crate) fn due(&mut self, is_mid_frame: bool, now: Instant) -> Option<&[u8]> {
        if !is_mid_frame || self.payload.is_empty() {
            self.waiting_since = None;
            return None;
        }
        let since = self.waiting_since.get_or_insert(now);
        if now.saturating_duration_since(*since) < INTERVAL {
            return None;
        }
        *since = now;
        Some(&self.payload)
    }
}

#[test]
fn only_a_backlog_repeats_the_last_sign() {
    let start = Instant::now();
    let at = |intervals| start + INTERVAL * intervals;
    let mut sign = SignOfLife::default();
    sign.note(MessageKind::SignOfLife, b"heartbeat");
    // Whole frames arrive, such as keepalives.
    assert!((0..3).all(|time| sign.due(false, at(time)).is_none()));
    assert_eq!(sign.due(true, at(3)), None);
    // Heartbeats also wait behind many short replies.
    sign.note(MessageKind::Other, b"results");
    assert_eq!(sign.due(true, at(4)), Some(&b"heartbeat"[..]));
    assert_eq!(sign.due(true, at(4) + INTERVAL / 2), None);
    sign.note(MessageKind::Election, b"request for a pre-vote");
    assert!((5..8).all(|time| sign.due(true, at(time)).is_none()));
}
