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

mod access;
mod bytes;
mod client_command;
mod command;
pub mod commands;
mod connection_commands;
mod connection_state;
mod encoded;
mod expiry_commands;
mod info;
mod limits;
mod log;
pub mod member_commands;
mod parse;
mod pattern;
mod reply;
mod request;
pub mod resp;
mod script_command;
pub mod scripts;
mod session_commands;
mod set_command;
mod store;
mod subcommands;
mod thresholds;
mod transaction_state;
mod transactions;
mod usage;
pub mod versions;
mod watch_state;

pub use access::{Access, Right};
pub use bytes::Bytes;
pub use command::{Command, Condition, Deadline, DeadlineCondition, Expiry, MemberCommand, Query};
pub use connection_state::{ConnectionState, Connections, Follower, Host, Info};
pub use limits::Limits;
pub use parse::Parsed;
pub use reply::{Failure, Reply};
pub use request::Stamp;
pub use request::{Extension, Transaction};
pub use store::Execution;
pub use store::Store;
pub use thresholds::Thresholds;
pub use usage::{ClientTimes, Usage};
pub use watch_state::Watched;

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
