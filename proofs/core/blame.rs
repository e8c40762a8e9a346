//! Relates a failed proof to the edit of the core that has caused it.

use quorate_core_proof::executor::Program;
use quorate_core_proof::executor::program::split;
use quorate_core_proof::proof::Outcome;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Checks that each function with a contract or a loop invariant exists.
pub(crate) fn check_names(program: &Program, harness: &[PathBuf]) -> Result<(), String> {
    let names = program.replacements.values().map(|(name, _)| name).chain(program.loops.keys());
    let missing = names.filter(|name| {
        let key = split(name);
        let exists = program.core.contains_key(&key) || program.harness.contains_key(&key);
        !exists && !matches!(key.1, "open" | "seal")
    });
    let Some(name) = missing.min() else { return Ok(()) };
    // A step names its functions by the variants of an enum, or by strings.
    let short = split(name).1;
    let forms = [format!("\"{name}\""), format!("\"{short}\""), format!("    {short},")];
    let mut places = Vec::new();
    for file in harness {
        let text = quorate_text::read(file, 1 << 20).unwrap_or_default();
        let lines =
            text.lines().zip(1..).filter(|(line, _)| forms.iter().any(|x| line.contains(x)));
        places.extend(lines.map(|(_, line)| format!("{}:{line}", file.display())));
    }
    let places = places.join(", ");
    Err(format!(
        "the core has no function `{name}`. If you have renamed it, rename it in {places} too."
    ))
}

/// Adds to each failure the uncommitted edits in the functions on its path.
pub(crate) fn with_edits(mut outcome: Outcome, program: &Program, core: &Path) -> Outcome {
    for failure in &mut outcome.failures {
        let ran = program.core.values().filter(|function| failure.executed.contains(function.name));
        let mut edits = Vec::new();
        for file in ran.map(|function| function.at.file).collect::<BTreeSet<_>>() {
            for line in edited_lines(core, file).unwrap_or_default() {
                let above =
                    program.core.values().filter(|x| x.at.file == file && x.at.line <= line);
                let name = above.max_by_key(|function| function.at).map_or("", |x| x.name);
                edits
                    .extend(failure.executed.get(name).map(|_| format!("{file}:{line} in {name}")));
            }
        }
        if !edits.is_empty() {
            let row = format!("\n    edited on this path: {}\n", edits.join(", "));
            failure.report = failure.report.replacen('\n', &row, 1);
        }
    }
    outcome
}

/// Returns the first line of each difference from the last commit. Without git, there are none.
fn edited_lines(core: &Path, file: &str) -> Option<Vec<usize>> {
    let mut show = Command::new("git");
    show.args(["show", &format!("HEAD:./src/core/{file}")]);
    let mut show = show.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
    let diff = Command::new("git")
        .args(["diff", "--no-index", "--no-color", "--no-ext-diff", "-U0", "--", "-"])
        .arg(core.join(file))
        .stdin(show.stdout.take()?)
        .output();
    let diff = String::from_utf8(show.wait().ok()?.success().then_some(diff)?.ok()?.stdout).ok()?;
    let hunks = diff.lines().filter_map(|line| line.strip_prefix("@@ ")?.split_once('+'));
    hunks.map(|(_, new)| new.split([',', ' ']).next()?.parse().ok()).collect()
}
