//! Divides the public functions of the core into those with a contract, and the unproved ones.
//!
//! A handler needs only a part of what a function does, but a server relies on all of it. So a
//! function has a contract only if a step names it in `#[proves]`. **Each other one is reported as
//! unproved, even if the proof executes it.** A new function therefore joins that list by itself.

use crate::executor::{ItemKind, Program};
use crate::proof::Outcome;
use std::collections::BTreeSet;

/// Returns the public functions of the core, including the methods of traits.
pub fn public_functions(program: &Program) -> BTreeSet<&'static str> {
    let own = program.core.values().filter(|item| !Program::is_outside(item.at.file));
    let functions = own.filter(|item| item.is_exported && item.kind != ItemKind::Const);
    functions.map(|function| function.name).collect()
}

/// Returns those without a contract.
pub fn unproved(program: &Program) -> BTreeSet<&'static str> {
    let mut functions = public_functions(program);
    for contract in &program.contracts {
        functions.remove(contract.function);
    }
    functions
}

/// Checks that each step has run the functions that it claims to prove. `outcomes` are those of all
/// steps.
pub fn check_contracts(program: &Program, outcomes: &[Outcome]) -> Result<(), String> {
    for contract in &program.contracts {
        let steps = program.steps.iter().zip(outcomes);
        let mut own = steps.filter(|(step, _)| step.function == contract.steps);
        if !own.any(|(_, outcome)| outcome.executed.contains(contract.function)) {
            return Err(format!(
                "{}: this step never runs `{}`. Give that function a goal, or remove it from \
                 `#[proves]`.",
                contract.steps.at, contract.function
            ));
        }
    }
    Ok(())
}
