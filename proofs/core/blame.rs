//! Relates a failed proof to the edit of the core that has caused it.

use quorate_core_proof::executor::program::MAX_SOURCE_BYTES;
use quorate_core_proof::executor::{ItemPath, Program};
use quorate_core_proof::proof::Outcome;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Checks that each function with a contract or a loop invariant exists.
pub(crate) fn check_names(program: &Program, harness: &[PathBuf]) -> Result<(), String> {
    let is_missing = |name: &&'static str| {
        let path = ItemPath::parse(name);
        let exists = program.core.contains_key(&path) || program.harness.contains_key(&path);
        // The conversions of a model replace no function.
        !exists && !matches!(path.name, "open" | "seal")
    };
    let replaced = program.replacements.values().map(|replacement| replacement.name);
    let proved = program.contracts.iter().map(|contract| contract.function);
    let names = replaced.chain(proved).chain(program.loops.keys().copied());
    let Some(name) = names.filter(is_missing).min() else { return Ok(()) };

    let places = mentions(name, harness).join(", ");
    Err(format!(
        "the core has no function `{name}`. If you have renamed it, rename it in {places} too."
    ))
}

/// Returns the lines of the harness that name a function. A private one has only one such line.
fn mentions(name: &'static str, harness: &[PathBuf]) -> Vec<String> {
    let read = |file: &PathBuf| quorate_text::read(file, MAX_SOURCE_BYTES).unwrap_or_default();
    let texts = Vec::from_iter(harness.iter().map(read));
    let is_contract = |line: &str| line.starts_with("#[proves(") && line.contains(name);

    // The steps that prove a contract may select the function by a variant of an enum.
    let mut forms = vec![format!("\"{name}\"")];
    if texts.iter().flat_map(|text| text.lines()).any(is_contract) {
        let short = ItemPath::parse(name).name;
        forms.extend([format!("\"{short}\""), format!("    {short},")]);
    }

    let mut places = Vec::new();
    for (file, text) in harness.iter().zip(&texts) {
        for (number, line) in (1..).zip(text.lines()) {
            if is_contract(line) || forms.iter().any(|form| line.contains(form)) {
                places.push(format!("{}:{number}", file.display()));
            }
        }
    }
    places
}

/// Adds to each failure the uncommitted edits in the functions on its path.
pub(crate) fn with_edits(mut outcome: Outcome, program: &Program, core: &Path) -> Outcome {
    for failure in &mut outcome.failures {
        let edits = edits_in(&failure.executed, program, core);
        if !edits.is_empty() {
            // The row follows the heading of the report.
            let row = format!("\n    edited on this path: {}\n", edits.join(", "));
            failure.report = failure.report.replacen('\n', &row, 1);
        }
    }
    outcome
}

/// Describes the uncommitted edits in some functions of the core.
fn edits_in(executed: &BTreeSet<&str>, program: &Program, core: &Path) -> Vec<String> {
    let functions = program.core.values().filter(|function| executed.contains(function.name));
    let files: BTreeSet<&str> = functions.map(|function| function.at.file).collect();

    let mut described = Vec::new();
    for file in files {
        for (line, name) in edited_items(program, core, file) {
            if executed.contains(name) {
                described.push(format!("{file}:{line} in {name}"));
            }
        }
    }
    described
}

/// Returns the functions and constants of the core that have uncommitted edits.
pub(crate) fn edited_functions(program: &Program, core: &Path) -> BTreeSet<&'static str> {
    let edits = program.files.iter().flat_map(|file| edited_items(program, core, file));
    edits.map(|(_, name)| name).collect()
}

/// Returns the first line of each uncommitted edit of a file, with its function or constant.
fn edited_items(program: &Program, core: &Path, file: &str) -> Vec<(usize, &'static str)> {
    let lines = edited_lines(core, file).unwrap_or_default();
    lines.into_iter().filter_map(|line| Some((line, item_around(program, file, line)?))).collect()
}

/// Returns the last function or constant that begins at or before a line.
fn item_around(program: &Program, file: &str, line: usize) -> Option<&'static str> {
    let above = program.core.values().filter(|item| item.at.file == file && item.at.line <= line);
    above.max_by_key(|item| item.at).map(|item| item.name)
}

/// Returns the first line of each difference from the last commit. Without git, there are none.
fn edited_lines(core: &Path, file: &str) -> Option<Vec<usize>> {
    // The folder may be a copy outside of the repository, so the old text comes through a pipe.
    let mut show = Command::new("git");
    show.args(["show", &format!("HEAD:./src/core/{file}")]);
    let mut show = show.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
    let diff = Command::new("git")
        .args(["diff", "--no-index", "--no-color", "--no-ext-diff", "-U0", "--", "-"])
        .arg(core.join(file))
        .stdin(show.stdout.take()?)
        .output();
    let status = show.wait().ok()?;
    if !status.success() {
        return None;
    }

    // A hunk begins with `@@ -old,count +new,count @@`, where the counts are optional.
    let diff = String::from_utf8(diff.ok()?.stdout).ok()?;
    let hunks = diff.lines().filter_map(|line| line.strip_prefix("@@ ")?.split_once('+'));
    hunks.map(|(_, new)| new.split([',', ' ']).next()?.parse().ok()).collect()
}
