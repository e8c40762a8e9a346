//! The record of what `cargo xtask test --all` has passed, from which an interrupted run resumes.
//!
//! The first line of the file is the version of the working tree. Each other line has the number of
//! tests and the name of a step that has passed, or of a part of a long step.

use crate::tally::Tally;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// The parts that have passed in earlier runs. The default has none, and records none.
#[derive(Default)]
pub(crate) struct Passed {
    record: Option<Record>,
    /// The number of tests of each part.
    earlier: BTreeMap<String, u64>,
}

/// The file of one version.
struct Record {
    file: File,
    /// Returns whether the working tree still has this version.
    is_current: Box<dyn Fn() -> bool + Sync>,
}

impl Record {
    fn add(&self, part: &str, tests: u64) -> io::Result<()> {
        if !(self.is_current)() {
            return Err(io::Error::other("the clone has changed during this run"));
        }
        (&self.file).write_all(format!("{tests} {part}\n").as_bytes())
    }
}

impl Passed {
    /// Opens the record of the version that `current` returns, and keeps the parts that `keep`
    /// accepts. The parts of another version are forgotten.
    pub(crate) fn open(
        path: &Path,
        current: impl Fn() -> Result<String, String> + Sync + 'static,
        keep: impl Fn(&str) -> bool,
    ) -> io::Result<Passed> {
        let version = current().map_err(io::Error::other)?;
        let text = fs::read_to_string(path).unwrap_or_default();
        let lines = text.strip_prefix(&format!("{version}\n")).unwrap_or_else(|| {
            if !text.is_empty() {
                println!("== the clone has changed since the last run, so no step is skipped");
            }
            ""
        });
        let mut earlier = parse_parts(lines);
        earlier.retain(|part, _| keep(part));
        let kept: String =
            earlier.iter().map(|(part, tests)| format!("{tests} {part}\n")).collect();
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(path, format!("{version}\n{kept}"))?;
        Passed::join(path, current)
    }

    /// Continues the record that [`Passed::open`] has prepared, possibly in another process.
    pub(crate) fn join(
        path: &Path,
        current: impl Fn() -> Result<String, String> + Sync + 'static,
    ) -> io::Result<Passed> {
        let text = fs::read_to_string(path)?;
        let (version, lines) = text.split_once('\n').ok_or(io::ErrorKind::UnexpectedEof)?;
        let version = version.to_owned();
        let earlier = parse_parts(lines);

        let file = File::options().append(true).open(path)?;
        let is_current = Box::new(move || current().is_ok_and(|now| now == version));
        Ok(Passed { record: Some(Record { file, is_current }), earlier })
    }

    /// Returns whether results are written to a file.
    pub(crate) fn is_recording(&self) -> bool {
        self.record.is_some()
    }

    /// Returns whether a part has passed in an earlier run.
    pub(crate) fn has(&self, part: &str) -> bool {
        self.earlier.contains_key(part)
    }

    /// Returns the earlier result of a part. Without one, runs the part, and records it if all of it
    /// has run and passed.
    pub(crate) fn or_run(&self, part: &str, run: impl FnOnce() -> Tally) -> Tally {
        if let Some(&passed) = self.earlier.get(part) {
            println!("== {part}: passed in an earlier run");
            return Tally { passed, ..Tally::default() };
        }
        let tally = run();
        if let Some(record) = self.record.as_ref().filter(|_| tally.exit_code() == 0)
            && let Err(error) = record.add(part, tally.passed)
        {
            println!("== {part}: not recorded, so the next run repeats it: {error}");
        }
        tally
    }
}

/// Parses the lines after the version.
fn parse_parts(lines: &str) -> BTreeMap<String, u64> {
    let parse = |line: &str| {
        // An interruption can leave a line without its end.
        let (tests, part) = line.strip_suffix('\n')?.split_once(' ')?;
        Some((part.to_owned(), tests.parse().ok()?))
    };
    lines.split_inclusive('\n').filter_map(parse).collect()
}

#[test]
fn only_parts_that_have_passed_in_this_version_are_skipped() {
    let folder = std::env::temp_dir().join(format!("quorate-passed-{}", std::process::id()));
    let path = folder.join("passed");
    static VERSION: std::sync::Mutex<&str> = std::sync::Mutex::new("");
    let edit = |version| *VERSION.lock().unwrap() = version;
    let current = || Ok(VERSION.lock().unwrap().to_string());
    let open = |version| {
        edit(version);
        Passed::open(&path, current, |_| true).unwrap()
    };
    let tally = |passed, failed| Tally { passed, failed, ..Tally::default() };
    let not_run = crate::tally::NotRun { name: "c".into(), why: "x".into(), how: "y".into() };
    let first = open("1");
    first.or_run("a b", || tally(7, 0));
    first.or_run("failed", || tally(7, 1));
    first.or_run("partial", || Tally { not_run: vec![not_run], ..tally(7, 0) });
    edit("2");
    first.or_run("edited", || tally(7, 0));
    Passed::join(&path, current).unwrap().or_run("edited", || tally(7, 0));
    (&first.record.as_ref().unwrap().file).write_all(b"7 cut").unwrap();
    let second = open("1");
    assert_eq!(second.or_run("a b", || unreachable!()), tally(7, 0));
    for part in ["a", "failed", "partial", "edited", "cut"] {
        assert_eq!(second.or_run(part, || tally(1, 0)), tally(1, 0), "{part}");
    }
    Passed::open(&path, current, |part| part != "a").unwrap();
    assert_eq!(["a b", "cut", "a"].map(|part| open("1").has(part)), [true, true, false]);
    assert!(!open("2").has("a b") && !open("1").has("a b"));
    fs::remove_dir_all(&folder).unwrap();
}
