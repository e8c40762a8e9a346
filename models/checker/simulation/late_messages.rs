//! Holds some messages back until their receiver has restarted, or much else has happened.
//!
//! A random delivery picks any message in flight, so few of them grow old. But many bugs need a
//! message from long ago: the server has moved on, or has forgotten that it has seen the message.
//! So an episode draws a [`Pace`] for each kind of message to each server. Rare kinds are then late
//! as often as heartbeats, and a retransmission is as late as its original.
//!
//! These episodes have long terms, so that a late message still belongs to the current one. Those
//! with [old replies](super::old_replies) cover earlier terms. An entry has the fewest copies just
//! after its commit, so restarts and snapshots prefer that moment.

use super::Faults;
use quorate_cluster::{Action, Cluster, Command, Envelope, Server};
use quorate_core::{Index, Message, ServerId};
use std::mem::{Discriminant, discriminant};

/// The mean number of actions for which a message waits, unless its receiver restarts.
const MEAN_DELAY: usize = 500;

/// One in this many actions that would end a term may happen.
const DISTURBANCES: u32 = 64;

/// When the messages of a channel arrive.
#[derive(Clone, Copy)]
enum Pace {
    Normal,
    /// All of them wait.
    Late,
    /// They arrive as usual, but a copy of one at a time waits.
    Twice,
}

/// The paces from which a channel draws. Most must deliver in time, or nothing would be committed.
const PACES: [Pace; 4] = [Pace::Normal, Pace::Normal, Pace::Twice, Pace::Late];

/// The messages of one kind to one server.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Channel {
    receiver: ServerId,
    kind: Discriminant<Message<Command>>,
}

impl Channel {
    fn of(envelope: &Envelope) -> Channel {
        Channel { receiver: envelope.to, kind: discriminant(&envelope.message) }
    }
}

/// The late messages of one episode.
pub(super) struct LateMessages {
    faults: Faults,
    paces: Vec<(Channel, Pace)>,
    held: Vec<Envelope>,
    /// The messages that arrive before any other action.
    due: Vec<Envelope>,
    /// The index of the last commit that has been seen.
    commit_index: Index,
}

impl LateMessages {
    pub(super) fn new(faults: Faults) -> LateMessages {
        LateMessages {
            faults,
            paces: Vec::new(),
            held: Vec::new(),
            due: Vec::new(),
            commit_index: Index::ZERO,
        }
    }

    /// Returns the delivery of a message whose wait is over, or what follows a commit.
    pub(super) fn next_action(
        &mut self,
        cluster: &Cluster,
        random: &mut fastrand::Rng,
    ) -> Option<Action> {
        let has_committed = cluster.history.commit_index() > self.commit_index;
        self.commit_index = cluster.history.commit_index();
        if has_committed && let Some(action) = self.after_commit(cluster, random) {
            return Some(action);
        }

        let place = random.usize(..MEAN_DELAY);
        if place < self.held.len() {
            self.due.push(self.held.swap_remove(place));
        }

        let network = &cluster.network;
        self.due.retain(|envelope| network.carries(envelope) && !network.is_cut(envelope));
        self.due.pop().map(Action::Deliver)
    }

    /// Sometimes returns a snapshot of the leader, or the restart of a server for which messages wait.
    fn after_commit(&mut self, cluster: &Cluster, random: &mut fastrand::Rng) -> Option<Action> {
        if random.bool() {
            let leader = leader(cluster)?;
            return Some(Action::Compact {
                server: leader.state.id,
                index: leader.next_snapshot()?,
            });
        }
        if !self.faults.crashes {
            return None;
        }
        let server = random.choice(&self.held)?.to;
        self.intercept(Action::Crash { server, keep: 0 }, cluster, random)
    }

    /// Returns the pace of a channel, which is drawn at its first message.
    fn pace_of(&mut self, channel: Channel, random: &mut fastrand::Rng) -> Pace {
        if let Some((_, pace)) = self.paces.iter().find(|(known, _)| *known == channel) {
            return *pace;
        }
        let pace = PACES[random.usize(..PACES.len())];
        self.paces.push((channel, pace));
        pace
    }

    /// Returns what happens in place of a random action. Nothing does if it is held back.
    pub(super) fn intercept(
        &mut self,
        action: Action,
        cluster: &Cluster,
        random: &mut fastrand::Rng,
    ) -> Option<Action> {
        if ends_term(&action, cluster) && random.u32(..DISTURBANCES) > 0 {
            return None;
        }

        match action {
            Action::Deliver(envelope) | Action::Duplicate(envelope) | Action::Drop(envelope)
                if self.held.contains(&envelope) =>
            {
                None
            }
            Action::Deliver(ref envelope) | Action::Duplicate(ref envelope) => {
                let channel = Channel::of(envelope);
                let has_held = self.held.iter().any(|held| Channel::of(held) == channel);
                match self.pace_of(channel, random) {
                    Pace::Late => {
                        self.held.push(envelope.clone());
                        None
                    }
                    Pace::Twice if self.faults.duplication && !has_held => {
                        self.held.push(envelope.clone());
                        Some(Action::Duplicate(envelope.clone()))
                    }
                    Pace::Twice | Pace::Normal => Some(action),
                }
            }
            Action::Crash { server, .. } => {
                self.due
                    .extend(self.held.extract_if(.., |held| held.to == server && random.bool()));
                Some(action)
            }
            other => Some(other),
        }
    }
}

/// Returns the leader of the newest term, if there is one.
fn leader(cluster: &Cluster) -> Option<&Server> {
    let rank = |server: &&Server| (server.state.current_term, server.state.role.is_leader());
    cluster.servers.iter().max_by_key(rank).filter(|server| server.state.role.is_leader())
}

/// Returns whether an action is likely to depose that leader.
fn ends_term(action: &Action, cluster: &Cluster) -> bool {
    let Some(leader) = leader(cluster) else { return false };
    match action {
        Action::ElectionTimeout(_) | Action::Transfer { .. } | Action::Change { .. } => true,
        Action::Crash { server, .. } => *server == leader.state.id,
        _ => false,
    }
}
