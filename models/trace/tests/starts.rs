//! Checks how real servers start: a bootstrap, and a process that restarts and appends to its file.

use super::{HEADER, check, expanded, file, verdict};

const BOOTSTRAPPED: &str = r#"{"format":"raft-trace","version":1,"voters":["a","b","c"],"entries":[{"term":1,"value":"x"}]}"#;

/// Returns the verdict with the reasons of the waiting lines, for one file and for separate files.
fn reasons(header: &str, script: &str) -> [String; 2] {
    let script = expanded(&format!("a sync; b sync; c sync; {script}"));
    let whole = vec![file(header, &script, None)];
    let split = Vec::from(["a", "b", "c"].map(|server| file(header, &script, Some(server))));
    [whole, split].map(|files| {
        let waiting = check(&files).expect("a trace").waiting;
        waiting.iter().fold(verdict(&files), |text, found| format!("{text}\n{}", found.why))
    })
}

#[test]
fn a_bootstrap_holds_if_the_header_lists_its_entries() {
    let script = "a restart 1 - 1 0 1x; b restart 1 - 1 1@1; a apply 1 1x; \
                  a candidate 2 a 1; a sync; b follower 2 a 1; b sync; a leader 2 a 1";
    assert_eq!(reasons(BOOTSTRAPPED, script), ["holds", "holds"]);
}

#[test]
fn other_forms_of_a_bootstrap_get_advice() {
    let unlisted = r#"list them in the header's "entries""#;
    let too_early = r#"starts with the header's "entries""#;
    for (header, script, outcome, advice) in [
        (HEADER, "a restart 0 - 0 0; a follower 1 - 1 0 1x", "apply.is_chosen", unlisted),
        (HEADER, "a restart 0 - 0 0; a follower 1 - 0 0 1x; a sync", "replicate.", unlisted),
        (HEADER, "a restart 0 - 0 0; a candidate 2 a 0 0 1x; a sync", "replicate.", unlisted),
        (HEADER, "a restart 0 - 0 0; a follower 1 - 1 1@1", "SnapshotIsChosen", unlisted),
        (HEADER, "a restart 1 - 1 0 1x", "incomplete", unlisted),
        (HEADER, "a restart 1 - 1 1@1", "incomplete", unlisted),
        (HEADER, "a follower 1 - 1 0 1x", "incomplete", unlisted),
        (HEADER, "a candidate 2 a 1 1", "incomplete", unlisted),
        (BOOTSTRAPPED, "a follower 1 - 2 1 1y", "incomplete", unlisted),
        (BOOTSTRAPPED, "a restart 0 - 0 0", "DurableWritesSurvive", too_early),
        (BOOTSTRAPPED, "a restart 1 - 0 0", "DurableWritesSurvive", too_early),
        (BOOTSTRAPPED, "a follower 0 - 0; a sync", "bump_term.term_not_left", too_early),
    ] {
        for found in reasons(header, script) {
            assert!(found.starts_with(outcome) && found.contains(advice), "{script}\n{found}");
        }
    }
}

#[test]
fn a_bug_is_not_blamed_on_the_bootstrap() {
    for (header, script, rule) in [
        (HEADER, "a candidate 1 a 0; a sync; a leader 1 a 0 0 1x", "become_leader."),
        (HEADER, "a restart 0 - 0 0; a leader 1 - 0 0 1x", "become_leader."),
        (HEADER, "ELECTED; c follower 2 - 0 0 2z; c sync", "replicate.term_has_leader"),
        (HEADER, "ELECTED; b follower 1 a 1 0 1x", "apply.is_chosen"),
        (HEADER, "ELECTED; c follower 1 - 0 2@1", "SnapshotIsChosen"),
        (BOOTSTRAPPED, "a restart 1 - 1 0 1x; a restart 0 - 0 0", "DurableWritesSurvive"),
    ] {
        for found in reasons(header, script) {
            assert!(found.starts_with(rule) && !found.contains("bootstrap"), "{script}\n{found}");
        }
    }
}

/// Returns the file of a process that was killed, so it lacks the end mark.
fn killed(header: &str, script: &str) -> String {
    let whole = file(header, &expanded(script), None);
    let (events, _end) = whole.trim_end().rsplit_once('\n').expect("several lines");
    format!("{events}\n")
}

/// Returns a file to which a restarted process has appended a header and its events.
fn appended(header: &str, script: &str) -> String {
    killed(HEADER, "ELECTED") + &file(header, script, None)
}

#[test]
fn a_restarted_process_may_repeat_the_header() {
    let reworded = r#"{"time":7,"voters":["c","b","a"],"version":1,"format":"raft-trace"}"#;
    for header in [HEADER, reworded, &format!("{HEADER}\n{HEADER}")] {
        assert_eq!(verdict(&[appended(header, "a restart 1 a 0 0 1x 1y")]), "holds");
    }

    // The run continues, so the disk must still have what was synced.
    let report = check(&[appended(HEADER, "a restart 0 - 0 0")]).expect("a trace");
    let found = report.violation.expect("a violation");
    assert_eq!((found.rule.as_str(), found.line), ("DurableWritesSurvive", 10));
}

#[test]
fn a_repeated_header_omits_the_servers_that_have_joined() {
    let header = HEADER.replace(":1,", r#":2,"changes":"append","#);
    let joined = killed(&header, "COMMITTED; a leader 1 a 2 2 1=abcd");
    let restarted = file(&header, "b restart 1 a 0 0 1x 1y", None);
    assert_eq!(verdict(&[joined + &restarted]), "holds");
}

#[test]
fn the_header_of_another_run_is_refused() {
    for header in [
        BOOTSTRAPPED,
        &HEADER.replace(r#""c""#, r#""d""#),
        &HEADER.replace(r#","c""#, ""),
        &HEADER.replace(r#","c""#, r#"],"learners":["c""#),
        &HEADER.replace(":1,", r#":2,"changes":"append","#),
        &HEADER.replace(":1,", ":3,"),
    ] {
        let message = check(&[appended(header, "a sync")]).expect_err(header).message;
        assert!(message.starts_with("f1:9: a second header that differs"), "{message}");
    }
}
