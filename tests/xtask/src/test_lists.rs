//! The files that move single tests out of the test command.

use crate::test_processes::Test;
use std::collections::BTreeSet;

/// The tests that take too long without optimisation.
pub(crate) const SLOW: TestList =
    TestList { file: "tests/slow.txt", text: include_str!("../../slow.txt") };

/// The tests that a correct change of the core can fail, and that `cargo xtask renew` cannot mend.
pub(crate) const PINNED: TestList =
    TestList { file: "tests/pinned.txt", text: include_str!("../../pinned.txt") };

/// The names of programs and of their tests.
pub(crate) type TestIds<'a> = BTreeSet<(&'a str, &'a str)>;

/// A file with a program and a test on each line.
pub(crate) struct TestList {
    pub(crate) file: &'static str,
    text: &'static str,
}

impl TestList {
    /// Parses the file.
    pub(crate) fn ids(&self) -> Result<TestIds<'static>, String> {
        let lines = self.text.lines().map(str::trim);
        let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
        let parse = |line| match str::split_whitespace(line).collect::<Vec<&str>>()[..] {
            [program, test] => Ok((program, test)),
            _ => Err(format!("{}: {line:?}; expected a program and a test", self.file)),
        };
        lines.map(parse).collect()
    }

    /// Requires that each listed test is one of these. It may be ignored, as those that need Linux
    /// are on macOS.
    pub(crate) fn must_exist(&self, tests: &[Test<'_>]) -> Result<(), String> {
        require_all(self.ids()?, tests)
            .map_err(|problem| format!("{}: {problem}; correct or remove the line", self.file))
    }
}

/// Requires that each pair of a program and a name is one of these tests.
pub(crate) fn require_all<'a>(
    ids: impl IntoIterator<Item = (&'a str, &'a str)>,
    tests: &[Test<'_>],
) -> Result<(), String> {
    for (program, name) in ids {
        if tests.iter().all(|test| test.id() != (program, name)) {
            return Err(format!("{program} has no test {name}"));
        }
    }
    Ok(())
}

#[test]
fn a_list_names_existing_tests() {
    let program =
        crate::artifacts::TestProgram { name: "wal".into(), path: "".into(), folder: "".into() };
    let tests = [Test { program: &program, name: "a".into(), is_ignored: true }];
    let check = |text| TestList { file: "list.txt", text }.must_exist(&tests);

    assert_eq!(check("# comment\r\n\nwal  a \r\n"), Ok(()));
    assert!(check("wal b").unwrap_err().contains("wal has no test b"));
    assert!(check("kv a").unwrap_err().contains("kv has no test a"));
    assert!(check("wal").unwrap_err().contains("expected a program and a test"));
}
