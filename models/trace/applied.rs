//! Compares which indices the servers apply.
//!
//! Many implementations hand no-ops and configurations to no state machine, so a gap alone is no
//! fault. But if one server applies an index that another one skips, their states can differ.

use crate::refusal::{Broken, NO_ENTRY_IS_SKIPPED};
use quorate_core::{Index, ServerId};

/// What the first server that has passed an index has done with it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    AppliedBy(ServerId),
    SkippedBy(ServerId),
}

/// The fates of the committed indices.
#[derive(Clone)]
pub(crate) struct Fates {
    /// The last entry of the header. A state machine may begin with or without these entries.
    initial: Index,
    /// By index.
    known: Vec<Option<Fate>>,
}

impl Fates {
    pub(crate) fn new(initial: Index) -> Fates {
        Fates { initial, known: Vec::new() }
    }

    /// Notes that a server applies a committed index, and has skipped those between `after` and it.
    pub(crate) fn note(
        &mut self,
        server: ServerId,
        after: Index,
        index: Index,
    ) -> Result<(), Broken> {
        let last = index.0 as usize;
        self.known.resize(self.known.len().max(last + 1), None);

        let first = after.max(self.initial).0.saturating_add(1) as usize;
        for (at, known) in self.known[..=last].iter_mut().enumerate().skip(first) {
            let own = if at == last { Fate::AppliedBy(server) } else { Fate::SkippedBy(server) };
            let why = match (own, *known.get_or_insert(own)) {
                (Fate::SkippedBy(_), Fate::AppliedBy(other)) => {
                    format!("it has skipped index {at}, which {other} has applied")
                }
                (Fate::AppliedBy(_), Fate::SkippedBy(other)) => {
                    format!("{other} has skipped that index")
                }
                _ => continue,
            };
            return Err(Broken::finally(NO_ENTRY_IS_SKIPPED, why));
        }
        Ok(())
    }
}
