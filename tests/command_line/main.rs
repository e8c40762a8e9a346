//! End-to-end tests of the `quorate` command: its output, exit codes and files.

#![cfg_attr(
    not(feature = "servers"),
    allow(unused, reason = "some helpers serve only the tests of servers")
)]

mod action;
mod advice;
mod as_brought;
mod audit;
mod by_stateright;
#[cfg(feature = "servers")]
mod certificates;
mod check;
mod ci;
mod coverage;
mod covering;
mod edits;
mod errors;
mod explore;
mod export;
mod gate;
mod history;
mod inductive;
mod invariants;
mod learners;
mod liveness;
mod liveness_runs;
mod not_seen;
mod on_disk;
mod output_files;
mod pipes;
mod process_limits;
#[cfg(feature = "distributed")]
mod processes;
mod product;
mod prove;
mod replay;
#[cfg(feature = "servers")]
mod servers;
mod session;
mod show;
mod show_faults;
mod show_outstanding;
mod simulate;
#[cfg(feature = "servers")]
mod simulate_servers;
#[cfg(feature = "servers")]
mod snapshots;
mod specifications;
mod stale_reads;
mod steps;
mod stops;
mod suggestions;
#[cfg(target_os = "linux")]
mod terminal;
mod texts;
mod traces;
mod untested;
mod unused_bounds;
mod verdicts;
mod without_proc;
