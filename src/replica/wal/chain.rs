//! Decides which batches belong to the log, and tells a torn write from corruption.
//!
//! Batch n is written only after the sync of batch n-1 has returned, so a crash can damage only the
//! last batch. Recovery follows from this:
//!
//! - A batch counts if it has the next number and begins where the previous batch ends, or at the
//!   beginning of the next segment if that batch closes its segment.
//! - The header of the next batch proves that the batches before it were durable. It can belong to
//!   a torn batch, or to a *seal*: an empty batch that the next one overwrites. Both have the same
//!   number and place.
//! - Any later header is evidence of a batch that was durable, perhaps acknowledged, and is damaged
//!   now. Such a log is refused, because opening it would lose that batch.
//!
//! Overwriting the seal loses no proof. A disk writes a sector as a whole, and the header of a
//! batch lies in its first sector. So this sector contains either the seal or the header of the
//! next batch, and each of them proves the batches before. These are the states after a crash:
//!
//! - The write is lost. The seal is intact, and nothing follows it.
//! - A batch of several sectors has lost its first one. The seal is intact, and recovery trims the
//!   rest of the batch after it.
//! - Such a batch has lost another sector. Its header is intact, but its content is not, so the
//!   batch is torn.
//! - A closing batch is one sector, which a full segment always has left. If it is lost, the next
//!   segment is still empty, and recovery removes it.
//!
//! Many disks have physical sectors of 4,096 bytes. The operating system writes whole blocks,
//! usually of this size, and so rewrites the earlier batches in them. A crash keeps the old block
//! or the new one, so it leads to one of the same states.
//!
//! A lone small write takes 512 bytes. If batches shared no physical sector, it would take 4,096.

use crate::format::{BatchKind, FIRST, Place, SECTOR};
use crate::scan::{ScannedBatch, is_blank_from};

/// The number of the first batch in a log whose first segments are gone.
const UNKNOWN: u64 = 0;

/// The chain of batches that count, as far as it is known.
#[derive(Debug)]
pub(crate) struct Chain {
    /// The number of the next batch, or [`UNKNOWN`].
    next: u64,
    /// Where the next batch begins.
    end: Place,
    /// The role of the batch found there, if it does not count.
    last: Option<Link>,
}

/// The role of a batch in the chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Link {
    /// The next batch: its content counts.
    Next,
    /// The seal of the last batch.
    Seal,
    /// The next batch, damaged. Torn, unless a later one is found.
    Torn,
}

/// A later batch was found behind a damaged one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Damage {
    /// Where the damage is.
    pub(crate) at: Place,
    /// The fault.
    pub(crate) found: String,
    /// The expected content.
    pub(crate) expected: String,
}

impl Chain {
    /// Creates an empty chain that begins with the first remaining segment.
    pub(crate) fn new(segment: u64) -> Chain {
        let next = if segment == 1 { 1 } else { UNKNOWN };
        Chain { next, end: Place { segment, offset: FIRST }, last: None }
    }

    /// Returns the number of the next batch.
    pub(crate) fn next(&self) -> u64 {
        self.next
    }

    /// Returns where the next batch begins.
    pub(crate) fn end(&self) -> Place {
        self.end
    }

    /// Returns whether damage to the last batch would be noticed.
    pub(crate) fn is_sealed(&self) -> bool {
        self.last.is_some() || self.end.offset == FIRST
    }

    /// Returns whether the log has a beginning. Its first sector always contains a header.
    pub(crate) fn has_begun(&self) -> bool {
        self.next > 1 || self.last.is_some()
    }

    /// Adds the next batch of a scan, and returns its role.
    pub(crate) fn add(&mut self, found: &ScannedBatch<'_>) -> Result<Link, Damage> {
        let ScannedBatch { place, header, is_intact, .. } = *found;
        if self.next == UNKNOWN && place == self.end {
            self.next = header.number;
        }
        if header.number != self.next || place != self.end || self.last.is_some() {
            return Err(self.damage(found));
        }

        self.end = match (is_intact, header.kind) {
            (false, _) => return Ok(*self.last.insert(Link::Torn)),
            (true, BatchKind::Seal) => return Ok(*self.last.insert(Link::Seal)),
            (true, BatchKind::Records) => Place { offset: found.end(), ..place },
            (true, BatchKind::Closing) => Place { segment: place.segment + 1, offset: FIRST },
        };
        self.next += 1;
        Ok(Link::Next)
    }

    /// Returns whether a scanned segment contains parts of a torn write.
    pub(crate) fn is_torn_in(&self, segment: u64, bytes: &[u8]) -> bool {
        let Place { segment: current, offset } = self.end;
        let seal = if self.last == Some(Link::Seal) { SECTOR } else { 0 };
        let behind = if segment == current { offset + seal } else { FIRST };
        segment >= current && !is_blank_from(bytes, behind)
    }

    /// Returns the damage that is proven by a batch at an unexpected place.
    fn damage(&self, found: &ScannedBatch<'_>) -> Damage {
        let number = found.header.number;
        let place = found.place;
        Damage {
            at: self.end,
            found: format!(
                "no sound batch, but batch {number} follows at offset {} of segment {}",
                place.offset, place.segment
            ),
            expected: format!(
                "batch {}, which was durable before any later one was written",
                self.next
            ),
        }
    }
}
