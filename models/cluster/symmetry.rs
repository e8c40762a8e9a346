//! Permutations of the servers, for symmetry reduction \[IpDill96\].
//!
//! The protocol is symmetric: permuting the ids before a step gives the same result as permuting
//! them after it. So if states differ only in ids, an exhaustive check needs to visit only one of
//! them. Checks with `--validate` test this symmetry.

use crate::collect::CollectMap;
use crate::{Action, Clients, Cluster, Committed, Disk, History, Network, Server, Waiting};
use quorate_core::{
    AbstractAction, Candidate, ChangeRefusal, Configuration, Durable, Effects, Entry, Envelope,
    Event, Follower, Leader, Log, Membership, Message, Outcome, Payload, PendingWrite, Progress,
    Reply, Role, ServerId, ServerSet, Snapshot, State, Successor, Write,
};

/// A new id for every server. Different servers get different ids.
pub type Permutation<'a> = &'a dyn Fn(ServerId) -> ServerId;

/// A value that contains the ids of servers.
pub trait Permute {
    /// Returns this value with the new ids.
    #[must_use]
    fn permute(&self, names: Permutation<'_>) -> Self;
}

impl Permute for ServerId {
    fn permute(&self, names: Permutation<'_>) -> ServerId {
        names(*self)
    }
}

impl Permute for ServerSet {
    fn permute(&self, names: Permutation<'_>) -> ServerSet {
        self.iter().map(names).collect()
    }
}

impl<T: Permute> Permute for Option<T> {
    fn permute(&self, names: Permutation<'_>) -> Option<T> {
        self.as_ref().map(|value| value.permute(names))
    }
}

impl Permute for Configuration {
    fn permute(&self, names: Permutation<'_>) -> Configuration {
        let permuted = |set: ServerSet| set.permute(names);
        let [voters, outgoing, learners] =
            [self.voters(), self.outgoing(), self.learners()].map(permuted);
        // The sets have the same sizes, so the configuration is valid.
        Configuration::try_from((voters, outgoing, learners)).unwrap_or(*self)
    }
}

impl Permute for Membership {
    fn permute(&self, names: Permutation<'_>) -> Membership {
        // The model has no addresses.
        self.configuration.permute(names).into()
    }
}

impl<C: Clone> Permute for Entry<C> {
    fn permute(&self, names: Permutation<'_>) -> Entry<C> {
        let Some(membership) = self.payload.membership() else { return self.clone() };
        let payload = Payload::Membership(Box::new(membership.permute(names)));
        Entry { term: self.term, payload }
    }
}

impl<C: Clone> Permute for Log<C> {
    fn permute(&self, names: Permutation<'_>) -> Log<C> {
        if self.last_membership().is_none() {
            return self.clone();
        }
        let mut log = Log::from(self.snapshot().permute(names));
        self.entries().iter().for_each(|entry| log.push(entry.permute(names)));
        log
    }
}

impl Permute for Snapshot {
    fn permute(&self, names: Permutation<'_>) -> Snapshot {
        let permuted = |membership: &Membership| Box::new(membership.permute(names));
        let membership =
            self.membership.as_ref().map(|(index, membership)| (*index, permuted(membership)));
        Snapshot { last: self.last, membership }
    }
}

impl Permute for Successor {
    fn permute(&self, names: Permutation<'_>) -> Successor {
        match self {
            Successor::Any => Successor::Any,
            Successor::Server(server) => Successor::Server(names(*server)),
        }
    }
}

impl Permute for Durable {
    fn permute(&self, names: Permutation<'_>) -> Durable {
        Durable { voted_for: self.voted_for.permute(names), ..*self }
    }
}

impl Permute for PendingWrite {
    fn permute(&self, names: Permutation<'_>) -> PendingWrite {
        PendingWrite { voted_for: self.voted_for.permute(names), ..*self }
    }
}

impl<C: Clone> Permute for State<C> {
    fn permute(&self, names: Permutation<'_>) -> State<C> {
        State {
            id: names(self.id),
            first_configuration: self.first_configuration.permute(names),
            log: self.log.permute(names),
            voted_for: self.voted_for.permute(names),
            durable: self.durable.permute(names),
            pending_writes: self.pending_writes.iter().map(|write| write.permute(names)).collect(),
            role: self.role.permute(names),
            ..self.clone()
        }
    }
}

impl Permute for Role {
    fn permute(&self, names: Permutation<'_>) -> Role {
        match self {
            Role::Follower(Follower { leader, verified, pre_votes }) => Role::Follower(Follower {
                leader: leader.permute(names),
                verified: *verified,
                pre_votes: pre_votes.permute(names),
            }),
            Role::Candidate(Candidate { votes }) => {
                Role::Candidate(Candidate { votes: votes.permute(names) })
            }
            Role::Leader(leader) => Role::Leader(leader.permute(names)),
        }
    }
}

impl Permute for Leader {
    fn permute(&self, names: Permutation<'_>) -> Leader {
        let renamed =
            |progress: &Progress| Progress { server: names(progress.server), ..progress.clone() };
        let mut leader = Leader {
            progress: self.progress.iter().map(renamed).collect(),
            recently_heard: self.recently_heard.permute(names),
            successor: self.successor.permute(names),
            ..self.clone()
        };
        leader.progress.sort_unstable_by_key(|progress| progress.server);
        leader
    }
}

impl<C: Clone> Permute for Envelope<C> {
    fn permute(&self, names: Permutation<'_>) -> Envelope<C> {
        let mut message: Message<C> = self.message.clone();
        // Only entries and snapshots can contain ids.
        match &mut message {
            Message::AppendEntries { entries, .. } => {
                entries.iter_mut().for_each(|entry| *entry = entry.permute(names));
            }
            Message::InstallSnapshot(snapshot) => *snapshot = snapshot.permute(names),
            _ => {}
        }
        Envelope { from: names(self.from), to: names(self.to), term: self.term, message }
    }
}

impl<C: Clone> Permute for Write<C> {
    fn permute(&self, names: Permutation<'_>) -> Write<C> {
        Write {
            snapshot: self.snapshot.permute(names),
            truncate_to: self.truncate_to,
            entries: self.entries.iter().map(|entry| entry.permute(names)).collect(),
            term: self.term,
            voted_for: self.voted_for.permute(names),
            action: self.action.permute(names),
        }
    }
}

impl Permute for Reply {
    fn permute(&self, names: Permutation<'_>) -> Reply {
        let outcome = match self.outcome {
            Outcome::NotLeader(hint) => Outcome::NotLeader(hint.permute(names)),
            Outcome::ReadFailed(hint) => Outcome::ReadFailed(hint.permute(names)),
            Outcome::Written(_) | Outcome::Readable(_) | Outcome::Busy | Outcome::Unknown => {
                self.outcome
            }
        };
        Reply { outcome, ..*self }
    }
}

impl Permute for Event {
    fn permute(&self, names: Permutation<'_>) -> Event {
        match self {
            Event::Performed(action) => Event::Performed(action.permute(names)),
            Event::ChangeRefused(ChangeRefusal::NotInStep(server)) => {
                Event::ChangeRefused(ChangeRefusal::NotInStep(names(*server)))
            }
            Event::SteppedDown(_) | Event::ChangeRefused(_) => *self,
            Event::Refused { from, why } => Event::Refused { from: names(*from), why: *why },
        }
    }
}

impl<C: Clone> Permute for Effects<C> {
    /// Messages and events keep their order. A leader sends messages in the order of the ids, so
    /// the effects of a permuted server can be in a different order.
    fn permute(&self, names: Permutation<'_>) -> Effects<C> {
        Effects {
            write: self.write.permute(names),
            send: self.send.iter().map(|envelope| envelope.permute(names)).collect(),
            reply: self.reply.iter().map(|reply| reply.permute(names)).collect(),
            events: self.events.iter().map(|event| event.permute(names)).collect(),
            ..self.clone()
        }
    }
}

impl Permute for AbstractAction {
    fn permute(&self, names: Permutation<'_>) -> AbstractAction {
        let mut action = *self;
        match &mut action {
            AbstractAction::BumpTerm { server, .. }
            | AbstractAction::BecomeCandidate { server, .. }
            | AbstractAction::Replicate { server, .. }
            | AbstractAction::Apply { server, .. } => *server = names(*server),
            AbstractAction::GrantVote { server, candidate, .. } => {
                *server = names(*server);
                *candidate = names(*candidate);
            }
            AbstractAction::BecomeLeader { server, votes, .. } => {
                *server = names(*server);
                *votes = votes.permute(names);
            }
            AbstractAction::LeaderAppend { .. } | AbstractAction::ChangeConfiguration { .. } => {}
            AbstractAction::Commit { acknowledged, .. } => {
                *acknowledged = acknowledged.permute(names);
            }
        }
        action
    }
}

impl Permute for Disk {
    fn permute(&self, names: Permutation<'_>) -> Disk {
        Disk {
            term: self.term,
            voted_for: self.voted_for.permute(names),
            log: self.log.permute(names),
            pending_writes: self.pending_writes.iter().map(|write| write.permute(names)).collect(),
        }
    }
}

impl Permute for Server {
    fn permute(&self, names: Permutation<'_>) -> Server {
        Server { state: self.state.permute(names), disk: self.disk.permute(names) }
    }
}

impl Permute for Network {
    fn permute(&self, names: Permutation<'_>) -> Network {
        let renamed = self.in_flight.iter().map(|(e, count)| (e.permute(names), *count));
        Network {
            kind: self.kind,
            in_flight: renamed.collect_map(),
            cuts: self.cuts.iter().map(|(from, to)| (names(*from), names(*to))).collect(),
        }
    }
}

impl Permute for Clients {
    fn permute(&self, names: Permutation<'_>) -> Clients {
        let renamed = self.waiting.iter().map(|(request, waiting)| {
            (*request, Waiting { server: names(waiting.server), kind: waiting.kind })
        });
        Clients { issued: self.issued, waiting: renamed.collect_map() }
    }
}

impl Permute for History {
    fn permute(&self, names: Permutation<'_>) -> History {
        let leaders = self.leaders.iter().map(|(term, set)| (*term, set.permute(names)));
        let votes = self.votes.iter();
        let votes = votes.map(|((term, voter), set)| ((*term, names(*voter)), set.permute(names)));
        let committed = self.committed.iter();
        let committed = committed
            .map(|committed| Committed { entry: committed.entry.permute(names), ..*committed });
        History {
            leaders: leaders.collect_map(),
            votes: votes.collect_map(),
            committed: committed.collect(),
        }
    }
}

impl Permute for Cluster {
    fn permute(&self, names: Permutation<'_>) -> Cluster {
        let mut servers: Vec<Server> = self.servers.iter().map(|s| s.permute(names)).collect();
        servers.sort_unstable_by_key(|server| server.state.id);
        Cluster {
            servers,
            network: self.network.permute(names),
            clients: self.clients.permute(names),
            history: self.history.permute(names),
        }
    }
}

impl Permute for Action {
    fn permute(&self, names: Permutation<'_>) -> Action {
        match self {
            Action::ElectionTimeout(server) => Action::ElectionTimeout(names(*server)),
            Action::HeartbeatTimeout(server) => Action::HeartbeatTimeout(names(*server)),
            Action::Deliver(envelope) => Action::Deliver(envelope.permute(names)),
            Action::Duplicate(envelope) => Action::Duplicate(envelope.permute(names)),
            Action::Drop(envelope) => Action::Drop(envelope.permute(names)),
            Action::Sync { server, count } => {
                Action::Sync { server: names(*server), count: *count }
            }
            Action::Crash { server, keep } => Action::Crash { server: names(*server), keep: *keep },
            Action::Propose { server, requests } => {
                Action::Propose { server: names(*server), requests: requests.clone() }
            }
            Action::Read { server, request } => {
                Action::Read { server: names(*server), request: *request }
            }
            Action::Cut { from, to } => Action::Cut { from: names(*from), to: names(*to) },
            Action::Heal => Action::Heal,
            Action::Change { server, next } => {
                Action::Change { server: names(*server), next: next.permute(names) }
            }
            Action::Transfer { server, successor } => {
                Action::Transfer { server: names(*server), successor: successor.permute(names) }
            }
            Action::Compact { server, index } => {
                Action::Compact { server: names(*server), index: *index }
            }
            Action::Wipe(server) => Action::Wipe(names(*server)),
        }
    }
}
