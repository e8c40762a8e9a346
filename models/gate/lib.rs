//! The gate: judges whether an edit of the protocol core can harm a client, or leave a cluster
//! stuck.
//!
//! An optimisation usually fails only together with one or two other features of Raft, and its
//! author does not know which. A model with all features is too large to search. So the gate
//! searches many small models, one for each pair of features, and simulates larger clusters.
//!
//! [`Gate`] runs these checks on the core that it is compiled with, and returns a [`Judgement`]. It
//! prints nothing. The gate can refute an edit, but its bounds are small, so a pass is no proof.
//!
//! # Reading order
//! `features`, `models` and `liveness` (what the gate tries), `left_out`, `checks` (one search,
//! simulation or inductive check), `plan` (their order), `schedule` (the threads), `own_rules`, `duty`
//! and `judgement` (the rule for the verdict), then `run`.

#[doc(hidden)]
pub mod checks;
mod duty;
mod events;
mod features;
mod gate;
mod judgement;
mod left_out;
mod liveness;
mod models;
mod own_rules;
mod plan;
mod record;
mod run;
mod schedule;
#[cfg(test)]
mod testing;

pub use checks::{Absence, Activity, Ending, Finding, NotRun, Outcome};
pub use duty::{Duty, Gap};
pub use events::{Event, GateProgress};
pub use gate::Gate;
pub use judgement::{GateVerdict, Judgement, WeakerGate};
pub use left_out::LeftOut;
pub use own_rules::OwnRules;
pub use plan::Phase;
pub use record::Record;
#[doc(hidden)]
pub use schedule::searches_at_once;
