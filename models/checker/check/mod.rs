//! The exhaustive check of the protocol core.
//!
//! # What a check does
//! A check takes [`Bounds`] and explores *every* order of events within them: messages that arrive,
//! timers that expire, disk writes that finish, and crashes. It runs the same core as a real
//! cluster, and tests the properties of the specification in every state and on every step.
//!
//! # Models and search engines
//! A model is a [`stateright::Model`], with states, actions and properties. There are two:
//! [`PlainModel`], whose states are whole clusters, and [`FastModel`](crate::fast::FastModel),
//! which reaches the same verdicts with fewer states. [`quorate_search`] searches either of them:
//! depth first, in little memory, or breadth first, for short counterexamples. Both orders find
//! equal numbers of states. Tests compare them with stateright's own engine. [`check_on_disk`]
//! searches breadth first on one or several machines, when the states do not fit in memory.
//! [`check_covering`] reaches the same verdicts from far fewer states: it leaves out each state that
//! only has fewer messages or smaller budgets than another one.
//!
//! # Properties of your own
//! [`check_with`], [`check_on_disk_with`] and [`check_covering_with`] also check
//! [`Properties`](quorate_specification::custom::Properties). A reduction that could hide their
//! violation is switched off.
//!
//! # The verdict
//! The check computes the [`Verdict`] itself, because an engine also ends when it was stopped. A
//! search is complete if no thread of it panicked and no state was left without successors because
//! of a stop ([`SearchStatus::is_cut`]). A complete search must also reach the required goals, or
//! its properties could hold vacuously, and find the recorded number of states.
//!
//! # Reading order
//! - `bounds`, `options` and `report`: the input and the output
//! - `plain` and `atomic_step`: the simplest model
//! - `search` and `covering`: the run, its limits and its verdict
//! - `recoveries` and `symmetry`: the tests of liveness and of the symmetry reduction
//! - `counterexample` and `coverage`: what a user reads afterwards.

pub(crate) mod atomic_step;
mod bounds;
mod bounds_in_words;
mod control_group;
mod counterexample;
pub(crate) mod counters;
mod coverage;
mod covering;
mod limits;
mod options;
mod plain;
pub(crate) mod protocol_model;
pub(crate) mod recoveries;
mod report;
mod saving;
mod search;
pub(crate) mod selection;
mod status;
pub(crate) mod symmetry;

pub use bounds::{ANY, BOUNDS, Bound, Bounds, Domain, OutOfDomain};
pub use counterexample::{Counterexample, Step};
pub use coverage::{Coverage, EXPLAINED, Item, Kind};
pub use covering::{
    CoveringCounts, CoveringError, CoveringPhase, CoveringProgress, CoveringReport, check_covering,
    check_covering_with, why_not_covering, why_not_covering_with,
};
pub use limits::{Limits, StopReason, Stopper, memory_available, memory_peak};
pub use options::{Mode, Options, Search};
pub use plain::{BudgetUse, PlainModel, PlainState};
pub use report::{Counts, Progress, Report, Verdict};
pub use search::{check, check_on_disk, check_on_disk_with, check_with};
pub use selection::{SAME_PROPERTIES, SELECTION_IS_CHECKED};
pub use status::SearchStatus;
pub use symmetry::SYMMETRY;
