use crate::session::{Run, Session, quorate};
use quorate_support::{Signal, signal};
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Checks that a search was stopped and has reported its results so far.
fn must_be_incomplete(run: &Run, stopped_by: &str) {
    assert_eq!(run.code, Some(2), "{}", run.stderr);
    let verdict = format!("INCOMPLETE: stopped by {stopped_by}; no violation in ");
    assert!(run.stdout.starts_with(&verdict), "{}", run.stdout);
    for line in ["\n  states     ", "\n  actions    ", "\n  next       quorate check elections"] {
        assert!(run.stdout.contains(line), "{}", run.stdout);
    }
    assert!(!run.stdout.contains("EXHAUSTED"));
}

/// The number of states after which a search ends if it ignores a signal.
const STATE_LIMIT: u64 = 2_000_000;

/// Starts a long search with a command that runs `quorate`, and waits until it has begun.
fn start_search(command: &mut Command, options: &[&str]) -> Child {
    command.args(["check", "elections", "--plain", "--state-limit", &STATE_LIMIT.to_string()]);
    command.args(options);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut child = child.expect("the command was built");
    let stderr = child.stderr.as_mut().expect("the output is piped");
    let mut line = String::new();
    BufReader::with_capacity(1, stderr).read_line(&mut line).expect("the output is UTF-8");
    assert!(line.starts_with("checking elections"), "{line}");
    child
}

/// Interrupts a search, which must report its results before it reaches [`STATE_LIMIT`].
fn must_stop_at_an_interrupt(child: Child) {
    signal(Signal::INT, child.id());
    let run = Run::of(&child.wait_with_output().expect("the process ends"));
    must_be_incomplete(&run, "an interrupt");

    let states = run.stdout.split(' ').find_map(|word| word.replace(',', "").parse::<u64>().ok());
    assert!(states.expect("a count in the verdict") < STATE_LIMIT, "{}", run.stdout);
}

#[test]
fn limits_end_a_search_as_incomplete() {
    let mut session = Session::new("stops");
    let limit = "check elections --plain --state-limit 1000";
    must_be_incomplete(&session.run(limit), "the limit of 1000 distinct states");
    let limit = "check elections --plain --search dfs --time-limit 0.2s";
    must_be_incomplete(&session.run(limit), "the time limit of 0.2 s");
    let limit = "check elections --plain --search dfs --memory-limit 1M";
    must_be_incomplete(&session.run(limit), "the memory limit of 1 MiB");
}

#[test]
fn interrupts_end_a_search_as_incomplete() {
    let child = start_search(&mut quorate(), &[]);
    sleep(Duration::from_millis(200));
    must_stop_at_an_interrupt(child);
}

#[test]
fn interrupts_end_a_search_by_stateright_as_incomplete() {
    must_stop_at_an_interrupt(start_search(&mut quorate(), &["--search", "stateright"]));
}

/// A search re-executes itself with huge pages, unless the user has set the variable.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
fn searches_request_huge_pages_unless_the_variable_is_set() {
    let policy = std::fs::read_to_string("/sys/kernel/mm/transparent_hugepage/enabled");
    let is_on_request = policy.is_ok_and(|policy| policy.contains("[madvise]"));
    for (value, expected) in [(None, is_on_request), (Some(""), false)] {
        let mut command = quorate();
        command.env_remove("GLIBC_TUNABLES");
        command.envs(value.map(|value| ("GLIBC_TUNABLES", value)));
        let mut child = start_search(&mut command, &[]);
        let environment = std::fs::read(format!("/proc/{}/environ", child.id()));
        let has_huge_pages = environment
            .expect("the process is running")
            .split(|byte| *byte == 0)
            .any(|variable| variable == b"GLIBC_TUNABLES=glibc.malloc.hugetlb=1");
        child.kill().expect("the process is running");
        child.wait().expect("the process was killed");
        assert_eq!(has_huge_pages, expected && cfg!(target_env = "gnu"), "{value:?}");
    }
}

#[test]
fn a_search_under_nohup_survives_hangups() {
    // The shell stands in for `nohup`, which on macOS can fail without a console, as in tmux.
    let mut command = Command::new("sh");
    command.args(["-c", "trap '' HUP && exec \"$0\" \"$@\""]);
    let mut child = start_search(command.arg(quorate().get_program()).stdin(Stdio::null()), &[]);
    for _ in 0..5 {
        signal(Signal::HUP, child.id());
        sleep(Duration::from_millis(50));
    }
    assert_eq!(child.try_wait().expect("a child"), None);

    // If a hangup had counted as the first signal, this one would end the process without a report.
    must_stop_at_an_interrupt(child);
}

/// A server re-executes itself, so that all threads share freed memory. It does so only once, even
/// if glibc removes the variable, and not if the executable is the loader.
#[cfg(feature = "servers")]
#[test]
#[cfg_attr(not(all(target_os = "linux", target_env = "gnu")), ignore = "needs glibc")]
fn servers_share_memory_between_threads() {
    let directory = Session::new("shared_memory").directory;
    // Returns the relevant variables of a server that has started.
    let start = |mut command: Command| {
        command.args(["serve", "--id=1", "--cluster=alone", "--init-if-empty", "--data=data"]);
        command.args(["--peer-listen=127.0.0.1:0", "--client-listen=127.0.0.1:0"]);
        command.arg("--segment-bytes=64K").env_remove("GLIBC_TUNABLES").current_dir(&directory);
        let mut server =
            quorate_support::Process(command.stderr(Stdio::piped()).spawn().expect("built"));
        let mut lines =
            BufReader::new(server.0.stderr.take().expect("the output is piped")).lines();
        assert!(lines.any(|line| line.is_ok_and(|line| line.contains("serves clients"))));
        let variables = std::fs::read(format!("/proc/{}/environ", server.id())).expect("it runs");
        // Some versions of glibc replace the colons by zeros.
        let has = |expected: &str| {
            variables.split(|byte| b"\0:".contains(byte)).any(|v| v == expected.as_bytes())
        };
        let tunables = [
            "GLIBC_TUNABLES=glibc.malloc.arena_max=1",
            "glibc.malloc.tcache_count=512",
            "glibc.malloc.tcache_max=256",
        ];
        (tunables.map(has), has("QUORATE_SECOND_START=1"))
    };
    assert_eq!(start(quorate()), ([true; 3], true));
    let mut second = quorate();
    second.env("QUORATE_SECOND_START", "1");
    assert_eq!(start(second), ([false; 3], true));
    let maps = std::fs::read_to_string("/proc/self/maps").expect("this is Linux");
    let loader = maps.split_whitespace().find(|path| path.contains("/ld-"));
    let mut loaded = Command::new(loader.expect("a dynamic loader"));
    loaded.arg(quorate().get_program());
    assert_eq!(start(loaded), ([false; 3], false));
}

#[test]
fn closed_output_is_no_error() {
    for (arguments, code) in [("list", 0), ("check pair --format json", 0), ("check smok", 64)] {
        let mut child = quorate()
            .args(arguments.split_whitespace())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the command was built");
        drop(child.stdout.take());
        let run = Run::of(&child.wait_with_output().expect("the process ends"));
        assert_eq!(run.code, Some(code), "{arguments}");
        assert_eq!(run.stderr.is_empty(), code == 0, "{arguments}: {}", run.stderr);
    }
}

#[test]
fn a_full_disk_does_not_lose_the_counterexample() {
    let no_room = "-f 0 && trap '' XFSZ";
    let line = "check small --elections 2 --wipes 1 --save run.txt";
    let run = Session::new("unsaved").run_under(no_room, line);
    assert!(run.stdout.starts_with("VIOLATED "), "{}", run.stdout);
    assert!(run.stderr.contains("run.txt: File too large"), "{}", run.stderr);
    assert_eq!(run.code, Some(73));
}

#[test]
fn a_killed_search_goes_on_with_its_checkpoint() {
    let mut session = Session::new("checkpoint");
    let search = "check reads --checkpoint kept";
    let mut child = quorate()
        .args(search.split(' '))
        .current_dir(&session.directory)
        .stderr(Stdio::null())
        .spawn()
        .expect("the command was built");
    let begun = Instant::now();
    while !session.directory.join("kept/pending").exists() {
        assert!(begun.elapsed() < Duration::from_secs(60), "timed out waiting for a checkpoint");
        sleep(Duration::from_millis(5));
    }
    // The search must not end while the second one starts.
    signal(Signal::STOP, child.id());
    let in_use = session.run(search);
    child.kill().expect("the process is running");
    child.wait().expect("the process was killed");
    in_use.must_fail(73);
    assert!(in_use.stderr.contains("another search uses this folder"), "{}", in_use.stderr);
    let other = session.run("check reads --max-log 3 --checkpoint kept");
    other.must_fail(73);
    assert!(other.stderr.contains("checkpoint of another search"), "{}", other.stderr);
    let rest = session.run(search);
    assert_eq!(rest.code, Some(0), "{}", rest.stderr);
    assert!(rest.stderr.contains("\nresuming with "), "{}", rest.stderr);
    assert!(rest.stdout.contains("distinct, as expected; "), "{}", rest.stdout);
}
