//! The binary under test, and options for its servers.

use quorate_server_support::ClusterHarness;
pub(crate) use quorate_server_support::{LONG_REQUESTS, ONE_LEADER};
use quorate_support::Harness;

pub(crate) const HARNESS: ClusterHarness = ClusterHarness::new(Harness::new(
    env!("CARGO_BIN_EXE_quorate"),
    concat!(env!("CARGO_TARGET_TMPDIR"), "/cluster"),
));

/// Returns the exit code, the standard output and the standard error of a command.
pub(crate) fn run(arguments: &[&str]) -> (Option<i32>, String, String) {
    let output = HARNESS.command().args(arguments).output().expect("started");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("valid UTF-8");
    (output.status.code(), text(output.stdout), text(output.stderr))
}
