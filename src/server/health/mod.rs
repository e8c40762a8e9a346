//! Judges whether a server is ready, and lists its problems.
//!
//! # Reading order
//! 1. `verdict`: the conditions, in an operator's words.
//! 2. `watchdog`: the thread that notices a hung driver. `catch_up`: the lag of a follower.
//! 3. `store_gauges`: reads the store even if the driver hangs.
//! 4. `next_start`: whether the server would serve again after a restart.

mod catch_up;
mod next_start;
mod store_gauges;
mod verdict;
mod watchdog;

pub use next_start::{NextStart, Rehearsal};
pub(crate) use store_gauges::StoreGauges;
pub use verdict::Health;
pub(crate) use verdict::liveness;
pub(crate) use watchdog::{Findings, Watchdog};
