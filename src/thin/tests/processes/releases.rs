//! The files that the small cluster of each release has written, in `tests/compatibility`.
//!
//! The files name fixed ports, so the test recovers them without starting their servers.

use crate::HARNESS;
use quorate_core::{Index, Payload, State};
use quorate_thin::disk::{Disk, Identity};
use quorate_thin::store::{Answer, Command, Store};
use serde_json::{Map, Value};
use std::fs;
use std::path::{Path, PathBuf};

const FILES: &str = "files/small_cluster";

fn releases() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/compatibility");
    let folders = fs::read_dir(root).unwrap().map(|entry| entry.unwrap().path());
    folders.filter(|folder| folder.join(FILES).exists()).collect()
}

/// Asserts that the log of a server gives the answers that the release gave: `KEY ANSWER`.
fn assert_answers(state: &State<Command>, answers: &str) {
    let mut store = Store::default();
    for entry in state.log.after(Index::ZERO, usize::MAX) {
        if let Payload::Command(command) = &entry.payload {
            store.execute(command);
        }
    }

    assert!(answers.contains(" value "));
    for line in answers.lines() {
        let (key, answer) = line.split_once(' ').unwrap();
        let value = answer.strip_prefix("value ").map(String::from);
        assert_eq!(store.execute(&Command::Get { key: key.into() }), Answer::Value(value), "{key}");
    }
}

/// Asserts that an identity has each field of the second line of its file.
fn assert_identity(identity: &Identity, file: &Path) {
    let text = fs::read_to_string(file).unwrap();
    let (_checksum, json) = text.lines().nth(1).unwrap().split_once(' ').unwrap();
    let stored: Map<String, Value> = serde_json::from_str(json).unwrap();

    let recovered = serde_json::to_value(identity).unwrap();
    for (field, value) in stored {
        assert_eq!(recovered[&field], value, "{field}");
    }
}

#[test]
fn files_of_each_release_open_whole() {
    let mut opened = 0;
    for release in releases() {
        let content = |name: &str| fs::read_to_string(release.join("content").join(name)).unwrap();
        for line in content("small_cluster_states.txt").lines() {
            let (name, expected) = line.split_once(' ').unwrap();
            let copy = HARNESS.directory(&format!("release {opened}")).join(name);
            fs::write(&copy, fs::read(release.join(FILES).join(name)).unwrap()).unwrap();

            let (_, identity, state) = Disk::recover(&copy).unwrap();
            assert_eq!(format!("{}.log", identity.id), name);
            assert_identity(&identity, &copy);
            let vote = state.voted_for.map_or("null".into(), |server| server.get().to_string());
            let found = format!("{} {vote} {}", state.current_term.0, state.log.last_index().0);
            assert_eq!(found, expected, "{name} of {}", release.display());
            assert_answers(&state, &content("small_cluster_store.txt"));
            opened += 1;
        }
    }
    assert!(opened >= 3, "only {opened} files");
}
