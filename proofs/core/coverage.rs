//! Prints what a whole proof has not looked at, and what it has assumed.

use quorate_core_proof::executor::{ItemKind, Program};
use quorate_core_proof::proof::Outcome;
use quorate_core_proof::{interface, scope};
use std::collections::BTreeSet;

type Names = BTreeSet<&'static str>;

/// Prints the lines before the verdict.
pub(crate) fn print(program: &Program, outcomes: &[Outcome]) {
    let of_all_steps = |names: fn(&Outcome) -> &Names| -> Names {
        outcomes.iter().flat_map(names).copied().collect()
    };
    let items = program.core.values().filter(|item| item.kind != ItemKind::Const);
    let functions: Names = items.map(|item| item.name).collect();
    let executed = &functions & &of_all_steps(|outcome| &outcome.executed);
    let unread = &functions - &executed;
    let replaced = &unread & &of_all_steps(|outcome| &outcome.replaced);
    let mut uncalled = &unread - &replaced;
    uncalled.retain(|name| !name.ends_with("::fmt"));

    let paths: usize = outcomes.iter().map(|outcome| outcome.paths).sum();
    let goals: usize = outcomes.iter().map(|outcome| outcome.goals).sum();
    println!(
        "\n{} steps, {paths} paths, {goals} goals. Executed {} functions of the core.",
        outcomes.len(),
        executed.len()
    );
    println!("Replaced by the harness, and not read: {}.", listed(replaced));
    println!("Never called by a step, and not read: {}.", listed(uncalled));
    println!(
        "Unproved: {} of {} public functions have no contract. `cargo prove-core --unproved` lists \
         them.",
        interface::unproved(program).len(),
        interface::public_functions(program).len()
    );

    println!("Assumed: the core gets no value from {}.", scope::EXCLUDED.replace(' ', ", "));
    println!("Assumed: {}.", listed(of_all_steps(|outcome| &outcome.given)));
    println!("proofs/core/README.md explains these assumptions, and lists those of the model.");
}

fn listed(names: Names) -> String {
    Vec::from_iter(names).join(", ")
}
