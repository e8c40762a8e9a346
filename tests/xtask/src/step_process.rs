//! Runs a step in a process of its own, which gives it its own priority and CPU time.
//!
//! The process writes its results to a report file, and a shell appends the CPU time. **A step
//! without a complete report has failed.**

use crate::cpu_time;
use crate::lanes::Priority;
use crate::tally::{NotRun, Tally};
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::{fs, io};

/// Runs a command line, and appends its times to the file `$0`.
const TIMED: &str = r#""$@" && times >> "$0""#;

/// Lowers the priority of a command line. With 19, the check of a mutation could reach its time
/// limit.
const NICE: [&str; 3] = ["nice", "-n", "10"];

/// What the process of a step has reported.
#[derive(Debug)]
pub(crate) struct Report {
    pub(crate) tally: Tally,
    pub(crate) cpu_seconds: f64,
}

/// Runs a command line that calls [`write_report`] with this file.
pub(crate) fn run(words: &[&OsStr], priority: Priority, file: &Path) -> io::Result<Report> {
    if let Some(folder) = file.parent() {
        fs::create_dir_all(folder)?;
    }
    // An interrupted run may have left a report.
    fs::write(file, "")?;

    let mut shell = Command::new("sh");
    shell.args(["-c", TIMED]).arg(file);
    // No `quorate ci` that a step starts, however indirectly, may report to the job on GitHub.
    shell.env_remove("GITHUB_STEP_SUMMARY");
    if priority == Priority::Low {
        shell.args(NICE);
    }
    let mut child = shell.args(words).stdin(Stdio::piped()).spawn()?;
    // `wait` would close the pipe that `exit_with_parent` watches.
    let _open_pipe = child.stdin.take();
    let status = child.wait()?;

    let text = fs::read_to_string(file)?;
    fs::remove_file(file)?;
    parse_report(&text)
        .ok_or_else(|| io::Error::other(format!("its process ended without a result ({status})")))
}

/// Ends the process of a step when the process that has started it is killed. Otherwise the step
/// would start further commands, beside those of the next run.
pub(crate) fn exit_with_parent() {
    std::thread::spawn(|| {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        std::process::exit(1);
    });
}

/// Hands the results of a step to the process that has started it.
pub(crate) fn write_report(tally: &Tally, file: &Path) -> io::Result<()> {
    let Tally { passed, failed, not_run, failures, too_long } = tally;
    let not_run = not_run
        .iter()
        .map(|NotRun { name, why, how }| json!({ "name": name, "why": why, "how": how }));
    let report = json!({
        "passed": passed,
        "failed": failed,
        "not_run": Vec::from_iter(not_run),
        "failures": failures,
        "too_long": too_long,
    });
    fs::write(file, format!("{report}\n"))
}

fn parse_report(text: &str) -> Option<Report> {
    let (json, cpu_seconds) = cpu_time::split_off(text)?;
    let report: Value = serde_json::from_str(json).ok()?;
    let tally = Tally {
        passed: report["passed"].as_u64()?,
        failed: report["failed"].as_u64()?,
        not_run: list(&report["not_run"], not_run)?,
        failures: list(&report["failures"], string)?,
        too_long: list(&report["too_long"], string)?,
    };
    Some(Report { tally, cpu_seconds })
}

fn list<T>(value: &Value, element: fn(&Value) -> Option<T>) -> Option<Vec<T>> {
    value.as_array()?.iter().map(element).collect()
}

fn string(value: &Value) -> Option<String> {
    value.as_str().map(String::from)
}

fn not_run(value: &Value) -> Option<NotRun> {
    Some(NotRun {
        name: string(&value["name"])?,
        why: string(&value["why"])?,
        how: string(&value["how"])?,
    })
}

#[cfg(test)]
mod tests {
    use super::{NotRun, OsStr, Priority, Report, Tally, fs, io, run, write_report};

    /// Hands over the prepared results.
    const REPORT: &str = r#"cp "$0/prepared" "$0/report""#;

    fn results() -> Tally {
        Tally {
            passed: 3,
            failed: 1,
            not_run: vec![NotRun { name: "a".into(), why: "b".into(), how: "c".into() }],
            failures: vec!["two\n\"lines\"".into()],
            too_long: vec!["d".into()],
        }
    }

    /// Runs a script in place of a step. An earlier run has left its report.
    fn run_script(name: &str, script: &str, priority: Priority) -> io::Result<Report> {
        let folder = std::env::temp_dir().join(format!("quorate {name} {}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        write_report(&results(), &folder.join("prepared")).unwrap();
        write_report(&results(), &folder.join("report")).unwrap();

        let words = [OsStr::new("sh"), OsStr::new("-c"), OsStr::new(script), folder.as_os_str()];
        let report = run(&words, priority, &folder.join("report"));
        fs::remove_dir_all(&folder).unwrap();
        report
    }

    #[test]
    fn the_report_has_all_results_and_the_time_of_descendants() {
        let compute_for_a_second = "(ulimit -c 0; ulimit -t 1; while :; do :; done)";
        let script = format!("{compute_for_a_second}; {REPORT}");
        let report = run_script("whole step", &script, Priority::Normal).unwrap();
        assert_eq!(report.tally, results());
        assert!(report.cpu_seconds > 0.0);
    }

    #[test]
    fn a_step_without_a_complete_report_fails() {
        for script in ["true", "kill -9 $$", &format!("{REPORT}; false")] {
            let error = run_script("broken step", script, Priority::Normal).expect_err(script);
            assert!(error.to_string().contains("without a result"), "{error}");
        }
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs a nice that prints the niceness")]
    fn only_a_low_priority_changes_the_niceness() {
        let own = crate::commands::output(&mut super::Command::new("nice")).unwrap();
        let own: i32 = own.trim().parse().unwrap();
        for (priority, expected) in [(Priority::Normal, own), (Priority::Low, 19.min(own + 10))] {
            let script = format!("[ $(nice) = {expected} ] && {REPORT}");
            assert!(run_script("nice step", &script, priority).is_ok(), "{priority:?}");
        }
    }
}
