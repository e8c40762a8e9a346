//! Runs commands side by side, so that some compute while others wait.
//!
//! The output of a command appears when it ends: all of it after a failure, and otherwise its verdict.

use crate::commands::{forget_package, run_command, shown};
use crate::tally::{HarnessCounts, Tally};
use crate::workspace_root;
use std::io::{self, Read};
use std::panic::resume_unwind;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The number of commands that run at once. Each test harness has threads of its own.
pub(crate) const AT_ONCE: usize = 3;

/// The time between two notes that a command has not ended.
const REMINDER: Duration = Duration::from_secs(300);

/// A command with the name under which it is reported.
pub(crate) struct Job {
    pub(crate) name: String,
    pub(crate) command: Command,
}

impl Job {
    /// Creates a job that runs a command line from the root of the workspace.
    pub(crate) fn of_line(step: &str, words: &[&str], environment: &[(&str, &str)]) -> Job {
        let mut command = Command::new(words.first().copied().unwrap_or_default());
        command.args(words.iter().skip(1)).current_dir(workspace_root());
        forget_package(&mut command);
        command.envs(environment.iter().copied());
        Job { name: shown(step, words, environment), command }
    }

    /// Like [`Job::run`], but prints each line at once, so that the log names a test that hangs.
    pub(crate) fn run_alone(mut self) -> Tally {
        run_command(&self.name, &mut self.command)
    }

    /// Runs the command, prints its result, and counts its tests.
    pub(crate) fn run(self) -> Tally {
        let Job { name, command } = self;
        println!("== starts {name}");
        let begun = Instant::now();
        let (succeeded, output) = capture(&name, command);
        let shown = if succeeded { verdicts_and_warnings(&output) } else { output.clone() };
        println!("== {name}\n{shown}== took {:.1} s", begun.elapsed().as_secs_f64());
        let mut counts = HarnessCounts::default();
        output.lines().for_each(|line| counts.read(line));
        counts.finish(&name, succeeded)
    }
}

/// Returns the lines of a passed job that give a verdict or warn, with the lines that continue them.
fn verdicts_and_warnings(output: &str) -> String {
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let mut kept = String::new();
    // The indentation of the last line that was wanted, while deeper lines follow it.
    let mut open: Option<usize> = None;

    for line in output.lines() {
        let first_word = line.trim_start().split([' ', ':']).next().unwrap_or_default();
        let is_verdict = line.starts_with("test result: ")
            || line.starts_with(first_word)
                && first_word.len() > 3
                && first_word.chars().all(|letter| letter.is_ascii_uppercase());
        let is_warning = ["warning", "vacuous", "unchecked", "unjudged"].contains(&first_word);
        // The rows under a verdict have a label, and at least two blanks after it.
        let is_row = line.trim_start().contains("  ") && indentation(line) <= 2;

        if is_verdict || is_warning {
            open = Some(indentation(line));
        } else if is_row || open.is_some_and(|above| indentation(line) <= above) {
            open = None;
        }
        if open.is_some() {
            kept += &format!("{line}\n");
        }
    }
    kept
}

/// Returns whether a command succeeds, and its standard output and error. Says so if the command
/// seems to hang.
pub(crate) fn capture(name: &str, command: Command) -> (bool, String) {
    let (running, has_ended) = mpsc::channel::<()>();
    let captured = std::thread::scope(|scope| {
        scope.spawn(move || {
            while has_ended.recv_timeout(REMINDER) == Err(RecvTimeoutError::Timeout) {
                println!("== still runs {name}");
            }
        });
        let _running = running;
        read_to_end(command)
    });
    captured.unwrap_or_else(|error| (false, format!("{name}: {error}\n")))
}

fn read_to_end(mut command: Command) -> io::Result<(bool, String)> {
    let (mut reader, writer) = io::pipe()?;
    let mut child =
        command.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer).spawn()?;
    // The pipe ends only when the command's copies of the writer are closed, too.
    drop(command);
    let mut output = Vec::new();
    reader.read_to_end(&mut output)?;
    Ok((child.wait()?.success(), String::from_utf8_lossy(&output).into_owned()))
}

/// Runs all jobs. They start in the given order, so the longest should be first.
pub(crate) fn run(jobs: Vec<Job>) -> Tally {
    side_by_side(jobs, AT_ONCE, Job::run).into_iter().sum()
}

/// Does some work for each item, in several threads. Returns the results in any order.
pub(crate) fn side_by_side<T: Send, R: Send>(
    items: Vec<T>,
    threads: usize,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let queue = Mutex::new(items.into_iter());
    let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
    let work = || std::iter::from_fn(next).map(&work).collect::<Vec<R>>();
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        let results = workers.into_iter().map(|worker| worker.join());
        results.flat_map(|result| result.unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

#[test]
fn each_job_runs_and_failures_keep_their_output() {
    let job = |line: &str| Job::of_line("example", &["sh", "-c", line], &[]);
    let harness = "echo 'test result: ok. 3 passed; 0 failed; x'";
    let missing = Job::of_line("example", &["quorate-no-such-program"], &[]);
    let tally = run(vec![job("echo $((6 * 7)) >&2; false"), job(harness), missing, job("true")]);
    assert_eq!((tally.passed, tally.failed), (4, 2));
    assert!(tally.failures.iter().any(|failure| failure.ends_with("\n    42")), "{tally:?}");
}

#[test]
fn a_passed_job_keeps_only_its_verdicts_and_warnings() {
    let lines = [
        (false, "   Compiling quorate v0.1.8"),
        (true, "warning: unused import"),
        (true, " --> src/lib.rs:5:30"),
        (false, "test a::b ... ok"),
        (true, "test result: ok. 1 passed; 0 failed"),
        (true, "EXHAUSTED: every property holds in all states within the bounds, but no"),
        (true, "  leader was elected"),
        (false, "  model      pair: servers 2,"),
        (false, "             terms to 1"),
        (true, "  unjudged   no run had a case for these rules:"),
        (true, "             quota"),
        (false, "  took       3.7 s"),
    ];
    let text = |only_kept: bool| -> String {
        let wanted = lines.iter().filter(|(is_kept, _)| *is_kept || !only_kept);
        wanted.map(|(_, line)| format!("{line}\n")).collect()
    };
    assert_eq!(verdicts_and_warnings(&text(false)), text(true));
}
