//! Checks that an only voter may commit the addition of a second voter alone, and nothing similar.

use super::{assert_verdict_with, check, file};

const ONLY_VOTER: &str = r#"{"format":"raft-trace","version":2,"changes":"append","voters":["a"]}"#;

/// Server a leads term 1, and has committed an entry.
const LEADS: &str = "a candidate 1 a 0; a sync; a leader 1 a 0 0 1x; a sync; a leader 1 a 1";

/// Then it adds b, and commits that alone.
const ADDS: &str = "a leader 1 a 1 1 1=ab; a sync; a leader 1 a 2";

const NO_QUORUM: &str = "commit.acknowledgers_are_a_quorum";

fn designs(files: &[String]) -> Vec<&'static str> {
    let report = check(files).expect("a trace");
    assert!(report.holds(), "{report:?}");
    assert_eq!(report.is_direct, !report.deviations.is_empty());
    report.deviations.iter().map(|found| found.design).collect()
}

#[test]
fn an_only_voter_commits_the_addition_of_the_second_alone() {
    for script in [
        ADDS,
        // Commands precede and follow the change.
        "a leader 1 a 1 1 1y 1=ab 1z; a sync; a leader 1 a 3",
        // The second voter was a learner.
        "a leader 1 a 1 1 1=a//bc; a sync; a leader 1 a 2 2 1=ab//c; a sync; a leader 1 a 3",
    ] {
        let of = |server| file(ONLY_VOTER, &format!("{LEADS}; {script}"), server);
        assert_eq!(designs(&[of(None)]), ["second-voter"], "{script}");
        assert_eq!(designs(&[of(Some("a")), of(Some("b"))]), ["second-voter"], "{script}");
    }
}

#[test]
fn separate_files_do_not_show_that_the_second_voter_was_late() {
    let script = format!("{LEADS}; {ADDS}; b follower 1 - 0 0 1x 1=ab; b sync");
    let of = |server| file(ONLY_VOTER, &script, server);
    assert_eq!(designs(&[of(None)]), ["second-voter"]);
    for order in [["a", "b"], ["b", "a"]] {
        assert!(designs(&order.map(Some).map(of)).is_empty());
    }
}

#[test]
fn similar_steps_stay_violations() {
    let second_term = "a leader 1 a 1 1 1=ab; a sync; a candidate 2 a 1; a sync; \
                       b follower 2 a 0; b sync; a leader 2 a 1";
    for (script, expected) in [
        // The entry is not on the leader's disk.
        ("a leader 1 a 1 1 1=ab; a leader 1 a 2", NO_QUORUM),
        ("a leader 1 a 1 1 1=ab; b follower 1 - 0 0 1x 1=ab; b sync; a leader 1 a 2", NO_QUORUM),
        // The commit goes beyond the change.
        ("a leader 1 a 1 1 1=ab 1y; a sync; a leader 1 a 3", NO_QUORUM),
        (&format!("{ADDS} 2 1y; a sync; a leader 1 a 3"), NO_QUORUM),
        (&format!("{ADDS} 2 1=abc; a sync; a leader 1 a 3"), NO_QUORUM),
        (&format!("{ADDS} 2 1=ab//c; a sync; a leader 1 a 3"), NO_QUORUM),
        // It is another change.
        ("a leader 1 a 1 1 1=ab/a; a sync; a leader 1 a 2", NO_QUORUM),
        ("a leader 1 a 1 1 1=b/a; a sync; a leader 1 a 2", NO_QUORUM),
        ("a leader 1 a 1 1 1=abc/a; a sync; a leader 1 a 2", NO_QUORUM),
        ("a leader 1 a 1 1 1=abc", "configuration_is_near"),
        ("a leader 1 a 1 1 1=bc", "configuration_is_near"),
        // The entry is of an older term.
        (&format!("{second_term}; a leader 2 a 2"), "commit.entry_is_of_term"),
        // The next election needs both voters, and the entry.
        (&format!("{ADDS}; a candidate 2 a 2; a sync; a leader 2 a 2"), "votes_are_a_quorum"),
        (&format!("{ADDS}; b candidate 2 b 0; b sync; a follower 2 b 2; a sync"), "up_to_date"),
    ] {
        assert_verdict_with(ONLY_VOTER, &format!("b sync; {LEADS}; {script}"), expected);
    }

    let declared = format!("b sync; {LEADS} 1 1y; a sync; a leader 1 a 2 in ab");
    assert_verdict_with(&ONLY_VOTER.replace("append", "apply"), &declared, "DeclaredQuorum");
}
