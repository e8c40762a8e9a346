use crate::session::{Run, Session};
use serde_json::Value;

/// Two servers, whose groups take milliseconds.
const CHECK: &str = "check small --servers 2 --search product";

fn json(run: &Run) -> Value {
    serde_json::from_str(&run.stdout).expect("the report is one JSON object")
}

#[test]
fn reports_claim_no_more_than_was_checked() {
    let mut session = Session::new("product");
    for (options, code) in [
        ("", 0),
        ("--property end-to-end", 0),
        ("--property ReadNeverStale", 2),
        ("--state-limit 20", 2),
        ("--wipes 1 --property VoteOnce --servers 3", 1),
    ] {
        assert_eq!(session.run(&format!("{CHECK} {options}")).code, Some(code), "{options}");
    }
    session.end();
}

#[test]
fn commands_without_room_in_the_log_are_not_seen() {
    let mut session = Session::new("product_not_seen");
    for (options, row) in [
        ("--max-log 1", "a second term, commands, reads,"),
        ("--commands 2", "a second term, a second command, reads,"),
        ("--transfers 1", "a second command, reads, a second transfer,"),
    ] {
        let run = session.run(&format!("{CHECK} {options}"));
        assert!(run.stdout.contains(row), "{options}: {}", run.stdout);
    }
}

#[test]
fn json_has_the_lifted_bounds_and_neither_states_nor_goals() {
    let report = json(&Session::new("product_json").run(&format!("{CHECK} --format json")));
    assert_eq!([&report["verdict"], &report["search"]], ["safe", "product"]);
    assert_eq!([&report["bounds"]["elections"], &report["bounds"]["network"]], ["any", "facts"]);
    assert!(report["product"]["groups"].as_u64() > Some(10), "{report}");
    for field in ["distinct", "recoveries", "unseen"] {
        assert_eq!(report[field], Value::Null, "{field}");
    }
    for field in ["reached", "missing", "required"] {
        assert_eq!(report[field], Value::Array(Vec::new()), "{field}");
    }
}

#[test]
fn each_refusal_names_a_search_that_works() {
    let mut session = Session::new("product_errors");
    session.write("mine.tla", "Mine == Cardinality(Server) = 2");
    for options in [
        "--recovery yes",
        "--property Recoverability",
        "--convergence",
        "--invariant mine.tla",
        "--refinement yes",
        "--leader-timeouts ordered",
        "--validate",
        "--plain",
        "--continue",
        "--coverage coverage.json",
        "--checkpoint saved",
    ] {
        let refused = session.run(&format!("{CHECK} {options}"));
        refused.must_fail(64);
        let (_, next) = refused.stderr.trim_end().rsplit_once("try quorate ").expect("a remedy");
        assert_eq!(session.run(next).code, Some(0), "{next}");
    }
}

#[test]
fn a_model_of_the_product_search_gets_an_exact_one_if_the_options_need_that() {
    let mut session = Session::new("product_default");
    let line = "check small-cluster --servers 2 --max-term 1 --max-log 2 --format json";
    for (options, search) in [
        ("", "product"),
        ("--recovery no", "product"),
        ("--recovery yes", "covering"),
        ("--crashes 1", "covering"),
        ("--continue", "covering"),
        ("--checkpoint saved", "dfs"),
    ] {
        let run = session.run(&format!("{line} {options}"));
        assert_eq!((run.code, &json(&run)["search"]), (Some(0), &search.into()), "{options}");
        assert_eq!(run.stderr.contains("may not finish"), search != "product", "{}", run.stderr);
    }
}
