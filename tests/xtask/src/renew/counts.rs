//! Records the counts of the searches of the test command and of the second tier.

use super::Leftovers;
use crate::jobs::{Job, capture};
use crate::steps::{MODELS_OF_CI, PINNED_MODELS};

/// Builds the command as `cargo gate` does, so that the two share the build.
const BUILD: &[&str] =
    &["cargo", "build", "--locked", "--profile=edit-optimised", "--no-default-features"];

/// The result of that build. `cargo quorate` would compile it again after each new count.
const QUORATE: &str = "target/edit-optimised/quorate";

/// The searches whose counts only tests or stateright compare.
const MODELS_OF_TESTS: &[&[&str]] = &[
    &["pair", "--plain"],
    &["pair", "--search", "covering"],
    &["small", "--search", "covering"],
    &["elections", "--search", "covering"],
    &["single", "--search", "covering"],
    &["smoke", "--search", "covering"],
    &["outcomes", "--search", "dfs"],
    &["reads", "--search", "dfs"],
];

/// The options that keep the bounds of a named model. A search with another one has no count.
const SAME_BOUNDS: [&str; 2] = ["--search", "--plain"];

/// Ends a search that has no end, as with a counter in the state. Each of them takes seconds.
const TIME_LIMIT: &str = "--time-limit=5m";

/// Runs the searches, until a required one does not pass. Only a pass records its counts.
pub(super) fn renew() -> Result<Leftovers, String> {
    let build = Job::of_line("renew", BUILD, &[("CARGO_TARGET_DIR", "target")]);
    if build.run_alone().failed > 0 {
        return Err("the checker does not compile".to_owned());
    }

    let required = MODELS_OF_TESTS.iter().chain(MODELS_OF_CI).filter(|model| has_count(model));
    for model in required {
        record(model)?;
    }

    let for_later = PINNED_MODELS.iter().filter_map(|model| record(model).err()).collect();
    Ok(Leftovers { refused: Vec::new(), for_later })
}

/// Runs a search and records its counts. The error has its command and its verdict.
fn record(arguments: &[&str]) -> Result<(), String> {
    let words = [&[QUORATE, "check"], arguments, &["--update-counts", TIME_LIMIT]].concat();
    let Job { name, command } = Job::of_line("renew", &words, &[]);
    println!("== {name}");
    let (succeeded, report) = capture(&name, command);
    if succeeded {
        return Ok(());
    }

    let verdict = report.lines().find(|line| line.starts_with(char::is_uppercase));
    Err(format!("`cargo quorate check {}`: {}", arguments.join(" "), verdict.unwrap_or(&report)))
}

/// Returns whether a search has a count of its own. Stateright only confirms those of our engines.
fn has_count(arguments: &[&str]) -> bool {
    let keeps_bounds = |word: &&str| !word.starts_with("--") || SAME_BOUNDS.contains(word);
    arguments.iter().all(keeps_bounds) && !arguments.contains(&"stateright")
}

#[test]
fn only_stateright_and_other_bounds_have_no_count() {
    let without = MODELS_OF_CI.iter().filter(|model| !has_count(model));
    assert_eq!(
        Vec::from_iter(without.map(|model| model[0])),
        ["pair", "leader-change", "change", "replace"]
    );
}
