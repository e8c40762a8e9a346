//! A file from a pipe gives the same verdict as a regular file, or is refused.

use crate::session::{Run, Session, quorate};
use std::process::Command;

const SPECIFICATION: &str = r"---- MODULE Spec ----
CONSTANT Server
VARIABLES currentTerm
Limit == 9
Next == \E i \in Server : currentTerm' = [currentTerm EXCEPT ![i] = @ + 1]
Spec == [][Next]_currentTerm
Low == \A i \in Server : currentTerm[i] < Limit
====
";

/// Returns a session in which `Low` holds, unless `own.tla` or `mapping.tla` is read.
fn with_files(name: &'static str) -> Session {
    let session = Session::new(name);
    session.write("Spec.tla", SPECIFICATION);
    session.write("Spec.cfg", "INVARIANT Low\n");
    session.write("mapping.tla", "Limit == 1\n");
    session.write("own.tla", r"Low == \A i \in Server : currentTerm[i] < 1");
    session
}

/// Runs a script in which `quorate` is the command. Under a limit of addresses, the commands that
/// tune the allocator always start themselves again.
fn run_in_bash(session: &Session, script: &str) -> Run {
    let script = format!("ulimit -v 8000000; quorate() {{ timeout 120 \"$0\" \"$@\"; }}; {script}");
    let mut bash = Command::new("bash");
    bash.args(["-c", &script]).arg(quorate().get_program()).current_dir(&session.directory);
    bash.env_remove("GLIBC_TUNABLES").env_remove("GITHUB_STEP_SUMMARY");
    Run::of(&bash.output().expect("the system has bash"))
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -v")]
fn properties_from_a_pipe_give_the_verdict_of_their_file() {
    let session = with_files("pipes");
    let samples = quorate_support::shell::quoted(env!("CARGO_MANIFEST_DIR").as_ref());
    for command in [
        "check pair --threads 1",
        "check pair --threads 1 --search disk",
        "ci --threads 1",
        "gate --threads 1",
        "simulate --threads 1 --steps 500",
        "replay busy",
        &format!("audit {samples}/tests/samples/recordings"),
        &format!("audit --trace <(cat {samples}/tests/samples/whole.ndjson)"),
    ] {
        for options in
            ["--invariant <(cat own.tla)", "--invariant Spec.cfg --mapping <(cat mapping.tla)"]
        {
            let run = run_in_bash(&session, &format!("quorate {command} {options}"));
            let output = run.stdout + &run.stderr;
            assert!(output.contains("VIOLATED Low"), "{command} {options}: {output}");
            assert_eq!(run.code, Some(1), "{command} {options}");
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -v")]
fn a_pipe_without_a_definition_is_no_mapping() {
    let session = with_files("pipes_empty");
    session.write("empty.tla", "");
    let run = |command: &str, mapping: &str| {
        let script = format!("quorate {command} --invariant Spec.cfg --mapping {mapping}");
        run_in_bash(&session, &script)
    };

    for command in ["check pair --threads 1", "ci", "simulate --steps 10", "replay busy"] {
        for pipe in ["<(false)", r"<(echo '\* Limit == 1')", "<(echo error: no such file)"] {
            let refused = run(command, pipe);
            refused.must_fail(65);
            assert!(refused.stderr.contains("no definition in this pipe"), "{}", refused.stderr);
        }
    }
    for file in ["empty.tla", "/dev/null"] {
        assert_eq!(run("replay busy", file).code, Some(0), "{file}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -v")]
fn a_module_in_a_named_pipe_is_read_once() {
    let session = with_files("pipes_named");
    let prepare = "mv Spec.tla text && mkfifo Spec.tla";
    assert_eq!(run_in_bash(&session, prepare).code, Some(0));
    for (command, code) in [
        ("check pair --threads 1 --invariant Spec.cfg --mapping mapping.tla", 1),
        ("replay busy --invariant Spec.cfg --mapping mapping.tla", 1),
        ("check pair --invariant Spec.tla", 65),
    ] {
        let writer = "timeout 120 cp text Spec.tla";
        let run = run_in_bash(&session, &format!("{writer} & quorate {command}"));
        assert_eq!(run.code, Some(code), "{command}: {}{}", run.stdout, run.stderr);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -v")]
fn no_further_process_of_a_search_gets_an_empty_pipe() {
    let session = with_files("pipes_again");
    let options = "--invariant Spec.cfg --mapping <(echo 'Limit == 8')";

    let run = run_in_bash(&session, &format!("quorate check pair --processes 2 {options}"));
    run.must_fail(64);
    assert!(run.stderr.contains("would read this pipe; save it in a file"), "{}", run.stderr);

    let run = run_in_bash(&session, &format!("quorate check outcomes --memory-limit 1M {options}"));
    assert!(run.stderr.contains("would read this pipe again"), "{}", run.stderr);
    assert!(run.stdout.starts_with("INCOMPLETE: stopped by the memory limit"), "{}", run.stdout);
    assert_eq!(run.code, Some(2));
}

#[cfg(feature = "servers")]
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -v")]
fn a_server_reads_its_settings_from_a_pipe() {
    let session = Session::new("pipes_serve");
    let run = run_in_bash(&session, "quorate serve --config <(echo 'no-such-setting = 1')");
    assert!(run.stderr.contains("no-such-setting"), "{}", run.stderr);
}
