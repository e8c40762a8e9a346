//! Runs the `console slow` blocks of the manual, in a copy of the source tree.
//!
//! They have the form of [`console` blocks](crate::console). Their commands take more than about three
//! CPU seconds, or edit the core with `git apply`. Here, `cargo quorate` really builds the copy.

use crate::HARNESS;
use crate::console::{self, Run};
use crate::page::{Page, root};
use crate::step::Step;
use quorate_support::shell;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Copies the files of the source tree that git does not ignore.
fn copy_sources(to: &Path) {
    let listing = Command::new("git")
        .args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
        .current_dir(root())
        .output()
        .expect("git starts");
    assert!(listing.status.success(), "the source tree is no clone");

    for name in String::from_utf8_lossy(&listing.stdout).split('\0') {
        let source = root().join(name);
        let copy = to.join(name);
        if source.is_file() {
            fs::create_dir_all(copy.parent().expect("a folder")).expect("a writable folder");
            fs::copy(source, copy).expect("a readable file");
        }
    }
}

fn run(example: &Step<'_>, tree: &Path) -> Run {
    let words = shell::words(&example.command);
    if words[0] == "quorate" {
        return console::run(example, tree);
    }

    let output = Command::new(&words[0])
        .args(&words[1..])
        .current_dir(tree)
        .env_remove("CARGO_TARGET_DIR")
        // `quorate ci` must not report to the job that runs the tests.
        .env_remove("GITHUB_ACTIONS")
        .env_remove("GITHUB_STEP_SUMMARY")
        // Otherwise git would find the repository around the copy, and skip the patched files.
        .env("GIT_CEILING_DIRECTORIES", tree.parent().expect("a folder"))
        .output()
        .expect("the command starts");
    let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
    Run { code: output.status.code(), output: text }
}

fn compare(example: &Step<'_>, run: &Run) -> Result<(), String> {
    match example.command.starts_with("git apply ") {
        true if run.code == Some(0) => Ok(()),
        true => Err("the patch does not apply".into()),
        false => console::compare(example, run),
    }
}

#[test]
#[ignore = "takes minutes; run cargo xtask test --all questions"]
fn slow_commands_print_what_the_pages_show() {
    let tree = HARNESS.directory("slow_console");
    copy_sources(&tree);
    let pages = Page::all();
    for (name, content) in console::files(&pages).expect("one content for each name") {
        fs::write(tree.join(name), content).expect("a folder");
    }

    let mut count = 0;
    let mut complaints = Vec::new();
    for page in &pages {
        for example in console::examples(page, "console slow") {
            let run = run(&example, &tree);
            if let Err(why) = compare(&example, &run) {
                let Step { command, .. } = example;
                complaints
                    .push(format!("{}: {command}: {why}\noutput:\n{}", page.name, run.output));
            }
            count += 1;
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
    assert!(count >= 5, "only {count} commands were found");
}
