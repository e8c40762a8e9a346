//! The kinds of checks, and the data that each kind reads.
//!
//! The exhaustive check remembers the steps of servers with their verdicts. It can reuse a verdict
//! only if everything that the check has read is the same. So each kind of check has its own
//! function type, which receives exactly the data of that kind.
//!
//! An architecture test forbids two things in this folder that the types allow: naming a particular
//! server, and reading which servers a leader has heard from. The latter is meaningless in models
//! without CheckQuorum.

use crate::transition::Transition;
use quorate_cluster::{
    Action, Clients, Cluster, Committed, Effects, Envelope, History, Requests, Server,
};
use quorate_core::{Applied, Event, Index, Message, Reply, ServerId, ServerSet, Term};
use std::collections::BTreeMap;
use std::fmt;

/// The result of a check. An error names servers, terms and indices.
pub type Verdict = Result<(), String>;

/// A check of a property. The kinds are ordered by their cost in an exhaustive check. A property
/// should use the first kind that reads enough.
///
/// Only [`Check::Action`] sees messages. The exhaustive check drops messages without effect, and
/// would not call a check for their arrival.
#[derive(Clone, Copy, Debug)]
pub enum Check {
    /// Reads the change of one server by an action. Costs nothing, because it runs once for each
    /// remembered step.
    Server(fn(&ServerChange<'_>) -> Verdict),
    /// Reads a state: all servers, the history and the waiting requests. The cost is small, and
    /// smaller for a [`Clause`](super::Clause).
    State(fn(&ClusterState<'_>) -> Verdict),
    /// Reads a state and all votes. The cost is small. Besides [`Check::Action`], no check of an
    /// action sees votes: a dropped request could have caused an old vote to be sent again, and
    /// another action leads to the same votes.
    Votes(fn(&ClusterState<'_>, &Votes) -> Verdict),
    /// Reads the change of one server by an action, and the facts before and after it. Runs only
    /// for steps that `of` selects. The cost is small if these are few.
    ServerAndFacts {
        /// Selects the steps.
        of: fn(&ServerChange<'_>) -> bool,
        /// The check.
        holds: fn(&ServerChange<'_>, &Facts<'_>, &Facts<'_>) -> Verdict,
    },
    /// Reads the states before and after an action. The search must perform each action on a whole
    /// cluster, which makes it several times slower.
    Cluster(fn(&ClusterState<'_>, &ClusterState<'_>) -> Verdict),
    /// Reads everything, messages included. The search cannot drop messages then, and has many more
    /// states. Only for small bounds.
    Action(fn(&Transition<'_>) -> Verdict),
}

/// The candidates for which each server has voted, by term and voter.
pub type Votes = BTreeMap<(Term, ServerId), ServerSet>;

/// The history without the votes, which only [`Check::Votes`] sees.
#[derive(Clone, Copy)]
pub struct Past<'a>(&'a History);

impl<'a> Past<'a> {
    /// Returns the servers that have become leader of each term.
    pub fn leaders(&self) -> &'a BTreeMap<Term, ServerSet> {
        &self.0.leaders
    }

    /// Returns all committed entries. The first has index 1.
    pub fn committed(&self) -> &'a [Committed] {
        &self.0.committed
    }

    /// Returns the last committed index.
    pub fn commit_index(&self) -> Index {
        self.0.commit_index()
    }

    /// Returns the last index that a new read must see.
    pub(super) fn published_index(&self) -> Index {
        self.0.published_index()
    }

    /// Returns the committed entry at an index.
    pub fn committed_at(&self, index: Index) -> Option<&'a Committed> {
        self.0.committed_at(index)
    }
}

impl fmt::Debug for Past<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let leaders = self.leaders();
        let committed = self.committed();
        f.debug_struct("Past").field("leaders", leaders).field("committed", &committed).finish()
    }
}

/// The change of a server by its own action.
#[derive(Clone, Copy, Debug)]
pub struct ServerChange<'a> {
    /// The server before the action.
    pub before: &'a Server,
    /// The server after it.
    pub after: &'a Server,
    /// Whether the server restarted, which begins a new incarnation.
    pub restarted: bool,
    /// The client requests in this action.
    pub requests: Requests<'a>,
    /// The last entry of the snapshot from which the server restored its state machine.
    pub restored: Option<Index>,
    /// The entries that the server applied.
    pub applied: Option<Applied>,
    /// The answers to clients.
    pub replies: &'a [Reply],
    /// The reported events.
    pub events: &'a [Event],
}

/// The part of a cluster that does not belong to servers.
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    /// The history.
    pub history: Past<'a>,
    /// The waiting requests.
    pub clients: &'a Clients,
}

/// A cluster without its messages.
#[derive(Clone, Copy, Debug)]
pub struct ClusterState<'a> {
    /// The servers, in the order of their ids.
    pub servers: &'a [Server],
    /// The history.
    pub history: Past<'a>,
    /// The waiting requests.
    pub clients: &'a Clients,
}

impl Check {
    /// Runs the check on a state, if it is a check of states.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn state(&self, cluster: &Cluster) -> Verdict {
        match self {
            Check::State(holds) => holds(&cluster.into()),
            Check::Votes(holds) => holds(&cluster.into(), &cluster.history.votes),
            _ => Ok(()),
        }
    }

    /// Runs the check on an action, if it is a check of actions. `change` is the change of the
    /// acting server.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn step(&self, action: &Transition<'_>, change: Option<&ServerChange<'_>>) -> Verdict {
        if let Some(change) = change {
            self.server(change)?;
            self.server_and_facts(change, action.before, action.after)?;
        }
        self.whole(action)
    }

    /// Runs the check if it reads one server.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn server(&self, change: &ServerChange<'_>) -> Verdict {
        match self {
            Check::Server(holds) => holds(change),
            _ => Ok(()),
        }
    }

    /// Returns whether the check reads the facts for this change.
    pub fn concerns(&self, change: &ServerChange<'_>) -> bool {
        matches!(self, Check::ServerAndFacts { of, .. } if of(change))
    }

    /// Runs the check if it reads one server and the facts. It does not see other parts of the
    /// clusters.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn server_and_facts(
        &self,
        change: &ServerChange<'_>,
        before: &Cluster,
        after: &Cluster,
    ) -> Verdict {
        match self {
            Check::ServerAndFacts { of, holds } if of(change) => {
                holds(change, &before.into(), &after.into())
            }
            _ => Ok(()),
        }
    }

    /// Runs the check if it reads whole clusters or messages.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn whole(&self, action: &Transition<'_>) -> Verdict {
        match self {
            Check::Cluster(holds) if action.server_change().is_some() => {
                holds(&action.before.into(), &action.after.into())
            }
            Check::Action(holds) => holds(action),
            _ => Ok(()),
        }
    }
}

impl<'a> Facts<'a> {
    /// Returns the facts of a cluster with this history and these clients.
    pub const fn new(history: &'a History, clients: &'a Clients) -> Facts<'a> {
        Facts { history: Past(history), clients }
    }
}

impl<'a> From<&'a Cluster> for Facts<'a> {
    fn from(cluster: &'a Cluster) -> Facts<'a> {
        Facts::new(&cluster.history, &cluster.clients)
    }
}

impl<'a> From<&'a Cluster> for ClusterState<'a> {
    fn from(cluster: &'a Cluster) -> ClusterState<'a> {
        let Cluster { servers, history, clients, .. } = cluster;
        ClusterState { servers, history: Past(history), clients }
    }
}

impl<'a> ClusterState<'a> {
    /// Returns the server with this id.
    pub fn server(&self, id: ServerId) -> Option<&'a Server> {
        self.servers.get((id.get() as usize).checked_sub(1)?)
    }
}

impl<'a> Transition<'a> {
    /// Returns the change of the acting server, or nothing if it did not change and reported
    /// nothing. An action never changes another server.
    pub fn server_change(&self) -> Option<ServerChange<'a>> {
        let acting = self.acting()?;
        let effects = self.result.step.as_ref().map(|step| &step.effects);
        let [before, after] = [self.before, self.after].map(|cluster| cluster.server(acting));
        ServerChange::of(before?, self.action, effects, after?)
    }
}

impl<'a> ServerChange<'a> {
    /// Returns the change of a server by an action, or nothing if it did not change and reported
    /// nothing.
    #[doc(hidden)]
    #[inline]
    pub fn of(
        before: &'a Server,
        action: &'a Action,
        effects: Option<&'a Effects>,
        after: &'a Server,
    ) -> Option<ServerChange<'a>> {
        let change = ServerChange {
            before,
            after,
            restarted: action.kind().restarts(),
            requests: action.requests(),
            restored: effects.and_then(|effects| effects.restore),
            applied: effects.and_then(|effects| effects.apply),
            replies: effects.map_or(&[], |effects| &effects.reply),
            events: effects.map_or(&[], |effects| &effects.events),
        };

        // A sent vote enters the history.
        let is_vote = |sent: &Envelope| matches!(sent.message, Message::VoteGranted);
        let has_voted = effects.is_some_and(|effects| effects.send.iter().any(is_vote));
        (has_voted || change.has_effects() || change.before != change.after).then_some(change)
    }

    /// Returns whether the server did more than change its state and send messages.
    pub fn has_effects(&self) -> bool {
        self.restarted
            || self.requests != Requests::Nothing
            || self.restored.is_some()
            || self.applied.is_some()
            || !self.replies.is_empty()
            || !self.events.is_empty()
    }
}
