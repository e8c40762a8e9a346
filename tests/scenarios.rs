//! Runs the scenarios in `tests/scenarios`, with all checks after every action.
//!
//! Below each line of the script, a file records the servers that the line changed. The test fails
//! if the script is impossible, if it violates an unexpected property, or if the record differs.
//! `UPDATE=1 cargo test --test scenarios` rewrites the records, and so does `cargo xtask renew`.
//!
//! A line that names a message can fail because a correct core sends another one. That fails only a
//! test in `tests/pinned.txt`. Any other `expect` before that line must still hold.

use quorate_specification::{Scenario, replay, summarise};
use std::path::{Path, PathBuf};

/// The beginnings of the lines that name a message.
const ABOUT_MESSAGES: [&str; 6] =
    ["deliver ", "duplicate ", "drop ", "expect message ", "expect no message ", "expect nothing "];

/// The result of a script that does not fail by itself.
enum Replayed {
    /// The text of the script with the current record.
    Recorded(String),
    /// The error of a script that stops at a line about a message.
    Misfit(String),
}

/// Runs a script.
fn replayed(text: &str) -> Result<Replayed, String> {
    let scenario = Scenario::parse(text).map_err(|error| error.to_string())?;
    let run = match replay(&scenario) {
        Ok(run) => run,
        Err(error) if names_a_message(text, error.line) => {
            return Ok(Replayed::Misfit(error.to_string()));
        }
        Err(error) => return Err(error.to_string()),
    };

    let recorded = summarise(text, &run);
    run.as_expected().map_err(|why| format!("{why}\n{recorded}"))?;
    Ok(Replayed::Recorded(recorded))
}

/// Returns whether the line with this number, from 1, names a message.
fn names_a_message(text: &str, number: usize) -> bool {
    let line = number.checked_sub(1).and_then(|index| text.lines().nth(index));
    line.is_some_and(|line| ABOUT_MESSAGES.iter().any(|start| line.starts_with(start)))
}

/// Runs a script to its end. Returns its text with the current record.
fn run(text: &str) -> Result<String, String> {
    match replayed(text)? {
        Replayed::Recorded(text) => Ok(text),
        Replayed::Misfit(why) => Err(why),
    }
}

/// Runs a script and compares its record.
fn check(text: &str) -> Result<(), String> {
    first_difference(text, &run(text)?).map_or(Ok(()), Err)
}

/// Describes the first line in which two texts differ.
fn first_difference(recorded: &str, now: &str) -> Option<String> {
    if recorded == now {
        return None;
    }
    let (mut old, mut new) = (recorded.lines(), now.lines());
    for number in 1.. {
        let (then, now) = (old.next(), new.next());
        if then != now || then.is_none() {
            let show = |line: Option<&str>| line.unwrap_or("the end").to_owned();
            return Some(format!(
                "line {number} is not the current result\n  - {}\n  + {}",
                show(then),
                show(now)
            ));
        }
    }
    None
}

/// Returns the paths of all scenarios.
fn files() -> Vec<PathBuf> {
    // The tree may have moved since compilation, so the run-time variable takes precedence.
    let root = std::env::var("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").to_owned());
    let folder = Path::new(&root).join("tests/scenarios");
    let entries = std::fs::read_dir(&folder).expect("the folder of the scenarios");
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("a file").path()).collect();
    files.sort();
    assert!(files.len() > 20, "only {} scenarios in {}", files.len(), folder.display());
    files
}

/// Checks that a file explains its purpose and names a source.
fn check_heading(text: &str) -> Result<(), String> {
    let heading: Vec<&str> = text.lines().take_while(|line| line.starts_with('#')).collect();
    if !(4..=8).contains(&heading.len()) {
        return Err(format!("begins with {} lines of explanation; expected 4 to 8", heading.len()));
    }
    let heading = heading.join("\n");
    // A source is a section of the thesis or the paper, a public bug as in `etcd#14370`, or a rule
    // of this core.
    let is_bug = |rest: &str| rest.starts_with(|c: char| c.is_ascii_digit());
    let cites = heading.contains("14 §") || heading.split('#').skip(1).any(is_bug);
    if cites || heading.contains("rule of this core") {
        return Ok(());
    }
    Err("the explanation has no citation".to_owned())
}

/// Returns the error of a script that stops at a line about a message.
fn misfit(text: &str) -> Option<String> {
    match replayed(text) {
        Ok(Replayed::Misfit(why)) => Some(why),
        _ => None,
    }
}

#[test]
fn scripts_of_messages_fit_the_core() {
    let mut failures = Vec::new();
    for file in files() {
        let text = std::fs::read_to_string(&file).expect("a scenario");
        failures.extend(misfit(&text).map(|why| format!("{}: {why}", file.display())));
    }
    assert!(failures.is_empty(), "\n{}\n", failures.join("\n"));
}

#[test]
fn only_a_line_about_a_message_can_be_a_misfit() {
    let delivery = "election_timeout n1\nsync n1 1\ndeliver n1>n2 RequestVote";
    assert_eq!(misfit(&script(delivery)), None);
    assert!(misfit(&script(&delivery.replace("RequestVote", "TimeoutNow"))).is_some());
    assert_eq!(misfit(&script(&format!("{delivery}\nexpect n2 leader"))), None);
    assert_eq!(misfit(&script(&format!("{delivery}\nwipe n1"))), None);
}

/// Only this test writes the files.
#[test]
fn scenario_files_have_a_heading_and_the_current_record() {
    let update = std::env::var_os("UPDATE").is_some_and(|value| value == "1" || value == "renew");
    let mut failures = Vec::new();
    for file in files() {
        let text = std::fs::read_to_string(&file).expect("a scenario");
        let recorded = match replayed(&text) {
            Ok(Replayed::Misfit(_)) => Ok(()),
            Ok(Replayed::Recorded(now)) if update && now != text => {
                std::fs::write(&file, now).map_err(|error| error.to_string())
            }
            Ok(Replayed::Recorded(now)) => first_difference(&text, &now).map_or(Ok(()), Err),
            Err(why) => Err(why),
        };
        if let Err(why) = check_heading(&text).and(recorded) {
            failures.push(format!("{}: {why}", file.display()));
        }
    }
    let hint = "`cargo xtask renew` records the current states, but changes no script";
    assert!(failures.is_empty(), "\n{}\n{hint}\n", failures.join("\n"));
}

#[test]
fn heading_without_explanation_or_citation_is_refused() {
    let heading = "# A\n#\n# B\n# C [Ongaro14 §3.4].\nscenario";
    assert_eq!(check_heading(heading), Ok(()));
    assert!(check_heading(&heading.replace("# B\n", "")).is_err());
    assert!(check_heading(&heading.replace("[Ongaro14 §3.4]", "")).is_err());
}

/// Returns a script with these lines.
fn script(lines: &str) -> String {
    format!("scenario version=1\nsetting servers=3 network=faulty\n{lines}\nend\n")
}

/// Returns the reason why a script with these lines fails.
fn failure(lines: &str) -> String {
    let text = script(lines);
    // With the current record, only the script can be wrong.
    let recorded = run(&text).unwrap_or(text);
    check(&recorded).expect_err("a script that fails")
}

#[test]
fn unexpected_violation_fails() {
    let lines = "elect n1 {n2}\nsettle\nwipe n1";
    assert!(failure(lines).starts_with("violated TermMonotonic: "), "{}", failure(lines));
    let recorded = run(&script(&format!("{lines}\nexpect violated TermMonotonic")));
    check(&recorded.expect("an expected violation")).expect("the current record");
}

#[test]
fn violation_of_another_property_fails() {
    let why = failure("elect n1 {n2}\nsettle\nwipe n1\nexpect violated ElectionSafety");
    let first = why.lines().next().unwrap_or_default();
    assert!(first.ends_with("; expected a violation of ElectionSafety"), "{why}");
}

#[test]
fn missing_violation_fails() {
    let why = failure("elect n1 {n2}\nexpect violated ElectionSafety");
    assert!(why.starts_with("violated nothing; expected a violation of ElectionSafety"), "{why}");
}

#[test]
fn unmet_expectation_fails() {
    let claims = [
        ("expect n2 leader", "line 5: expected leader, but it is n2 follower term=1"),
        ("expect n1 commit=0", "line 5: expected commit=0, but it is n1 leader term=1"),
        ("expect message n2>n1 VoteGranted", "line 5: no such message; in flight: nothing"),
        ("expect r1 waiting", "line 5: expected r1 waiting, but it is not issued"),
        (
            "propose n1 r1\nexpect r1 written at 2",
            "line 6: expected r1 written at 2, but it is waiting",
        ),
        (
            "propose n1 r1\ncrash n1 keep=0\nexpect r1 waiting",
            "line 7: expected r1 waiting, but it is lost",
        ),
        ("propose n1 r1\nexpect nothing from n1", "line 6: expected nothing from n1: n1>n2@1 "),
        ("propose n1 r1\nexpect no message n1>n2 AppendEntries", "line 6: in flight: n1>n2@1 "),
    ];
    for (claim, expected) in claims {
        let why = failure(&format!("elect n1 {{n2}}\nsettle\n{claim}"));
        assert!(why.starts_with(expected), "{claim}: {why}");
    }
}

#[test]
fn outdated_record_fails() {
    let recorded = run(&script("elect n1 {n2}\npropose n1 r1\nsettle")).expect("a valid script");
    check(&recorded).expect("the current record");
    let state = "n1@1 leader    vote=n1 last=2@1 commit=2 applied=2";
    assert!(recorded.contains(&format!("\n    | {state}\n")), "{recorded}");
    // Each part of a state line counts.
    for (part, other) in [
        ("n1@1", "n1@2"),
        ("leader ", "follower "),
        ("vote=n1", "vote=n2"),
        ("last=2@1", "last=1@1"),
        ("commit=2", "commit=1"),
        ("applied=2", "applied=1"),
    ] {
        let old = state.replacen(part, other, 1);
        let why = check(&recorded.replace(state, &old)).expect_err("an outdated record");
        assert!(why.ends_with(&format!("\n  -     | {old}\n  +     | {state}")), "{why}");
    }
    // While a write is pending, the durable state counts as well.
    let pending = " durable=0@1/n1\n";
    assert!(recorded.contains(pending), "{recorded}");
    assert!(check(&recorded.replace(pending, " durable=1@1/n1\n")).is_err());
    assert!(check(&recorded.replace(pending, "\n")).is_err());
    // A missing or an additional line fails.
    assert!(check(&recorded.replace(&format!("    | {state}\n"), "")).is_err());
    assert!(check(&recorded.replace("\nend\n", "\n    | more\nend\n")).is_err());
}
