//! The bound `--learners`, which gives the first configuration learners.

use crate::session::Session;

#[test]
fn a_saved_run_and_its_page_keep_the_learners() {
    let mut session = Session::new("learners_saved");
    session
        .write("behind.tla", r"Behind == \A i \in Server : i \in learners[i] => Len(log[i]) = 0");
    let line = "check small --servers 2 --learners 1 --invariant behind.tla";
    let run = session.run(&format!("{line} --save run.txt --html run.html"));
    assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);

    let heading = "scenario version=5\nsetting servers=2 voters=1 learners=1 ";
    assert!(session.read("run.txt").starts_with(heading), "{}", session.read("run.txt"));
    assert!(session.read("run.html").contains(r#""learners":["n2"]"#));
    assert!(session.run("replay run.txt").stdout.contains("VIOLATED Behind"));
}

#[test]
fn a_run_that_gets_stuck_keeps_its_learner_apart_from_a_spare_server() {
    let mut session = Session::new("learners_stuck");
    session
        .write("all.tla", r"Learn == []<>(\A i \in Server : i \in learners[i] => Len(log[i]) > 0)");
    let line = "check small --voters 1 --learners 1 --crashes 0 --commands 0 --convergence down";
    let run = session.run(&format!("{line} --invariant all.tla --property Learn --save run.txt"));
    assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);
    assert!(session.read("run.txt").contains("calm down={n2}"), "{}", session.read("run.txt"));
    assert!(session.run("replay run.txt").stdout.contains("VIOLATED Learn"));
}

#[test]
fn a_learner_needs_a_server_and_is_no_membership_change() {
    let mut session = Session::new("learners_bounds");
    session.run("check pair --voters 2 --learners 1").must_fail(64);

    let run = session.run("check small --servers 2 --learners 1");
    let report = Vec::from_iter(run.stdout.split_whitespace()).join(" ");
    assert!(
        report.contains("initial learners 1") && report.contains("membership changes"),
        "{report}"
    );

    let unused = session.run("check small --servers 2 --learners 1 --transfers 1");
    assert!(unused.stdout.contains("--servers 3 --voters 2"), "{}", unused.stdout);
}
