//! Finds the lines of the protocol that the quick checks never run.
//!
//! A property says nothing about a line that no check has run. `models/unreached.txt` must explain
//! every unreached line of a function. An explanation without such a line is an error too.

use super::profiles::{self, PROFILE_VARIABLE, Profiles};
use super::source::{self, declared};
use crate::commands::output;
use crate::test_targets::{self, Build};
use crate::workspace_root;
use std::process::Command;

const CORE: &str = "src/core/";
const EXPLANATIONS: &str = "models/unreached.txt";

/// The arguments of each run of `quorate`.
const RUNS: &[&str] = &[
    "check small --validate",
    "check pair",
    "check reads --servers 2 --validate",
    "check outcomes --servers 2 --validate",
    "check async-disk --servers 2",
    "check pipeline --servers 2",
    "check snapshots --servers 2 --validate",
    "check pre-vote --servers 2 --validate",
    "check transfer-reads --servers 2",
    "check learners --servers 2 --voters 1",
    "check shipped-small",
    "simulate --servers 1 --steps 4000",
    "simulate --steps 50000",
    "simulate --servers 5 --seed 3 --steps 20000",
    "simulate --servers 5 --seed 3 --steps 50000 --rare-inputs",
];

/// Runs the checks. Fails unless the unreached lines and the explanations match.
pub(super) fn check() -> Result<(), String> {
    // An integration test brings the command with it, with the features of the other tests.
    let targets = test_targets::list()?;
    let guide = Vec::from_iter(targets.iter().filter(|target| target.name == "guide"));
    Build::Instrumented.only(&guide)?;

    let profiles = Profiles::empty("core")?;
    for arguments in RUNS {
        println!("== coverage: quorate {arguments}");
        let mut quorate = Command::new(profiles::quorate());
        // The counters are not atomic, and the count of a line can be the difference of two.
        quorate.args(arguments.split(' ')).args(["--threads", "1"]);
        output(quorate.env(PROFILE_VARIABLE, profiles.pattern()))?;
    }

    let report = profiles.merge()?.lcov(&[], &[CORE])?;
    let lines = core_lines(&report, source::read)?;
    let unreached: Vec<&Line> = lines.iter().filter(|line| !line.is_reached).collect();
    println!("{} of {} lines in {CORE} are not reached", unreached.len(), lines.len());

    let explanations = std::fs::read_to_string(workspace_root().join(EXPLANATIONS))
        .map_err(|error| format!("{EXPLANATIONS}: {error}"))?;
    let problems = unexplained(&unreached, &explanations)?;
    if problems.is_empty() {
        return Ok(());
    }
    println!("{}", problems.join("\n"));
    Err(format!("{EXPLANATIONS} does not match the unreached lines; correct it, or add a run"))
}

/// A line with code.
struct Line {
    /// The path in the core and the number.
    place: String,
    text: String,
    /// The name of the function that contains the line.
    function: String,
    is_reached: bool,
}

/// Reads a report in the format of lcov: `SF:` begins a file, and `DA:` states the count of a line.
fn core_lines(
    report: &str,
    read: impl Fn(&str) -> Result<String, String>,
) -> Result<Vec<Line>, String> {
    let mut lines = Vec::new();
    for file in report.split("end_of_record") {
        let path = file.lines().find_map(|record| record.strip_prefix("SF:"));
        let Some(path) = path else { continue };
        let text = read(path)?;
        let source: Vec<&str> = text.lines().map(str::trim).collect();
        let name = path.split_once(CORE).map_or(path, |(_, name)| name);
        for record in file.lines().filter_map(|record| record.strip_prefix("DA:")) {
            let (number, count) = record.split_once(',').unwrap_or((record, ""));
            let number: usize = number.parse().map_err(|_| format!("unknown record {record:?}"))?;
            let before = source.get(..number).unwrap_or_default();
            let text = before.last().copied().unwrap_or_default();
            // A line with only a brace has the count of its neighbours.
            if !text.contains(char::is_alphanumeric) {
                continue;
            }
            lines.push(Line {
                place: format!("{CORE}{name}:{number}"),
                text: text.to_owned(),
                function: before.iter().rev().find_map(|line| declared(line)).unwrap_or_default(),
                is_reached: count != "0",
            });
        }
    }
    Ok(lines)
}

/// Returns whether the code of an explanation names a line. The head of the file has the forms.
fn explains(code: &str, line: &Line) -> bool {
    let Some(function) = code.strip_prefix("fn ") else {
        return line.text.contains(code) || line.place.starts_with(code);
    };
    let (name, part) = function.split_once(": ").unwrap_or((function, ""));
    name == line.function && line.text.contains(part)
}

/// Returns the unreached lines without an explanation, and the explanations without a line. An
/// explanation is a line `code | reason`.
fn unexplained(unreached: &[&Line], explanations: &str) -> Result<Vec<String>, String> {
    let mut codes = Vec::new();
    for line in explanations.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let parts = line.rsplit_once(" | ").filter(|(_, reason)| !reason.trim().is_empty());
        let (code, _) = parts.ok_or_else(|| format!("{EXPLANATIONS}: {line:?}: no reason"))?;
        codes.push(code);
    }
    let lines = unreached.iter().filter(|line| !codes.iter().any(|code| explains(code, line)));
    let lines = lines
        .map(|line| format!("{}: not reached in {}: {}", line.place, line.function, line.text));
    let unused = codes.iter().filter(|code| !unreached.iter().any(|line| explains(code, line)));
    let unused = unused.map(|code| format!("{EXPLANATIONS}: {code:?} explains no unreached line"));
    Ok(lines.chain(unused).collect())
}

#[cfg(test)]
mod tests {
    use super::{Line, core_lines, unexplained};

    fn lines() -> Vec<Line> {
        let report = "SF:/x/src/core/a.rs\nFN:1,_R1f\nDA:1,5\nDA:2,0\nDA:5,0\nend_of_record\n";
        let source = "pub(crate) fn one() {\n    refuse(x);\n}\n// fn no\nfn two() {}\n";
        core_lines(report, |_| Ok(source.into())).expect("a valid report")
    }

    #[test]
    fn lines_have_a_function_and_a_count() {
        let lines = lines();
        let found: Vec<_> =
            lines.iter().map(|l| (l.place.as_str(), l.function.as_str(), l.is_reached)).collect();
        let expected = [
            ("src/core/a.rs:1", "one", true),
            ("src/core/a.rs:2", "one", false),
            ("src/core/a.rs:5", "two", false),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn each_unreached_line_needs_one_explanation() {
        let lines = lines();
        let unreached: Vec<&Line> = lines.iter().filter(|line| !line.is_reached).collect();
        let count = |text: &str| unexplained(&unreached, text).map(|problems| problems.len());
        assert_eq!(count("# Refusals\n\nrefuse( | no such message\nfn two | for users\n"), Ok(0));
        assert_eq!(count("src/core/a.rs | a module without a check\n"), Ok(0));
        assert_eq!(count("refuse( | no such message\n"), Ok(1));
        assert_eq!(count("refuse( | no such message\nfn two | x\nfn three | x\n"), Ok(1));
        assert_eq!(count("fn one: refuse( | x\nfn two | x\n"), Ok(0));
        assert_eq!(count("fn one: return | x\nfn two | x\n"), Ok(2));
        assert!(count("refuse(\n").is_err() && count("refuse( | \n").is_err());
    }
}
