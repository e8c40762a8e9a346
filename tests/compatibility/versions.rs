//! Checks that the folder of each release has the newest formats of that release.
//!
//! The other tests pass on any files that today's code reads. So they would not notice a folder
//! whose cluster never raised its version, or whose inputs all have an older format.

use crate::HARNESS;
use crate::logs;
use crate::release::Release;
use quorate_core::Payload;
use quorate_kv::{Command, Extension, Reply};
use quorate_peers::sessions::{RequestId, SessionCommand, Sessions};
use quorate_runtime::StateMachine;
use quorate_server::{LogCommand, SharedStore};
use quorate_wal::{RealFiles, SnapshotReader};
use serde_json::Value;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

/// The newest version of each format among the files of a folder, or 0 if it has no such file.
#[derive(PartialEq, Eq, Debug)]
struct Versions {
    /// The version of the cluster, and also of its entries and of the data in its snapshots.
    cluster: u64,
    scenario: u64,
    trace: u64,
    coverage: u64,
    recording: u64,
    peers: u64,
}

/// The newest versions that each release writes, or reads in the case of traces.
const VERSIONS: [(&str, Versions); 12] = [
    (
        "59e9f2e",
        Versions { cluster: 1, scenario: 1, trace: 0, coverage: 1, recording: 1, peers: 0 },
    ),
    (
        "3afe2dd0",
        Versions { cluster: 2, scenario: 2, trace: 1, coverage: 1, recording: 1, peers: 0 },
    ),
    (
        "8757f04a",
        Versions { cluster: 3, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "0e839510",
        Versions { cluster: 4, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "3980633b",
        Versions { cluster: 4, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "cf8b73f3",
        Versions { cluster: 5, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "986d3617",
        Versions { cluster: 5, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "52883435",
        Versions { cluster: 5, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "0ae5a30f",
        Versions { cluster: 5, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "88cbb909",
        Versions { cluster: 5, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "37b28f13",
        Versions { cluster: 5, scenario: 3, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
    (
        "bb69b18a",
        Versions { cluster: 5, scenario: 4, trace: 2, coverage: 2, recording: 2, peers: 1 },
    ),
];

/// The value that the carried `GET` of `record.sh` reads. No other command returns it.
const CARRIED_VALUE: &str = "carried";

/// Upper bounds of the sessions that `record.sh` opens, and of the requests in each.
const MAX_SESSIONS: u64 = 50;
const MAX_REQUESTS: u64 = 1000;

#[test]
fn each_folder_is_listed() {
    assert_eq!(Release::all().len(), VERSIONS.len(), "a folder is missing in VERSIONS");
}

#[test]
fn only_the_previous_release_has_a_surface() {
    let names: Vec<String> = Release::with("surface").iter().map(Release::name).collect();
    assert_eq!(names, [Release::previous().name()]);
}

#[test]
fn each_folder_has_the_newest_formats_of_its_release() {
    for (name, expected) in VERSIONS {
        let release = Release::named(name);
        let files = release.unpack(HARNESS.directory(&release.scratch("versions")));
        let log = logs::recover(&files.join("cluster/n4"), 4).log;
        let (_, membership) = log.memberships().next_back().expect("a replaced server");
        let found = Versions {
            cluster: membership.version.into(),
            scenario: newest(&files.join("scenarios"), "scenario version="),
            trace: newest(&files.join("traces"), r#""format":"raft-trace","version":"#),
            coverage: coverage_version(&files.join("simulate.json")),
            recording: newest(&files.join("recordings"), "QUORREC"),
            peers: newest(&files.join("cluster/n4"), "quorate peers "),
        };
        assert_eq!(found, expected, "{name}");

        let entries = commands(&files.join("cluster/n4"), 4).iter().map(entry_version).max();
        assert_eq!(entries.map(u64::from), Some(expected.cluster), "the entries of {name}");
        let snapshot = snapshot_in(&files.join("cluster/n5"));
        assert_eq!(data_version(snapshot), expected.cluster, "the snapshot of {name}");
        // A backup has no table of changes, so that every release can restore it.
        assert_eq!(data_version(files.join("backup")), 1, "the backup of {name}");
    }
}

#[test]
fn a_log_has_each_command_of_cluster_version_3() {
    let release = Release::named("8757f04a");
    let files = release.unpack(HARNESS.directory(&release.scratch("commands")));
    let commands = commands(&files.join("single"), 1);
    let extensions: Vec<Extension> =
        commands.iter().filter_map(store_command).filter_map(Command::extension).collect();
    assert!(extensions.contains(&Extension::TrackKeys));
    assert!(extensions.iter().any(|extension| matches!(extension, Extension::Guarded(..))));
    assert!(extensions.iter().any(|extension| matches!(extension, Extension::Refusal(_))));
}

#[test]
fn logs_and_snapshots_have_the_reply_limits_of_cluster_version_4() {
    let release = Release::named("0e839510");
    let files = release.unpack(HARNESS.directory(&release.scratch("limits")));
    let limits = |data: &str, server: u32| -> Vec<Option<u64>> {
        let commands = commands(&files.join(data), server);
        commands.iter().filter_map(|command| command.reply_limit()).collect()
    };
    // 0.5 % of the memory limit in `record.sh`, in whole MiB.
    let limit = Some(10 << 20);
    assert_eq!(limits("single", 1), [limit]);
    assert_eq!(limits("cluster/n4", 4), [None]);
    assert_eq!(reply_limit(&data_of(snapshot_in(&files.join("cluster/n5")))), limit);
}

#[test]
fn a_log_has_the_confirmation_of_a_stopping_server() {
    let release = Release::named("986d3617");
    let files = release.unpack(HARNESS.directory(&release.scratch("confirmation")));
    let is_confirmation = |entry: &LogCommand| match &**entry {
        SessionCommand::Once(request, _) => request.received == request.number,
        _ => false,
    };
    assert!(commands(&files.join("cluster/n4"), 4).iter().any(is_confirmation));
}

/// Returns the paths in a directory, which may be missing.
fn paths(directory: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).into_iter().flatten().map(|entry| entry.expect("an entry").path())
}

/// Returns the greatest digit that follows a prefix in the files of a directory, or 0.
fn newest(directory: &Path, prefix: &str) -> u64 {
    let version = |path: PathBuf| {
        let bytes = fs::read(path).expect("a readable file");
        String::from_utf8_lossy(&bytes).split_once(prefix)?.1.chars().next()?.to_digit(10)
    };
    paths(directory).filter_map(version).max().unwrap_or(0).into()
}

fn coverage_version(file: &Path) -> u64 {
    let text = fs::read_to_string(file).expect("a readable file");
    serde_json::from_str::<Value>(&text).expect("JSON")["version"].as_u64().expect("a version")
}

/// Returns the commands in the log of a server.
fn commands(data: &Path, server: u32) -> Vec<LogCommand> {
    let log = logs::recover(data, server).log;
    let commands = log.indexed_entries().filter_map(|(_, entry)| match &entry.payload {
        Payload::Command(command) => Some(command),
        _ => None,
    });
    commands.cloned().collect()
}

fn store_command(entry: &LogCommand) -> Option<&Command> {
    match &**entry {
        SessionCommand::Once(_, command) | SessionCommand::Always(command) => Some(command),
        _ => None,
    }
}

/// Returns the cluster version that an entry needs.
fn entry_version(entry: &LogCommand) -> u16 {
    if Sessions::<SharedStore>::is_carried_read(entry) {
        return 5;
    }
    if entry.reply_limit().is_some() {
        return 4;
    }
    store_command(entry).map_or(1, Command::version)
}

fn snapshot_in(directory: &Path) -> PathBuf {
    let is_snapshot = |path: &PathBuf| path.extension().is_some_and(|end| end == "snap");
    paths(directory).find(is_snapshot).expect("a snapshot")
}

fn data_of(snapshot: PathBuf) -> Vec<u8> {
    let mut data = Vec::new();
    let mut reader = SnapshotReader::open(RealFiles, snapshot).expect("a snapshot");
    reader.read_to_end(&mut data).expect("an intact file");
    data
}

/// Returns the limit of kept replies in the data of a snapshot.
fn reply_limit(mut data: &[u8]) -> Option<u64> {
    Sessions::<SharedStore>::read(&mut data).expect("sessions and a store").reply_limit()
}

/// Returns whether a session in the data of a snapshot keeps the reply to the carried `GET`.
fn keeps_carried_reply(mut data: &[u8]) -> bool {
    let sessions = Sessions::<SharedStore>::read(&mut data).expect("sessions and a store");
    let expected = Reply::Value(CARRIED_VALUE.into());

    // The sessions of servers have even ids, which a bootstrapped cluster counts from 2.
    let ids = (2..=2 * MAX_SESSIONS).step_by(2);
    let requests = ids.flat_map(|session| {
        (1..=MAX_REQUESTS).map(move |number| RequestId { session, number, received: 0 })
    });
    let mut replies = requests.filter_map(|request| sessions.kept_reply(&request)?.of_carried());
    replies.any(|reply| reply == expected)
}

/// Returns the version of the data in a snapshot: 5 with the reply to a carried read, 4 with a limit
/// of kept replies, or else the byte after the keys, or 1 without one.
/// `src/replica/wal/FORMAT.md` has the layout.
fn data_version(file: PathBuf) -> u64 {
    fn take_number(rest: &mut &[u8]) -> usize {
        let mut bytes = [0; 8];
        rest.read_exact(&mut bytes).expect("a number");
        u64::from_le_bytes(bytes).try_into().expect("a small number")
    }
    fn skip_field(rest: &mut &[u8]) {
        let length = take_number(rest);
        *rest = &rest[length..];
    }
    let data = data_of(file);
    if keeps_carried_reply(&data) {
        return 5;
    }
    if reply_limit(&data).is_some() {
        return 4;
    }
    let rest = &mut data.as_slice();
    skip_field(rest);
    let [_changed, _last_size, _time, keys] = [(); 4].map(|()| take_number(rest));
    for _ in 0..keys {
        skip_field(rest);
        skip_field(rest);
        let _deadline = take_number(rest);
    }
    rest.first().map_or(1, |version| u64::from(*version))
}
