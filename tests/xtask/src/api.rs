//! The step `api`: compares the Rust API of all published crates with that of releases.
//!
//! An item that a release has shown stays promised after we hide it. But `cargo-semver-checks`
//! reports the hiding as a break, and ignores most changes of a hidden item. So it gets a copy of
//! this tree in which nothing is hidden. A release keeps its attributes, so that its internal items
//! are not compared.

use crate::commands::run_line;
use crate::mutants::tree::Tree;
use crate::previous::{self, SOURCE};
use crate::tally::Tally;
use crate::workspace_root;
use std::collections::BTreeSet;
use std::fs;

/// The releases that were the last to show some item. No later release can guard that item.
const PERMANENT_BASELINES: &[&str] = &["3afe2dd04e8ca6096f3a6af48638aa555d1c919a"];

/// The folder of the copy in which nothing is hidden.
const UNHIDDEN: &str = "target/unhidden";

/// Refuses every breaking change, whatever the version numbers are.
const API: &[&str] = &[
    "target/tools/bin/cargo-semver-checks",
    "semver-checks",
    "--workspace",
    "--release-type=minor",
    "--manifest-path",
    UNHIDDEN,
    "--baseline-root",
    SOURCE,
];

/// Compares this tree with the previous release and with the permanent baselines.
pub(crate) fn run() -> Tally {
    compare_all().unwrap_or_else(|problem| Tally::failure(&problem))
}

fn compare_all() -> Result<Tally, String> {
    let copy = Tree::new(workspace_root(), workspace_root().join(UNHIDDEN));
    copy.restore()?;
    copy.edit_rust_files(unhide)?;
    let previous = previous::commit()?;
    let releases: BTreeSet<&str> =
        PERMANENT_BASELINES.iter().copied().chain([previous.as_str()]).collect();
    Ok(releases.into_iter().map(compare).sum())
}

/// Removes the attributes that hide items or a whole crate. All lines keep their numbers.
fn unhide(source: &str) -> String {
    source.replace("#[doc(hidden)]", "").replace("#![cfg_attr(doc, doc(hidden))]", "")
}

/// Compares the copy with the release of this commit.
fn compare(commit: &str) -> Tally {
    if let Err(tally) = previous::unpack_commit("api", commit) {
        return tally;
    }
    let lock = |folder| fs::read_to_string(workspace_root().join(folder).join("Cargo.lock"));
    let (today, release) = match (lock("."), lock(SOURCE)) {
        (Ok(today), Ok(release)) => (today, release),
        (Err(error), _) | (_, Err(error)) => {
            return Tally::failure(&format!("Cargo.lock: {error}"));
        }
    };
    // The tool fails on a crate that the release lacks.
    let excluded = new_crates(&today, &release).into_iter().flat_map(|name| ["--exclude", name]);
    // The tool makes a project for each crate. In one build directory, they share their dependencies.
    let shared = workspace_root().join("target/api").display().to_string();
    let words: Vec<&str> = API.iter().copied().chain(excluded).collect();
    run_line("api", &words, &[("CARGO_BUILD_BUILD_DIR", &shared)])
}

/// Returns our crates that only the first of two lock files has.
fn new_crates<'a>(today: &'a str, release: &str) -> Vec<&'a str> {
    let new = today.lines().filter(|line| !release.lines().any(|known| known == *line));
    let names = new.filter_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
    names.filter(|name| name.starts_with("quorate-")).collect()
}

#[cfg(test)]
mod tests {
    use super::{new_crates, unhide};

    #[test]
    fn only_our_new_crates_are_excluded() {
        let release = "name = \"quorate-core\"\n";
        let today = format!("{release} \"quorate-a\",\nname = \"quorate-a\"\nname = \"strsim\"\n");
        assert_eq!(new_crates(&today, release), ["quorate-a"]);
    }

    #[test]
    fn hidden_crates_and_items_are_compared() {
        let source = "#![cfg_attr(doc, doc(hidden))]\n#[doc(hidden)]\npub mod a;\n";
        assert_eq!(unhide(source), "\n\npub mod a;\n");
    }
}
