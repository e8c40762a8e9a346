//! `quorate audit` on recordings that begin in the middle of a run.

use crate::session::Session;
use quorate_audit::FileRecorder;
use quorate_core::{
    Configuration, Index, Input, Log, LogPosition, Parameters, Proposal, RequestId, ServerId,
    ServerSet, Snapshot, State, Term, step,
};
use quorate_runtime::Recorder;

const SNAPSHOT: u64 = 100_000_000;

/// Records a single server that starts from a snapshot, elects itself, and commits one write.
fn record_old_server(session: &Session) {
    let id = ServerId::new(1).expect("a server");
    let voters = Configuration::new(ServerSet::only(id)).expect("a voter");
    let last = LogPosition { term: Term(1), index: Index(SNAPSHOT) };
    let log = Log::from(Snapshot { last, membership: None });
    let mut state = State::recover(id, voters, Term(1), Some(id), log);

    let parameters = Parameters::default();
    let recorder = FileRecorder::new(&session.directory, "old", 1 << 20, |error| panic!("{error}"));
    let recorder: &mut dyn Recorder<()> = &mut recorder.expect("a directory");
    recorder.begin(&parameters, &state);
    let write = Input::Propose(vec![Proposal { request: RequestId(1), command: () }]);
    let sync = || Input::Persisted(1);
    for input in [Input::ElectionTimeout, sync(), sync(), write, sync()] {
        recorder.record(&state, &input);
        recorder.end_batch();
        (state, _) = step(&parameters, state, input);
    }
    assert_eq!(state.commit_index, Index(SNAPSHOT + 2));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -d")]
fn memory_does_not_depend_on_the_entries_before_the_recordings() {
    let session = Session::new("audit_old");
    record_old_server(&session);
    let audit = |options: &str| session.run_under("-d 65536", &format!("audit . {options}"));

    let run = audit("");
    let verdict =
        "HOLDS: every property in 2 steps of 1 server; 3 more inputs were judged only in part";
    assert_eq!(run.stdout.lines().next(), Some(verdict), "{}", run.stderr);
    assert_eq!(audit("--mermaid run.mmd").code, Some(0));

    // Formulas see the true indices.
    for (last_index, code) in [(SNAPSHOT + 2, 0), (SNAPSHOT + 1, 1)] {
        let formula = format!(r"P == \A i \in Server : commitIndex[i] <= {last_index}");
        session.write("own.tla", formula);
        let run = audit("--invariant own.tla");
        assert_eq!(run.code, Some(code), "{}{}", run.stdout, run.stderr);
    }

    // The entries of the snapshot and their elections are unknown.
    for formula in ["leaders # {}", "committed = <<>>", r"\A i \in Server : log[i][1].term = 1"] {
        session.write("own.tla", format!("P == {formula}"));
        let run = audit("--invariant own.tla");
        assert_eq!(run.code, Some(2), "{}{}", run.stdout, run.stderr);
        assert!(run.stdout.contains("the earlier inputs for P"), "{}", run.stdout);
    }
}

#[test]
fn a_restart_that_loses_a_write_is_found_before_the_first_common_step() {
    let mut session = Session::new("audit_lost");
    let id = ServerId::new(1).expect("a server");
    let voters = Configuration::new(ServerSet::only(id)).expect("a voter");
    for last_index in [5, 4] {
        let last = LogPosition { term: Term(1), index: Index(last_index) };
        let log = Log::from(Snapshot { last, membership: None });
        let state = State::<()>::recover(id, voters, Term(1), Some(id), log);
        let recorder = FileRecorder::new(&session.directory, "lost", 1 << 20, |it| panic!("{it}"));
        recorder.expect("a directory").begin(&Parameters::default(), &state);
    }

    let run = session.run("audit . --mermaid run.mmd");
    assert!(run.stdout.starts_with("VIOLATED DurableWritesSurvive"), "{}", run.stdout);
    assert!(run.stderr.contains("nothing is exported"), "{}", run.stderr);
    assert!(!session.directory.join("run.mmd").exists());
}

/// A scenario and a trace can name a snapshot too. Both refuse one whose entries they do not know.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -d")]
fn late_snapshots_exhaust_the_memory_of_no_replay_and_no_trace() {
    let session = Session::new("audit_old_text");
    let server = format!("n1 follower term=1 log={SNAPSHOT}@1+[] commit={SNAPSHOT}");
    let setting = "setting servers=1 network=faulty";
    session.write("old.txt", format!("scenario version=1\n{setting}\n{server}\nend\n"));
    let run = session.run_under("-d 65536", "replay old.txt");
    run.must_fail(65);
    assert!(run.stderr.contains("at most 10,000"), "{}", run.stderr);

    let header = r#"{"format":"raft-trace","version":1,"voters":["a"]}"#;
    let state =
        r#"{"server":"a","event":"state","term":1,"vote":null,"role":"follower","commit":0}"#;
    let restart = serde_json::json!({
        "server": "a", "event": "restart", "term": 1, "vote": null, "role": "follower", "commit": 0,
        "snapshot": {"index": SNAPSHOT, "term": 1}, "entries": [],
    });
    session.write("old.ndjson", format!("{header}\n{state}\n{restart}\n{{\"event\":\"end\"}}\n"));
    let run = session.run_under("-d 65536", "audit --trace old.ndjson");
    assert!(run.stdout.contains("SnapshotIsChosen"), "{}{}", run.stdout, run.stderr);
}
