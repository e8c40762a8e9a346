//! Puts the outcome of a check into words, for `quorate gate` and `quorate ci`.

use super::commands::{self, Formulas};
use crate::cli::report::minimise::{found_in_words, readable_diagram};
use crate::cli::report::results::row::{Row, Status};
use crate::cli::report::search::{changed_count, line, meaning_of_changed_count, next};
use crate::cli::report::{diagram, invariants, schedule};
use crate::cli::shell::invocation::{QUORATE, gate};
use crate::cli::verify::inductive::render::trace;
use quorate_gate::checks::{Check, Discovery};
use quorate_gate::{Absence, Ending, Finding, Outcome};
use quorate_models::Contradiction;
use quorate_specification::custom::EVALUATION;
use quorate_specification::{Scenario, Violation};

/// The command that reports a row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::cli::verify) enum Reporter {
    /// It draws a run as a diagram. A vacuous check is incomplete, because a variant may lack a
    /// feature on purpose.
    Gate { is_verbose: bool },
    /// It prints a run as a scenario. A vacuous check has failed, and a repeated search is news.
    Ci,
}

/// Returns the row of a check.
pub(in crate::cli::verify) fn row(
    check: &Check,
    outcome: &Outcome,
    formulas: &Formulas,
    reporter: Reporter,
) -> Row {
    let name = &check.name;
    let passed = |word| Row::new(name, Status::Passed(word), String::new());
    let mut row = match &outcome.ending {
        Ending::Exhausted => passed("EXHAUSTED"),
        Ending::Safe => passed("SAFE"),
        Ending::Simulated => passed("SIMULATED"),
        Ending::Kept => passed("KEPT"),
        Ending::Violated(finding) => violated(check, finding, formulas, reporter),
        Ending::Vacuous(absence) => {
            let status = Status::Vacuous { is_failure: reporter == Reporter::Ci };
            Row::new(name, status, format!("{}\n", absence_in_words(absence)))
        }
        Ending::CountChanged(recorded, checked) => {
            let search = check.as_search().expect("only a search counts states");
            let update =
                format!("{QUORATE} check {} --update-counts", commands::arguments_of(search));
            let change = changed_count(checked, *recorded);
            let details =
                format!("{change}\n{}{}", meaning_of_changed_count(), next(&[gate(), update]));
            Row::new(name, Status::CountChanged, details)
        }
        Ending::Stopped(reason) => Row::stopped(name, *reason),
        ending @ (Ending::Undecided(_) | Ending::UnknownParts(_)) => {
            Row::new(name, Status::Undecided, ending.why_undecided().unwrap_or_default())
        }
        Ending::NotRun(why) => Row::not_run(name, *why),
    };

    if reporter == Reporter::Ci {
        let repeated = |found: &Contradiction| {
            format!("searched again {}, because {found}\n", found.fallback())
        };
        row.details.insert_str(0, &String::from_iter(outcome.contradictions.iter().map(repeated)));
    }
    Row { states: outcome.states, elapsed: outcome.elapsed, ..row }
}

fn absence_in_words(absence: &Absence) -> String {
    match absence {
        Absence::Events(missing) => format!("never happened: {}", missing.join(", ")),
        Absence::States => "no generated state satisfies the invariant".to_owned(),
    }
}

fn violated(check: &Check, finding: &Finding, formulas: &Formulas, reporter: Reporter) -> Row {
    let Finding { violation, script, discovery, .. } = finding;
    let diagram = match (reporter, discovery) {
        (Reporter::Gate { is_verbose }, Discovery::Search(found)) => {
            let diagram = diagram::of_counterexample(found, false);
            Some(if is_verbose { diagram } else { schedule::abridged(diagram) })
        }
        (Reporter::Gate { .. }, Discovery::Episode(_, minimal)) => {
            Some(readable_diagram(minimal, script).unwrap_or_default())
        }
        (Reporter::Ci, _) | (_, Discovery::Step(_)) => None,
    };

    let mut details = explained(violation, script);
    if let Some(diagram) = &diagram {
        details.insert_str(0, &format!("{diagram}\n"));
        // A diagram does not show the parameters, on which a bug may depend.
        let setting = script.lines().find_map(|line| line.strip_prefix("setting "));
        details.extend(setting.map(|setting| line("setting", setting)));
    }
    if let (Some(_), Discovery::Search(found)) = (&diagram, discovery) {
        let shape = schedule::shape(&found.script, found.steps.len());
        details.extend(shape.map(|shape| line("run", &shape)));
    }
    if let Discovery::Episode(failure, minimal) = discovery {
        details.push_str(&line("found", &found_in_words(failure, minimal)));
    }
    details.push_str(&next(&[commands::repeating(check, finding, formulas)]));

    let row = Row::new(&check.name, Status::Violated(violation.property), details);
    let row = Row { script: script.clone(), ..row };
    match discovery {
        Discovery::Step(failure) => row.with_steps(&trace(failure)),
        _ if diagram.is_none() => row.with_steps(script),
        _ => row,
    }
}

/// Returns the reason of a violation, and what is known about its property.
pub(in crate::cli::verify) fn explained(violation: &Violation, script: &str) -> String {
    let Violation { property, why } = violation;
    if *property == EVALUATION {
        return invariants::error(why) + "\n";
    }
    let carried = Scenario::parse(script).map(|run| run.properties().clone()).unwrap_or_default();
    invariants::explained(&carried, property, why, script)
}

#[cfg(test)]
mod tests {
    use super::{Check, Formulas, Reporter, Row, row};
    use quorate_gate::checks::{Activity, Budget, Context, Search, Simulation};
    use quorate_models::{Bounds, Named, Stopper};
    use quorate_specification::custom::Properties;
    use std::time::Duration;

    fn row_of(check: &Check, formulas: &str) -> Row {
        let properties = Properties::parse(formulas).expect("formulas");
        let budget = Budget::begin(Duration::MAX, Stopper::default());
        let outcome = check.run(&properties, &Context::new(&budget, 1, &|_| {}));
        row(
            check,
            &outcome,
            &Formulas { properties, options: " --invariant a.tla".into() },
            Reporter::Ci,
        )
    }

    #[test]
    fn the_command_of_a_violation_selects_no_temporal_formula() {
        let check = Check::search("", Search::named("pair").adapted(|bounds| bounds.wipes = 1));
        for (formula, options) in [
            ("FALSE", " --invariant a.tla --property Mine"),
            (r"\A i \in Server : log[i][1].term = 1", " --invariant a.tla --property Mine"),
            ("TRUE", ""),
        ] {
            let text = format!("Mine == {formula}\nLive == <>[]TRUE");
            let details = row_of(&check, &text).details;
            assert!(details.ends_with(&format!("check pair --wipes 1{options}\n")), "{details}");
        }
    }

    #[test]
    fn wrong_recorded_sets_of_servers_fail_ci() {
        // The covering search refuses this budget, so the sets are the only record that applies.
        let bounds = Bounds { servers: 1, duplicates: 100, ..Bounds::LEAST };
        let model = Named { name: "shipped-small", purpose: "", bounds, required: &[] };
        let check = Check::search("", Search { model, bounds, ..Search::named("small") });
        let row = row_of(&check, "Mine == TRUE");
        assert_eq!(row.status.verdict(), "COUNT CHANGED");
        let sets = crate::cli::shell::text::grouped(model.recorded_sets().unwrap());
        let change = format!("{sets} combinations of server states are recorded, not 4\n");
        assert!(row.details.starts_with(&change), "{}", row.details);
    }

    #[test]
    fn a_counterexample_has_its_setting_and_says_if_it_is_not_minimal() {
        let properties = Properties::parse("NoCommit == Len(committed) = 0").expect("a formula");
        let check = Check::simulation("", Simulation::new(3, 1, 10_000));
        for is_interrupted in [false, true] {
            let budget = Budget::begin(Duration::MAX, Stopper::default());
            let interrupt = |activity| {
                if is_interrupted && matches!(activity, Activity::Found(..)) {
                    budget.stopper.interrupt();
                }
            };
            let outcome = check.run(&properties, &Context::new(&budget, 1, &interrupt));

            let details =
                row(&check, &outcome, &Formulas::default(), Reporter::Gate { is_verbose: false })
                    .details;
            assert!(details.contains("\n  setting    servers=3 "), "{details}");
            assert_eq!(details.contains("before it was stopped"), is_interrupted, "{details}");
        }
    }
}
