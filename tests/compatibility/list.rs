//! Lists of facts that a release has recorded, and their comparison with today's facts.
//!
//! A line `$ REQUEST` begins a section. Each other line is a fact about the answer to the request.

use crate::facts::Facts;
use std::fmt::Write;

/// A file with sections.
pub(crate) struct List {
    name: String,
    sections: Vec<Section>,
}

/// A request, and the facts about the answer of the release.
pub(crate) struct Section {
    pub(crate) request: String,
    pub(crate) facts: Vec<String>,
}

impl List {
    pub(crate) fn parse(name: String, text: &str) -> List {
        let mut sections: Vec<Section> = Vec::new();
        for line in text.lines() {
            match (line.strip_prefix("$ "), sections.last_mut()) {
                (Some(request), _) => {
                    sections.push(Section { request: request.into(), facts: Vec::new() });
                }
                (None, Some(section)) => section.facts.push(line.into()),
                (None, None) => panic!("{name} does not begin with a request"),
            }
        }
        assert!(sections.iter().any(|section| !section.facts.is_empty()), "{name} has no facts");
        List { name, sections }
    }

    /// Passes each section to `observe`, in order, which returns today's facts.
    ///
    /// # Errors
    /// Lists the recorded facts that are missing today. Additional facts are no error.
    pub(crate) fn compare(&self, mut observe: impl FnMut(&Section) -> Facts) -> Result<(), String> {
        let mut missing = String::new();
        for section in &self.sections {
            let today = observe(section);
            for fact in section.facts.iter().filter(|fact| !today.contains(*fact)) {
                let _ = writeln!(missing, "$ {}\n  release: {fact}", section.request);
                // Facts with the same first word describe the same thing.
                let subject = fact.split(' ').next();
                let related = today.iter().filter(|other| other.split(' ').next() == subject);
                for other in related.filter(|other| !section.facts.contains(other)).take(3) {
                    let _ = writeln!(missing, "  today:   {other}");
                }
            }
        }
        if missing.is_empty() {
            return Ok(());
        }
        Err(format!(
            "{}: a released behaviour has changed or disappeared. Restore it. If the change is on \
             purpose, follow \"When a test fails\" in tests/compatibility/README.md.\n{missing}",
            self.name
        ))
    }

    /// Like [`List::compare`], but fails the test.
    #[track_caller]
    pub(crate) fn must_hold(&self, observe: impl FnMut(&Section) -> Facts) {
        if let Err(missing) = self.compare(observe) {
            panic!("{missing}");
        }
    }
}

#[test]
fn additions_pass_and_removals_fail() {
    let list = List::parse("list.txt".into(), "$ first\nexit 0\n.a number\n$ second\nexit 0\n");
    let compare =
        |today: &[&str]| list.compare(|_| today.iter().copied().map(String::from).collect());
    assert_eq!(compare(&["exit 0", ".a number", ".b string"]), Ok(()));
    let changed = compare(&["exit 0", ".a string"]).expect_err("another type");
    assert!(
        changed.ends_with("\n$ first\n  release: .a number\n  today:   .a string\n"),
        "{changed}"
    );
    let removed = compare(&[".a number"]).expect_err("no exit code");
    assert!(removed.ends_with("$ second\n  release: exit 0\n"), "{removed}");
}
