//! The commands that repeat the violation of a check.
//!
//! **Such a command runs the same check.** A test parses the command of each search, and compares
//! the result with that search.

use crate::cli::shell::invocation::QUORATE;
use crate::cli::verify::check::arguments::ENGINES;
use quorate_gate::Finding;
use quorate_gate::checks::{Check, Discovery, OwnProperties, Search, Simulation, Work};
use quorate_models::BOUNDS;
use quorate_specification::custom::{EVALUATION, Properties};
use quorate_specification::properties::END_TO_END;
use std::fmt::Write;

/// The properties of `--invariant`.
#[derive(Default)]
pub(in crate::cli::verify) struct Formulas {
    pub(in crate::cli::verify) properties: Properties,
    /// The options that name their files, for the end of a command.
    pub(in crate::cli::verify) options: String,
}

/// Returns the command that shows a violation again.
pub(super) fn repeating(check: &Check, finding: &Finding, formulas: &Formulas) -> String {
    let formulas = match check.own_properties {
        OwnProperties::None => &Formulas::default(),
        OwnProperties::Safety | OwnProperties::All => formulas,
    };
    match (&check.work, &finding.discovery) {
        (Work::Search(search), _) if check.own_properties == OwnProperties::All => {
            format!("{QUORATE} check {}{}", arguments_of(search), formulas.options)
        }
        (Work::Search(search), _) => {
            format!("{QUORATE} check {}{}", arguments_of(search), safety_options(finding, formulas))
        }
        (Work::Simulation(simulation), Discovery::Episode(failure, _)) => {
            simulating(simulation, failure.episode, formulas)
        }
        (Work::Induction(induction), Discovery::Step(failure)) => {
            format!("{QUORATE} inductive --servers {} --only {}", induction.servers, failure.number)
        }
        _ => unreachable!("each kind of check makes its own kind of discovery"),
    }
}

/// Returns the arguments of `quorate check` for a search, without the user's properties.
pub(in crate::cli::verify) fn arguments_of(search: &Search) -> String {
    let mut arguments = search.model.name.to_owned();
    for bound in BOUNDS {
        // A calm network keeps a safeguard unless the command line itself switches it off.
        let is_switched_off = match bound.flag {
            "pre-vote" => !search.safeguards.pre_vote,
            "leader-timeouts" => !search.safeguards.leader_timeouts,
            _ => false,
        };
        let value = bound.show(&search.bounds);
        if is_switched_off || value != bound.show(&search.model.bounds) {
            let _ = write!(arguments, " --{} {value}", bound.flag);
        }
    }

    if !search.minority_down {
        arguments.push_str(" --minority-down no");
    }
    if let Some(calm) = search.convergence {
        let faults = calm.fault_names();
        let faults = if faults.is_empty() { "none".to_owned() } else { faults.join(",") };
        let _ = write!(arguments, " --convergence {faults}");
    }
    if let Some(property) = search.property {
        let _ = write!(arguments, " --property {property}");
    }
    if let Some((engine, _)) = ENGINES.iter().find(|(_, engine)| *engine == search.engine) {
        let _ = write!(arguments, " --search {engine}");
    }
    arguments
}

/// Returns the options that give `quorate check` the properties that it needs to repeat a violation.
/// They select no temporal formula, which the model may not allow.
fn safety_options(finding: &Finding, formulas: &Formulas) -> String {
    let Formulas { properties, options } = formulas;
    if properties.temporal().next().is_none() {
        return options.clone();
    }
    let name = match finding.violation.property {
        // The reason begins with the name of the undefined formula.
        EVALUATION => finding.violation.why.split(": ").next().unwrap_or_default(),
        property => property,
    };
    if !properties.contains(name) {
        return String::new();
    }
    format!("{options} --property {name}")
}

/// Returns the command that repeats one episode of a simulation.
fn simulating(simulation: &Simulation, episode: u64, formulas: &Formulas) -> String {
    let Simulation { servers, seed, actions, is_end_to_end, has_rare_inputs } = *simulation;
    let mut command = format!(
        "{QUORATE} simulate --servers {servers} --seed {seed} --steps {actions} --only {episode}"
    );
    // `simulate` refuses a file that has only temporal formulas.
    if !formulas.properties.without_temporal().is_empty() {
        command.push_str(&formulas.options);
    }
    if has_rare_inputs {
        command.push_str(" --rare-inputs");
    }
    if is_end_to_end {
        let _ = write!(command, " --property {END_TO_END}");
    }
    command
}

/// Requires that the command of a search asks the same question as that search.
#[cfg(test)]
pub(in crate::cli::verify) fn must_round_trip(search: &Search) {
    let arguments = arguments_of(search);
    let parsed = crate::cli::verify::check::resolved::Resolved::of(&arguments).check();
    assert_eq!(parsed.question(), search.model_check().question(), "{arguments}");
}

#[test]
fn the_command_of_each_model_runs_the_search_of_the_gate() {
    use quorate_gate::{Gate, LeftOut};

    let weaker = ["no-pre-vote", "minority-down", "convergence"]
        .map(|name| LeftOut::default().with(name).unwrap());
    let mut records = Gate::default().models();
    for left_out in weaker {
        let models = Gate::default().leave_out(left_out).models();
        records.extend(models.into_iter().filter(|record| record.is_liveness));
    }
    for record in records {
        must_round_trip(record.check.as_search().expect("a model is searched"));
    }
}
