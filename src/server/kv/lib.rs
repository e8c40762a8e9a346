//! A key-value store as a replicated state machine, and the Redis commands that it understands.
//!
//! The protocol replicates commands without interpreting them. This crate gives them a meaning: a
//! map from keys to values, both arbitrary bytes. All functions are pure.
//!
//! This crate is a part of `quorate serve`, so its items are documented only in the source.
//!
//! # Reading order
//! 1. `Command`, `Query` and `Reply`: the requests to the store and its replies.
//!    `Extension`: transactions and further commands, which `log` encodes inside them.
//! 2. `Store`: their effects.
//! 3. `resp`: the Redis wire protocol.
//! 4. `commands`: the client commands. `member_commands`: membership changes and leadership
//!    transfers. `ConnectionState`: the state of one connection. `Access`: its rights.
//! 5. `scripts`: the commands for Lua scripts, and the private copy of the keys on which a script
//!    runs. The interpreter is in `quorate-server`.
//!
//! # Limitations
//! - All values are strings.

#![cfg_attr(doc, doc(hidden))]

pub mod commands;
mod connection;
mod log;
mod parsed;
pub mod resp;
pub mod scripts;
mod store;

pub use connection::access::{Access, Right};
pub use connection::state::{ConnectionState, Connections, Follower, Host, Info};
pub use connection::usage::{ClientTimes, Usage};
pub use connection::watch::Watched;
pub use log::bytes::Bytes;
pub use log::command::{
    Command, Condition, Deadline, DeadlineCondition, Expiry, MemberCommand, Query,
};
pub use log::extension::{Extension, Stamp, Transaction};
pub use log::reply::{Failure, Reply};
pub use log::versions;
pub use parsed::Parsed;
pub use parsed::limits::Limits;
pub use store::{Execution, Store, Thresholds};

/// The configuration for property tests, which generates the same cases in every run.
#[cfg(test)]
fn fixed() -> proptest::test_runner::Config {
    proptest::test_runner::Config {
        cases: 1000,
        rng_seed: proptest::test_runner::RngSeed::Fixed(0x9e37_79b9_7f4a_7c15),
        failure_persistence: None,
        ..proptest::test_runner::Config::default()
    }
}
