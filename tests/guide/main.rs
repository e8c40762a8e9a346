//! Checks the manual against the code: its commands, its excerpts, its pictures and its links.

mod clone;
mod console;
mod drawing;
#[cfg(feature = "servers")]
mod embedding;
mod excerpts;
mod foreground;
#[cfg(feature = "servers")]
mod installation;
mod links;
mod page;
mod pictures;
mod quotation;
mod readme;
#[cfg(feature = "servers")]
mod sessions;
mod slow_console;
mod small_cluster;
mod step;
mod terminal;
mod transcripts;

use quorate_support::Harness;

const HARNESS: Harness =
    Harness::new(env!("CARGO_BIN_EXE_quorate"), concat!(env!("CARGO_TARGET_TMPDIR"), "/guide"));

#[cfg(feature = "servers")]
const SERVERS: quorate_server_support::ClusterHarness =
    quorate_server_support::ClusterHarness::new(HARNESS);
