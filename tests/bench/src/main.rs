//! Benchmarks, each with a target.
//!
//! A target is an order of magnitude that any recent machine reaches. Each line contains the best
//! and the median round, and the ratio to the target. To find a few percent, use a profiler.
//!
//! Four options run the command `quorate` as a process:
//! - `--check` measures the exhaustive check, and its searches in this process;
//! - `--processes` measures the same in several processes;
//! - `--cluster` measures three servers under load and during failovers;
//! - `--models` writes the cost of each named model into `models/README.md`.
//!
//! Tests run all benchmarks with tiny sizes.

mod check;
mod checker;
mod child;
mod clients;
mod cluster;
mod covering;
mod figure;
mod log;
mod models;
mod named;
mod numbers;
mod operations;
mod processes;
mod readme;
mod replay;
mod scratch;
mod simulation;
mod summary;
mod three_servers;
mod trace;

use figure::Figure;
use std::process::ExitCode;
use summary::Summary;

struct Benchmark {
    name: &'static str,
    run: fn() -> Result<Vec<Figure>, String>,
}

const BENCHMARKS: &[Benchmark] = &[
    Benchmark { name: "core", run: operations::measure },
    Benchmark { name: "clients", run: clients::measure },
    Benchmark { name: "small", run: models::measure },
    Benchmark { name: "log", run: log::measure },
    Benchmark { name: "simulation", run: simulation::measure },
    Benchmark { name: "replay", run: replay::measure },
    Benchmark { name: "trace", run: trace::measure },
];

fn main() -> ExitCode {
    let wanted: Vec<String> = std::env::args().skip(1).collect();
    match wanted.split_first() {
        Some((option, parts)) if option == "--check" => return ExitCode::from(check::run(parts)),
        Some((option, parts)) if option == "--cluster" => {
            return ExitCode::from(cluster::run(parts));
        }
        Some((option, names)) if option == "--models" => return ExitCode::from(named::run(names)),
        Some((option, names)) if option == "--processes" => {
            return ExitCode::from(processes::run(names));
        }
        // A process of `--cluster embedding`.
        Some((option, words)) if option == "--replica" => {
            let served =
                cluster::embedding::serve(words).inspect_err(|why| eprintln!("replica: {why}"));
            return served.map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS);
        }
        _ => (),
    }
    let names: Vec<&str> = BENCHMARKS.iter().map(|benchmark| benchmark.name).collect();
    if let Some(unknown) = wanted.iter().find(|name| !names.contains(&name.as_str())) {
        eprintln!("benchmark: {unknown:?}; expected one of {}", names.join(", "));
        return ExitCode::from(64);
    }
    let is_wanted = |name: &str| wanted.is_empty() || wanted.iter().any(|wanted| wanted == name);
    println!("{}", figure::HEADER);
    let mut summary = Summary::default();
    for benchmark in BENCHMARKS.iter().filter(|benchmark| is_wanted(benchmark.name)) {
        summary.add(benchmark.name, (benchmark.run)());
    }
    ExitCode::from(summary.finish())
}
