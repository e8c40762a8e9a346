//! Prints the trace of a cluster that begins with three servers: `trace-raft-rs SEED [BUG]`.

use std::io::{self, Write};
use std::process::ExitCode;
use trace_raft_rs::{BUGS, MEMBERSHIP_BUGS, Setup, run, tracer};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let seed = arguments.first().and_then(|seed| seed.parse().ok());
    let bugs = [&BUGS[..], &MEMBERSHIP_BUGS].concat();
    let bug = bugs.iter().find(|(name, _)| arguments.get(1).is_some_and(|word| word == name));
    let (Some(seed), true) = (seed, arguments.len() == 1 + usize::from(bug.is_some())) else {
        let names: Vec<&str> = bugs.iter().map(|(name, _)| *name).collect();
        eprintln!("usage: trace-raft-rs SEED [{}]", names.join(" | "));
        return ExitCode::from(64);
    };
    let setup =
        Setup { servers: 3, has_crashes: true, has_changes: true, bug: bug.map(|(_, bug)| *bug) };
    let events: String = run(seed, setup).events.into_iter().map(|(_, line)| line + "\n").collect();
    match writeln!(io::stdout(), "{}\n{events}{}", tracer::header(setup.servers), tracer::END) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::FAILURE,
    }
}
