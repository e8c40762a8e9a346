use crate::session::Session;
use quorate_cluster::Cluster;
use quorate_specification::custom::Properties;
use quorate_specification::reachability::find;
use quorate_specification::{GOALS, Scenario, Transition, replay};

const SECOND_LEADER: &str = "Cardinality(leaders) = 2";

/// A scenario at whose end n1 leads, and n3 lacks its no-op.
const ELECTED: &str =
    "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nsettle {n1,n2}\nend\n";

/// Checks that a saved run holds, and ends in a state in which an expression is true.
pub(crate) fn must_end_with(saved: &str, expression: &str) {
    let run = replay(&Scenario::parse(saved).expect("a scenario")).expect("it replays");
    assert_eq!(run.violation, None, "{saved}");
    let ending = Properties::until(expression).unwrap().check_state(&run.end);
    assert_eq!(ending.map_err(|found| found.property), Err("Until"), "{saved}");
}

/// Checks that `show` finds a run that holds, and in which a goal happens.
fn must_reach(session: &mut Session, goal: &str) {
    let shown = session.run(&format!("show {goal}"));
    assert_eq!(shown.code, Some(0), "{goal}: {}{}", shown.stdout, shown.stderr);

    let scenario = Scenario::parse(&session.read(&format!("{goal}.txt"))).expect("a scenario");
    let run = replay(&scenario).expect("it replays");
    assert_eq!(run.violation, None, "{goal}");
    let mut after = Cluster::new(&scenario.setup());
    let is_seen = run.performed.iter().any(|step| {
        let before = after.clone();
        let result = after.perform(&scenario.setup().parameters, &step.action).unwrap();
        let transition =
            Transition { before: &before, action: &step.action, result: &result, after: &after };
        (find(goal).unwrap().seen)(&transition)
    });
    assert!(is_seen, "{goal}");
}

#[test]
fn shortest_run_to_a_goal_is_shown_and_saved() {
    let mut session = Session::new("show");
    assert_eq!(session.run("show leader_elected --model small").code, Some(0));
    let saved = session.read("leader_elected.txt");
    let scenario = Scenario::parse(&saved).expect("the saved file is a scenario");
    let run = replay(&scenario).expect("the scenario can be replayed");
    assert!(run.violation.is_none() && run.end.servers.iter().any(|it| it.state.role.is_leader()));
    assert_eq!(session.run("replay leader_elected.txt").code, Some(0));
    session.end();
}

#[test]
fn unreachable_goals_are_reported() {
    let mut session = Session::new("show_unreachable");
    // The model has no reads.
    let run = session.run("show read_served --model pair");
    assert_eq!(run.code, Some(1), "{}", run.stderr);
    assert!(run.stdout.starts_with("UNREACHABLE: read_served "), "{}", run.stdout);
    let run = session.run("show read_served --model deep --time-limit 0.1s");
    assert_eq!(run.code, Some(2), "{}", run.stderr);
    assert!(run.stdout.starts_with("INCOMPLETE: "), "{}", run.stdout);
    assert!(!session.directory.join("read_served.txt").exists());
    session.must_refuse(&["show leader_electd", "show", "show leader_elected --model smal"]);
}

#[test]
fn a_run_is_the_shortest_in_the_unit_that_the_report_names() {
    let mut session = Session::new("show_shortest");
    let mut length = |expression: &str| {
        let run = session.run_with(&["show", "--model", "reads", "--until", expression]);
        let claim = "is shorter, not counting syncs and snapshots\n";
        assert!(run.stdout.contains(claim), "{}", run.stdout);
        let saved = session.read("until.txt");
        let is_counted = |line: &&str| !line.starts_with("sync ") && !line.starts_with("compact ");
        saved.lines().filter(is_counted).count()
    };

    let many_syncs =
        r"\A i \in Server : durableTerm[i] = 2 /\ \E j \in Server : Len(durableLog[j]) = 1";
    let few_syncs = r"\E i \in Server : commitIndex[i] = 1";
    let either = length(&format!(r"({many_syncs}) \/ ({few_syncs})"));
    assert_eq!(either, length(many_syncs).min(length(few_syncs)));
}

#[test]
#[ignore = "takes minutes; run cargo xtask test --all questions"]
fn each_goal_is_reached() {
    let mut session = Session::new("show_each_goal");
    for goal in GOALS {
        must_reach(&mut session, goal.name);
    }
}

#[test]
fn goals_beyond_the_models_and_about_ignored_messages_are_reached() {
    let mut session = Session::new("show_other_goals");
    for goal in
        ["write_refused", "read_refused", "leader_stepped_down_disk_hung", "late_vote_ignored"]
    {
        must_reach(&mut session, goal);
    }
}

#[test]
fn bounds_decide_the_answer_and_the_report_names_them() {
    let mut session = Session::new("show_bounds");
    let mut show = |options: &str| {
        let mut words = Vec::from_iter(options.split(' '));
        words.extend(["--until", SECOND_LEADER]);
        session.run_with(&words).code
    };
    assert_eq!(show("show --model pair --max-term=1"), Some(1));
    assert_eq!(show("show --max-term 1 --commands 0 --crashes 0"), Some(1));
    assert_eq!(
        show("show --model small --max-term 2 --elections 2 --commands 0 --crashes 0"),
        Some(0)
    );
    must_end_with(&session.read("until.txt"), SECOND_LEADER);

    session.must_refuse(&[
        "show leader_elected --refinement yes",
        "show leader_elected --leader-timeouts ordered",
        "show leader_elected --model standard --duplicates 1",
        "show leader_elected --from split-vote --model pair --servers 2",
    ]);
    session.end();
}

#[test]
fn a_violation_on_the_way_is_named() {
    let mut session = Session::new("show_wipes");
    let options = "show --model pair --wipes 2 --crashes 0 --until";
    let forgotten = r"leaders # {} /\ \A i \in Server : currentTerm[i] = 0";
    let run = session.run_with(&[&Vec::from_iter(options.split(' '))[..], &[forgotten]].concat());
    assert_eq!(run.code, Some(0), "{}", run.stderr);

    let (_, row) = run.stdout.split_once("  violates   ").expect(&run.stdout);
    let (property, _) = row.split_once(" in step ").expect("a step");
    assert!(session.run("replay until.txt").stdout.contains(&format!("VIOLATED {property}")));
}

#[test]
fn a_scenario_is_continued() {
    let mut session = Session::new("show_from");
    // A record must not outlive the scenario that it describes.
    let recorded = ELECTED.replace("settle", "    | n1@1 leader\nsettle");
    session.write("start.txt", format!("\u{feff}{}", recorded.replace('\n', "\r\n")));

    let changed = r"\E i \in Server : Cardinality(voters[i]) = 2 /\ commitIndex[i] = Len(log[i])";
    for expression in ["leaders # {}", SECOND_LEADER, changed] {
        let run = session.run_with(&["show", "--from", "start.txt", "--until", expression]);
        assert_eq!(run.code, Some(0), "{}", run.stderr);
        let saved = session.read("until.txt");
        assert!(
            saved.starts_with(ELECTED.trim_end_matches("end\n")) && !saved.contains('|'),
            "{saved}"
        );
        must_end_with(&saved, expression);
    }
    session.end();
}

#[test]
fn a_search_from_a_scenario_without_bounds_never_says_unreachable() {
    let mut session = Session::new("show_from_incomplete");
    session.write("start.txt", ELECTED);
    let run = session.run("show --from start.txt --until FALSE --time-limit 0.2s");
    assert_eq!(run.code, Some(2), "{}", run.stderr);
    assert!(run.stdout.starts_with("INCOMPLETE: stopped by the time limit"), "{}", run.stdout);
    assert!(!session.directory.join("until.txt").exists());
}

#[test]
#[cfg(target_os = "linux")]
fn a_search_from_a_scenario_stops_before_the_limit_of_the_process() {
    let session = Session::new("show_from_memory");
    let run = session.run_under("-d 40000", "show --from figure_7 --until FALSE --time-limit 1h");
    assert_eq!(run.code, Some(2), "{}", run.stderr);
    assert!(run.stdout.contains("`ulimit -d` sets it"), "{}", run.stdout);
}

#[test]
fn a_scenario_that_cannot_be_continued_is_refused() {
    let mut session = Session::new("show_from_refused");
    let ending = |line: &str| ELECTED.replace("end", &format!("{line}\nend"));
    session.write("expects.txt", ending("expect violated ElectionSafety"));
    session.write("impossible.txt", ending("sync n1 1"));
    session.write("own.txt", ending("> Nobody == leaders = {}").replace("version=1", "version=2"));
    for start in ["own.txt", "expects.txt", "impossible.txt", "wiped_disk"] {
        session.run(&format!("show leader_elected --from {start}")).must_fail(65);
    }
    session.run("show leader_elected --from figure_77").must_fail(66);

    session.write("until.txt", ELECTED);
    session.must_refuse(&["show --until TRUE --from until.txt"]);
    assert_eq!(session.read("until.txt"), ELECTED);
    session.end();
}

#[test]
fn a_start_needs_a_majority_in_the_term_of_each_entry() {
    let mut session = Session::new("show_start");
    let mut continue_from = |setting: &str, servers: &str| {
        let text =
            format!("scenario version=1\nsetting {setting} network=faulty\n{servers}\nend\n");
        session.write("start.txt", text);
        assert_eq!(session.run("replay start.txt").code, Some(0), "{servers}");
        session.run("show --from start.txt --until TRUE")
    };
    let ahead = "n1 follower term=2 log=[1:noop,2:noop]";

    let refused = continue_from("servers=3", &format!("{ahead}\nn2 follower term=1 log=[1:noop]"));
    assert_eq!(refused.code, Some(65));
    assert!(refused.stderr.contains("term=2 or more"), "{}", refused.stderr);

    let possible = [
        ("servers=3", format!("{ahead}\nn2 follower term=2 log=[1:noop]")),
        ("servers=3 voters=1", ahead.to_owned()),
        // The election of term 2 needed only the voter that the entry before it has left.
        (
            "servers=2",
            "n1 follower term=2 log=[1:noop,1:{n1},2:noop]\nn2 follower term=1 log=[1:noop]".into(),
        ),
    ];
    for (setting, servers) in possible {
        assert_eq!(continue_from(setting, &servers).code, Some(0), "{servers}");
    }
}

#[test]
fn a_run_that_changes_the_members_gets_the_hint_about_majorities() {
    let mut session = Session::new("show_hint");
    let on_a_minority = r"\E n \in DOMAIN committed :
        Cardinality({i \in Server : n \in DOMAIN durableLog[i]}) * 2 <= Cardinality(Server)";
    let shown = session.run_with(&["show", "--model", "shipped-small", "--until", on_a_minority]);
    assert_eq!(shown.code, Some(0));
    assert!(shown.stdout.contains("a majority of Server"), "{}", shown.stdout);
}
