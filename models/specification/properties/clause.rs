//! Checks of states that read less than a whole state.
//!
//! A search has far more combinations of servers than servers. It evaluates a clause once for each
//! distinct input, and any other check of states once for each combination. As for every [`Check`],
//! the function receives exactly the data for which its verdict is remembered.

use super::{Check, ClusterState, Facts, PROPERTIES, Property, PropertyInfo, Verdict, Votes};
use quorate_cluster::{Committed, Log, Server};
use quorate_core::{Configuration, Index, Progress, ServerId, Term};
use std::fmt;
use std::hash::{Hash, Hasher};

/// A check of states that a search can remember for parts of a state.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Clause {
    /// Holds for each server, given the committed entries.
    Server(fn(&Server, &[Committed]) -> Verdict),
    /// Holds for each server, given the history and the waiting requests.
    Facts(fn(&Server, &Facts<'_>) -> Verdict),
    /// The same, given all votes as well.
    Votes(fn(&Server, &Facts<'_>, &Votes) -> Verdict),
    /// Holds for the logs of all servers together, given the committed entries.
    Replicas(fn(Replicas<'_>, &[Committed]) -> Verdict),
}

impl Clause {
    /// Evaluates the clause for some servers. One that reads [`Replicas`] needs all of them.
    ///
    /// # Errors
    /// Returns the reason if the clause does not hold.
    #[inline]
    pub fn holds(&self, servers: &[Server], facts: &Facts<'_>, votes: &Votes) -> Verdict {
        let committed = facts.history.committed();
        match self {
            Clause::Server(holds) => servers.iter().try_for_each(|one| holds(one, committed)),
            Clause::Facts(holds) => servers.iter().try_for_each(|one| holds(one, facts)),
            Clause::Votes(holds) => servers.iter().try_for_each(|one| holds(one, facts, votes)),
            Clause::Replicas(holds) => holds(Replicas(servers), committed),
        }
    }
}

impl Check {
    /// Returns the check that evaluates [`Property::CLAUSE`].
    ///
    /// # Panics
    /// If the property has no clause. In [`Property::CHECKS`], that is a compile error.
    pub const fn clause<P: Property>() -> Check {
        fn holds<P: Property>(cluster: &ClusterState<'_>, votes: &Votes) -> Verdict {
            let ClusterState { servers, history, clients } = *cluster;
            let facts = Facts { history, clients };
            P::CLAUSE.map_or(Ok(()), |clause| clause.holds(servers, &facts, votes))
        }

        match P::CLAUSE.expect("the property has a clause") {
            Clause::Votes(_) => Check::Votes(holds::<P>),
            _ => Check::State(|cluster| holds::<P>(cluster, &Votes::new())),
        }
    }
}

macro_rules! list_clauses {
    ($($property:ty),+ $(,)?) => { &[$(<$property>::CLAUSE),+] };
}

/// The clause of each of [`PROPERTIES`].
const CLAUSES: &[Option<Clause>] = crate::for_each_property!(list_clauses);

impl PropertyInfo {
    /// Returns the clause that the first check evaluates, if the property of this name has one.
    pub fn clause(&self) -> Option<Clause> {
        CLAUSES[PROPERTIES.iter().position(|known| known.name == self.name)?]
    }
}

/// The servers of a state, as far as replication concerns them.
#[derive(Clone, Copy)]
pub struct Replicas<'a>(&'a [Server]);

impl<'a> Replicas<'a> {
    /// Returns all servers, in the order of their ids.
    pub fn iter(self) -> impl Iterator<Item = Replica<'a>> + Clone {
        self.0.iter().map(Replica::of)
    }

    /// Returns the server with this id.
    pub fn get(self, id: ServerId) -> Option<Replica<'a>> {
        self.0.get((id.get() as usize).checked_sub(1)?).map(Replica::of)
    }
}

impl fmt::Debug for Replicas<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// The logs of a server, and what it knows about those of the others. Its hash covers all of it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub struct Replica<'a> {
    /// The id of the server.
    pub id: ServerId,
    /// The configuration before the first entry.
    pub first_configuration: &'a Configuration,
    /// The log in memory.
    pub log: &'a Log,
    /// The log on the disk, without pending writes.
    pub durable_log: &'a Log,
    /// The term on the disk.
    pub durable_term: Term,
    /// The term and the match indices, if the server is a leader.
    pub leadership: Option<(Term, MatchIndices<'a>)>,
}

impl<'a> Replica<'a> {
    /// Returns this part of a server.
    #[inline]
    pub fn of(Server { state, disk }: &'a Server) -> Replica<'a> {
        let leader = state.role.leader();
        Replica {
            id: state.id,
            first_configuration: &state.first_configuration,
            log: &state.log,
            durable_log: &disk.log,
            durable_term: disk.term,
            leadership: leader.map(|leader| (state.current_term, MatchIndices(&leader.progress))),
        }
    }
}

/// The match indices of a leader.
#[derive(Clone, Copy)]
pub struct MatchIndices<'a>(&'a [Progress]);

impl MatchIndices<'_> {
    /// Returns each peer with its match index.
    pub fn iter(self) -> impl Iterator<Item = (ServerId, Index)> {
        self.0.iter().map(|progress| (progress.server, progress.match_index))
    }
}

impl PartialEq for MatchIndices<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for MatchIndices<'_> {}

impl Hash for MatchIndices<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.len().hash(state);
        self.iter().for_each(|peer| peer.hash(state));
    }
}

impl fmt::Debug for MatchIndices<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
