use crate::cli::check::arguments::CheckArguments;
use crate::cli::check::finished::Finished;
use crate::cli::command_line::CommandLine;
use clap::{Args, Command, FromArgMatches};
use quorate_models::{Limits, Options, Report, StopReason, Verdict, check};
use quorate_specification::custom::Properties;
use std::time::Duration;

/// Parses a command line of `quorate check`.
fn parse(line: &str) -> (CheckArguments, CommandLine) {
    let line = CommandLine(format!("check {line}").split_whitespace().map(Into::into).collect());
    let command = Command::new("check").no_binary_name(true).args_override_self(true);
    let matches = CheckArguments::augment_args(command).try_get_matches_from(line.options());
    let arguments = CheckArguments::from_arg_matches(&matches.expect("the line is correct"));
    (arguments.expect("the line is correct"), line)
}

/// The report of a check.
struct Checked {
    report: Report,
    text: String,
    verdict: String,
    next: String,
    json: serde_json::Value,
}

fn checked(line: &str, options: &Options) -> Checked {
    let (arguments, _) = parse(line);
    let model = arguments.model().expect("a model of the protocol");
    described(line, check(&arguments.bounds(model), options, &mut |_| {}))
}

fn described(line: &str, report: Report) -> Checked {
    let (arguments, line) = parse(line);
    let model = arguments.model().expect("a model of the protocol");
    let (arguments, line) = (&arguments, &line);
    let custom = &Properties::default();
    let mut finished = Finished {
        end_to_end: None,
        arguments,
        line,
        model,
        custom,
        report,
        covered: None,
        evaluated: None,
        merged: None,
        folder: None,
        processes: 1,
    };
    finished.compare_sets();
    let (text, json) = (finished.text(), finished.json());
    let next = text.lines().find_map(|line| line.strip_prefix("  next       "));
    let next = next.unwrap_or_default().to_owned();
    let verdict = text.lines().next().unwrap_or_default().to_owned();
    Checked { report: finished.report, text, verdict, next, json }
}

#[test]
fn vacuous_check_names_the_missing_goal() {
    let required = &["leader_elected", "read_served"];
    let found = checked("pair", &Options { required, ..Options::default() });
    assert_eq!(found.verdict, "VACUOUS: no violation, but the model never reached read_served");
    assert_eq!(found.next, "quorate list");
    assert_eq!(found.json["verdict"], "vacuous");
    assert_eq!(found.json["missing"][0], "read_served");
}

#[test]
fn changed_count_names_both_counts() {
    let recorded = Some(1_000);
    let found = checked("pair", &Options { recorded, ..Options::default() });
    let verdict = "COUNT CHANGED: no violation, but 1,000 states are recorded, not 2,897";
    assert_eq!((found.verdict.as_str(), found.next.as_str()), (verdict, "quorate inductive"));
    assert_eq!(found.json["verdict"], "count changed");
}

#[test]
fn other_sets_of_servers_fail_a_search_with_the_recorded_states() {
    let right = checked("pair", &Options::default());
    assert_eq!(right.json["verdict"], "exhausted");
    let report = Report { recoveries: Some(655), ..right.report };
    let found = described("pair", report.clone());
    let verdict = "COUNT CHANGED: no violation, but 656 sets of servers are recorded, not 655";
    assert_eq!(found.verdict, verdict);
    // These searches do not count all sets, or count other ones.
    let resumed = described("pair", Report { restored: 1, ..report.clone() });
    assert_eq!(resumed.json["verdict"], "exhausted");
    for line in ["pair --plain", "pair --crashes 0", "pair --update-counts"] {
        assert_eq!(described(line, report.clone()).json["verdict"], "exhausted", "{line}");
    }
}

#[test]
fn stopped_check_names_the_limit_and_a_greater_one() {
    let cases = [
        (
            "elections --time-limit 0.001s",
            Limits { time: Some(Duration::from_millis(1)), ..Limits::default() },
            ("the time limit of 0.001 s", "quorate check elections --time-limit 0.004s"),
        ),
        (
            "elections --state-limit 1",
            Limits { states: Some(1), ..Limits::default() },
            ("the limit of 1 distinct states", "quorate check elections --state-limit 10"),
        ),
        (
            "elections --memory-limit 1M --search bfs",
            Limits { memory: Some(1 << 20), ..Limits::default() },
            (
                "the memory limit of 1 MiB",
                "quorate check elections --memory-limit 1M --search disk",
            ),
        ),
    ];
    for (line, limits, (reason, next)) in cases {
        let found = checked(line, &Options { limits, ..Options::default() });
        let begin = format!("INCOMPLETE: stopped by {reason}; no violation in ");
        assert!(found.verdict.starts_with(&begin), "{}", found.verdict);
        assert_eq!(found.next, next);
        assert_eq!(found.json["stopped_by"], reason);
    }
}

#[test]
fn interrupted_check_suggests_the_same_command() {
    let line = "elections --threads 2";
    let options = Options::default();
    options.stopper.interrupt();
    let found = checked(line, &options);
    assert!(
        found.verdict.starts_with("INCOMPLETE: stopped by an interrupt; "),
        "{}",
        found.verdict
    );
    assert_eq!(found.next, "quorate check elections --threads 2");
    let verdict = Verdict::Incomplete(StopReason::Panicked);
    let panicked = described(line, Report { verdict, ..found.report });
    assert!(panicked.text.starts_with("INCOMPLETE: stopped by a bug"), "{}", panicked.text);
    assert_eq!(panicked.next, "quorate check elections --threads 1");
}

#[test]
fn large_check_names_the_size_of_fingerprints() {
    let mut small = checked("small", &Options::default());
    assert!(!small.text.contains("fingerprint"), "{}", small.text);
    // There are 5 * 10^19 pairs of states, and 1.2 * 10^24 fingerprints.
    small.report.counts.distinct = 10_000_000_000;
    let large = described("small", small.report);
    assert!(large.text.contains("of 80 bits with odds below 1 in 10^4\n"), "{}", large.text);
    assert_eq!(large.json["fingerprint_bits"], 80);
}

#[test]
fn other_bounds_have_no_recorded_counts_and_no_required_goals() {
    let recorded_and_required = |line| {
        let (arguments, _) = parse(line);
        let model = arguments.model().expect("a model of the protocol");
        (arguments.recorded(model).is_some(), !arguments.required(model).is_empty())
    };
    assert_eq!(recorded_and_required("pair --crashes 0"), (false, false));
    assert_eq!(recorded_and_required("pair --crashes 1"), (true, true), "the model has one crash");
    // Without the abstract protocol there are fewer states.
    assert_eq!(recorded_and_required("pair --property VoteOnce"), (false, true));
    assert_eq!(recorded_and_required("pair --property Refinement"), (true, true));
}
