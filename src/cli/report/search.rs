//! The lines that describe an exhaustive search in the reports of `check`, `show`, `gate` and `ci`.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::text::{grouped, labelled};
use quorate_cluster::{ActionKind, Budget, NetworkKind, Snapshots, SyncGranularity};
use quorate_models::{ANY, Bounds, CheckOutcome, Contradiction};

/// The width of labels.
pub(crate) const WIDTH: usize = 10;

/// Returns a row of a report.
pub(crate) fn line(label: &str, text: &str) -> String {
    labelled(label, WIDTH, text)
}

/// Describes what a check is about to do, in one line.
pub(crate) fn subject(name: &str, changes: &str, bounds: &Bounds) -> String {
    let mode = bounds.why_plain().map(|why| format!("; plain mode, because {why}"));
    format!("{name}{changes}: {}{}", in_short(bounds), mode.unwrap_or_default())
}

/// Summarises the bounds: the sizes, each budget that is not zero, and each feature that is on.
fn in_short(bounds: &Bounds) -> String {
    let mut parts = vec![format!("servers {}", bounds.servers)];
    let voters = bounds.setup().voters;
    if voters < bounds.servers {
        parts.push(format!("initial voters {voters}"));
    }
    if bounds.learners > 0 {
        parts.push(format!("initial learners {}", bounds.learners));
    }
    parts.push(format!("terms to {}", bounds.max_term));
    parts.push(format!("logs to {}", bounds.max_log));

    for (kind, Budget { name, .. }, limit) in bounds.budgets() {
        let is_repeated = kind == ActionKind::Duplicate && bounds.network == NetworkKind::Facts;
        if is_repeated || limit == ANY {
            parts.push(format!("any {name}"));
        } else if limit > 0 {
            parts.push(format!("{name} {limit}"));
        }
    }

    for (feature, is_on) in [
        ("snapshots", bounds.snapshots != Snapshots::Never),
        ("Pre-Vote", bounds.pre_vote),
        ("CheckQuorum", bounds.leader_timeouts),
    ] {
        if is_on {
            parts.push(feature.to_owned());
        }
    }
    parts.join(", ")
}

/// Returns the end of a claim that no run is shorter. A search minimises atomic steps, but a report
/// also numbers the syncs and snapshots inside them.
pub(crate) const fn uncounted_steps(bounds: &Bounds) -> &'static str {
    match (bounds.sync, bounds.snapshots) {
        (SyncGranularity::Immediate, Snapshots::Immediate) => ", not counting syncs and snapshots",
        (SyncGranularity::Immediate, _) => ", not counting syncs",
        (_, Snapshots::Immediate) => ", not counting snapshots",
        _ => "",
    }
}

/// Says which count differs from the recorded one.
pub(crate) fn changed_count(outcome: &CheckOutcome, recorded: u64) -> String {
    let (what, found) = match outcome.changed_sets {
        Some(sets) => ("combinations of server states", sets),
        None => ("states", outcome.report.counts.distinct),
    };
    format!("{} {what} are recorded, not {}", grouped(recorded), grouped(found))
}

/// Returns the line that keeps a changed count from reading as a verdict on the edit.
pub(crate) fn meaning_of_changed_count() -> String {
    let text = "the protocol has changed, and may be unsafe; these bounds show no violation, but most \
                bugs need others, which the gate tries; if it passes, `cargo xtask renew` records \
                the counts that CI compares";
    line("meaning", text)
}

/// Returns a line for each assumption because of which a search was repeated.
pub(crate) fn repeated_rows(contradictions: &[Contradiction], width: usize) -> String {
    let row = |found: &Contradiction| {
        labelled("repeated", width, &format!("{}, because {found}", found.fallback()))
    };
    contradictions.iter().map(row).collect()
}

/// Returns the command of a stopped covering search with the network of facts, unless it has it.
/// That network allows more runs, but one of its states covers many of the other network.
pub(crate) fn with_facts(line: &CommandLine, bounds: &Bounds) -> Option<CommandLine> {
    let may_gain = bounds.network == NetworkKind::InFlight;
    may_gain.then(|| line.without("--duplicates").with("--network", "facts"))
}

/// Returns the last lines. They are not wrapped, so that commands can be pasted.
pub(crate) fn next(commands: &[String]) -> String {
    let labels = std::iter::once("next").chain(std::iter::repeat(""));
    commands
        .iter()
        .zip(labels)
        .map(|(command, label)| format!("  {label:WIDTH$} {command}\n"))
        .collect()
}

#[test]
fn a_bound_that_can_be_zero_is_shown_if_it_is_not() {
    use quorate_models::{BOUNDS, Domain};

    for bound in BOUNDS {
        if let Domain::Number(0, _) | Domain::Budget(_) = bound.domain {
            let mut bounds = Bounds::LEAST;
            bound.parse(&mut bounds, "2").expect("a permitted value");
            let summary = in_short(&bounds);
            let name = bound.flag.replace('-', " ");
            assert!(summary.contains(&format!("{name} 2")), "{name}: {summary}");
        }
    }
}
