//! Runs each `bash-session` block of the manual in a [terminal](crate::terminal) of its own.
//!
//! **The shell gets each command as the page shows it.** So a block can start a server with any
//! settings, use other programs, and look at files.
//!
//! Each [step](crate::step) must print the quoted lines and no others, and succeed unless the page
//! states its exit code. Only the [`OBSERVERS`] are repeated if their output differs.
//!
//! A line that ends with `&` starts a background job. The block continues once the job's output
//! contains the quoted lines.

use crate::page::Page;
use crate::step::{Step, steps};
use crate::terminal::Terminal;
use crate::{HARNESS, quotation};
use quorate_support::{TIMEOUT, try_wait_for, wait_until};
use std::fs::File;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

/// The commands that only look at a server. They are repeated until it has reached the shown state.
const OBSERVERS: [&str; 6] = ["cat ", "curl ", "grep ", "ls ", "quorate status ", "redis-cli INFO"];

/// The number of blocks that run at once. They share no port and no file, and mostly wait.
const AT_ONCE: usize = 2;

/// Checks a step. A job or an observer may take up to `patience` to show the quoted lines.
pub(crate) fn check_step(
    step: &Step<'_>,
    terminal: &mut Terminal,
    patience: Duration,
) -> Result<(), String> {
    if step.command.lines().next().is_some_and(|line| line.contains(" & ")) {
        return Err("expected & at the end of the line".into());
    }
    if step.command.ends_with(" &") {
        return start_job(step, terminal, patience);
    }
    if OBSERVERS.iter().any(|observer| step.command.starts_with(observer)) {
        return try_wait_for(patience, || run_once(step, terminal));
    }
    run_once(step, terminal)
}

fn start_job(step: &Step<'_>, terminal: &mut Terminal, patience: Duration) -> Result<(), String> {
    if quotation::is_empty(&step.shown) {
        return Err("the page shows no line that says when the job is ready".into());
    }

    let job = terminal.enter(&step.command)?;
    try_wait_for(patience, || quotation::compare_part(&step.shown, &job.output()))
}

fn run_once(step: &Step<'_>, terminal: &mut Terminal) -> Result<(), String> {
    let entered = terminal.enter(&step.command)?;
    quotation::compare_whole(&step.shown, &entered.output())?;

    let code = step.code.unwrap_or(0);
    if entered.code != code {
        return Err(format!("the page implies exit code {code}, not {}", entered.code));
    }
    Ok(())
}

fn check_block(name: &str, block: &[&str], patience: Duration) -> Result<(), String> {
    let mut terminal = Terminal::open(HARNESS.directory(name));
    for step in steps(block)? {
        check_step(&step, &mut terminal, patience)
            .map_err(|why| format!("{}: {why}", step.command))?;
    }
    Ok(())
}

#[test]
#[ignore = "needs namespaces and other programs; run cargo xtask test transcripts"]
fn a_shell_prints_what_the_pages_show() {
    let pages = Page::all();
    let mut sessions = Vec::new();
    for page in &pages {
        let blocks = page.blocks().into_iter().filter(|block| block.language == "bash-session");
        for (number, block) in (1..).zip(blocks) {
            sessions.push((format!("{} {number}", page.name), block));
        }
    }
    assert!(sessions.len() >= 47, "only {} blocks were found", sessions.len());

    let queue = Mutex::new(sessions.iter());
    let next_session = || queue.lock().unwrap().next();
    let complaints = Mutex::new(Vec::new());
    thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                while let Some((name, block)) = next_session() {
                    if let Err(why) = check_block(name, &block.lines, TIMEOUT) {
                        complaints.lock().unwrap().push(format!("{name}: {why}"));
                    }
                }
            });
        }
    });

    let complaints = complaints.into_inner().unwrap();
    assert!(complaints.is_empty(), "{}", complaints.join("\n\n"));
}

#[test]
#[ignore = "needs namespaces; run cargo xtask test transcripts"]
fn other_output_and_exit_codes_are_found() {
    let check = |block: &str, patience: Duration| {
        check_block("wrong transcripts", &Vec::from_iter(block.lines()), patience)
    };
    for right in [
        "$ a=1\n$ echo $a\n1",
        "$ false\n$ echo $?\n1",
        "$ sort <<END\nb\na\nEND\na\nb",
        "$ seq 3 &\n2",
    ] {
        assert_eq!(check(right, TIMEOUT), Ok(()));
    }

    for (wrong, reason) in [
        ("$ echo 1\n2", "the output lacks"),
        ("$ echo a warning >&2", "the output lacks"),
        ("$ ls\nmissing", "the output lacks"),
        ("$ seq 3 &\n4", "the output lacks"),
        ("$ seq 3 &\n...", "when the job is ready"),
        ("$ seq 3 & # a job", "at the end of the line"),
        ("$ false", "exit code 0, not 1"),
        ("$ true\n$ echo $?\n1", "exit code 1, not 0"),
        ("$ exit", "the shell has ended"),
    ] {
        let complaint = check(wrong, Duration::ZERO).expect_err(wrong);
        assert!(complaint.contains(reason), "{complaint}");
    }
}

#[test]
#[ignore = "needs namespaces; run cargo xtask test transcripts"]
fn jobs_end_with_their_terminal() {
    let directory = HARNESS.directory("jobs");
    let lock = File::create(directory.join("lock")).expect("a writable folder");
    let mut terminal = Terminal::open(directory);

    let job = terminal.enter("flock ../lock -c 'echo locked; sleep 60' &").expect("a prompt");
    wait_until("the job has the lock", || job.output() == "locked\n");
    assert!(lock.try_lock().is_err());

    drop(terminal);
    wait_until("the job has ended", || lock.try_lock().is_ok());
}
