//! The ranges and defaults in the help texts, compared with the parser.
//!
//! Most subcommands have no table of options in the reference, so only their help states these.

use crate::help::{Help, Range};
use crate::page::{code, first_word};
use crate::{HARNESS, assert_same, command_line, quorate};
use std::path::Path;

/// Returns the error for the value of an option, or `None` if the parser accepts the value.
///
/// The parser checks the value before it sees `--help`, so nothing runs.
fn refusal(directory: &Path, option: &str, value: &str) -> Option<String> {
    let result = quorate(directory, &format!("{option}={value} --help"));
    if result.status.success() {
        return None;
    }
    Some(String::from_utf8(result.stderr).expect("UTF-8"))
}

/// Asserts that an option accepts both ends of a range, and refuses the numbers next to them.
fn assert_enforced(directory: &Path, option: &str, range: &Range) {
    let ends = [(Some(&range.least), -1), (range.most.as_ref(), 1)];
    for (end, outwards) in ends {
        let Some(end) = end else { continue };
        assert_eq!(refusal(directory, option, end), None, "{option} {end}");

        // A size with a unit has no such neighbour.
        if let Ok(number) = end.parse::<i64>() {
            let outside = (number + outwards).to_string();
            assert!(refusal(directory, option, &outside).is_some(), "{option} accepts {outside}");
        }
    }
}

#[cfg(feature = "servers")]
#[test]
fn ranges_in_the_help_are_those_of_the_parser() {
    let directory = HARNESS.directory("ranges_in_help");
    let mut compared = 0;
    for subcommand in Help::of("").subcommands() {
        for parameter in Help::of(&subcommand).parameters() {
            let Some(stated) = parameter.range else { continue };
            let option = format!("{subcommand} {}", first_word(&parameter.name));
            let error = refusal(&directory, &option, "x").expect(&option);

            assert_eq!(Range::expected_by(&error).as_ref(), Some(&stated), "{option}: {error}");
            assert_enforced(&directory, &option, &stated);
            compared += 1;
        }
    }
    assert!(compared >= 27, "only {compared} ranges were found");
}

#[test]
fn every_maximum_is_in_the_help_or_in_a_table() {
    let directory = HARNESS.directory("maxima");
    for subcommand in Help::of("").subcommands() {
        let mut rows = command_line::options(&subcommand);
        rows.retain(|row| Range::stated_in(&row[1].replace(',', "")).is_some());

        for parameter in Help::of(&subcommand).parameters() {
            let Some((flag, value_name)) = parameter.name.split_once(' ') else { continue };
            let is_numeric = ["N", "N|any", "N|all", "I", "PORT", "SIZE"].contains(&value_name);
            let is_in_table = rows.iter().any(|row| code(&row[0])[0] == parameter.name);
            if !is_numeric || is_in_table || parameter.range.is_some() {
                continue;
            }

            let option = format!("{subcommand} {flag}");
            let error = refusal(&directory, &option, "x").expect(&option);
            let most = Range::expected_by(&error).and_then(|range| range.most);
            assert_eq!(most, None, "the help of `{option}` lacks its range");
        }
    }
}

/// The defaults that no table of the reference has, each after its subcommand and its option.
const DEFAULTS: &str = "\
inductive --servers: 3
inductive --terms: 3
inductive --logs: 3
inductive --seed: 1
inductive --states: 10_000
inductive --threads: one per CPU
inductive --format: human
prove [FILE]: the built-in one
prove --solver: both
prove --seeds: 1,2,3
prove --time-limit: 10m
prove --threads: one per CPU
coverage --format: human
list [KIND]: all kinds
show --model: the smallest that must reach the goal, or standard and then random runs
show --save: GOAL.txt, or until.txt
show --threads: 1
explore [MODEL|FILE|ADDRESS]...: a new run with three servers
explore --port: 7300, or a free port if that is taken
simulate-servers --seed: 1
simulate-servers --seeds: 100
simulate-servers --servers: depends on the seed
simulate-servers --clients: depends on the seed
simulate-servers --rate: depends on the seed
simulate-servers --duration: depends on the seed
simulate-servers --faults: all
simulate-servers --changes: depends on the seed
simulate-servers --audit: for one seed in 16
simulate-servers --minimise: yes
simulate-servers --threads: one per CPU
simulate-servers --format: human
audit --format: human
history --object: kv if the operations have keys
history --initial: no value
history --budget: 20000000
history --format: human
cluster --servers: 3, or as many as --data holds
cluster --port: free ports
certificates --days: 365
status [ADDRESS]: 127.0.0.1:6379
member --at: 127.0.0.1:6379
transfer --at: 127.0.0.1:6379
";

#[cfg(feature = "servers")]
#[test]
fn the_help_shows_the_defaults_that_no_table_has() {
    let mut shown = Vec::new();
    for subcommand in Help::of("").subcommands() {
        let rows = command_line::options(&subcommand);
        for parameter in Help::of(&subcommand).parameters() {
            let Some(default) = parameter.default else { continue };
            if rows.iter().all(|row| code(&row[0])[0] != parameter.name) {
                shown.push(format!("{subcommand} {}: {default}", first_word(&parameter.name)));
            }
        }
    }
    assert_same("defaults", DEFAULTS.lines(), shown);
}
