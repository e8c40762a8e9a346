//! The cost of a long scenario, and how it grows with ten times the writes.
//!
//! Three servers commit one write after another. `replay` runs once to make the page, and once with
//! Log Matching as a formula. Each write evaluates that formula on the whole logs, so its time is
//! quadratic.

use crate::checker::build_command;
use crate::figure::{Figure, Goal};
use crate::scratch::ScratchDirectory;
use quorate_support::footprint::{children_cpu_seconds, memory};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, io, thread};

/// The number of writes in the shorter scenario.
const WRITES: usize = 1000;
/// The maximum factor by which a cost grows with ten times the writes.
const GROWTH: f64 = 15.0;
/// The name, the unit and the target of each cost of the shorter scenario.
const COSTS: [(&str, &str, Option<f64>); 3] =
    [("CPU time", "s", None), ("memory", "MiB", Some(256.0)), ("page", "MB", Some(5.0))];
/// Log Matching, as specifications of Raft state it.
const LOG_MATCHING: &str = r"
SameTermSamePrefix == \A i, j \in Server : \A n \in DOMAIN log[i] \cap DOMAIN log[j] :
    log[i][n].term = log[j][n].term => SubSeq(log[i], 1, n) = SubSeq(log[j], 1, n)
";
/// The maximum CPU seconds of the shorter scenario with that formula.
const FORMULA_SECONDS: f64 = 60.0;
/// The maximum factor by which that time grows with twice the writes. It is 4 for quadratic growth,
/// and 8 for cubic growth.
const FORMULA_GROWTH: f64 = 6.0;
/// The interval at which the memory is sampled.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Measures `quorate replay --html` and `quorate replay --invariant`.
pub(crate) fn measure() -> Result<Vec<Figure>, String> {
    let (program, directory) = (build_command()?, ScratchDirectory::new("bench-replay")?);
    let [short, long] = [WRITES, 10 * WRITES].map(|writes| {
        costs(&program, directory.path(), writes).map_err(|why| format!("{writes} writes: {why}"))
    });
    let mut figures = figures(short?, long?);

    let [half, whole] = [WRITES / 2, WRITES].map(|writes| {
        seconds_with_formula(&program, directory.path(), writes)
            .map_err(|why| format!("{writes} writes with a formula: {why}"))
    });
    figures.extend(formula_figures(half?, whole?));
    Ok(figures)
}

/// Returns the figures for the CPU seconds of half of the shorter scenario, and of all of it.
fn formula_figures(half: f64, whole: f64) -> [Figure; 2] {
    let figure = |what: &str, value, unit, target| Figure {
        name: format!("replay, Log Matching: {what}"),
        rounds: vec![value],
        unit,
        goal: Some(Goal::at_most(target)),
    };
    [
        figure("CPU time of 1,000 writes", whole, "s", FORMULA_SECONDS),
        figure("time relative to 500 writes", whole / half, "x", FORMULA_GROWTH),
    ]
}

fn figures(short: [f64; 3], long: [f64; 3]) -> Vec<Figure> {
    let figure = |name, value, unit, target: Option<f64>| Figure {
        name,
        rounds: vec![value],
        unit,
        goal: target.map(Goal::at_most),
    };
    let costs = COSTS.into_iter().zip(short).zip(long);
    let pairs = costs.map(|(((cost, unit, target), short), long)| {
        let growth = format!("replay: {cost} of 10,000 relative to 1,000");
        [
            figure(format!("replay: {cost} of 1,000 writes"), short, unit, target),
            figure(growth, long / short, "x", Some(GROWTH)),
        ]
    });
    pairs.flatten().collect()
}

/// Returns a scenario in which three servers commit one write after another.
fn scenario(writes: usize) -> String {
    let head = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2,n3}\nsettle\n";
    let writes: String =
        (1..=writes).map(|write| format!("propose n1 r{write}\nsettle\n")).collect();
    format!("{head}{writes}end\n")
}

/// Returns the [`COSTS`] of a scenario.
fn costs(program: &Path, directory: &Path, writes: usize) -> io::Result<[f64; 3]> {
    let (file, page) = (directory.join("run.txt"), directory.join("run.html"));
    fs::write(&file, scenario(writes))?;
    let mut command = Command::new(program);
    let [cpu, memory] = cpu_and_memory(command.arg("replay").arg(&file).arg("--html").arg(&page))?;
    Ok([cpu, memory, fs::metadata(page)?.len() as f64 / 1e6])
}

/// Returns the CPU seconds of a scenario with [`LOG_MATCHING`].
fn seconds_with_formula(program: &Path, directory: &Path, writes: usize) -> io::Result<f64> {
    let file = directory.join("run.txt");
    fs::write(&file, scenario(writes))?;
    let formula = directory.join("logs.tla");
    fs::write(&formula, LOG_MATCHING)?;

    let mut command = Command::new(program);
    let [cpu, _] = cpu_and_memory(command.arg("replay").arg(file).arg("--invariant").arg(formula))?;
    Ok(cpu)
}

/// Runs a command that must succeed. Returns its CPU seconds, and its peak memory in MiB.
pub(crate) fn cpu_and_memory(command: &mut Command) -> io::Result<[f64; 2]> {
    let cpu_seconds = || children_cpu_seconds().ok_or(io::Error::other("it needs Linux"));
    let (before, mut peak) = (cpu_seconds()?, 0);
    let mut child = command.stdout(Stdio::null()).spawn()?;
    while child.try_wait()?.is_none() {
        peak = peak.max(memory(child.id()).unwrap_or(0));
        thread::sleep(POLL_INTERVAL);
    }
    let status = child.wait()?;
    if !status.success() {
        return Err(io::Error::other(format!("{command:?}: {status}")));
    }
    Ok([cpu_seconds()? - before, peak as f64 / f64::from(1 << 20)])
}

#[test]
fn the_scenario_commits_its_writes_and_each_cost_has_a_ratio() {
    use quorate_specification::{Scenario, replay};
    let run = replay(&Scenario::parse(&scenario(3)).expect("a scenario")).expect("possible");
    assert_eq!(run.end.history.committed.len(), 4);
    let figures = figures([1.0, 2.0, 4.0], [10.0, 10.0, 10.0]);
    let values: Vec<f64> = figures.iter().map(|figure| figure.rounds[0]).collect();
    assert_eq!(values, [1.0, 10.0, 2.0, 5.0, 4.0, 2.5]);
}
