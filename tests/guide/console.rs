//! Runs the commands in the `console` blocks of the manual and the README.
//!
//! Each command must print the [quoted](crate::quotation) lines below it, and exit with the code of
//! the verdict among them. Commands that need [a cluster](crate::sessions) or much time belong in
//! other blocks.
//! A `tla` block that begins with the comment `\* NAME.tla` is a file for the commands.
//!
//! A line `^C` interrupts the command once it has printed the lines above. A short time limit
//! would end the command before those lines on a slow machine.

use crate::page::{Page, read, root};
use crate::quotation;
use quorate_support::{Signal, is_progress, shell, signal};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Command;
use std::{fs, io};

/// The ways in which a page calls the program.
const PROGRAMS: [&str; 3] = ["quorate ", "cargo quorate ", "cargo run --release -- "];

/// The line with which a terminal shows Ctrl-C.
const INTERRUPT: &str = "^C";

/// The verdicts of unsuccessful commands, with their exit codes. The first one that occurs counts.
const FAILURES: [(&str, i32); 5] =
    [("VIOLATED", 1), ("VACUOUS", 1), ("COUNT CHANGED", 1), ("INCOMPLETE", 2), ("NOT RUN", 2)];

/// A command of a page, and the output that the page shows.
struct Example<'a> {
    arguments: &'a str,
    shown: Vec<&'a str>,
}

/// The result of a command.
struct Run {
    code: Option<i32>,
    /// Standard output and standard error, as a terminal shows them.
    output: String,
}

fn examples(page: &Page) -> Vec<Example<'_>> {
    let blocks = page.blocks().into_iter().filter(|block| block.language == "console");
    let mut examples: Vec<Example<'_>> = Vec::new();
    for line in blocks.flat_map(|block| block.lines) {
        let Some(command) = line.strip_prefix("$ ") else {
            examples.last_mut().expect("a command before its output").shown.push(line);
            continue;
        };
        let arguments = PROGRAMS.iter().find_map(|program| command.strip_prefix(program));
        let arguments = arguments.unwrap_or_else(|| panic!("{}: cannot run {line}", page.name));
        examples.push(Example { arguments, shown: Vec::new() });
    }
    examples
}

/// Writes the files that a page shows.
fn write_files(page: &Page, directory: &Path) {
    for block in page.blocks().into_iter().filter(|block| block.language == "tla") {
        let name = block.lines.first().and_then(|line| line.strip_prefix("\\* "));
        if let Some(name) = name.filter(|name| name.ends_with(".tla")) {
            fs::write(directory.join(name), block.lines.join("\n")).expect("a folder");
        }
    }
}

fn run(example: &Example<'_>, directory: &Path) -> Run {
    // Saved runs are in the working directory, and scenarios in the repository.
    let located = |word: String| match word.starts_with("tests/") {
        true => root().join(word).into_os_string(),
        false => word.into(),
    };
    let (reader, writer) = io::pipe().expect("a pipe");
    let mut child = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .env_remove("CARGO_PKG_NAME")
        .args(shell::words(example.arguments).into_iter().map(located))
        .current_dir(directory)
        // `quorate ci` must not report to the job that runs this test.
        .env_remove("GITHUB_ACTIONS")
        .env_remove("GITHUB_STEP_SUMMARY")
        .stdout(writer.try_clone().expect("a second end of the pipe"))
        .stderr(writer)
        .spawn()
        .expect("the command starts");

    let interrupt = example.shown.iter().position(|line| *line == INTERRUPT);
    let mut awaited = interrupt.map(|end| reproducible(example.shown[..end].iter().copied()));
    let mut output = String::new();
    let mut reader = BufReader::new(reader);
    while reader.read_line(&mut output).expect("text") > 0 {
        if let Some(lines) = &awaited
            && quotation::compare(lines, &reproducible(output.lines())).is_ok()
        {
            signal(Signal::INT, child.id());
            output += &format!("{INTERRUPT}\n");
            awaited = None;
        }
    }
    Run { code: child.wait().expect("the command ends").code(), output }
}

/// Removes the lines with times, rates and memory: the row `took`, and progress reports.
fn reproducible<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    lines.filter(|line| !line.starts_with("  took ") && !is_progress(line)).collect()
}

impl Example<'_> {
    fn compare(&self, run: &Run) -> Result<(), String> {
        let shown = reproducible(self.shown.iter().copied());
        if shown.iter().all(|line| ["", "..."].contains(&line.trim())) {
            return Err("the page shows no output".into());
        }
        quotation::compare(&shown, &reproducible(run.output.lines()))
            .map_err(|passage| format!("the output lacks these lines:\n{passage}"))?;
        let is_shown = |verdict| shown.iter().any(|line| line.contains(verdict));
        let code = FAILURES.iter().find(|(verdict, _)| is_shown(*verdict));
        let code = code.map_or(0, |(_, code)| *code);
        match run.code == Some(code) {
            true => Ok(()),
            false => Err(format!("the page implies exit code {code}, not {:?}", run.code)),
        }
    }
}

#[test]
fn commands_print_what_the_pages_show() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("guide files");
    // An interrupted run may have left the checkpoint of another build.
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).expect("a folder for saved runs");
    let mut pages = Page::all();
    pages.push(Page { name: "the top-level README".into(), text: read("README.md") });
    // A command that several pages show runs once.
    let mut runs = BTreeMap::new();
    let mut complaints = Vec::new();
    for page in &pages {
        write_files(page, &directory);
        for example in examples(page) {
            let arguments = example.arguments;
            let run = runs.entry(arguments).or_insert_with(|| run(&example, &directory));
            if let Err(why) = example.compare(run) {
                let (name, output) = (&page.name, &run.output);
                complaints.push(format!("{name}: quorate {arguments}: {why}\noutput:\n{output}"));
            }
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
    assert!(runs.len() >= 10, "only {} commands were found", runs.len());
}

#[test]
fn other_verdicts_counts_and_exit_codes_are_found() {
    let output = "VIOLATED after 3 steps\n  took       0.2 s\n";
    let agrees = |shown: &[&str], code| {
        let example = Example { arguments: "check", shown: shown.to_vec() };
        example.compare(&Run { code: Some(code), output: output.into() }).is_ok()
    };
    assert!(agrees(&["VIOLATED after 3 steps", "  took       9.9 s"], 1));
    assert!(!agrees(&["VIOLATED after 3 steps"], 0));
    assert!(!agrees(&["VIOLATED after 4 steps"], 1));
    assert!(!agrees(&["EXHAUSTED after 3 steps"], 0));
    assert!(!agrees(&["..."], 0));
}
