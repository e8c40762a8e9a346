use crate::session::Session;
use quorate_models::{Item, Kind};
use serde_json::{Value, json};

/// The coverage of no run, in version 1.
const NOTHING: &str = r#"{ "format": "quorate coverage", "version": 1, "runs": 0, "compared": 0,
    "happened": { "actions": [], "abstract": [], "guards": [], "goals": [] } }"#;

fn parsed(text: &str) -> Value {
    serde_json::from_str(text).expect("one JSON object")
}

/// Returns a file of version 2 with every item, of which the runs have reached some.
fn file_with(is_reached: impl Fn(&Item) -> bool) -> Value {
    let mut file = json!({ "format": "quorate coverage", "version": 2, "runs": 0, "compared": 0 });
    for kind in Kind::ALL {
        let (happened, never): (Vec<Item>, Vec<Item>) =
            kind.items().into_iter().partition(&is_reached);
        for (part, items) in [("happened", happened), ("never", never)] {
            file[part][kind.name()] = items.iter().map(|item| item.name).collect();
        }
    }
    file
}

#[test]
fn runs_are_merged_into_one_file() {
    let mut session = Session::new("coverage");
    let mut run = |line: &str, code| assert_eq!(session.run(line).code, Some(code), "{line}");
    run("check pair --threads 1 --coverage all.json", 0);
    run("check small --threads 1 --coverage all.json", 0);
    run("coverage all.json", 1);
    run("simulate --steps 20_000 --threads 1 --coverage all.json", 0);
    run("simulate --servers 5 --steps 5_000 --threads 1 --checks steps --coverage steps.json", 0);
    run("coverage all.json steps.json", 1);
    // A run that ends in a violation does not count.
    run(
        "check small --elections 2 --wipes 1 --property VoteOnce --threads 1 --coverage all.json",
        1,
    );
    session.end();
}

#[test]
fn complete_coverage_is_reported() {
    let mut session = Session::new("coverage_whole");
    let names = |kind: Kind| {
        let items = kind.items().into_iter().filter(|item| item.explanation().is_none());
        items.map(|item| item.name).collect::<Vec<&str>>()
    };
    let mut whole = file_with(|item| item.explanation().is_none());
    (whole["runs"], whole["compared"]) = (2.into(), 1.into());
    session.write("whole.json", whole.to_string());
    assert_eq!(session.run("coverage whole.json").code, Some(0));
    // Adding a run keeps the existing items.
    assert_eq!(session.run("check pair --threads 1 --coverage whole.json").code, Some(0));
    session.end();
    let mut session = Session::new("coverage_whole_json");
    session.write("whole.json", whole.to_string());
    session.write("nothing.json", file_with(|_| false).to_string());
    let report = parsed(&session.run("coverage whole.json nothing.json --format json").stdout);
    assert_eq!((&report["runs"], &report["compared"]), (&2.into(), &1.into()));
    assert_eq!(report["missing"], Value::Array(Vec::new()));
    let never = |kind: Kind| report["never"][kind.name()].as_array().map_or(0, Vec::len);
    let explained = report["explained"].as_object().map(serde_json::Map::len);
    assert_eq!(Some(Kind::ALL.map(never).iter().sum()), explained);
    let nothing = session.run("coverage nothing.json --format json");
    assert_eq!(nothing.code, Some(1));
    let missing = parsed(&nothing.stdout)["missing"].as_array().map_or(0, Vec::len);
    let all: usize =
        [Kind::Action, Kind::Abstract, Kind::Goal].map(|kind| names(kind).len()).iter().sum();
    // The guards of a missing action are not listed.
    assert_eq!(missing, all);
}

/// A later release adds an item, which the files of this one then lack in both lists.
#[test]
fn an_item_is_required_once_some_file_knows_it() {
    let mut session = Session::new("coverage_unknown");
    let goal = "leader_elected";
    let mut file = file_with(|item| item.name != goal);
    session.write("missed.json", file.to_string());
    file["never"]["goals"] = json!([]);
    session.write("unknown.json", file.to_string());
    for (files, code, missing) in [
        ("missed.json", 1, json!([goal])),
        ("unknown.json", 0, json!([])),
        ("unknown.json missed.json", 1, json!([goal])),
    ] {
        let run = session.run(&format!("coverage {files} --format json"));
        let report = parsed(&run.stdout);
        assert_eq!((run.code, &report["missing"]), (Some(code), &missing), "{files}");
        assert_eq!(report["never"]["goals"], json!([goal]), "{files}");
        assert_eq!(report["explained"][goal].is_string(), code == 0, "{files}");
    }
    let text = session.run("coverage unknown.json").stdout;
    let last = text.split_once("\n  unknown    not required").map(|(_, rest)| rest.trim_end());
    assert!(text.starts_with("COVERED") && last.is_some_and(|line| line.ends_with(goal)), "{text}");
}

#[test]
fn json_reports_contain_the_coverage() {
    let mut session = Session::new("coverage_json");
    let pair = parsed(&session.run("check pair --format json --coverage all.json").stdout);
    let silent = ["grant_vote.vote_is_free", "become_leader.not_leader_yet"];
    assert_eq!(pair["abstract"]["never_exercised"], Value::from(silent.to_vec()));
    assert_eq!(pair["abstract"]["never_happened"], Value::from(vec!["change_configuration"]));
    assert_eq!((&pair["coverage"]["runs"], &pair["coverage"]["compared"]), (&1.into(), &1.into()));
    let small = parsed(&session.run("check small --format json --coverage all.json").stdout);
    assert_eq!(small["abstract"], Value::Null);
    assert_eq!(small["coverage"]["runs"], 2);
    let simulated = "simulate --steps 5000 --format json --coverage all.json";
    let simulated = parsed(&session.run(simulated).stdout);
    assert!(simulated["abstract"]["never_exercised"].is_array());
    assert_eq!(simulated["coverage"]["compared"], 2);
    let alone = parsed(&session.run("check pair --format json").stdout);
    assert_eq!(alone["coverage"], Value::Null);
    // No temporary file is left.
    let files = std::fs::read_dir(&session.directory).expect("the directory exists");
    assert_eq!(files.count(), 1);
}

#[test]
fn other_files_are_refused_before_the_run_and_stay_unchanged() {
    let mut session = Session::new("coverage_errors");
    let known = NOTHING.replace("[]", "[\"no_such_name\"]");
    let files = [
        ("empty", String::new()),
        ("text", "scenario version=1\n".to_owned()),
        ("other", "{ \"model\": \"pair\" }".to_owned()),
        ("version", NOTHING.replace("\"version\": 1", "\"version\": 3")),
        ("runs", NOTHING.replace("\"runs\": 0", "\"runs\": -1")),
        ("compared", NOTHING.replace("\"compared\": 0", "\"compared\": 1")),
        ("unknown", known),
        ("lacking", NOTHING.replace("\"guards\"", "\"guard\"")),
    ];
    for (name, text) in &files {
        let file = format!("{name}.json");
        session.write(&file, text);
        for line in [format!("coverage {file}"), format!("check elections --coverage {file}")] {
            let run = session.run(&line);
            run.must_fail(65);
            let form = [&format!("quorate: {file}: "), "; expected ", "; try "];
            assert!(form.iter().all(|part| run.stderr.contains(*part)), "{line}: {}", run.stderr);
        }
        assert_eq!(session.read(&file), *text);
    }
    session.run("simulate --coverage text.json").must_fail(65);
    session.run("coverage missing.json").must_fail(66);
    session.run("coverage .").must_fail(66);
    session.run("check --coverage .").must_fail(73);
    session.run("check --coverage nowhere/all.json").must_fail(73);
    for line in ["coverage", "coverage --all", "coverage all.json --format xml", "check --coverage"]
    {
        session.run(line).must_fail(64);
    }
    session.run("check quorum-without-leader --coverage all.json").must_fail(64);
    session.end();
}
