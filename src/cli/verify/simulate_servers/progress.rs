//! Reports the progress of a long simulation on the terminal, and saves it in a file.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::output_file;
use crate::cli::shell::text::{count, grouped, seconds};
use crate::cli::shell::text_file::TextFile;
use quorate_simulation::{Goal, Total};
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

const PROGRESS: TextFile = TextFile {
    what: "the progress of quorate simulate-servers",
    remedy: "another file",
    max_bytes: 1 << 20,
};

/// Formats a simulated time, which may be as long as days.
pub(crate) fn simulated(time: Duration) -> String {
    let seconds = time.as_secs_f64();
    match seconds {
        ..120.0 => format!("{seconds:.1} s"),
        ..7_200.0 => format!("{:.1} minutes", seconds / 60.0),
        ..172_800.0 => format!("{:.1} hours", seconds / 3_600.0),
        _ => format!("{:.2} days", seconds / 86_400.0),
    }
}

/// Describes the progress since `begin`.
pub(crate) fn line(elapsed: Duration, begin: &Total, total: &Total, goal: Goal) -> String {
    let share = match goal {
        Goal::Seed(end) => {
            total.runs as f64 / (total.runs + end.saturating_sub(total.next_seed)).max(1) as f64
        }
        Goal::Simulated(time) => total.simulated.as_secs_f64() / time.as_secs_f64(),
        Goal::Replaced(servers) => total.replacements as f64 / servers as f64,
    };
    // The last run usually overshoots the goal.
    let share = share.min(1.0);
    let new = total.simulated.saturating_sub(begin.simulated).as_secs_f64();
    let rate = new / elapsed.as_secs_f64().max(0.001);
    let left = (total.simulated.as_secs_f64() / share.max(0.001) * (1.0 - share)) / rate.max(0.001);
    format!(
        "{}: {} simulated ({:.0} %), {left:.0} s left, {rate:.0} times real time",
        seconds(elapsed),
        simulated(total.simulated),
        share * 100.0
    )
}

/// Reads the progress of an earlier run. Returns nothing if there is no file.
pub(crate) fn read(file: &Path) -> Result<Option<Total>, Failure> {
    let Some(text) = PROGRESS.read_if_present(file)? else { return Ok(None) };
    let value: Value = serde_json::from_str(&text).unwrap_or_default();
    let number = |name: &str| value.get(name).and_then(Value::as_u64);
    let total = || {
        Some(Total {
            runs: number("runs")?,
            simulated: Duration::from_millis(number("simulated_ms")?),
            requests: number("requests")?,
            faults: number("faults")?,
            // The field is optional, so that files without it can still be resumed.
            replacements: number("replacements").unwrap_or_default(),
            dead: number("dead").unwrap_or_default(),
            undecided: number("undecided")?,
            next_seed: number("next_seed")?,
        })
    };
    total().map(Some).ok_or_else(|| {
        let expected = format!("expected {}; try {}", PROGRESS.what, PROGRESS.remedy);
        Failure::new(Exit::BadData, format_args!("--progress: {}: {expected}", file.display()))
    })
}

/// Saves the progress. A run that was interrupted is repeated on resumption.
pub(crate) fn write(file: &Path, total: &Total) -> Result<(), Failure> {
    let text = json!({
        "runs": total.runs,
        "simulated_ms": total.simulated.as_millis() as u64,
        "requests": total.requests,
        "faults": total.faults,
        "replacements": total.replacements,
        "dead": total.dead,
        "undecided": total.undecided,
        "next_seed": total.next_seed,
    });
    output_file::write(file, &format!("{text:#}\n"))
}

fn counted(number: u64, noun: &str) -> String {
    count(usize::try_from(number).unwrap_or(usize::MAX), noun)
}

/// Describes what happened in a number of runs.
pub(crate) fn happened(total: &Total) -> String {
    format!(
        "{} in {}, with {} and {}",
        simulated(total.simulated),
        counted(total.runs, "run"),
        counted(total.requests, "request"),
        counted(total.faults, "fault")
    )
}

/// Describes the membership changes in a number of runs.
pub(crate) fn replaced(total: &Total) -> String {
    format!("{}, {} of them dead", counted(total.replacements, "server"), grouped(total.dead))
}

#[test]
fn printed_times_are_accepted() {
    for time in [90, 150, 9_000, 216_000].map(Duration::from_secs) {
        assert_eq!(crate::cli::shell::values::time_limit(&simulated(time)), Ok(time));
    }
}

#[test]
fn progress_ends_at_100_percent() {
    let second = Duration::from_secs(1);
    let begin = Total::default();
    let total = Total { runs: 3, next_seed: 4, simulated: second * 9, replacements: 5, ..begin };
    for goal in [Goal::Seed(2), Goal::Simulated(second), Goal::Replaced(1)] {
        let text = line(second, &begin, &total, goal);
        assert!(text.contains("(100 %), 0 s left"), "{text}");
    }
}
