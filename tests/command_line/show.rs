use crate::session::Session;
use quorate_specification::{Scenario, replay};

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
