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
    let file = path.display();

    // The harness names a thread after its test. `cargo xtask renew` finds the test by this line.
    let thread = std::thread::current();
    let now = format!("# The output of the test {}\n{output}", thread.name().unwrap_or_default());
    let expected = fs::read_to_string(&path).unwrap_or_default();

    match std::env::var("UPDATE").as_deref() {
        Ok("1") => {}
        Ok("renew") => {
            if let Some((_, old, new)) = first_difference(&verdicts(&expected), &verdicts(&now)) {
                panic!(
                    "{file}: a verdict has changed from `{old}` to `{new}`; UPDATE=1 accepts it"
                );
            }
        }
        _ => {
            let [expected, now] = [&expected, &now].map(|text| Vec::from_iter(text.lines()));
            if let Some((line, old, new)) = first_difference(&expected, &now) {
                panic!("{file}:{line}: golden: {old}\nnow: {new}\n{REMEDY}");
            }
            return;
        }
    }
    fs::write(&path, now).expect("the golden file can be written");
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
