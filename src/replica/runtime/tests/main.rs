//! The integration tests of this crate. One binary compiles faster than several.
#![cfg(not(quorate_loom))]

mod backlog;
mod batches;
mod bursts;
mod cluster;
mod common;
mod custom_parts;
mod disks;
mod embedding;
mod examples;
mod members;
mod memory;
mod problems;
mod shares;
mod simulation;
mod snapshots;
mod stalling;
