//! Runs the command as on macOS: a private mount namespace hides `/proc`.

use crate::session::{Run, Session, quorate};
use quorate_support::piped;
use serde_json::Value;
use std::process::Command;

/// Returns a command that runs a script without `/proc`. `$0` is the next argument.
fn without_proc(script: &str) -> Command {
    let mut unshare = piped("unshare".as_ref());
    unshare.args(["--user", "--map-root-user", "--mount", "sh", "-c"]);
    unshare.arg(format!("mount -t tmpfs none /proc || exit\n{script}"));
    unshare
}

/// Runs a script in which `$0` is the command. Programs in the session's directory take precedence.
fn run(session: &Session, script: &str) -> Run {
    // The final `exit` makes the shell fork, so the command does not inherit this test's peak.
    let mut unshare = without_proc(&format!("PATH=$PWD:$PATH\n{script}\nexit $?"));
    unshare.arg(quorate().get_program()).current_dir(&session.directory);
    Run::of(&unshare.output().expect("the system has unshare"))
}

#[test]
#[ignore = "needs user namespaces"]
fn searches_stop_at_their_memory_limit() {
    let session = Session::new("without_proc_limit");
    // A search on disk reads the program, which Linux finds only through `/proc`.
    for search in ["dfs", "bfs", "covering"] {
        let options =
            format!("--search {search} --threads 1 --memory-limit 1M --state-limit 5000000");
        let run = run(&session, &format!("\"$0\" check standard {options}"));
        let verdict = "INCOMPLETE: stopped by the memory limit of 1 MiB";
        assert!(run.stdout.starts_with(verdict), "{search}: {}{}", run.stdout, run.stderr);
        assert!(!run.stderr.contains("warning"), "{search}: {}", run.stderr);
        assert_eq!(run.code, Some(2));
    }
}

#[test]
#[ignore = "needs user namespaces"]
fn memory_is_reported_and_a_missing_default_limit_is_a_warning() {
    let session = Session::new("without_proc_report");
    let run = run(&session, "\"$0\" check pair --format json");
    assert_eq!(run.code, Some(0), "{}", run.stderr);
    let warnings = run.stderr.matches("warning: searches have no memory limit").count();
    assert!(warnings == 1 && run.stderr.contains("--memory-limit"), "{}", run.stderr);
    let report: Value = serde_json::from_str(&run.stdout).expect("one JSON object");
    for name in ["memory_bytes", "peak_memory_bytes"] {
        let is_plausible = |bytes| (1_u64 << 20..1 << 30).contains(&bytes);
        assert!(report[name].as_u64().is_some_and(is_plausible), "{name}: {report}");
    }
}

#[test]
#[ignore = "needs user namespaces"]
fn the_default_limit_comes_from_sysctl() {
    let session = Session::new("without_proc_default");
    // A Mac with 5 MiB. The limit is 90 % of one half.
    session.write("sysctl", "#!/bin/sh\n[ \"$*\" = '-n hw.memsize' ] && echo 5242880\n");
    // The test's own handle of that file may live on in a child, and a busy file cannot be run.
    let install = "mv sysctl text && cp text sysctl && chmod +x sysctl";
    let run = run(
        &session,
        &format!("{install}; \"$0\" check standard --search dfs --state-limit 5000000"),
    );
    let verdict = "INCOMPLETE: stopped by the memory limit of 2 MiB";
    assert!(run.stdout.starts_with(verdict), "{}{}", run.stdout, run.stderr);
    assert!(!run.stderr.contains("warning"), "{}", run.stderr);
}

#[test]
#[ignore = "needs user namespaces"]
fn freed_memory_does_not_count_against_the_limit() {
    let session = Session::new("without_proc_freed");
    // The peak is always above the limit, and this `ps` reports the current memory.
    for (kibibytes, verdict) in [(100, "EXHAUSTED"), (2000, "INCOMPLETE: stopped by the memory")] {
        session.write("text", format!("#!/bin/sh\necho ' {kibibytes}'\n"));
        let check = "\"$0\" check pair --search dfs --threads 1 --memory-limit 1M";
        let run = run(&session, &format!("cp text ps && chmod +x ps; {check}"));
        assert!(run.stdout.starts_with(verdict), "{kibibytes}: {}{}", run.stdout, run.stderr);
    }
}

#[test]
#[ignore = "needs user namespaces"]
fn only_nohup_protects_a_search_from_hangups() {
    let session = Session::new("without_proc_nohup");
    // This test may itself run under nohup.
    let plain = "env --default-signal=HUP";
    // If a hangup counted under nohup, the next signal would end the process without a report.
    for (launcher, signals) in [("nohup", "HUP HUP HUP TERM"), (plain, "HUP")] {
        let script = format!(
            "rm -f notes
             {launcher} \"$0\" check standard --plain --threads 1 --state-limit 5000000 2>notes &
             until grep -qs ^checking notes; do kill -0 $! || exit; sleep 0.01; done
             for signal in {signals}; do sleep 0.1; kill -$signal $! || exit 1; done
             wait $!"
        );
        let run = run(&session, &script);
        assert_eq!(run.code, Some(2), "{launcher}: {}", run.stderr);
        let verdict = "INCOMPLETE: stopped by an interrupt";
        assert!(run.stdout.starts_with(verdict), "{launcher}: {}{}", run.stdout, run.stderr);
    }
}

#[cfg(feature = "servers")]
#[test]
#[ignore = "needs user namespaces"]
fn a_server_reports_its_memory() {
    use crate::session::SCRATCH;
    use quorate_kv::resp;
    use quorate_server_support::ClusterHarness;
    use quorate_support::Harness;

    let harness = Harness::new(env!("CARGO_BIN_EXE_quorate"), SCRATCH);
    let mut cluster =
        ClusterHarness::new(harness).concurrent().prepare("without_proc_server", 1, &[]);
    cluster.launcher = |program| {
        let mut unshare = without_proc("exec \"$0\" \"$@\"");
        unshare.arg(program);
        unshare
    };
    cluster.start_all();
    let reply = cluster.connect(0).request(&["INFO", "memory"]).expect("a reply");
    let resp::Value::Bulk(text) = reply else { panic!("{reply:?}") };
    let text = String::from_utf8_lossy(&text);
    let used = text.lines().find_map(|line| line.strip_prefix("used_memory:")?.parse::<u64>().ok());
    assert!(used.is_some_and(|bytes| bytes > 1 << 20), "{text}");
    cluster.stop(0);
}
