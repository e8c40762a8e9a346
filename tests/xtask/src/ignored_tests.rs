//! The tests with `#[ignore]`, which need other programs, namespaces or much time.
//!
//! **A command runs each ignored test.** Steps describe their tests as [`IgnoredTests`], and
//! [`check`] compares these descriptions with the tests that the compiled programs list.

use crate::commands::run_line;
use crate::jobs::Job;
use crate::tally::Tally;
use crate::test_processes::Test;

/// Some ignored tests of one integration test program.
#[derive(Clone, Copy)]
pub(crate) struct IgnoredTests {
    program: &'static str,
    /// The name of a selected test contains one of these texts, unless there are none.
    filters: &'static [&'static str],
    /// The name of a selected test contains no text of these lists.
    skipped: &'static [&'static [&'static str]],
    namespace: Option<Namespace>,
    environment: &'static [(&'static str, &'static str)],
}

/// What tests get from a user namespace in which they are root.
#[derive(Clone, Copy)]
pub(crate) enum Namespace {
    /// A small file system, whose path is in `QUORATE_SMALL_DISK`.
    SmallDisk { megabytes: u32 },
    /// A private network, in which they can create further ones.
    Network,
}

/// Ignored tests, and the command of `cargo xtask` that runs them.
pub(crate) struct Assignment {
    pub(crate) tests: IgnoredTests,
    pub(crate) command: String,
}

/// Selects all ignored tests of a program.
pub(crate) const fn ignored(program: &'static str) -> IgnoredTests {
    IgnoredTests { program, filters: &[], skipped: &[], namespace: None, environment: &[] }
}

impl IgnoredTests {
    /// Selects only the tests whose names contain one of these texts.
    pub(crate) const fn named(self, filters: &'static [&'static str]) -> IgnoredTests {
        IgnoredTests { filters, ..self }
    }

    /// Leaves out the tests whose names contain a text of these lists.
    pub(crate) const fn except(self, skipped: &'static [&'static [&'static str]]) -> IgnoredTests {
        IgnoredTests { skipped, ..self }
    }

    /// Runs the tests in a namespace.
    pub(crate) const fn inside(self, namespace: Namespace) -> IgnoredTests {
        IgnoredTests { namespace: Some(namespace), ..self }
    }

    /// Runs the tests with these environment variables.
    pub(crate) const fn with(
        self,
        environment: &'static [(&'static str, &'static str)],
    ) -> IgnoredTests {
        IgnoredTests { environment, ..self }
    }

    /// Returns whether a test is one of these.
    pub(crate) fn contains(&self, test: &Test<'_>) -> bool {
        let has_any = |texts: &[&str]| texts.iter().any(|text| test.name.contains(text));
        let is_named = self.filters.is_empty() || has_any(self.filters);
        let is_skipped = has_any(&self.skipped.concat());
        test.is_ignored && test.program.name == self.program && is_named && !is_skipped
    }

    /// Builds the program outside the namespace, where cargo can still fetch dependencies.
    pub(crate) fn build(&self, step: &str) -> Tally {
        run_line(step, &[&self.cargo_test()[..], &["--no-run"]].concat(), &[])
    }

    /// Returns the job that runs the tests, after [`IgnoredTests::build`].
    pub(crate) fn job(&self, step: &str) -> Job {
        let wrapper = self.namespace.map(Namespace::wrapper).unwrap_or_default();
        let mut words: Vec<&str> = wrapper.iter().map(String::as_str).collect();
        words.extend(self.cargo_test());
        words.extend(["--offline", "--", "--ignored"]);
        words.extend(self.filters);
        for text in self.skipped.concat() {
            words.extend(["--skip", text]);
        }
        Job::of_line(step, &words, self.environment)
    }

    fn cargo_test(&self) -> [&'static str; 6] {
        ["cargo", "test", "--workspace", "--locked", "--test", self.program]
    }
}

impl Namespace {
    /// Returns a command line that runs the words after it in this namespace.
    fn wrapper(self) -> Vec<String> {
        let mut words = vec!["unshare", "--user", "--map-root-user", "--mount"];
        let script = match self {
            Namespace::SmallDisk { megabytes } => format!(
                "disk=$(mktemp -d) && mount -t tmpfs -o size={megabytes}m none \"$disk\" || exit 1; \
                 QUORATE_SMALL_DISK=$disk \"$@\"; \
                 result=$?; umount \"$disk\"; rmdir \"$disk\"; exit $result"
            ),
            Namespace::Network => {
                words.push("--net");
                // `ip netns` keeps its names in /run.
                "mount -t tmpfs none /run && \"$@\"".to_owned()
            }
        };
        words.extend(["sh", "-c", &script, "sh"]);
        words.into_iter().map(String::from).collect()
    }
}

/// Fails for each ignored test that no command runs.
pub(crate) fn check(tests: &[Test<'_>], assignments: &[Assignment]) -> Tally {
    let mut tally = Tally::default();
    for test in tests {
        if test.is_ignored && command_for(test, assignments).is_none() {
            let (program, name) = test.id();
            tally.add(Tally::failure(&format!(
                "{program} {name} is ignored, and no step runs it; \
                 add it to a step in tests/xtask/src/steps.rs"
            )));
        }
    }
    tally
}

/// Returns the command that runs an ignored test.
pub(crate) fn command_for<'a>(test: &Test<'_>, assignments: &'a [Assignment]) -> Option<&'a str> {
    let assignment = assignments.iter().find(|assignment| assignment.tests.contains(test))?;
    Some(&assignment.command)
}

#[cfg(test)]
mod tests {
    use super::{Assignment, IgnoredTests, Test, check, ignored};
    use crate::artifacts::TestProgram;

    const DISKS: IgnoredTests = ignored("wal").named(&["disk", "sync"]).except(&[&["many"]]);

    #[test]
    fn an_ignored_test_without_a_command_fails() {
        let failures = |tests, program: &str, name: &str, is_ignored| {
            let program = TestProgram { name: program.into(), path: "".into(), folder: "".into() };
            let test = Test { program: &program, name: name.into(), is_ignored };
            check(&[test], &[Assignment { tests, command: "test disks".into() }]).failed
        };

        assert_eq!(failures(DISKS, "wal", "full_disk", true), 0);
        assert_eq!(failures(DISKS, "wal", "other", false), 0);
        assert_eq!(failures(ignored("wal"), "wal", "other", true), 0);

        assert_eq!(failures(DISKS, "wal", "other", true), 1);
        assert_eq!(failures(DISKS, "wal", "many_disks", true), 1);
        assert_eq!(failures(DISKS, "cluster", "full_disk", true), 1);
    }

    #[test]
    fn the_harness_gets_the_selection_that_is_checked() {
        let job = DISKS.job("disks");
        let expected = "--test wal --offline -- --ignored disk sync --skip many";
        assert!(job.name.ends_with(expected), "{}", job.name);
    }
}
