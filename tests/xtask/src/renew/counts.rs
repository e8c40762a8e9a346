//! Records the counts of the searches that the jobs of a pull request run.

use super::Leftovers;
use crate::jobs::{Job, capture};
use crate::steps::MODELS_OF_CI;

/// Builds the command as `cargo gate` does, so that the two share the build.
const BUILD: &[&str] =
    &["cargo", "build", "--locked", "--profile=edit-optimised", "--no-default-features"];

/// The result of that build. `cargo quorate` would compile it again after each new count.
const QUORATE: &str = "target/edit-optimised/quorate";

/// The searches whose counts only tests compare.
const MODELS_OF_TESTS: &[&[&str]] = &[
    &["pair", "--search", "covering"],
    &["small", "--search", "covering"],
    &["elections", "--search", "covering"],
    &["single", "--search", "covering"],
    &["smoke", "--search", "covering"],
];

/// The options that keep the bounds of a named model. A search with another one has no count.
const SAME_BOUNDS: [&str; 2] = ["--search", "--plain"];

/// Runs the searches until one fails. That one records nothing.
pub(super) fn renew() -> Result<Leftovers, String> {
    let build = Job::of_line("renew", BUILD, &[("CARGO_TARGET_DIR", "target")]);
    if build.run_alone().failed > 0 {
        return Err("the checker does not compile".to_owned());
    }

    for model in MODELS_OF_TESTS.iter().chain(MODELS_OF_CI).filter(|model| has_count(model)) {
        let words = [&[QUORATE, "check"], *model, &["--update-counts"]].concat();
        let Job { name, command } = Job::of_line("renew", &words, &[]);
        println!("== {name}");
        let (succeeded, report) = capture(&name, command);
        if !succeeded {
            print!("{report}");
            return Err(format!("`cargo quorate check {}` does not pass", model.join(" ")));
        }
    }
    Ok(Leftovers::default())
}

fn has_count(arguments: &[&str]) -> bool {
    arguments.iter().all(|word| !word.starts_with("--") || SAME_BOUNDS.contains(word))
}

#[test]
fn only_a_search_with_other_bounds_has_no_count() {
    let without = MODELS_OF_CI.iter().filter(|model| !has_count(model));
    assert_eq!(Vec::from_iter(without.map(|model| model[0])), ["change", "replace"]);
}
