//! Tests of scenarios: invalid lines are refused with a reason, and every run is a scenario.

use crate::runs::{random_action, random_setting};
use quorate_cluster::{Action, Cluster};
use quorate_specification::{Scenario, first_difference, record, replay, script};

const HEAD: &str = "scenario version=1\nsetting servers=3 network=faulty\n";

/// Returns the reason why a text is not a scenario.
fn parse_error(text: &str) -> String {
    Scenario::parse(text).expect_err("not a scenario").to_string()
}

/// Returns the reason why the lines after the heading are invalid.
fn line_error(lines: &str) -> String {
    parse_error(&format!("{HEAD}{lines}\nend\n"))
}

/// Returns the reason why a script cannot run.
fn replay_error(lines: &str) -> String {
    let scenario = Scenario::parse(&format!("{HEAD}{lines}\nend\n")).expect("a scenario");
    replay(&scenario).expect_err("it cannot be followed").to_string()
}

#[test]
fn text_without_a_scenario_is_refused() {
    assert_eq!(parse_error(""), "line 1: the end; expected scenario version=1");
    assert_eq!(parse_error("# only a comment\n\n"), "line 2: the end; expected scenario version=1");
    assert_eq!(parse_error("hello\n"), "line 1: hello; expected scenario version=1, 2, 3, 4 or 5");
}

#[test]
fn unknown_version_is_refused() {
    assert_eq!(
        parse_error(&HEAD.replace("version=1", "version=6")),
        "line 1: scenario version=6; expected scenario version=1, 2, 3, 4 or 5"
    );
}

#[test]
fn initial_learners_need_version_5() {
    let text = "scenario version=5\nsetting servers=3 voters=1 learners=1 network=faulty\nend\n";
    let scenario = Scenario::parse(text).unwrap();
    let first = scenario.setup().configuration();
    assert_eq!((first.voters().len(), first.learners().len(), first.members().len()), (1, 1, 2));
    assert_eq!(Scenario::parse(&(scenario.heading().join("\n") + "\nend")), Ok(scenario));

    let old = parse_error(&text.replace("version=5", "version=4"));
    assert_eq!(old, "line 2: learners; expected scenario version=5 above");
    assert!(Scenario::parse(&text.replace("learners=1", "learners=3")).is_err());
}

#[test]
fn truncated_scenario_is_refused() {
    assert_eq!(parse_error("scenario version=1\n"), "line 1: the end; expected a setting");
    let cut = "line 3: the end; expected `end`: the scenario has been cut short";
    assert_eq!(parse_error(&format!("{HEAD}settle\n")), cut);
    let cut = "line 2: the end; expected `end`: the scenario has been cut short";
    assert_eq!(parse_error(HEAD), cut);
    // A file that is truncated at any byte is refused.
    let whole = format!("{HEAD}election_timeout n1\nsync n1 1\nexpect n1 candidate\nend\n");
    for length in 0..whole.len() - "\n".len() {
        assert!(Scenario::parse(&whole[..length]).is_err(), "cut after {length} bytes");
    }
    assert_eq!(
        parse_error(&format!("{HEAD}end\nsettle\n")),
        "line 4: settle; expected nothing after `end`"
    );
}

#[test]
fn invalid_setting_is_refused() {
    let setup = |setup: &str| parse_error(&format!("scenario version=1\n{setup}\nend\n"));
    assert_eq!(
        setup("setting servers=8 network=faulty"),
        "line 2: column 17: 8; expected 1 to 7 servers"
    );
    assert_eq!(
        setup("setting servers=3 network=perfect"),
        "line 2: column 27: perfect; expected one of facts, in-flight, faulty"
    );
    assert_eq!(setup("settle"), "line 2: column 1: settle; expected \"setting servers=\"");
    assert_eq!(
        setup("setting servers=3 network=faulty speed=9"),
        "line 2: column 34: speed=9; expected fields in this order: servers, voters, learners, network, batch, \
         window, max_uncommitted, max_reads, spreading, careful_changes=yes, pre_vote=yes"
    );
    assert_eq!(
        setup("setting servers=3"),
        "line 2: column 18: the end; expected network=faulty, network=in-flight or network=facts"
    );
}

#[test]
fn comments_and_spacing_change_nothing() {
    let plain = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nread n1 r1\n\
                 expect n1 reads=[r1@1#1]\nend\n";
    let parsed = Scenario::parse(plain).expect("valid");
    let run = replay(&parsed).expect("possible");
    for (from, to) in [("\n", " # n2 #1\n"), ("\n", "\t#why\r\n"), (" ", " \t ")] {
        let text = plain.replace(from, to);
        assert_eq!(Scenario::parse(&text).as_ref(), Ok(&parsed), "{text}");
        let recorded = record(plain, &run);
        let edited = recorded.replace("read n1 r1\n", &"read n1 r1\n".replace(from, to));
        let edited = edited.replace('\n', " \n");
        let run = replay(&Scenario::parse(&edited).expect("valid"));
        let difference = first_difference(&edited, &run.expect("possible"));
        assert_eq!(difference, None, "{edited}");
    }
}

#[test]
fn invalid_lines_are_refused() {
    let verbs = "election_timeout, heartbeat_timeout, deliver, duplicate, drop, sync, crash, \
                 propose, read, cut, heal, change, transfer, compact, wipe, elect, settle, expect, end";
    assert_eq!(line_error("explode n1"), format!("line 3: explode; expected one of {verbs}"));
    // The number counts all lines of the file, including comments and records.
    assert_eq!(
        line_error("# one\n  | two\n\nsync n1"),
        "line 6: column 8: the end; expected a number"
    );
    assert_eq!(line_error("crash n1"), "line 3: column 9: the end; expected \"keep=\"");
    assert_eq!(
        line_error("deliver n1>n2@1 Hello"),
        "line 3: column 17: Hello; expected one of RequestVote, VoteGranted, AppendEntries, \
         AppendAccepted, AppendRejected, StaleTerm, RequestPreVote, PreVoteGranted, \
         TimeoutNow, InstallSnapshot"
    );
    assert_eq!(line_error("deliver all n1"), "line 3: expected a direction, as in `n1>n2`");
    assert_eq!(line_error("settle n1"), "line 3: column 1: n1; expected \"{\"");
    assert_eq!(
        line_error("settle {n1} {n2}"),
        "line 3: settle: expected a set of servers or nothing more"
    );
    assert_eq!(line_error("elect n1"), "line 3: elect: expected a server and a set of voters");
    let what = "line 3: expected a server and parts of its notation, `message` or \
                `no message` and a direction, `nothing from` a server, a request and its outcome, \
                or `violated` and a property";
    assert_eq!(line_error("expect"), what);
    assert_eq!(line_error("expect n1"), what);
    assert_eq!(line_error("expect message n1 n2"), "line 3: expected a direction, as in `n1>n2`");
    assert_eq!(
        line_error("expect violated ElectionSafety\nsettle"),
        "line 4: settle; expected `end` after `expect violated`"
    );
}

#[test]
fn initial_servers_are_validated() {
    assert_eq!(
        line_error("election_timeout n1\nn2 follower term=1 log=[]"),
        "line 4: n2 cannot start in a state after the first action"
    );
    assert_eq!(
        line_error("n4 follower term=1 log=[]"),
        "line 3: there is no server n4; the setting has n1 to n3"
    );
    assert_eq!(
        line_error("n1 follower term=1 log=[]\nn1 follower term=2 log=[]"),
        "line 4: n1 already has a state to start in"
    );
    assert_eq!(
        line_error("n1 follower term=1 log=[2:noop,1:noop]"),
        "line 3: column 24: [2:noop,1:noop]; expected a log whose terms begin at 1 or later and \
         never decrease"
    );
}

#[test]
fn impossible_initial_servers_are_refused() {
    let cases = [
        ("n1 follower term=1 vote=n4 log=[]", "there is no server n4"),
        (
            "n1 follower term=1 log=[2:noop]",
            "the log has entries of later terms than the server or its disk",
        ),
        (
            "n1 follower term=1 log=[1:noop] disk=[1:noop]@0/-",
            "the log has entries of later terms than the server or its disk",
        ),
        (
            "n1 follower term=2 log=[1:noop] disk=[]@1/-",
            "the disk and the pending writes do not lead to this term, vote and log",
        ),
        (
            "n1 follower term=1 vote=n2 log=[] disk=[]@1/-",
            "the disk and the pending writes do not lead to this term, vote and log",
        ),
        (
            "n1 follower term=1 log=[1:noop] disk=[]@1/-",
            "the disk and the pending writes do not lead to this term, vote and log",
        ),
        ("n1 follower term=1 log=[1:noop] durable=0@1/-", "the server's view of its disk is wrong"),
        (
            "n1 follower term=1 log=[1:noop] commit=2",
            "the commit index is after the end of the log",
        ),
        (
            "n1 follower term=1 log=10001@1+[] commit=10001",
            "the snapshot has too many entries; expected at most 10,000",
        ),
        (
            "n1 follower term=1 log=2@1+[1:noop] commit=1",
            "the commit index is before the end of the snapshot",
        ),
        (
            "n1 follower term=1 log=[1:noop] commit=1 applied=18446744073709551615",
            "the last applied index is not committed or not durable",
        ),
        ("n1 follower term=1 log=[] verified=1", "the verified index is after the end of the log"),
        ("n1 candidate term=1 log=[]", "a candidate votes for itself"),
        (
            "n1 leader term=1 vote=n1 log=[1:noop] first=1",
            "a leader has the progress of each other member, in order, such as n2(next=1 probing)",
        ),
        (
            "n1 leader term=1 vote=n1 log=[1:noop] first=1 n1(next=2) n2(next=2) n3(next=2)",
            "a leader has the progress of each other member, in order, such as n2(next=1 probing)",
        ),
        (
            "n1 leader term=1 vote=n1 log=[1:noop] first=1 reign=2 n2(next=2) n3(next=2)",
            "an index of the leader is outside its log",
        ),
        ("n1 follower term=1 log=[1:{n1,n4}]", "there is no server n4"),
        (
            "n1 leader term=1 vote=n1 log=[1:noop] first=1 n2(next=9) n3(next=2)",
            "an index of the leader is outside its log",
        ),
        (
            "n1 leader term=2 vote=n1 log=[1:noop,2:noop] first=1 n2(next=3) n3(next=3)",
            "an index of the leader is outside its log",
        ),
        (
            "n1 leader term=1 vote=n1 log=[1:noop,1:noop] first=1 n2(next=2 match=2) n3(next=3)",
            "an index of the leader is outside its log",
        ),
    ];
    for (line, why) in cases {
        assert_eq!(line_error(line), format!("line 3: n1: {why}"));
    }
}

#[test]
fn settle_says_why_a_network_of_facts_never_comes_to_rest() {
    let text = "scenario version=1\nsetting servers=3 network=facts\nelect n1 {n2}\nsettle\nend\n";
    let error = replay(&Scenario::parse(text).unwrap()).unwrap_err();
    assert!(error.reason.ends_with("use network=faulty"), "{error}");
    assert!(replay(&Scenario::parse(&text.replace("facts", "faulty")).unwrap()).is_ok());
}

#[test]
fn initial_leader_follows_its_configuration() {
    let with = |log: &str, peers: &str| {
        let leader = format!("n1 leader term=1 vote=n1 log={log} first=1 {peers}");
        let setting = "setting servers=4 voters=2 network=faulty";
        Scenario::parse(&format!("scenario version=1\n{setting}\n{leader}\nend\n"))
    };
    assert!(with("[1:noop]", "n2(next=2)").is_ok());
    assert!(with("[1:noop]", "n2(next=1 probing)").is_ok());
    // It also sends entries to a server that it has removed.
    assert!(with("[1:noop]", "n2(next=2) n4(next=2)").is_ok());
    assert!(with("[1:noop,1:{n1,n2}+{n3}]", "n2(next=2)").is_err());
    assert!(with("[1:noop,1:{n1,n2}+{n3}]", "n2(next=2) n3(next=2)").is_ok());
}

#[test]
fn inconsistent_initial_servers_violate_a_property() {
    let text = format!(
        "{HEAD}n1 leader term=1 vote=n1 log=[1:noop] first=1 n2(next=2) n3(next=2)\n\
         n2 leader term=1 vote=n2 log=[1:noop] first=1 n1(next=2) n3(next=2)\nend\n"
    );
    let scenario = Scenario::parse(&text).expect("a scenario");
    let run = replay(&scenario).expect("a replayable scenario");
    let why = run.as_expected().expect_err("no term has two leaders");
    assert!(why.starts_with("violated ElectionSafety: "), "{why}");
}

#[test]
fn impossible_actions_are_refused() {
    let cases = [
        ("election_timeout n4", "line 3: election_timeout n4: there is no server n4"),
        ("sync n1 1", "line 3: sync n1 1: writes named: 1; pending: 0"),
        ("election_timeout n1\nsync n1 0", "line 4: sync n1 0: writes named: 0; pending: 1"),
        ("crash n1 keep=1", "line 3: crash n1 keep=1: writes named: 1; pending: 0"),
        ("propose n1 r2", "line 3: propose n1 r2: request r2 named; the next one is r1"),
        ("read n9 r1", "line 3: read n9 r1: there is no server n9"),
        (
            "deliver n1>n2@1 VoteGranted",
            "line 3: deliver n1>n2@1 VoteGranted: not in flight: n1>n2@1 VoteGranted",
        ),
        ("deliver n1>n2 VoteGranted", "line 3: no such message; in flight: nothing"),
        ("deliver n1>n4 VoteGranted", "line 3: there is no server n4; n1 to n3 exist"),
        ("drop all n1>n2", "line 3: no such message; in flight: nothing"),
        ("settle {n1,n5}", "line 3: there is no server n5; n1 to n3 exist"),
        ("elect n1 {}", "line 3: n1 is not leader with these votes"),
        (
            "cut n1>n2\nelect n1 {n2}",
            "line 4: deliver n1>n2@1 RequestVote last=0@0: nothing arrives from n1 at n2: cut",
        ),
        ("expect n4 follower", "line 3: there is no server n4"),
        (
            "elect n1 {n2}\nheartbeat_timeout n1\ndeliver n1>n3 AppendEntries",
            "line 5: several such messages: n1>n3@1 AppendEntries previous=0@0 entries=[1:noop] commit=0 round=0; \
             n1>n3@1 AppendEntries previous=1@1 entries=[] commit=0 round=0",
        ),
    ];
    for (lines, expected) in cases {
        assert_eq!(replay_error(lines), expected, "{lines}");
    }
    // This kind of network has no cuts.
    let text = "scenario version=1\nsetting servers=3 network=in-flight\ncut n1>n2\nend\n";
    let scenario = Scenario::parse(text).expect("a scenario");
    assert_eq!(
        replay(&scenario).expect_err("no such action").to_string(),
        "line 3: cut n1>n2: a network of kind in-flight has no such action"
    );
}

#[test]
fn omitted_parts_can_be_expected() {
    let lines = "expect n1 follower commit=0 vote=- leader=- writes=[]\n\
                 elect n1 {n2}\nexpect n1 leader reads=[] waiting=[] n3(next=2 in_flight=[1])";
    let scenario = Scenario::parse(&format!("{HEAD}{lines}\nend\n")).expect("a scenario");
    replay(&scenario).expect("all expectations are met");
    let not_left_out = replay_error("election_timeout n1\nexpect n1 writes=[]");
    assert!(not_left_out.starts_with("line 4: expected writes=[], but it is n1 candidate"));
    // An unknown part never matches.
    assert!(replay_error("expect n1 comit=0").starts_with("line 3: expected comit=0, but it is"));
}

#[test]
fn requests_continue_after_the_initial_commands() {
    let start = "n1 follower term=1 log=[1:noop,1:c4]\nn2 follower term=1 log=[1:noop,1:c4]";
    let lines = format!("{start}\nelect n1 {{n2}}\npropose n1 r5\nsettle\nexpect r5 written at 4");
    let scenario = Scenario::parse(&format!("{HEAD}{lines}\nend\n")).expect("a scenario");
    let run = replay(&scenario).expect("a replayable scenario");
    run.as_expected().expect("no violation");
}

/// Returns a random run: its setup, its actions and its last state.
fn random_run(seed: u64) -> (quorate_cluster::Setup, Vec<Action>, Cluster) {
    let mut rng = fastrand::Rng::with_seed(seed);
    let setup = random_setting(&mut rng, 1 + (seed % 5) as u8);
    let mut cluster = Cluster::new(&setup);
    let mut actions = Vec::new();
    for _ in 0..200 {
        let action = random_action(&mut rng, &cluster);
        cluster.perform(&setup.parameters, &action).expect("the action is possible");
        actions.push(action);
    }
    (setup, actions, cluster)
}

#[test]
fn replay_of_a_run_leads_to_the_same_state() {
    for seed in 0..60 {
        let (setup, actions, end) = random_run(seed);
        let text = script(&setup, &actions, None);
        let scenario =
            Scenario::parse(&text).unwrap_or_else(|e| panic!("seed {seed}: {e}\n{text}"));
        let run = replay(&scenario).unwrap_or_else(|e| panic!("seed {seed}: {e}\n{text}"));
        run.as_expected().unwrap_or_else(|why| panic!("seed {seed}: {why}\n{text}"));
        assert_eq!(run.end, end, "seed {seed}");
        let performed = run.performed.iter().map(|performed| &performed.action);
        assert!(performed.eq(&actions), "seed {seed}");

        // Records are ignored, and a second recording changes nothing.
        let recorded = record(&text, &run);
        let again = Scenario::parse(&recorded).expect("a recorded scenario");
        let rerun = replay(&again).expect("a replayable scenario");
        assert_eq!(rerun.end, end, "seed {seed}");
        assert_eq!(record(&recorded, &rerun), recorded, "seed {seed}");
    }
}

#[test]
fn scenario_can_start_in_any_state_of_a_run() {
    for seed in 0..20 {
        let (setup, actions, _) = random_run(seed);
        let mut cluster = Cluster::new(&setup);
        let half = &actions[..100];
        for action in half {
            cluster.perform(&setup.parameters, action).expect("the action is possible");
        }
        let servers: Vec<String> = cluster.servers.iter().map(ToString::to_string).collect();
        let text = format!("scenario version=1\n{setup}\n{}\nend\n", servers.join("\n"));
        let scenario =
            Scenario::parse(&text).unwrap_or_else(|e| panic!("seed {seed}: {e}\n{text}"));
        let run = replay(&scenario).unwrap_or_else(|e| panic!("seed {seed}: {e}\n{text}"));
        assert_eq!(run.end.servers, cluster.servers, "seed {seed}");
    }
}

#[test]
fn invalid_texts_do_not_panic() {
    let mut rng = fastrand::Rng::with_seed(7);
    for seed in 0..40 {
        let (setup, actions, _) = random_run(seed);
        let mut cluster = Cluster::new(&setup);
        for action in &actions[..60 + (seed as usize)] {
            cluster.perform(&setup.parameters, action).expect("the action is possible");
        }
        let servers: Vec<String> = cluster.servers.iter().map(ToString::to_string).collect();
        let more = "elect n1 {n2,n3}\nsettle\nheartbeat_timeout n1\ncrash n2 keep=0";
        let text = format!("scenario version=1\n{setup}\n{}\n{more}\nend\n", servers.join("\n"));
        for _ in 0..100 {
            let mut changed: Vec<char> = text.chars().collect();
            for _ in 0..rng.usize(1..4) {
                let place = rng.usize(0..changed.len());
                let digit = char::from(b'0' + rng.u8(0..10));
                let other = changed[rng.usize(0..changed.len())];
                match rng.u8(0..4) {
                    0 => changed[place] = other,
                    1 => drop(changed.remove(place)),
                    _ if changed[place].is_ascii_digit() => changed[place] = digit,
                    _ => {}
                }
            }
            let changed: String = changed.into_iter().collect();
            if let Ok(scenario) = Scenario::parse(&changed) {
                let run = std::panic::catch_unwind(|| replay(&scenario).is_ok());
                assert!(run.is_ok(), "{changed}");
            }
        }
    }
}

#[test]
fn actions_past_the_limit_are_refused_while_parsing() {
    let lines = "settle\n".to_owned() + &"heal\n".repeat(1_000_001);
    let error = Scenario::parse(&format!("{HEAD}{lines}end\n")).map(drop).expect_err("too long");
    assert!(error.to_string().starts_with("line 1000004: more than 1000000 actions"), "{error}");
}
