//! Runs the commands in the `console` blocks of the manual and the README.
//!
//! Each command must print the [quoted](crate::quotation) lines below it, and exit with the code of
//! the verdict among them. Commands that need [a cluster](crate::sessions) or [much
//! time](crate::slow_console) belong in other blocks.
//!
//! `$ echo $?` and a number state the exit code of the command above, which then needs no verdict.
//! If the page shows no output for such a command, it must print nothing.
//!
//! A block that begins with its name in a comment, such as `\* NAME.tla`, is a [file](FILES) for the
//! commands. All pages share one directory, and a command runs only once, however often they show
//! it. So a name must have the same content on all pages.
//!
//! A line `^C` interrupts the command once it has printed the lines above. A short time limit
//! would end the command before those lines on a slow machine.

use crate::page::{Page, root};
use crate::quotation;
use crate::step::{Step, steps};
use quorate_support::{Signal, is_progress, shell, signal};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Command;
use std::{fs, io};

/// The ways in which a page calls the program.
const PROGRAMS: [&str; 2] = ["quorate ", "cargo quorate "];

/// The line with which a terminal shows Ctrl-C.
const INTERRUPT: &str = "^C";

/// The kinds of files that a page can show: how a comment begins, and how the name ends.
const FILES: [(&str, &str); 5] =
    [("\\* ", ".tla"), ("\\* ", ".cfg"), ("# ", ".toml"), ("# ", ".txt"), ("; ", ".edn")];

/// The verdicts of unsuccessful commands, with their exit codes. The first one that occurs counts.
const FAILURES: [(&str, i32); 6] = [
    ("VIOLATED", 1),
    ("UNREACHABLE", 1),
    ("VACUOUS", 1),
    ("COUNT CHANGED", 1),
    ("INCOMPLETE", 2),
    ("NOT RUN", 2),
];

/// The result of a command.
pub(crate) struct Run {
    pub(crate) code: Option<i32>,
    /// Standard output and standard error, as a terminal shows them.
    pub(crate) output: String,
}

/// Returns the steps of all blocks of a page that have this language.
pub(crate) fn examples<'a>(page: &'a Page, language: &str) -> Vec<Step<'a>> {
    let blocks = page.blocks().into_iter().filter(|block| block.language == language);
    let lines = Vec::from_iter(blocks.flat_map(|block| block.lines));
    steps(&lines).unwrap_or_else(|why| panic!("{}: {why}", page.name))
}

/// Returns the command without the name of the program.
fn arguments(command: &str) -> &str {
    let arguments = PROGRAMS.iter().find_map(|program| command.strip_prefix(program));
    arguments.unwrap_or_else(|| panic!("a console block cannot run {command}"))
}

/// Returns the name of a file, if the line is a comment with nothing else.
fn file_name(line: &str) -> Option<&str> {
    let (comment, _) = FILES.into_iter().find(|&(_, extension)| line.ends_with(extension))?;
    line.strip_prefix(comment).filter(|name| !name.contains([' ', '/']))
}

/// Returns the content of each file that the pages show.
pub(crate) fn files(pages: &[Page]) -> Result<BTreeMap<&str, String>, String> {
    let mut files = BTreeMap::new();
    for block in pages.iter().flat_map(Page::blocks) {
        let Some(name) = block.lines.first().copied().and_then(file_name) else { continue };
        let content = block.lines.join("\n");
        let earlier = files.insert(name, content.clone());
        if earlier.is_some_and(|earlier| earlier != content) {
            return Err(format!("two different files are named {name}"));
        }
    }
    Ok(files)
}

pub(crate) fn run(example: &Step<'_>, directory: &Path) -> Run {
    // Saved runs are in the working directory, and scenarios in the repository.
    let located = |word: String| match word.starts_with("tests/") {
        true => root().join(word).into_os_string(),
        false => word.into(),
    };
    let (reader, writer) = io::pipe().expect("a pipe");
    let mut child = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .env_remove("CARGO_PKG_NAME")
        .args(shell::words(arguments(&example.command)).into_iter().map(located))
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

/// Returns the exit code of the verdict among these lines.
fn verdict_code(lines: &[&str]) -> i32 {
    let is_shown = |verdict: &str| lines.iter().any(|line| line.contains(verdict));
    let failure = FAILURES.into_iter().find(|&(verdict, _)| is_shown(verdict));
    failure.map_or(0, |(_, code)| code)
}

pub(crate) fn compare(example: &Step<'_>, run: &Run) -> Result<(), String> {
    let shown = reproducible(example.shown.iter().copied());
    let printed = reproducible(run.output.lines());
    if example.code.is_none() && quotation::is_empty(&shown) {
        return Err("the page shows neither output nor an exit code".into());
    }
    if shown.iter().all(|line| line.trim().is_empty()) && !printed.is_empty() {
        return Err("the page implies that the command prints nothing".into());
    }
    quotation::compare(&shown, &printed)
        .map_err(|passage| format!("the output lacks these lines:\n{passage}"))?;

    let code = example.code.unwrap_or_else(|| verdict_code(&shown));
    match run.code == Some(code) {
        true => Ok(()),
        false => Err(format!("the page implies exit code {code}, not {:?}", run.code)),
    }
}

#[test]
fn commands_print_what_the_pages_show() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("guide files");
    // An interrupted run may have left the checkpoint of another build.
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).expect("a folder for saved runs");
    let mut pages = Page::all();
    pages.push(Page::readme());
    for (name, content) in files(&pages).expect("one content for each name") {
        fs::write(directory.join(name), content).expect("a folder");
    }

    let mut runs = BTreeMap::new();
    let mut complaints = Vec::new();
    for page in &pages {
        for example in examples(page, "console") {
            let arguments = arguments(&example.command);
            let run = runs.entry(arguments.to_owned()).or_insert_with(|| run(&example, &directory));
            if let Err(why) = compare(&example, run) {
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
        let example = Step { command: "quorate check".into(), shown: shown.to_vec(), code: None };
        compare(&example, &Run { code: Some(code), output: output.into() }).is_ok()
    };
    assert!(agrees(&["VIOLATED after 3 steps", "  took       9.9 s"], 1));
    assert!(!agrees(&["VIOLATED after 3 steps"], 0));
    assert!(!agrees(&["VIOLATED after 4 steps"], 1));
    assert!(!agrees(&["EXHAUSTED after 3 steps"], 0));
    assert!(!agrees(&["..."], 0));
}

/// Returns a page with one code block.
fn page_with(language: &str, content: &str) -> Page {
    Page { name: "example".into(), text: format!("```{language}\n{content}\n```\n") }
}

#[test]
fn stated_exit_codes_and_silence_are_checked() {
    let agrees = |shown: &str, output: &str, code: i32| {
        let page = page_with("console", &format!("$ quorate check\n{shown}"));
        let run = Run { code: Some(code), output: output.into() };
        compare(&examples(&page, "console")[0], &run).is_ok()
    };
    assert!(agrees("refused\n$ echo $?\n64", "refused\n", 64));
    assert!(!agrees("refused\n$ echo $?\n64", "refused\n", 65));
    assert!(!agrees("refused\n$ echo $?\n64", "accepted\n", 64));
    assert!(!agrees("refused", "refused\n", 64));

    assert!(agrees("$ echo $?\n0", "", 0));
    assert!(agrees("...\n$ echo $?\n0", "a warning\n", 0));
    assert!(!agrees("$ echo $?\n0", "a warning\n", 0));
    assert!(!agrees("", "", 0));
}

#[test]
fn a_file_has_a_name_and_one_content() {
    let count = |blocks: [&str; 2]| {
        let pages = blocks.map(|block| page_with("text", block));
        files(&pages).ok().map(|files| files.len())
    };
    assert_eq!(count(["# a.toml\nid = 1", "\\* a.cfg"]), Some(2));
    assert_eq!(count(["# a.toml\nid = 1", "# a.toml\nid = 1"]), Some(1));
    assert_eq!(count(["# a.toml\nid = 1", "# a.toml\nid = 2"]), None);
    assert_eq!(count(["# Add this to a.toml", "id = 1\n# a.toml"]), Some(0));
}
