//! Properties from a file, in each command that takes one.

use crate::session::Session;
use serde_json::{Value, json};
use std::net::TcpListener;

const FALSE: &str = "\\* Some server wins.\nNoLeader == \\A i \\in Server :\n  state[i] # Leader\n";

const VACUOUS: &str = r"CommitMonotonic(i) == restarted \/ commitIndex'[i] >= commitIndex[i]
Late == \A i \in Server : currentTerm[i] = 9000 => state[i] = Leader";

const UNDEFINED: &str = r"First == \A i \in Server : state[i] = Candidate => log[i][1].term = 1";

fn with_files(name: &'static str) -> Session {
    let session = Session::new(name);
    session.write("false.tla", FALSE);
    session.write("vacuous.tla", VACUOUS);
    session.write("undefined.tla", UNDEFINED);
    session.write("misspelt.tla", FALSE.replace("state", "stat"));
    session.write("empty.tla", "Double(n) == 2 * n");
    session
}

#[test]
fn violation_is_saved_with_its_property() {
    let mut session = with_files("invariants");
    for (line, code) in [
        ("check small --threads 1 --search bfs --invariant false.tla --save run.txt", 1),
        ("replay run.txt", 1),
        ("replay run.txt --invariant vacuous.tla", 0),
        ("check small --threads 1 --invariant vacuous.tla", 2),
        ("check small --threads 1 --invariant vacuous.tla --property commit_monotonic", 0),
        ("simulate --steps 2000 --threads 1 --faults none --invariant false.tla", 1),
        ("explore run.txt --invariant false.tla --html run.html", 0),
    ] {
        let run = session.run(line);
        assert_eq!(run.code, Some(code), "{line}: {}{}", run.stdout, run.stderr);
    }
    assert!(session.read("run.txt").starts_with("scenario version=2\n"));
    let page = session.read("run.html");
    assert!(page.contains("the formula is false for i = n"), "the page shows the violation");
    session.end();
}

#[test]
fn expected_violation_hides_no_earlier_one() {
    let mut session = with_files("invariants_expected");
    session.write("wiped.txt", include_str!("../scenarios/wiped_disk.txt"));
    let run = session.run("replay wiped.txt --invariant false.tla");
    for verdict in ["VIOLATED NoLeader", "VIOLATED TermMonotonic"] {
        assert!(run.stdout.contains(verdict), "{verdict}: {}{}", run.stdout, run.stderr);
    }
}

#[test]
fn until_finds_a_situation() {
    let mut session = Session::new("until");
    for (expression, code) in [
        (r"\E i \in Server : state[i] = Leader", 0),
        ("TRUE", 0),
        ("Len(committed) = 9", 1),
        (r"\E i \in Server : stat[i] = Leader", 65),
        (r"\E i \in Server : log[i][1].term = 1", 65),
    ] {
        let run = session.run_with(&["show", "--model", "small", "--until", expression]);
        assert_eq!(run.code, Some(code), "{expression}: {}{}", run.stdout, run.stderr);
    }
    assert_eq!(session.run("replay until.txt").code, Some(0));
    session.must_refuse(&["show leader_elected --until TRUE"]);
    session.end();
}

#[test]
fn errors_are_no_verdict() {
    let mut session = with_files("invariants_errors");
    for (line, code) in [
        ("check small --invariant misspelt.tla", 65),
        ("check small --invariant empty.tla", 65),
        ("check small --invariant missing.tla", 66),
        ("check small --invariant undefined.tla --format json --save run.txt", 65),
        ("replay run.txt", 65),
        ("simulate --threads 1 --invariant undefined.tla", 65),
        ("ci --invariant misspelt.tla", 65),
        ("audit . --invariant misspelt.tla", 65),
    ] {
        session.run(line).must_fail(code);
    }
    session.must_refuse(&["check small --invariant false.tla --property NoLeder"]);
    session.end();
}

#[test]
fn live_servers_take_no_file() {
    let server = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let line = format!("explore {} --invariant false.tla", server.local_addr().expect("a port"));
    with_files("invariants_live").run(&line).must_fail(64);
}

#[test]
fn checkpoint_refuses_another_text() {
    let mut session = with_files("invariants_checkpoint");
    let line = "check elections --checkpoint kept --state-limit 1 --invariant vacuous.tla";
    assert_eq!(session.run(line).code, Some(2));
    session.write("vacuous.tla", VACUOUS.replace("9000", "1"));
    let refused = session.run(line);
    refused.must_fail(73);
    assert!(refused.stderr.contains("checkpoint of another search"), "{}", refused.stderr);
}

#[test]
fn reports_list_vacuous_implications() {
    let mut session = with_files("invariants_json");
    let mut lines = vec!["check small --search covering", "simulate --steps 500"];
    lines.extend(cfg!(feature = "distributed").then_some("check small --processes 2"));
    for line in lines {
        let run = session.run(&format!("{line} --invariant vacuous.tla --format json"));
        let report: Value = serde_json::from_str(&run.stdout).expect("one JSON object");
        let vacuous = json!([{ "property": "Late", "file": null, "line": 2, "column": 49 }]);
        let names = ["own.CommitMonotonic", "Late"];
        let invariant = &report["invariant"];
        assert_eq!((&invariant["properties"], &invariant["vacuous"]), (&json!(names), &vacuous));

        // A simulation claims nothing about the runs that it has not tried.
        let is_search = line.starts_with("check");
        assert_eq!(invariant["unchecked"]["Late"].is_string(), is_search, "{line}");
        assert_eq!(run.code, Some(if is_search { 2 } else { 0 }), "{line}");
    }
}

#[test]
fn ci_checks_the_file_in_its_models() {
    let session = with_files("invariants_ci");
    for (file, code, text) in
        [("false.tla", 1, "VIOLATED NoLeader"), ("undefined.tla", 65, "cannot evaluate First")]
    {
        let mut command = crate::session::quorate();
        command.args(["ci", "--invariant", file]).current_dir(&session.directory);
        let output = command.output().expect("the command was built");
        let report = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(code), "{report}");
        assert!(
            report.contains(text) && report.contains(&format!(" --invariant {file}\n")),
            "{report}"
        );
    }
}

#[test]
fn commands_without_liveness_refuse_a_temporal_formula() {
    let mut session = Session::new("invariants_temporal");
    session.write("live.tla", "Live == <>[]TRUE");
    for command in ["simulate --steps 10", "audit .", "replay busy", "explore --html a.html"] {
        let run = session.run(&format!("{command} --invariant live.tla"));
        assert_eq!(run.code, Some(65), "{command}: {}{}", run.stdout, run.stderr);
        assert!(run.stderr.contains("quorate check"), "{command}: {}", run.stderr);
    }
}
