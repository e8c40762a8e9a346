//! The integration tests of this package, in one program to save compile time.

mod admission;
mod clients;
mod common;
mod connections;
mod expiry;
mod forwarding;
mod health;
mod idle_sessions;
mod kept_values;
mod memory;
mod pipelines;
mod quota;
mod scripts;
mod shared_syncs;
mod split_commands;
mod stopped_pipelines;
mod threadless;
mod threads;
mod time;
mod transactions;
mod users;
mod waits;
