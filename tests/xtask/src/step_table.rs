//! The closing table of `cargo xtask test`: the verdict, the elapsed time and the CPU time of each
//! step.

use crate::selection::AGAIN_OPTION;
use crate::tally::Tally;

/// A step that has ended.
pub(crate) struct Row {
    pub(crate) name: &'static str,
    pub(crate) result: Tally,
    pub(crate) cost: Cost,
}

/// The time that a step has taken.
#[derive(Clone, Copy)]
pub(crate) enum Cost {
    Measured {
        elapsed_seconds: f64,
        cpu_seconds: f64,
    },
    /// Its process has ended without a report.
    Unknown,
    /// It has passed in an earlier run.
    Skipped,
}

/// Returns the result of a step in a word or two.
pub(crate) fn verdict(tally: &Tally) -> &'static str {
    match tally.exit_code() {
        0 => "passed",
        1 => "FAILED",
        _ if tally.passed == 0 => "NOT RUN",
        _ => "ran partly",
    }
}

/// Returns the table of a run. Steps overlap, so only their CPU times add up to the last row.
pub(crate) fn table(rows: &[Row], elapsed_seconds: f64) -> String {
    let mut lines = Vec::new();
    let mut total_cpu_seconds = 0.0;
    for Row { name, result, cost } in rows {
        let cost = match *cost {
            Cost::Measured { elapsed_seconds, cpu_seconds } => {
                total_cpu_seconds += cpu_seconds;
                times(elapsed_seconds, cpu_seconds)
            }
            Cost::Unknown => "not measured".to_owned(),
            Cost::Skipped => format!("in an earlier run; {AGAIN_OPTION} repeats it"),
        };
        lines.push(format!("{name:14} {:10} {cost}", verdict(result)));
    }
    lines.push(format!("{:25} {}", "elapsed", times(elapsed_seconds, total_cpu_seconds)));
    lines.join("\n")
}

fn times(elapsed_seconds: f64, cpu_seconds: f64) -> String {
    format!("{elapsed_seconds:7.1} s {cpu_seconds:8.1} CPU s")
}

#[test]
fn the_last_row_adds_the_cpu_times_of_this_run() {
    let row = |name, failed, cost| Row { name, result: Tally { failed, ..Tally::default() }, cost };
    let rows = [
        row("tests", 0, Cost::Measured { elapsed_seconds: 10.0, cpu_seconds: 15.5 }),
        row("lint", 1, Cost::Measured { elapsed_seconds: 11.0, cpu_seconds: 4.0 }),
        row("coq", 0, Cost::Skipped),
    ];
    let expected = [
        "tests          passed        10.0 s     15.5 CPU s",
        "lint           FAILED        11.0 s      4.0 CPU s",
        "coq            passed     in an earlier run; --again repeats it",
        "elapsed                      12.0 s     19.5 CPU s",
    ];
    assert_eq!(table(&rows, 12.0), expected.join("\n"));
}
