//! The progress of a server: a number that most of its steps increase. It orders the covering
//! search, and so decides its time, but never its result.

use quorate_cluster::Server;
use quorate_core::{Flow, Role};

/// The bits of a digit.
const DIGIT: u32 = 6;

/// The greatest value of the last digit.
pub(super) const LAST_DIGIT: u64 = (1 << DIGIT) - 1;

/// Returns the progress of a server. It must not depend on the names of the servers, because it
/// also selects the shard in which the covering search looks up a core.
pub(super) fn progress(Server { state, disk }: &Server) -> u64 {
    let (role, within_role, least) = match &state.role {
        Role::Follower(follower) => {
            let asking = follower.pre_votes.map_or(0, |votes| 1 + votes.len() as u64);
            (if follower.leader.is_some() { 2 } else { 0 }, follower.verified.0, asking)
        }
        Role::Candidate(candidate) => (1, candidate.votes.len() as u64, 0),
        Role::Leader(leader) => {
            let known = leader.progress.iter().map(|peer| peer.match_index.0 + peer.round.0);
            let probes = leader.progress.iter().map(|peer| match peer.flow {
                Flow::Streaming { .. } => 0,
                Flow::Probing { .. } => 8_u64.saturating_sub(peer.next_index.0),
            });
            let hands_over = u64::from(leader.successor.is_some());
            let others = (leader.recently_heard.len() + leader.reads.len()) as u64;
            (3, leader.round.0 + known.sum::<u64>() + hands_over, probes.sum::<u64>() + others)
        }
    };
    let last = state.log.last_position();
    let digits = [
        state.current_term.0,
        2 * role + u64::from(state.voted_for.is_some()),
        last.term.0,
        last.index.0,
        state.commit_index.0 + state.last_applied.0 + state.log.snapshot().last.index.0,
        within_role,
        31_u64.saturating_sub(2 * disk.pending_writes.len() as u64) + u64::from(state.disk_lagging),
        least,
    ];
    digits.into_iter().fold(0, |number, digit| number << DIGIT | digit.min(LAST_DIGIT))
}
