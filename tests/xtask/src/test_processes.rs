//! Runs each test in a process of its own, which shows how much CPU time it takes.
//!
//! The time includes the servers and commands that the test has started and waited for.

use crate::artifacts::TestProgram;
use crate::commands::{forget_package, output};
use crate::cpu_time;
use crate::jobs::capture;
use crate::tally::{HarnessCounts, Tally};
use std::process::Command;

/// Runs a command line, and then prints two lines: the CPU times of the shell and of its children.
const TIMED: &str = r#""$@"; code=$?; echo; times; exit $code"#;

/// A test of a program.
#[derive(Clone)]
pub(crate) struct Test<'a> {
    pub(crate) program: &'a TestProgram,
    pub(crate) name: String,
    /// Whether the harness skips it, which may depend on the operating system.
    pub(crate) is_ignored: bool,
}

/// A test that has run.
pub(crate) struct Finished<'a> {
    pub(crate) test: Test<'a>,
    pub(crate) tally: Tally,
    pub(crate) cpu_seconds: f64,
    /// The standard output and error of its process.
    pub(crate) output: String,
}

/// Returns the tests of some programs, including the ignored ones.
pub(crate) fn list(programs: &[TestProgram]) -> Result<Vec<Test<'_>>, String> {
    let mut tests = Vec::new();
    for program in programs {
        let list = |more: &[&str]| output(Command::new(&program.path).arg("--list").args(more));
        let (all, ignored) = (list(&[])?, list(&["--ignored"])?);
        for line in all.lines() {
            let Some(name) = line.strip_suffix(": test") else { continue };
            let is_ignored = ignored.lines().any(|other| other == line);
            tests.push(Test { program, name: name.into(), is_ignored });
        }
    }
    Ok(tests)
}

impl<'a> Test<'a> {
    /// Returns the names of the program and of the test.
    pub(crate) fn id(&self) -> (&str, &str) {
        (&self.program.name, &self.name)
    }

    /// Runs the test in the folder and with the environment that cargo would use.
    pub(crate) fn run(self) -> Finished<'a> {
        self.run_with(&[])
    }

    /// Runs the test with further environment variables.
    pub(crate) fn run_with(self, environment: &[(&str, &str)]) -> Finished<'a> {
        let TestProgram { name: program, path, folder } = self.program;
        let mut command = Command::new("sh");
        command.args(["-c", TIMED, "sh"]).arg(path).args(["--exact", &self.name]);
        forget_package(&mut command);
        command.env("CARGO_MANIFEST_DIR", folder).current_dir(folder);
        command.envs(environment.iter().copied());
        let name = format!("tests: {program} {}", self.name);
        let (succeeded, text) = capture(&name, command);
        let (output, cpu_seconds) = cpu_time::split_off(&text).unwrap_or((&text, 0.0));
        let mut counts = HarnessCounts::default();
        output.lines().for_each(|line| counts.read(line));
        // A test that ends its process early has not passed, whatever the exit code is.
        let has_ended = output.contains("\ntest result: ");
        Finished {
            test: self,
            tally: counts.finish(&name, succeeded && has_ended),
            cpu_seconds,
            output: output.into(),
        }
    }
}

impl Finished<'_> {
    /// Returns the name and the output of a test that has failed.
    pub(crate) fn shown(&self) -> String {
        format!("test {} ... FAILED\n{}\n", self.test.name, self.output)
    }
}

#[cfg(test)]
mod tests {
    use super::{Command, TIMED, Test, TestProgram, capture, cpu_time, list};

    #[test]
    fn the_shell_keeps_the_output_and_the_failure_of_a_command() {
        let mut command = Command::new("sh");
        command.args(["-c", TIMED, "sh", "sh", "-c", "printf 'a b'; exit 3"]);
        let (succeeded, text) = capture("example", command);
        assert_eq!((succeeded, cpu_time::split_off(&text).unwrap().0), (false, "a b"));
    }

    #[test]
    #[ignore = "an example for the next test"]
    fn ignored_example() {}

    #[test]
    fn ignored_tests_are_listed_as_such() {
        let path = std::env::current_exe().unwrap();
        let programs = [TestProgram { name: "xtask".into(), path, folder: ".".into() }];
        let tests = list(&programs).unwrap();
        let find = |name| tests.iter().find(|test| test.name.ends_with(name)).unwrap();
        assert!(find("::ignored_example").is_ignored);
        assert!(!find("::ignored_tests_are_listed_as_such").is_ignored);
    }

    #[test]
    fn only_a_test_that_has_run_passes() {
        let (path, folder) = (std::env::current_exe().unwrap(), std::env::current_dir().unwrap());
        let programs = [TestProgram { name: "xtask".into(), path, folder }];
        let name = "cpu_time::the_times_of_the_children_are_added";
        let listed = list(&programs).unwrap().into_iter().find(|test| test.name == name).unwrap();
        let unknown =
            Test { program: &programs[0], name: "no_such_test".into(), is_ignored: false };
        let silent = TestProgram { name: "true".into(), path: "true".into(), folder: ".".into() };
        let counts =
            [listed, unknown, Test { program: &silent, name: name.into(), is_ignored: false }]
                .map(|test| test.run().tally)
                .map(|tally| (tally.passed, tally.failed));
        assert_eq!(counts, [(1, 0), (0, 1), (0, 1)]);
    }
}
