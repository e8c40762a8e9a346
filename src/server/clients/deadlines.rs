//! Tracks the deadlines of the connections on one thread.
//!
//! Most requests complete long before their deadline. So a deadline that moves to a later time adds
//! no entry here: when the earlier one is due, the connection reports its new deadline. A busy
//! connection has one entry per timeout, and an idle one has none.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Instant;

/// The times at which connections need a visit even without an event.
#[derive(Default)]
pub(crate) struct Deadlines {
    entries: BinaryHeap<Reverse<(Instant, usize)>>,
    /// The earliest entry of each connection.
    earliest: Vec<Option<Instant>>,
}

impl Deadlines {
    /// Asks for a visit to the connection in this slot, at this time or earlier.
    pub(crate) fn add(&mut self, slot: usize, at: Instant) {
        if self.earliest.len() <= slot {
            self.earliest.resize(slot + 1, None);
        }
        let earliest = &mut self.earliest[slot];
        if earliest.is_none_or(|earliest| at < earliest) {
            *earliest = Some(at);
            self.entries.push(Reverse((at, slot)));
        }
    }

    /// Returns the next deadline.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.entries.peek().map(|Reverse((at, _))| *at)
    }

    /// Removes a deadline that has passed, and returns its slot.
    pub(crate) fn pop_due(&mut self, now: Instant) -> Option<usize> {
        while let Some(Reverse((at, slot))) = self.entries.peek().copied()
            && at <= now
        {
            self.entries.pop();
            let earliest = &mut self.earliest[slot];
            if *earliest == Some(at) {
                *earliest = None;
                return Some(slot);
            }
            // An earlier deadline was added after this one, and has passed before.
        }
        None
    }
}

#[test]
fn each_connection_is_due_once() {
    use std::time::Duration;
    let start = Instant::now();
    let at = |seconds| start + Duration::from_secs(seconds);
    let mut deadlines = Deadlines::default();
    assert_eq!((deadlines.next(), deadlines.pop_due(at(9))), (None, None));
    deadlines.add(3, at(5));
    deadlines.add(1, at(4));
    // The connection will add this one again when it is due at 5.
    deadlines.add(3, at(7));
    assert_eq!((deadlines.next(), deadlines.pop_due(at(3))), (Some(at(4)), None));
    deadlines.add(3, at(2));
    assert_eq!(deadlines.pop_due(at(3)), Some(3));
    assert_eq!(deadlines.pop_due(at(3)), None);
    deadlines.add(3, at(6));
    assert_eq!([deadlines.pop_due(at(9)), deadlines.pop_due(at(9))], [Some(1), Some(3)]);
    assert_eq!((deadlines.pop_due(at(9)), deadlines.next()), (None, None));
}
