//! A key-value store as a replicated state machine, and the Redis commands that it understands.
//!
//! The protocol replicates commands without interpreting them. This crate gives them a meaning: a
//! map from keys to values, both arbitrary bytes. All functions are pure.
//!
//! This crate is a part of `quorate serve`, so its items are documented only in the source.
//!
//! # Modules
//! Each module imports only those above it.
//!
//! | module | content |
//! |---|---|
//! | `resp` | RESP, the Redis wire protocol |
//! | `log` | `Command`, `Query` and `Reply`, and their encoding in logs and between servers |
//! | `store` | `Store`: the effect of each command, and snapshots |
//! | `parsed` | `Parsed`: a client's request after parsing |
//! | `connection` | `ConnectionState`: the login, the open transaction and the watched keys of a client |
//! | `commands` | the table of Redis commands, and their parsers |
//! | `scripts` | the private copy of the keys on which a Lua script runs |
//!
//! A write takes this path: `resp::Requests` reads it from the client's bytes, and
//! `commands::parse` turns it into a `Command`. Once the server has replicated that command,
//! `Store::apply` returns a `Reply`, and `Reply::write` encodes it for the client.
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
pub use connection::host::{Connections, Follower, Host, Info};
pub use connection::state::ConnectionState;
pub use connection::usage::{ClientTimes, Usage};
pub use log::bytes::Bytes;
pub use log::command::{Command, Condition, Deadline, DeadlineCondition, Expiry, Query};
pub use log::extension::{Extension, Stamp, Transaction};
pub use log::reply::{Failure, Reply};
pub use log::versions;
pub use parsed::Parsed;
pub use parsed::limits::Limits;
pub use parsed::member::MemberCommand;
pub use store::watched::Watched;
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
