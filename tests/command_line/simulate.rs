use crate::session::Session;

#[test]
fn simulations_report_their_events() {
    let mut session = Session::new("simulate");
    let run = session.run("simulate --seed 7 --steps 20_000 --threads 1");
    assert_eq!((run.code, run.stderr.as_str()), (Some(0), ""));
    let run = session.run(
        "simulate --servers 5 --steps 10000 --episode 500 --faults crashes,loss --checks steps --threads 1",
    );
    assert_eq!(run.code, Some(0));
    let run = session.run("simulate --faults none --steps 2000 --only 1");
    assert_eq!(run.code, Some(0));
    session.end();
}

#[test]
fn violations_are_minimised_saved_and_replayed() {
    let mut session = Session::new("simulate_violated");
    let found = session
        .run("simulate --seed 3 --faults loss,wipes --steps 50000 --threads 1 --save failure.txt");
    assert_eq!(found.code, Some(1));
    let replayed = session.run("replay failure.txt");
    assert_eq!(replayed.code, Some(1));
    session.end();
}

#[test]
fn the_reason_is_that_of_the_minimised_run() {
    let mut session = Session::new("simulate_reason");
    let line = "simulate --seed 2 --faults crashes,loss,wipes --threads 1 --save run.txt";
    let (text, json) = (session.run(line), session.run(&format!("{line} --format json")));
    let replayed = session.run("replay run.txt").stdout;
    let reason = replayed.lines().find(|line| line.starts_with("VIOLATED")).expect("a violation");
    assert!(text.stdout.contains(reason), "{reason}: {}", text.stdout);
    assert!(json.stdout.contains(reason.split_once(": ").expect("a reason").1), "{}", json.stdout);
}

#[test]
fn suggested_command_finds_the_violation_again() {
    Session::new("simulate_again").must_find_again("simulate --faults wipes --steps 50000");
}

#[test]
fn suggested_command_keeps_the_rare_inputs() {
    let line = "simulate --faults wipes,duplication --steps 50000 --rare-inputs";
    let again = Session::new("simulate_rare_again").must_find_again(line);
    // An episode may draw no rare input, and then fails in the same way without the flag.
    assert!(again.contains(" --rare-inputs"), "{again}");
}

#[test]
fn wrong_arguments_are_refused() {
    let mut session = Session::new("simulate_errors");
    session.must_refuse(&[
        "simulate three",
        "simulate --server 3",
        "simulate -s",
        "simulate --servers 8",
        "simulate --seed -1",
        "simulate --steps 0",
        "simulate --episode 1_000_001",
        "simulate --faults crash",
        "simulate --faults crashes,",
        "simulate --checks every",
        "simulate --threads 0",
        "simulate --only 1000",
        "simulate --format yaml",
        "simulate --save",
    ]);
    session.run("simulate --save nowhere/failure.txt").must_fail(73);
    session.end();
}
