//! The packages that only CI compiles and tests.
//!
//! Each needs large dependencies for few tests, or is a tool that only later tiers use.

use crate::commands::{BUILD, UNOPTIMISED, output, run_line};
use crate::tally::Tally;
use serde_json::Value;
use std::process::Command;

/// The names of the packages.
const PACKAGES: [&str; 5] = [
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

/// Returns the test programs of the packages. cargo lists them, so that CI misses no new one.
pub(crate) fn test_programs() -> Result<Vec<String>, String> {
    let text = output(Command::new("cargo").args(["metadata", "--no-deps", "--format-version=1"]))?;
    let metadata: Value =
        serde_json::from_str(&text).map_err(|error| format!("cargo metadata: {error}"))?;

    let mut programs = Vec::new();
    for name in PACKAGES {
        let package = elements(&metadata["packages"]).find(|package| package["name"] == name);
        let package = package.ok_or_else(|| format!("the workspace has no package {name}"))?;
        for target in elements(&package["targets"]) {
            if target["doctest"] == true {
                return Err(format!("no step runs the doctests of {name}; set doctest = false"));
            }
            if target["test"] == true {
                programs.extend(target["name"].as_str().map(String::from));
            }
        }
    }
    Ok(programs)
}

fn elements(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

#[test]
fn unit_tests_and_integration_tests_are_listed() {
    let expected = ["quorate-bench", "executor", "quorate_distributed", "seeds", "redis_crate"];
    assert_eq!(test_programs().unwrap(), expected);
}
