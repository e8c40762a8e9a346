//! The policy for taking snapshots in a check or simulation.

use crate::{Action, Server};
use quorate_core::Index;

/// When servers take snapshots. Each snapshot ends with the last applied entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Snapshots {
    /// Never.
    Never,
    /// As soon as entries are applied, before any other action.
    Immediate,
    /// At any moment.
    AnyTime,
}

impl Snapshots {
    /// All choices.
    pub const ALL: [Snapshots; 3] = [Snapshots::Never, Snapshots::Immediate, Snapshots::AnyTime];

    /// Returns the name of this choice.
    pub const fn name(self) -> &'static str {
        match self {
            Snapshots::Never => "never",
            Snapshots::Immediate => "at-once",
            Snapshots::AnyTime => "any-time",
        }
    }
}

impl Server {
    /// Returns the last entry of a new snapshot, if the log has applied entries.
    pub fn next_snapshot(&self) -> Option<Index> {
        let last_applied = self.state.last_applied;
        (last_applied > self.state.log.snapshot().last.index).then_some(last_applied)
    }

    /// Returns the snapshot that must come before any other action, if snapshots are immediate and
    /// the log has applied entries.
    pub(crate) fn due_snapshot(&self, snapshots: Snapshots) -> Option<Action> {
        if snapshots != Snapshots::Immediate {
            return None;
        }
        Some(Action::Compact { server: self.state.id, index: self.next_snapshot()? })
    }
}
