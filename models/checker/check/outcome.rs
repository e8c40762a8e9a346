//! What a [`ModelCheck`](crate::ModelCheck) tells its caller, whichever engine runs.

use crate::{CoveringCounts, CoveringError, CoveringPhase, Engine, Progress, Report, Verdict};
use core::fmt;
use quorate_search::on_disk;

/// The progress of a running check.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CheckProgress {
    /// The states, the time and the memory so far.
    pub search: Progress,
    /// The running phase of a covering search.
    pub phase: Option<CoveringPhase>,
    /// The counts of a covering search, after its breadth-first beginning.
    pub covering: Option<CoveringCounts>,
}

/// The result of a check.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CheckOutcome {
    /// The engine that ran: never `Default` or `Fastest`.
    pub engine: Engine,
    /// The verdict, the states and the reached goals.
    pub report: Report,
    /// The length of the longest path, in actions. The covering search has none.
    pub depth: Option<u64>,
    /// The distinct sets of server states, up to the names of servers. They are not counted in plain
    /// mode, in several processes, after resuming, or without recovery in a search of all states.
    pub server_sets: Option<u64>,
    /// The phase of a covering search that gave the verdict.
    pub phase: Option<CoveringPhase>,
    /// The counts of a covering search, unless its breadth-first beginning gave the verdict.
    pub covering: Option<CoveringCounts>,
    /// The found number of sets of servers, if it is the count that has changed.
    pub changed_sets: Option<u64>,
}

impl CheckOutcome {
    /// Fails a complete search that has not found the recorded sets of servers. All engines share
    /// that record, so it compares them on models of any size.
    pub(super) fn compare_sets(&mut self, recorded: Option<u64>) {
        if let (Verdict::Exhausted, Some(recorded)) = (&self.report.verdict, recorded)
            && self.server_sets.is_some_and(|sets| sets != recorded)
        {
            self.report.verdict = Verdict::CountChanged(recorded);
            self.changed_sets = self.server_sets;
        }
    }
}

/// The reason why a check has no verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum CheckError {
    /// The covering search cannot do this check.
    Covering(CoveringError),
    /// A folder cannot be used, a process is lost, or a thread of a search on disk has panicked.
    OnDisk(on_disk::Error),
    /// The engine is [`Engine::OnDisk`], but the check has no folder.
    NoStorage,
}

impl fmt::Display for CheckError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CheckError::Covering(error) => write!(f, "{error}"),
            CheckError::OnDisk(error) => write!(f, "{error}"),
            CheckError::NoStorage => {
                write!(f, "the search has no folder; call ModelCheck::on_disk")
            }
        }
    }
}

impl core::error::Error for CheckError {}
