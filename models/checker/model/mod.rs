//! The plain model of a cluster, and what the fast model shares with it.
//!
//! Begin with `plain`, which is the stateright model. `bounds` and `budget_use` make it finite, and
//! `atomic_step` performs its steps. `assumptions` says what the reductions rely on, and `symmetry`
//! is the thorough test of one of them. `recoveries` tests liveness. `periods` and `timed` add the
//! order of timers. `explanation` finds the property that a path violates. `term_bound`
//! keeps the bound on terms from hiding the runs of a core that skips terms. `initial_state` lets a
//! search begin at the end of a scenario. `mode` says which bounds the fast model supports.
//! `walks` are random runs of the plain model.

pub(crate) mod additions;
pub(crate) mod assumptions;
pub(crate) mod atomic_step;
mod bounds;
mod bounds_in_words;
pub(crate) mod budget_use;
pub(crate) mod counters;
pub(crate) mod explanation;
mod initial_state;
mod mode;
pub(crate) mod periods;
mod plain;
pub(crate) mod protocol_model;
pub(crate) mod recoveries;
pub(crate) mod start_hook;
mod status;
mod stopper;
pub(crate) mod symmetry;
pub(crate) mod term_bound;
pub(crate) mod timed;
mod walks;
mod witnesses;

pub use additions::SELECTION_IS_CHECKED;
pub use assumptions::{Assumption, Contradiction};
pub use atomic_step::why_endless;
pub use bounds::{ANY, BOUNDS, Bound, Bounds, Domain, OutOfDomain};
pub use budget_use::BudgetUse;
pub use initial_state::{ADDED_BY_SEARCH, InitialState};
pub use mode::Mode;
pub(crate) use mode::{FAST_BUDGETS, MAX_FAST_REQUESTS};
pub use plain::{PlainModel, PlainState};
pub use status::{Counts, SearchStatus};
pub use stopper::{StopReason, Stopper};
pub use symmetry::SYMMETRY;
pub use term_bound::SeenTerms;
pub use walks::walk;
pub use witnesses::Witness;
