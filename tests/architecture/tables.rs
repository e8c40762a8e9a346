//! Checks that each row of a Markdown table is one line.
//!
//! Markdown has no continuation of a row. A wrapped row loses cells, or ends its table.

use crate::links::without_fences;
use crate::source::File;

/// Checks that each row ends with a bar, and that no text follows a row without an empty line.
pub(crate) fn check(page: &File) -> Vec<String> {
    let mut complaints = Vec::new();
    let mut follows_row = false;
    for (number, line) in (1..).zip(without_fences(&page.text).lines()) {
        let line = line.trim();
        let is_row = line.starts_with('|');
        let ends_table = line.is_empty() || line.starts_with("<!--");

        let is_cut = is_row && !line.ends_with('|');
        let is_continuation = follows_row && !is_row && !ends_table;
        if is_cut || is_continuation {
            let remedy = "put each row of a table on one line, however long";
            complaints.push(format!("{}:{number}: a wrapped row; {remedy}", page.path));
        }
        follows_row = is_row;
    }
    complaints
}

#[test]
fn wrapped_rows_are_found() {
    let is_accepted = |rows: &str| {
        let text = format!("| a | b |\n|---|---|\n{rows}");
        check(&File::new("a.md", &text)).is_empty()
    };
    for bad in ["| one | two\n  three |\n", "| one |\n  two |\n", "| one\n| two |\n"] {
        assert!(!is_accepted(bad), "{bad}");
    }
    for good in ["| one | two |\n\nText.\n", "<!-- end -->\nText.\n", "\n```text\n| a\nb\n```\n"] {
        assert!(is_accepted(good), "{good}");
    }
}
