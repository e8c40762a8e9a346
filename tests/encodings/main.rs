//! Each encoding of the core's values returns the value that went in, and accepts only valid ones.
//!
//! The encoding of recordings is private, so `models/audit/recording/tests.rs` tests it.

#[allow(dead_code, unreachable_pub, reason = "the tests only encode and decode")]
#[path = "../../src/replica/peers/message.rs"]
mod message;
#[allow(dead_code, reason = "the module `message` needs it")]
#[path = "../../src/replica/peers/rewrite.rs"]
mod rewrite;
mod values;

use fastrand::Rng;
use quorate_cluster::notation::Notation;
use quorate_core::{
    AbstractAction, Addresses, Configuration, Envelope, Founders, Index, Input, Log, LogId, Member,
    Message, Parameters, ServerId, ServerSet, Snapshot, State, Write, step,
};
// The module `message` resolves these names in its own crate.
use quorate_peers::{frame, handshake};
use quorate_runtime::SnapshotStore;
use quorate_wal::testing::{SimulatedFiles, alone};
use quorate_wal::{Options, Owner, Wal};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::path::Path;
use values::server;

fn for_seeds(count: u64, mut test: impl FnMut(&mut Rng)) {
    (0..count).for_each(|seed| test(&mut Rng::with_seed(seed)));
}

/// Encodes a value with postcard and as JSON, and decodes both.
fn decoded<T: DeserializeOwned>(value: &impl Serialize) -> [Option<T>; 2] {
    let bytes = postcard::to_allocvec(value).expect("encoded");
    let text = serde_json::to_string(value).expect("encoded");
    [postcard::from_bytes(&bytes).ok(), serde_json::from_str(&text).ok()]
}

#[test]
fn serde_returns_states_and_messages() {
    for_seeds(200, |random| {
        let (log, first) = (values::log(random), values::configuration(random));
        let term = log.last_position().term;
        let state = State::recover(server(1), first, term, Some(server(2)), log);
        let value = (state, values::envelopes(random));
        assert_eq!([Some(value.clone()), Some(value.clone())], decoded(&value));
    });
}

#[test]
fn notation_returns_configurations() {
    for_seeds(200, |random| {
        let configuration = values::configuration(random);
        let read = Configuration::from_notation(&configuration.to_notation());
        assert_eq!(read.ok(), Some(configuration));
    });
}

/// Returns a message as its receiver decodes it.
fn transmitted(envelope: &Envelope<u64>) -> Envelope<u64> {
    let (mut bytes, mut frames) = (Vec::new(), frame::Decoder::new(1 << 20));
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

/// Compares the decoders with the definition. A round trip alone would miss an encoder and a decoder
/// that both swap two sets.
#[test]
fn only_valid_sets_and_configurations_are_decoded() {
    let numbers = |set: ServerSet| set.iter().map(ServerId::get).collect::<Vec<u32>>();
    let (mut joint_with_learners, mut refused) = (0, 0);
    for_seeds(3000, |random| {
        let lists = [(); 3].map(|()| {
            let mut list: Vec<u32> = (1..=9).collect();
            random.shuffle(&mut list);
            list.truncate(random.usize(..=9));
            list.extend((random.u8(..8) == 0).then(|| random.u32(..3)));
            list
        });
        let set = |list: &Vec<u32>| list.iter().copied().collect::<BTreeSet<u32>>();
        let is_set = |list: &Vec<u32>| {
            set(list).len() == list.len() && list.len() <= 8 && !list.contains(&0)
        };
        let [voters, outgoing, learners] = lists.each_ref().map(set);
        let learners = &(&learners - &voters) - &outgoing;
        let is_valid = lists.iter().all(is_set)
            && (1..=7).contains(&voters.len())
            && outgoing.len() <= 7
            && voters.union(&outgoing).count() + learners.len() <= 8;
        joint_with_learners += u32::from(is_valid && !outgoing.is_empty() && !learners.is_empty());
        refused += u32::from(!is_valid);
        let sorted: [Vec<u32>; 3] = [voters, outgoing, learners].map(Vec::from_iter);
        for read in decoded::<ServerSet>(&lists[0]) {
            assert_eq!(read.map(numbers).as_ref(), is_set(&lists[0]).then_some(&sorted[0]));
        }
        for read in decoded::<Configuration>(&lists) {
            let sets =
                read.map(|read| [read.voters(), read.outgoing(), read.learners()].map(numbers));
            assert_eq!(sets.as_ref(), is_valid.then_some(&sorted), "{lists:?}");
        }
    });
    assert!(joint_with_learners > 100 && refused > 100, "{joint_with_learners} and {refused}");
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

#[test]
fn only_distinct_initial_members_are_decoded() {
    let member = |&(id, log): &(u32, u128)| Member {
        id: server(id),
        log: LogId(log),
        addresses: Addresses::default(),
    };
    let read = |list: &[(u32, u128)]| decoded::<Founders>(&Vec::from_iter(list.iter().map(member)));
    for founders in read(&[(2, 5), (1, 6)]) {
        assert_eq!(founders.expect("valid").members(), [member(&(1, 6)), member(&(2, 5))]);
    }
    for invalid in [&[][..], &[(1, 5), (1, 6)], &[(1, 5), (2, 5)]] {
        assert_eq!(read(invalid), [None, None], "{invalid:?}");
    }
}
