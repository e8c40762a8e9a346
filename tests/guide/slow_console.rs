//! Runs the `console slow` blocks of the manual, in a copy of the source tree.
//!
//! They have the form of [`console` blocks](crate::console). Their commands take more than about three
//! CPU seconds, or edit the core with `git apply`. Here, `cargo quorate` really builds the copy.

use crate::clone;
use crate::console::{self, Run};
use crate::page::Page;
use crate::step::Step;
use std::fs;
use std::path::Path;

fn run(example: &Step<'_>, tree: &Path) -> Run {
    if example.command.starts_with("quorate ") {
        return console::run(example, tree);
    }

    let output = clone::command(&example.command, tree).output().expect("the shell starts");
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
    let tree = clone::create("slow_console");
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
