//! Audits the traces of the driver with `target/debug/quorate` of the repository.

use std::path::Path;
use std::process::Command;
use std::{array, fs};
use trace_raft_rs::{BUGS, Bug, MEMBERSHIP_BUGS, Run, Setup, run, tracer};

const QUORATE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/debug/quorate");

/// The forms of a trace: whether each server has a file, and whether it has `send` events.
const FORMS: [(bool, bool); 4] = [(false, true), (true, true), (false, false), (true, false)];

/// Returns the exit code and the report for a run in each of the first `N` forms.
fn audit<const N: usize>(test: &str, run: &Run, setup: Setup) -> [(Option<i32>, String); N] {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    fs::create_dir_all(&directory).expect("a directory for traces");
    // Runs without membership changes test version 1, which ignores the configurations.
    let version = if setup.has_changes { r#""version":2"# } else { r#""version":1"# };
    let header = tracer::header(setup.servers).replace(r#""version":2"#, version);
    array::from_fn(|form| {
        let (is_split, has_sends) = FORMS[form];
        let mut command = Command::new(QUORATE);
        command.args(["audit", "--trace"]);
        for file in 1..=if is_split { run.servers } else { 1 } {
            let events = run.events.iter().filter(|(server, line)| {
                (!is_split || *server == file) && (has_sends || !line.contains(r#""send""#))
            });
            let events: String = events.flat_map(|(_, line)| [line.as_str(), "\n"]).collect();
            let path = directory.join(format!("{file}.ndjson"));
            let text = format!("{header}\n{events}{}\n", tracer::END);
            fs::write(&path, text).expect("a trace is written");
            command.arg(path);
        }
        let output =
            command.output().expect("quorate is built; try cargo xtask test --all raft-rs");
        let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        (output.status.code(), report)
    })
}

#[test]
fn the_correct_driver_raises_no_alarm() {
    for (servers, seeds) in [(3, 1000), (1, 50), (5, 50)] {
        let (mut events, mut applies, mut installs) = (0, 0, 0);
        for seed in 1..=seeds {
            let setup = Setup { servers, has_crashes: true, has_changes: false, bug: None };
            let run = run(seed, setup);
            assert!(!run.has_panicked, "seed {seed}");
            // `send` events change no state, so a trace that passes with them passes without.
            for (code, report) in audit::<2>("correct", &run, setup) {
                assert_eq!(code, Some(0), "{servers} servers, seed {seed}: {report}");
            }
            let count = |words: &[&str]| {
                let has_all = |line: &str| words.iter().all(|word| line.contains(word));
                run.events.iter().filter(|(_, line)| has_all(line)).count() as u64
            };
            events += run.events.len();
            applies += count(&[r#""apply""#]);
            installs += count(&[r#""state""#, r#""snapshot""#]);
        }
        println!(
            "{servers} servers, {seeds} seeds: {events} events, {applies} \
             applied entries, {installs} states with an installed snapshot"
        );
        assert!(applies > seeds && (servers == 1 || installs > 0));
    }
}

#[test]
fn each_bug_is_found_in_each_form() {
    const SEEDS: u64 = 50;
    let with_crashes = BUGS.map(|(_, bug)| (bug, true));
    for (bug, has_crashes) in with_crashes.into_iter().chain([(Bug::AckEarly, false)]) {
        let mut found = [0; 4];
        for seed in 1..=SEEDS {
            let setup = Setup { servers: 3, has_crashes, has_changes: false, bug: Some(bug) };
            let reports = audit::<4>("bugs", &run(seed, setup), setup);
            for (code, report) in &reports {
                assert!(matches!(code, Some(0..=2)), "{bug:?}, seed {seed}: {report}");
            }
            found = array::from_fn(|form| found[form] + u64::from(reports[form].0 == Some(1)));
        }
        println!("{bug:?}, crashes: {has_crashes}: found in {found:?} of {SEEDS} seeds");
        // Without `send` events, an early message shows only if its receiver relies on it.
        for (found, (_, has_sends)) in found.into_iter().zip(FORMS) {
            assert!(found >= if has_sends { SEEDS * 9 / 10 } else { SEEDS / 2 }, "{bug:?}");
        }
    }
}

const CHANGING: Setup = Setup { servers: 3, has_crashes: true, has_changes: true, bug: None };

#[test]
fn membership_changes_raise_no_alarm() {
    let (mut joint, mut large) = (0, 0);
    for seed in 1..=1000 {
        let run = run(seed, CHANGING);
        assert!(!run.has_panicked, "seed {seed}");
        for (code, report) in audit::<2>("changes", &run, CHANGING) {
            assert_eq!(code, Some(0), "seed {seed}: {report}");
        }
        let is_joint = |line: &str| line.contains("outgoing") && !line.contains(r#"outgoing":[]"#);
        joint += u64::from(run.events.iter().any(|(_, line)| is_joint(line)));
        large += u64::from(run.events.iter().any(|(id, line)| *id > 8 && line.contains("apply")));
    }
    println!("{joint} seeds have joint consensus; in {large}, a ninth server applies entries");
    assert!(joint > 500 && large > 50);
}

#[test]
fn each_membership_bug_is_found() {
    const SEEDS: u64 = 50;
    for (name, bug) in MEMBERSHIP_BUGS {
        let (setup, mut found) = (Setup { bug: Some(bug), ..CHANGING }, 0);
        for seed in 1..=SEEDS {
            let [whole, split] = audit("membership_bugs", &run(seed, setup), setup);
            assert!(matches!(whole.0, Some(0 | 1)), "{name}, seed {seed}: {}", whole.1);
            assert_eq!(whole.0, split.0, "{name}, seed {seed}: {}", split.1);
            found += u64::from(whole.0 == Some(1));
        }
        println!("{name}: found in {found} of {SEEDS} seeds");
        assert!(found > 0, "{name}");
    }
}
