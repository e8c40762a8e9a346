//! File formats, compared with the files that the binary writes.

use crate::fields::Fields;
use crate::page::{Page, code};
use crate::{HARNESS, assert_same, output};
use std::fs;
use std::path::Path;

const PAGE: Page = Page(include_str!("../../src/guide/reference_formats.md"));
pub(crate) const SERVER: Page = Page(include_str!("../../src/guide/server/reference_files.md"));

// The layout that is specified beside its code.
const SEARCH: Page = Page(include_str!("../../models/search/README.md"));

pub(crate) fn read(path: impl AsRef<Path>) -> Vec<u8> {
    let path = path.as_ref();
    fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

pub(crate) fn list(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).expect("a directory");
    entries.map(|entry| entry.expect("an entry").file_name().display().to_string()).collect()
}

/// Returns the first bytes and the version of a format, as the overview of its page states them.
pub(crate) fn overview(format: &str) -> (Vec<u8>, u32) {
    let rows = [PAGE.rows("format"), SERVER.rows("format")].concat();
    let row = rows.into_iter().find(|row| row[0].starts_with(&format!("[{format}")));
    let row = row.expect("a documented format");
    (code(&row[2]).concat().replace("\\0", "\0").into_bytes(), row[1].parse().expect("a version"))
}

/// Asserts that a file begins with its magic text and its version, in decimal.
#[track_caller]
pub(crate) fn assert_text_start(format: &str, file: &[u8]) {
    let (magic, version) = overview(format);
    let rest = file.strip_prefix(&magic[..]).unwrap_or_else(|| panic!("{format}: other magic"));
    assert!(rest.trim_ascii_start().starts_with(version.to_string().as_bytes()), "{format}");
}

#[test]
fn files_of_checks() {
    let directory = HARNESS.directory("files_of_checks");
    let json = |name| serde_json::from_slice(&read(directory.join(name))).expect("JSON");

    output(&directory, "simulate --steps 50 --coverage coverage.json", 0);
    let coverage: serde_json::Value = json("coverage.json");
    assert_eq!(coverage["version"], overview("coverage").1);
    Fields::of(PAGE, "Coverage file").assert_describes(&[coverage]);

    output(&directory, "check small --servers 1 --wipes 1 --save run.txt", 1);
    assert_text_start("scenario", &read(directory.join("run.txt")));
}

#[test]
fn files_of_checkpoints() {
    let directory = HARNESS.directory("checkpoints");
    for search in ["dfs", "disk"] {
        let limit = "--threads 1 --state-limit 100";
        output(
            &directory,
            &format!("check deep --search {search} --checkpoint {search} {limit}"),
            2,
        );
    }
    assert_text_start("checkpoint", &read(directory.join("dfs/pending")));
    assert_text_start("checkpoint", &read(directory.join("disk/worker-0/committed")));

    let of_worker = list(&directory.join("disk/worker-0")).into_iter().map(|name| {
        format!("worker-N/{}", if name.starts_with("level-") { "level-N" } else { &name })
    });
    // This file exists only between the two phases of a checkpoint.
    let actual = of_worker.chain(["worker-N/prepared".into()]).chain(list(&directory.join("dfs")));
    let documented = SEARCH.rows("search").into_iter().flat_map(|row| code(&row[1]));
    assert_same("checkpoints", documented, actual);
}
