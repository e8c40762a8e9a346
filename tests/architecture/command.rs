//! The direction of imports between the folders of the command, and the owner of its verdicts.

use crate::cycles::imports;
use crate::source::{File, line_of};

/// Each of these may import those before it.
const LAYERS: [&str; 4] =
    ["src/cli/shell/", "src/cli/verify/", "src/cli/operate/", "src/cli/mod.rs"];

/// Finds files outside the folders, and imports in the wrong direction.
pub(crate) fn check(files: &[File]) -> Vec<String> {
    let layer = |file: &File| LAYERS.iter().position(|start| file.path.starts_with(start));
    let mut complaints = Vec::new();
    for file in files {
        if file.path.starts_with("src/cli/") && layer(file).is_none() {
            complaints.push(format!("{}:1: move it into shell, verify or operate", file.path));
        }
    }
    for (from, at, to) in imports(files) {
        if layer(from).is_some() && layer(from) < layer(to) {
            let place = format!("{}:{}", from.path, line_of(&from.code, at));
            let remedy = "move the item to shell, or pass it in from src/cli/mod.rs";
            complaints.push(format!("{place}: must not import {}; {remedy}", to.path));
        }
    }
    complaints
}

#[test]
fn stray_files_and_imports_in_the_wrong_direction_are_found() {
    for (path, text, expected) in [
        ("operate/a.rs", "use crate::cli::{shell::A, verify::B};", 0),
        ("verify/a.rs", "use crate::cli::{shell::A, operate::B};", 1),
        ("verify/a.rs", "fn f() { super::super::operate::g() }", 1),
        ("shell/a.rs", "use crate::cli::{verify::A, operate::B};", 2),
        ("a.rs", "", 1),
    ] {
        let roots = ["main", "cli/mod", "cli/shell/mod", "cli/verify/mod", "cli/operate/mod"];
        let mut files = Vec::from(roots.map(|name| File::new(&format!("src/{name}.rs"), "")));
        files.push(File::new(&format!("src/cli/{path}"), text));
        assert_eq!(check(&files).len(), expected, "{path}: {text}");
    }
}

/// Finds code of the command that decides by itself whether unchecked properties prevent a pass.
pub(crate) fn check_verdicts(file: &File) -> Vec<String> {
    if !file.path.starts_with("src/cli/") {
        return Vec::new();
    }
    let code: String = file.product_code().split_whitespace().collect();
    let remedy = "ask Conclusion, or Properties::must_all_be_checked";
    let counts = ["unchecked().is_empty()", "unchecked().len()"];
    let found = counts.into_iter().filter(|count| code.contains(count));
    found.map(|count| format!("{}:1: `{count}`; {remedy}", file.path)).collect()
}

#[test]
fn own_rules_for_unchecked_properties_are_found() {
    let found = |text| check_verdicts(&File::new("src/cli/verify/a.rs", text)).len();
    assert_eq!(found("if custom\n.unchecked()\n.is_empty() { Exit::Holds }"), 1);
    assert_eq!(found("warn_of_unchecked(custom.unchecked());"), 0);
}
