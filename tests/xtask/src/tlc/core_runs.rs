//! Lets TLC check runs of the core against `Raft.tla`.
//!
//! TLC finds no error in steps that it never sees. So a pass also requires that TLC has reached
//! each exported step, that the export omits nothing, and that TLC rejects a wiped disk.

use super::exporter::{Exporter, Runs};
use super::file_stems;
use super::rejection::{PANIC, Rejection, SENTENCES};
use super::runner::{Report, Search, Tlc, Verdict, source};
use crate::numbers::grouped;
use crate::workspace_root;
use std::collections::{BTreeMap, BTreeSet};

const SCENARIOS: &str = "tests/scenarios";

/// The scenarios that break an assumption of Raft, each with the input that TLC must reject.
const REJECTED_SCENARIOS: [(&str, &str); 1] = [("wiped_disk", "wipe n3")];

/// The scenarios whose servers start in given states. The export refuses them.
pub(super) const REFUSED_SCENARIOS: [&str; 4] =
    ["figure_7", "heartbeat_vouches_for_matched_only", "log_repair", "pre_votes_across_terms"];

/// Some runs, which one search of TLC checks.
struct Batch<'a> {
    name: &'a str,
    /// The arguments of the exporter.
    arguments: &'a [&'a str],
}

/// The simulations find most bugs, so they come first. Their numbers are the servers, the seed, the
/// episodes, and the actions of each episode.
const GENERATED: [Batch<'static>; 3] = [
    Batch { name: "three-servers", arguments: &["simulate", "3", "1", "40", "500"] },
    Batch { name: "five-servers", arguments: &["simulate", "5", "1", "10", "1000"] },
    Batch { name: "pair", arguments: &["model", "pair"] },
];

/// What TLC says about a core.
#[derive(Default)]
pub(super) struct Judgement {
    /// The number of steps that TLC has accepted.
    pub(super) steps: u64,
    /// The first step that TLC does not allow, and the file with its trace.
    pub(super) rejection: Option<(Rejection, String)>,
    /// What TLC should have seen, but has not.
    pub(super) omissions: BTreeSet<String>,
}

/// Checks all runs, up to the first rejection.
pub(super) fn judge(tlc: &Tlc, exporter: &Exporter) -> Result<Judgement, String> {
    let files = accepted_scenarios()?;
    let mut arguments = vec!["scenarios"];
    arguments.extend(files.iter().map(String::as_str));
    let scenarios = Batch { name: "scenarios", arguments: &arguments };

    let mut judgement = Judgement::default();
    let mut unseen_events = Vec::from(SENTENCES.map(|(event, _)| event));
    unseen_events.retain(|event| *event != PANIC);
    for batch in GENERATED.iter().chain([&scenarios]) {
        let runs = exporter.export(batch.arguments)?;
        judgement.omissions.extend(runs.omissions.iter().cloned());
        unseen_events.retain(|event| !runs.module.contains(&format!("[is|->\"{event}\"")));

        judgement.rejection = check(tlc, batch.name, &runs)?;
        if judgement.rejection.is_some() {
            return Ok(judgement);
        }
        println!("{}: TLC accepts {} steps", batch.name, grouped(runs.steps as f64));
        judgement.steps += runs.steps;
    }

    for event in unseen_events {
        judgement.omissions.insert(format!("the event {event}, which no run has"));
    }
    for (name, input) in REJECTED_SCENARIOS {
        let runs = exporter.export(&["scenarios", &scenario_file(name)])?;
        match check(tlc, name, &runs)? {
            Some((rejection, _)) if rejection.input == input => {
                println!("{name}: TLC rejects `{input}`, as it must");
            }
            Some(earlier) => judgement.rejection = Some(earlier),
            None if !runs.omissions.is_empty() => judgement.omissions.extend(runs.omissions),
            None => return Err(format!("TLC accepts {name}; expected that it rejects `{input}`")),
        }
    }
    Ok(judgement)
}

/// Returns the files of all scenarios that the two lists do not name.
fn accepted_scenarios() -> Result<Vec<String>, String> {
    let mut names = file_stems(&workspace_root().join(SCENARIOS), ".txt")?;
    names.retain(|name| !REFUSED_SCENARIOS.contains(&name.as_str()));
    names.retain(|name| REJECTED_SCENARIOS.iter().all(|(rejected, _)| name != rejected));
    Ok(names.iter().map(|name| scenario_file(name)).collect())
}

fn scenario_file(name: &str) -> String {
    format!("{SCENARIOS}/{name}.txt")
}

/// Returns the step that TLC rejects with the file of its trace, or `None` if it accepts all steps.
fn check(tlc: &Tlc, name: &str, runs: &Runs) -> Result<Option<(Rejection, String)>, String> {
    let Report { verdict, output, log } = search(tlc, name, &runs.module)?;
    match verdict {
        Verdict::Holds { .. } => {
            must_have_reached(&output, runs.steps).map_err(|why| format!("{why}; see {log}"))?;
            Ok(None)
        }
        Verdict::Deadlock => match Rejection::read(&output) {
            Some(rejection) => Ok(Some((rejection, log))),
            None => Err(format!("TLC rejects a step, and its trace is unreadable; see {log}")),
        },
        Verdict::Violated { property } => {
            Err(format!("Raft.tla allows a run that violates {property}; see {log}"))
        }
    }
}

fn search(tlc: &Tlc, name: &str, module: &str) -> Result<Report, String> {
    tlc.run(&Search {
        name,
        module: "TraceRaft",
        config: source("TraceRaft.cfg")? + "INVARIANT PrintProgress\n",
        other_module: Some(("Runs", module)),
        is_long: false,
    })
}

/// Compares the lines of `PrintProgress` with the number of exported steps.
fn must_have_reached(output: &str, exported: u64) -> Result<(), String> {
    // TLC may reach a node in several abstract states.
    let mut steps_of_nodes = BTreeMap::new();
    for line in output.lines() {
        let Some(numbers) = line.strip_prefix("<<\"reached\", ") else { continue };
        let Some((node, steps)) = numbers.trim_end_matches('>').split_once(", ") else { continue };
        steps_of_nodes.insert(node, steps.parse().unwrap_or(0));
    }

    let reached: u64 = steps_of_nodes.values().sum();
    if reached == 0 || reached != exported {
        return Err(format!("TLC has checked {reached} of {exported} exported steps"));
    }
    Ok(())
}

/// Tests that TLC accepts all runs of a core, and that nothing is omitted.
pub(super) fn must_be_accepted(tlc: &Tlc, exporter: &Exporter) -> Result<String, String> {
    let Judgement { steps, rejection, omissions } = judge(tlc, exporter)?;
    if let Some((rejection, log)) = rejection {
        return Err(format!("{rejection}\n  trace  {log}"));
    }
    if !omissions.is_empty() {
        return Err(format!("TLC has not seen {}", Vec::from_iter(omissions).join("; ")));
    }
    Ok(format!("TLC accepts {} steps", grouped(steps as f64)))
}

/// Tests that the export refuses each scenario with given states, and an empty list of scenarios.
pub(super) fn must_be_refused(exporter: &Exporter) -> Result<String, String> {
    let refuses = |arguments: &[&str], reason: &str| match exporter.export(arguments) {
        Err(why) if why.contains(reason) => Ok(()),
        Err(why) => Err(format!("{why}; expected the reason {reason:?}")),
        Ok(_) => Err(format!("the export accepts {arguments:?}; expected the error {reason:?}")),
    };
    for name in REFUSED_SCENARIOS {
        refuses(&["scenarios", &scenario_file(name)], "starts in a given state")?;
    }
    refuses(&["scenarios"], "no step to export")?;
    Ok(REFUSED_SCENARIOS.join(", "))
}

/// Tests that `TraceRaft.tla` itself fails without a run, for users who run their own TLC.
pub(super) fn no_run_must_fail(tlc: &Tlc) -> Result<String, String> {
    const NO_RUN: &str = "---- MODULE Runs ----\nMaxServer == 1\nMaxTerm == 1\nStarts == {}\n\
                          Steps == <<>>\nEdges == <<>>\n====\n";
    match search(tlc, "no-run", NO_RUN) {
        Err(why) if why.contains("Error: Assumption") => Ok("an assumption fails".to_owned()),
        Err(why) => Err(why),
        Ok(report) => Err(format!("expected a false assumption; see {}", report.log)),
    }
}

#[test]
fn tlc_must_reach_each_exported_step() {
    let output = "<<\"reached\", 1, 2>>\n<<\"reached\", 2, 1>>\n<<\"reached\", 2, 1>>\n";
    assert_eq!(must_have_reached(output, 3), Ok(()));
    assert_eq!(must_have_reached(output, 4), Err("TLC has checked 3 of 4 exported steps".into()));
    assert!(must_have_reached("", 0).is_err());
}
