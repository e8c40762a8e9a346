//! Tests the small cluster on real files and sockets, mostly as separate processes.
//!
//! The ignored tests need the command `quorate`, strace or nft. `cargo xtask test thin` runs them.
#![cfg(not(quorate_loom))]

mod addresses;
mod cluster;
mod commands;
mod failover;
mod faults;
mod file;
mod foreign;
mod history;
mod init;
mod links;
mod network;
mod refusals;
mod relay;
mod releases;
mod script;
mod syncs;
mod traces;

use quorate_support::Harness;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate-thin");

const HARNESS: Harness = Harness::new(PROGRAM, concat!(env!("CARGO_TARGET_TMPDIR"), "/thin"));
