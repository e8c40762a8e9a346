//! Exhaustive checks of the protocol core, and random simulations of it.
//!
//! - [`check()`] explores every state of a cluster within [`Bounds`]. Begin with the chapter in
//!   `models/checker/check/mod.rs`.
//! - [`check_with`] also checks properties of your own.
//! - [`check_covering`] has the same verdict, and explores only states that no other one covers.
//! - [`fast`] is the representation of states that makes large bounds possible.
//! - [`NAMED`] lists the named models, each with its purpose and its recorded number of states.
//! - [`simulation`] runs larger clusters with random actions.
//! - [`inductive`] takes one step from states that no run may reach.
//! - [`without_leader`] shows what a leader adds to majority quorums.

mod check;
mod deprecated;
pub mod fast;
mod hashing;
pub mod inductive;
mod named;
pub mod simulation;
pub mod without_leader;

pub use check::*;
pub use deprecated::*;
pub use named::{NAMED, Named, count_line, covering_line, find, sets_line};
pub use quorate_specification::ASSERTIONS;

pub use quorate_search::{Checkpoint, CheckpointError, on_disk};

use quorate_search::Fingerprint;
use quorate_specification::FORMULAS;

/// The number of bits by which a search distinguishes states.
pub const FINGERPRINT_BITS: u32 = Fingerprint::BITS;

/// Whether this crate is compiled with optimisation. Without it, a search takes many times as long.
#[doc(hidden)]
pub const IS_OPTIMISED: bool = !cfg!(unoptimised);

/// Returns the name of every property that a search can report. If one step violates several
/// properties, the first of them is reported.
pub fn property_names() -> impl Iterator<Item = &'static str> {
    quorate_specification::property_names().chain([FORMULAS])
}
