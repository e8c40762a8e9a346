//! Checks that the report on a violation leads to its bug, and says whether it has done harm.

use super::{HEADER, Report, check, expanded, file, files};

fn report(script: &str) -> Report {
    check(&[file(HEADER, &expanded(script), None)]).expect("a trace")
}

#[test]
fn a_write_that_would_have_let_the_step_pass_is_named() {
    for (script, expected) in [
        (
            "a candidate 1 a 0; b follower 1 a 0; b sync; a leader 1 a 0",
            "but its own vote is not durable; server a voted in line 2, but has not synced that",
        ),
        (
            "a candidate 1 a 0; a sync; b follower 1 a 0; a leader 1 a 0",
            "; server b voted in line 4, but has not synced that",
        ),
        (
            "a candidate 1 a 0; a sync; b follower 1 a 0; b restart 0 - 0 0; a leader 1 a 0",
            "; server b voted in line 4, but restarted in line 5 before a sync",
        ),
        (
            "ELECTED; b follower 1 a 0 0 1x 1y; a leader 1 a 1",
            "; server b took index 1 in line 9, but has not synced that",
        ),
        ("ELECTED; c follower 1 a 0; c vote 1 a", "; server c voted in line 9, but has not"),
    ] {
        let why = report(script).violation.expect("a violation").why;
        assert!(why.contains(expected), "{why}");
    }

    let why = report("ELECTED; b follower 1 a 0 0 1x; a leader 1 a 2").violation.expect("one").why;
    assert!(!why.contains("line"), "no write has index 2: {why}");
}

#[test]
fn an_acknowledgement_of_a_wrong_entry_names_the_entry() {
    let second =
        "ELECTED; c candidate 2 c 0; c sync; b follower 2 c 0; b sync; c leader 2 c 0 0 2z";
    let kept = "a follower 2 - 0; a sync";
    let conflict = "its durable entry at index 1 is not the leader's: it has term 1, and the \
                    leader's has term 2";
    for (script, expected) in [
        (format!("{kept}; a ack 2 1"), format!("but {conflict}")),
        (
            format!("{kept}; a ack 2 2"),
            "but no leader of that term is known to have an entry at index 2".into(),
        ),
        (
            format!("{kept}; a follower 2 - 0 0 2z; a ack 2 1"),
            format!("{conflict}; server a took index 1 in line 16, but has not synced that"),
        ),
        ("b ack 2 1".into(), "it has synced the leader's entries only up to 0".into()),
    ] {
        let found = report(&format!("{second}; {script}")).violation.expect("a violation");
        assert_eq!(found.rule, "AckIsDurable");
        assert!(found.why.ends_with(&expected), "{}", found.why);
    }
}

#[test]
fn a_refused_sync_names_its_state() {
    let found = report("ELECTED; b follower 1 a 0 0 1z; a sync; b sync").violation.expect("one");
    assert_eq!((found.line, found.state_line), (11, Some(9)));
    assert_eq!(report("ELECTED; b ack 1 1").violation.expect("one").state_line, None);
}

#[test]
fn a_double_vote_is_blamed_on_the_voter_in_any_order() {
    let twice = "a candidate 1 a 0; a sync; c candidate 1 c 0; c sync; b follower 1 a 0; b sync; \
                 b follower 1 c 0; b sync; c leader 1 c 0";
    let [a, b, c] = files(twice);
    for files in [[&a, &b, &c], [&c, &b, &a]] {
        let found = check(&files).expect("a trace").violation.expect("a violation");
        assert_eq!(found.rule, "grant_vote.vote_is_free");
    }
}

#[test]
fn a_leader_that_only_waits_for_a_wrong_follower_is_not_blamed() {
    let wrong = "COMMITTED; c follower 1 - 1; c follower 1 - 1 0 1x 1y 1z; c sync";
    let script = expanded(&format!("{wrong}; a leader 1 a 2 2 1z; a sync; a leader 1 a 3"));
    let found = check(&files(&script)).expect("a trace").violation.expect("a violation");
    assert_eq!((found.server.as_str(), found.rule.as_str()), ("c", "apply.holds_chosen_entry"));
}

#[test]
fn the_cause_is_preferred_to_its_consequence_in_another_file() {
    let wrong_vote = "COMMITTED; c candidate 2 c 0; c sync; b follower 2 c 2; b sync";
    let [a, b, c] =
        files(&expanded(&format!("{wrong_vote}; c leader 2 c 0 0 2z; a follower 2 - 2 0 2z")));
    for files in [[&a, &b, &c], [&c, &b, &a], [&c, &a, &b]] {
        let found = check(&files).expect("a trace").violation.expect("a violation");
        assert_eq!(found.rule, "grant_vote.log_is_up_to_date");
    }
}

#[test]
fn a_server_that_only_records_the_winner_of_a_broken_election_is_not_blamed() {
    let candidates = "a candidate 1 a 0; a sync; c candidate 1 c 0; c sync";
    let election = "b follower 1 a 0; b vote 1 a; b sync; a leader 1 a 0";
    let [a, b, c] = files(&format!("{candidates}; {election}; c follower 1 a 0; c sync"));
    for files in [[&a, &b, &c], [&c, &b, &a]] {
        let found = check(&files).expect("a trace").violation.expect("a violation");
        assert_eq!((found.server.as_str(), found.rule.as_str()), ("b", "VoteIsDurable"));
    }
}

#[test]
fn harm_is_found_anywhere_after_the_violation() {
    let early = "ELECTED; b follower 1 a 0 0 1x 1y; b ack 1 2; a leader 1 a 2";
    let lost = format!(
        "{early}; b restart 1 a 0 0; c candidate 2 c 0; c sync; b follower 2 c 0; b sync; \
         c leader 2 c 0 0 2z"
    );
    for (script, expected) in [
        (format!("{early}; b sync; b follower 1 a 2; c follower 1 - 2 2@1"), None),
        (lost.clone(), None),
        (format!("{lost}; c leader 2 c 1"), Some("commits another entry at index 1")),
        (format!("{lost}; b apply 1 2z"), Some("another entry at index 1")),
        (format!("{early}; c candidate 1 c 0; c leader 1 c 0"), Some("both lead term 1")),
        (format!("{early}; a apply 1 1x; b apply 2 1y"), Some("skipped")),
        (format!("{early}; a apply 1 1x; a apply 1 1x"), Some("applies index 1 after 1")),
        ("COMMITTED; b apply 1 1x".into(), Some("applies index 1 after 1")),
        ("COMMITTED; b apply 2 1z".into(), Some("applies another entry at index 2")),
    ] {
        let script = expanded(&script);
        let whole = report(&script);
        let last_line = 1 + script.split(';').count() as u64;
        assert_eq!(whole.harm.as_ref().map(|harm| harm.line), expected.map(|_| last_line));

        for report in [whole, check(&files(&script)).expect("a trace")] {
            assert!(report.violation.is_some(), "{script}");
            assert_eq!(report.is_harmless, expected.is_none(), "{script}");
            let what = report.harm.map(|harm| harm.what).unwrap_or_default();
            assert!(what.contains(expected.unwrap_or_default()), "{script}: {what}");
        }
    }
}

#[test]
fn a_search_that_cannot_finish_does_not_call_a_run_harmless() {
    let whole = file(HEADER, &expanded("ELECTED; b ack 1 2; a sync"), None);
    let unknown_snapshot =
        file(HEADER, &expanded("ELECTED; b ack 1 2; c follower 1 - 9 9@1"), None);
    for text in
        [whole.replace(r#""end""#, r#""other""#), whole[..whole.len() - 5].into(), unknown_snapshot]
    {
        let report = check(&[text]).expect("the violation comes first");
        assert!(report.violation.is_some() && report.harm.is_none() && !report.is_harmless);
    }
}

#[test]
fn dummy_entries_and_indices_from_zero_are_explained() {
    let error = |text: String| check(&[text]).expect_err("malformed").message;
    let dummy = "a candidate 1 a 0 0 0; a sync; b follower 1 a 0 0 0; b sync; a leader 1 a 1";
    let message = error(file(HEADER, dummy, None));
    assert!(message.contains("if its index is 0, leave it out"), "{message}");

    let (_, remedy) = message.split_once("add ").expect("a remedy");
    let header = HEADER.replace('}', &format!(",{}}}", remedy.trim_end_matches(" to the header")));
    assert!(check(&[file(&header, dummy, None)]).expect("a trace").holds());

    let from_zero =
        file(HEADER, "a candidate 1 a 0", None).replace("\"commit\":0", "\"commit\":-1");
    assert!(error(from_zero).ends_with("add 1 to each index"));
}
