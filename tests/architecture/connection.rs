//! The separation of a client connection into owners, each of which can keep a promise on its own.

use crate::cycles::imports;
use crate::source::{File, find_word, line_of};

const FOLDER: &str = "src/server/clients/";

/// The only files with methods of `Connection`.
pub(crate) const SHELL: [&str; 2] =
    ["src/server/clients/connection.rs", "src/server/clients/connection/serve.rs"];

/// The modules whose types have only private fields.
const OWNERS: [&str; 3] = ["memory", "running", "connection"];

/// Modules, each with those that it must not import.
const FORBIDDEN_IMPORTS: [(&str, &[&str]); 3] = [
    ("memory", &["pipeline", "running", "connection"]),
    ("pipeline", &["memory", "running", "connection"]),
    ("running", &["connection"]),
];

/// Modules, each with the names from other crates that it must not use.
const FORBIDDEN_NAMES: [(&str, &[&str]); 2] = [
    ("memory", &["socket", "resp", "router", "Router"]),
    ("running", &["socket", "Request", "parse_request"]),
];

/// Returns the outermost module of a file in the folder.
fn module(file: &File) -> Option<&str> {
    file.path.strip_prefix(FOLDER)?.split(['/', '.']).next()
}

/// Returns what a table forbids for a file.
fn forbidden<'a>(table: &[(&str, &'a [&'a str])], file: &File) -> &'a [&'a str] {
    let row = table.iter().find(|(name, _)| module(file) == Some(*name));
    row.map(|(_, names)| *names).unwrap_or_default()
}

/// Finds imports in the wrong direction, open fields, and methods of `Connection` in other files.
pub(crate) fn check(files: &[File]) -> Vec<String> {
    let mut complaints = Vec::new();
    for (from, at, to) in imports(files) {
        if module(to).is_some_and(|name| forbidden(&FORBIDDEN_IMPORTS, from).contains(&name)) {
            let place = format!("{}:{}", from.path, line_of(&from.code, at));
            complaints.push(format!("{place}: must not import {}; return a value", to.path));
        }
    }

    for file in files.iter().filter(|file| module(file).is_some()) {
        let code = file.product_code();
        for (index, line) in code.lines().enumerate() {
            if let Some(fault) = check_line(file, line.trim()) {
                complaints.push(format!("{}:{}: {fault}", file.path, index + 1));
            }
        }
    }
    complaints
}

fn check_line(file: &File, line: &str) -> Option<&'static str> {
    let has = |word: &str| !find_word(line, word).is_empty();
    if line.starts_with("impl") && has("Connection") && !SHELL.contains(&file.path.as_str()) {
        return Some("methods of Connection in a third file; give the rule an owner");
    }
    if module(file).is_some_and(|name| OWNERS.contains(&name)) && is_open_field(line) {
        return Some("an open field; add a method that keeps the promise of its owner");
    }
    if forbidden(&FORBIDDEN_NAMES, file).iter().copied().any(has) {
        return Some("this module must not know that; let the connection pass it what it needs");
    }
    None
}

/// Returns whether a line has a visibility, directly followed by a name and a colon.
fn is_open_field(line: &str) -> bool {
    let rest = match line.strip_prefix("pub(") {
        Some(scope) => scope.split_once(") ").map(|(_, rest)| rest),
        None => line.strip_prefix("pub "),
    };
    rest.and_then(|rest| rest.split(' ').next()).is_some_and(|word| word.ends_with(':'))
}

#[test]
fn shared_rules_of_a_connection_are_found() {
    for (name, text, expected) in [
        ("connection/serve", "impl<S: Stream> Connection<S> {}", 0),
        ("connection/a", "impl<S: Stream> Connection<S> {}", 1),
        ("connection/a", "use crate::clients::running::Running;", 0),
        ("memory/a", "use crate::clients::running::Running;", 1),
        ("running/a", "use quorate_peers::net::socket::Stream;", 1),
        ("running/a", "pub(super) const A: u8 = 0;", 0),
        ("running/a", "struct A {\n    pub(super) b: u8,\n    pub c: u8,\n    d: u8,\n}", 2),
    ] {
        let file = |name: &str, text: &str| File::new(&format!("{FOLDER}{name}.rs"), text);
        let root = File::new("src/server/lib.rs", "");
        let files = [root, file("mod", ""), file("running", ""), file(name, text)];
        assert_eq!(check(&files).len(), expected, "{name}: {text}");
    }
}
