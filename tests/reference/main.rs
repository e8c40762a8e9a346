//! Compares the tables of the reference, `src/guide/reference_*.md`, with the code.
//!
//! Each module tests one page, in both directions: nothing is missing, and nothing is invented.
//! That includes the tables beside the code to which a page links, such as `src/replica/wal/FORMAT.md`.
//! The metrics are compared in `tests/server/cluster/observe.rs`, which parses OpenMetrics.

#![cfg_attr(
    not(feature = "servers"),
    allow(unused, reason = "some helpers serve only the tests of servers")
)]

#[cfg(feature = "servers")]
mod alerts;
mod command_line;
#[cfg(feature = "servers")]
mod commands;
mod fields;
mod formats;
mod help;
#[cfg(feature = "servers")]
mod http;
#[cfg(feature = "servers")]
mod memory;
mod page;
mod ranges;
mod reports;
mod scenarios;
#[cfg(feature = "servers")]
mod server_files;
mod settings;
mod source;
mod traces;

use quorate_support::Harness;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Output;

const HARNESS: Harness =
    Harness::new(env!("CARGO_BIN_EXE_quorate"), concat!(env!("CARGO_TARGET_TMPDIR"), "/reference"));

#[cfg(feature = "servers")]
const SERVERS: quorate_server_support::ClusterHarness =
    quorate_server_support::ClusterHarness::new(HARNESS);

/// Runs `quorate` in a directory. Spaces separate the arguments.
fn quorate(directory: &Path, arguments: &str) -> Output {
    let mut command = HARNESS.command();
    command.current_dir(directory).args(arguments.split_whitespace());
    command.output().expect("the command starts")
}

/// Runs `quorate` in a directory, and checks its exit code. Returns its standard output.
#[track_caller]
fn output(directory: &Path, arguments: &str, code: i32) -> String {
    let output = quorate(directory, arguments);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "quorate {arguments}: {errors}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Asserts that a page and the code have the same names, and at least one.
#[track_caller]
fn assert_same(
    what: &str,
    documented: impl IntoIterator<Item = impl Into<String>>,
    actual: impl IntoIterator<Item = impl Into<String>>,
) {
    let documented: BTreeSet<String> = documented.into_iter().map(Into::into).collect();
    let actual: BTreeSet<String> = actual.into_iter().map(Into::into).collect();
    let missing: Vec<&String> = actual.difference(&documented).collect();
    let invented: Vec<&String> = documented.difference(&actual).collect();
    assert!(
        missing.is_empty() && invented.is_empty(),
        "{what}: the reference lacks {missing:?}, and the code lacks {invented:?}"
    );
    assert!(!actual.is_empty(), "{what}: nothing was compared");
}
