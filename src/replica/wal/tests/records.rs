//! Pins the bytes of each format, and tests random histories with random damage.

use crate::common::{
    Command, History, LOG, SMALL, Snapshot, contents, directory, entry, init, open, owner, segment,
    server, with_contents, write,
};
use proptest::collection::vec;
use proptest::prelude::*;
use quorate_core::{
    AbstractAction, Addresses, Entry, Founders, Index, LogId, Member, Payload, Term, Write,
};
use quorate_wal::Wal;
use quorate_wal::testing::SimulatedFiles;
use std::path::Path;

/// Logs of this release and of earlier ones.
const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden");

fn golden(name: &str) -> Vec<u8> {
    std::fs::read(Path::new(GOLDEN).join(name)).expect("the golden file")
}

/// Returns three initial members. Only the first one has an HTTP address.
fn founders() -> Founders {
    let member = |id: u8| {
        let log = LogId(LOG.0 + u128::from(id) - 1);
        let address = |port| format!("10.0.0.{id}:{port}");
        let http = (id == 1).then(|| address(8379));
        let addresses = Addresses { peers: address(7379), clients: address(6379), http };
        Member { id: server(id), log, addresses }
    };
    Founders::new((1..=3).map(member).collect()).expect("three servers")
}

/// Returns writes of every kind: a vote, a no-op and commands, a replaced entry, a term alone, and
/// an entry that needs the next segment.
fn golden_history() -> History {
    let no_op = |term| Entry { term: Term(term), payload: Payload::NoOp };
    let batches = vec![
        vec![write(0, vec![], 1, Some(1))],
        vec![
            write(0, vec![no_op(1), entry(1, b"set x 1")], 1, Some(1)),
            write(2, vec![entry(1, &[0xff; 300])], 1, Some(1)),
        ],
        vec![write(1, vec![entry(300, b"")], 70_000, None)],
        vec![write(2, vec![entry(70_000, &[7; 900])], 70_000, Some(3))],
    ];
    History::of(batches)
}

/// Returns a membership change: the fourth one takes over the vote of the third one.
fn members_history() -> History {
    let mut members: Vec<Member> = founders().into();
    members.push(Member { id: server(4), log: LogId(9), addresses: Addresses::default() });
    let mut membership = founders().membership().expect("few servers");
    let learner = membership.configuration.with_learner(server(4)).expect("few servers");
    membership.configuration =
        learner.joint([1, 2, 4].map(server).into_iter().collect()).expect("few servers");
    (membership.members, membership.greatest_id) = (members, Some(server(4)));
    membership.version = 2;
    let payload = Payload::Membership(Box::new(membership));
    History::of(vec![vec![write(0, vec![Entry { term: Term(1), payload }], 1, Some(1))]])
}

#[test]
fn bytes_of_format_2_do_not_change() {
    check_golden(&golden_history(), &["format_2_segment_1.wal", "format_2_segment_2.wal"]);
    check_golden(&members_history(), &["format_2_members.wal"]);
}

/// Writes a log, and compares its segments with these files.
fn check_golden(history: &History, names: &[&str]) {
    let files = SimulatedFiles::new();
    Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL).expect("init");
    let (mut wal, _) = open(&files).expect("open");
    wal.found(&founders()).expect("found");
    wal.start().expect("start");
    history.batches.iter().for_each(|batch| wal.append(batch).expect("append"));
    wal.idle().expect("idle");
    for (number, name) in (1..).zip(names) {
        let bytes = files.content(&segment(number)).expect("written");
        let path = Path::new(GOLDEN).join(name);
        if std::env::var_os("UPDATE").is_some() && !path.exists() {
            std::fs::write(path, &bytes).expect("write");
        }
        let golden = golden(name);
        let first = bytes.iter().zip(&golden).position(|(a, b)| a != b);
        assert_eq!((first, bytes.len()), (None, golden.len()), "{name}: use another format number");
    }
}

fn golden_log() -> SimulatedFiles {
    let content = |number| (segment(number), golden(&format!("format_2_segment_{number}.wal")));
    with_contents(&[content(1), content(2)])
}

#[test]
fn format_2_is_read() {
    let (_, recovered) = open(&golden_log()).expect("open");
    assert_eq!((recovered.log_id, recovered.is_started), (LOG, true));
    assert_eq!(recovered.founders.as_ref(), Some(&founders()));
    assert_eq!(Some(&Snapshot::of(&recovered)), golden_history().states.last());
    let files = with_contents(&[(segment(1), golden("format_2_members.wal"))]);
    let (_, recovered) = open(&files).expect("open");
    assert_eq!(Some(&Snapshot::of(&recovered)), members_history().states.last());
}

/// Encodes a batch as the tables in `format` describe it.
fn batch(magic: &[u8; 4], number: u64, content: &[u8], segment: u64, offset: usize) -> Vec<u8> {
    let (log, number) = (LOG.0.to_le_bytes(), number.to_le_bytes());
    let sum = |parts: &[&[u8]]| crc32c::crc32c(&parts.concat()).to_le_bytes();
    let length = (content.len() as u64).to_le_bytes();
    let head = [&magic[..], &sum(&[content, &log, &number]), &number, &length].concat();
    let place = [segment.to_le_bytes(), (offset as u64).to_le_bytes()].concat();
    let mut bytes = [&head[..], &sum(&[&head, &log, &place]), content].concat();
    bytes.resize(bytes.len().next_multiple_of(512), 0);
    bytes
}

#[test]
fn bytes_match_the_documentation() {
    // The check value of CRC-32C.
    assert_eq!(crc32c::crc32c(b"123456789"), 0xe306_9283);
    let bytes = golden("format_2_segment_1.wal");
    let name = [&b"orders"[..], &[0; 58]].concat();
    let header = [
        &b"QUORWAL\0"[..],
        &[2, 0, 0, 0],
        &[1, 0, 0, 0],
        &LOG.0.to_le_bytes(),
        &1_u64.to_le_bytes(),
        &4096_u64.to_le_bytes(),
        &[6, 0, 0, 0],
        &name,
    ];
    let header = header.concat();
    assert_eq!(bytes[..116], header);
    assert_eq!(bytes[116..120], crc32c::crc32c(&header).to_le_bytes());
    // The start, and the vote: keep 0, no entries, term 1, vote: some, 1.
    assert_eq!(bytes[1024..1536], batch(b"QBAT", 2, &[2, 0, 0, 0, 0], 1, 1024));
    let vote = [3, 5, 0, 0, 0, 0, 0, 1, 1, 1];
    assert_eq!(bytes[1536..2048], batch(b"QBAT", 3, &vote, 1, 1536));
    assert_eq!(bytes[3072..3584], batch(b"QEND", 6, &[], 1, 3072));
    let bytes = golden("format_2_segment_2.wal");
    assert_eq!(bytes[2048..2560], batch(b"QSEA", 9, &[], 2, 2048));
}

#[test]
fn unknown_records_are_refused() {
    let files = golden_log();
    let original = files.content(&segment(2)).expect("written");
    for kind in [0, 6, 255] {
        let mut content = original.clone();
        content[2048..2560].copy_from_slice(&batch(b"QBAT", 9, &[kind, 1, 0, 0, 0, 7], 2, 2048));
        files.set_content(&segment(2), &content);
        let error = open(&files).err().expect("unknown").to_string();
        let expected = format!("offset 2048: a record of unknown kind {kind}; a newer release");
        assert!(error.contains(&expected), "{error}");
    }
}

#[test]
fn invalid_snapshots_are_refused() {
    let membership = founders().membership().expect("few servers");
    for (term, change, expected) in [(0, 3, "3@0, which is no entry"), (1, 4, "of entry 4")] {
        // The last entry, the last membership change, and the length of the log.
        let fields = (Term(term), Index(3), Some((Index(change), &membership)), Index(3));
        let fields = postcard::to_allocvec(&fields).expect("encoded");
        let record = [&[4][..], &(fields.len() as u32).to_le_bytes(), &fields].concat();
        let files = golden_log();
        let mut content = files.content(&segment(2)).expect("written");
        content[2048..2560].copy_from_slice(&batch(b"QBAT", 9, &record, 2, 2048));
        files.set_content(&segment(2), &content);
        let error = open(&files).err().expect("invalid").to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn segment_that_contradicts_the_previous_ones_is_refused() {
    let files = golden_log();
    let mut content = files.content(&segment(2)).expect("written");
    let length = content[528] as usize;
    let mut base = content[540..540 + length].to_vec();
    // The last byte is the number of entries.
    *base.last_mut().expect("a byte") += 1;
    content[512..1024].copy_from_slice(&batch(b"QBAT", 7, &base, 2, 512));
    files.set_content(&segment(2), &content);
    let error = open(&files).err().expect("another base").to_string();
    assert!(error.contains("a base that does not agree with the records before it"), "{error}");
}

fn command() -> impl Strategy<Value = Payload<Command>> {
    prop_oneof![
        1 => Just(Payload::NoOp),
        3 => vec(any::<u8>(), 0..40).prop_map(Payload::Command),
        1 => vec(any::<u8>(), 500..1600).prop_map(Payload::Command),
    ]
}

/// A write relative to the state before it: the number of removed entries, the growth of the term,
/// the vote, and the new entries. Each entry has the difference of its term to that of the write.
type RelativeWrite = (u64, u64, Option<u8>, Vec<(u64, Payload<Command>)>);

fn relative_write() -> impl Strategy<Value = RelativeWrite> {
    let growth = prop_oneof![3 => Just(0), 2 => 1..3_u64, 1 => any::<u32>().prop_map(u64::from)];
    let entries = vec((0..3_u64, command()), 0..4);
    (0..4_u64, growth, proptest::option::of(1..=64_u8), entries)
}

/// Returns the write after a state.
fn absolute(state: &Snapshot, (drop, growth, vote, entries): RelativeWrite) -> Write<Command> {
    let term = (state.term.0 + growth).max(1);
    let length = state.entries.len() as u64;
    let keep = if growth > 0 { length.saturating_sub(drop) } else { length };
    let before = keep.checked_sub(1).map_or(1, |last| state.entries[last as usize].term.0);
    let mut terms: Vec<u64> =
        entries.iter().map(|(back, _)| term.saturating_sub(*back).max(before)).collect();
    terms.sort_unstable();
    let voted_for = match state.voted_for {
        Some(vote) if term == state.term.0 => Some(vote),
        _ => vote.map(server),
    };
    let payloads = entries.into_iter().map(|(_, payload)| payload);
    let entries =
        terms.into_iter().zip(payloads).map(|(term, payload)| Entry { term: Term(term), payload });
    let action = AbstractAction::BumpTerm { server: server(1), term: Term(term) };
    let entries = entries.collect();
    let (snapshot, truncate_to) = (None, Index(keep));
    Write { snapshot, truncate_to, entries, term: Term(term), voted_for, action }
}

fn history() -> impl Strategy<Value = History> {
    vec(vec(relative_write(), 1..4), 1..16).prop_map(|batches| {
        let mut state = Snapshot::default();
        let mut one = |relative_write| {
            let write = absolute(&state, relative_write);
            state = state.after(&write);
            write
        };
        let batches = batches.into_iter().map(|batch| batch.into_iter().map(&mut one).collect());
        History::of(batches.collect())
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(256) })]

    #[test]
    fn written_batches_are_read(history in history()) {
        let files = SimulatedFiles::new();
        init(&files);
        let (mut wal, _) = open(&files).expect("open");
        let (done, error) = history.append(&mut wal, 0);
        prop_assert!(done == history.batches.len() && error.is_none(), "{:?}", error);
        drop(wal);
        files.crash(&mut || false);
        let (_, recovered) = open(&files).expect("open");
        prop_assert_eq!(Some(&Snapshot::of(&recovered)), history.states.last());
    }

    #[test]
    fn crash_in_the_last_batch_keeps_or_trims_it(
        history in history(),
        kept in vec(any::<bool>(), 64),
    ) {
        let files = SimulatedFiles::new();
        init(&files);
        let (mut wal, _) = open(&files).expect("open");
        let (last, rest) = history.batches.split_last().expect("a batch");
        for batch in rest {
            wal.append(batch).expect("append");
        }
        // The machine stops between the write and the sync.
        let probe = files.fork();
        drop(wal);
        let (mut wal, _) = open(&probe).expect("open");
        let opened = probe.calls().len();
        wal.append(last).expect("append");
        let calls = probe.calls();
        let write = calls.iter().enumerate().skip(opened)
            .position(|(_, call)| call.starts_with("write_at") && call.ends_with(".wal"))
            .expect("a write");
        drop(wal);
        let (mut wal, _) = open(&files).expect("open");
        files.fault_at(files.calls().len() + write + 1, quorate_wal::testing::Fault::Stop);
        prop_assert!(wal.append(last).is_err());
        drop(wal);
        let mut kept = kept.into_iter().cycle();
        files.crash(&mut || kept.next().unwrap_or(false));
        let (_, recovered) = open(&files).expect("open");
        prop_assert!(history.allows(&Snapshot::of(&recovered), rest.len()));
    }

    #[test]
    fn damage_leads_to_a_known_state_or_a_refusal(
        history in history(),
        damage in vec((any::<prop::sample::Index>(), any::<prop::sample::Index>(), vec(any::<u8>(), 1..600)), 1..4),
    ) {
        let files = SimulatedFiles::new();
        init(&files);
        let (mut wal, _) = open(&files).expect("open");
        history.append(&mut wal, 0);
        wal.idle().expect("idle");
        drop(wal);
        let mut all = contents(&files);
        all.retain(|(path, _)| path.extension() == Some("wal".as_ref()));
        for (file, at, bytes) in damage {
            let content = &mut file.get_mut(&mut all).1;
            let at = at.index(content.len());
            let end = (at + bytes.len()).min(content.len());
            content[at..end].copy_from_slice(&bytes[..end - at]);
        }
        if let Ok((_, recovered)) = open(&with_contents(&all)) {
            let state = Snapshot::of(&recovered);
            prop_assert!(history.position(&state).is_some());
        }
    }
}
