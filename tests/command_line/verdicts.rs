//! Unchecked properties, `--continue`, and the hints of a violation.

use crate::session::{Session, quorate};
use serde_json::Value;

const MODULE: &str = r"---- MODULE Spec ----
VARIABLES state, log, currentTerm, inbox
Fine == \A i \in Server : currentTerm[i] >= 0
LogMatching == inbox = {}
Undefined == \A i \in Server : log[i][1].term > 0
Live == <>[]Fine
Alone == [][\A i, j \in Server : currentTerm'[i] > currentTerm[i] => state[j] # Leader]_currentTerm
====";

fn with_specification(name: &'static str, configuration: &str) -> Session {
    let session = Session::new(name);
    session.write("Spec.tla", MODULE);
    session.write("Spec.cfg", configuration);
    session
}

#[track_caller]
fn report(session: &mut Session, line: &str, code: i32) -> Value {
    let run = session.run(&format!("{line} --format json"));
    assert_eq!(run.code, Some(code), "{line}: {}{}", run.stdout, run.stderr);
    serde_json::from_str(&run.stdout).expect("one JSON object")
}

#[test]
fn unchecked_property_makes_every_command_incomplete() {
    let mut session =
        with_specification("verdicts_unchecked", "INVARIANT LogMatching PROPERTY Live");
    let files =
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compatibility/59e9f2e/files/recordings");
    std::os::unix::fs::symlink(files, session.directory.join("recordings")).expect("a link");
    let trace = r#"{"format":"raft-trace","version":1,"voters":["a"]}
        {"server":"a","event":"state","term":1,"vote":"a","role":"candidate","commit":0}
        {"server":"a","event":"sync"}
        {"server":"a","event":"state","term":1,"vote":"a","role":"leader","commit":0}
        {"event":"end"}"#;
    session.write("trace", format!("{trace}\n"));
    let audits = ["audit recordings", "audit --trace trace --html trace.html"];
    for command in
        ["check small --servers 1", "simulate --steps 9", "replay busy"].iter().chain(&audits)
    {
        let line = format!("{command} --invariant Spec.cfg");
        let run = session.run(&line);
        assert_eq!(run.code, Some(2), "{line}: {}{}", run.stdout, run.stderr);
        let parts = ["INCOMPLETE: no violation", "unchecked  own.LogMatching: ", "inbox"];
        assert!(parts.iter().all(|part| run.stdout.contains(part)), "{}", run.stdout);
        assert_eq!(run.stdout.contains("unchecked  Live"), !command.starts_with("check"));
        if !command.starts_with("replay") {
            let report = report(&mut session, &line, 2);
            assert_eq!(report["verdict"], "incomplete");
            assert!(report["invariant"]["unchecked"]["own.LogMatching"].is_string());
        }
    }
    assert!(session.read("trace.html").contains(r#""incomplete":true"#));
    let one = "check small --servers 1 --invariant Spec.cfg --property";
    session.run(&format!("{one} LogMatching")).must_fail(2);
    report(&mut session, &format!("{one} Live"), 0);

    let mut ci = quorate();
    ci.args("ci --budget 1e-9s --invariant Spec.cfg --junit ci.xml".split(' '));
    ci.env("GITHUB_STEP_SUMMARY", "ci.md").current_dir(&session.directory).output().expect("a run");
    assert!(session.read("ci.xml").contains("INCOMPLETE: own.LogMatching: "));
    assert!(session.read("ci.md").contains("own.LogMatching: "));
}

#[test]
fn every_search_passes_an_undefined_property_and_shows_all_servers_to_a_step() {
    let mut session = with_specification("verdicts_steps", "INVARIANT Undefined PROPERTY Alone");
    for search in ["--search dfs", "--search bfs", "--search covering", "--plain"] {
        let line = format!("check small --commands 0 --crashes 0 --invariant Spec.cfg {search}");
        let report = report(&mut session, &line, 1);
        assert_eq!(report["violation"]["property"], "Alone");
        assert!(report["invariant"]["unchecked"]["Undefined"].is_string());
    }
}

#[test]
fn continue_gives_each_property_a_verdict() {
    let mut session = Session::new("verdicts_continue");
    session.write("a.tla", "NoCommit == Len(committed) = 0\nNever == FALSE\nFine == TRUE");
    let own = ["VIOLATED Never: after 0 steps", "VIOLATED NoCommit: ", "EXHAUSTED Fine"];
    for (options, built_in) in [
        ("", &["EXHAUSTED built-in properties"][..]),
        ("--wipes 1", &["VIOLATED TermMonotonic", "EXHAUSTED LogTerms", "INCOMPLETE VoteOnce"]),
    ] {
        let run =
            session.run(&format!("check small --servers 1 --invariant a.tla --continue {options}"));
        assert_eq!(run.code, Some(1));
        for verdict in own.iter().chain(built_in) {
            assert!(run.stdout.contains(&format!("verdict    {verdict}")), "{}", run.stdout);
        }
    }
    let stopped = report(&mut session, "check --continue --state-limit 1", 2);
    assert_eq!(stopped["verdicts"][0]["verdict"], "incomplete");
    session
        .must_refuse(&["check --continue --search disk", "check --continue --property VoteOnce"]);
}

#[test]
fn hints_have_remedies_that_work() {
    let mut session = Session::new("verdicts_hints");
    let (check, simulate) =
        ("check small --servers 1", "simulate --faults none --steps 200 --episode 5");
    let grows = "Grows(i) == currentTerm'[i] >= currentTerm[i]";
    let majority =
        r"Won == \A l \in leaders : Cardinality({i \in Server : durableTerm[i] > 0}) >= 2";
    for (command, text, hint, corrected, option) in [
        (check, grows, "durableTerm", Some(grows.replace("current", "durable")), ""),
        (check, grows, "--sync at-once", None, "--sync at-once"),
        (check, "A == FALSE\nB == ~A", "LOCAL", Some("LOCAL A == FALSE\nB == ~A".into()), ""),
        (simulate, majority, "--voters 3", None, "--voters 3"),
    ] {
        let line = format!("{command} --invariant a.tla");
        session.write("a.tla", text);
        let hints = report(&mut session, &line, 1)["violation"]["hints"].take();
        assert!(hints[0].to_string().contains(hint) && hints[1].is_null(), "{hints}");
        session.write("a.tla", corrected.as_deref().unwrap_or(text));
        report(&mut session, &format!("{line} {option}"), 0);
    }
    session.must_refuse(&["simulate --voters 4"]);

    // A formula that reads the voters needs no advice to read them.
    session.write("a.tla", r"All == \A i \in Server : i \in voters[i]");
    let line = format!("{simulate} --invariant a.tla");
    assert_eq!(report(&mut session, &line, 1)["violation"]["hints"][0], Value::Null);

    session.write("a.tla", r"Both == \A i \in Server : Len(log[i]) >= 0 /\ currentTerm[i] = 0");
    let text = session.run(&format!("{check} --invariant a.tla")).stdout;
    assert!(text.contains("the conjunct `currentTerm[i] = 0`") && !text.contains("hint"), "{text}");
}

/// Fails between a candidate's timeout and its sync, and so in no state if syncs are immediate.
const OWN_VOTE: &str = r"\A i \in Server : state[i] = Candidate => i \in votesGranted[i]";

const NO_COMMIT: &str = r"\A i \in Server : commitIndex[i] = 0";

/// A model in which two servers elect a leader and commit its no-op.
const ONE_ELECTION: &str = "check small --servers 2 --crashes 0 --commands 0 --invariant a.tla";

#[test]
fn the_verdict_on_an_invariant_does_not_depend_on_the_others() {
    let mut session = Session::new("verdicts_independent");
    let durable_log = r"\A i \in Server : log[i] = durableLog[i]";
    for (one, other) in [(OWN_VOTE, NO_COMMIT), (NO_COMMIT, durable_log), (durable_log, OWN_VOTE)] {
        session.write("a.tla", format!("One == {one}\nOther == {other}"));
        for sync in ["whole-queue", "one-write", "any-prefix", "at-once"] {
            for mode in ["", "--plain"] {
                let line = format!("{ONE_ELECTION} --sync {sync} {mode} --format json");
                let mut run = |option: &str| -> Value {
                    let stdout = session.run(&format!("{line} {option}")).stdout;
                    serde_json::from_str(&stdout).expect("one JSON object")
                };

                let together = run("--continue");
                let verdicts = together["verdicts"].as_array().expect("a list");
                for name in ["One", "Other"] {
                    let found = verdicts.iter().find(|verdict| verdict["property"] == name);
                    let alone = run(&format!("--property {name}"));
                    assert_eq!(found.expect(name)["verdict"], alone["verdict"], "{name}: {line}");
                }
            }
        }
    }
}

#[test]
fn a_failure_inside_an_atomic_step_hides_no_violation() {
    let mut session = Session::new("verdicts_atomic");
    let undefined = format!(r"({OWN_VOTE}) \/ \A i \in Server : log[i][9].term = 1");
    for mode in ["", "--plain"] {
        let line = format!("{ONE_ELECTION} --sync at-once --end-to-end no {mode}");
        for formula in [OWN_VOTE, undefined.as_str()] {
            session.write("a.tla", format!("Holds == {formula}"));
            let wiped = report(&mut session, &format!("{line} --wipes 1"), 1);
            assert_eq!(wiped["violation"]["property"], "TermMonotonic", "{formula} {mode}");
        }

        session.write("a.tla", format!(r"Both == ({OWN_VOTE}) /\ ({NO_COMMIT})"));
        let text = session.run(&line).stdout;
        assert!(text.starts_with("VIOLATED Both after 9 steps") && text.contains(" 9. "), "{text}");
    }
}
