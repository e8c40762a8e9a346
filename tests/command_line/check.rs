use crate::session::{Run, Session};
use quorate_models::{Mode, find};
use quorate_specification::{Scenario, replay};
use serde_json::Value;

/// The smallest check with a violation: a disk loses a vote.
const UNSAFE: &str =
    "check small --elections 2 --crashes 0 --commands 0 --wipes 1 --property VoteOnce";

fn json(run: &Run) -> Value {
    serde_json::from_str(&run.stdout).expect("the report is one JSON object")
}

#[test]
fn named_models_are_exhausted() {
    let mut session = Session::new("check");
    let run = session.run("check small --threads 1");
    assert_eq!((run.code, run.stdout.lines().count()), (Some(0), 10), "{}", run.stdout);
    assert!(run.stdout.starts_with("EXHAUSTED: "), "{}", run.stdout);
    assert_eq!(session.run("check small --threads 1 --verbose").code, Some(0));
    assert_eq!(session.run("check single --threads 1").code, Some(0));
    assert_eq!(session.run("check pair --threads 1 --search bfs").code, Some(0));
    session.end();
}

#[test]
fn other_bounds_require_no_goals() {
    let mut session = Session::new("check_own");
    assert_eq!(session.run("check small --threads 1 --commands 0 --recovery no").code, Some(0));
    assert_eq!(session.run("check --threads 1 --elections 0 --reads 1").code, Some(2));
    session.end();
}

#[test]
fn the_verdict_names_ordered_timers() {
    let mut session = Session::new("check_ordered");
    let line =
        "check pair --max-log 1 --elections 1 --crashes 0 --commands 0 --reads 1 --threads 1";
    let mut run = |options: &str| session.run(&format!("{line} --leader-timeouts {options}"));
    let is_named = |run: Run| {
        run.stdout.lines().next().is_some_and(|first| first.ends_with("ASSUMING ordered timers"))
    };
    assert!(is_named(run("ordered")) && is_named(run("ordered --plain")) && !is_named(run("yes")));
    let [ordered, any] =
        ["ordered", "yes"].map(|word| json(&run(&format!("{word} --format json"))));
    assert_eq!([&ordered["ordered_timers"], &any["ordered_timers"]], [true, false]);
    assert_eq!(ordered["bounds"], any["bounds"]);
    assert_ne!(ordered["distinct"], any["distinct"]);
}

#[test]
fn each_reduction_can_be_switched_off() {
    let mut session = Session::new("check_without");
    let mut states = |options: &str| {
        let line = "check small --crashes 0 --commands 0 --sync at-once --threads 1 --format json";
        let report = json(&session.run(&format!("{line} --search dfs{options}")));
        assert_eq!(
            (&report["verdict"], &report["contradictions"]),
            (&"exhausted".into(), &Value::Array(Vec::new()))
        );
        report["distinct"].as_u64()
    };
    for assumption in ["symmetry", "dead-fields", "dead-messages"] {
        assert!(states(&format!(" --without {assumption}")) > states(""), "{assumption}");
    }
    assert_eq!(states(" --without symmetry,dead-fields,dead-messages"), states(" --plain"));
}

#[test]
fn a_bare_check_is_that_of_standard_with_any_output() {
    let mut session = Session::new("check_default");
    let standard = session.run("check standard --threads 1 --state-limit 1");
    assert!(standard.stderr.starts_with("checking standard"), "{}", standard.stderr);
    for options in ["", "--save it.txt", "--html it.html", "--mermaid it.mmd", "--continue"] {
        let bare = session.run(&format!("check {options} --threads 1 --state-limit 1"));
        assert_eq!((bare.code, &bare.stderr), (Some(2), &standard.stderr), "{options}");
    }
}

#[test]
fn validation_counts_its_steps() {
    let mut session = Session::new("check_validate");
    let run = session.run("check small --threads 1 --validate");
    assert_eq!(run.code, Some(0));
    assert!(run.stdout.contains("steps under all names of the servers"), "{}", run.stdout);
    session.end();
    let report =
        json(&Session::new("check_validate_json").run("check small --validate --format json"));
    assert!(report["validated"].as_u64().is_some_and(|steps| steps > 0));
}

#[test]
fn single_property_can_be_checked() {
    let mut session = Session::new("check_property");
    assert_eq!(session.run("check pair --threads 1 --property VoteOnce").code, Some(0));
    assert_eq!(session.run("check pair --threads 1 --property Refinement").code, Some(0));
    // Violations of other properties are ignored.
    let other = "check small --threads 1 --elections 2 --crashes 0 --commands 0 --wipes 1 --property LogTerms";
    assert_eq!(session.run(other).code, Some(0));
    session.end();
}

#[test]
fn json_report_has_the_recorded_counts() {
    for model in ["small", "single", "pair"] {
        let mut session = Session::new("check_json");
        let run = session.run(&format!("check {model} --format json"));
        assert_eq!((run.code, run.stderr.as_str()), (Some(0), ""));
        let report = json(&run);
        let named = find(model).expect("the model exists");
        let recorded =
            named.recorded(named.bounds.mode(Mode::Fast)).expect("its counts are recorded");
        assert_eq!(report["model"], model);
        assert_eq!(report["verdict"], "exhausted");
        assert_eq!(report["distinct"], recorded);
        assert_eq!(report["recorded"]["distinct"], recorded);
        assert_eq!(report["required"], Value::from(named.required));
        assert_eq!(report["missing"], Value::Array(Vec::new()));
        assert_eq!(report["violation"], Value::Null);
        assert_eq!(report["bounds"]["wipes"], "0");
        // The checker samples its memory use, but the kernel knows the true peak.
        let [seen, peak] = ["memory_bytes", "peak_memory_bytes"].map(|name| report[name].as_u64());
        assert!(peak.is_some());
        assert!(seen <= peak, "{seen:?} {peak:?}");
    }
}

#[test]
fn violations_are_shown_saved_and_replayed() {
    let mut session = Session::new("check_violated");
    assert_eq!(session.run(&format!("{UNSAFE} --threads 1 --save vote.txt")).code, Some(1));
    let saved = session.read("vote.txt");
    let replayed = session.run("replay vote.txt");
    assert_eq!(replayed.code, Some(1));
    assert!(replayed.stdout.contains("VIOLATED VoteOnce"), "{}", replayed.stdout);
    let scenario = Scenario::parse(&saved).expect("the saved file is a scenario");
    let violation = replay(&scenario)
        .expect("the scenario can be replayed")
        .violation
        .expect("the scenario ends in a violation");
    assert_eq!(violation.property, "VoteOnce");
    session.end();
}

#[test]
fn every_search_finds_the_shortest_counterexample() {
    let mut lengths = Vec::new();
    for how in
        ["--search bfs --threads 1", "--search bfs --threads 2", "--threads 1", "--threads 2"]
    {
        let mut session = Session::new("check_lengths");
        let run = session.run(&format!("{UNSAFE} {how} --format json"));
        assert_eq!(run.code, Some(1));
        let violation = &json(&run)["violation"];
        assert_eq!(violation["property"], "VoteOnce");
        assert_eq!(violation["shortest"], true);
        let steps = violation["steps"].as_array().map(Vec::len);
        assert_eq!(violation["length"].as_u64(), steps.map(|steps| steps as u64));
        let script = violation["script"].as_str().expect("the script is text");
        let found = replay(&Scenario::parse(script).expect("the script is a scenario"));
        let found = found
            .expect("the scenario can be replayed")
            .violation
            .expect("the scenario ends in a violation");
        assert_eq!(Some(found.why.as_str()), violation["why"].as_str());
        lengths.push(steps);
    }
    assert!(lengths.iter().all(|length| *length == lengths[0]), "{lengths:?}");
}

#[test]
fn quorums_without_a_leader_return_stale_data() {
    let mut session = Session::new("check_quorums");
    let run = session.run("check quorum-without-leader");
    assert_eq!((run.code, run.stderr.as_str()), (Some(1), ""));
    assert!(run.stdout.ends_with("is meant to violate its property.\n"));
    let report = json(&session.run("check quorum-without-leader --format json"));
    assert_eq!(report["confirms_the_pattern"], true);
    assert_eq!(report["without_leader"]["violation"]["property"], "no read goes back");
    assert_eq!(report["with_leader"]["exhausted"], true);
    assert_eq!(report["with_leader"]["violation"], Value::Null);
}

#[test]
fn a_local_violation_comes_with_the_verdict_on_the_end_to_end_properties() {
    let mut session = Session::new("end_to_end");
    let mut verdict = |options: &str| {
        let line =
            format!("check small --crashes 0 --commands 0 --wipes 1 --format json {options}");
        let report: serde_json::Value =
            serde_json::from_str(&session.run(&line).stdout).expect("JSON");
        assert_eq!(report["verdict"], "violated", "{line}");
        report["end_to_end"]["verdict"].as_str().unwrap_or("none").to_owned()
    };
    // A lost disk always forgets a term, but a second leader needs a second election.
    assert_eq!(verdict("--elections 2 --end-to-end 10m"), "violated");
    assert_eq!(verdict("--servers 2 --end-to-end 10m"), "exhausted");
    assert_eq!(verdict("--servers 5 --elections 2 --end-to-end 1ms"), "incomplete");
    assert_eq!(verdict("--end-to-end no"), "none");
    assert_eq!(verdict("--property TermMonotonic"), "none");
}
