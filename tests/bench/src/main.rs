//! The benchmarks of `cargo xtask reproduce`, and the table of `cargo xtask models`.
//!
//! A benchmark prints the best and the median round of each figure, and its target if it has one.
//! It compares nothing with the documents, whose figures belong to one machine.

mod checker;
mod child;
mod cluster;
mod figure;
mod named;
mod numbers;
mod readme;
mod replay;
mod scratch;
mod searches;
mod summary;
mod trace;

use cluster::{Scale, embedding, endurance, failover, mixed, scripts, snapshots, tls, waiters};
use scratch::ScratchDirectory;
use std::path::Path;
use std::process::ExitCode;
use summary::Summary;

/// The name of a benchmark, and the function that runs it in an empty directory.
type Benchmark = (&'static str, fn(&Path, Scale, &mut Summary));

/// All benchmarks. `all` leaves out the last, which takes 90 minutes.
const BENCHMARKS: [Benchmark; 12] = [
    ("load", |directory, _, summary| cluster::measure_load(directory, summary)),
    ("mixed", |directory, _, summary| mixed::measure(directory, summary)),
    ("failover", |directory, _, summary| failover::measure(directory, summary)),
    ("tls", |directory, _, summary| tls::measure(directory, summary)),
    ("embedding", |directory, _, summary| embedding::measure(directory, summary)),
    ("waiters", |directory, _, summary| waiters::measure(directory, summary)),
    ("scripts", |directory, _, summary| scripts::measure(directory, summary)),
    ("snapshots", snapshots::measure),
    ("searches", |_, _, summary| summary.add("searches", searches::measure())),
    ("replay", |_, _, summary| summary.add("replay", replay::measure())),
    ("trace", |_, _, summary| summary.add("trace", trace::measure())),
    ("endurance", endurance::measure),
];

const USAGE_ERROR: u8 = 64;

fn main() -> ExitCode {
    ExitCode::from(run(&Vec::from_iter(std::env::args().skip(1))))
}

/// Returns the exit code: 3 if a measurement failed, and 64 for an unknown name or option.
fn run(arguments: &[String]) -> u8 {
    let summary = match arguments.split_first() {
        Some((option, names)) if option == "--models" => return named::run(names),
        // A process of the benchmark `embedding`.
        Some((option, words)) if option == "--replica" => {
            let served = embedding::serve(words).inspect_err(|why| eprintln!("replica: {why}"));
            return served.is_err().into();
        }
        Some((first, rest)) if first == "binaries" => cluster::compare_binaries(rest),
        _ => parse(arguments).map(|(benchmarks, scale)| measure(&benchmarks, scale)),
    };
    let summary = summary.inspect_err(|why| eprintln!("reproduce: {why}"));
    summary.map_or(USAGE_ERROR, |summary| summary.finish())
}

fn measure(benchmarks: &[Benchmark], scale: Scale) -> Summary {
    let mut summary = Summary::default();
    for (name, measure) in benchmarks {
        println!("\n{}", figure::HEADER);
        match ScratchDirectory::new(&format!("reproduce-{name}")) {
            Ok(directory) => measure(directory.path(), scale, &mut summary),
            Err(error) => summary.add(name, Err(error)),
        }
    }
    summary
}

/// Returns the benchmarks to run, and the scale of the long ones.
fn parse(arguments: &[String]) -> Result<(Vec<Benchmark>, Scale), String> {
    let (mut chosen, mut scale) = (Vec::new(), Scale { megabytes: 1_000, minutes: 90 });
    let names = BENCHMARKS.map(|(name, _)| name).join(", ");
    let expected = format!("expected all, {names}, or binaries OLD NEW");
    let mut arguments = arguments.iter();
    while let Some(word) = arguments.next() {
        let mut number = || {
            let text = arguments.next().map_or("", String::as_str);
            let number = text.parse().ok().filter(|number| (1..=10_000).contains(number));
            number.ok_or_else(|| format!("{word} {text:?}; expected a number up to 10000"))
        };
        match (word.as_str(), BENCHMARKS.iter().find(|(name, _)| name == word)) {
            (_, Some(benchmark)) => chosen.push(*benchmark),
            ("all", _) => chosen.extend(&BENCHMARKS[..BENCHMARKS.len() - 1]),
            ("--megabytes", _) => scale.megabytes = number()?,
            ("--minutes", _) => scale.minutes = number()? as u64,
            _ => return Err(format!("{word:?}; {expected}")),
        }
    }
    if chosen.is_empty() { Err(expected) } else { Ok((chosen, scale)) }
}

#[cfg(test)]
mod tests {
    use super::{Scale, USAGE_ERROR, parse, run};

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(String::from).collect()
    }

    #[test]
    fn unknown_names_and_options_are_usage_errors() {
        let names =
            ["", "laod", "--minutes", "endurance --minutes x", "--megabytes 0", "all --agian"];
        let pairs = ["binaries /bin/sh", "binaries /bin/sh /", "binaries /bin/sh /bin/sh load"];
        for line in names.into_iter().chain(pairs) {
            assert_eq!(run(&words(line)), USAGE_ERROR, "{line}");
        }
    }

    #[test]
    fn all_is_what_the_measurements_publish() {
        let (all, _) = parse(&words("all")).expect("valid");
        let document = include_str!("../../../src/guide/measurements.md");
        for (name, _) in &all {
            assert!(document.contains(&format!("`cargo xtask reproduce {name}`")), "{name}");
        }
        let (long, scale) = parse(&words("endurance --minutes 5 --megabytes 20")).expect("valid");
        assert!(all.iter().all(|(name, _)| *name != long[0].0));
        assert_eq!(scale, Scale { megabytes: 20, minutes: 5 });
    }
}
