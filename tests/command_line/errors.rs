use crate::session::Session;
#[cfg(unix)]
use std::os::unix::ffi::OsStrExt;

#[test]
fn wrong_command_lines_are_refused_with_a_correct_one() {
    let mut session = Session::new("errors");
    let lines = [
        "chek",
        "--bogus",
        "list smoke",
        "check smok",
        "check everything",
        "check smoke pair",
        "check --servres 3",
        "check -x",
        "check --servers",
        "check --servers 9",
        "check --servers 0",
        "check --servers many",
        "check --max-term 99999999999999999999",
        "check --network facs",
        "check --duplicates 1",
        "check --refinement maybe",
        "check --search depth",
        "check --format xml",
        "check --threads 0",
        "check --threads -1",
        "check --property VoteTwice",
        "check --property Refinement",
        "check pair --property VoteOnce --refinement yes",
        "check small --plain --validate",
        "check small --validate=yes",
        "check --time-limit 1,5h",
        "check --state-limit 0",
        "check --memory-limit lots",
        "check --checkpoint",
        "check --checkpoint kept --search bfs",
        "check --update-counts=yes",
        "check --update-counts --crashes 2",
        "check --update-counts --property VoteOnce",
        "check quorum-without-leader --servers 3",
        "replay",
        "replay a.txt b.txt",
        "replay --fast",
        "completions tcsh",
        "man",
    ];
    session.must_refuse(&lines);
    session.end();
}

#[test]
fn a_missing_argument_is_described() {
    let mut session = Session::new("errors_missing");
    for (line, expected) in [
        ("history", "FILE: history as EDN, as JSON, or as Jepsen's log; try quorate help history"),
        ("show", "GOAL: goal from "),
        ("completions", "SHELL: shell to generate the script for; try "),
        #[cfg(feature = "servers")]
        ("certificates out --cluster test", "ID=HOST[,HOST]: servers, "),
        #[cfg(feature = "servers")]
        ("member --at 6379", "command; try quorate help member"),
    ] {
        let run = session.run(line);
        run.must_fail(64);
        assert!(run.stderr.starts_with(&format!("quorate: missing {expected}")), "{}", run.stderr);
    }
}

#[cfg(unix)]
#[test]
fn arguments_must_be_utf_8() {
    let bytes = std::ffi::OsStr::from_bytes(b"a\xffb");
    let word = |text: &'static str| std::ffi::OsStr::new(text);
    let cases: [&[&std::ffi::OsStr]; 5] = [
        &[bytes],
        &[word("check"), bytes],
        &[word("check"), word("--servers"), bytes],
        &[word("check"), word("--property"), bytes],
        &[word("list"), bytes],
    ];
    for arguments in cases {
        Session::new("errors_bytes").run_with(arguments).must_fail(64);
    }
    // File names can contain arbitrary bytes.
    Session::new("errors_bytes_file").run_with(&[word("replay"), bytes]).must_fail(66);
}

#[test]
fn unwritable_files_are_refused_before_the_search() {
    let mut session = Session::new("errors_save");
    session.run("check elections --save missing/counterexample.txt").must_fail(73);
    session.run("check elections --save .").must_fail(73);
    session.end();
}
