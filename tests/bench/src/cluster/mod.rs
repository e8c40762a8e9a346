//! Benchmarks of three servers on this machine, with etcd, Redis and the disk as references.
//!
//! Absolute figures depend on the machine. The load is therefore measured in turns with three
//! references:
//! - three servers of etcd, with the same guarantees;
//! - one server of Redis that makes each write durable, and does not replicate;
//! - [`limit`], batches of writes to three logs in this process, without sockets, protocol or
//!   store.
//!
//! All data is in the build directory, on the same disk. All systems get the same load.

mod compare;
mod connections;
pub(crate) mod embedding;
mod endurance;
mod etcd;
mod failover;
#[cfg(feature = "etcd")]
mod grpc;
mod limit;
mod load;
mod report;
mod rounds;
mod servers;
mod snapshots;
mod tls;
mod usage;
mod waiters;
mod watch;

use crate::figure::HEADER;
use crate::scratch::ScratchDirectory;
use crate::summary::{Summary, prints_rows};
use std::path::Path;
use watch::Scale;

type Measure = fn(&Path, Scale, &mut Summary);

/// A part of the benchmark, with its name.
type Part = (&'static str, Measure);

const PARTS: [Part; 7] = [
    ("load", |directory, _, summary| measure_load(directory, summary)),
    ("failover", |directory, _, summary| failover::measure(directory, summary)),
    ("tls", |directory, _, summary| tls::measure(directory, summary)),
    ("embedding", |directory, _, summary| embedding::measure(directory, summary)),
    ("waiters", |directory, _, summary| waiters::measure(directory, summary)),
    ("snapshots", snapshots::measure),
    ("endurance", endurance::measure),
];

/// The number of parts that run if none is named. The others need more time and memory.
const SHORT_PARTS: usize = 2;

const USAGE_ERROR: u8 = 64;

/// Measures the named parts, or the short ones. Returns the exit code: 3 if a measurement failed,
/// and 64 for an unknown part or option. A missed target is no failure.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let summary = match arguments.split_first() {
        Some((first, rest)) if first == "compare" => compare_binaries(rest),
        _ => measure_parts(arguments),
    };
    let summary = summary.inspect_err(|why| eprintln!("benchmark: {why}"));
    summary.map_or(USAGE_ERROR, |summary| summary.finish())
}

fn compare_binaries(arguments: &[String]) -> Result<Summary, String> {
    let (programs, parts) = compare::parse(arguments)?;
    let mut summary = Summary::default();
    println!("{}", compare::HEADER);
    for (name, measure) in parts {
        let directory = ScratchDirectory::new(&format!("bench-compare-{name}"));
        let result = directory.and_then(|directory| measure(&programs, directory.path()));
        summary.add(name, result.map(|()| Vec::new()));
    }
    Ok(summary)
}

fn measure_parts(arguments: &[String]) -> Result<Summary, String> {
    let (parts, scale) = parse(arguments)?;
    let mut summary = Summary::default();
    for (name, measure) in parts {
        println!("\n{HEADER}");
        match ScratchDirectory::new(&format!("bench-cluster-{name}")) {
            Ok(directory) => measure(directory.path(), scale, &mut summary),
            Err(error) => summary.add(name, Err(error)),
        }
    }
    Ok(summary)
}

/// Returns the parts to measure, and the scale of the long ones.
fn parse(arguments: &[String]) -> Result<(Vec<Part>, Scale), String> {
    let (mut parts, mut scale) = (Vec::new(), Scale { megabytes: 1_000, minutes: 90 });
    let mut arguments = arguments.iter();
    while let Some(word) = arguments.next() {
        let mut number = || {
            let text = arguments.next().map_or("", String::as_str);
            let number = text.parse().ok().filter(|number| (1..=10_000).contains(number));
            number.ok_or_else(|| format!("{word} {text:?}; expected a number up to 10000"))
        };
        match (word.as_str(), PARTS.iter().find(|(name, _)| name == word)) {
            (_, Some(part)) => parts.push(*part),
            ("--megabytes", _) => scale.megabytes = number()?,
            ("--minutes", _) => scale.minutes = number()? as u64,
            _ => {
                let names = PARTS.map(|(name, _)| name).join(", ");
                return Err(format!("{word:?}; expected {names}, --megabytes N or --minutes N"));
            }
        }
    }
    if parts.is_empty() {
        parts.extend(&PARTS[..SHORT_PARTS]);
    }
    Ok((parts, scale))
}

fn measure_load(directory: &Path, summary: &mut Summary) {
    let rounds = rounds::measure(directory);
    for (system, samples) in &rounds.systems {
        summary.add(system.name(), samples.as_ref().map(|_| Vec::new()));
    }
    summary.add("disks alone", rounds.limit.as_ref().map(|_| Vec::new()));
    summary.add("load", Ok::<_, String>([rounds.targets(), rounds.ratios()].concat()));
    println!("{}", rounds.tables());
    if prints_rows() {
        println!("{}", rounds.document());
    }
}

#[cfg(test)]
mod tests {
    use super::{Scale, USAGE_ERROR, parse, run};

    #[test]
    fn unknown_parts_and_options_are_usage_errors() {
        let parts = ["laod", "--minutes", "endurance --minutes x", "--megabytes 0", "--hours 1"];
        let pairs = ["compare /bin/sh", "compare /bin/sh /", "compare /bin/sh /bin/sh load"];
        for line in parts.into_iter().chain(pairs) {
            let words: Vec<String> = line.split(' ').map(String::from).collect();
            assert_eq!(run(&words), USAGE_ERROR, "{line}");
        }
    }

    #[test]
    fn long_parts_run_only_if_they_are_named() {
        let parsed = |line: &str| {
            let words: Vec<String> = line.split_whitespace().map(String::from).collect();
            let (parts, scale) = parse(&words).expect("valid");
            (parts.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(" "), scale)
        };
        let scale = |megabytes, minutes| Scale { megabytes, minutes };
        assert_eq!(parsed(""), ("load failover".into(), scale(1_000, 90)));
        let line = "endurance --minutes 5 --megabytes 20";
        assert_eq!(parsed(line), ("endurance".into(), scale(20, 5)));
    }
}
