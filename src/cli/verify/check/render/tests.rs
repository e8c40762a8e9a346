use super::WELL_KNOWN;
use crate::cli::report::end_to_end::Resources;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::text::grouped;
use crate::cli::verify::check::Run;
use crate::cli::verify::check::arguments::CheckArguments;
use crate::cli::verify::check::finished::Finished;
use crate::cli::verify::check::resolved::Resolved;
use quorate_models::{Bounds, CheckOutcome, Mode, Named, StopReason, Stopper, Verdict, find};
use quorate_specification::PROPERTIES;
use quorate_specification::custom::Properties;
use std::time::Instant;

/// Parses a command line of `quorate check`.
fn parse(line: &str) -> (CheckArguments, CommandLine) {
    let words = ["check"].into_iter().chain(line.split_whitespace());
    (CheckArguments::of(line), CommandLine(words.map(Into::into).collect()))
}

/// The report of a check.
struct Checked {
    outcome: CheckOutcome,
    text: String,
    verdict: String,
    next: String,
    json: serde_json::Value,
}

/// Returns the model that a command line begins with.
fn model(line: &str) -> &'static Named {
    line.split(' ').next().and_then(find).expect("a model of the protocol")
}

fn checked(line: &str, model: &Named) -> Checked {
    let (arguments, _) = parse(line);
    let outcome =
        Resolved::new(&arguments, model).check().limits(arguments.limits()).run(&mut |_| {});
    described(line, model, outcome.expect("a verdict"))
}

fn described(line: &str, model: &Named, outcome: CheckOutcome) -> Checked {
    let (arguments, line) = parse(line);
    let (arguments, line) = (&arguments, &line);
    let custom = &Properties::default();
    let resolved = &Resolved::new(arguments, model);
    let finished = Finished {
        end_to_end: None,
        arguments,
        line,
        resolved,
        check: resolved.check(),
        custom,
        outcome,
        verdicts: Vec::new(),
        evaluated: None,
        merged: None,
        folder: None,
        processes: 1,
    };
    let (text, json) = (finished.text(), finished.json());
    let next = text.lines().find_map(|line| line.strip_prefix("  next       "));
    let next = next.unwrap_or_default().to_owned();
    let verdict = text.lines().next().unwrap_or_default().to_owned();
    Checked { outcome: finished.outcome, text, verdict, next, json }
}

#[test]
fn vacuous_check_names_the_missing_goal() {
    let required = &["leader_elected", "read_served"];
    let found = checked("pair", &Named { required, ..*model("pair") });
    assert_eq!(found.verdict, "VACUOUS: no violation, but the model never reached read_served");
    assert_eq!(found.next, "quorate list");
    assert_eq!(found.json["verdict"], "vacuous");
    assert_eq!(found.json["missing"][0], "read_served");
}

#[test]
fn changed_count_names_both_counts() {
    let found = checked("pair", &Named { name: "small", ..*model("pair") });
    assert!(found.text.contains("\n  not seen   two leaders at once"), "{}", found.text);
    let [small, pair] = ["small", "pair"].map(|name| model(name).recorded(Mode::Fast).unwrap());
    let change = format!("{} states are recorded, not {}", grouped(small), grouped(pair));
    assert_eq!(found.verdict, format!("COUNT CHANGED: {change}"));
    assert_eq!(found.next, "quorate gate");
    assert!(found.text.contains("`cargo xtask renew`"), "{}", found.text);
    assert_eq!(found.json["verdict"], "count changed");
}

#[test]
fn wrong_recorded_sets_of_servers_fail_the_check() {
    let bounds = Bounds { servers: 1, ..Bounds::LEAST };
    let line = "shipped-small --search dfs";
    let found = checked(line, &Named { bounds, required: &[], ..*model(line) });
    let sets = grouped(model(line).recorded_sets().unwrap());
    let verdict =
        format!("COUNT CHANGED: {sets} combinations of server states are recorded, not 4");
    assert_eq!(found.verdict, verdict);
    assert_eq!(found.json["verdict"], "count changed");
}

#[test]
fn immediate_syncs_are_not_reported_as_missing() {
    let found = checked("small --servers 2 --sync at-once -v", model("small"));
    let actions = "all 4 possible kinds happened; every write is durable at once\n";
    assert!(found.text.contains(actions) && !found.text.contains("sync 0"), "{}", found.text);
    assert_eq!(found.json["actions"]["sync"], 0, "programs read this field");
}

#[test]
fn stopped_check_names_the_limit_and_a_greater_one() {
    let cases = [
        (
            "elections --time-limit 0.001s",
            ("the time limit of 0.001 s", "quorate check elections --time-limit 0.004s"),
        ),
        (
            "elections --state-limit 1",
            ("the limit of 1 distinct states", "quorate check elections --state-limit 10"),
        ),
        (
            "elections --memory-limit 1M --search bfs",
            (
                "the memory limit of 1 MiB",
                "quorate check elections --memory-limit 1M --search disk",
            ),
        ),
    ];
    for (line, (reason, next)) in cases {
        let found = checked(line, model(line));
        let begin = format!("INCOMPLETE: stopped by {reason}; no violation in ");
        assert!(found.verdict.starts_with(&begin), "{}", found.verdict);
        assert_eq!(found.next, next);
        assert_eq!(found.json["stopped_by"], reason);
    }
}

#[test]
fn interrupted_check_suggests_the_same_command() {
    let line = "elections --threads 2";
    let stopper = Stopper::default();
    stopper.interrupt();
    let outcome = Resolved::of(line).check().stopper(stopper).run(&mut |_| {});
    let mut found = described(line, model(line), outcome.expect("a verdict"));
    assert!(
        found.verdict.starts_with("INCOMPLETE: stopped by an interrupt; "),
        "{}",
        found.verdict
    );
    assert_eq!(found.next, "quorate check elections --threads 2");
    found.outcome.report.verdict = Verdict::Incomplete(StopReason::Panicked);
    let panicked = described(line, model(line), found.outcome);
    assert!(panicked.text.starts_with("INCOMPLETE: stopped by a bug"), "{}", panicked.text);
    assert_eq!(panicked.next, "quorate check elections --threads 1");
}

#[test]
fn large_check_names_the_size_of_fingerprints() {
    let mut small = checked("small", model("small"));
    assert!(!small.text.contains("fingerprint"), "{}", small.text);
    // There are 5 * 10^19 pairs of states, and 1.2 * 10^24 fingerprints.
    small.outcome.report.counts.distinct = 10_000_000_000;
    let large = described("small", model("small"), small.outcome);
    assert!(large.text.contains("of 80 bits with odds below 1 in 10^4\n"), "{}", large.text);
    assert_eq!(large.json["fingerprint_bits"], 80);
}

#[test]
fn other_bounds_have_no_recorded_counts_and_no_required_goals() {
    let recorded_and_required = |line| {
        let check = Resolved::of(line).check();
        (check.recorded_states().is_some(), !check.required_goals().is_empty())
    };
    assert_eq!(recorded_and_required("pair --crashes 0"), (false, false));
    assert_eq!(recorded_and_required("pair --crashes 1"), (true, true), "the model has one crash");
    // Without the abstract protocol there are fewer states.
    assert_eq!(recorded_and_required("pair --property VoteOnce"), (false, true));
    assert_eq!(recorded_and_required("pair --property Refinement"), (true, true));
}

#[test]
fn flags_exempt_a_search_from_the_recorded_sets_of_servers() {
    let recorded_sets = |text| {
        let ((arguments, line), begun) = (&parse(text), Instant::now());
        let (custom, limits) = (&Properties::default(), arguments.limits());
        let resolved = &Resolved::of(text);
        let run = Run { arguments, line, resolved, custom, begun, formulas: None };
        let resources = Resources { threads: 1, limits, begun, stopper: Stopper::default() };
        run.check(&resources).recorded_sets()
    };
    assert_eq!(recorded_sets("pair"), Some(656));
    for line in ["pair --plain", "pair --crashes 0", "pair --update-counts"] {
        assert_eq!(recorded_sets(line), None, "{line}");
    }
}

#[test]
fn the_properties_that_a_report_names_are_checked() {
    for name in WELL_KNOWN {
        assert!(PROPERTIES.iter().any(|property| property.name == name), "{name}");
    }
}
