//! The binary under test, and options for its servers.

use quorate_support::Harness;

pub(crate) const HARNESS: Harness =
    Harness::new(env!("CARGO_BIN_EXE_quorate"), concat!(env!("CARGO_TARGET_TMPDIR"), "/cluster"));

/// Keeps the leader through a stall of a second, for the tests that depend on its identity or term.
/// The first election also waits for this timeout.
pub(crate) const ONE_LEADER: [&str; 4] = ["--election-min", "1500ms", "--election-max", "2s"];

/// Lets requests outlast an election, which can take 8 s after a sync of a second.
pub(crate) const LONG_REQUESTS: [&str; 2] = ["--request-timeout", "20s"];

/// Returns the exit code, the standard output and the standard error of a command.
pub(crate) fn run(arguments: &[&str]) -> (Option<i32>, String, String) {
    let output = HARNESS.command().args(arguments).output().expect("started");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("valid UTF-8");
    (output.status.code(), text(output.stdout), text(output.stderr))
}
