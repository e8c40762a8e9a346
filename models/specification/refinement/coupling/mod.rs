//! The coupling invariant: the relation between the volatile state of servers and the abstract
//! protocol.
//!
//! Refinement compares durable states only. The coupling predicates cover the rest: a log that is
//! ahead of its disk, counted votes, and the progress of followers. They explain why the next step
//! will refine as well. So they fail earlier than refinement, and closer to the bug.
//!
//! A crash cannot violate them: it replaces the volatile state by the durable one, for which they
//! demand less.
//!
//! Together with the inductive invariant, the predicates are inductive themselves: a server
//! preserves them in every state that satisfies both, reachable or not. `models/checker/inductive`
//! checks this for small clusters. This is why some predicates exist that no bug in a normal run
//! breaks.

pub(crate) mod disks;
pub(crate) mod pending_messages;
pub(crate) mod roles;
mod text;

pub(crate) use disks::nodes_are_disks;

use crate::abstract_protocol::Abstract;
use crate::refinement::whole_logs::whole_server;
use crate::transition::Violation;
use quorate_cluster::{Cluster, Command, Committed, Server};

/// The name of the property that every coupling predicate holds.
pub const COUPLED: &str = "Coupling";

/// A predicate on the abstract state and one server.
///
/// No predicate reads two servers, or messages. Servers are related only through the histories. So
/// a check need not repeat a server's predicates when another server changes.
#[derive(Clone, Copy, Debug)]
pub struct Coupling {
    /// The name.
    pub name: &'static str,
    /// The predicate in one sentence.
    pub reading: &'static str,
    /// The evaluation. An error is the reason why the predicate does not hold.
    pub holds: fn(&Abstract<Command>, &Server) -> Result<(), String>,
}

macro_rules! couplings {
    ($($module:ident::$holds:ident: $reading:literal;)+) => {
        &[$(Coupling { name: stringify!($holds), reading: $reading, holds: $module::$holds },)+]
    };
}

/// All coupling predicates.
pub const COUPLING: &[Coupling] = couplings! {
    disks::nodes_are_disks: "The abstract state of a server equals its disk: term, vote and log.";
    disks::volatile_is_settled: "After all pending writes, the disk has the term, vote and log of the memory.";
    disks::unfinished_is_mirrored: "A server remembers the range of each pending write.";
    disks::confirmed_is_durable: "A server counts as durable only entries that no pending write can change.";
    roles::candidate_log_matches: "A candidate with a durable vote has the log of its candidacy.";
    roles::candidate_does_not_lead: "A candidate is not the leader of its term.";
    roles::counted_votes_were_cast: "Every vote that a candidate or leader has counted was cast for it.";
    roles::leader_log_matches: "The log of a leader equals its log in the abstract protocol.";
    roles::first_index_begins_the_term: "A leader's first index is that of the first entry of its term.";
    roles::reign_begins_with_the_last_change: "A leader's reign begins with the last configuration that it appended, or with the first entry of its term.";
    roles::joint_configuration_is_pending: "A leader has left each joint configuration that is committed in its reign.";
    roles::members_are_tracked: "A leader tracks the progress of each other member, and not its own.";
    roles::next_is_within_reach: "The next index for a follower is after its match index, and at most one after the leader's log.";
    roles::match_is_acknowledged: "Each server, the leader included, has acknowledged the entries that the leader counts for it.";
    roles::verified_is_the_leaders: "The leader of a follower leads its term, and their logs agree up to the verified index.";
    roles::commit_is_chosen: "All entries up to a server's commit index are chosen, in its term or before.";
    roles::last_applied_is_applied: "All entries up to the last applied index are durable, committed and applied.";
    pending_messages::pending_writes_refine: "Each pending write performs its abstract action, and the messages after it state facts.";
};

/// Checks all coupling predicates for all servers.
///
/// # Errors
/// Returns the first predicate that does not hold, and the reason.
pub fn coupled(state: &Abstract<Command>, cluster: &Cluster) -> Result<(), Violation> {
    let Cluster { servers, history, .. } = cluster;
    let servers = servers.iter().map(|server| whole_server(server, &history.committed));
    let servers: Vec<_> = servers.collect();
    COUPLING.iter().try_for_each(|coupling| {
        servers.iter().try_for_each(|server| holds_of(coupling, state, server))
    })
}

/// Checks all coupling predicates for one server. `committed` are the entries in its snapshot.
///
/// # Errors
/// Returns the first predicate that does not hold, and the reason.
pub fn coupled_server(
    state: &Abstract<Command>,
    server: &Server,
    committed: &[Committed],
) -> Result<(), Violation> {
    let server = whole_server(server, committed);
    COUPLING.iter().try_for_each(|coupling| holds_of(coupling, state, &server))
}

fn holds_of(
    coupling: &Coupling,
    state: &Abstract<Command>,
    server: &Server,
) -> Result<(), Violation> {
    (coupling.holds)(state, server).map_err(|why| Violation {
        property: COUPLED,
        why: format!("{} does not hold: {why}", coupling.name),
    })
}
