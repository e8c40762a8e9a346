//! Keeps copies of the messages that leaders have received, and repeats them much later.
//!
//! A reply can mislead its receiver long after its request: in a later term in which it leads
//! again, or after it has been deposed. [Late messages](super::late_messages) need long terms, so
//! they seldom meet a failover.
//!
//! Random repetitions would almost never hit the right moment. So whenever a leader begins to wait
//! for a majority, the episode tries all copies on a clone of it. **They are delivered only if they
//! would make it commit, or answer a client.** All these actions are enabled ones, so they cannot
//! raise a false alarm.

use super::Faults;
use quorate_cluster::{Action, Cluster, Envelope, Network, State};
use quorate_core::{Input, Parameters, ServerId, step};
use quorate_specification::guarded;
use std::collections::VecDeque;

/// The greatest number of copies.
const MAX_KEPT: usize = 48;

/// The old replies of one episode.
pub(super) struct OldReplies {
    /// Whether a leader restarts when a follower's disk is ahead of its own.
    restarts_leaders: bool,
    /// The messages of which one copy stays in flight.
    kept: Vec<Envelope>,
    /// The leader that has just begun to wait for a majority.
    waiting: Option<ServerId>,
    /// The actions that come before any other one.
    pending: VecDeque<Action>,
}

impl OldReplies {
    pub(super) fn new(faults: Faults, random: &mut fastrand::Rng) -> OldReplies {
        OldReplies {
            restarts_leaders: faults.crashes && faults.loss && random.bool(),
            kept: Vec::new(),
            waiting: None,
            pending: VecDeque::new(),
        }
    }

    /// Returns the next action, if a repetition or a restart is under way.
    pub(super) fn next_action(
        &mut self,
        parameters: &Parameters,
        cluster: &Cluster,
    ) -> Option<Action> {
        if let Some(leader) = self.waiting.take().and_then(|id| cluster.server(id)) {
            self.plan_repetition(parameters, &leader.state, &cluster.network);
        }

        // A takeover may have changed the network since an action was planned.
        while let Some(action) = self.pending.pop_front() {
            if is_enabled(&action, &cluster.network) {
                return Some(action);
            }
        }
        None
    }

    /// Returns what happens in place of a random action. Nothing does if it is held back.
    pub(super) fn intercept(
        &mut self,
        action: Action,
        cluster: &Cluster,
        random: &mut fastrand::Rng,
    ) -> Option<Action> {
        let leads = |id| cluster.server(id).is_some_and(|server| server.state.role.is_leader());
        match action {
            Action::Deliver(copy) | Action::Duplicate(copy) | Action::Drop(copy)
                if self.holds_back(&copy, &cluster.network) =>
            {
                None
            }
            Action::Deliver(reply) if leads(reply.to) && !self.kept.contains(&reply) => {
                self.keep(reply.clone(), random);
                if self.restarts_leaders && is_sender_ahead(&reply, cluster) {
                    self.plan_restart(reply.to, &cluster.network);
                }
                Some(Action::Duplicate(reply))
            }
            Action::Read { server, .. } | Action::Sync { server, .. } if leads(server) => {
                self.waiting = Some(server);
                Some(action)
            }
            _ => Some(action),
        }
    }

    /// Returns whether only the kept copy of a message is in flight.
    pub(super) fn holds_back(&self, message: &Envelope, network: &Network) -> bool {
        self.kept.contains(message) && network.in_flight.get(message) == Some(&1)
    }

    fn keep(&mut self, reply: Envelope, random: &mut fastrand::Rng) {
        if self.kept.len() == MAX_KEPT {
            self.kept.swap_remove(random.usize(..MAX_KEPT));
        }
        self.kept.push(reply);
    }

    /// Plans to deliver the copies for a leader, even across a partition, if they decide anything.
    fn plan_repetition(&mut self, parameters: &Parameters, leader: &State, network: &Network) {
        let copies = self.kept.iter().filter(|copy| copy.to == leader.id).cloned();
        if would_decide(parameters, leader, copies.clone()) {
            self.pending.push_back(Action::Heal);
            self.pending.extend(copies.map(Action::Duplicate));
            self.pending.extend(network.cuts.iter().map(|&(from, to)| Action::Cut { from, to }));
        }
    }

    /// Plans that a leader loses its pending writes and its messages, and stands again. Its old
    /// replies then acknowledge indices at which it may append other entries.
    fn plan_restart(&mut self, server: ServerId, network: &Network) {
        let sent = network.in_flight.keys().filter(|message| message.from == server);
        self.pending.push_back(Action::Crash { server, keep: 0 });
        self.pending.extend(sent.cloned().map(Action::Drop));
        self.pending.push_back(Action::ElectionTimeout(server));
    }
}

/// Returns whether the network allows a planned action.
fn is_enabled(action: &Action, network: &Network) -> bool {
    match action {
        Action::Duplicate(copy) => network.carries(copy) && !network.is_cut(copy),
        Action::Drop(message) => network.carries(message),
        Action::Cut { from, to } => !network.cuts.contains(&(*from, *to)),
        Action::Heal => !network.cuts.is_empty(),
        _ => true,
    }
}

/// Returns whether the sender of a message has a longer durable log than its receiver.
fn is_sender_ahead(message: &Envelope, cluster: &Cluster) -> bool {
    let durable = |id| cluster.server(id).map(|server| server.disk.log.last_index());
    durable(message.from) > durable(message.to)
}

/// Returns whether these messages would make a leader commit, answer a client, or panic.
fn would_decide(
    parameters: &Parameters,
    leader: &State,
    messages: impl Iterator<Item = Envelope>,
) -> bool {
    let mut state = leader.clone();
    for message in messages {
        let stepped = guarded(|| step(parameters, state, Input::Receive(message)));
        let Ok((next, effects)) = stepped else { return true };
        if next.commit_index > leader.commit_index || !effects.reply.is_empty() {
            return true;
        }
        state = next;
    }
    false
}
