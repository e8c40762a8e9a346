use crate::session::{Run, Session, quorate};
use quorate_support::{Signal, signal};
use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// Creates programs with these names in a directory. They accept `--version`, and otherwise run a
/// script.
fn programs(session: &Session, names: &[&str], script: &str) -> PathBuf {
    let folder = session.directory.join("programs");
    fs::create_dir_all(&folder).expect("the directory can be written");
    for name in names {
        let file = folder.join(name);
        let text = format!("#!/bin/sh\ncase \"$1\" in --version) exit 0;; esac\n{script}\n");
        // A file that is open for writing cannot run. The children of other tests would inherit
        // such a file from this process for a moment, so a shell writes it.
        let write = ["-c", "printf %s \"$0\" > \"$1\" && chmod +x \"$1\"", &text];
        let status = Command::new("sh").args(write).arg(file).status();
        assert!(status.expect("the system has a shell").success());
    }
    folder
}

/// Runs the command with these programs only.
fn run_with_programs(name: &'static str, names: &[&str], script: &str, line: &str) -> Run {
    let session = Session::new(name);
    let folder = programs(&session, names, script);
    let mut command = quorate();
    command.args(line.split_whitespace()).env("PATH", folder).current_dir(&session.directory);
    Run::of(&command.output().expect("the command was built"))
}

#[test]
fn broken_solvers_prove_nothing() {
    let scripts = [
        ("exit 0", "ended, saying \"nothing\""),
        ("exit 3", "died (exit status: 3)"),
        ("kill -9 $$", "died (signal: 9"),
        ("echo unsat; exit 1", "died (exit status: 1)"),
        ("echo unsat; kill -11 $$", "died (signal: 11"),
        ("echo unknown", "gave up"),
        ("echo timeout", "ended, saying \"timeout\""),
        ("echo unsatisfiable", "ended, saying \"unsatisfiable\""),
        ("echo 'unsat or not'", "ended, saying \"unsat or not\""),
        ("echo 'unsat'; echo 'unsat'", "ended, saying \"unsat\""),
        ("echo '(error \"line 1: no such thing\")'; echo unsat", "ended, saying \"(error"),
        ("echo unsat; echo '(error \"out of memory\")'", "ended, saying \"unsat\""),
        ("echo sat; exit 1", "died (exit status: 1)"),
        ("printf '\\377\\000\\033[2J'", "ended, saying"),
        ("echo 'cannot open' >&2", "ended, saying \"cannot open\""),
        ("exec /bin/sleep 1000", "no answer within 0.3 s"),
        ("echo unsat; exec /bin/sleep 1000", "no answer within 0.3 s"),
        ("exec >&-; exec /bin/sleep 1000", "no answer within 0.3 s"),
    ];
    for (script, expected) in scripts {
        let limit = if script.contains("sleep") { 0.3 } else { 60.0 };
        let line = format!("prove --query property --time-limit {limit} --threads 4 --seeds 1");
        let run = run_with_programs("prove_fakes", &["z3", "cvc5"], script, &line);
        assert_eq!(run.code, Some(2), "{script}: {}{}", run.stdout, run.stderr);
        assert!(
            run.stdout.contains("INCOMPLETE: 0 of 7 queries hold, 7 are open"),
            "{script}: {}",
            run.stdout
        );
        assert!(run.stdout.contains(expected), "{script}: {}", run.stdout);
        assert!(
            !run.stdout.contains("PROVED") && !run.stdout.contains(" holds "),
            "{}",
            run.stdout
        );
    }
}

#[test]
fn constant_solvers_prove_nothing() {
    // If every query is unsatisfiable, no action is possible.
    let run = run_with_programs("prove_never", &["z3"], "echo unsat", "prove --solver z3");
    assert_eq!(run.code, Some(1), "{}", run.stdout);
    assert!(run.stdout.contains("happens.commit: commit never changes anything"), "{}", run.stdout);
    // If every query is satisfiable, each invariant has a counterexample.
    let line = "prove --solver cvc5 --query one_vote";
    let run = run_with_programs("prove_ever", &["cvc5"], "echo sat; echo '(('", line);
    assert_eq!(run.code, Some(1), "{}", run.stdout);
    assert!(run.stdout.contains("the model of the solver could not be read"));
}

#[test]
fn contradicting_solvers_prove_nothing() {
    let script = "case \"$0\" in *z3) echo sat;; *) echo unsat;; esac";
    let line = "prove --query property.log_matching --seeds 1";
    let run = run_with_programs("prove_contradiction", &["z3", "cvc5"], script, line);
    assert_eq!(run.code, Some(2), "{}", run.stdout);
    assert!(run.stdout.contains("z3 seed 1 says possible; cvc5 says impossible"), "{}", run.stdout);
}

#[test]
fn missing_solvers_are_reported() {
    let run = run_with_programs("prove_missing", &[], "", "prove");
    run.must_fail(69);
    assert_eq!(
        run.stderr,
        "quorate: NOT RUN: z3 and cvc5 are missing; expected one of them; try apt-get install z3 cvc5\n"
    );
    let run = run_with_programs("prove_missing_z3", &["cvc5"], "echo unsat", "prove --solver z3");
    run.must_fail(69);
    let line = "prove --query quorums_intersect";
    let run = run_with_programs("prove_missing_cvc5", &["z3"], "echo unsat", line);
    assert_eq!(run.code, Some(0), "{}{}", run.stdout, run.stderr);
    assert!(
        run.stdout.contains("NOT RUN    cvc5 is missing; try apt-get install cvc5"),
        "{}",
        run.stdout
    );
    assert!(run.stdout.contains("axiom.quorums_intersect.by_sets: cvc5 is missing"));
    // A subset of the queries is not a proof.
    assert!(
        run.stdout.contains("HOLD: 1 query asked, a part of ") && !run.stdout.contains("PROVED")
    );
}

#[test]
fn queries_can_be_kept() {
    let session = Session::new("prove_keep");
    let folder = programs(&session, &["z3"], "echo unsat");
    let mut command = quorate();
    let line = "prove --solver z3 --query grant_vote.one_vote --keep queries";
    command.args(line.split(' ')).env("PATH", folder).current_dir(&session.directory);
    let run = Run::of(&command.output().expect("the command was built"));
    assert_eq!(run.code, Some(0), "{}{}", run.stdout, run.stderr);
    let query = session.read("queries/grant_vote.one_vote.smt2");
    assert!(
        query.starts_with("; grant_vote.one_vote: is there a step after which this does not hold?")
    );
    assert!(query.contains("; guard vote_is_free\n") && query.ends_with("(check-sat)\n"));
}

#[test]
fn wrong_arguments_are_refused() {
    let mut session = Session::new("prove_errors");
    session.write("open.epr", "(sort node \"A server.\")\n(static member (node\n");
    session
        .write("unknown.epr", "(sort node \"A server.\")\n  (state seen (nod) Bool \"It is.\")\n");
    session.write("empty.epr", "");
    session.write("bytes.epr", [0xff]);
    for line in [
        "prove --solver z4",
        "prove --query one_vot",
        "prove --query xxxxxxxxxxxxxxxxxx",
        "prove --mutation vote_twise",
        "prove --mutation vote_twice open.epr",
        "prove --seeds 1,x",
        "prove --seeds",
        "prove --time-limit 0",
        "prove --threads 0",
        "prove --sover z3",
        "prove -q",
        "prove empty.epr another.epr",
    ] {
        session.run(line).must_fail(64);
    }
    for line in ["prove open.epr", "prove unknown.epr", "prove empty.epr", "prove bytes.epr"] {
        session.run(line).must_fail(65);
    }
    session.run("prove missing.epr").must_fail(66);
    session.end();
}

#[test]
#[ignore = "needs cvc5"]
fn mutation_has_a_small_counterexample() {
    let mut session = Session::new("prove_mutation");
    must_show_a_second_vote(&session.run("prove --mutation vote_twice"));
}

/// The first model of z3 4.8.12 has 72 servers, and takes long. The script answers in its place.
#[test]
#[ignore = "needs z3"]
fn z3_alone_finds_a_small_counterexample() {
    let path = std::env::var("PATH").expect("z3 is on the path");
    let script =
        format!("case \"$*\" in *.small.smt2) PATH='{path}'; exec z3 \"$@\";; *) echo sat;; esac");
    let line = "prove --mutation vote_twice --solver z3";
    must_show_a_second_vote(&run_with_programs("prove_small", &["z3"], &script, line));
}

#[track_caller]
fn must_show_a_second_vote(run: &Run) {
    assert_eq!(run.code, Some(1), "{}{}", run.stdout, run.stderr);
    for line in [
        "\n  then       grant_vote with n = ",
        "\n  voted'     + n",
        "\n  violates   one_vote: A server votes for at most one candidate in a term.\n",
        "\n  for        c = n",
        "\nFAILED: 1 of 1 query.",
    ] {
        assert!(run.stdout.contains(line), "{line}: {}", run.stdout);
    }
}

#[test]
fn interrupted_proof_is_incomplete() {
    let session = Session::new("prove_interrupted");
    let folder = programs(&session, &["z3"], "exec /bin/sleep 1000");
    let mut child = quorate()
        .args(["prove", "--solver", "z3"])
        .env("PATH", folder)
        .stdout(Stdio::piped())
        .spawn()
        .expect("the command was built");
    let mut stdout = BufReader::new(child.stdout.take().expect("the output is piped"));
    let mut text = String::new();
    // The command handles signals before it prints the first line.
    stdout.read_line(&mut text).expect("the command prints its plan");
    signal(Signal::INT, child.id());
    stdout.read_to_string(&mut text).expect("the output is UTF-8");
    assert_eq!(child.wait().expect("the process ends").code(), Some(2), "{text}");
    assert!(
        text.contains("\nINCOMPLETE: 0 of 388 queries hold, 0 are open, 388 were not asked\n"),
        "{text}"
    );
}
