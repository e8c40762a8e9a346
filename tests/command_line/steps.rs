//! Formulas about a step and its messages, in each command that takes formulas.

use crate::session::{Run, Session};

const RECORDINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/samples/recordings");

const LATE_VOTE: &str =
    r"\E m \in received : m.mtype = RequestVoteResponse /\ state[actor] = Follower";

/// Returns a property that limits the commit index of each `AppendEntries`.
fn capped(limit: &str) -> String {
    format!(
        r"Capped(i) == \A m \in sent : m.mtype = AppendEntriesRequest => m.mcommitIndex <= {limit}"
    )
}

fn show(session: &mut Session, options: &str, condition: &str) -> Run {
    let words = ["show"].into_iter().chain(options.split(' ')).chain(["--until", condition]);
    session.run_with(&words.collect::<Vec<_>>())
}

/// Checks the exit code of a command, and a part of its output, however that is wrapped.
#[track_caller]
fn must_say(run: &Run, code: i32, part: &str) {
    let text = format!("{} {}", run.stdout, run.stderr);
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(run.code == Some(code) && text.contains(part), "{:?}: {text}", run.code);
}

#[test]
fn each_command_judges_the_messages_of_a_step() {
    let mut session = Session::new("steps_commands");
    session.write("true.tla", capped("m.mprevLogIndex + Len(m.mentries)"));
    session.write("false.tla", capped("0"));

    let commands: [&[&str]; 4] = [
        &["check", "pair"],
        &["simulate", "--servers", "3", "--steps", "3000", "--threads", "1"],
        &["replay", "busy"],
        &["audit", RECORDINGS],
    ];
    for command in commands {
        let holds = session.run_with(&[command, &["--invariant", "true.tla"]].concat());
        must_say(&holds, 0, "your own Capped");
        assert!(!holds.stdout.contains("warning"), "{}", holds.stdout);
        let fails = session.run_with(&[command, &["--invariant", "false.tla"]].concat());
        must_say(&fails, 1, "VIOLATED Capped");
    }
    must_say(&session.run("ci --threads 1 --invariant false.tla"), 1, "Capped");
    must_say(&session.run("check pair --invariant true.tla"), 0, "can no longer have an effect");
}

#[test]
fn a_trace_is_refused_before_its_first_line() {
    let mut session = Session::new("steps_trace");
    session.write("true.tla", capped("m.mprevLogIndex + Len(m.mentries)"));
    session.write("trace.jsonl", r#"{"format":"raft-trace","version":1,"voters":["a","b","c"]}"#);
    let run = session.run("audit --trace trace.jsonl --invariant true.tla");
    must_say(&run, 65, "Capped reads messages or replies, which no trace has");
}

#[test]
fn show_finds_a_message_without_effect() {
    let mut session = Session::new("steps_show");
    must_say(&show(&mut session, "--model pair", LATE_VOTE), 0, "after 6 steps");
    must_say(&session.run("replay until.txt"), 0, "HOLDS");

    let elects = format!(r"{LATE_VOTE} /\ state'[actor] = Leader");
    must_say(&show(&mut session, "--model pair", &elects), 1, "happens in no step");

    session.write("new.txt", "scenario version=1\nsetting servers=2 network=faulty\nend\n");
    must_say(&show(&mut session, "--from new.txt", LATE_VOTE), 0, "mvoteGranted |-> TRUE");
}

#[test]
fn a_leader_fails_its_reads_but_a_follower_gives_no_reply() {
    let mut session = Session::new("steps_replies");
    let model = "--model pair --reads 1 --commands 0 --crashes 0";
    let steps_down = r"ReadFailed \in replies /\ state'[actor] = Follower";
    must_say(&show(&mut session, model, steps_down), 0, "REACHED");

    session.write("led.tla", r"Led(i) == replies # {} => state[i] = Leader");
    let run = session.run("simulate --servers 3 --steps 5000 --threads 1 --invariant led.tla");
    must_say(&run, 0, "SIMULATED");
    assert!(!run.stdout.contains("vacuous"), "{}", run.stdout);
}

#[test]
fn a_kind_of_step_that_never_happened_is_named() {
    let mut session = Session::new("steps_never");
    let questions = [
        (r"\E m \in received : m.mtype = TimeoutNowRequest", "TimeoutNowRequest"),
        (r"Busy \in replies", "Busy"),
        ("restarted", "a restart"),
        (
            r"\E m \in sent : m.mtype = RequestVoteResponse /\ ~m.mvoteGranted",
            "a response that refuses a vote",
        ),
    ];
    for (condition, kind) in questions {
        let run = show(&mut session, "--model pair --crashes 0", condition);
        must_say(&run, 1, &format!("warning the formula asks about {kind}, which no step had"));
        assert_eq!(run.stdout.matches("warning").count(), 1, "{}", run.stdout);
    }

    let run =
        show(&mut session, "--model pair --crashes 0 --transfers 1 --max-term 1", questions[0].0);
    must_say(&run, 1, "asks about TimeoutNowRequest");

    session.write("never.tla", format!("Never(i) == ~({})", questions[0].0));
    for search in ["--plain", "--search dfs", "--search covering"] {
        let run = session.run(&format!("check pair --crashes 0 --invariant never.tla {search}"));
        must_say(&run, 0, "with 1 warning");
        must_say(&run, 0, "Never asks about TimeoutNowRequest");

        // The leader sends the message, but its arrival would begin a term beyond the bounds.
        let bounds = "--crashes 0 --transfers 1 --max-term 1";
        let run = session.run(&format!("check pair {bounds} --invariant never.tla {search}"));
        must_say(&run, 0, "Never asks about TimeoutNowRequest");
    }

    // The condition of `--until` has this name too.
    session.write("until.tla", format!("Until(i) == ~({})", questions[0].0));
    let run = session.run("check pair --crashes 0 --invariant until.tla");
    must_say(&run, 0, "Until asks about TimeoutNowRequest");

    session.write("two.tla", format!("Never(i) == ~({})\nMute(i) == sent = {{}}", questions[0].0));
    let run = session.run("check pair --crashes 0 --invariant two.tla --continue");
    must_say(&run, 1, "EXHAUSTED Never warning: Never asks about TimeoutNowRequest");
}

#[test]
fn a_formula_that_relates_a_request_to_its_response_gets_a_warning() {
    let mut session = Session::new("steps_both");
    session.write(
        "grants.tla",
        r"NeverGrants(i) == \A m \in received :
            m.mtype = RequestVoteRequest => \A r \in sent : r.mtype # RequestVoteResponse",
    );
    let run = session.run("check pair --sync at-once --invariant grants.tla");
    must_say(&run, 0, "warning NeverGrants reads both `received` and `sent`");
}

#[test]
fn a_missing_field_is_no_verdict() {
    let mut session = Session::new("steps_field");
    let run = show(&mut session, "--model pair", r"\E m \in sent : m.mcommitIndex > 0");
    must_say(&run, 65, "RequestVoteRequest has no field `mcommitIndex`; test `mtype` first");
}

/// A snapshot up to 2@2 can stand for `[1:noop,2:noop]` or for `[2:noop,2:c1]`, and a late vote
/// changes no server.
#[test]
fn a_step_without_effect_is_judged_on_the_snapshot_of_its_own_run() {
    let mut session = Session::new("steps_snapshot");
    let late_vote = |first_term: &str| {
        format!(
            r"Late(i) == ~\E m \in received :
                /\ m.mtype = RequestVoteResponse /\ m.mterm < currentTerm[i]
                /\ state[i] = Follower /\ lastApplied[i] = 2 /\ log[i][1].term {first_term}"
        )
    };
    let model = "standard --servers 2 --spreading at-once --max-log 2 --commands 1 --crashes 0 \
                 --sync at-once --threads 1 --invariant late.tla";

    for (first_term, code, verdict) in
        [("= 1", 1, "VIOLATED Late"), ("= 2", 1, "VIOLATED Late"), ("> 2", 0, "EXHAUSTED")]
    {
        session.write("late.tla", late_vote(first_term));
        for search in ["--plain", "--search covering", "--search dfs", "--search bfs"] {
            must_say(&session.run(&format!("check {model} {search}")), code, verdict);
        }
    }
}
