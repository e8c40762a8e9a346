//! The cost of checking a trace, and how it grows with ten times the lines.
//!
//! The trace has what makes a simple checker quadratic: a long log, many terms, a server that stays
//! far behind, and a long run of entries that are not committed.

use crate::checker::build_command;
use crate::figure::{Figure, Goal};
use crate::replay::cpu_and_memory;
use crate::scratch::ScratchDirectory;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::process::Command;

/// The number of lines in the longer trace.
const LINES: usize = 1_000_000;
/// The number of writes in a term.
const WRITES: usize = 100;
const ROUNDS: usize = 3;
const SERVERS: [&str; 3] = ["a", "b", "c"];

/// Measures `quorate audit --trace`, with one file and with one for each server.
pub(crate) fn measure() -> Result<Vec<Figure>, String> {
    let (program, directory) = (build_command()?, ScratchDirectory::new("bench-trace")?);
    let mut figures = Vec::new();
    for (form, files) in [("one file", 1), ("three files", SERVERS.len())] {
        let [short, long] = [LINES / 10, LINES].map(|lines| {
            costs(&program, directory.path(), lines, files).map_err(|why| format!("{form}: {why}"))
        });
        let (short, long) = (short?, long?);
        let column = |at: usize| long.iter().map(|costs| costs[at]).collect();
        let ratios = long.iter().zip(short).map(|(long, short)| long[0] / short[0]).collect();
        let figure = |what: &str, rounds, unit, goal| Figure {
            name: format!("trace, {form}: {what}"),
            rounds,
            unit,
            goal: Some(goal),
        };
        figures.extend([
            figure("CPU time of 1,000,000 lines", column(0), "s", Goal::at_most(5.0)),
            figure("time relative to 100,000 lines", ratios, "x", Goal::at_most(15.0).by_median()),
            figure("memory of 1,000,000 lines", column(1), "MiB", Goal::at_most(128.0)),
        ]);
    }
    Ok(figures)
}

/// Returns the CPU seconds and the MiB of each round.
fn costs(
    program: &Path,
    directory: &Path,
    lines: usize,
    files: usize,
) -> io::Result<Vec<[f64; 2]>> {
    let paths: Vec<_> = SERVERS[..files].iter().map(|name| directory.join(name)).collect();
    let files = paths.iter().map(|path| File::create(path).map(BufWriter::new));
    write(&mut files.collect::<io::Result<Vec<_>>>()?, lines)?;
    let round = |_| cpu_and_memory(Command::new(program).args(["audit", "--trace"]).args(&paths));
    (0..ROUNDS).map(round).collect()
}

/// Writes a correct trace of at least `lines` lines. Servers a and b lead in turns. In the second
/// quarter they commit nothing, and c installs a snapshot only at the end.
fn write(files: &mut [impl Write], lines: usize) -> io::Result<()> {
    let mut events = Events { files, lines: 0 };
    events.add_to_each(r#"{"format":"raft-trace","version":1,"voters":["a","b","c"]}"#)?;
    let (mut term, mut last, mut commit) = (0, 0, 0);
    while events.lines < lines {
        term += 1;
        let (leader, follower) = (term % 2, (term + 1) % 2);
        let commits = !(lines / 4..lines / 2).contains(&events.lines);
        let state = |role: &str, commit: usize| {
            let vote = SERVERS[leader];
            format!(r#""state","term":{term},"vote":"{vote}","role":"{role}","commit":{commit}"#)
        };
        events.synced(leader, &state("candidate", commit))?;
        events.synced(follower, &state("follower", commit))?;
        for _ in 0..WRITES {
            let log = format!(r#","keep":{last},"entries":[{}]"#, entry(last + 1));
            last += 1;
            events.synced(leader, &(state("leader", commit) + &log))?;
            events.synced(follower, &(state("follower", commit) + &log))?;
            events
                .add(follower, &format!(r#""send","type":"ack","term":{term},"index":{last}"#))?;
            if commits {
                events.add(leader, &state("leader", last))?;
                for index in commit + 1..=last {
                    let apply = format!(r#""apply","index":{index},"entry":{}"#, entry(index));
                    events.add(leader, &apply)?;
                    events.add(follower, &apply)?;
                }
                commit = last;
            }
        }
    }
    let state = format!(r#""state","term":{term},"vote":null,"role":"follower","commit":{last}"#);
    events.synced(
        2,
        &format!(r#"{state},"snapshot":{{"index":{last},"term":{term}}},"entries":[]"#),
    )?;
    events.add_to_each(r#"{"event":"end"}"#)?;
    events.files.iter_mut().try_for_each(Write::flush)
}

/// Returns the entry at an index.
fn entry(index: usize) -> String {
    let term = index.div_ceil(WRITES);
    format!(r#"{{"term":{term},"value":"set key{index} {term}"}}"#)
}

struct Events<'a, W> {
    files: &'a mut [W],
    lines: usize,
}

impl<W: Write> Events<'_, W> {
    fn add_to_each(&mut self, line: &str) -> io::Result<()> {
        self.files.iter_mut().try_for_each(|file| writeln!(file, "{line}"))
    }

    fn add(&mut self, server: usize, event: &str) -> io::Result<()> {
        self.lines += 1;
        let file = server % self.files.len();
        writeln!(self.files[file], r#"{{"server":"{}","event":{event}}}"#, SERVERS[server])
    }

    fn synced(&mut self, server: usize, state: &str) -> io::Result<()> {
        self.add(server, state)?;
        self.add(server, r#""sync""#)
    }
}

#[test]
fn the_trace_holds_in_both_forms() {
    use quorate_trace::{Options, Source, audit};
    for count in [1, SERVERS.len()] {
        let mut files = vec![Vec::new(); count];
        write(&mut files, 3100).expect("in memory");
        let sources = files.iter().map(|file| Source::new("file", file.as_slice())).collect();
        let report = audit(sources, Options::default()).expect("a trace");
        assert_eq!(
            (report.holds(), report.leaders, report.committed),
            (true, 5, 500),
            "{report:?}"
        );
    }
}
