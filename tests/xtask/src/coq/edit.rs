//! A deliberate edit of a source, which shows that a check can fail.

use crate::tally::Tally;

/// Replaces one piece of a text.
pub(super) struct Edit {
    pub(super) name: &'static str,
    pub(super) old: &'static str,
    pub(super) new: &'static str,
}

impl Edit {
    /// Returns the edited text. The old piece must occur exactly once.
    pub(super) fn apply(&self, text: &str) -> Result<String, String> {
        match text.matches(self.old).count() {
            1 => Ok(text.replace(self.old, self.new)),
            count => Err(format!("{:?} occurs {count} times; adjust {}", self.old, self.name)),
        }
    }

    /// Prints how a check has noticed the edit, or why not, and counts that as one test.
    pub(super) fn report(&self, noticed: Result<String, String>) -> Tally {
        match noticed {
            Ok(how) => {
                println!("== coq: {}: {how}", self.name);
                Tally { passed: 1, ..Tally::default() }
            }
            Err(problem) => Tally::failure(&format!("coq: {}: FAILED: {problem}", self.name)),
        }
    }
}

#[test]
fn an_edit_needs_exactly_one_place() {
    let edit = Edit { name: "example", old: "<=", new: "<" };
    assert_eq!(edit.apply("a <= b").unwrap(), "a < b");
    assert!(edit.apply("a < b").is_err());
    assert!(edit.apply("a <= b <= c").is_err());
}
