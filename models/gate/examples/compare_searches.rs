//! Compares the product search with the covering search, on the smallest models of the gate.
//!
//! Exits with 1 if the product search calls a model safe in which the covering search finds a violation.
//! `cargo xtask test --all product` runs it with edited cores.

use quorate_gate::Gate;
use quorate_gate::checks::Search;
use quorate_models::{Assumption, Limits, ProductAttempt, StopReason, Verdict};
use std::process::ExitCode;

/// The limit of each covering search.
const MAX_STATES: u64 = 30_000;

/// The limit of each product search, in steps of the core.
const MAX_STEPS: u64 = 300_000;

fn main() -> ExitCode {
    let mut safe = 0;
    let mut confirmed = None;
    for record in Gate::default().models() {
        let search = record.check.as_search().expect("a model is searched");
        let is_small =
            matches!((search.bounds.servers, record.features.len()), (2, 1 | 2) | (3, 1));
        if !is_small || record.is_liveness {
            continue;
        }

        match attempt(search) {
            ProductAttempt::Safe(_) => {
                if let Some(property) = violation(search) {
                    println!(
                        "{}: SAFE, but the covering search violates {property}",
                        record.name()
                    );
                    return ExitCode::FAILURE;
                }
                safe += 1;
            }
            // One confirmed suspicion shows that the models are large enough for the edit.
            ProductAttempt::Suspicion if confirmed.is_none() => {
                confirmed =
                    violation(search).map(|property| format!("{property} in {}", record.name()));
            }
            _ => {}
        }
    }

    println!("{safe} models are SAFE, and the covering search finds no violation in them");
    if let Some(confirmed) = confirmed {
        println!("both searches find {confirmed}");
    }
    ExitCode::SUCCESS
}

/// Runs the product search as the gate does: again without symmetry, if the core contradicts that.
fn attempt(search: &Search) -> ProductAttempt {
    match search.model_check().try_product(MAX_STEPS, &mut |_| {}) {
        ProductAttempt::Contradicted(_) => {
            search.model_check().without(Assumption::Symmetry).try_product(MAX_STEPS, &mut |_| {})
        }
        result => result,
    }
}

/// Returns the property that the covering search finds violated within its limit.
fn violation(search: &Search) -> Option<&'static str> {
    let limits = Limits { states: Some(MAX_STATES), ..Limits::default() };
    let outcome = search.model_check().limits(limits).run_despite_unchecked(&mut |_| {}).ok()?;
    match outcome.report.verdict {
        Verdict::Violated(found) => Some(found.property),
        Verdict::Incomplete(StopReason::Panicked) => panic!("the covering search has no verdict"),
        _ => None,
    }
}
