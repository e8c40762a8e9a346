//! What a run remembers about the faults that have a check of their own.

use crate::plan::Fault;
use quorate_core::{Index, Term};
use quorate_wal::testing::SimulatedFiles;

/// A disk that goes back in time. There is at most one.
pub(crate) struct Rollback {
    pub(crate) machine: usize,
    /// The copy of the disk, until the server restarts on it.
    pub(crate) copy: Option<SimulatedFiles>,
    /// The leader at that restart.
    pub(crate) leader: Option<Leader>,
}

/// The leader that must notice a [`Rollback`].
#[derive(Clone, Copy)]
pub(crate) struct Leader {
    pub(crate) machine: usize,
    pub(crate) term: Term,
    /// The last entry that the follower has acknowledged to it.
    pub(crate) acknowledged: Index,
}

/// A period with slow links.
pub(crate) struct SlowLinks {
    pub(crate) fault: Fault,
    /// The term, and the number of changes that the operator has begun, if nothing else can cause
    /// an election at the beginning.
    pub(crate) calm: Option<(Term, usize)>,
}
