//! Holds back the batches of entries that follow a dropped one.
//!
//! The follower would reject them, after they have occupied a slow link. Heartbeats still pass. The
//! follower rejects the next one, and the leader then repeats the entries.
//!
//! Any repetition closes the gap, even one that begins behind the first dropped entry. A snapshot
//! may have delivered that entry, and the leader then never sends it again.

use crate::message::MessageKind;
use quorate_core::{Index, Term};

/// The gap in the batches of one connection.
#[derive(Default)]
pub(crate) struct Gap {
    /// The term of the last batch, and the index before its first entry.
    last: Option<(Term, Index)>,
    /// Whether the follower would reject a batch that continues the last one.
    is_open: bool,
}

impl Gap {
    /// Notes the next packet, and whether the output has room. Returns whether to send the packet.
    pub(crate) fn admit(&mut self, kind: MessageKind, has_room: bool) -> bool {
        let MessageKind::Commands { term, previous } = kind else { return has_room };
        let last = self.last.replace((term, previous.index));

        match last.filter(|(last_term, _)| *last_term == term) {
            // A repetition is a probe. Dropping it opens no gap, because the leader continues only
            // after the follower has acknowledged some copy.
            Some((_, index)) if previous.index <= index => self.is_open = false,
            Some(_) => self.is_open |= !has_room,
            None => self.is_open = !has_room,
        }
        has_room && !self.is_open
    }
}

#[cfg(test)]
mod tests {
    use super::Gap;
    use crate::message::MessageKind;
    use quorate_core::{Index, LogPosition, Term};

    const ROOM: bool = true;
    const FULL: bool = false;

    fn batch(term: u64, after: u64) -> MessageKind {
        let previous = LogPosition { term: Term(1), index: Index(after) };
        MessageKind::Commands { term: Term(term), previous }
    }

    /// Returns the gap of an output that has dropped the entries after index 10.
    fn open_gap() -> Gap {
        let mut gap = Gap::default();
        assert!(gap.admit(batch(1, 0), ROOM));
        assert!(!gap.admit(batch(1, 10), FULL));
        gap
    }

    #[test]
    fn only_batches_wait_for_the_repetition() {
        let mut gap = open_gap();
        assert!(!gap.admit(batch(1, 20), ROOM));
        assert!(gap.admit(MessageKind::SignOfLife, ROOM));
        assert!(gap.admit(MessageKind::Other, ROOM));
        assert!(!gap.admit(batch(1, 30), ROOM));

        assert!(gap.admit(batch(1, 10), ROOM));
        assert!(gap.admit(batch(1, 20), ROOM));
    }

    #[test]
    fn a_repetition_behind_a_snapshot_closes_the_gap() {
        let mut gap = open_gap();
        assert!(!gap.admit(batch(1, 500), ROOM));
        assert!(gap.admit(batch(1, 500), ROOM));
        assert!(gap.admit(batch(1, 510), ROOM));
    }

    #[test]
    fn a_new_term_closes_the_gap() {
        assert!(open_gap().admit(batch(2, 20), ROOM));
    }

    #[test]
    fn a_dropped_copy_of_a_probe_opens_no_gap() {
        let mut gap = open_gap();
        assert!(gap.admit(batch(1, 10), ROOM));
        assert!(!gap.admit(batch(1, 10), FULL));
        assert!(gap.admit(batch(1, 20), ROOM));
    }
}
