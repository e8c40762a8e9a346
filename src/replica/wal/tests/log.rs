//! A log without faults: reading and writing, and the refusal of foreign or invalid content.

use crate::common::{
    Command, History, LOG, SMALL, Snapshot, contents, directory, entry, init, open, owner, segment,
    server, with_contents, write,
};
use quorate_core::{Index, LogId, Term};
use quorate_wal::testing::{SimulatedFiles, alone, init_started};
use quorate_wal::{Options, Owner, Wal, WalError};

/// Returns a closed log with this history.
fn written(history: &History) -> SimulatedFiles {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let (done, error) = history.append(&mut wal, 0);
    assert!(done == history.batches.len() && error.is_none(), "{error:?}");
    files
}

#[test]
fn appended_batches_survive_reopening_and_power_failures() {
    for seed in 0..40 {
        let history = History::random(seed, 30, 700);
        let files = SimulatedFiles::new();
        init(&files);
        for done in 0..history.batches.len() {
            let (mut wal, recovered) = open(&files).expect("open");
            assert_eq!(Snapshot::of(&recovered), history.states[done], "seed {seed}");
            assert_eq!(recovered.notes.trimmed, None);
            wal.append(&history.batches[done]).expect("append");
            drop(wal);
            if done % 2 == 0 {
                files.crash(&mut || false);
            }
        }
        let (wal, recovered) = open(&files).expect("open");
        assert_eq!(Snapshot::of(&recovered), *history.states.last().expect("a state"));
        assert!(wal.bytes() > 4096, "the history did not fill a segment");
        assert!(files.content(&segment(3)).is_some(), "seed {seed}: fewer than 3 segments");
    }
}

#[test]
fn new_log_is_empty() {
    let files = SimulatedFiles::new();
    Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL).expect("init");
    let (_, recovered) = open(&files).expect("open");
    assert_eq!(Snapshot::of(&recovered), Snapshot::default());
    assert_eq!((recovered.notes.batches, recovered.notes.bytes), (0, 0));
    assert_eq!((recovered.log_id, recovered.founders, recovered.is_started), (LOG, None, false));
}

#[test]
fn batch_longer_than_a_segment_gets_a_longer_one() {
    let command = vec![7; 3 * 4096];
    let one = |term: u64, command: &[u8]| vec![write(0, vec![entry(term, command)], term, None)];
    let batches = vec![one(1, b"short"), one(2, &command), one(3, b"short"), one(4, b"short")];
    let history = History::of(batches);
    let files = written(&history);
    let length = |number| files.content(&segment(number)).map(|content| content.len());
    // The header, the base, the long batch, and room for the closing batch.
    assert_eq!(length(2), Some(512 + 512 + 12_800 + 512));
    assert_eq!((length(1), length(3)), (Some(4096), Some(4096)));
    let (_, recovered) = open(&files).expect("open");
    assert_eq!(Snapshot::of(&recovered), history.states[4]);
}

#[test]
fn small_batch_and_its_seal_use_one_sector() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let before = wal.bytes();
    for number in 0..4 {
        wal.append(&[write(number, vec![entry(1, &[1; 100])], 1, None)]).expect("append");
        wal.idle().expect("idle");
        let calls = files.calls().len();
        wal.idle().expect("idle");
        wal.append(&[]).expect("append nothing");
        assert_eq!(files.calls().len(), calls, "a sealed log was sealed again");
    }
    assert_eq!(wal.bytes(), before + 4 * 512);
}

#[test]
fn reopening_seals_the_last_batch() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let offset = 512 + wal.bytes() as usize;
    wal.append(&[write(0, vec![], 1, None)]).expect("append");
    drop(wal);
    let damaged = |files: &SimulatedFiles| {
        let files = files.fork();
        let mut content = files.content(&segment(1)).expect("written");
        content[offset + 30] ^= 1;
        files.set_content(&segment(1), &content);
        open(&files).map(|(_, recovered)| recovered.notes.trimmed.is_some())
    };
    assert!(matches!(damaged(&files), Ok(true)), "without a seal it looks like a torn write");
    open(&files).expect("open");
    assert!(matches!(damaged(&files), Err(WalError::Corrupt { .. })));
}

#[test]
fn next_segment_is_created_in_small_steps() {
    assert_step(2000, 1 << 18);
    assert_step(40_000, 1 << 20);
}

/// Asserts the step in which the next segment grows with entries of this length.
fn assert_step(length: usize, step: usize) {
    let options = Options { segment_bytes: 1 << 21 };
    let files = SimulatedFiles::new();
    init_started(files.clone(), &directory(), &owner(), LOG, options).expect("init");
    let (mut wal, _) =
        Wal::<Command, _>::open(files.clone(), &directory(), &owner(), options).expect("open");
    let temporary = directory().join("segment-00000002.wal.tmp");
    let made = || files.content(&temporary).map_or(0, |content| content.len());
    let (mut index, mut most) = (0, 0);
    while files.content(&segment(2)).is_none() {
        let before = made();
        wal.append(&[write(index, vec![entry(1, &vec![1; length])], 1, None)]).expect("append");
        index += 1;
        most = most.max(made().saturating_sub(before));
    }
    // No batch waits for a whole segment.
    assert!((step..=step + 512).contains(&most), "{most} bytes with one batch");
    let full = files.calls();
    let renamed = full.iter().rposition(|call| call.starts_with("rename")).expect("a rename");
    let before: Vec<&String> = full[..renamed].iter().rev().take(2).collect();
    assert!(before[0].starts_with("sync ") && before[1].contains("segment-00000001.wal"));
}

#[test]
fn open_without_init_creates_no_log() {
    let files = SimulatedFiles::new();
    let message = |error: WalError| error.to_string();
    let error = message(open(&files).err().expect("no directory"));
    assert!(
        error.contains("/n1: contains no log") && error.contains("`Config::create`"),
        "{error}"
    );
    let files = with_contents(&[]);
    assert!(matches!(open(&files), Err(WalError::NotInitialised { .. })));
    // The same applies after a crash during the creation of a log.
    let files = with_contents(&[(directory().join("segment-00000001.wal.tmp"), vec![0; 4096])]);
    assert!(matches!(open(&files), Err(WalError::NotInitialised { .. })));
    init(&files);
    assert!(open(&files).is_ok());
}

#[test]
fn init_refuses_an_existing_log() {
    let history = History::random(1, 3, 100);
    let files = written(&history);
    let before = contents(&files);
    let error = Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL)
        .expect_err("there is a log");
    assert!(matches!(error, WalError::AlreadyInitialised { .. }), "{error}");
    assert_eq!(contents(&files), before);
}

#[test]
fn log_can_be_opened_only_once() {
    let files = SimulatedFiles::new();
    init(&files);
    let first = open(&files).expect("open");
    let error = open(&files).err().expect("locked");
    assert!(matches!(error, WalError::Locked { .. }));
    assert!(error.to_string().starts_with("/n1: in use by another process"), "{error}");
    let again = Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL);
    assert!(matches!(again, Err(WalError::Locked { .. })));
    drop(first);
    assert!(open(&files).is_ok());
}

#[test]
fn log_of_another_server_or_cluster_is_refused() {
    let history = History::random(2, 20, 700);
    let files = written(&history);
    let before = contents(&files);
    let others =
        [Owner { server: server(2), ..owner() }, Owner { cluster: "payments".into(), ..owner() }];
    for other in others {
        let error = Wal::<Command, _>::open(files.clone(), &directory(), &other, SMALL)
            .err()
            .expect("foreign");
        let WalError::Foreign { file, found, expected } = &error else { panic!("{error}") };
        assert_eq!((file, found, expected), (&segment(1), &owner(), &other));
        let text = error.to_string();
        assert!(text.contains("belongs to server n1 of cluster orders"), "{text}");
        assert_eq!(contents(&files), before, "a refused log was changed");
    }
}

#[test]
fn segment_of_another_server_is_refused() {
    let history = History::random(3, 20, 700);
    let ours = written(&history);
    let other = Owner { server: server(2), ..owner() };
    let theirs = SimulatedFiles::new();
    init_started(theirs.clone(), &directory(), &other, LogId(2), SMALL).expect("init");
    let (mut wal, _) =
        Wal::<Command, _>::open(theirs.clone(), &directory(), &other, SMALL).expect("open");
    history.append(&mut wal, 0);
    drop(wal);
    for number in [1, 2, 3] {
        let files = with_contents(&contents(&ours));
        files.set_content(&segment(number), &theirs.content(&segment(number)).expect("written"));
        let error = open(&files).err().expect("foreign");
        let expected = segment(number);
        assert!(matches!(&error, WalError::Foreign { file, .. } if *file == expected), "{error}");
    }
    // A single sector of another log, with the same batch number and place.
    let files = with_contents(&contents(&ours));
    let mut mixed = ours.content(&segment(1)).expect("written");
    mixed[1536..].copy_from_slice(&theirs.content(&segment(1)).expect("written")[1536..]);
    files.set_content(&segment(1), &mixed);
    let error = open(&files).err().expect("corrupt");
    assert!(matches!(error, WalError::Corrupt { offset: 1536, .. }), "{error}");
}

#[test]
fn other_formats_are_refused() {
    let files = written(&History::random(4, 3, 100));
    let original = files.content(&segment(1)).expect("written");
    for (format, advice) in [
        (0, "replace it by a new server"),
        (1, "quorate restore OLD-DIR..."),
        (3, "a newer release wrote it"),
        (u32::MAX, "a newer release wrote it"),
    ] {
        let mut changed = original.clone();
        changed[8..12].copy_from_slice(&format.to_le_bytes());
        files.set_content(&segment(1), &changed);
        let error = open(&files).err().expect("another format");
        let text = error.to_string();
        let found = format!("offset 8: log format {format}; expected log format 2; ");
        assert!(text.contains(&found) && text.contains(advice), "{text}");
    }
}

#[test]
fn missing_segment_is_refused() {
    let files = written(&History::random(5, 30, 700));
    let all = contents(&files);
    let segments = (1..).take_while(|number| files.content(&segment(*number)).is_some()).count();
    assert!(segments >= 4);
    for number in 1..=segments as u64 {
        let rest: Vec<_> =
            all.iter().filter(|(path, _)| *path != segment(number)).cloned().collect();
        let files = with_contents(&rest);
        let error = open(&files).err().expect("a segment is missing");
        assert!(
            matches!(&error, WalError::MissingSegment { file, .. } if *file == segment(number))
        );
        assert_eq!(contents(&files).len(), rest.len(), "a refused log was changed");
        if number == segments as u64 {
            break;
        }
        // Renaming the others does not help.
        let files = with_contents(&rest);
        for later in number + 1..=segments as u64 {
            files.set_content(
                &segment(later - 1),
                &with_contents(&all).content(&segment(later)).expect("there"),
            );
        }
        quorate_wal::Files::remove(&files, &segment(segments as u64)).expect("remove");
        let error = open(&files).err().expect("renamed").to_string();
        let expected = format!("offset 32: segment {}; expected segment {number}", number + 1);
        assert!(error.contains(&expected), "{error}");
    }
}

#[test]
fn options_that_make_no_segment_are_refused() {
    for segment_bytes in [0, 512, 1536, 2049, u64::MAX] {
        let options = Options { segment_bytes };
        let files = SimulatedFiles::new();
        let error = Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, options)
            .expect_err("no segment");
        let text = error.to_string();
        let expected = format!("segment_bytes: {segment_bytes}; expected a multiple of 512");
        assert!(text.contains(&expected), "{text}");
        assert!(files.calls().is_empty());
    }
}

#[test]
fn names_that_do_not_fit_into_a_header_are_refused() {
    let files = SimulatedFiles::new();
    let init = |cluster: &str| {
        let owner = Owner { cluster: cluster.into(), ..owner() };
        Wal::<Command, _>::init(files.clone(), &directory(), &owner, LOG, SMALL)
    };
    for cluster in ["", &"x".repeat(65)] {
        let error = init(cluster).expect_err("no name").to_string();
        let expected = format!("cluster: \"{cluster}\"; expected a name of 1 to 64 bytes");
        assert_eq!(error, expected);
    }
    init(&"x".repeat(64)).expect("the longest name");
}

#[test]
fn discontinuous_writes_are_refused_without_a_trace() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    wal.append(&[write(0, vec![entry(2, b"a")], 3, Some(2))]).expect("append");
    let bad = [
        (write(2, vec![], 3, Some(2)), "keeps 2 entries of a log of 1"),
        (write(1, vec![], 2, None), "goes back from term 3 to term 2"),
        (write(1, vec![], 3, Some(1)), "changes the vote of term 3, which was for n2"),
        (write(1, vec![], 3, None), "changes the vote of term 3, which was for n2"),
        (write(1, vec![entry(4, b"b")], 3, Some(2)), "an entry of term 4, not within 1 to 3"),
        (write(1, vec![entry(3, b"b"), entry(2, b"c")], 3, Some(2)), "an entry of term 2"),
        (write(1, vec![entry(0, b"b")], 3, Some(2)), "an entry of term 0"),
    ];
    for (bad, why) in bad {
        let before = contents(&files);
        let error = wal.append(&[bad]).expect_err(why).to_string();
        assert!(error.contains(why) && error.contains("nothing was written"), "{error}");
        assert_eq!(contents(&files), before);
    }
    wal.append(&[write(1, vec![entry(3, b"b")], 3, Some(2))]).expect("append");
    drop(wal);
    let (_, recovered) = open(&files).expect("open");
    assert_eq!(recovered.log.last_index(), Index(2));
    assert_eq!((recovered.term, recovered.voted_for), (Term(3), Some(server(2))));
}

#[test]
fn founders_come_first_and_only_once() {
    let files = SimulatedFiles::new();
    Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL).expect("init");
    let (mut wal, _) = open(&files).expect("open");
    let before = contents(&files);
    let refused = |result: Result<(), WalError>, why: &str| {
        let error = result.expect_err(why);
        assert!(matches!(error, WalError::Discontinuous { .. }), "{error}");
        let text = error.to_string();
        assert!(text.contains(why) && text.contains("nothing was written"), "{text}");
    };
    let vote = || [write(0, vec![], 1, None)];
    refused(wal.append(&vote()), "writes before the server has started");
    refused(wal.start(), "starts before the initial members are recorded");
    let other_log = alone(server(1), LogId(2));
    refused(wal.found(&other_log), "has the initial member n1 with another log than 0000");
    assert_eq!(contents(&files), before);
    wal.found(&alone(server(1), LOG)).expect("found");
    let before = contents(&files);
    refused(
        wal.found(&alone(server(1), LOG)),
        "bootstraps the cluster again, after the initial members n1",
    );
    refused(wal.append(&vote()), "writes before the server has started");
    assert_eq!(contents(&files), before);
    wal.start().expect("start");
    refused(wal.start(), "starts a second time");
    wal.append(&vote()).expect("append");
    refused(wal.found(&alone(server(1), LOG)), "bootstraps the cluster again");
}

/// A command that cannot be encoded.
struct Unencodable;

impl serde::Serialize for Unencodable {
    fn serialize<S: serde::Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
        Err(serde::ser::Error::custom("unencodable"))
    }
}

impl<'de> serde::Deserialize<'de> for Unencodable {
    fn deserialize<D: serde::Deserializer<'de>>(_: D) -> Result<Unencodable, D::Error> {
        Ok(Unencodable)
    }
}

#[test]
fn unencodable_command_leaves_no_trace() {
    use quorate_core::{AbstractAction, Entry, Payload, Write};
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) =
        Wal::<Unencodable, _>::open(files.clone(), &directory(), &owner(), SMALL).expect("open");
    let before = contents(&files);
    let action = AbstractAction::BumpTerm { server: server(1), term: Term(1) };
    let with = |payload| Write {
        snapshot: None,
        truncate_to: Index(0),
        entries: vec![Entry { term: Term(1), payload }],
        term: Term(1),
        voted_for: None,
        action,
    };
    let error = wal.append(&[with(Payload::Command(Unencodable))]).expect_err("unencodable");
    assert!(matches!(error, WalError::Encoding { .. }), "{error}");
    assert_eq!(contents(&files), before);
    wal.append(&[with(Payload::NoOp)]).expect("append");
    drop(wal);
    let (_, recovered) = open(&files).expect("open");
    assert_eq!(recovered.log.last_index(), Index(1));
}

#[test]
fn commands_of_another_type_are_refused() {
    let files = written(&History::of(vec![vec![write(0, vec![entry(1, b"abc")], 1, None)]]));
    let error = Wal::<(u64, u64, String), _>::open(files, &directory(), &owner(), SMALL)
        .err()
        .expect("other commands");
    let WalError::Corrupt { offset, expected, .. } = &error else { panic!("{error}") };
    assert!(*offset == 1536 && expected.contains("of the commands of this program"), "{error}");
}
