//! Recoverability: every reachable state leads to a working cluster once faults end, even if a
//! minority stays down.
//!
//! The check plays one schedule with all servers, and one for each of the smallest sets of servers
//! that suffice. In each round:
//! 1. The leader gets a new command unless one is written, and its heartbeat timer expires. Without
//!    a leader, the election timer of the server with the most up-to-date log expires. With
//!    pre-votes, the timers of the followers that still rely on a leader expire first.
//! 2. All messages arrive. If the election has failed, the timers of those followers expire now.
//! 3. If servers are down and no command is written, the leader's election timer expires. Only this
//!    timer tells a leader that its successor or its majority is gone. A cluster in which all
//!    servers run must recover without it.
//!
//! Within a bound, a new command must be committed, answered, and applied by all members that are
//! up.
//!
//! Otherwise, only one server starts an election at a time, because simultaneous elections could
//! split the votes forever. In a real cluster, randomized timeouts have this effect
//! [Ongaro14 §3.4].

use super::minorities::smallest_sufficient_sets;
use super::schedule::{ROUNDS, Schedule, list};
use super::status::{Places, Status};
use super::steps::{REQUEST, Steps, Stimulus};
use core::cmp::Reverse;
use quorate_cluster::State;
use quorate_core::{Index, Leader, Progress, Successor};

/// The name of the property that a cluster without faults recovers.
pub const RECOVERABILITY: &str = "Recoverability";

/// Plays all schedules. Returns the number of rounds of the one in which all servers run, or why a
/// cluster is stuck.
pub(super) fn check<S: Steps>(schedule: &mut Schedule<'_, S>) -> Result<u64, String> {
    let rounds = check_with_all_up(schedule)?;
    let servers = schedule.beginning();
    for up in smallest_sufficient_sets(&servers) {
        schedule.recover_once(up, |schedule| play(schedule, &servers, up))?;
    }
    Ok(rounds)
}

/// Plays only the schedule in which all servers run.
pub(super) fn check_with_all_up<S: Steps>(schedule: &mut Schedule<'_, S>) -> Result<u64, String> {
    let servers = schedule.beginning();
    play(schedule, &servers, Places::all(servers.len()))
}

fn play<S: Steps>(
    schedule: &mut Schedule<'_, S>,
    servers: &[Status],
    up: Places,
) -> Result<u64, String> {
    let down = Places(Places::all(servers.len()).0 & !up.0);
    let terms = || up.iter().map(|place| servers[place].term.0);
    // An election needs a new term, and each election timeout raises the term by one.
    let bound = ROUNDS + (terms().max().unwrap_or(0) - terms().min().unwrap_or(0));
    let circumstances = || {
        let names = list(down.iter().map(|place| servers[place].id));
        match down.iter().count() {
            0 => "without faults".to_owned(),
            1 => format!("while {names} is down"),
            _ => format!("while {names} are down"),
        }
    };
    schedule.restart(up);
    for round in 1..=bound {
        play_round(schedule, down)
            .map_err(|why| format!("not recovered {}: {why}", circumstances()))?;
        if schedule.written().is_some_and(|index| lagging(schedule, index).next().is_none()) {
            return Ok(round);
        }
    }
    Err(format!("not recovered after {bound} rounds {}: {}", circumstances(), obstacle(schedule)))
}

fn play_round<S: Steps>(schedule: &mut Schedule<'_, S>, down: Places) -> Result<(), String> {
    let Some(leader) = schedule.leader() else {
        start_election(schedule);
        schedule.settle()?;
        return time_out_waiting_followers(schedule);
    };
    if schedule.written().is_none() {
        schedule.step(leader, Stimulus::Propose);
    }
    schedule.step(leader, Stimulus::HeartbeatTimeout);
    schedule.settle()?;
    if down.0 != 0 && schedule.written().is_none() && schedule.status(leader).is_leader {
        schedule.step(leader, Stimulus::ElectionTimeout);
    }
    schedule.settle()
}

fn start_election<S: Steps>(schedule: &mut Schedule<'_, S>) {
    for place in schedule.up().iter() {
        if schedule.has_pre_votes() && schedule.status(place).hears_leader {
            schedule.step(place, Stimulus::ElectionTimeout);
        }
    }
    if let Some(candidate) = best_candidate(schedule) {
        schedule.step(candidate, Stimulus::ElectionTimeout);
    }
}

/// After a failed election, lets the followers time out that still rely on an earlier leader. They
/// may ignore RequestVote until then [Ongaro14 §4.2.3], and a fair schedule lets their timers run.
fn time_out_waiting_followers<S: Steps>(schedule: &mut Schedule<'_, S>) -> Result<(), String> {
    if schedule.leader().is_some() {
        return Ok(());
    }
    for place in schedule.up().iter() {
        if schedule.status(place).hears_leader {
            schedule.step(place, Stimulus::ElectionTimeout);
        }
    }
    schedule.settle()
}

/// Returns the first server with the most up-to-date log, among those that may start an election.
fn best_candidate<S: Steps>(schedule: &Schedule<'_, S>) -> Option<usize> {
    let candidates = schedule.up().iter().filter(|place| schedule.status(*place).may_lead);
    candidates.min_by_key(|place| Reverse(schedule.status(*place).last))
}

/// Returns the members that are up and have not applied an entry. A removed server need not learn
/// of it.
fn lagging<S: Steps>(schedule: &Schedule<'_, S>, index: Index) -> impl Iterator<Item = Status> {
    let members = schedule.leader().map_or(schedule.up(), |leader| schedule.status(leader).members);
    let running = Places(members.0 & schedule.up().0).iter().map(|place| schedule.status(place));
    running.filter(move |server| server.last_applied < index)
}

/// Describes why a cluster has not recovered.
fn obstacle<S: Steps>(schedule: &Schedule<'_, S>) -> String {
    if let Some(index) = schedule.written() {
        let servers = list(lagging(schedule, index).map(|server| server.id));
        return format!("a new command is written at index {index}, but not applied by {servers}");
    }
    let state = schedule.leader().map(|leader| schedule.state(leader));
    match (state.and_then(|state| Some((state, state.role.leader()?))), best_candidate(schedule)) {
        (Some((state, leader)), _) => obstacle_of_leader(state, leader),
        (None, Some(best)) => format!("no leader is elected; {}", schedule.describe_election(best)),
        (None, None) => "no server may start an election".to_owned(),
    }
}

fn obstacle_of_leader(state: &State, leader: &Leader) -> String {
    let State { id, commit_index, .. } = state;
    let last = state.log.last_index();
    if let Some(successor) = leader.successor {
        let successor = match successor {
            Successor::Server(server) => server.to_string(),
            Successor::Any => "any voter".to_owned(),
        };
        format!("leader {id} refuses commands, because it still waits to hand over to {successor}")
    } else if *commit_index < last {
        let matched = |peer: &Progress| format!("{} at {}", peer.server, peer.match_index);
        let followers = list(leader.progress.iter().map(matched));
        format!("leader {id} has committed {commit_index} of {last} entries, with {followers}")
    } else if leader.writes.iter().any(|write| write.request == REQUEST) {
        format!("leader {id} has committed the new command, but does not answer")
    } else {
        format!("leader {id} accepts no command")
    }
}
