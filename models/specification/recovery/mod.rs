//! The possibility properties: what a cluster can still do once faults end.
//!
//! A cluster that does nothing is safe. So these checks play fair schedules from a given state, and
//! require progress within a bound:
//!
//! - [`RECOVERABILITY`]: a new command is committed and applied, also while a minority stays down.
//! - [`TRANSFER_COMPLETES`]: a leadership transfer ends at the named server, without an election
//!   timeout.
//!
//! Each schedule begins with disks that finish their writes, and with the loss of all messages in
//! flight. So the result depends only on the states of the servers.
//!
//! # Reading order
//! `status`, `steps`, `schedule`, `recoverability`, `minorities`, `transfer`, `possibility`, then `cache`.

mod cache;
mod minorities;
mod possibility;
mod recoverability;
mod schedule;
mod status;
mod steps;
mod transfer;

#[doc(hidden)]
pub use cache::RecoveryCache;
pub use possibility::{Possibility, recover};
pub use recoverability::RECOVERABILITY;
pub use transfer::TRANSFER_COMPLETES;
