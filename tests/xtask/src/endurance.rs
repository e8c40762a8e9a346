//! `cargo xtask endurance`: runs clusters under load with faults, upgrades, new certificates,
//! replaced servers and backups, and prints the sums and the verdict.
//!
//! The test appends everything that happens to a journal. With `--continue`, a run adds to the
//! journal of the last one, and the sums cover both.

mod journal;

use crate::numbers::grouped;
use crate::torture::run_test;
use crate::{USAGE_ERROR, previous, workspace_root};
use journal::{Journal, Verdict};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::process::Command;

/// The folder of the journal.
const FOLDER: &str = "target/endurance";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Options {
    minutes: u64,
    /// Whether the run adds to the last journal.
    continues: bool,
}

/// Parses `--minutes N --continue`. The default is 90 minutes.
fn parse(arguments: &[String]) -> Result<Options, String> {
    let mut options = Options { minutes: 90, continues: false };
    let mut arguments = arguments.iter();
    while let Some(flag) = arguments.next() {
        match flag.as_str() {
            "--continue" => options.continues = true,
            "--minutes" => {
                let text = arguments.next().map_or("", String::as_str);
                let minutes = text.parse().ok().filter(|minutes| *minutes > 0);
                options.minutes =
                    minutes.ok_or_else(|| format!("{flag}: {text:?}; expected a number from 1"))?;
            }
            _ => return Err(format!("option: {flag:?}; expected --minutes N or --continue")),
        }
    }
    Ok(options)
}

/// Runs the test and prints the summary. Returns the exit code: 1 if a cluster of the journal has
/// failed or is incomplete, 3 if a part could not run, and 64 for a usage error.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let folder = workspace_root().join(FOLDER);
    let file = folder.join("journal.jsonl");
    let options = parse(arguments).and_then(|options| match file.exists() {
        true if !options.continues => {
            Err(format!("{FOLDER}: it has a journal; add --continue, or remove the folder"))
        }
        _ => Ok(options),
    });
    let options = match options {
        Ok(options) => options,
        Err(error) => {
            eprintln!("{error}; try cargo xtask help");
            return USAGE_ERROR;
        }
    };
    let program = match previous::build("endurance") {
        Ok(program) => program,
        Err(tally) => return tally.report(),
    };
    let first = match begin(&file) {
        Ok(journal) => journal.next_cluster(),
        Err(why) => {
            println!("{why}");
            return 1;
        }
    };
    let settings = [
        ("QUORATE_MINUTES", options.minutes.to_string()),
        ("QUORATE_SEED", first.to_string()),
        ("QUORATE_JOURNAL", file.display().to_string()),
        (previous::PROGRAM, program.display().to_string()),
    ];
    let code = run_test("endurance::endurance_of_any_length", &settings).report();
    match read(&file) {
        Ok(journal) => {
            println!("journal: {}\n{}", file.display(), summary(&journal));
            if journal.verdict() == Verdict::Passed { code } else { 1 }
        }
        Err(why) => {
            println!("{why}");
            1
        }
    }
}

/// Notes the beginning of a run. Returns the journal of all runs.
fn begin(path: &Path) -> Result<Journal, String> {
    let fail = |error: io::Error| format!("{}: {error}", path.display());
    path.parent().map_or(Ok(()), fs::create_dir_all).map_err(fail)?;
    let file = File::options().create(true).append(true).open(path);
    let line = format!("{}\n", json!({ "run": facts() }));
    file.and_then(|mut file| file.write_all(line.as_bytes())).map_err(fail)?;
    read(path)
}

fn read(path: &Path) -> Result<Journal, String> {
    let text = fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
    Journal::read(&text).map_err(|why| format!("{}:{why}; remove this line", path.display()))
}

/// Returns the sums over all clusters, and then the verdict.
fn summary(journal: &Journal) -> String {
    let seconds = journal.lives.iter().fold(0.0, |sum, life| sum + life.length);
    let sums = [
        (journal.lives.len() as f64, "clusters"),
        (journal.repeated as f64, "interrupted clusters that were repeated, and do not count"),
        (seconds / 60.0, "minutes"),
        (journal.sum("operations"), "operations in linearizable histories"),
        (journal.sum("unknown"), "operations with an unknown outcome"),
        (journal.sum("kept"), "keys that each server still has"),
        (journal.sum("steps"), "audited steps"),
        (journal.sum("faults"), "rounds of faults"),
        (journal.count("upgrades") as f64, "upgrades and downgrades"),
        (journal.count("certificates") as f64, "changes of all certificates"),
        (journal.count("members") as f64, "replaced servers"),
        (journal.count("backups") as f64, "restored backups"),
    ];
    let sums = sums.map(|(sum, name)| format!("{:>13}  {name}\n", grouped(sum))).concat();
    let recoveries = journal.lives.iter().filter_map(|life| life.number_of("recovery"));
    let recovery = recoveries.fold(0.0, f64::max);
    format!("{sums}{recovery:>13.1}  seconds of the longest recovery\n{}", verdict(journal))
}

/// Returns the verdict with its reason.
fn verdict(journal: &Journal) -> String {
    match journal.verdict() {
        Verdict::Passed => {
            "PASSED: no acknowledged write is lost, all histories are linearizable, \
                            and the audit of all steps is complete"
                .into()
        }
        Verdict::Failed => {
            let results = journal.lives.iter().filter_map(|life| life.result.as_ref());
            let failures: Vec<&str> = results.filter_map(|end| end["failure"].as_str()).collect();
            format!("FAILED: {}", failures.join("\n"))
        }
        Verdict::Incomplete => "INCOMPLETE: the checks of a cluster have not finished, or its \
                                recordings lack inputs; --continue repeats an interrupted cluster"
            .into(),
    }
}

/// Returns the time, the commits and the machine of a run.
fn facts() -> Value {
    let print = |program: &str, arguments: &[&str]| {
        let output = Command::new(program).args(arguments).current_dir(workspace_root()).output();
        output.map_or_else(
            |_| String::new(),
            |output| String::from_utf8_lossy(&output.stdout).trim().into(),
        )
    };
    let line_of = |file: &str, name: &str| {
        let text = fs::read_to_string(file).unwrap_or_default();
        let line = text.lines().find_map(|line| line.strip_prefix(name)?.split_once(':'));
        line.map(|(_, value)| value.trim().to_owned()).unwrap_or_default()
    };
    let changes = print("git", &["status", "--porcelain"]);
    json!({
        "date": print("date", &["-u", "+%Y-%m-%d %H:%M UTC"]),
        "commit": print("git", &["rev-parse", "HEAD"]),
        "changed": !changes.is_empty(),
        "previous": previous::commit().unwrap_or_default(),
        "processors": std::thread::available_parallelism().map_or(0, usize::from),
        "processor": line_of("/proc/cpuinfo", "model name"),
        "memory": line_of("/proc/meminfo", "MemTotal"),
        "system": print("uname", &["-sr"]),
    })
}

#[cfg(test)]
mod tests {
    use super::journal::tests::INTERRUPTED;
    use super::{Journal, Options, parse, summary};

    #[test]
    fn the_summary_has_the_sums_and_ends_with_the_verdict() {
        let after = |end: &str| {
            let text = format!("{INTERRUPTED}{{\"time\":30,\"end\":{end}}}\n");
            summary(&Journal::read(&text).expect("valid"))
        };
        let passed = after(r#"{"operations":1200,"recovery":2.5,"audit":"holds"}"#);
        for line in [" 2  clusters\n", " 1,250  operations in", " 2.5  seconds", "\nPASSED: "] {
            assert!(passed.contains(line), "{line}: {passed}");
        }
        assert!(after(r#"{"failure":"a lost write"}"#).ends_with("\nFAILED: a lost write"));
        for text in [INTERRUPTED, ""] {
            let incomplete = summary(&Journal::read(text).expect("valid"));
            assert!(incomplete.contains("\nINCOMPLETE: "), "{incomplete}");
            assert!(incomplete.contains(" 0  audited steps\n"), "{incomplete}");
        }
    }

    #[test]
    fn options_are_parsed() {
        let options = |line: &str| parse(&line.split(' ').map(String::from).collect::<Vec<_>>());
        assert_eq!(parse(&[]), Ok(Options { minutes: 90, continues: false }));
        let expected = Options { minutes: 5, continues: true };
        assert_eq!(options("--continue --minutes 5"), Ok(expected));
        assert!(options("--minutes").is_err_and(|error| error.contains("\"\"; expected a number")));
        assert!(options("--hours 1").is_err_and(|error| error.contains("expected --minutes N")));
    }
}
