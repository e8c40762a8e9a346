//! Checks that the README of a folder has a map of all its subfolders.

use crate::source::File;
use std::collections::BTreeSet;

/// The folders whose README begins with a map.
pub(crate) const MAPPED: [&str; 2] = ["models", "tests"];

/// Checks that the section "Folders" of `readme` names each subfolder that has one of the `paths`.
pub(crate) fn check(readme: &File, paths: &[String]) -> Vec<String> {
    let folder = readme.path.trim_end_matches("README.md");
    let below = paths.iter().filter_map(|path| path.strip_prefix(folder)?.split_once('/'));
    let subfolders: BTreeSet<&str> = below.map(|(subfolder, _)| subfolder).collect();

    let mut sections = readme.text.split("\n## ");
    let map = sections.find(|section| section.starts_with("Folders\n")).unwrap_or_default();
    let missing = subfolders.into_iter().filter(|name| !map.contains(&format!("`{name}`")));
    missing
        .map(|name| format!("{}: add `{name}` to the section \"Folders\"", readme.path))
        .collect()
}

#[test]
fn missing_folders_are_found() {
    let readme = File::new("a/README.md", "# A\n## Folders\n| `b` |\n## Other\n`c`\n");
    let paths = ["a/b/inner/1.rs", "a/c/1.rs", "a/c/2.rs", "a/3.rs", "other/d/1.rs"];
    let complaints = check(&readme, &paths.map(String::from));
    assert_eq!(complaints, ["a/README.md: add `c` to the section \"Folders\""]);
}
