//! Finds code that is kept only for old programs.
//!
//! What reads a stored format stays, and is named after that format, so that nobody deletes it.

use crate::source::{File, find_word, line_of};

/// The names that no module may have.
const NAMES: [&str; 2] = ["compat", "deprecated"];

/// Finds modules with one of these names, and deprecated items.
pub(crate) fn check(file: &File) -> Vec<String> {
    let mut complaints = Vec::new();
    let mut complain = |at: usize, remedy: &str| {
        complaints.push(format!("{}:{}: {remedy}", file.path, line_of(&file.code, at)));
    };

    for name in NAMES {
        for at in find_word(&file.code, &format!("mod {name}")) {
            complain(at, "name the module after the stored format that it reads, or delete it");
        }
    }

    for at in find_word(&file.code, "deprecated") {
        let before = file.code[..at].trim_end();
        if before.ends_with("#[") || before.ends_with("#![") {
            complain(at, "delete the item, and put the upgrade step into the changelog");
        }
    }
    complaints
}

#[test]
fn obsolete_modules_and_items_are_found() {
    for (text, expected) in [
        ("mod compat;", 1),
        ("pub(crate) mod deprecated {}", 1),
        ("#[deprecated]\nfn f() {}", 1),
        ("#![deprecated(note = \"use g\")]", 1),
        ("mod compatibility; // mod compat;", 0),
        ("#[expect(deprecated, reason = \"an item of another crate\")]", 0),
    ] {
        assert_eq!(check(&File::new("src/a.rs", text)).len(), expected, "{text}");
    }
}
