use crate::session::Session;
use serde_json::{Value, json};

#[test]
fn options_that_exclude_liveness_are_refused() {
    let mut session = Session::new("liveness_errors");
    session.write("logs.tla", r"Grows == []<>(\E i \in Server : Len(log[i]) > 0)");
    session.must_refuse(&[
        "check small --convergence down,hunk",
        "check --convergence small",
        "check small --convergence --checkpoint states",
        "check small --convergence --update-counts",
        "check small --property Convergence --search disk",
        "check snapshots --invariant logs.tla",
    ]);
}

#[test]
fn an_overridden_setting_is_named_and_a_typed_one_gets_a_warning() {
    let mut session = Session::new("liveness_overridden");
    let line = "check small --servers 1 --convergence none";
    let implicit = session.run(line);
    let (verdict, _) = implicit.stdout.split_once("\n  model      ").expect(&implicit.stdout);
    assert!(verdict.contains("Pre-Vote") && verdict.contains("CheckQuorum"), "{verdict}");
    assert!(!implicit.stderr.contains("warning"), "{}", implicit.stderr);

    let typed = session.run(&format!("{line} --network facts --leader-timeouts yes --format json"));
    assert_eq!(typed.code, Some(0));
    assert_eq!(typed.stderr.matches("warning").count(), 1, "{}", typed.stderr);
    assert!(typed.stderr.contains("warning: --network applies only"), "{}", typed.stderr);
    let report: Value = serde_json::from_str(&typed.stdout).expect("one JSON object");
    assert_eq!(
        report["liveness"]["overridden"],
        json!({ "pre-vote": "yes", "network": "in-flight" })
    );

    let safety = session.run("check small --servers 1 --pre-vote no");
    assert!(!safety.stderr.contains("warning"), "{}", safety.stderr);
}
