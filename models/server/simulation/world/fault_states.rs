//! The state of the faults that concern more than one machine.

use crate::plan::Fault;
use quorate_core::{Index, Term};
use quorate_wal::testing::SimulatedFiles;

/// The port from which the second process of a server connects.
pub(crate) const COPY_PORT: u16 = 50_001;

/// A disk that goes back in time. There is at most one.
pub(crate) struct Rollback {
    pub(crate) machine: usize,
    /// The copy of the disk, until the server restarts on it.
    pub(crate) copy: Option<SimulatedFiles>,
    pub(crate) restart: Option<RolledBack>,
}

/// A follower that has restarted on an old copy of its disk, and its leader at that time.
#[derive(Clone, Copy)]
pub(crate) struct RolledBack {
    pub(crate) follower: usize,
    pub(crate) leader: usize,
    pub(crate) term: Term,
    /// The last entry that the follower has acknowledged to the leader.
    pub(crate) acknowledged: Index,
}

/// A link that carries no bytes from its first machine to its second.
pub(crate) struct Cut {
    pub(crate) fault: Fault,
    pub(crate) ends: [usize; 2],
    pub(crate) is_two_way: bool,
}
