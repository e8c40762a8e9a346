//! Faults and crashes at every call to the file system. The log always recovers everything that was
//! reported durable, and nothing that was never written.

use crate::common::{
    self, Command, History, LOG, SMALL, SimulatedWal, Snapshot, directory, found, init, open,
    owner, server,
};
use quorate_wal::testing::{Fault, SimulatedFiles, alone, init_started};
use quorate_wal::{Options, Recovered, Wal, WalError};
use std::io::ErrorKind;

/// Returns a machine with an empty log.
fn machine() -> SimulatedFiles {
    let files = SimulatedFiles::new();
    init(&files);
    files
}

/// Returns a history with several segments. One of them is longer, for a single long batch.
fn history(seed: u64) -> History {
    let mut batches = History::random(seed, 14, 900).batches;
    let last = batches.last().and_then(|batch| batch.last()).expect("a write").clone();
    let length = History::of(batches.clone()).states.last().expect("a state").entries.len();
    let mut long = common::write(length as u64, vec![], last.term.0, None);
    long.voted_for = last.voted_for;
    long.entries = vec![common::entry(last.term.0, &[9; 6000])];
    batches.push(vec![long]);
    let history = History::of(batches);
    // Another batch follows the long one.
    let mut more = history.batches.clone();
    let next = common::write(length as u64 + 1, vec![], last.term.0 + 1, Some(2));
    more.push(vec![next]);
    History::of(more)
}

/// Opens a log and appends a history until a call fails. Returns the number of acknowledged
/// batches, and the error.
fn run(files: &SimulatedFiles, history: &History) -> (usize, Option<WalError>) {
    let (mut wal, _) = match open(files) {
        Ok(opened) => opened,
        Err(error) => return (0, Some(error)),
    };
    let (done, error) = history.append(&mut wal, 0);
    if error.is_some() {
        check_refusals(&mut wal, history);
    }
    (done, error)
}

/// Checks that the log refuses every call after a failure.
fn check_refusals(wal: &mut SimulatedWal, history: &History) {
    for _ in 0..3 {
        let write = history.batches.last().expect("a batch");
        assert!(matches!(wal.append(write), Err(WalError::Poisoned { .. })));
        assert!(matches!(wal.append(&[]), Err(WalError::Poisoned { .. })));
        assert!(matches!(wal.idle(), Err(WalError::Poisoned { .. })));
    }
}

/// Returns the calls of a history without faults.
fn calls(history: &History) -> Vec<String> {
    let files = machine().fork();
    let (done, error) = run(&files, history);
    assert!(done == history.batches.len() && error.is_none(), "{error:?}");
    files.calls()
}

/// Returns random generators for power failures. The first two keep nothing and everything.
fn generators(count: u64) -> impl Iterator<Item = fastrand::Rng> {
    (0..count).map(fastrand::Rng::with_seed)
}

fn crash(files: &SimulatedFiles, random: &mut fastrand::Rng) {
    match random.get_seed() {
        0 => files.crash(&mut || false),
        1 => files.crash(&mut || true),
        _ => files.crash(&mut || random.bool()),
    }
}

/// Opens a log, and checks that it contains the acknowledged batches and at most one more. Then
/// appends the rest of the history.
fn check_recovery(files: &SimulatedFiles, history: &History, acknowledged: usize, what: &str) {
    let (mut wal, recovered) = open(files).unwrap_or_else(|error| panic!("{what}: {error}"));
    let state = Snapshot::of(&recovered);
    assert!(history.allows(&state, acknowledged), "{what}: not after {acknowledged} batches");
    let done = (acknowledged..=acknowledged + 1)
        .rfind(|done| history.states.get(*done) == Some(&state))
        .expect("just checked");
    let (end, error) = history.append(&mut wal, done);
    assert!(end == history.batches.len() && error.is_none(), "{what}: {error:?}");
    drop(wal);
    files.crash(&mut || false);
    let (_, recovered) = open(files).unwrap_or_else(|error| panic!("{what}: {error}"));
    assert_eq!(Some(&Snapshot::of(&recovered)), history.states.last(), "{what}");
}

#[test]
fn failed_call_closes_the_log_and_loses_nothing() {
    let history = history(1);
    let calls = calls(&history);
    assert!(calls.len() > 80, "{calls:#?}");
    for (number, call) in calls.iter().enumerate() {
        for kind in [ErrorKind::Other, ErrorKind::StorageFull] {
            let failed = machine().fork();
            failed.fault_at(number, Fault::Fail(kind));
            let (acknowledged, error) = run(&failed, &history);
            let error = error.unwrap_or_else(|| panic!("{number} {call}: the failure was ignored"));
            let WalError::Io { source, .. } = &error else { panic!("{error}") };
            assert_eq!(source.kind(), kind);
            let later = failed.calls().split_off(number + 1);
            assert!(later.is_empty(), "{number} {call}: then {later:?}");
            // Only the process ends, or the power fails, too.
            let killed = failed.fork();
            check_recovery(&killed, &history, acknowledged, call);
            for mut random in generators(4) {
                let crashed = failed.fork();
                crash(&crashed, &mut random);
                check_recovery(&crashed, &history, acknowledged, call);
            }
        }
    }
}

#[test]
fn batch_recovered_after_a_failed_sync_is_durable() {
    let history = history(2);
    for (number, call) in calls(&history).iter().enumerate() {
        if !call.starts_with("sync ") {
            continue;
        }
        let files = machine().fork();
        files.fault_at(number, Fault::Fail(ErrorKind::Other));
        let (acknowledged, error) = run(&files, &history);
        assert!(error.is_some(), "{call}");
        // The batch is still readable. If recovery counts it, it must survive a power failure.
        files.kill();
        let (wal, recovered) = open(&files).expect("open");
        let state = Snapshot::of(&recovered);
        assert!(history.allows(&state, acknowledged), "{call}");
        drop(wal);
        files.crash(&mut || false);
        let (_, again) = open(&files).expect("open");
        assert_eq!(Snapshot::of(&again), state, "{call}: the recovered content was not durable");
    }
}

#[test]
fn crash_at_any_call_loses_nothing() {
    for seed in [3, 4] {
        let history = history(seed);
        for (number, call) in calls(&history).iter().enumerate() {
            let stopped = machine().fork();
            stopped.fault_at(number, Fault::Stop);
            let (acknowledged, error) = run(&stopped, &history);
            assert!(error.is_some());
            for mut random in generators(12) {
                let files = stopped.fork();
                crash(&files, &mut random);
                let what = format!("seed {seed}, call {number}: {call}");
                check_recovery(&files, &history, acknowledged, &what);
            }
        }
    }
}

/// Checks that damage to the last acknowledged batch, which begins at this offset of the first
/// segment, does not look like a torn write.
fn check_proof(files: &SimulatedFiles, offset: usize) {
    let path = common::segment(1);
    let mut content = files.content(&path).expect("written");
    content[offset + 40] ^= 1;
    files.set_content(&path, &content);
    let error = open(files).err().expect("the damaged batch was trimmed");
    let WalError::Corrupt { offset: found, .. } = &error else { panic!("{error}") };
    assert_eq!(*found, offset as u64);
}

#[test]
fn torn_batch_preserves_the_proof_of_the_overwritten_seal() {
    let long = vec![common::write(1, vec![common::entry(1, &[7; 1500])], 1, None)];
    let mut torn = 0;
    // Each subset of the four sectors of the long batch reaches the disk.
    for kept in 0..16_u32 {
        // Half of the segment stays empty, so the log does not create the next one.
        let files = SimulatedFiles::new();
        let options = Options { segment_bytes: 8192 };
        init_started(files.clone(), &directory(), &owner(), LOG, options).expect("init");
        let (mut wal, recovered) = open(&files).expect("open");
        let offset = 512 + recovered.notes.bytes as usize;
        wal.append(&[common::write(0, vec![common::entry(1, b"a")], 1, None)]).expect("append");
        wal.idle().expect("idle");
        // The machine stops between the write and its sync.
        files.fault_at(files.calls().len() + 1, Fault::Stop);
        assert!(wal.append(&long).is_err());
        let mut sectors = 0..4;
        files.crash(&mut || kept >> sectors.next().expect("four sectors") & 1 == 1);
        assert!(sectors.is_empty(), "fewer than four sectors");
        let undamaged = files.fork();
        let (_, recovered) = open(&undamaged).expect("open");
        assert_eq!(recovered.log.last_index().0, if kept == 15 { 2 } else { 1 });
        torn += usize::from(recovered.notes.trimmed.is_some());
        check_proof(&files, offset);
    }
    assert_eq!(torn, 14, "all but the empty and the whole set are torn");
}

#[test]
fn closing_batch_preserves_the_proof_of_the_overwritten_seal() {
    let sealed = machine();
    let (mut wal, recovered) = open(&sealed).expect("open");
    let offset = 512 + recovered.notes.bytes as usize;
    // Only the last sector of the segment stays free, for the seal.
    wal.append(&[common::write(0, vec![common::entry(1, &[7; 1900])], 1, None)]).expect("append");
    wal.idle().expect("idle");
    drop(wal);
    let content = sealed.content(&common::segment(1)).expect("written");
    assert!(content[content.len() - 512..].starts_with(b"QSEA"));
    let append = |files: &SimulatedFiles| {
        let (mut wal, _) = open(files).expect("open");
        wal.append(&[common::write(1, vec![], 2, None)])
    };
    let whole = sealed.fork();
    append(&whole).expect("append");
    let is_closing = |call: &String| call == "write_at /n1/segment-00000001.wal";
    let closing = whole.calls().iter().rposition(is_closing).expect("a closing batch");
    for is_kept in [false, true] {
        // The machine stops between the write and its sync.
        let files = sealed.fork();
        files.fault_at(closing + 1, Fault::Stop);
        assert!(append(&files).is_err());
        files.crash(&mut || is_kept);
        let content = files.content(&common::segment(1)).expect("written");
        let magic: &[u8] = if is_kept { b"QEND" } else { b"QSEA" };
        assert!(content[content.len() - 512..].starts_with(magic));
        let (_, recovered) = open(&files.fork()).expect("open");
        assert_eq!((recovered.log.last_index().0, recovered.notes.trimmed), (1, None));
        check_proof(&files, offset);
    }
}

#[test]
fn lying_sync_leads_to_a_prefix_or_a_refusal() {
    let history = history(5);
    let (mut prefixes, mut refusals) = (0, 0);
    let calls = calls(&history);
    for (number, call) in calls.iter().enumerate() {
        if !call.starts_with("sync") {
            continue;
        }
        for stop in number + 1..=calls.len() {
            for mut random in generators(4) {
                let files = machine().fork();
                files.fault_at(number, Fault::Lie);
                files.fault_at(stop, Fault::Stop);
                let (acknowledged, _) = run(&files, &history);
                crash(&files, &mut random);
                match open(&files) {
                    Ok((_, recovered)) => {
                        let state = Snapshot::of(&recovered);
                        let position = history.position(&state);
                        assert!(position.is_some_and(|p| p <= acknowledged + 1), "{call}, {stop}");
                        prefixes += 1;
                    }
                    Err(_) => refusals += 1,
                }
            }
        }
    }
    assert!(prefixes > 1000 && refusals > 1000, "{prefixes} prefixes, {refusals} refusals");
}

#[test]
fn short_write_is_continued() {
    let history = history(6);
    for (number, call) in calls(&history).iter().enumerate() {
        if !call.starts_with("write_at") {
            continue;
        }
        for length in [1, 31, 511, 512, 513] {
            let files = machine().fork();
            files.fault_at(number, Fault::Short(length));
            let (acknowledged, error) = run(&files, &history);
            assert!(error.is_none(), "{call}: {error:?}");
            files.crash(&mut || false);
            check_recovery(&files, &history, acknowledged, call);
        }
        // A disk that writes nothing causes an error, not an endless loop.
        let files = machine().fork();
        files.fault_at(number, Fault::Short(0));
        let (acknowledged, error) = run(&files, &history);
        assert!(error.is_some_and(|error| error.to_string().contains("cannot write")), "{call}");
        files.crash(&mut || true);
        check_recovery(&files, &history, acknowledged, call);
    }
}

#[test]
fn full_disk_closes_the_log_and_loses_nothing() {
    let history = history(7);
    let mut stopped = 0;
    for capacity in (0..40_000).step_by(700) {
        let files = SimulatedFiles::new();
        files.set_capacity(Some(capacity));
        if let Err(error) = found(&files) {
            assert!(capacity < 8192 && error.to_string().contains("make room"), "{error}");
            files.kill();
            files.set_capacity(None);
            init(&files);
            check_recovery(&files, &history, 0, "init");
            continue;
        }
        let (acknowledged, error) = run(&files, &history);
        let Some(error) = error else { continue };
        assert!(error.to_string().contains("make room for at least one more segment"), "{error}");
        stopped += 1;
        // Without room for recovery, the log is refused and keeps its batches.
        files.kill();
        if let Err(error) = open(&files) {
            assert!(error.to_string().contains("make room"), "{error}");
        }
        files.set_capacity(None);
        files.crash(&mut || false);
        check_recovery(&files, &history, acknowledged, "full");
    }
    assert!(stopped > 10, "{stopped}");
}

/// Returns machines that have crashed during a batch, with the number of acknowledged batches. Some
/// have a torn tail.
fn stopped_machines(history: &History) -> Vec<(SimulatedFiles, usize)> {
    let calls = calls(history);
    // The critical points: after a write, and before the sync of a directory.
    let is_batch = |call: &str| call.starts_with("write_at") && call.ends_with(".wal");
    let chosen = (1..calls.len())
        .filter(|at| is_batch(&calls[at - 1]) || calls[*at].starts_with("sync_directory"));
    let mut machines = Vec::new();
    for number in chosen {
        for mut random in generators(7) {
            let files = machine().fork();
            files.fault_at(number, Fault::Stop);
            let (acknowledged, _) = run(&files, history);
            crash(&files, &mut random);
            machines.push((files, acknowledged));
        }
    }
    machines
}

/// Opens a log, and crashes the machine at a call. Returns whether recovery reached this call.
fn stopped_opening(
    files: &SimulatedFiles,
    number: usize,
    random: &mut fastrand::Rng,
) -> (bool, Option<Recovered<Command>>) {
    files.fault_at(number, Fault::Stop);
    let opened = open(files);
    let was_stopped = files.calls().len() > number;
    let recovered = opened.ok().map(|(_, recovered)| recovered);
    crash(files, random);
    (was_stopped, recovered)
}

#[test]
fn two_crashes_during_recovery_lose_nothing() {
    let history = history(8);
    let machines = stopped_machines(&history);
    let (mut cases, mut torn) = (0, 0);
    for (machine, acknowledged) in &machines {
        let (_, recovered) = open(&machine.fork()).expect("open");
        torn += usize::from(recovered.notes.trimmed.is_some());
        for first in 0.. {
            let once = machine.fork();
            let mut random = fastrand::Rng::with_seed(first as u64 % 5);
            let (was_stopped, _) = stopped_opening(&once, first, &mut random);
            if !was_stopped {
                break;
            }
            for second in 0.. {
                let twice = once.fork();
                let mut random = fastrand::Rng::with_seed(second as u64 % 7);
                let (was_stopped, _) = stopped_opening(&twice, second, &mut random);
                let (_, recovered) = open(&twice)
                    .unwrap_or_else(|error| panic!("stopped at {first} and {second}: {error}"));
                assert!(history.allows(&Snapshot::of(&recovered), *acknowledged));
                cases += 1;
                if !was_stopped {
                    break;
                }
            }
        }
    }
    assert!(machines.len() > 30 && torn > 5 && cases > 2000, "{} {torn} {cases}", machines.len());
}

#[test]
fn recovered_content_is_durable() {
    // Recovery may count a last batch that was not durable. It must then make it durable.
    let history = history(9);
    for (number, call) in calls(&history).iter().enumerate() {
        let files = machine().fork();
        files.fault_at(number, Fault::Stop);
        run(&files, &history);
        // Only the process ends, so everything is readable.
        files.kill();
        let (wal, recovered) = open(&files).expect("open");
        let state = Snapshot::of(&recovered);
        drop(wal);
        for mut random in generators(3) {
            let files = files.fork();
            crash(&files, &mut random);
            let (_, recovered) = open(&files).expect("open");
            assert_eq!(Snapshot::of(&recovered), state, "{call}");
        }
    }
}

#[test]
fn founding_can_be_repeated_after_a_crash_at_any_call() {
    let whole = SimulatedFiles::new();
    init(&whole);
    let length = whole.calls().len();
    assert!(length > 20, "{length} calls");
    let founders = Some(alone(server(1), LOG));
    for first in 0..=length {
        for second in 0..=length {
            for mut random in generators(6) {
                let files = SimulatedFiles::new();
                files.fault_at(first, Fault::Stop);
                let mut is_founded = found(&files).is_ok();
                crash(&files, &mut random);
                files.fault_at(files.calls().len() + second, Fault::Stop);
                is_founded |= found(&files).is_ok();
                crash(&files, &mut random);
                match open(&files) {
                    Ok((_, recovered)) => {
                        assert_eq!(Snapshot::of(&recovered), Snapshot::default());
                        let (found, is_started) = (recovered.founders, recovered.is_started);
                        assert!(is_started || !is_founded, "{first} {second}: the start is lost");
                        assert!(found == founders || (found.is_none() && !is_started));
                    }
                    Err(WalError::NotInitialised { .. }) => {
                        assert!(!is_founded, "{first} {second}: the log is lost");
                    }
                    Err(error) => panic!("{first} {second}: {error}"),
                }
                init(&files);
                let (_, recovered) = open(&files).expect("open");
                assert!(recovered.founders == founders && recovered.is_started);
            }
        }
    }
}

#[test]
fn recorded_founders_survive_a_power_failure() {
    let founders = alone(server(1), LOG);
    let files = SimulatedFiles::new();
    Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL).expect("init");
    let (mut wal, _) = open(&files).expect("open");
    wal.found(&founders).expect("found");
    for mut random in generators(6) {
        let files = files.fork();
        crash(&files, &mut random);
        let (_, recovered) = open(&files).expect("open");
        assert_eq!((recovered.founders, recovered.is_started), (Some(founders.clone()), false));
    }
}
