//! The format of a server's file, and its recovery after a crash or damage.

use crate::cluster::Cluster;
use crate::{HARNESS, PROGRAM};
use quorate_core::{AbstractAction, Entry, Index, Payload, ServerId, State, Term, Write};
use quorate_thin::disk::{self, Addresses, Disk, Identity};
use quorate_thin::store::Command;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::{fs, io, process};

/// Files of each format, with the same writes. Users have stored such files, so never change them.
const FORMAT_1: &[u8] = include_bytes!("format_1.log");
const FORMAT_2: &[u8] = include_bytes!("format_2.log");

/// The number of lines before the first write.
const HEADER_LINES: usize = 2;

fn id(number: u32) -> ServerId {
    ServerId::new(number).unwrap()
}

/// Returns the identity in [`FORMAT_2`].
fn identity() -> Identity {
    let addresses = |peer: &str, client: &str| Addresses {
        peer: peer.parse().unwrap(),
        client: client.parse().unwrap(),
    };
    let servers = [
        (id(1), addresses("one.example:7101", "127.0.0.1:7001")),
        (id(2), addresses("127.0.0.1:7102", "127.0.0.1:7002")),
        (id(3), addresses("127.0.0.1:7103", "[::1]:7003")),
    ];
    Identity { cluster: Some(12_345_678_901_234_567_890), id: id(2), servers: servers.into() }
}

/// Returns the writes in [`FORMAT_2`]: a vote, two entries, the replacement of one, and a vote.
fn writes() -> Vec<Write<Command>> {
    let write = |term, voted_for, truncate_to, payloads: Vec<Payload<Command>>| Write {
        snapshot: None,
        truncate_to: Index(truncate_to),
        entries: payloads.into_iter().map(|payload| Entry { term: Term(term), payload }).collect(),
        term: Term(term),
        voted_for,
        action: AbstractAction::BumpTerm { server: id(2), term: Term(term) },
    };
    let set = Command::Set { key: "k".into(), value: "ü".into() };
    let cas = Command::Cas { key: "k".into(), old: "1".into(), new: "2".into() };
    vec![
        write(1, Some(id(1)), 0, vec![]),
        write(1, Some(id(1)), 0, vec![Payload::NoOp, Payload::Command(set)]),
        write(2, None, 1, vec![Payload::Command(cas)]),
        write(3, Some(id(3)), 2, vec![]),
    ]
}

/// Asserts that a state is the result of the first `count` of the [`writes`].
#[track_caller]
fn assert_state_after(state: &State<Command>, count: usize) {
    let mut vote = (Term::ZERO, None);
    let mut entries = Vec::new();
    for write in writes().into_iter().take(count) {
        vote = (write.term, write.voted_for);
        entries.truncate(write.truncate_to.0 as usize);
        entries.extend(write.entries);
    }
    assert_eq!(state.id, id(2));
    assert_eq!(state.configuration().all_voters(), (1..=3).map(id).collect());
    assert_eq!((state.current_term, state.voted_for), vote);
    assert_eq!(Vec::from_iter(state.log.after(Index::ZERO, usize::MAX).cloned()), entries);
}

/// Recovers from a new file. A process that another test is starting could hold an old one's lock.
fn recover(path: &Path, content: &[u8]) -> io::Result<(Disk, State<Command>)> {
    _ = fs::remove_file(path);
    fs::write(path, content).unwrap();
    let (disk, _, state) = Disk::recover(path)?;
    Ok((disk, state))
}

fn lines() -> Vec<&'static [u8]> {
    FORMAT_2.split_inclusive(|byte| *byte == b'\n').collect()
}

#[test]
fn format_2_is_written_and_read() {
    let path = HARNESS.directory("format").join("n2.log");
    disk::create(&path, &identity()).unwrap();
    let (mut disk, _, _) = Disk::recover(&path).unwrap();
    disk.persist(writes()).unwrap();
    assert_eq!(fs::read_to_string(&path).unwrap(), str::from_utf8(FORMAT_2).unwrap());

    let (_, state) = recover(&path, FORMAT_2).unwrap();
    assert_state_after(&state, writes().len());
}

#[test]
fn format_1_opens_whole_and_grows_in_its_own_format() {
    let folder = HARNESS.directory("format 1");
    let whole = folder.join("whole.log");
    fs::write(&whole, FORMAT_1).unwrap();
    let (_, identity, state) = Disk::recover(&whole).unwrap();
    assert_state_after(&state, writes().len());
    assert_eq!(identity.cluster, None);
    assert_eq!(identity.servers[&id(3)].client.to_string(), "127.0.0.1:7003");

    let new = folder.join("new.log");
    let header = FORMAT_1.split_inclusive(|byte| *byte == b'\n').take(HEADER_LINES);
    let (mut disk, _) = recover(&new, &Vec::from_iter(header).concat()).unwrap();
    disk.persist(writes()).unwrap();
    assert_eq!(fs::read(&new).unwrap(), FORMAT_1);
}

#[test]
fn file_and_trace_are_private_whatever_the_umask_is() {
    let without_umask = || {
        let mut shell = process::Command::new("sh");
        shell.args(["-c", r#"umask 0 && exec "$0" "$@""#, PROGRAM]);
        shell
    };
    let mut cluster = Cluster::without_files("private", 1);
    cluster.create_files(without_umask(), "127.0.0.1");
    cluster.start_with(0, without_umask());
    cluster.connect(0);

    for path in [cluster.file(0), cluster.trace(0)] {
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{}", path.display());
    }
}

#[test]
fn init_gives_each_server_the_same_voters() {
    let cluster = Cluster::init("same voters", 3);
    for server in cluster.servers() {
        let (_, _, state) = Disk::recover(&cluster.file(server)).unwrap();
        assert_eq!(state.id, id(server as u32 + 1));
        assert_eq!(state.configuration().all_voters(), (1..=3).map(id).collect());
    }
}

#[test]
fn crash_within_a_line_loses_only_that_write() {
    let path = HARNESS.directory("torn").join("n2.log");
    let lines = lines();
    for (count, line) in lines[HEADER_LINES..].iter().enumerate() {
        let complete = lines[..HEADER_LINES + count].concat();
        for length in [0, 1, 9, line.len() / 2, line.len() - 1] {
            let (mut disk, state) = recover(&path, &[&complete, &line[..length]].concat()).unwrap();
            assert_state_after(&state, count);
            assert_eq!(fs::read(&path).unwrap(), complete);

            disk.persist(writes().split_off(count)).unwrap();
            assert_eq!(fs::read(&path).unwrap(), FORMAT_2);
        }
    }
}

#[test]
fn any_flipped_bit_or_misplaced_line_is_refused() {
    let mut damaged = Vec::new();
    for position in 0..FORMAT_2.len() {
        for bit in 0..8 {
            let mut content = FORMAT_2.to_vec();
            content[position] ^= 1 << bit;
            damaged.push(content);
        }
    }
    // Without its last line, a file is that of an earlier moment.
    for position in 0..lines().len() - 1 {
        let mut removed = lines();
        removed.remove(position);
        let mut repeated = lines();
        repeated.insert(position, repeated[position]);
        let mut swapped = lines();
        swapped.swap(position, position + 1);
        damaged.extend([removed.concat(), repeated.concat(), swapped.concat()]);
    }
    damaged.extend([Vec::new(), lines()[0].to_vec()]);

    let path = HARNESS.directory("damage").join("n2.log");
    for content in damaged {
        assert!(recover(&path, &content).is_err(), "{}", content.escape_ascii());
        assert_eq!(fs::read(&path).unwrap(), content);
    }
}
