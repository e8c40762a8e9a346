//! Cuts leaders off from their majority, so that clients reach a leader that has been deposed.
//!
//! Most stale reads and lost writes need such a leader. Independent random faults almost never
//! produce one: it soon times out, crashes or hears of the next term. So an isolation cuts all links
//! between a minority with the leader and the other servers at once, and holds back the actions that
//! would end it early. When the others have elected a successor, that one can be isolated in turn.
//!
//! Election timers behave almost like real ones in these episodes: they expire soon without a leader,
//! and rarely with one. So an episode has many failovers, and its leaders get work done.

use quorate_cluster::{Action, Cluster, Envelope, State};
use quorate_core::{ServerId, ServerSet};
use std::collections::VecDeque;
use std::ops::Range;

/// The mean number of actions before a leader is isolated, once it has committed an entry of its term.
const MEAN_DELAY: u32 = 25;

/// The same before that commit, while its entries can still be replaced. An episode picks one.
const MEAN_EARLY_DELAYS: [u32; 3] = [10, 100, 1_000];

/// One in this many election timeouts and crashes may disturb a cluster that has a connected leader.
const DISTURBANCES: u32 = 8;

/// The possible lengths of an isolation, in actions.
const LENGTHS: Range<u32> = 50..300;

/// The isolations of one episode.
pub(super) struct Isolations {
    mean_early_delay: u32,
    current: Option<Isolation>,
    /// The cuts and heals that come before any other action.
    pending: VecDeque<Action>,
}

/// A leader that is cut off.
struct Isolation {
    /// The leader, and the servers on its side.
    minority: ServerSet,
    actions_left: u32,
}

impl Isolations {
    pub(super) fn new(random: &mut fastrand::Rng) -> Isolations {
        let mean_early_delay = MEAN_EARLY_DELAYS[random.usize(..MEAN_EARLY_DELAYS.len())];
        Isolations { mean_early_delay, current: None, pending: VecDeque::new() }
    }

    /// Returns the next action, if an isolation begins or ends, or an election is overdue.
    pub(super) fn next_action(
        &mut self,
        cluster: &Cluster,
        is_held_back: &dyn Fn(&Envelope) -> bool,
        random: &mut fastrand::Rng,
    ) -> Option<Action> {
        if self.pending.is_empty() {
            self.count_down();
            match self.connected_leader(cluster) {
                Some(leader) if random.u32(..self.mean_delay(leader)) == 0 => {
                    self.isolate(leader, cluster, random);
                }
                None if is_idle(cluster, is_held_back) && random.bool() => {
                    self.start_election(cluster, random);
                }
                _ => {}
            }
        }
        self.pending.pop_front()
    }

    /// Returns whether a random action may happen now.
    pub(super) fn allows(
        &self,
        action: &Action,
        cluster: &Cluster,
        random: &mut fastrand::Rng,
    ) -> bool {
        match action {
            Action::Cut { .. } | Action::Heal => self.current.is_none(),
            Action::ElectionTimeout(server) | Action::Crash { server, .. } => {
                if self.is_isolated(*server) {
                    return false;
                }
                self.connected_leader(cluster).is_none() || random.u32(..DISTURBANCES) == 0
            }
            _ => true,
        }
    }

    fn is_isolated(&self, server: ServerId) -> bool {
        self.current.as_ref().is_some_and(|isolation| isolation.minority.contains(server))
    }

    /// Returns the newest leader among the servers that are not isolated.
    fn connected_leader<'a>(&self, cluster: &'a Cluster) -> Option<&'a State> {
        let states = cluster.servers.iter().map(|server| &server.state);
        let leaders = states.filter(|state| state.role.is_leader() && !self.is_isolated(state.id));
        leaders.max_by_key(|state| state.current_term)
    }

    fn mean_delay(&self, leader: &State) -> u32 {
        let has_committed = leader.log.term_at(leader.commit_index) == Some(leader.current_term);
        if has_committed { MEAN_DELAY } else { self.mean_early_delay }
    }

    fn start_election(&mut self, cluster: &Cluster, random: &mut fastrand::Rng) {
        let server = cluster.servers[random.usize(..cluster.servers.len())].state.id;
        if !self.is_isolated(server) {
            self.pending.push_back(Action::ElectionTimeout(server));
        }
    }

    fn count_down(&mut self) {
        let Some(isolation) = &mut self.current else { return };
        isolation.actions_left -= 1;
        if isolation.actions_left == 0 {
            self.current = None;
            self.pending.push_back(Action::Heal);
        }
    }

    fn isolate(&mut self, leader: &State, cluster: &Cluster, random: &mut fastrand::Rng) {
        let states = cluster.servers.iter().map(|server| &server.state);
        let mut others =
            Vec::from_iter(states.clone().map(|state| state.id).filter(|id| *id != leader.id));
        random.shuffle(&mut others);
        let companions = random.usize(..others.len());
        let minority: ServerSet = others.drain(..companions).chain([leader.id]).collect();

        // An isolation is useful only if the others can elect a successor. During a membership change,
        // they may have another configuration than the leader.
        let majority: ServerSet = others.iter().copied().collect();
        let mut outside = states.filter(|state| majority.contains(state.id));
        if !outside.any(|state| state.configuration().is_quorum(majority)) {
            return;
        }

        self.pending.push_back(Action::Heal);
        for inside in minority.iter() {
            for &outside in &others {
                self.pending.push_back(Action::Cut { from: inside, to: outside });
                self.pending.push_back(Action::Cut { from: outside, to: inside });
            }
        }
        let actions_left = random.u32(LENGTHS);
        self.current = Some(Isolation { minority, actions_left });
    }
}

/// Returns whether no message can arrive, and no write is pending.
fn is_idle(cluster: &Cluster, is_held_back: &dyn Fn(&Envelope) -> bool) -> bool {
    let is_writing = cluster.servers.iter().any(|server| !server.disk.pending_writes.is_empty());
    !is_writing && cluster.network.arriving().all(is_held_back)
}
