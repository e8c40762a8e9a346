//! `quorate check quorum-without-leader`: compares quorum registers with and without a leader.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{print, print_json};
use crate::cli::shell::values::Format;
use quorate_models::without_leader::{Comparison, Finding, LINEARIZABLE};
use serde_json::{Value, json};

/// Compares a register with and without a leader. The exit code reports the expected violation.
pub(crate) fn run(format: Format) -> Result<Exit, Failure> {
    let comparison = Comparison::run();
    match format {
        Format::Human => {
            let last = if comparison.is_as_expected() {
                "Exit code 1: the model without a leader is meant to violate its property."
            } else {
                "Exit code 1: these are not the expected results."
            };
            print(&format!("{comparison}\n{last}\n"))?;
        }
        Format::Json => {
            let value = json!({
                "model": "quorum-without-leader",
                "confirms_the_pattern": comparison.is_as_expected(),
                "without_leader": to_json(&comparison.without_leader),
                "with_write_back": to_json(&comparison.with_write_back),
                "with_leader": to_json(&comparison.with_leader),
            });
            print_json(&value)?;
        }
    }
    Ok(Exit::Violated)
}

fn to_json(finding: &Finding) -> Value {
    let Finding { distinct, generated, counterexample } = finding;
    let why = "a read returned an older version than an operation that had ended before it";
    json!({
        "distinct": distinct,
        "generated": generated,
        "exhausted": counterexample.is_none(),
        "violation": counterexample.as_ref().map(|_| json!({ "property": LINEARIZABLE, "why": why })),
        "steps": counterexample.as_deref().unwrap_or_default(),
    })
}
