//! Types the commands of the top-level README in a fresh clone, with the real cargo.
//!
//! **Each command that the README shows outside a `bash-session` block is in a table here.** The
//! other tests of the manual replace `cargo` by a program that is already built. So they would not
//! notice a broken alias, profile or feature.

use crate::foreground::Foreground;
use crate::page::Page;
use crate::{clone, console};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

/// How the commands in the README's prose begin.
const PROGRAMS: [&str; 3] = ["cargo ", "git ", "quorate "];

/// The time limit for the first output of a command that begins with a build.
const LONGEST_BUILD: Duration = Duration::from_secs(30 * 60);

/// What a reader expects of a command.
#[derive(Clone, Copy)]
enum Expected {
    /// It prints this text, and exits with this code.
    Exits(i32, &'static str),
    /// It prints this text, and runs until it is stopped.
    Serves(&'static str),
}

use Expected::{Exits, Serves};

const FIRST_CHECK: &str = "cargo quorate check leader-change";

const GATE: &str = "cargo gate";

/// The commands for the unchanged core.
const BEFORE_THE_EDIT: [(&str, Expected); 9] = [
    ("cargo thin-model failover", Exits(0, "EXHAUSTED")),
    (FIRST_CHECK, Exits(0, "EXHAUSTED")),
    ("cargo quorate explore", Serves("http://127.0.0.1:")),
    ("cargo quorate check leader-change --invariant leaders.tla", Exits(1, "VIOLATED OneLeader")),
    (GATE, Exits(0, "PASSED: ")),
    ("cargo thin init n1.log n2.log n3.log", Exits(0, "")),
    ("cargo prove-core", Exits(0, "PROVED")),
    ("cargo run -- cluster", Serves(" leads in term ")),
    ("cargo xtask book", Exits(0, "1 passed, 0 failed")),
];

/// The file that the README's `diff` block edits.
const EDITED: &str = "src/core/election.rs";

/// The commands after that edit.
const AFTER_THE_EDIT: [(&str, Expected); 4] = [
    (GATE, Exits(1, "VIOLATED")),
    (
        "cargo quorate check leader-change --property LeaderCompleteness",
        Exits(1, "VIOLATED LeaderCompleteness"),
    ),
    ("git restore src/core", Exits(0, "")),
    (FIRST_CHECK, Exits(0, "EXHAUSTED")),
];

/// The commands that something else runs. [`crate::small_cluster`] also runs the `bash-session`
/// blocks, whose fixed ports need a namespace.
const ELSEWHERE: [&str; 3] = [
    // `.ci/run` begins with it.
    "cargo xtask test",
    // `crate::installation` takes it from the README.
    "cargo install --locked --path .",
    // This only names a subcommand, which "Check your own Raft" runs.
    "quorate audit --trace",
];

/// Returns the commands in the prose of a page, and in its blocks `sh` and `console`.
fn commands(page: &Page) -> BTreeSet<String> {
    let mut commands = BTreeSet::new();
    for span in page.code_spans() {
        if PROGRAMS.iter().any(|program| span.starts_with(program)) {
            commands.insert(span);
        }
    }

    let scripts = page.blocks().into_iter().filter(|block| block.language == "sh");
    for line in scripts.flat_map(|block| block.lines) {
        let command = line.split_once(" #").map_or(line, |(command, _comment)| command);
        commands.insert(command.trim().to_owned());
    }

    commands.extend(console::examples(page, "console").into_iter().map(|step| step.command));
    commands
}

fn type_command(line: &str, expected: Expected, clone: &Path) {
    println!("$ {line}");
    match expected {
        Exits(code, text) => {
            let output = clone::command(&format!("{line} 2>&1"), clone).output();
            let output = output.expect("the shell starts");
            let printed = String::from_utf8_lossy(&output.stdout);
            assert_eq!(output.status.code(), Some(code), "{line}:\n{printed}");
            assert!(printed.contains(text), "{line}: no {text:?}:\n{printed}");
        }
        Serves(text) => {
            let mut command = Foreground::start(line, clone);
            command.wait_for(text, LONGEST_BUILD);
            command.stop();
        }
    }
}

/// Replaces one line of [`EDITED`], as the README's `diff` block shows.
fn make_the_edit(readme: &Page, clone: &Path) {
    let diff = readme.blocks().into_iter().find(|block| block.language == "diff").expect("a diff");
    let marked = |mark: char| diff.lines.iter().find_map(|line| line.strip_prefix(mark));
    let old = marked('-').expect("a removed line");
    let new = marked('+').expect("an added line");

    let file = clone.join(EDITED);
    let source = fs::read_to_string(&file).expect("a readable file");
    assert_eq!(source.matches(old).count(), 1, "{EDITED} must have this line once:\n{old}");
    fs::write(file, source.replace(old, new)).expect("a writable file");
}

#[test]
fn the_tables_have_exactly_the_commands_of_the_readme() {
    let readme = Page::readme();
    let shown = commands(&readme);
    let typed = BEFORE_THE_EDIT.iter().chain(&AFTER_THE_EDIT).map(|&(line, _)| line);
    let tested = BTreeSet::from_iter(typed.chain(ELSEWHERE));

    for line in &shown {
        assert!(tested.contains(line.as_str()), "add `{line}` to a table in {}", file!());
    }

    let in_sessions = console::examples(&readme, "bash-session");
    for line in tested {
        let is_shown = shown.contains(line) || in_sessions.iter().any(|step| step.command == line);
        assert!(is_shown, "the README no longer shows `{line}`; remove it from {}", file!());
    }
}

#[test]
fn commands_are_found_in_prose_and_in_blocks() {
    let text = "Run `cargo a\n  --b`, not `c`.\n\
                ```sh\nd   # a comment\n```\n\
                ```console\n$ e\noutput\n```\n\
                ```text\n`cargo f`\n```\n";
    let page = Page { name: "example".into(), text: text.into() };
    assert_eq!(Vec::from_iter(commands(&page)), ["cargo a --b", "d", "e"]);
}

#[test]
#[ignore = "takes minutes; run cargo xtask test --all readme"]
fn its_commands_work_in_a_fresh_clone() {
    let clone = clone::create("readme");
    let pages = [Page::readme()];
    for (name, content) in console::files(&pages).expect("one content for each name") {
        fs::write(clone.join(name), content).expect("a writable folder");
    }

    for (line, expected) in BEFORE_THE_EDIT {
        type_command(line, expected, &clone);
    }
    make_the_edit(&pages[0], &clone);
    for (line, expected) in AFTER_THE_EDIT {
        type_command(line, expected, &clone);
    }
}
