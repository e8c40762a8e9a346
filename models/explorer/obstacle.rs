//! Recognises the searches that are not worth starting.
//!
//! An obstacle is a fact about the run. It is no verdict: only an exhaustive search has one.

use quorate_cluster::{Cluster, Setup};
use quorate_core::ServerSet;
use quorate_specification::Goal;

/// The maximum number of actions in a random run.
pub(crate) const MAX_ACTIONS: usize = 300;

/// The goals that need the arrival of a message of Pre-Vote.
const PRE_VOTE_GOALS: [&str; 4] = [
    "pre_votes_won",
    "pre_vote_refused_for_leader",
    "pre_vote_named_later_term",
    "pre_votes_requested_again",
];

/// Returns a sentence on why a search from this state would not find the goal, if that is known.
pub(crate) fn obstacle(
    goal: &Goal,
    setup: &Setup,
    start: &Cluster,
    down: ServerSet,
) -> Option<String> {
    if setup.ids().all(|server| down.contains(server)) {
        return Some("Every server is stopped, and a search starts none.".to_owned());
    }
    if PRE_VOTE_GOALS.contains(&goal.name) && !setup.parameters.pre_vote {
        return Some(
            "This run does not use Pre-Vote, so no server asks for a pre-vote.".to_owned(),
        );
    }

    // No more requests can wait than the run has so far, plus one for each action of the search.
    let (limit, so_far, requests) = match goal.name {
        "write_busy" => (setup.parameters.max_uncommitted, longest_log(start), "writes"),
        "read_busy" => (setup.parameters.max_reads as u64, start.next_request().0, "reads"),
        _ => return None,
    };
    (limit > so_far + MAX_ACTIONS as u64).then(|| {
        format!(
            "This run lets {limit} {requests} wait, but a search adds at most {MAX_ACTIONS} steps."
        )
    })
}

fn longest_log(cluster: &Cluster) -> u64 {
    cluster.servers.iter().map(|server| server.state.log.last_index().0).max().unwrap_or(0)
}
