//! The encodings of the full server: its messages and its write-ahead log.

use crate::values::{self, server};
use crate::{for_seeds, message, net};
use quorate_cluster::notation::Notation;
use quorate_core::{
    AbstractAction, Envelope, Index, Input, Log, LogId, Message, Parameters, Snapshot, State,
    Write, step,
};
use quorate_runtime::SnapshotStore;
use quorate_wal::testing::{SimulatedFiles, alone};
use quorate_wal::{Options, Owner, Wal};
use std::path::Path;

/// Returns a message as its receiver decodes it.
fn transmitted(envelope: &Envelope<u64>) -> Envelope<u64> {
    let mut bytes = Vec::new();
    let mut frames = net::frame::Decoder::new(1 << 20);
    message::encode(&mut bytes, 1 << 20, envelope).expect("encoded");
    frames.feed(&bytes);
    match message::decode(frames.next_frame().expect("intact").expect("whole")) {
        Ok(message::Content::Packet(received)) => received,
        _ => panic!("not decoded: {envelope:?}"),
    }
}

#[test]
fn wire_returns_messages() {
    for_seeds(200, |random| {
        for envelope in values::envelopes(random) {
            assert_eq!(transmitted(&envelope), envelope);
        }
    });
}

const SEGMENTS: Options = Options { segment_bytes: 4096 };

fn owner() -> Owner {
    Owner { cluster: "orders".into(), server: server(1) }
}

fn open(files: &SimulatedFiles) -> (Wal<u64, SimulatedFiles>, quorate_wal::Recovered<u64>) {
    Wal::open(files.clone(), Path::new("/n1"), &owner(), SEGMENTS).expect("opened")
}

/// Creates a write-ahead log that accepts writes.
fn create(files: &SimulatedFiles) -> Wal<u64, SimulatedFiles> {
    Wal::<u64, _>::init(files.clone(), Path::new("/n1"), &owner(), LogId(1), SEGMENTS)
        .expect("new");
    let (mut wal, _) = open(files);
    wal.found(&alone(server(1), LogId(1))).expect("bootstrapped");
    wal.start().expect("started");
    wal
}

/// Returns the write that replaces a log by this one.
fn installation(log: &Log<u64>) -> Write<u64> {
    let term = log.last_position().term;
    Write {
        snapshot: Some(log.snapshot().clone()),
        truncate_to: Index::ZERO,
        entries: log.entries().to_vec(),
        term,
        voted_for: None,
        action: AbstractAction::BumpTerm { server: server(1), term },
    }
}

#[test]
fn write_ahead_log_returns_installed_and_compacted_logs() {
    let save = |wal: &Wal<u64, SimulatedFiles>, snapshot: &Snapshot| {
        wal.snapshot_files().save(snapshot, 0, &mut |out| out.write_all(b"data")).expect("saved");
    };
    for_seeds(100, |random| {
        let (files, mut log) = (SimulatedFiles::new(), values::log(random));
        let mut wal = create(&files);
        save(&wal, log.snapshot());
        wal.append(&[installation(&log)]).expect("appended");
        drop(wal);
        let (mut wal, recovered) = open(&files);
        assert_eq!(recovered.log, log);
        log.compact(Index(random.u64(log.snapshot().last.index.next().0..=log.last_index().0)));
        save(&wal, log.snapshot());
        wal.record_snapshot(log.snapshot()).expect("recorded");
        drop(wal);
        assert_eq!(open(&files).1.log, log);
    });
}

/// `Snapshot` has public fields and decodes from any of their values, so each reader checks it.
#[test]
fn snapshot_with_a_membership_after_its_end_is_refused() {
    assert!(Snapshot::from_notation("3@2/4:{n1}").is_err());
    let valid = Snapshot::from_notation("3@2/3:{n1}").expect("valid");
    let (_, membership) = valid.membership.clone().expect("a membership");
    let state = State::<u64>::new(server(1), membership.configuration);
    let invalid = Snapshot { last: valid.last, membership: Some((Index(4), membership)) };
    let mut wal = create(&SimulatedFiles::new());
    for (snapshot, is_valid) in [(valid, true), (invalid, false)] {
        assert_eq!(wal.append(&[installation(&Log::from(snapshot.clone()))]).is_ok(), is_valid);
        assert_eq!(wal.record_snapshot(&snapshot).is_ok(), is_valid);
        let (term, message) = (snapshot.last.term, Message::InstallSnapshot(snapshot));
        let envelope = transmitted(&Envelope { from: server(2), to: server(1), term, message });
        let (after, _) = step(&Parameters::default(), state.clone(), Input::Receive(envelope));
        assert_eq!(after != state, is_valid);
    }
}
