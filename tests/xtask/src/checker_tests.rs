//! The test programs of the checker, which `cargo xtask test --without-checker` leaves out.
//!
//! They judge the core by Raft's own rules, which even a safe variant breaks.

use crate::workspace_root;
use std::path::Path;

/// The folders whose packages belong to the checker.
const FOLDERS: [&str; 2] = ["models", "proofs"];

/// The programs of other packages that run the checker.
const PROGRAMS: [&str; 8] = [
    "command_line",
    "compatibility",
    "guide",
    "quorate",
    "quorate-bench",
    "reference",
    "scenarios",
    "simulation",
];

/// Returns whether a test program, whose package is in this folder, is one of them.
pub(crate) fn has(program: &str, package: &Path) -> bool {
    let root = workspace_root();
    PROGRAMS.contains(&program) || FOLDERS.iter().any(|name| package.starts_with(root.join(name)))
}
