//! The files and the peer protocol of the full server, compared with those of the binary.

use crate::fields::Fields;
use crate::formats::{SERVER, assert_text_start, list, overview, read};
use crate::page::{Page, code};
use crate::{HARNESS, SERVERS, assert_same, output};
use quorate_kv::resp::Value;
use quorate_peers::handshake;
use std::collections::BTreeMap;

// The layouts that are specified beside their code.
const WAL: Page = Page(include_str!("../../src/replica/wal/FORMAT.md"));
const PEERS: Page = Page(include_str!("../../src/replica/peers/README.md"));

/// Asserts that a file begins with its magic bytes and its version, as a number of four bytes.
#[track_caller]
fn assert_binary_start(format: &str, file: &[u8]) {
    let (magic, version) = overview(format);
    assert_eq!(file[..magic.len() + 4], [&magic[..], &version.to_le_bytes()].concat(), "{format}");
}

/// Cuts bytes into the fields of the table in a section. The fields must leave no gaps.
fn layout<'a>(heading: &str, bytes: &'a [u8]) -> BTreeMap<String, &'a [u8]> {
    let (mut fields, mut end) = (BTreeMap::new(), 0);
    for row in WAL.section(heading).rows("offset") {
        assert_eq!(row[0], end.to_string(), "{heading}: the offset of {}", row[2]);
        let start = end;
        end = row[1].parse().map_or(bytes.len(), |length: usize| start + length);
        fields.insert(row[2].clone(), &bytes[start..end]);
    }
    fields
}

fn compare_log(segment: &[u8]) {
    assert_binary_start("log", segment);
    let header = layout("Segment", segment);
    assert_eq!(header["server"], 1_u32.to_le_bytes());
    assert_eq!(header["number"], 1_u64.to_le_bytes());
    assert_eq!(header["length"], (segment.len() as u64).to_le_bytes());
    let name = header["name"].iter().take_while(|byte| **byte != 0).count();
    assert_eq!(header["name length"], (name as u32).to_le_bytes());

    // The first batch has one record, the initial members.
    let batch = layout("Batch", &segment[512..]);
    assert_eq!((batch["kind"], batch["number"]), (&b"QBAT"[..], &1_u64.to_le_bytes()[..]));
    let record = batch["content"];
    let length = u32::from_le_bytes(record[1..5].try_into().expect("four bytes"));
    assert_eq!(batch["length"], u64::from(5 + length).to_le_bytes());
    assert_eq!(WAL.section("Record").rows("kind")[0][..2], [&record[0].to_string(), "`Founding`"]);
}

/// Walks through the backup of a store with one key, by the lengths in the tables.
fn compare_backup(backup: &[u8]) {
    assert_binary_start("snapshot", backup);
    let (mut rest, mut next_length) = (&backup[12..], 0);
    let mut fields = BTreeMap::new();
    let rows = WAL.section("Snapshot and backup").rows("length").into_iter();
    for row in rows.filter(|row| row[1] != "data") {
        let (field, after) = rest.split_at(row[0].parse().unwrap_or(next_length));
        next_length = field.first().map_or(0, |low| usize::from(*low));
        fields.insert(row[1].clone(), field);
        rest = after;
    }
    assert_eq!(fields["keys"], 1_u64.to_le_bytes());
    assert_eq!((fields["key"], fields["value"]), (&b"greeting"[..], &b"hello"[..]));
    assert_eq!(fields["deadline"], (1_u64 << 50).to_le_bytes());
    assert_eq!(rest, [&[0; 4], fields["checksum"]].concat(), "an empty piece ends the file");
}

#[test]
fn files_of_a_server() {
    let mut cluster = SERVERS.prepare("formats", 1, &[]);
    cluster.is_recorded = true;
    cluster.start_all();
    let set = ["SET", "greeting", "hello", "PXAT", &(1_u64 << 50).to_string()];
    assert_eq!(cluster.connect(0).request(&set).expect("a reply"), Value::OK);
    output(&cluster.directory, &format!("backup {} backup", cluster.client_ports()[0]), 0);
    cluster.stop(0);

    let documented = SERVER.section("Data directory").names("file");
    for name in list(&cluster.data(0)) {
        assert!(documented.contains(&name), "the reference lacks the file {name}");
    }
    compare_log(&read(cluster.data(0).join("segment-00000001.wal")));
    compare_backup(&read(cluster.directory.join("backup")));
    assert_text_start("recording", &read(cluster.recordings().join("n1-000001.record")));
}

#[test]
fn progress_of_a_simulation() {
    let directory = HARNESS.directory("progress");
    let line = "simulate-servers --seeds 1 --servers 1 --duration 1s --progress progress.json";
    output(&directory, line, 0);
    let progress = serde_json::from_slice(&read(directory.join("progress.json"))).expect("JSON");
    Fields::of(SERVER, "Progress file").assert_describes(&[progress]);
}

#[test]
fn files_of_the_certificates() {
    let directory = HARNESS.directory("certificates");
    output(&directory, "certificates . --cluster orders 1=localhost", 0);
    assert_same("directories", SERVER.names("directory"), list(&directory));
    for row in SERVER.rows("directory") {
        assert_same(&row[0], code(&row[1]), list(&directory.join(&code(&row[0])[0])));
    }
}

#[test]
fn constants_of_the_handshake() {
    let version = u32::from(handshake::Versions::OURS.newest);
    assert_eq!(overview("peer protocol"), (handshake::MAGIC.to_vec(), version));
    let rows = PEERS.section("Peer protocol").rows("kind");
    let kind = |name| rows.iter().find(|row| row[1] == name).and_then(|row| row[0].parse().ok());
    let actual = [handshake::WELCOME, handshake::REFUSED, handshake::REMOVED];
    assert_eq!(["welcome", "refused", "removed"].map(kind), actual.map(Some));
}
