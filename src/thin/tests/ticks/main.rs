//! Tests the real driver in ticks. No test here reads a clock, so each has exactly one run.
#![cfg(not(quorate_loom))]

mod cluster;
mod duties;
mod parts;
mod requests;
mod timers;

use quorate_thin::store::Command;

fn set(value: &str) -> Command {
    Command::Set { key: "x".into(), value: value.into() }
}

fn get() -> Command {
    Command::Get { key: "x".into() }
}

fn cas(old: &str, new: &str) -> Command {
    Command::Cas { key: "x".into(), old: old.into(), new: new.into() }
}
