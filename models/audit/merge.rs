//! Merges the recordings of all servers, and audits the result.
//!
//! No clocks are needed. A lane holds the inputs of one server in order. The next input can be
//! replayed if it is not a message, or if its message is in flight. Steps of different servers
//! commute, so each such order is a possible run, and a violation in it is a real one. The
//! exception is the property that reads are never stale, because it depends on real time.
//!
//! If no lane can continue, a message is missing. Each server can be replayed alone, so the rest of
//! the sender's recording shows whether it sends the message later.

#[cfg(test)]
mod beginning_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod vote_request_tests;

use crate::alone::{Alone, term_of};
use crate::applied::AppliedEntries;
use crate::cut::{self, Cut};
use crate::lane::{Lane, Pause};
use crate::recording::reader::{Beginning, Event, Recording, Unreadable};
use crate::recording::{RecordFile, files};
use crate::replica::Replica;
use crate::report::{RecordedViolation, Report};
use crate::restore;
use crate::run::{Run, described, never_sent};
use crate::stop::Stop;
use quorate_cluster::{NetworkKind, Setup};
use quorate_core::{Envelope, Index, ServerId, Term};
use quorate_specification::custom::Properties;
use quorate_specification::properties::{Property, ReadNeverStale};
use std::path::{Path, PathBuf};

/// The property that depends on real time.
const EXCEPT: Option<&str> = Some(ReadNeverStale::NAME);

/// Audits the recordings in some directories. `progress` is called from time to time with the
/// number of bytes that were read.
///
/// # Errors
/// If a recording cannot be read, is damaged or is missing.
pub fn audit(directories: &[PathBuf], progress: &mut dyn FnMut(u64)) -> Result<Report, Unreadable> {
    audit_with(directories, &Properties::default(), progress)
}

/// Does the same as [`audit`], and checks properties of your own after each step, on whole logs.
///
/// Recordings hold no commands, so the audit numbers them. If it begins in the middle of a run, the
/// history is [assumed](quorate_cluster::History::assumed_of). If that would need guessed entries,
/// formulas about logs or the history get no verdict, and the report is not
/// [complete](Report::is_complete). A property that reads the messages
/// in flight ends it with a finding of [`EVALUATION`](quorate_specification::custom::EVALUATION).
/// A Rust type, or a formula that reads a log or the committed entries, needs memory for each entry
/// since the first one, also for those before the recordings.
///
/// # Errors
/// If a recording cannot be read, is damaged or is missing.
pub fn audit_with(
    directories: &[PathBuf],
    custom: &Properties,
    progress: &mut dyn FnMut(u64),
) -> Result<Report, Unreadable> {
    audit_observed(directories, custom, progress, &mut |_| {})
}

/// Audits recordings, and calls `observe` with each new run and after each event.
pub(crate) fn audit_observed(
    directories: &[PathBuf],
    custom: &Properties,
    progress: &mut dyn FnMut(u64),
    observe: &mut dyn FnMut(&mut Run),
) -> Result<Report, Unreadable> {
    let mut lanes = lanes(directories)?;
    let place = directories.first().map(PathBuf::as_path).unwrap_or_else(|| Path::new(""));
    let finding = match replay(&mut lanes, place, custom, progress, observe) {
        Ok(()) => None,
        Err(Stop::Violation(found)) => Some(found),
        Err(Stop::Unreadable(error)) => return Err(error),
    };
    Ok(Report { servers: lanes.into_iter().map(Lane::into_coverage).collect(), finding })
}

/// Returns the properties that need no guessed entries in a run, and notes the others as missing.
fn without_guesses(custom: &Properties, run: &Run, lanes: &mut [Lane]) -> Properties {
    let mut kept = custom.clone();
    for (name, why) in kept.note_beginning(run.servers()) {
        let missing = format!("the earlier inputs for {name}: {why}; raise --record-bytes");
        if !lanes[0].coverage.missing.contains(&missing) {
            lanes[0].coverage.missing.push(missing);
        }
    }
    kept
}

/// Replays each input of each lane: together with the other servers where that is possible, and
/// otherwise alone.
fn replay(
    lanes: &mut [Lane],
    place: &Path,
    custom: &Properties,
    progress: &mut dyn FnMut(u64),
    observe: &mut dyn FnMut(&mut Run),
) -> Result<(), Stop<RecordedViolation>> {
    let (setup, mut replicas) = beginning(lanes, place)?;
    let applied = &mut AppliedEntries::default();
    let is_new = replicas.iter().all(|replica| replica.server.state.current_term == Term::ZERO);
    let mut cut = match is_new {
        true => Cut::Found(Box::new(Run::new(setup, EXCEPT))),
        false => cut::resume(setup, EXCEPT, lanes, &mut replicas, applied)?,
    };
    if let Cut::NotFound { rejection } = cut {
        replay_rest(lanes, &mut replicas, applied)?;
        let rejection = rejection.map(|why| format!(" ({why})")).unwrap_or_default();
        let why = format!("the recordings have no common beginning{rejection}");
        return Err(missing(place, format!("{why}; record on all servers for a while")).into());
    }

    while let Cut::Found(mut run) = cut {
        run.monitor(&setup, &without_guesses(custom, &run, lanes));
        observe(&mut run);
        let pauses = merge(lanes, &mut run, applied, progress, observe)?;
        let finding = explain(lanes, &run, &pauses)?;
        let lane_with_gap = note_gaps(lanes, &pauses);
        if let Some(found) = finding {
            return Err(Stop::Violation(found));
        }

        replicas = run.into_replicas();
        let Some(lane_with_gap) = lane_with_gap else { break };
        cut = cut::resume(setup, EXCEPT, lanes, &mut replicas, applied)?;
        if let Cut::NotFound { rejection: Some(why) } = &cut {
            let why = format!("the rest, because no common state follows the gap ({why})");
            lanes[lane_with_gap].coverage.missing.push(why);
        }
    }
    replay_rest(lanes, &mut replicas, applied)
}

/// Replays each server alone to the end of its recording.
fn replay_rest(
    lanes: &mut [Lane],
    replicas: &mut [Replica],
    applied: &mut AppliedEntries,
) -> Result<(), Stop<RecordedViolation>> {
    let never_committed = Index(u64::MAX);
    for (lane, replica) in lanes.iter_mut().zip(replicas) {
        lane.replay_alone(replica, never_committed, applied)?;
    }
    Ok(())
}

/// Finds the recording of each server.
fn lanes(directories: &[PathBuf]) -> Result<Vec<Lane>, Unreadable> {
    let mut found: Vec<RecordFile> = Vec::new();
    for directory in directories {
        let failed = |error: std::io::Error| missing(directory, error.to_string());
        found.extend(files(directory).map_err(failed)?);
    }
    found.sort();
    // A directory may be named twice.
    found.dedup();
    for (one, next) in found.iter().zip(found.iter().skip(1)) {
        // Each directory numbers its files from 1, so files from different directories cannot be
        // ordered.
        if one.server == next.server && one.path.parent() != next.path.parent() {
            let why = format!("another directory has a recording of {} too", one.server);
            return Err(Unreadable { path: next.path.clone(), why, is_missing: false });
        }
    }
    let lane = |files: &[RecordFile]| Lane::new(Recording::new(files[0].server, files.to_vec()));
    Ok(found.chunk_by(|one, other| one.server == other.server).map(lane).collect())
}

fn missing(path: &Path, why: String) -> Unreadable {
    Unreadable { path: path.to_owned(), why, is_missing: true }
}

/// Returns the setup of the recorded cluster and the first state of each server, and checks that
/// the recordings belong together.
fn beginning(lanes: &mut [Lane], place: &Path) -> Result<(Setup, Vec<Replica>), Unreadable> {
    let mut replicas = Vec::new();
    let mut first: Option<Beginning> = None;
    for lane in &mut *lanes {
        let server = lane.recording.server;
        let Some(Event::Begin(beginning)) = lane.recording.peek()? else {
            return Err(missing(place, format!("the recording of {server} is empty")));
        };
        let Beginning { cluster, state, parameters, .. } = &**beginning;
        replicas.push(restore::replica(state, *parameters));
        let first = first.get_or_insert_with(|| (**beginning).clone());
        if *cluster != first.cluster || state.first_configuration != first.state.first_configuration
        {
            let [one, other] = [first.state.id, server];
            let why = format!("{one} and {other} are servers of different clusters");
            return Err(Unreadable { path: place.to_owned(), why, is_missing: false });
        }
    }
    let Some(first) = first else { return Err(missing(place, "no recording".to_owned())) };
    let founders = first.state.first_configuration.voters();
    let members =
        replicas.iter().flat_map(|replica| replica.server.state.configuration().members().iter());
    let is_recorded = |id: ServerId| lanes.iter().any(|lane| lane.recording.server == id);
    if let Some(absent) = founders.iter().chain(members).find(|id| !is_recorded(*id)) {
        return Err(missing(place, format!("no recording of {absent}")));
    }
    let count = |servers| u8::try_from(servers).unwrap_or(u8::MAX);
    let (servers, voters) = (count(lanes.len()), count(founders.len()));
    let parameters = first.parameters;
    let setup = Setup { voters, ..Setup::new(servers, NetworkKind::Faulty, parameters) };
    if setup.configuration() != first.state.first_configuration || !setup.ids().all(is_recorded) {
        let why = format!("the ids of the servers are not 1 to {servers}");
        return Err(Unreadable { path: place.to_owned(), why, is_missing: false });
    }
    Ok((setup, replicas))
}

/// Replays all lanes until a property is violated or no lane can continue. Returns the reason of
/// each lane.
fn merge(
    lanes: &mut [Lane],
    run: &mut Run,
    applied: &mut AppliedEntries,
    progress: &mut dyn FnMut(u64),
    observe: &mut dyn FnMut(&mut Run),
) -> Result<Vec<Pause>, Stop<RecordedViolation>> {
    loop {
        let mut pauses = Vec::with_capacity(lanes.len());
        for lane in lanes.iter_mut() {
            pauses.push(lane.replay(run, applied, observe)?);
        }
        progress(lanes.iter().map(|lane| lane.recording.bytes_read).sum());
        let can_continue = pauses.iter().any(|pause| matches!(pause, Pause::Ready))
            || pauses.iter().any(|pause| match pause {
                Pause::Waiting(message) => run.send_part(message) || run.assume_sent(message),
                _ => false,
            });
        if !can_continue {
            return Ok(pauses);
        }
    }
}

/// Finds a message that was never sent, after no lane could continue. If there is none, some inputs
/// are missing, and the reports on the waiting servers say so.
fn explain(
    lanes: &mut [Lane],
    run: &Run,
    pauses: &[Pause],
) -> Result<Option<RecordedViolation>, Unreadable> {
    let has_gap = pauses.iter().any(|pause| matches!(pause, Pause::Gap));
    for (place, pause) in pauses.iter().enumerate() {
        let Pause::Waiting(message) = pause else { continue };
        if !may_be_sent(lanes, run, message)? {
            return Ok(Some(lanes[place].locate(never_sent(message.to, message))));
        }
        // After a gap, the audit continues.
        if !has_gap {
            let (sender, described) = (message.from, described(message));
            let why = format!("the rest, because the replay of {sender} ends before {described}");
            lanes[place].coverage.missing.push(why);
        }
    }
    Ok(None)
}

/// Returns whether the sender of a message sends it later, or may have done so.
fn may_be_sent(lanes: &[Lane], run: &Run, message: &Envelope<()>) -> Result<bool, Unreadable> {
    let Some(sender) = lanes.iter().find(|lane| lane.recording.server == message.from) else {
        return Ok(false);
    };
    if term_of(message) < sender.known_since {
        return Ok(true);
    }
    let (mut rest, mut replica) = (sender.recording.clone(), run.replica(message.from).clone());
    Alone::new(&mut rest, &mut replica).may_send(message)
}

/// Notes the recordings in which inputs are missing. Returns the position of the last such lane.
fn note_gaps(lanes: &mut [Lane], pauses: &[Pause]) -> Option<usize> {
    for (lane, _) in lanes.iter_mut().zip(pauses).filter(|(_, pause)| matches!(pause, Pause::Gap)) {
        let why = format!("there is a gap before {}", lane.recording.file());
        lane.coverage.missing.push(why);
    }
    pauses.iter().rposition(|pause| matches!(pause, Pause::Gap))
}
