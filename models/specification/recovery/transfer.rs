//! TransferCompletes: without faults, a leadership transfer ends at the named server, and needs no
//! election timeout [Ongaro14 §3.10].
//!
//! The check applies to the leader of the newest term. If this leader hands over, the check lets it
//! finish. Otherwise, the check requests a transfer to each other voter in turn, so a model needs no
//! transfers of its own. All servers run and all messages arrive. Only the leader's heartbeat timer
//! expires, which repeats the messages that were lost before.
//!
//! A voter that leaves in a joint configuration is no successor: the leader aborts such a transfer
//! when the change ends. It also aborts a transfer to any voter if all others leave.

use super::schedule::{ROUNDS, Schedule};
use super::status::{Places, Status, place_of};
use super::steps::{Steps, Stimulus};
use quorate_core::Successor;

/// The name of the property that a transfer without faults ends at the named server.
pub const TRANSFER_COMPLETES: &str = "TransferCompletes";

/// Plays all transfers. Returns why one of them fails.
pub(super) fn check<S: Steps>(schedule: &mut Schedule<'_, S>) -> Result<(), String> {
    let servers = schedule.beginning();
    let newest = servers.iter().map(|server| server.term).max();
    let leads = |server: &&Status| server.is_leader && Some(server.term) == newest;
    let Some(leader) = servers.iter().find(leads) else { return Ok(()) };
    let (all, place) = (Places::all(servers.len()), place_of(leader.id));
    let successors = Places(leader.voters.0 & all.0).without(place);
    match leader.successor {
        Some(Successor::Server(named)) if !leader.voters.contains(place_of(named)) => Ok(()),
        Some(Successor::Any) if successors.iter().next().is_none() => Ok(()),
        Some(successor) => {
            schedule.restart(all);
            play(schedule, leader, successor)
        }
        None => successors.iter().try_for_each(|voter| {
            let named = servers[voter].id;
            schedule.restart(all);
            schedule.step(place, Stimulus::Transfer(named));
            play(schedule, leader, Successor::Server(named))
        }),
    }
}

/// Plays a transfer until its leader steps down.
fn play<S: Steps>(
    schedule: &mut Schedule<'_, S>,
    leader: &Status,
    successor: Successor,
) -> Result<(), String> {
    let (from, place) = (leader.id, place_of(leader.id));
    let failed = |why: String| match successor {
        Successor::Server(named) => format!("a transfer from {from} to {named} {why}"),
        Successor::Any => format!("a transfer from {from} to any voter {why}"),
    };
    let endless = |why| failed(format!("does not end: {why}"));
    let still_leads = |status: Status| status.is_leader && status.term == leader.term;
    schedule.settle().map_err(endless)?;
    for _ in 0..ROUNDS {
        if !still_leads(schedule.status(place)) {
            break;
        }
        schedule.step(place, Stimulus::HeartbeatTimeout);
        schedule.settle().map_err(endless)?;
    }
    if still_leads(schedule.status(place)) {
        let why = obstacle(schedule, place, successor);
        return Err(failed(format!("has not ended after {ROUNDS} heartbeats: {why}")));
    }
    let elected = schedule.leader().map(|place| schedule.status(place));
    match (elected.filter(|elected| elected.term > leader.term), successor) {
        (Some(elected), Successor::Server(named)) if elected.id != named => {
            Err(failed(format!("ends at {}", elected.id)))
        }
        (Some(_), _) => Ok(()),
        (None, _) => {
            // Without a name, the server with the newest term has come furthest.
            let newest = schedule.up().iter().max_by_key(|place| schedule.status(*place).term);
            let candidate = named_place(schedule, successor).or(newest).unwrap_or(place);
            let election = schedule.describe_election(candidate);
            Err(failed(format!("leaves no leader until an election timeout: {election}")))
        }
    }
}

/// Returns the place of the named server.
fn named_place<S: Steps>(schedule: &Schedule<'_, S>, successor: Successor) -> Option<usize> {
    let Successor::Server(named) = successor else { return None };
    Some(place_of(named)).filter(|place| schedule.up().contains(*place))
}

/// Describes why a leader has not handed over.
fn obstacle<S: Steps>(schedule: &Schedule<'_, S>, place: usize, successor: Successor) -> String {
    let state = schedule.state(place);
    let (id, last) = (state.id, state.log.last_index());
    let Some(leader) = state.role.leader().filter(|leader| leader.successor.is_some()) else {
        return format!("{id} has refused or aborted it");
    };
    let named = named_place(schedule, successor).map(|place| schedule.status(place).id);
    let progress = named.and_then(|named| leader.progress_of(named));
    if let Some(behind) = progress.filter(|progress| progress.match_index < last) {
        format!("{} has acknowledged {} of {last} entries", behind.server, behind.match_index)
    } else if !leader.writes.is_empty() || !leader.reads.is_empty() {
        format!("{id} has not answered all requests")
    } else {
        format!("{id} does not hand over")
    }
}
