//! Checks that a server takes threads and locks only from the runtime's module `sync`, and that loom
//! tests each wait on a condition variable or an atomic. It does not look for `join` or `sleep`.
//!
//! The module replaces them by those of loom, which runs a test under every interleaving of its
//! threads. Loom does not see a lock from elsewhere.

use crate::source::{File, find_word, line_of, read_file};

/// The crates of a server.
const FOLDERS: [&str; 2] = ["src/replica/", "src/server/"];
const RUNTIME: &str = "src/replica/runtime/";

/// The only file that may name `std::thread`, the locks and atomics of `std::sync`, and loom.
const SYNC: &str = "src/replica/runtime/sync.rs";

/// The only imports from `std::sync` that are allowed elsewhere, because they never block.
const HARMLESS: [&str; 3] = ["Arc", "Weak", "{Arc, Weak}"];

/// The words of a wait that a file builds itself.
const HAND_MADE: [&str; 3] = ["Condvar", "atomic", "park"];

/// Begins the line in which such a file names its test in `src/replica/runtime/tests/threads`.
const LOOM_TEST: &str = "//! Loom test: `";

/// Checks a file of a server.
pub(crate) fn check(file: &File) -> Vec<String> {
    if file.path == SYNC || !FOLDERS.iter().any(|folder| file.path.starts_with(folder)) {
        return Vec::new();
    }
    let code = file.product_code();
    let place = |at| format!("{}:{}", file.path, line_of(&code, at));

    let mut complaints = Vec::new();
    for path in ["std::sync::", "std::thread", "std::{", "loom::"] {
        for (at, _) in code.match_indices(path) {
            if !is_harmless(path, &code[at + path.len()..]) {
                complaints.push(format!("{}: `{path}` in a server; use {SYNC}", place(at)));
            }
        }
    }
    if let Some(at) = code.find("thread::").filter(|_| file.path.starts_with(RUNTIME)) {
        complaints.push(format!("{}: loom cannot run this thread; use sync::spawn", place(at)));
    }
    if let Some(at) = HAND_MADE.iter().flat_map(|word| find_word(&code, word)).min()
        && !names_loom_test(&file.text)
    {
        let remedy = format!("use a primitive, or add the line {LOOM_TEST}module::test`");
        complaints.push(format!("{}: a wait without a loom test; {remedy}", place(at)));
    }
    complaints
}

/// Returns whether a path is allowed, given the code that follows it.
fn is_harmless(path: &str, rest: &str) -> bool {
    match path {
        "std::sync::" => HARMLESS
            .iter()
            .filter_map(|harmless| rest.strip_prefix(harmless))
            .any(|rest| rest.starts_with([';', ':', '<'])),
        "std::{" => {
            let names = rest.split(';').next().unwrap_or(rest);
            ["sync", "thread"].iter().all(|word| find_word(names, word).is_empty())
        }
        _ => false,
    }
}

/// Returns whether a file names a test that loom runs.
fn names_loom_test(text: &str) -> bool {
    let named = text.lines().find_map(|line| line.strip_prefix(LOOM_TEST)?.split('`').next());
    let Some((module, test)) = named.and_then(|name| name.split_once("::")) else { return false };
    let source = |name: &str| read_file(&format!("src/replica/runtime/tests/threads/{name}.rs"));

    let tests = source(module);
    let function = format!("fn {test}()");
    is_always_enabled(&source("main"), &format!("mod {module};"))
        && is_always_enabled(&tests, &function)
        && preamble(&tests, &function).is_some_and(|lines| lines.contains("#[test]"))
}

/// Returns whether a file has an item at its top level that no attribute can remove or ignore.
fn is_always_enabled(text: &str, item: &str) -> bool {
    let Some(preamble) = preamble(text, item) else { return false };
    !text.contains("#![cfg") && !preamble.contains("#[cfg") && !preamble.contains("#[ignore")
}

/// Returns the attributes and comments of an item at the top level of a file.
fn preamble<'a>(text: &'a str, item: &str) -> Option<&'a str> {
    let (before, _) = text.split_once(&format!("\n{item}"))?;
    let is_preamble =
        |line: &&str| line.starts_with("//") || !line.trim_end().ends_with([';', '}']);
    let length: usize =
        before.split_inclusive('\n').rev().take_while(is_preamble).map(str::len).sum();
    Some(&before[before.len() - length..])
}

#[test]
fn only_a_test_that_loom_runs_counts() {
    let counts = |name: &str| names_loom_test(&format!("{LOOM_TEST}{name}`."));
    assert!(counts("servers::write_is_durable_before_its_reply"));
    assert!(!counts("servers::commit_is_durable_on_both_of_two_servers"));

    assert!(is_always_enabled("#[cfg(unix)]\nfn a() {}\n\n#[test]\nfn b() {}", "fn b()"));
    for disabled in [
        "#[cfg(not(quorate_loom))]\n/// Text;\n#[test]\nfn b() {}",
        "#[test]\n#[cfg_attr(quorate_loom, ignore)]\nfn b() {}",
        "#[test]\n#[ignore]\nfn b() {}",
        "#![cfg(not(quorate_loom))]\nuse a;\n#[test]\nfn b() {}",
        "#[cfg(not(quorate_loom))]\nmod a {\n    use c;\n    #[test]\n    fn b() {}\n}",
    ] {
        assert!(!is_always_enabled(disabled, "fn b()"), "{disabled}");
    }
}

#[test]
fn threads_and_locks_that_loom_does_not_see_are_found() {
    let found = |path: &str, text: &str| check(&File::new(path, text)).len();
    for bad in [
        "use std::sync::Mutex;",
        "use std::sync::{Arc, Mutex};",
        "use std::sync::atomic::AtomicU64;",
        "use std::thread;",
        "fn f() { std::thread::spawn(g); }",
        "use std::{sync, thread};",
        "use loom::sync::Mutex;",
        "use crate::sync::Condvar;",
        "//! Loom test: `share::unknown`.\nuse crate::sync::Condvar;",
    ] {
        for folder in FOLDERS {
            assert!(found(&format!("{folder}lib.rs"), bad) > 0, "{folder}: {bad}");
        }
        assert_eq!(found(SYNC, bad), 0, "{bad}");
        assert_eq!(found("src/replica/runtime/tests/cluster.rs", bad), 0, "{bad}");
        assert_eq!(found("src/core/step.rs", bad), 0, "{bad}");
    }
    let good = "use crate::sync::Mutex;\nuse std::sync::Arc;\nuse std::sync::Weak;\n// std::thread\nfn f(thread: u8) {}";
    assert_eq!(found("src/replica/runtime/driver.rs", good), 0);
}
