//! A pass says what it has left out, and leads to a check that includes it.

use crate::session::next_commands::suggested;
use crate::session::{Run, Session};

/// Returns the text of a row of a report, without its line breaks.
fn row(run: &Run, label: &str) -> Option<String> {
    let unwrapped = run.stdout.replace("\n             ", " ");
    let text = unwrapped.lines().find_map(|line| line.trim_start().strip_prefix(label))?;
    Some(text.trim().to_owned())
}

#[test]
fn a_situation_is_listed_until_the_bounds_allow_it() {
    let mut session = Session::new("not_seen");
    let mut not_seen = |options: &str| {
        let run = session.run(&format!("check small --crashes 0 --commands 0 {options}"));
        row(&run, "not seen").expect(&run.stdout)
    };

    let all = not_seen("");
    for (situation, options) in [
        ("commands", "--servers 2 --commands 1"),
        ("a second leader", "--servers 2 --elections 2 --max-term 2"),
        ("two leaders at once", "--elections 2 --max-term 2 --sync at-once"),
        ("a truncated log", "--elections 2 --max-term 2 --sync at-once"),
        ("a crash before a sync", "--servers 2 --crashes 1"),
        ("reads", "--servers 2 --reads 1"),
        ("InstallSnapshot", "--snapshots at-once --heartbeats 1 --sync at-once"),
        ("InstallSnapshot", "--snapshots any-time --heartbeats 1 --sync at-once"),
        ("Pre-Vote", "--servers 2 --pre-vote yes"),
        ("CheckQuorum", "--servers 2 --leader-timeouts yes"),
        ("transfers", "--servers 2 --transfers 1"),
        ("heartbeats", "--servers 2 --heartbeats 1"),
        ("duplicates", "--servers 2 --duplicates 1"),
        ("duplicates", "--servers 2 --network facts"),
        ("partial syncs", "--servers 2 --sync any-prefix"),
        ("partial syncs", "--servers 2 --sync one-write"),
        ("membership changes", "--servers 2 --changes 1"),
        ("membership changes", "--servers 2 --voters 1 --changes 1 --requested-changes operators"),
    ] {
        assert!(all.contains(situation), "{situation}: {all}");
        assert!(!not_seen(options).contains(situation), "{situation}: {options}");
    }

    assert!(not_seen("--servers 2 --sync at-once").contains("partial syncs, batched syncs"));
    assert!(not_seen("--servers 2 --sync one-write").contains("batched syncs"));
    assert!(!not_seen("--servers 2 --sync any-prefix").contains("syncs"));

    // Servers take snapshots, but no follower needs one.
    assert!(not_seen("--servers 2 --snapshots at-once").contains("InstallSnapshot"));

    // The no-op fills the log, so these budgets are never used.
    assert_eq!(not_seen("--max-log 1 --commands 1 --changes 1"), all);
}

#[test]
fn a_stopped_search_lists_no_situations() {
    let run = Session::new("not_seen_stopped").run("check standard --state-limit 1");
    assert_eq!(run.code, Some(2), "{}", run.stderr);
    assert_eq!(row(&run, "not seen"), None);
}

#[test]
fn the_next_command_refutes_an_invariant_that_holds_only_with_one_leader() {
    let mut session = Session::new("second_leader");
    let formula = r"\A i, j \in Server : state[i] = Leader /\ state[j] = Leader => i = j";
    session.write("mine.tla", format!("OneLeader == {formula}"));

    for (options, code) in [("", 0), ("--elections 2", 0), ("--max-term 2 --max-log 1", 2)] {
        let line = format!("check small --crashes 0 --commands 0 --invariant mine.tla {options}");
        let first = session.run(&line);
        assert_eq!(first.code, Some(code), "{}", first.stdout);

        let next = suggested(&first.stdout)[0];
        let second = session.run(next);
        assert!(second.stdout.starts_with("VIOLATED OneLeader"), "{next}: {}", second.stdout);
    }
}
