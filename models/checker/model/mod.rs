//! The plain model of a cluster, and what the fast model shares with it.
//!
//! Begin with `bounds`, `plain` and `atomic_step`. `recoveries` tests liveness, and `symmetry` tests
//! that the names of servers do not matter.

pub(crate) mod additions;
pub(crate) mod atomic_step;
mod bounds;
mod bounds_in_words;
pub(crate) mod counters;
mod plain;
pub(crate) mod protocol_model;
pub(crate) mod recoveries;
pub(crate) mod start_hook;
mod status;
mod stopper;
pub(crate) mod symmetry;

pub use additions::SELECTION_IS_CHECKED;
pub use bounds::{ANY, BOUNDS, Bound, Bounds, Domain, Mode, OutOfDomain};
pub use plain::{BudgetUse, PlainModel, PlainState};
pub use status::{Counts, SearchStatus};
pub use stopper::{StopReason, Stopper};
pub use symmetry::SYMMETRY;
