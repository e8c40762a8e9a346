//! Runs the command and compares its output with a golden file.

mod golden;
pub(crate) mod next_commands;

use quorate_support::is_progress;
use serde_json::Value;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The folder for the files of all tests. Its space exposes paths that are split or not quoted.
pub(crate) const SCRATCH: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/command line");

/// Several runs of the command in a new directory. Their output is one golden file.
pub(crate) struct Session {
    name: &'static str,
    pub(crate) directory: PathBuf,
    text: String,
}

/// The result of one run.
pub(crate) struct Run {
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

/// Returns the command without arguments.
pub(crate) fn quorate() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    // With this variable, the hints of a release build would begin with `cargo run`.
    command.env_remove("CARGO_PKG_NAME");
    // `quorate ci` must not report to the job that runs the tests.
    command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
    command
}

impl Run {
    pub(crate) fn of(output: &Output) -> Run {
        let stderr = String::from_utf8_lossy(&output.stderr);
        let stderr = stderr.lines().filter(|line| !is_progress(line));
        Run {
            code: output.status.code(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: stderr.map(|line| format!("{line}\n")).collect(),
        }
    }

    /// Checks that the command failed with one line of the usual form.
    pub(crate) fn must_fail(&self, code: i32) {
        assert_eq!(self.code, Some(code), "{}", self.stderr);
        assert_eq!(self.stdout, "");
        assert_eq!(self.stderr.lines().count(), 1, "{}", self.stderr);
        assert!(self.stderr.starts_with("quorate: "), "{}", self.stderr);
    }
}

impl Session {
    pub(crate) fn new(name: &'static str) -> Session {
        let directory = Path::new(SCRATCH).join(name);
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).expect("the directory for tests can be written");
        Session { name, directory, text: String::new() }
    }

    /// Writes a file for the runs that follow.
    pub(crate) fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        fs::write(self.directory.join(file), content).expect("the directory can be written");
    }

    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.directory.join(file)).expect("the command wrote this file")
    }

    /// Runs the command with the words of a line.
    pub(crate) fn run(&mut self, line: &str) -> Run {
        self.run_with(&line.split_whitespace().collect::<Vec<&str>>())
    }

    pub(crate) fn run_with<A: AsRef<OsStr>>(&mut self, arguments: &[A]) -> Run {
        let output = quorate()
            .args(arguments)
            .current_dir(&self.directory)
            .output()
            .expect("the command was built");
        let run = Run::of(&output);
        next_commands::must_be_accepted(&run.stdout, &self.directory);
        let words = arguments.iter().map(|word| word.as_ref().to_string_lossy());
        let line: Vec<String> = words.map(|word| format!(" {word}")).collect();
        self.text += &format!("$ quorate{}\n{}", line.concat(), without_times(&run.stdout));
        self.text += &run.stderr.lines().map(|line| format!("! {line}\n")).collect::<String>();
        self.text += &format!("exit code {}\n\n", run.code.unwrap_or(-1));
        run
    }

    /// Runs a line under a limit of the shell, such as `-d 65536`. It is no part of the golden file.
    pub(crate) fn run_under(&self, limit: &str, line: &str) -> Run {
        let script = format!("ulimit -c 0 && ulimit {limit} && exec \"$0\" {line}");
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).arg(quorate().get_program()).current_dir(&self.directory);
        Run::of(&shell.env_remove("GLIBC_TUNABLES").output().expect("the system has a shell"))
    }

    /// Runs invalid command lines. Each must be rejected with a suggestion that can be pasted.
    pub(crate) fn must_refuse(&mut self, lines: &[&str]) {
        for line in lines {
            let run = self.run(line);
            run.must_fail(64);
            let suggested = run.stderr.trim_end().rsplit_once("; try quorate ").map(|(_, it)| it);
            let suggested = suggested.unwrap_or_else(|| panic!("{line}: {}", run.stderr));
            // The parser validates all arguments before it prints the help.
            let help = if suggested.starts_with("help") { "" } else { " --help" };
            let directory = self.directory.clone();
            let mut other = Session { name: "suggested", directory, text: String::new() };
            let explained = other.run(&format!("{suggested}{help}"));
            assert_eq!(explained.code, Some(0), "{line}: {suggested}: {}", explained.stderr);
        }
    }

    /// Runs a line that finds a violation, and then the suggested command, which must reproduce it.
    /// Returns that command.
    pub(crate) fn must_find_again(&mut self, line: &str) -> String {
        let mut json = |line: &str| -> Value {
            let run = self.run(line);
            serde_json::from_str(&run.stdout).expect("one JSON object")
        };
        let first = json(&format!("{line} --format json"));
        let again = first["violation"]["again"].as_str().expect("a command").to_owned();
        let second =
            json(again.strip_prefix("quorate ").expect("the command begins with its name"));
        assert_eq!(second["violation"], first["violation"]);
        assert_eq!(second["verdict"], "violated");
        again
    }

    /// Compares the output with the golden file.
    pub(crate) fn end(self) {
        golden::compare(self.name, &self.text);
    }
}

/// Removes times and rates, which differ between runs.
fn without_times(text: &str) -> String {
    let line = |line: &str| match line.starts_with("  took ") {
        true => "  took       (time, rate, memory)\n".to_owned(),
        false => format!("{line}\n"),
    };
    text.lines().map(line).collect()
}
