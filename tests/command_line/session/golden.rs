//! Compares the output of a test with its golden file, or rewrites that file.
//!
//! `UPDATE=1` writes any output. `cargo xtask renew` sets `UPDATE=renew`, which writes only an
//! output with the same verdicts and exit codes.

use std::fs;
use std::path::Path;

const REMEDY: &str = "`cargo xtask renew` renews the file after a change of the core, and \
    UPDATE=1 after a change of the command";

/// Requires that the golden file with this name has this output.
pub(super) fn compare(name: &str, output: &str) {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/command_line/golden");
    let path = golden.join(format!("{name}.txt"));

    // The harness names a thread after its test. `cargo xtask renew` finds the test by this line.
    let thread = std::thread::current();
    let now = format!("# The output of the test {}\n{output}", thread.name().unwrap_or_default());
    let update = std::env::var("UPDATE").unwrap_or_default();
    if let Err(problem) = compare_or_write(&path, &now, &update) {
        panic!("{}:{problem}", path.display());
    }
}

/// Compares an output with a file, or writes it if the value of `UPDATE` allows that.
fn compare_or_write(path: &Path, now: &str, update: &str) -> Result<(), String> {
    let expected = fs::read_to_string(path).unwrap_or_default();
    match update {
        "1" => {}
        "renew" => {
            if let Some((_, old, new)) = first_difference(&verdicts(&expected), &verdicts(now)) {
                return Err(format!(
                    " a verdict has changed from `{old}` to `{new}`; UPDATE=1 accepts it"
                ));
            }
        }
        _ => {
            let [expected, now] = [&expected, now].map(|text| Vec::from_iter(text.lines()));
            return match first_difference(&expected, &now) {
                Some((line, old, new)) => {
                    Err(format!("{line}: golden: {old}\nnow: {new}\n{REMEDY}"))
                }
                None => Ok(()),
            };
        }
    }
    fs::write(path, now).map_err(|error| format!(" {error}"))
}

/// Returns the first position at which two lists differ, from 1, and their items there.
fn first_difference<'a>(old: &[&'a str], new: &[&'a str]) -> Option<(usize, &'a str, &'a str)> {
    let position = (0..old.len().max(new.len())).find(|at| old.get(*at) != new.get(*at))?;
    let [old, new] = [old, new].map(|list| list.get(position).copied().unwrap_or("the end"));
    Some((position + 1, old, new))
}

/// Returns the exit codes in a golden file, its verdicts, and the properties that they name.
fn verdicts(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    for line in text.lines() {
        if line.starts_with("exit code ") {
            found.push(line);
        }

        let mut previous = "";
        for word in line.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()) {
            let is_in_capitals = word.len() > 3 && word.chars().all(char::is_uppercase);
            let is_in_json = line.contains(&format!("\"{previous}\":"));
            let is_named = ["verdict", "property"].contains(&previous) && is_in_json;
            if is_in_capitals || is_named || previous == "VIOLATED" {
                found.push(word);
            }
            previous = word;
        }
    }
    found
}

#[test]
fn verdicts_are_all_that_a_renewal_must_keep() {
    let text = "$ quorate check\nVIOLATED VoteOnce after 5 steps\n  states 12\nexit code 1\n\
                pair  EXHAUSTED: every property holds\n\
                {\"verdict\":\"violated\",\"violation\":{\"property\": \"LogMatching\"}}\n";
    let expected = ["VIOLATED", "VoteOnce", "exit code 1", "EXHAUSTED", "violated", "LogMatching"];
    assert_eq!(verdicts(text), expected);
    assert_eq!(first_difference(&expected, &expected), None);
    assert_eq!(first_difference(&expected, &expected[..5]), Some((6, "LogMatching", "the end")));
}

#[test]
fn a_renewal_writes_new_counts_but_no_new_verdict() {
    let session = super::Session::new("golden_renewal");
    let path = session.directory.join("golden.txt");
    let old = "EXHAUSTED\n  states 12\nexit code 0\n";
    let file_after = |now: &str, update| {
        fs::write(&path, old).expect("a scratch file");
        let result = compare_or_write(&path, now, update);
        (result.is_ok(), fs::read_to_string(&path).expect("a scratch file"))
    };

    let new_count = old.replace("12", "13");
    assert_eq!(file_after(&new_count, "renew"), (true, new_count.clone()));
    assert_eq!(file_after(&new_count, ""), (false, old.to_owned()));
    for new_verdict in [old.replace("EXHAUSTED", "VACUOUS"), old.replace("code 0", "code 2")] {
        assert_eq!(file_after(&new_verdict, "renew"), (false, old.to_owned()));
        assert_eq!(file_after(&new_verdict, "1"), (true, new_verdict));
    }
}
