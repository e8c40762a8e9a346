//! A check that cannot reach a typed bound is no pass, and suggests one that can.

use crate::session::Session;
use crate::session::next_commands::suggested;
use serde_json::Value;

/// Two servers that elect a leader, and commit its no-op.
const TINY: &str = "small --servers 2 --crashes 0 --commands 0 --sync at-once";

/// Returns the warnings of a check that passes.
fn warnings(session: &mut Session, arguments: &str) -> Vec<String> {
    let run = session.run(&format!("check {arguments} --threads 1 --format json"));
    assert_eq!(run.code, Some(0), "{arguments}: {}{}", run.stdout, run.stderr);
    let report: Value = serde_json::from_str(&run.stdout).expect("a report");
    assert_eq!(report["verdict"], "exhausted");
    serde_json::from_value(report["warnings"].clone()).expect("a list of texts")
}

/// Returns the bounds that a check lists as unchecked, with their reasons.
fn unused(session: &mut Session, arguments: &str) -> Vec<String> {
    let run = session.run(&format!("check {arguments} --threads 1 --format json"));
    let report: Value = serde_json::from_str(&run.stdout).expect(&run.stderr);
    let listed = report["invariant"]["unchecked"].as_object().into_iter().flatten();
    let in_words =
        |(flag, why): (_, &Value)| format!("{flag}: {}", why.as_str().expect("a reason"));
    let listed = Vec::from_iter(listed.map(in_words));
    assert_eq!(run.code, Some(if listed.is_empty() { 0 } else { 2 }), "{arguments}");
    listed
}

#[test]
fn only_a_bound_that_no_run_reaches_is_no_pass() {
    let mut session = Session::new("unused_bounds");
    let first_term = "--max-term: the elections reach only term 1";
    for (options, expected) in [
        ("--property end-to-end", None),
        ("--commands 1", None),
        ("--commands 3", Some("--commands: the logs have room for only 1")),
        ("--commands 3 --search product", Some("--commands: the logs have room for only 1")),
        ("--commands 2 --elections 2 --max-term 2", None),
        ("--max-term 2", Some(first_term)),
        ("--max-term 2 --transfers 1", None),
        ("--max-term 2 --search product", None),
        // The budgets would allow three terms, but a single server leads until it crashes.
        ("--max-term 3 --elections 3 --servers 1", Some(first_term)),
        ("--transfers 1", None),
        ("--max-log 3", None),
        ("--elections 2", None),
        ("--changes 1", None),
        ("--changes 2", Some("--changes: the logs have room for only 1")),
        (
            "--changes 2 --elections 2 --max-term 2",
            Some("--changes: the logs have room for only 1"),
        ),
        ("--requested-changes joint", Some("--requested-changes: no change is requested")),
        ("--heartbeats 1 --duplicates 1", None),
        ("--heartbeats 1 --search product", None),
        ("--voters 1 --heartbeats 1", Some("--heartbeats: there is no follower for a heartbeat")),
    ] {
        let line = format!("{TINY} {options}");
        assert_eq!(unused(&mut session, &line), Vec::from_iter(expected), "{options}");
        if expected.is_none() {
            continue;
        }

        let report = session.run(&format!("check {line}")).stdout;
        assert!(report.starts_with("INCOMPLETE") && !suggested(&report).is_empty(), "{report}");
        for command in suggested(&report) {
            assert_eq!(session.run(command).code, Some(0), "{options}: {command}");
        }
    }
}

#[test]
fn an_option_may_repeat_only_a_gap_that_the_model_has() {
    let mut session = Session::new("unused_repeated");
    assert_eq!(unused(&mut session, "outcomes --servers 1 --commands 2 --reads 0"), [""; 0]);

    let line = "elections --servers 2 --crashes 0 --elections 1";
    assert_eq!(unused(&mut session, line), [""; 0]);
    assert_eq!(unused(&mut session, &format!("{line} --max-term 2")).len(), 1);
}

#[test]
fn the_next_command_refutes_a_property_that_needs_the_term() {
    let mut session = Session::new("unused_term");
    let formula = r"\A i, j \in Server : state[i] = Leader /\ state[j] = Leader => i = j";
    session.write("leaders.tla", format!("OneLeader == {formula}"));
    let run = session.run("check small --crashes 0 --max-term 2 --invariant leaders.tla");
    assert_eq!(run.code, Some(2), "{}", run.stdout);
    assert_eq!(session.run(suggested(&run.stdout)[0]).code, Some(1));
}

#[test]
fn only_a_formula_about_single_states_warns_that_no_leader_was_elected() {
    let mut session = Session::new("warnings_leader");
    session.write("a.tla", "Now == TRUE\nLater == <>[](\\E i \\in Server : state[i] = Leader)");
    let line = format!("{TINY} --elections 0 --invariant a.tla --property");
    assert_eq!(warnings(&mut session, &format!("{line} Now")), ["no leader was elected"]);
    assert_eq!(warnings(&mut session, &format!("{line} Later")), [""; 0]);
    assert_eq!(warnings(&mut session, &format!("{TINY} --elections 0 --convergence")), [""; 0]);
}

#[test]
fn a_formula_that_compares_commands_is_told_that_none_was_retried() {
    let mut session = Session::new("warnings_retries");
    for (condition, names_retries) in [
        (r"\E m, n \in DOMAIN log[i] : m < n /\ log[i][m].value = log[i][n].value", true),
        (r"Cardinality({entry.value : entry \in Range(log[i])}) < Len(log[i])", true),
        (r"Len(log[i]) > 0 /\ log[i][1].value # NoOp", false),
        (r"Len(log[i]) > 0 /\ VotersOf(log[i][1].value) # {}", false),
    ] {
        let situation = format!(r"\E i \in Server : {condition}");
        session.write("never.tla", format!("Never == ~({situation})"));
        for (line, formula) in [
            (format!("check {TINY} --commands 1 --invariant"), "never.tla"),
            (format!("show --model {TINY} --commands 1 --until"), &situation),
        ] {
            let words = Vec::from_iter(line.split(' ').chain([formula]));
            let report = session.run_with(&words).stdout;
            assert!(report.contains("not seen"), "{line}: {report}");
            assert_eq!(report.contains("retried"), names_retries, "{line}: {report}");
        }
    }
}

/// The room in logs is calculated from the bounds, and the terms are noted on the side. The search
/// itself judges both.
#[test]
fn no_run_reaches_a_bound_that_is_called_unusable() {
    let mut session = Session::new("warnings_judged");
    session.write("term.tla", r"Low == \A i \in Server : currentTerm[i] < 3");
    let commands = r"{e.value : e \in UNION {Range(log[i]) : i \in Server}} \ {NoOp}";
    session.write("commands.tla", format!("Few == Cardinality({commands}) < 3"));
    let mut judged = 0;
    for events in [
        "--elections 1",
        "--elections 2",
        "--elections 3",
        "--elections 1 --transfers 1",
        "--elections 1 --changes 1",
        "--elections 2 --pre-vote yes",
    ] {
        for (bounds, file) in [("", "term.tla"), ("--commands 3", "commands.tla")] {
            let check = format!("{TINY} --max-term 3 --recovery no {events} {bounds}");
            let flag = if bounds.is_empty() { "--max-term" } else { "--commands" };
            if unused(&mut session, &check).concat().contains(flag) {
                let run = session.run(&format!("check {check} --invariant {file}"));
                assert_eq!(run.code, Some(2), "{events}: {}{}", run.stdout, run.stderr);
                judged += 1;
            }
        }
    }
    assert!(judged >= 6, "{judged}");
}
