//! Finds a consistent cut at which an audit can begin in the middle of a run.
//!
//! A recording may lack its beginning: the oldest files are deleted, servers start recording at
//! different times, and a power failure leaves a gap. The audit then starts from full states, which
//! must be consistent: no server may have received a message that another one has yet to send. Such
//! states form a *consistent cut* [ChandyLamport85].
//!
//! The cut needs no clocks, because every AppendEntries carries the leader's commit index. Each
//! server is replayed alone until it learns that a certain index is committed. The messages that
//! announce this are sent after the cut, so none of them can have arrived before it.
//!
//! An election can escape this rule, because votes carry no commit index. The states are therefore
//! compared, and if they are inconsistent, the next attempt uses a later index.

use crate::applied::AppliedEntries;
use crate::lane::Lane;
use crate::replica::Replica;
use crate::report::RecordedViolation;
use crate::run::Run;
use crate::stop::Stop;
use quorate_cluster::Setup;
use quorate_core::ServerId;
use quorate_specification::Violation;

/// The result of the search for a cut.
#[derive(Debug)]
pub(crate) enum Cut {
    Found(Box<Run>),
    /// The recordings have ended first.
    NotFound {
        /// The reason why the last attempt failed, if there was one.
        rejection: Option<String>,
    },
}

/// Replays the servers alone until their states are consistent, and resumes the run there. `except`
/// names a property that is not checked.
///
/// # Errors
/// If a recording cannot be read, or breaks a rule.
pub(crate) fn resume(
    setup: Setup,
    except: Option<&str>,
    lanes: &mut [Lane],
    replicas: &mut [Replica],
    applied: &mut AppliedEntries,
) -> Result<Cut, Stop<RecordedViolation>> {
    let mut rejection = None;
    // A server may change its log without the others. Longer steps keep the number of attempts low.
    let mut step = 1;
    loop {
        let last = replicas.iter().map(|replica| replica.server.state.log.last_index()).max();
        let committed = last.unwrap_or_default().plus(step);
        step *= 2;

        // The recording of a server that is down may have ended earlier.
        let mut running = Vec::new();
        for (lane, replica) in lanes.iter_mut().zip(&mut *replicas) {
            let is_told = lane.replay_alone(replica, committed, applied)?;
            // A server that joins later has received nothing, and is consistent with any term.
            if is_told && !replica.has_never_run() {
                running.push(replica.server.state.id);
            }
        }
        if running.is_empty() {
            return Ok(Cut::NotFound { rejection });
        }

        let why = match mismatch(replicas, &running) {
            Some(why) => why,
            None => match Run::resume(setup, except, replicas.to_vec()) {
                Ok(run) => {
                    note_beginning(lanes, replicas);
                    return Ok(Cut::Found(Box::new(run)));
                }
                Err(Violation { property, why }) => {
                    format!("their states violate {property}: {why}")
                }
            },
        };
        rejection = Some(format!("at the last attempt, near index {committed}, {why}"));
    }
}

/// Returns why these states are of different times. Only the `running` servers take further steps.
fn mismatch(replicas: &[Replica], running: &[ServerId]) -> Option<String> {
    let states = || replicas.iter().map(|replica| &replica.server.state);
    let running_states = || states().filter(|state| running.contains(&state.id));

    let term = running_states().next()?.current_term;
    if let Some(other) = running_states().find(|state| state.current_term != term) {
        return Some(format!("the servers are in the terms {term} and {}", other.current_term));
    }

    // A gap can move a server far ahead of the leader.
    let leader = running_states().find(|state| state.role.is_leader())?;
    let ahead = states().find(|state| state.log.snapshot().last.index > leader.log.last_index())?;
    Some(format!("the snapshot of {} is ahead of the leader {}", ahead.id, leader.id))
}

/// Notes the states with which an audit begins, unless a part was covered before.
fn note_beginning(lanes: &mut [Lane], replicas: &[Replica]) {
    for (Lane { coverage, known_since, .. }, replica) in lanes.iter_mut().zip(replicas) {
        let (term, last) =
            (replica.server.state.current_term, replica.server.state.log.last_index());
        *known_since = term;
        if coverage.inputs == 0 {
            (coverage.first_term, coverage.first_index) = (term, last.0);
        }
        (coverage.term, coverage.last_index) = (term, last.0);
    }
}
