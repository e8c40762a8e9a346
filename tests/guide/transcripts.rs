//! Runs each `bash-session` block of the manual in a [terminal](crate::terminal) of its own.
//!
//! **The shell gets each command as the page shows it.** So a block can start a server with any
//! settings, use other programs, and look at files.
//!
//! | line | meaning |
//! |---|---|
//! | `$ COMMAND` | must print the [quoted](crate::quotation) lines below it and no others, and succeed |
//! | `$ COMMAND <<END` | the same, with the lines up to `END` as its input |
//! | `$ COMMAND &` | a background job. The block continues once its output contains the lines below. |
//! | `$ echo $?` | The next line is the exit code of the command above. |
//!
//! `&` and `<<END` must end their line. Only the [`OBSERVERS`] are repeated if their output differs.

use crate::page::Page;
use crate::terminal::Terminal;
use crate::{HARNESS, quotation};
use quorate_support::{TIMEOUT, try_wait_for, wait_until};
use std::fs::File;
use std::time::Duration;

/// The commands that only look at a server. They are repeated until it has reached the shown state.
const OBSERVERS: [&str; 6] = ["cat ", "curl ", "grep ", "ls ", "quorate status ", "redis-cli INFO"];

/// A command, with the result that the page shows.
struct Step<'a> {
    command: String,
    shown: Vec<&'a str>,
    code: i32,
}

fn steps<'a>(block: &[&'a str]) -> Result<Vec<Step<'a>>, String> {
    const NO_COMMAND: &str = "a block must begin with a command";

    let mut steps: Vec<Step<'a>> = Vec::new();
    let mut lines = block.iter().copied();
    while let Some(line) = lines.next() {
        match line.strip_prefix("$ ") {
            None => steps.last_mut().ok_or(NO_COMMAND)?.shown.push(line),
            Some("echo $?") => {
                let code = lines.next().and_then(|line| line.parse::<i32>().ok());
                steps.last_mut().ok_or(NO_COMMAND)?.code = code.ok_or("expected an exit code")?;
            }
            Some(first_line) if first_line.contains(" & ") => {
                return Err(format!("{first_line}: expected & at the end of the line"));
            }
            Some(first_line) => {
                let mut command = first_line.to_owned();
                while first_line.ends_with("<<END") && !command.ends_with("\nEND") {
                    command.push('\n');
                    command.push_str(lines.next().ok_or("expected a line END")?);
                }
                steps.push(Step { command, shown: Vec::new(), code: 0 });
            }
        }
    }
    Ok(steps)
}

impl Step<'_> {
    /// Checks the step. A job or an observer may take up to `patience` to show the quoted lines.
    fn check(&self, terminal: &mut Terminal, patience: Duration) -> Result<(), String> {
        if self.command.ends_with(" &") {
            return self.start_job(terminal, patience);
        }
        if OBSERVERS.iter().any(|observer| self.command.starts_with(observer)) {
            return try_wait_for(patience, || self.run_once(terminal));
        }
        self.run_once(terminal)
    }

    fn start_job(&self, terminal: &mut Terminal, patience: Duration) -> Result<(), String> {
        if self.shown.iter().all(|line| ["", "..."].contains(&line.trim())) {
            return Err("the page shows no line that says when the job is ready".into());
        }

        let job = terminal.enter(&self.command)?;
        let excerpt = [&["..."], &self.shown[..], &["..."]].concat();
        try_wait_for(patience, || quotation::compare_whole(&excerpt, &job.output()))
    }

    fn run_once(&self, terminal: &mut Terminal) -> Result<(), String> {
        let entered = terminal.enter(&self.command)?;
        quotation::compare_whole(&self.shown, &entered.output())?;
        if entered.code != self.code {
            return Err(format!("the page implies exit code {}, not {}", self.code, entered.code));
        }
        Ok(())
    }
}

fn check_block(name: &str, block: &[&str], patience: Duration) -> Result<(), String> {
    let mut terminal = Terminal::open(HARNESS.directory(name));
    for step in steps(block)? {
        step.check(&mut terminal, patience).map_err(|why| format!("{}: {why}", step.command))?;
    }
    Ok(())
}

#[test]
#[ignore = "needs namespaces and other programs; run cargo xtask test transcripts"]
fn a_shell_prints_what_the_pages_show() {
    let mut count = 0;
    let mut complaints = Vec::new();
    for page in Page::all() {
        let blocks = page.blocks().into_iter().filter(|block| block.language == "bash-session");
        for (number, block) in (1..).zip(blocks) {
            let name = format!("{} {number}", page.name);
            if let Err(why) = check_block(&name, &block.lines, TIMEOUT) {
                complaints.push(format!("{name}: {why}"));
            }
            count += 1;
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n\n"));
    assert!(count >= 48, "only {count} blocks were found");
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
        ("$ sort <<END\na", "expected a line END"),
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
