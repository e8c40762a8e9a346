//! Tracks the servers that are not members, but still exchange messages with this one.
//!
//! - The leader of the term may have removed itself. It has no time limit, because it must commit
//!   that change, answer its clients and hand over.
//! - A leader keeps a follower for a *grace period*, until one request timeout after its removal
//!   commits. Requests that the follower has forwarded get their replies meanwhile.
//!
//! The core replicates to a removed follower until the next change, which may come at once or
//! never. The grace period does not depend on that. To the core, its end is message loss.
//!
//! Only a transport that refuses removed servers has grace periods. With any other, a follower that
//! was away learns of its removal from the log, so it stays while the core replicates to it.

use quorate_core::{Index, ServerId, ServerSet, State};
use std::time::Duration;

/// The followers that this leader has removed.
#[derive(Default)]
pub(crate) struct Leaving {
    /// The index of the last membership whose removals were added to `followers`.
    seen: Index,
    /// Those whose grace period has not ended, oldest first.
    followers: Vec<RemovedFollower>,
}

struct RemovedFollower {
    server: ServerId,
    /// The index of the first membership without it.
    index: Index,
    /// The end of the grace period, once that membership is committed.
    until: Option<Duration>,
}

impl Leaving {
    /// Begins and ends grace periods after a batch. Heartbeats cause batches without any write.
    pub(crate) fn update<C>(
        &mut self,
        state: &State<C>,
        grace_period: Duration,
        now: impl Fn() -> Duration,
    ) {
        if !state.role.is_leader() {
            *self = Leaving::default();
            return;
        }

        let index = state.log.last_membership_index();
        if self.seen != index {
            self.seen = index;
            self.add_removed(state);
        }

        for follower in &mut self.followers {
            if follower.until.is_none() && follower.index <= state.commit_index {
                follower.until = Some(now().saturating_add(grace_period));
            }
        }
        self.followers.retain(|follower| follower.until.is_none_or(|until| now() < until));
    }

    /// Keeps exactly the removed followers to which the core replicates, without grace periods.
    pub(crate) fn follow_core<C>(&mut self, state: &State<C>) {
        self.followers.clear();
        self.add_removed(state);
    }

    fn add_removed<C>(&mut self, state: &State<C>) {
        let Some(leader) = state.role.leader() else { return };
        let index = state.log.last_membership_index();
        for server in leader.progress.iter().map(|progress| progress.server) {
            if !state.configuration().has_member(server) {
                self.followers.push(RemovedFollower { server, index, until: None });
            }
        }
    }

    /// Returns the servers that are leaving.
    pub(crate) fn servers<C>(&self, state: &State<C>) -> ServerSet {
        // The oldest removals come last, because a full set ignores further servers.
        let followers = self.followers.iter().rev().map(|follower| follower.server);
        let servers = state.leader_of_term().into_iter().chain(followers);
        servers.filter(|server| !state.configuration().has_member(*server)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Leaving};
    use quorate_core::{
        Configuration, Effects, Input, Parameters, ServerId, ServerSet, State, step_into,
    };

    fn id(number: u32) -> ServerId {
        ServerId::new(number).unwrap()
    }

    fn alone() -> Configuration {
        Configuration::new(ServerSet::only(id(1))).unwrap()
    }

    fn step(state: &mut State<()>, input: Input<()>) {
        step_into(&Parameters::default(), state, input, &mut Effects::default());
    }

    fn sync(state: &mut State<()>) {
        while !state.pending_writes.is_empty() {
            step(state, Input::Persisted(1));
        }
    }

    /// Returns the only voter, which has appended the removal of the learner n2.
    fn removing_leader() -> State<()> {
        let mut state = State::new(id(1), alone());
        step(&mut state, Input::ElectionTimeout);
        for next in [alone().with_learner(id(2)).unwrap(), alone()] {
            sync(&mut state);
            step(&mut state, Input::Change(next.into()));
        }
        state
    }

    /// Returns whether n2 is leaving at a time, with a grace period of 5 s.
    fn is_leaving(leaving: &mut Leaving, state: &State<()>, seconds: u64) -> bool {
        leaving.update(state, Duration::from_secs(5), || Duration::from_secs(seconds));
        leaving.servers(state).contains(id(2))
    }

    #[test]
    fn the_grace_period_counts_from_the_commit_whatever_follows() {
        for has_later_change in [false, true] {
            let mut state = removing_leader();
            let mut leaving = Leaving::default();
            assert!(is_leaving(&mut leaving, &state, 0));
            assert!(is_leaving(&mut leaving, &state, 50));

            sync(&mut state);
            if has_later_change {
                step(&mut state, Input::Change(alone().with_learner(id(3)).unwrap().into()));
            }
            for (seconds, expected) in [(100, true), (104, true), (105, false), (106, false)] {
                assert_eq!(is_leaving(&mut leaving, &state, seconds), expected, "at {seconds} s");
            }
        }
    }

    #[test]
    fn without_refusals_a_follower_stays_until_the_next_change() {
        let mut state = removing_leader();
        sync(&mut state);
        let mut leaving = Leaving::default();
        leaving.follow_core(&state);
        assert!(leaving.servers(&state).contains(id(2)));

        step(&mut state, Input::Change(alone().with_learner(id(3)).unwrap().into()));
        leaving.follow_core(&state);
        assert!(leaving.servers(&state).is_empty());
    }

    #[test]
    fn the_leader_of_the_term_has_no_time_limit() {
        // This is the state of a leader n2 that has committed a membership without itself.
        let mut state = removing_leader();
        sync(&mut state);
        state.id = id(2);

        let mut leaving = Leaving::default();
        assert!(is_leaving(&mut leaving, &state, 0));
        assert!(is_leaving(&mut leaving, &state, 1_000));
    }
}
