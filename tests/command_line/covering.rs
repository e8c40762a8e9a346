use crate::session::{Run, Session};
use quorate_specification::{Scenario, replay};
use serde_json::Value;

fn json(run: &Run) -> Value {
    serde_json::from_str(&run.stdout).expect("the report is one JSON object")
}

#[test]
fn report_explains_its_numbers() {
    let mut session = Session::new("covering");
    assert_eq!(session.run("check small --search covering").code, Some(0));
    assert_eq!(session.run("check pair --search covering --recovery no --crashes 0").code, Some(0));
    session.end();
}

#[test]
fn only_a_verbose_report_has_the_terms_of_the_search() {
    let mut session = Session::new("covering_terms");
    let line = "check small --servers 2 --search covering";
    let short = session.run(line).stdout;
    let verbose = session.run(&format!("{line} -v")).stdout;
    for term in ["combinations of server states", "skipped"] {
        assert!(!short.contains(term), "{short}");
        assert!(verbose.contains(term), "{verbose}");
    }
}

#[test]
fn both_searches_reach_the_same_servers_and_goals() {
    let mut session = Session::new("covering_json");
    let all = json(&session.run("check pair --format json"));
    let covered = json(&session.run("check pair --format json --search covering"));
    assert_eq!([&all["search"], &covered["search"]], ["dfs", "covering"]);
    assert_eq!(all["covering"], Value::Null);
    for field in ["verdict", "server_sets", "reached", "never_fired", "abstract"] {
        assert_eq!(all[field], covered[field], "{field}");
    }
    assert_eq!(covered["verdict"], "exhausted");
    assert_eq!(covered["covering"]["greatest"], covered["recorded"]["distinct"]);
    assert_eq!(covered["server_sets"], covered["recorded"]["server_sets"]);
    assert!(covered["distinct"].as_u64() < all["distinct"].as_u64());
}

#[test]
fn a_model_chooses_its_search_unless_the_option_does() {
    let mut session = Session::new("covering_default");
    for (options, search) in [
        ("", "covering"),
        ("--search dfs", "dfs"),
        ("--plain", "dfs"),
        ("--checkpoint saved", "dfs"),
    ] {
        let line = format!("check shipped-small --servers 1 --format json {options}");
        let report = json(&session.run(&line));
        assert_eq!([&report["search"], &report["verdict"]], [search, "exhausted"]);
    }
}

#[test]
fn a_counterexample_replays() {
    let mut session = Session::new("covering_violated");
    let line = "check small --search covering --elections 2 --crashes 0 --commands 0 --wipes 1";
    let run = session.run(&format!("{line} --property VoteOnce --save vote.txt"));
    assert_eq!(run.code, Some(1), "{}", run.stderr);
    let scenario = Scenario::parse(&session.read("vote.txt")).expect("a scenario");
    let violation = replay(&scenario).expect("the scenario can be replayed").violation;
    assert_eq!(violation.map(|violation| violation.property), Some("VoteOnce"));
}

#[test]
fn a_limit_makes_the_search_incomplete() {
    let mut session = Session::new("covering_limits");
    for (limit, next) in [
        ("--state-limit 100", "--state-limit 1000"),
        ("--time-limit 0.1s", "--time-limit 0.4s"),
        ("--memory-limit 1M", "--memory-limit 2M"),
    ] {
        let run = session.run(&format!("check shipped {limit}"));
        assert_eq!(run.code, Some(2), "{limit}: {}", run.stderr);
        assert!(run.stdout.starts_with("INCOMPLETE: stopped by the "), "{}", run.stdout);
        assert!(run.stdout.contains(&format!("quorate check shipped {next}\n")), "{}", run.stdout);
    }
}

#[test]
fn what_it_cannot_do_is_refused_with_a_remedy() {
    let mut session = Session::new("covering_errors");
    session.must_refuse(&[
        "check small --search covering --checkpoint states",
        "check small --search covering --processes 2",
        "check small --search covering --hosts hosts --process 0",
        "check small --search covering --plain",
        "check small --search covering --crashes 255",
    ]);
    assert!(!session.directory.join("states").exists());
    session.end();
}
