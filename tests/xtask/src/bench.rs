//! Runs benchmarks and long comparisons in release mode. They are no tests.

use crate::commands::forget_package;
use crate::{USAGE_ERROR, workspace_root};
use std::process::Command;

const BENCH: &[&str] = &["--package", "quorate-bench", "--"];

/// Compares the modes of the exhaustive check. The names of models follow.
const COMPARE: &[&str] = &["--package", "quorate-models", "--example", "compare", "--"];

/// The exit code of a benchmark that could not measure all figures.
const NOT_RUN: u8 = 3;

/// `cargo xtask bench`: runs the named benchmarks, or all of them. Returns the exit code.
pub(crate) fn run(names: &[String]) -> u8 {
    run_release(BENCH, None, names)
}

/// `cargo xtask bench-check`: measures the exhaustive check. Returns the exit code.
pub(crate) fn check(parts: &[String]) -> u8 {
    run_release(BENCH, Some("--check"), parts)
}

/// `cargo xtask bench-processes`: measures the check in several processes. Returns the exit code.
pub(crate) fn processes(models: &[String]) -> u8 {
    run_release(BENCH, Some("--processes"), models)
}

/// `cargo xtask bench-cluster`: measures three servers, with etcd and Redis as references. Returns
/// the exit code.
pub(crate) fn cluster(parts: &[String]) -> u8 {
    run_release(&[&["--features=etcd"], BENCH].concat(), Some("--cluster"), parts)
}

/// `cargo xtask models`: measures the named models, or all of them, and writes `models/README.md`.
/// Returns the exit code.
pub(crate) fn models(names: &[String]) -> u8 {
    run_release(BENCH, Some("--models"), names)
}

/// `cargo xtask compare`: compares both modes of the exhaustive check. Returns the exit code: 1 if
/// they reach different states.
pub(crate) fn compare(names: &[String]) -> u8 {
    run_release(COMPARE, None, names)
}

fn run_release(program: &[&str], option: Option<&str>, names: &[String]) -> u8 {
    let mut command = Command::new("cargo");
    command.args(["run", "--quiet", "--release", "--locked"]);
    command.args(program).args(option).args(names);
    forget_package(&mut command);
    match command.current_dir(workspace_root()).status().map(|status| status.code()) {
        Ok(Some(0)) => 0,
        Ok(Some(code)) if [USAGE_ERROR, NOT_RUN].map(i32::from).contains(&code) => code as u8,
        Ok(_) => 1,
        Err(error) => {
            eprintln!("cargo: {error}");
            1
        }
    }
}
