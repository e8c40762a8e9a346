use crate::session::Session;
use crate::session::next_commands::suggested;
use serde_json::Value;

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// The seed determines everything, also in another process.
#[test]
fn same_seed_prints_the_same_log() {
    let mut session = Session::new("simulate_servers");
    let line = "simulate-servers --seed 2 --seeds 1 --servers 3 --duration 20s --minimise no --log";
    let [first, second] = [(), ()].map(|()| session.run(line));
    assert_eq!(first.code, Some(0), "{}", first.stderr);
    assert!(first.stderr.contains("fault 1: n"), "{}", first.stderr);
    let subjects = ["n", "fault", "change", "the operator", "thresholds", "slow and large clients"]
        .map(|word| format!(" INFO {word}"));
    let is_known = |line: &str| subjects.iter().any(|subject| line.contains(subject));
    assert!(first.stderr.lines().all(is_known), "{}", first.stderr);
    assert_eq!(first.stderr, second.stderr);
}

#[test]
fn rules_without_a_judged_case_are_named() {
    let mut session = Session::new("simulate_servers_unjudged");
    let run = session.run("simulate-servers --seeds 1 --servers 1 --duration 1s --faults none");
    assert_eq!(run.code, Some(0), "{}", run.stderr);

    // The long tier looks for this label.
    let (_, rules) = run.stdout.split_once("\n  unjudged ").expect(&run.stdout);
    assert!(rules.trim_start().starts_with("no run had a case for these rules"), "{rules}");
    assert!(rules.contains("isolation") && !rules.contains("linearizability"), "{rules}");
}

#[test]
fn long_run_continues_where_it_stopped() {
    let mut session = Session::new("simulate_servers_progress");
    let mut run = |total: &str| {
        let line = "simulate-servers --clients 2 --rate 10 --progress done.json --format json";
        let run = session.run(&format!("{line} --total {total}"));
        assert_eq!(run.code, Some(0), "{}", run.stderr);
        let report = json(&run.stdout);
        ["runs", "next_seed"].map(|name| report[name].as_u64().expect("a number"))
    };
    let ([first, next], [all, end]) = (run("1m"), run("4m"));
    assert!(first >= 1 && next == first + 1, "{first} runs, next {next}");
    assert!(all > first && end == all + 1, "{all} runs in total, next {end}");
    // Nothing is left to do.
    assert_eq!(run("4m"), [all, end]);
}

#[test]
fn a_resumed_series_repeats_its_violation() {
    let mut session = Session::new("simulate_servers_violation");
    let overload = "--servers 3 --clients 1000 --rate 100000 --duration 1s --minimise no";
    let line = format!("simulate-servers {overload} --seeds 1 --progress done.json --format json");
    for _ in 0..2 {
        let run = session.run(&line);
        assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);
        assert_eq!(json(&run.stdout)["runs"], 1);
        assert_eq!(json(&session.read("done.json"))["next_seed"], 1);
    }
}

#[test]
fn the_next_command_runs_new_seeds() {
    let mut session = Session::new("simulate_servers_next");
    let small = "simulate-servers --servers 1 --clients 1 --rate 1 --duration 1s --faults none";
    for goal in [
        "--seeds 1",
        "--seeds 1 --progress seeds.json",
        "--seeds 1 --progress /dev/null",
        "--total 1ms --progress total.json",
        "--servers 3 --duration 20s --replacements 1 --threads 1 --progress replaced.json",
    ] {
        // Each of these goals ends after seed 1.
        let report = session.run(&format!("{small} {goal}")).stdout;
        let next = session.run(&format!("{} --format json", suggested(&report)[0]));
        assert!(json(&next.stdout)["next_seed"].as_u64() > Some(2), "{report}{}", next.stdout);
    }

    let stopped = session.run("simulate-servers --duration 1h --time-limit 1ms");
    assert_eq!(suggested(&stopped.stdout), ["simulate-servers --duration 1h --seed 1"]);
}

#[test]
fn wrong_arguments_are_refused() {
    let mut session = Session::new("simulate_servers_errors");
    session.must_refuse(&[
        "simulate-servers --servers 0",
        "simulate-servers --faults crash",
        "simulate-servers --changes many",
        "simulate-servers --replacements 0",
        "simulate-servers --total soon",
        "simulate-servers --duration",
        "simulate-servers --audit perhaps",
        "simulate-servers --seeds 5 --total 2h",
        "simulate-servers --changes none --replacements 5",
    ]);
    session.write("notes.txt", "something else");
    session.run("simulate-servers --progress notes.txt").must_fail(65);
    session.run("simulate-servers --save nowhere/failure.txt").must_fail(73);
    session.end();
}
