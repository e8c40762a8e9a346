//! `cargo xtask renew`: renews the files that are derived from the core, after a change of it.
//!
//! **It records how the core behaves, but never what is expected of it.** A verdict, an exit code,
//! an `expect` of a scenario, the bug of a mutation and the stored files of releases stay as they
//! are. So a check that a bug has failed still fails afterwards.

mod comments;
mod counts;
mod merge;
mod outputs;
mod patches;

use crate::mutants::tree::source_files;
use crate::{USAGE_ERROR, workspace_root};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The steps that compare derived files.
pub(crate) const STEPS: [&str; 5] = ["tests", "pinned", "models", "convergence", "patches"];

/// What a run says if one of these steps has failed.
pub(crate) const ADVICE: &str = "If you have changed the core, run `cargo xtask renew`. \
    It renews the stored patches, counts and outputs.\n\
    A test of the checker that still fails, and only scripts the old core, belongs in \
    tests/pinned.txt.";

/// A kind of derived files.
struct Part {
    name: &'static str,
    renew: fn() -> Result<Leftovers, String>,
}

/// The outputs come last, because they quote the counts.
const PARTS: [Part; 3] = [
    Part { name: "patches", renew: patches::renew },
    Part { name: "counts", renew: counts::renew },
    Part { name: "outputs", renew: outputs::renew },
];

/// What was not renewed, each with its reason.
#[derive(Default)]
struct Leftovers {
    /// These fail a job of the pull request. The change may be wrong.
    refused: Vec<String>,
    /// These fail only the weekly workflow, and need an edit by hand.
    for_later: Vec<String>,
}

/// Renews the named parts, or all. Returns the exit code.
pub(crate) fn run(wanted: &[String]) -> u8 {
    if let Some(unknown) = wanted.iter().find(|name| PARTS.iter().all(|part| part.name != *name)) {
        eprintln!("part: {unknown:?}; expected patches, counts or outputs");
        return USAGE_ERROR;
    }

    let before = contents();
    let mut all = Leftovers::default();
    for part in PARTS {
        if !wanted.is_empty() && wanted.iter().all(|name| name != part.name) {
            continue;
        }
        println!("== renews the {}", part.name);
        match (part.renew)() {
            Ok(Leftovers { refused, for_later }) => {
                all.refused.extend(refused);
                all.for_later.extend(for_later);
            }
            Err(problem) => all.refused.push(format!("{}: {problem}", part.name)),
        }
        // The later parts would record the behaviour of a core that may be wrong.
        if !all.refused.is_empty() {
            break;
        }
    }

    let mut after = contents();
    after.retain(|file, content| before.get(file) != Some(content));
    report(&Vec::from_iter(after.into_keys()), &all)
}

/// Returns the content of each file of the source tree that can be read.
fn contents() -> BTreeMap<PathBuf, Vec<u8>> {
    let root = workspace_root();
    let read = |file: PathBuf| std::fs::read(root.join(&file)).ok().map(|bytes| (file, bytes));
    source_files(&root).unwrap_or_default().into_iter().filter_map(read).collect()
}

/// Prints what has changed and what has not. Returns the exit code.
fn report(changed: &[PathBuf], leftovers: &Leftovers) -> u8 {
    println!();
    for file in changed {
        println!("renewed {}", file.display());
    }
    for why in &leftovers.for_later {
        println!("LEFT ALONE {why}");
    }
    for why in &leftovers.refused {
        println!("REFUSED {why}");
    }

    let renewed = format!("files renewed: {}", changed.len());
    if !leftovers.refused.is_empty() {
        println!(
            "FAILED: {renewed}. What is refused may be a bug in your change. Mend it, and run \
             this command again for the remaining files."
        );
        return 1;
    }
    if !leftovers.for_later.is_empty() {
        println!(
            "INCOMPLETE: {renewed}. What is left alone fails the weekly workflow until you edit \
             it, but no pull request."
        );
        return 2;
    }
    println!("RENEWED: {renewed}. Read `git diff` before you commit.");
    0
}
