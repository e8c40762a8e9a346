//! Checks small traces, each as one file and as one file for each server.

mod changes;
mod designs;
mod differences;
mod fields;
mod order;
mod reasons;
mod second_voter;
mod starts;

use crate::{Options, Report, Source, Unreadable, audit};
use quorate_specification::custom::Properties;
use serde_json::{Value, json};

const HEADER: &str = r#"{"format":"raft-trace","version":1,"voters":["a","b","c"]}"#;
const END: &str = r#"{"event":"end"}"#;

/// Server a wins term 1 with the vote of b.
const ELECTED: &str = "a candidate 1 a 0; a sync; b follower 1 a 0; b sync; b vote 1 a; \
                       a leader 1 a 0 0 1x 1y; a sync";

/// Then both store and apply the entries.
const COMMITTED: &str = "b follower 1 a 0 0 1x 1y; b sync; b ack 1 2; a leader 1 a 2; \
                         a apply 1 1x; a apply 2 1y; b follower 1 a 2; b apply 1 1x";

/// Translates `SERVER ROLE TERM VOTE COMMIT [KEEP ENTRY...]` and the other events into JSON. The
/// entry `1x` has term 1 and value x. `2@1` instead of `KEEP` is a snapshot up to index 2 of term 1.
/// The entry `1=abd/abc` has a joint configuration, and a state that ends in `in ab` declares one.
fn event(short: &str) -> Value {
    let configuration = |sets: &str| {
        let mut sets = sets.split('/').map(|set| set.chars().collect::<Vec<char>>());
        json!({ "voters": sets.next(), "outgoing": sets.next(), "learners": sets.next() })
    };
    if let Some((state, sets)) = short.split_once(" in ") {
        let mut state = event(state);
        state["configuration"] = configuration(sets);
        return state;
    }
    let words: Vec<&str> = short.split_whitespace().collect();
    let number = |word: &str| word.parse::<u64>().expect("a number");
    let entry = |word: &&str| match word.split_once('=') {
        Some((term, sets)) => json!({ "term": term, "configuration": configuration(sets) }),
        None => json!({ "term": number(&word[..1]), "value": word[1..] }),
    };
    let mut event = match words[1..] {
        ["sync"] | ["membership"] => json!({ "event": words[1] }),
        ["vote", term, to] => json!({ "event": "send", "type": "vote", "term": term, "to": to }),
        ["ack", term, index] => {
            json!({ "event": "send", "type": "ack", "term": term, "index": index })
        }
        ["apply", index, what] => {
            json!({ "event": "apply", "index": index, "entry": entry(&what) })
        }
        [role, term, vote, commit, ref log @ ..] => {
            let (event, role) =
                if role == "restart" { (role, "follower") } else { ("state", role) };
            let mut state = json!({
                "event": event, "role": role, "term": number(term), "commit": number(commit),
                "vote": (vote != "-").then_some(vote),
            });
            if let [base, entries @ ..] = log {
                state["entries"] = entries.iter().map(entry).collect();
                match base.split_once('@') {
                    Some((index, term)) => {
                        state["snapshot"] = json!({ "index": index, "term": term })
                    }
                    None => state["keep"] = number(base).into(),
                }
            }
            state
        }
        _ => panic!("{short}"),
    };
    event["server"] = words[0].into();
    event
}

/// Replaces the words `ELECTED` and `COMMITTED` by all events that lead there.
fn expanded(script: &str) -> String {
    script.replace("COMMITTED", &format!("ELECTED; {COMMITTED}")).replace("ELECTED", ELECTED)
}

fn file(header: &str, script: &str, server: Option<&str>) -> String {
    let events = script.split(';').map(event);
    let events = events.filter(|event| server.is_none_or(|server| event["server"] == server));
    let end = json!({ "event": "end", "server": server });
    format!("{header}\n{}{end}\n", events.map(|event| format!("{event}\n")).collect::<String>())
}

fn files(script: &str) -> [String; 3] {
    ["a", "b", "c"].map(|server| file(HEADER, script, Some(server)))
}

fn check(files: &[impl AsRef<[u8]>]) -> Result<Report, Unreadable> {
    check_with(files, Options::default())
}

fn check_with(files: &[impl AsRef<[u8]>], options: Options<'_>) -> Result<Report, Unreadable> {
    let sources =
        (1..).zip(files).map(|(name, text)| Source::new(&format!("f{name}"), text.as_ref()));
    audit(sources.collect(), options)
}

/// Returns `holds`, the violated rule with its reason, or what is missing.
fn verdict(files: &[impl AsRef<[u8]>]) -> String {
    let report = check(files).expect("a trace");
    match &report.violation {
        Some(found) => {
            assert!(report.rules().any(|(name, _)| name == found.rule), "{}", found.rule);
            format!("{}: {}", found.rule, found.why)
        }
        None if report.holds() => "holds".into(),
        None => format!("incomplete: {}", report.missing.join("; ")),
    }
}

/// Asserts a part of the verdict, for one file and for separate files in both orders. A violation
/// must be in the last event.
#[track_caller]
fn assert_verdict(script: &str, expected: &str) {
    assert_verdict_with(HEADER, script, expected);
}

#[track_caller]
fn assert_verdict_with(header: &str, script: &str, expected: &str) {
    let script = expanded(script);
    let whole = file(header, &script, None);
    let servers = if header == HEADER { 'a'..='c' } else { 'a'..='l' };
    let split: Vec<String> =
        servers.map(|name| file(header, &script, Some(&name.to_string()))).collect();
    let reversed: Vec<&String> = split.iter().rev().collect();
    for found in [verdict(&[&whole]), verdict(&split), verdict(&reversed)] {
        assert!(found.contains(expected), "{script}\n{found}");
    }
    if let Some(found) = check(&[whole]).expect("a trace").violation {
        assert_eq!(found.line as usize, 1 + script.split(';').count(), "{script}");
    }
}

#[test]
fn a_correct_run_holds_and_is_counted() {
    assert_verdict("COMMITTED", "holds");
    let report = check(&files(&format!("{ELECTED}; {COMMITTED}"))).expect("a trace");
    let counts = (report.events(), report.leaders, report.committed, report.sends, report.applies);
    assert_eq!(counts, (15, 1, 2, 2, 3));
    assert!(report.limits().iter().any(|limit| limit.starts_with("Separate files")));
    assert_verdict("a candidate 1 a 0; a sync", "incomplete: no server becomes leader");
}

#[test]
fn wrong_elections_are_found() {
    for (script, expected) in [
        ("ELECTED; b follower 0 - 0; b sync", "bump_term.term_not_left"),
        ("ELECTED; b candidate 1 b 0; b sync", "become_candidate.term_not_seen"),
        ("ELECTED; b follower 2 c 0; b sync", "grant_vote.is_candidate"),
        ("ELECTED; c follower 1 a 0; c vote 1 a", "VoteIsDurable"),
        ("ELECTED; c follower 2 - 0; c leader 2 c 0", "become_leader.is_candidate"),
        ("ELECTED; c candidate 1 c 0; c sync; c leader 1 c 0", "become_leader.votes_are_a_quorum"),
        (
            "ELECTED; c candidate 1 c 0; c sync; b follower 1 c 0; b sync",
            "grant_vote.vote_is_free: server b stores a vote for server c in term 1, but server b \
             voted for server a in term 1, not for server c",
        ),
        ("COMMITTED; c candidate 2 c 0; c sync; b follower 2 c 2; b sync", "log_is_up_to_date"),
    ] {
        assert_verdict(script, expected);
    }
}

#[test]
fn wrong_logs_and_commits_are_found() {
    for (script, expected) in [
        ("ELECTED; a leader 1 a 0 1 1z", "leader_append.index_is_next"),
        ("ELECTED; a leader 1 a 0 2 1z 2z", "EntriesAreTheLeaders: server a leads term 1, but it"),
        ("ELECTED; c follower 2 - 0 0 1x; c sync", "replicate.term_has_leader"),
        ("ELECTED; b follower 1 a 0 0 1x 1y 1z; b sync", "replicate.leader_holds_last"),
        (
            "ELECTED; b follower 1 a 0 0 1x 1n1; b sync",
            r#": "n1" of term 1 instead of "y" of term 1"#,
        ),
        (
            "ELECTED; b follower 1 a 0 0 1x; b sync; b follower 1 a 0 1 1y; b ack 1 2",
            "AckIsDurable",
        ),
        ("ELECTED; b follower 1 a 0 0 1x 1y; a leader 1 a 1", "commit.acknowledgers_are_a_quorum"),
        (
            "ELECTED; b follower 1 a 1 0 1x",
            "apply.is_chosen: server b raises its commit index to 1",
        ),
        ("ELECTED; a apply 18446744073709551615 1x", "apply.is_chosen"),
        ("COMMITTED; c follower 1 - 1", "apply.holds_chosen_entry"),
        ("COMMITTED; b apply 2 1z", "EntriesAreTheLeaders: server b applies index 2"),
        ("COMMITTED; b apply 1 1x", "AppliedInOrder"),
        ("COMMITTED; b follower 1 a 1 1", "apply.holds_chosen_entry"),
        (
            "ELECTED; b follower 1 a 0 0 1x 1y; b sync; b follower 1 a 0 1; b sync",
            "TruncateOnConfl",
        ),
    ] {
        assert_verdict(script, expected);
    }
}

#[test]
fn a_leader_needs_no_no_op_but_commits_only_with_an_entry_of_its_term() {
    let second = "ELECTED; a candidate 2 a 0; a sync; b follower 2 a 0; b sync; a leader 2 a 0; \
                  b follower 2 a 0 0 1x 1y; b sync; b ack 2 2";
    assert_verdict(&format!("{second}; a leader 2 a 2"), "commit.entry_is_of_term");
    let own = "a leader 2 a 0 2 2z; a sync; b follower 2 a 0 2 2z; b sync; a leader 2 a 3";
    assert_verdict(&format!("{second}; {own}"), "holds");
    let learns = "COMMITTED; b restart 1 a 0 0 1x 1y; b candidate 2 b 0; b sync; \
                  c follower 2 b 0; c sync; b leader 2 b 2";
    assert_verdict(learns, "holds");
}

#[test]
fn conflicting_entries_are_replaced_in_one_state() {
    let second =
        "ELECTED; c candidate 2 c 0; c sync; b follower 2 c 0; b sync; c leader 2 c 0 0 2z";
    assert_verdict(&format!("{second}; a follower 2 - 0 0 2z; a sync; a ack 2 1"), "holds");
    assert_verdict(&format!("{second}; a follower 2 - 0; a sync; a ack 2 1"), "AckIsDurable");
}

#[test]
fn snapshots_stand_for_committed_entries() {
    let installed = "COMMITTED; c follower 1 - 2 2@1; c sync; c ack 1 2; a leader 1 a 2 2 1z";
    assert_verdict(&format!("{installed}; c follower 1 - 2 2 1z; c restart 1 - 2 1@1 1y"), "holds");
    assert_verdict(&format!("{installed}; c restart 1 - 1 1@1"), "DurableWritesSurvive");
    assert_verdict("ELECTED; c follower 1 - 0 2@1", "but that index is not committed");
    assert_verdict("COMMITTED; c follower 2 - 2 2@2", "but that index has term 1");
}

#[test]
fn a_crash_keeps_synced_writes_and_any_beginning_of_the_others() {
    let pending = "ELECTED; c candidate 2 c 0; c sync; b follower 1 a 0 0 1x 1y; b follower 3 - 0";
    for found in ["1 a 0 0", "1 a 0 0 1x", "1 a 0 0 1x 1y", "3 - 0 0 1x 1y", "3 - 0 0 1x"] {
        assert_verdict(&format!("{pending}; b restart {found}"), "holds");
    }
    assert_verdict(&format!("{pending}; b restart 1 a 0 0 1x; a leader 1 a 1"), "holds");
    assert_verdict(&format!("{pending}; b restart 1 a 0 0 1x; a leader 1 a 2"), "commit.ack");
    assert_verdict(&format!("{pending}; b restart 1 a 0 0; b sync; b ack 1 1"), "AckIsDurable");
    assert_verdict("ELECTED; c follower 1 a 0; c restart 1 a 0 0; c vote 1 a", "holds");
    assert_verdict("ELECTED; c follower 1 a 0; c restart 1 - 0 0; c vote 1 a", "VoteIsDurable");
    for (found, expected) in [
        ("0 - 0 0", "DurableWritesSurvive: server a has synced term 1, but restarts in term 0"),
        ("1 - 0 0 1x 1y", "has synced a vote for server a in term 1, but restarts without it"),
        ("1 a 0 0 1x", "has synced an entry at index 2, but"),
        ("1 a 0 0 1z 1y", "has synced an entry at index 1, but"),
        ("1 a 0 0 1x 1y 1z", "lines are missing"),
        ("5 - 0 0 5x", "lines are missing"),
    ] {
        assert_verdict(&format!("ELECTED; a restart {found}"), expected);
    }
}

#[test]
fn a_sync_covers_the_states_up_to_its_number() {
    let run = |synced: u64| {
        let (mut lines, mut states) = (vec![HEADER.to_owned()], 0);
        for mut event in format!("{ELECTED}; {COMMITTED}").split(';').map(event) {
            if event["server"] == "b" {
                states += u64::from(event["event"] == "state");
                event["seq"] =
                    if event["event"] == "sync" { states.min(synced) } else { states }.into();
            }
            lines.push(event.to_string());
        }
        verdict(&[lines.join("\n") + "\n" + END])
    };
    assert_eq!(run(2), "holds");
    assert!(run(1).starts_with("AckIsDurable") && run(0).starts_with("VoteIsDurable"));
}

#[test]
fn servers_begin_with_the_initial_entries_and_learners_do_not_count() {
    let header = r#"{"format":"raft-trace","version":1,"voters":["a"],"learners":["b"],
                     "entries":[{"term":1,"value":"x"}]}"#
        .replace('\n', "");
    let run = |script: &str| verdict(&[file(&header, script, None)]);
    let led = "b apply 1 1x; a leader 2 a 1 1 2y";
    assert_eq!(
        run(&format!("{led}; a sync; a leader 2 a 2; b follower 2 - 2 1 2y; b apply 2 2y")),
        "holds"
    );
    let early = format!("{led}; a sync; a leader 2 a 1 2 2z; b follower 2 - 1 1 2y 2z; b sync");
    assert!(run(&format!("{early}; a leader 2 a 3")).starts_with("commit.acknowledgers"));
    assert!(run(&format!("{led}; a leader 2 a 2")).starts_with("commit.term_has_leader"));
}

#[test]
fn a_reason_has_the_true_indices_and_a_page_the_last_steps() {
    let write = |last: u64| {
        format!("a leader 1 a {last} {last} 1z; a sync; b follower 1 a {last} {last} 1z; b sync; ")
    };
    let writes: String = (2..200).map(write).collect();
    let script = format!("{ELECTED}; {COMMITTED}; {writes} b follower 1 a 199 200 1z 1z; b sync");
    let options = Options { has_frames: true, ..Options::default() };
    let report = check_with(&[file(HEADER, &script, None)], options).expect("a trace");
    let why = report.violation.expect("a violation").why;
    assert!(why.ends_with("the leader of term 1 has no entry at index 202"), "{why}");
    let [first, .., last] = &report.frames[..] else { panic!("no frames") };
    assert_eq!((report.frames.len(), &first["servers"][0]["role"]), (501, &json!("leader")));
    assert_eq!(last["violated"], json!([["replicate.leader_holds_last", why]]));
    assert_eq!(first["change"]["event"], format!("{} steps are left out", report.steps - 500));
    // The sync changes only the disk. The previous step has moved the end of the log.
    let omitted = &report.frames[499]["servers"][1]["omitted"];
    let server = &last["servers"][1];
    assert_eq!((omitted, server["disk"].as_array().map(Vec::len)), (&json!(186), Some(16)));
}

#[test]
fn a_page_omits_no_more_entries_than_a_truncated_log_has() {
    let entries = "1z ".repeat(30);
    let script = format!("{ELECTED}; a leader 1 a 0 2 {entries}; a sync; a follower 2 - 0 2 ");
    let options = Options { has_frames: true, ..Options::default() };
    let report = check_with(&[file(HEADER, script.trim_end(), None)], options).expect("a trace");

    let last = |field: &str| {
        report.frames.iter().rev().find_map(|frame| frame["servers"][0][field].as_u64())
    };
    assert_eq!((last("omitted"), last("disk_omitted")), (Some(2), Some(16)));
}

#[test]
fn a_trace_that_is_cut_anywhere_is_incomplete() {
    let script = format!("{ELECTED}; {COMMITTED}; c follower 1 - 2 2@1; c sync").replace('x', "é");
    let whole = file(HEADER, &script, None);
    for length in 0..whole.len() - 1 {
        // A power failure can leave zeros.
        let cut = [&whole.as_bytes()[..length], &[0, 0][..length % 3]].concat();
        assert!(verdict(&[cut]).starts_with("incomplete: f1"), "{length}");
    }
    let whole = files(&script).map(String::into_bytes);
    for server in 0..3 {
        for length in (0..whole[server].len() - 1).step_by(7) {
            let mut files = whole.clone();
            files[server].truncate(length);
            assert!(verdict(&files).starts_with("incomplete: "), "{server} {length}");
        }
    }
    let absent = "incomplete: no file has a line of server b";
    assert!(verdict(&whole[..1]).starts_with(absent));
    assert_eq!(verdict(&[&whole[0], &whole[2]]), absent);
}

#[test]
fn what_is_not_supported_is_incomplete() {
    assert_verdict("ELECTED; a membership; a leader 1 a 2", "membership changes are not supported");
    assert_verdict(
        "ELECTED; b follower 2 d 0; b sync",
        r#"vote: "d"; the header does not list it"#,
    );
    for late in ["c follower 7 - 9 9 7x", "c restart 1 - 0 0 1x", "c ack 1 2", "c apply 9 1x"] {
        assert_verdict(&format!("ELECTED; {late}"), "begins in the middle of a run");
    }
    for first in
        ["b leader 5 b 1", "b follower 5 a 9", "b restart 5 a 7 7@2", "b follower 5 a 0 0 5x"]
    {
        assert_verdict(&format!("{first}; b sync; a sync"), "begins in the middle of a run");
    }
    let newer = HEADER.replace(":1,", ":3,");
    assert_eq!(verdict(&[newer]), "incomplete: f1:1: version 3; this build reads 1 and 2");
    assert!(verdict(&[HEADER.replace("\"c\"", "3,4,5,6,7,8")]).contains("more than 7 voters"));
}

#[test]
fn a_malformed_line_is_named_with_what_is_expected() {
    let state = r#"{"server":"a","event":"state","seq":2,"term":1,"vote":null,"role":"follower","commit":0}"#;
    for (old, new, expected) in [
        ("\"state", "\"stat", "event: \"stat\"; expected one of state, sync, send, apply, restart"),
        ("\"term", "\"trem", "term: none; expected a whole number from 0"),
        (":1,", ":-1,", "term: -1; expected a whole number"),
        ("null", "0", "vote: 0; expected the name of a server, or null"),
        ("\"vote\":null,", "", "vote: none; expected the name of a server, or null"),
        ("follower", "precandidate", "role: \"precandidate\"; expected one of follower, candidate"),
        ("}", r#","entries":[]}"#, "keep: none; expected the index after which"),
        ("}", r#","keep":0}"#, "entries: none; expected a list"),
        ("}", r#","keep":1,"entries":[]}"#, "keep: 1; expected at most 0"),
        ("}", r#","keep":0,"entries":[1]}"#, "expected an object with a term"),
        ("\"state", "\"restart", "keep: none; expected 0, and the entries"),
        (":2,", ":1,", "seq: 1; expected at least 2"),
        ("}", "", "an unfinished object; expected one whole JSON object in each line"),
        ("}", "},", "column 89: trailing characters; expected one JSON object in each line"),
        ("{", "INFO {", "begins with \"INFO {"),
        (state, r#"{"format":"other"}"#, "a second header that differs from the first; expected"),
    ] {
        let text = format!("{HEADER}\n{state}\n\n{}\n{END}\n", state.replace(old, new));
        let message = check(&[text]).expect_err(expected).message;
        assert!(message.starts_with("f1:4: ") && message.contains(expected), "{message}");
    }
    let run = file(HEADER, ELECTED, None);
    for (files, expected) in [
        (vec![state.to_owned()], "f1:1: format: none; expected a first line like {"),
        (vec![HEADER.replace("\"c\"", "\"a\"")], "f1:1: \"a\" is listed twice"),
        (vec![HEADER.replace("voters", "servers")], "f1:1: voters: none; expected a list"),
        (
            vec![run.clone(), HEADER.replace("\"c\"", "3")],
            "f2:1: other servers or entries than in f1",
        ),
        (
            vec![run.clone(), run.clone()],
            "f2:2: server: \"a\", as in f1; expected the files of one run",
        ),
        (vec![files(ELECTED).concat()], "f1:7: a line after the end mark"),
    ] {
        let message = check(&files).expect_err(expected).message;
        assert!(message.starts_with(expected), "{message}");
    }
}

#[test]
fn names_numbers_and_values_have_the_forms_of_any_language() {
    let run = file(HEADER, &format!("{ELECTED}; {COMMITTED}"), None);
    for (old, new) in [
        ("\"a\"", "0"),
        ("\"b\"", "\"10.0.0.2:7000\""),
        ("\"term\":1", "\"term\":1.0"),
        ("\"leader\"", "\"Leader\",\"time\":[1.5,{}]"),
        ("\"x\"", "{\"set\":[1,null]}"),
        (",\"value\":\"x\"", ""),
        ("\"commit\":2,", "\"commit\":2,\"entries\":null,\"snapshot\":null,"),
        ("\n", " \r\n\u{feff}\r\n"),
    ] {
        assert!(run.contains(old), "{old}");
        assert_eq!(verdict(&[run.replace(old, new)]), "holds", "{new}");
    }
}

/// Returns the verdict on a file with these bytes, or the reason why it has none.
fn verdict_of_saved(name: &str, bytes: &[u8]) -> String {
    let path = std::env::temp_dir().join(format!("quorate-{name}-{}", std::process::id()));
    std::fs::write(&path, bytes).expect("written");
    let result = audit(vec![Source::open(&path).expect("a file")], Options::default());
    std::fs::remove_file(&path).expect("removed");
    match result {
        Ok(report) => format!("holds: {}", report.holds()),
        Err(error) => error.message.replace(&path.display().to_string(), name),
    }
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn undecodable_values_are_refused_and_the_replacement_character_is_a_value() {
    let run = file(HEADER, &format!("{ELECTED}; b follower 1 a 0 0 1z; b sync"), None);
    let with =
        |led: &str, own: &str| format!("\u{feff}{run}").replace("\"x\"", led).replace("\"z\"", own);
    let real = with("\"\u{fffd}\"", "\"\u{fffd}\"");
    assert_eq!(verdict_of_saved("values", real.as_bytes()), "holds: true");
    assert_eq!(verdict_of_saved("values", &utf16(&real)), "holds: true");

    // The two signs become letters of Latin-1, or surrogates without a partner.
    let different = with("\"<\"", "\">\"");
    let latin =
        different.bytes().map(|byte| if b"<>".contains(&byte) { byte | 0xc0 } else { byte });
    let unpaired = different.encode_utf16().map(|unit| match unit {
        0x3c | 0x3e => unit | 0xd800,
        _ => unit,
    });
    for bytes in [Vec::from_iter(latin), unpaired.flat_map(u16::to_le_bytes).collect()] {
        let refusal = verdict_of_saved("values", &bytes);
        assert!(refusal.ends_with("text that is not Unicode; save the file as UTF-8"), "{refusal}");
    }
}

#[test]
fn saved_files_may_have_carriage_returns_and_a_damaged_end() {
    let run = file(HEADER, ELECTED, None);
    let with_returns = run.replace('\n', "\r");
    let wide = utf16(&format!("\u{feff}{with_returns}"));
    for bytes in [with_returns.as_bytes(), &wide, &[&wide[..], &[0; 7]].concat()] {
        assert_eq!(verdict_of_saved("forms", bytes), "holds: true");
    }

    let unmarked = verdict_of_saved("forms", &utf16(&run));
    assert_eq!(unmarked, "forms:1: a zero byte; save the file as UTF-8, without compression");
}

#[test]
fn integers_of_any_size_are_compared_exactly() {
    let run = file(HEADER, &format!("{ELECTED}; b follower 1 a 0 0 1z; b sync"), None);
    let with = |led: &str, own: &str| verdict(&[run.replace("\"x\"", led).replace("\"z\"", own)]);
    for digits in ["1844674407370955162", "-922337203685477581", &"7".repeat(400)] {
        for form in ["N", "N.0", r#"["\"é\\",{"id":N}]"#, r#""\"N""#] {
            let [one, other] = [1, 2].map(|last| form.replace('N', &format!("{digits}{last}")));
            assert_eq!(with(&one, &one), "holds");
            assert!(with(&one, &other).starts_with("EntriesAreTheLeaders"), "{one}");
        }
    }
    assert_eq!(with("1e20", "100000000000000000000"), "holds");
    assert_eq!(with("0.5", "0.500000000000000000000000"), "holds");
    assert_ne!(with("1e20", "100000000000000000001"), "holds");
}

#[test]
fn formulas_see_each_state_and_each_step() {
    let with = |formula: &str, files: &[String]| {
        let properties = Properties::parse(&format!("Mine{formula}")).expect("a formula");
        match check_with(files, Options { properties, ..Options::default() }) {
            Ok(Report { violation: Some(found), .. }) => format!("{}: {}", found.line, found.why),
            Ok(report) => format!("holds: {}", report.holds()),
            Err(error) => error.message,
        }
    };
    let script = format!("{ELECTED}; {COMMITTED}; b restart 1 a 0 1@1 1y; c follower 1 - 2 2@1");
    let all = |body: &str| format!(r" == \A i \in Server : {body}");
    for (formula, expected) in [
        (all("Len(log[i]) >= commitIndex[i] /\\ voters[i] = Server"), "holds: true"),
        (all("IsPrefix(SubSeq(log[i], 1, commitIndex[i]), committed)"), "holds: true"),
        (all("currentTerm[i] > 0"), "before the first event"),
        (all("state[i] # Candidate"), "2: the formula is false for i = server a"),
        (
            all("durableVote[i] = Nil \\/ durableVote[i] = i"),
            "5: the formula is false for i = server b",
        ),
        (all("leaders = {}"), "7: the formula is false"),
        (all("Len(log[i]) < 2 \\/ log[i][1].value = log[i][2].value"), "7: the formula is false"),
        (all("Len(durableLog[i]) = 0"), "8: the formula is false for i = server a"),
        (all("Len(committedIn) = 0"), "12: the formula is false"),
        (all("lastApplied[i] < 2"), "14: the formula is false for i = server a"),
        (all("commitIndex[i] <= Len(durableLog[i])"), "18: the formula is false for i = server c"),
        (
            "(i) == commitIndex'[i] >= commitIndex[i]".into(),
            "17: the formula is false for i = server b",
        ),
        ("(i) == restarted \\/ commitIndex'[i] >= commitIndex[i]".into(), "holds: true"),
        (all("log[i][1].term > 0"), "f1:2: cannot evaluate Mine: "),
        (all("votesGranted[i] = {}"), "Mine reads votesGranted, which no trace has"),
        (all("leader[i] = Nil \\/ leader[i] = i"), "Mine reads leader, which no trace has"),
        (all("nextIndex[i][i] > 0"), "Mine reads nextIndex"),
        ("(i) == matchIndex'[i] = matchIndex[i]".into(), "Mine reads matchIndex"),
    ] {
        let found = with(&formula, &[file(HEADER, &script, None)]);
        assert!(found.starts_with(expected) || found.ends_with(expected), "{formula}: {found}");
    }
    assert!(
        with(&all("currentTerm[i] >= 0"), &files(&script)).starts_with("formulas with several")
    );
}
