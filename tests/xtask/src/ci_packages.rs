//! The packages that only CI compiles and tests.
//!
//! Each needs large dependencies for few tests, or is a tool that only later tiers use.

use crate::commands::{BUILD, UNOPTIMISED, run_line};
use crate::tally::Tally;

/// The names of the packages.
pub(crate) const PACKAGES: [&str; 5] = [
    "quorate-bench",
    "quorate-core-proof",
    "quorate-distributed",
    "quorate-fuzz",
    "quorate-redis-crate",
];

/// Returns the options of cargo that select all other packages.
pub(crate) fn select_others() -> Vec<String> {
    let mut options = vec!["--workspace".to_owned()];
    options.extend(PACKAGES.map(|package| format!("--exclude={package}")));
    options
}

/// Runs `cargo test` with these arguments on all other packages, as the test command builds them.
pub(crate) fn test_others(step: &str, arguments: &[&str]) -> Tally {
    let packages = select_others();
    let mut words = vec!["cargo", "test", "--locked", UNOPTIMISED];
    words.extend(packages.iter().map(String::as_str));
    words.extend(arguments);
    run_line(step, &words, BUILD.environment)
}
