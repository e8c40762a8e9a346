//! `cargo xtask bench-processes`: the check on disk and in several processes.
//!
//! Without names, it compares two processes with one. With names of models, or `all`, it checks
//! that each has its recorded number of states with 1, 2 and 4 processes. `all` leaves out the
//! models of the covering search, which runs in one process.

use crate::checker::{Checked, Checker};
use crate::figure::{Figure, Goal, HEADER};
use crate::summary::Summary;
use quorate_models::{NAMED, find};

const ROUNDS: usize = 3;

/// Runs the benchmark, and returns the exit code.
pub(crate) fn run(names: &[String]) -> u8 {
    let names: Vec<&str> = match names {
        [all] if all == "all" => {
            let models = NAMED.iter().filter(|model| !model.covers_by_default());
            models.map(|model| model.name).collect()
        }
        _ => names.iter().map(String::as_str).collect(),
    };
    if let Some(unknown) = names.iter().find(|name| find(name).is_none()) {
        eprintln!("model: {unknown:?}; expected `all`, or a name from `quorate list`");
        return 64;
    }
    let mut summary = Summary::default();
    let checker = Checker::build_distributed();
    let checker = || checker.as_ref().map_err(String::clone);
    println!("{HEADER}");
    if names.is_empty() {
        summary.add("processes", checker().and_then(compare));
    }
    for name in names {
        summary.add(name, checker().and_then(|checker| recount(checker, name)));
    }
    summary.finish()
}

/// Runs a whole check. Another number of states than the recorded one is an error.
fn check(checker: &Checker, line: &str) -> Result<Checked, String> {
    checker.check(&line.split(' ').map(String::from).collect::<Vec<_>>())?.complete()
}

fn recount(checker: &Checker, model: &str) -> Result<Vec<Figure>, String> {
    let figure = |processes| {
        let name = format!("{model} --processes {processes}");
        Ok(Figure { rounds: vec![check(checker, &name)?.seconds], name, unit: "s", goal: None })
    };
    [1, 2, 4].into_iter().map(figure).collect()
}

/// Searches `standard` with two threads in turns: in two processes, on disk, and in memory.
fn compare(checker: &Checker) -> Result<Vec<Figure>, String> {
    let figure = |name: &str, unit, goal: Goal| Figure {
        name: format!("two processes: {name}"),
        rounds: Vec::new(),
        unit,
        goal: Some(goal.by_median()),
    };
    let mut figures = vec![
        figure("speed, by two threads on disk", "x", Goal::at_least(0.8)),
        figure("speed, by two threads in memory", "x", Goal::at_least(0.8)),
        figure("sent for a distinct state", "B", Goal::at_most(8.0)),
    ];
    for _ in 0..ROUNDS {
        let two = check(checker, "standard --processes 2 --threads 1")?;
        let on_disk = check(checker, "standard --processes 1 --threads 2")?;
        let in_memory = check(checker, "standard --search dfs --threads 2")?;
        let sent = two.sent_bytes.ok_or("report: no sent bytes")? as f64;
        figures[0].rounds.push(on_disk.seconds / two.seconds);
        figures[1].rounds.push(in_memory.seconds / two.seconds);
        figures[2].rounds.push(sent / two.counts.distinct as f64);
    }
    Ok(figures)
}
