//! Writes periodic checkpoints of a running search.

use crate::model::protocol_model::ProtocolModel;
use quorate_search::Exploration;
use std::io::ErrorKind;
use std::time::{Duration, Instant};

/// The time until the first checkpoint.
const FIRST: Duration = Duration::from_millis(250);

/// The least time between two checkpoints.
const INTERVAL: Duration = Duration::from_secs(5);

/// The least share of the time between two checkpoints that belongs to the search.
const SHARE: u32 = 50;

/// Decides when to make the next checkpoint.
pub(super) struct Saver {
    next: Instant,
    /// The reason why there are no more checkpoints.
    pub(super) failed: Option<ErrorKind>,
}

impl Saver {
    pub(super) fn new() -> Saver {
        Saver { next: Instant::now() + FIRST, failed: None }
    }

    /// Returns whether it is time for the next checkpoint.
    pub(super) fn is_due(&self) -> bool {
        Instant::now() >= self.next
    }

    /// Makes a checkpoint. After an error, the search continues without checkpoints.
    pub(super) fn save(
        &mut self,
        search: &Exploration<impl ProtocolModel>,
        on_pause: impl FnOnce(),
    ) {
        if self.failed.is_none() {
            let begun = Instant::now();
            self.failed = search.save(on_pause).err().map(|error| error.kind());
            self.next = Instant::now() + INTERVAL.max(SHARE * begun.elapsed());
        }
    }
}
