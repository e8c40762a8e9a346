//! Validates the initial server states of a scenario.
//!
//! A state that is written by hand may be impossible, and the assertions of the core would fail.
//! This check looks at each server alone. The coupling predicates compare servers.

use quorate_cluster::{Server, Setup};
use quorate_core::{Index, Leader, Role, ServerId, ServerSet, State};

/// The greatest end of a snapshot. The checks put its entries back, and need memory for them.
const MAX_SNAPSHOT: Index = Index(10_000);

/// Checks that a server can be in this state.
///
/// # Errors
/// Returns the reason if it cannot.
pub(crate) fn can_start(server: &Server, setup: &Setup) -> Result<(), String> {
    let Server { state, disk } = server;
    let id = state.id;
    let ensure = |holds: bool, why: &str| if holds { Ok(()) } else { Err(format!("{id}: {why}")) };

    let known: ServerSet = setup.ids().collect();
    let named = named_servers(state);
    if let Some(unknown) = named.into_iter().find(|server| !known.contains(*server)) {
        return Err(format!("{id}: there is no server {unknown}"));
    }
    let logs_fit = state.log.is_well_formed(state.current_term)
        && disk.log.is_well_formed(disk.term)
        && disk.term <= state.current_term;
    ensure(logs_fit, "the log has entries of later terms than the server or its disk")?;
    let settled = disk.settled();
    let becomes_the_same = settled.term == state.current_term
        && settled.voted_for == state.voted_for
        && settled.log == state.log;
    ensure(
        becomes_the_same,
        "the disk and the pending writes do not lead to this term, vote and log",
    )?;
    let is_mirrored =
        state.durable == disk.confirmed() && state.pending_writes == disk.remembered();
    ensure(is_mirrored, "the server's view of its disk is wrong")?;
    let ready = state.commit_index.min(state.durable.index);
    let snapshots = [&state.log, &disk.log].map(|log| log.snapshot().last.index);
    ensure(
        snapshots.iter().all(|index| *index <= MAX_SNAPSHOT),
        "the snapshot has too many entries; expected at most 10,000",
    )?;
    ensure(
        state.commit_index >= state.log.snapshot().last.index,
        "the commit index is before the end of the snapshot",
    )?;
    ensure(
        state.commit_index <= state.log.last_index(),
        "the commit index is after the end of the log",
    )?;
    ensure(state.last_applied <= ready, "the last applied index is not committed or not durable")?;
    match &state.role {
        Role::Follower(follower) => ensure(
            follower.verified <= state.log.last_index(),
            "the verified index is after the end of the log",
        ),
        Role::Candidate(_) => ensure(state.voted_for == Some(id), "a candidate votes for itself"),
        Role::Leader(leader) => {
            ensure(
                leads_within_its_log(state, leader),
                "an index of the leader is outside its log",
            )?;
            let followers: Vec<ServerId> = leader.progress.iter().map(|peer| peer.server).collect();
            let is_ordered =
                followers.is_sorted_by(|one, next| one < next) && !followers.contains(&id);
            // A leader also keeps the progress of a removed server.
            let mut peers = state.configuration().members().iter().filter(|server| *server != id);
            let has_all = is_ordered && peers.all(|peer| followers.contains(&peer));
            let rule = "a leader has the progress of each other member, in order, such as \
                        n2(next=1 probing)";
            ensure(has_all, rule)
        }
    }
}

/// Returns all servers that a state mentions, except itself.
fn named_servers<C>(state: &State<C>) -> Vec<ServerId> {
    let mut named: Vec<ServerId> =
        state.voted_for.into_iter().chain(state.leader_of_term()).collect();
    let memberships =
        state.log.memberships().map(|(_, membership)| membership.configuration.members());
    named.extend(memberships.flat_map(|members| members.iter()));
    match &state.role {
        Role::Follower(follower) => {
            named.extend(follower.pre_votes.iter().flat_map(ServerSet::iter));
        }
        Role::Candidate(candidate) => named.extend(candidate.votes.iter()),
        Role::Leader(leader) => {
            named.extend(leader.recently_heard.iter());
            named.extend(leader.progress.iter().map(|progress| progress.server));
        }
    }
    named
}

/// Returns whether all indices of a leader are in its log, or next to it.
fn leads_within_its_log<C>(state: &State<C>, leader: &Leader) -> bool {
    let last = state.log.last_index();
    let is_in_snapshot = leader.first_index < state.log.snapshot().last.index;
    let begins = leader.first_index > Index::ZERO
        && (is_in_snapshot || state.log.term_at(leader.first_index) == Some(state.current_term))
        && (leader.first_index..=last).contains(&leader.reign);
    let mut writes = leader.writes.iter();
    let mut reads = leader.reads.iter();
    let mut progress = leader.progress.iter();
    begins
        && writes.all(|write| write.index <= last)
        && reads.all(|read| read.read_index <= last)
        && progress
            .all(|peer| peer.match_index < peer.next_index && peer.next_index.previous() <= last)
}
