use super::{audit, audit_with};
use crate::recording::RecordFile;
use crate::recording::reader::Unreadable;
use crate::testing::{Directory, RecordedCluster, n};
use crate::{FileRecorder, INPUTS_EXPLAIN_STATE, MESSAGES_WERE_SENT, Report};
use quorate_cluster::{Action, Envelope, NetworkKind, Setup};
use quorate_core::{Configuration, Index, Input, Message, Parameters, Role, Term};
use quorate_specification::ASSERTIONS;
use quorate_specification::custom::Properties;
use std::fs;
use std::path::{Path, PathBuf};

/// More than any of these recordings holds.
pub(super) const UNLIMITED: u64 = 1 << 30;

pub(super) fn recorded(directory: &Directory, setup: Setup, max_bytes: u64) -> RecordedCluster {
    let path = directory.0.clone();
    let new_recorder = Box::new(move || {
        let report = |error: &std::io::Error| panic!("{error}");
        let recorder = FileRecorder::new(&path, "test", max_bytes, report);
        Box::new(recorder.expect("a directory")) as _
    });
    RecordedCluster::new(setup, new_recorder)
}

pub(super) fn servers(count: u8, parameters: Parameters) -> Setup {
    Setup::new(count, NetworkKind::Faulty, parameters)
}

/// Records three servers with a leader, a restart and some entries.
fn small_recording(name: &str) -> (Directory, RecordedCluster) {
    let directory = Directory::new(name);
    let parameters = Parameters { pre_vote: false, ..Parameters::default() };
    let mut cluster = recorded(&directory, servers(3, parameters), UNLIMITED);
    cluster.elect_first();
    cluster.perform(&Action::Crash { server: n(2), keep: 0 });
    cluster.write(3);
    (directory, cluster)
}

pub(super) fn audited(directory: &Directory) -> Result<Report, Unreadable> {
    audit(std::slice::from_ref(&directory.0), &mut |_| {})
}

/// Audits a recording that can be read.
#[track_caller]
pub(super) fn report(directory: &Directory) -> Report {
    audited(directory).unwrap_or_else(|error| panic!("{error}"))
}

pub(super) fn is_whole(report: &Report) -> bool {
    report.finding.is_none() && report.is_complete()
}

#[track_caller]
fn assert_finds(directory: &Directory, server: u32, property: &str, why: &str) {
    let found = report(directory).finding.expect("the audit finds it");
    assert_eq!((found.server, found.violation.property), (n(server), property), "{found}");
    assert!(found.violation.why.contains(why), "{found}");
}

/// Returns the files of a server, the oldest first.
pub(super) fn files(directory: &Directory, server: u32) -> Vec<PathBuf> {
    let files = crate::recording::files(&directory.0).expect("readable");
    files.into_iter().filter(|file| file.server == n(server)).map(|file| file.path).collect()
}

/// Replaces a file. Some file systems wait for the disk when a file is overwritten.
fn replace(file: &Path, bytes: &[u8]) {
    fs::remove_file(file).expect("a file");
    fs::write(file, bytes).expect("written");
}

#[test]
fn whole_recording_is_covered() {
    let (directory, cluster) = small_recording("whole");
    drop(cluster);
    let report = report(&directory);
    assert!(is_whole(&report), "{report:?}");
    for coverage in &report.servers {
        let starts = if coverage.server == n(2) { 2 } else { 1 };
        assert_eq!((coverage.starts, coverage.skipped), (starts, 0));
        // The no-op of the leader precedes the commands.
        assert_eq!((coverage.term, coverage.last_index), (Term(1), 9));
    }
}

/// Old files are deleted, so the audit begins in the middle of the run.
#[test]
fn rotated_recordings_of_random_runs_hold() {
    let (mut begun_later, mut inputs) = (0, 0);
    for seed in 0..20 {
        let directory = Directory::new(&format!("random-{seed}"));
        let mut random = fastrand::Rng::with_seed(seed);
        let parameters = Parameters { batch: random.usize(1..5), ..Parameters::default() };
        let count = random.u8(1..=5);
        let setup = Setup { voters: random.u8(1..=count), ..servers(count, parameters) };
        let mut cluster = recorded(&directory, setup, random.u64(10_000..50_000));
        for _ in 0..10_000 {
            cluster.perform_any(&mut random, n(6));
        }
        cluster.settle();
        drop(cluster);
        match audited(&directory) {
            Ok(report) => {
                assert!(is_whole(&report), "seed {seed}: {report:#?}");
                begun_later +=
                    u32::from(report.servers.iter().any(|server| server.first_index > 0));
                inputs += report.servers.iter().map(|coverage| coverage.inputs).sum::<u64>();
            }
            // Few entries are committed in some runs.
            Err(error) => assert!(error.why.contains("no common beginning"), "{error}"),
        }
    }
    assert!(begun_later > 5, "{begun_later} audits began in the middle of a run");
    assert!(inputs > 20_000, "{inputs} inputs were audited");
}

#[test]
fn changed_byte_is_found() {
    let (directory, cluster) = small_recording("changed");
    drop(cluster);
    for file in (1..=3).flat_map(|server| files(&directory, server)) {
        let bytes = fs::read(&file).expect("readable");
        for place in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[place] ^= 1 << (place % 8);
            replace(&file, &changed);
            assert!(audited(&directory).is_err(), "{}, offset {place}", file.display());
        }
        replace(&file, &bytes);
    }
    assert!(is_whole(&report(&directory)));
}

/// After a power failure, the end of a file can be missing. The rest passes the audit.
#[test]
fn torn_end_is_no_violation() {
    let (directory, cluster) = small_recording("torn");
    drop(cluster);
    let file = &files(&directory, 3)[0];
    let bytes = fs::read(file).expect("readable");
    let mut last = 0;
    for length in 0..bytes.len() {
        replace(file, &bytes[..length]);
        let Ok(report) = audited(&directory) else {
            assert_eq!(last, 0, "the first block is enough, but not {length} bytes");
            continue;
        };
        assert_eq!(report.finding, None, "{length} bytes");
        let inputs = report.servers[2].inputs;
        assert!(inputs >= last, "{length} bytes have {inputs} inputs, fewer had {last}");
        last = inputs;
    }
    assert!(last > 5, "{last} inputs");
}

/// The file system may record the length of a file before it writes the last pages.
#[test]
fn zeroed_sectors_at_the_end_count_as_missing() {
    let (directory, mut cluster) = small_recording("zeroed");
    (0..80).for_each(|_| cluster.write(1));
    drop(cluster);
    let file = &files(&directory, 3)[0];
    let bytes = fs::read(file).expect("readable");
    assert!(bytes.len() > 8 * 512, "{} bytes", bytes.len());

    // A new file may have its length, but none of its pages.
    let next = crate::recording::RecordFile::new(&directory.0, n(3), 2).path;
    fs::write(&next, [0; 4096]).expect("written");
    let with_gap = report(&directory);
    assert!(with_gap.finding.is_none() && !with_gap.is_complete(), "{with_gap:#?}");
    fs::remove_file(next).expect("a file");

    for kept in (512..bytes.len()).step_by(3 * 512) {
        replace(file, &bytes[..kept]);
        let missing = report(&directory);
        let mut zeroed = bytes.clone();
        zeroed[kept..].fill(0);
        replace(file, &zeroed);
        let zeroed_report = report(&directory);
        assert_eq!(zeroed_report.finding, None, "{kept} bytes");
        // Zeros can complete a block that ends with zeros.
        assert!(zeroed_report.servers[2].inputs >= missing.servers[2].inputs, "{kept} bytes");

        // Zeros before intact blocks are damage.
        zeroed = bytes.clone();
        zeroed[kept - 512..kept].fill(0);
        replace(file, &zeroed);
        assert!(audited(&directory).is_err(), "{kept} bytes");
    }
}

#[test]
fn message_that_was_never_sent_is_found() {
    let (directory, mut cluster) = small_recording("invented");
    let vote = Envelope { from: n(3), to: n(1), term: Term(1), message: Message::VoteGranted };
    cluster.record(n(1), &Input::Receive(vote));
    // The sender may have sent it after the end of its recording.
    let Report { servers, finding } = report(&directory);
    assert_eq!((finding, servers[0].missing.len()), (None, 1), "{servers:#?}");
    // A server never returns to an older term.
    cluster.perform(&Action::ElectionTimeout(n(3)));
    cluster.perform(&Action::Sync { server: n(3), count: 1 });
    drop(cluster);
    // The first vote of n3 has arrived before.
    assert_finds(&directory, 1, MESSAGES_WERE_SENT, "n3>n1@1 VoteGranted");
}

#[test]
fn parts_of_a_message_were_sent_unless_they_differ() {
    let (directory, mut cluster) = small_recording("parts");
    cluster.write_in_parts(|_| ());
    assert!(is_whole(&report(&directory)), "{:#?}", report(&directory));
    cluster.write_in_parts(|part| {
        let Message::AppendEntries { commit_index, .. } = part else { unreachable!() };
        *commit_index = commit_index.next();
    });
    // The sender leaves the term, and so cannot send the message later.
    cluster.perform(&Action::ElectionTimeout(n(3)));
    cluster.settle();
    drop(cluster);
    assert_finds(&directory, 2, MESSAGES_WERE_SENT, "n1>n2@1 AppendEntries");
}

/// The state of a server with a different core does not follow from its inputs.
#[test]
fn other_core_is_found() {
    let (directory, mut cluster) = small_recording("mutation");
    cluster.cluster.servers[2].state.last_applied = Index(8);
    cluster.perform(&Action::HeartbeatTimeout(n(3)));
    drop(cluster);
    assert_finds(&directory, 3, INPUTS_EXPLAIN_STATE, "last applied index 8");
}

/// After a panic of the core, the driver does not end the batch.
#[test]
fn input_that_stops_the_core_is_found() {
    let (directory, mut cluster) = small_recording("panic");
    // No write is pending.
    cluster.recorders[0].record(&cluster.cluster.servers[0].state, &Input::Persisted(1));
    drop(cluster);
    assert_finds(&directory, 1, ASSERTIONS, "reported more writes than were issued");
}

#[test]
fn audit_continues_after_a_gap() {
    let directory = Directory::new("gap");
    let mut cluster = recorded(&directory, servers(3, Parameters::default()), 16_000);
    cluster.elect_first();
    while files(&directory, 1).len() < 6 {
        cluster.write(1);
    }
    drop(cluster);
    let whole = report(&directory);
    assert!(is_whole(&whole), "{whole:#?}");
    fs::remove_file(&files(&directory, 1)[3]).expect("a file");
    let report = report(&directory);
    assert_eq!(report.finding, None);
    let missing: Vec<usize> = report.servers.iter().map(|server| server.missing.len()).collect();
    assert_eq!(missing, [1, 0, 0], "{report:#?}");
    for (coverage, whole) in report.servers.iter().zip(&whole.servers) {
        assert!(coverage.inputs < whole.inputs && coverage.skipped > 0, "{report:#?}");
        assert_eq!(coverage.last_index, whole.last_index);
    }
}

/// Otherwise, the first answer of n4 would be a message that was never sent.
#[test]
fn new_server_without_a_recording_is_reported() {
    let directory = Directory::new("newcomer");
    let parameters =
        Parameters { pre_vote: false, careful_changes: false, ..Parameters::default() };
    let setup = Setup { voters: 3, ..servers(4, parameters) };
    let mut cluster = recorded(&directory, setup, UNLIMITED);
    cluster.elect_first();
    let next = Configuration::new((1..=4).map(n).collect()).expect("four voters");
    cluster.perform(&Action::Change { server: n(1), next });
    cluster.settle();
    drop(cluster);
    files(&directory, 4).iter().for_each(|file| fs::remove_file(file).expect("a file"));
    let refused = audited(&directory).expect_err("refused");
    assert!(refused.is_missing && refused.why.contains("no recording of n4"), "{refused}");
}

/// The other recordings begin in the middle of the run.
#[test]
fn server_that_joins_later_is_covered_from_its_start() {
    let directory = Directory::new("joins");
    let parameters =
        Parameters { pre_vote: false, careful_changes: false, ..Parameters::default() };
    let setup = Setup { voters: 3, ..servers(4, parameters) };
    let mut cluster = recorded(&directory, setup, 16_000);
    cluster.elect_first();
    while (1..=3).any(|server| files(&directory, server).len() < 3) {
        cluster.write(1);
    }
    let next = Configuration::new((1..=4).map(n).collect()).expect("four voters");
    cluster.perform(&Action::Change { server: n(1), next });
    cluster.settle();
    drop(cluster);
    (1..=3).for_each(|server| fs::remove_file(&files(&directory, server)[0]).expect("a file"));
    let report = report(&directory);
    assert!(is_whole(&report), "{report:#?}");
    assert!(report.servers[0].first_index > 0, "{report:#?}");
    let joined = &report.servers[3];
    assert_eq!((joined.first_index, joined.skipped), (0, 0), "{report:#?}");
    assert!(joined.inputs > 0, "{report:#?}");
}

/// A server runs without a recording, and restarts with one.
#[test]
fn unrecorded_run_is_a_gap() {
    for has_marker in [true, false] {
        let (directory, mut cluster) = small_recording(&format!("unrecorded-{has_marker}"));
        if has_marker {
            // The recorder marks a failure with an empty file.
            let number = files(&directory, 2).len() as u32 + 1;
            fs::write(RecordFile::new(&directory.0, n(2), number).path, "").expect("written");
            assert_eq!(report(&directory).servers[1].missing.len(), 1, "the end");
        }
        cluster.perform_secretly(&Action::ElectionTimeout(n(2)));
        // Without the marker, only the new term shows that inputs are missing.
        cluster.perform(&Action::Crash { server: n(2), keep: usize::from(!has_marker) });
        drop(cluster);
        let Report { servers, finding } = report(&directory);
        assert_eq!((finding, servers[1].missing.len()), (None, 1), "{servers:#?}");
    }
}

#[test]
fn recordings_that_do_not_belong_together_are_refused() {
    let refusal = |directories: &[PathBuf]| {
        let refused = audit(directories, &mut |_| {}).expect_err("refused");
        (refused.is_missing, refused.why)
    };
    let (one, cluster) = small_recording("one");
    drop(cluster);
    let (other, cluster) = small_recording("other");
    drop(cluster);
    let (is_missing, why) = refusal(&[one.0.clone(), other.0.clone()]);
    assert!(!is_missing && why.contains("another directory has a recording of n1 too"), "{why}");
    files(&one, 3).iter().for_each(|file| fs::remove_file(file).expect("a file"));
    assert_eq!(refusal(std::slice::from_ref(&one.0)), (true, "no recording of n3".to_owned()));
    let single = Directory::new("single");
    drop(recorded(&single, servers(1, Parameters::default()), UNLIMITED));
    files(&other, 1).iter().for_each(|file| fs::remove_file(file).expect("a file"));
    let (is_missing, why) = refusal(&[single.0.clone(), other.0.clone()]);
    assert!(!is_missing && why == "n1 and n2 are servers of different clusters", "{why}");
}

#[test]
fn custom_properties_see_the_true_indices_and_every_restart() {
    // The window of the built-in properties moves after 64 entries. The second recording lacks its
    // beginning, and so the entries of the snapshots.
    for (name, max_bytes) in [("custom", UNLIMITED), ("custom-rotated", 10_000)] {
        let directory = Directory::new(name);
        let parameters = Parameters { pre_vote: false, ..Parameters::default() };
        let mut cluster = recorded(&directory, servers(3, parameters), max_bytes);
        cluster.elect_first();
        cluster.write(20);
        (1..=3).for_each(|id| cluster.perform(&Action::Compact { server: n(id), index: Index(9) }));
        (0..480).for_each(|_| cluster.write(1));
        cluster.perform(&Action::Crash { server: n(2), keep: 0 });
        drop(cluster);
        let audited = |text: &str| {
            let custom = Properties::parse(text).expect("properties");
            let report = audit_with(std::slice::from_ref(&directory.0), &custom, &mut |_| {});
            let report = report.expect("a readable recording");
            assert_eq!(report.servers[0].first_index > 0, max_bytes < UNLIMITED);
            let mut missing = report.servers[0].missing.iter();
            let lacks_entries = missing.any(|what| what.starts_with("the earlier inputs for P"));
            assert_eq!(lacks_entries, max_bytes < UNLIMITED && text.contains("log[i]"));
            report.finding.map(|found| (found.server, found.violation.why))
        };
        let false_for = |id| Some((n(id), format!("the formula is false for i = n{id}")));
        let holds =
            r"P == \A i \in Server : commitIndex[i] <= Len(committed) /\ Len(log[i]) <= 506";
        assert_eq!(audited(holds), None);
        let conjunct = "; the conjunct `Len(log[i]) <= 505` in line 1 fails";
        let too_long = false_for(1).map(|(server, why)| (server, why + conjunct));
        // Without its beginning, a recording gives no verdict on a formula about logs.
        let expected = if max_bytes == UNLIMITED { too_long } else { None };
        assert_eq!(audited(&holds.replace("506", "505")), expected);
        assert_eq!(audited("P(i) == commitIndex'[i] >= commitIndex[i]"), false_for(2));
    }
}

/// Returns three voters and the learner n4, whose promotion only the leader n1 has stored.
pub(super) fn with_promotion_only_on_n1(
    directory: &Directory,
    parameters: Parameters,
) -> RecordedCluster {
    let setup = Setup { voters: 3, ..servers(4, parameters) };
    let mut cluster = recorded(directory, setup, UNLIMITED);
    cluster.elect_first();

    let next = setup.configuration().with_learner(n(4)).expect("a new server");
    cluster.perform(&Action::Change { server: n(1), next });
    cluster.write(1);

    let next = servers(4, parameters).configuration();
    cluster.perform(&Action::Change { server: n(1), next });
    cluster.settle_with(|_| false);
    cluster
}

#[test]
fn learner_in_a_recording_of_version_1_never_stands() {
    for (pre_vote, term) in [(true, Term(2)), (false, Term(3))] {
        let directory = Directory::new(&format!("learner-{pre_vote}"));
        let parameters = Parameters { pre_vote, ..Parameters::default() };
        let mut cluster = with_promotion_only_on_n1(&directory, parameters);
        // n1 misses the election of n2, and then asks n4.
        for (candidate, receivers) in [(2, &[2, 3, 4][..]), (1, &[][..]), (1, &[4][..])] {
            for server in (1..=4).map(n) {
                cluster.perform(&Action::Crash { server, keep: 0 });
            }
            cluster.perform(&Action::ElectionTimeout(n(candidate)));
            cluster.settle_with(|to| receivers.iter().any(|number| n(*number) == to));
        }
        drop(cluster);
        assert!(is_whole(&report(&directory)));
        let file = files(&directory, 4).pop().expect("a file");
        for (magic, only_refuses) in [(b"QUORREC2", false), (b"QUORREC1", true)] {
            replace(&file, &[&magic[..], &fs::read(&file).expect("readable")[8..]].concat());
            let mut last = None;
            let audited = crate::observe(std::slice::from_ref(&directory.0), &mut |step| {
                last = Some(step.servers[3].state.clone());
            });
            let state = audited.ok().and(last).expect("some steps");
            let follows = state.role == Role::Follower(quorate_core::Follower::default());
            assert_eq!(follows && state.current_term == term, only_refuses, "{state:?}");
        }
    }
}
