//! Rebases the stored patches that no longer apply.
//!
//! A patch that applies to an earlier version of its files is merged with the changes since then.
//! **A rebased patch adds and removes the same lines as before.** Any other outcome is a conflict,
//! and leaves the patch alone, because it could turn a mutation into another bug, or into none.

use super::merge::{self, Scratch, Version};
use super::{Leftovers, comments};
use crate::mutants::patch::{base_of, files_of, paths_in};
use crate::mutants::tree::git_apply_text;
use crate::workspace_root;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const FOLDERS: [&str; 6] = [
    "models/mutants",
    "models/variants",
    "models/edits",
    "models/edits/product",
    "models/faults",
    "tests/samples",
];

/// A copy of the patched files from the last renewal. If they are edited again before a commit, no
/// commit has the version that the patches fit.
const LAST_RENEWAL: &str = "target/renew/last";

/// The texts of patches, by their paths from the root.
type Patches = BTreeMap<PathBuf, String>;

/// The result for a patch that does not apply.
#[derive(Debug, PartialEq, Eq)]
enum Rebased {
    Text(String),
    Conflict(&'static str),
}

/// A patch with the patch that it builds on. That one is empty for most.
struct Stack<'a> {
    old_base: &'a str,
    new_base: &'a str,
    patch: &'a str,
}

/// Rebases the patches of the workspace.
pub(super) fn renew() -> Result<Leftovers, String> {
    renew_in(&workspace_root(), &FOLDERS)
}

fn renew_in(root: &Path, folders: &[&str]) -> Result<Leftovers, String> {
    let patches = read_all(root, folders)?;
    let rebaser = Rebaser { root, scratch: Scratch(root.join("target/renew/scratch")) };

    let mut leftovers = Leftovers::default();
    for (path, rebased) in rebaser.rebase_all(&patches)? {
        let name = path.display();
        match rebased {
            Rebased::Text(text) => {
                fs::write(root.join(&path), text).map_err(|error| format!("{name}: {error}"))?;
            }
            Rebased::Conflict(why) => leftovers.for_later.push(format!("{name}: {why}")),
        }
    }

    let files = BTreeSet::from_iter(patches.values().flat_map(|patch| files_of(patch)));
    merge::write(&root.join(LAST_RENEWAL), &merge::read(root, &files)?)?;
    Ok(leftovers)
}

fn read_all(root: &Path, folders: &[&str]) -> Result<Patches, String> {
    let mut patches = Patches::new();
    for folder in folders {
        for path in paths_in(&root.join(folder))? {
            let text = fs::read_to_string(&path);
            let text = text.map_err(|error| format!("{}: {error}", path.display()))?;
            patches.insert(path.strip_prefix(root).unwrap_or(&path).to_owned(), text);
        }
    }
    Ok(patches)
}

/// Computes new patches for a source tree, and writes only to its scratch folder.
struct Rebaser<'a> {
    root: &'a Path,
    scratch: Scratch,
}

impl Rebaser<'_> {
    /// Returns the result for each patch that does not apply.
    fn rebase_all(&self, patches: &Patches) -> Result<BTreeMap<PathBuf, Rebased>, String> {
        let mut bases_first = Vec::from_iter(patches);
        bases_first.sort_by_key(|(path, patch)| base_of(path, patch).is_some());

        let mut results = BTreeMap::new();
        for (path, patch) in bases_first {
            let base = base_of(path, patch).unwrap_or_default();
            let old_base = patches.get(&base).map_or("", String::as_str);
            let new_base = match results.get(&base) {
                Some(Rebased::Text(text)) => text,
                _ => old_base,
            };

            let both = [new_base, patch].concat();
            if git_apply_text(self.root, both.as_bytes(), &["--check"])?.is_err() {
                let rebased = self.rebase(&Stack { old_base, new_base, patch })?;
                results.insert(path.clone(), rebased);
            }
        }
        Ok(results)
    }

    fn rebase(&self, stack: &Stack<'_>) -> Result<Rebased, String> {
        let scratch = &self.scratch;
        let files = files_of(&[stack.old_base, stack.patch].concat());
        let Some(ours) = scratch.patched(&merge::read(self.root, &files)?, stack.new_base)? else {
            return Ok(Rebased::Conflict("the patch that it builds on has a conflict"));
        };
        let Some([mut base, mut theirs]) = self.earlier_application(stack, &files)? else {
            return Ok(Rebased::Conflict("it fits no commit that this clone has"));
        };

        comments::carry_over(&scratch.diff(&base, &ours)?, &mut base, &mut theirs);
        let Some(merged) = scratch.merged(&base, &ours, &theirs)? else {
            return Ok(Rebased::Conflict("the code has changed in or next to its lines"));
        };

        let diff = scratch.diff(&ours, &merged)?;
        if changed_lines(&diff) != changed_lines(&scratch.diff(&base, &theirs)?) {
            return Ok(Rebased::Conflict("the code now contains this edit, or a part of it"));
        }
        if scratch.patched(&ours, &diff)? != Some(merged) {
            return Err(format!("git has written a diff that does not give its merge:\n{diff}"));
        }

        let header = stack.patch.split_inclusive('\n').take_while(|line| line.starts_with('#'));
        Ok(Rebased::Text(header.collect::<String>() + &diff))
    }

    /// Returns the newest version of the files that a patch fits, before and after the patch.
    fn earlier_application(
        &self,
        stack: &Stack<'_>,
        files: &BTreeSet<String>,
    ) -> Result<Option<[Version; 2]>, String> {
        let log = self.git(Command::new("git").args(["log", "--format=%H", "--"]).args(files));
        let log = log.unwrap_or_default();
        let mut commits = log.lines().map(|commit| self.version_in(commit, files));
        let last_renewal = merge::read(&self.root.join(LAST_RENEWAL), files)?;

        for version in commits.next().into_iter().chain([last_renewal]).chain(commits) {
            if let Some(before) = self.scratch.patched(&version, stack.old_base)?
                && let Some(after) = self.scratch.patched(&before, stack.patch)?
            {
                return Ok(Some([before, after]));
            }
        }
        Ok(None)
    }

    fn version_in(&self, commit: &str, files: &BTreeSet<String>) -> Version {
        let text_of = |file: &String| {
            self.git(Command::new("git").args(["cat-file", "blob", &format!("{commit}:./{file}")]))
        };
        files.iter().map(|file| (file.clone(), text_of(file))).collect()
    }

    /// Returns the output of a query of the repository, if that has an answer.
    fn git(&self, query: &mut Command) -> Option<String> {
        let output = query.current_dir(self.root).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

/// Returns the lines that a diff adds and removes, in alphabetical order.
fn changed_lines(diff: &str) -> Vec<&str> {
    let mut lines = Vec::from_iter(diff.lines().filter(|line| line.starts_with(['+', '-'])));
    lines.sort_unstable();
    lines
}

#[cfg(test)]
mod tests;
