//! `cargo xtask reproduce`, `models` and `compare`: measurements in release mode. They are no tests.

use crate::commands::forget_package;
use crate::{USAGE_ERROR, workspace_root};
use std::process::Command;

/// The program that measures. Its arguments follow.
const BENCH: &[&str] = &["--package", "quorate-bench", "--features=etcd", "--"];

/// Compares the modes of the exhaustive check. The names of models follow.
const COMPARE: &[&str] = &["--package", "quorate-models", "--example", "compare", "--"];

/// The exit code of a benchmark that could not measure all figures.
const NOT_RUN: u8 = 3;

/// `cargo xtask reproduce`: runs the named benchmarks, and prints their figures. Returns the exit code.
pub(crate) fn run(arguments: &[String]) -> u8 {
    run_release(BENCH, arguments)
}

/// `cargo xtask models`: measures the named models, or all of them, and writes `models/README.md`.
/// Returns the exit code.
pub(crate) fn models(names: &[String]) -> u8 {
    run_release(&[BENCH, &["--models"]].concat(), names)
}

/// `cargo xtask compare`: compares both modes of the exhaustive check. Returns the exit code: 1 if
/// they reach different states.
pub(crate) fn compare(names: &[String]) -> u8 {
    run_release(COMPARE, names)
}

fn run_release(program: &[&str], arguments: &[String]) -> u8 {
    let mut command = Command::new("cargo");
    command.args(["run", "--quiet", "--release", "--locked"]).args(program).args(arguments);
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
