//! The progress of a server: a number that most of its steps increase. It orders the covering
//! search, and so decides its time, but never its result.

use quorate_cluster::Server;
use quorate_core::{Flow, Role};

/// The bits of a digit.
const DIGIT: u32 = 6;

/// The greatest value of the last digit.
pub(super) const LAST_DIGIT: u64 = (1 << DIGIT) - 1;

// The stages of a server within a term, in ascending order.
const WITHOUT_LEADER: u64 = 0;
const CANDIDATE: u64 = 1;
const FOLLOWING: u64 = 2;
const LEADER: u64 = 3;

/// A probe advances by lowering its next index, so that index is subtracted from this value.
const PROBE_CEILING: u64 = 8;

/// A disk advances by finishing writes, so the pending ones are subtracted from this value.
const IDLE_DISK: u64 = 31;

/// Returns the progress of a server. It must not depend on the names of the servers, because it
/// also selects the shard in which the covering search looks up a core.
pub(super) fn progress(Server { state, disk }: &Server) -> u64 {
    let (stage, within_role, least) = match &state.role {
        Role::Follower(follower) => {
            let asking = follower.pre_votes.map_or(0, |votes| 1 + votes.len() as u64);
            let stage = if follower.leader.is_some() { FOLLOWING } else { WITHOUT_LEADER };
            (stage, follower.verified.0, asking)
        }
        Role::Candidate(candidate) => (CANDIDATE, candidate.votes.len() as u64, 0),
        Role::Leader(leader) => {
            let known = leader.progress.iter().map(|peer| peer.match_index.0 + peer.round.0);
            let probes = leader.progress.iter().map(|peer| match peer.flow {
                Flow::Streaming { .. } => 0,
                Flow::Probing { .. } => PROBE_CEILING.saturating_sub(peer.next_index.0),
            });
            let hands_over = u64::from(leader.successor.is_some());
            let others = (leader.recently_heard.len() + leader.reads.len()) as u64;
            let within_role = leader.round.0 + known.sum::<u64>() + hands_over;
            (LEADER, within_role, probes.sum::<u64>() + others)
        }
    };

    let last = state.log.last_position();
    let digits = [
        state.current_term.0,
        2 * stage + u64::from(state.voted_for.is_some()),
        last.term.0,
        last.index.0,
        state.commit_index.0 + state.last_applied.0 + state.log.snapshot().last.index.0,
        within_role,
        IDLE_DISK.saturating_sub(2 * disk.pending_writes.len() as u64)
            + u64::from(state.disk_lagging),
        least,
    ];
    digits.into_iter().fold(0, |number, digit| number << DIGIT | digit.min(LAST_DIGIT))
}
