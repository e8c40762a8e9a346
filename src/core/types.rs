//! The basic types of the protocol: servers, sets of servers, terms, indices, rounds, requests.
//!
//! Each number has its own type with few operations. So an [`Index`] cannot be added to a [`Term`].

use alloc::vec;
use alloc::vec::Vec;
use core::fmt;
use core::mem;
use core::num::NonZeroU32;
use serde::{Deserialize, Serialize};

/// The identity of one server: a number from 1 to [`u32::MAX`], never reused within a cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ServerId(NonZeroU32);

impl ServerId {
    /// Returns the server with this number, or `None` for 0.
    pub fn new(number: u32) -> Option<ServerId> {
        NonZeroU32::new(number).map(ServerId)
    }

    /// Returns the number of this server.
    pub const fn get(self) -> u32 {
        self.0.get()
    }
}

impl fmt::Display for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

/// A set of servers. It iterates in increasing order of id.
///
/// It has room for [`ServerSet::CAPACITY`] servers, more than a
/// [`Configuration`](crate::Configuration) allows. A full set ignores further servers, and no
/// configuration accepts it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(try_from = "Vec<ServerId>", into = "Vec<ServerId>")]
pub struct ServerSet(
    /// The ids in increasing order, after a zero for each free slot.
    [u32; ServerSet::CAPACITY],
);

impl ServerSet {
    /// The maximum number of servers.
    pub const CAPACITY: usize = 8;

    /// The empty set.
    pub const EMPTY: ServerSet = ServerSet([0; ServerSet::CAPACITY]);

    /// Returns the set of one server.
    pub fn only(server: ServerId) -> ServerSet {
        let mut set = ServerSet::EMPTY;
        set.insert(server);
        set
    }

    /// Removes a server.
    pub fn remove(&mut self, server: ServerId) {
        *self = self.iter().filter(|held| *held != server).collect();
    }

    /// Adds a server, unless the set is full.
    pub fn insert(&mut self, server: ServerId) {
        if self.contains(server) {
            return;
        }
        if self.0.first() == Some(&0) {
            // The smaller ones move down by one place.
            let mut moved = server.get();
            let smaller = self.0.iter_mut().rev().filter(|held| **held < server.get());
            smaller.for_each(|held| mem::swap(held, &mut moved));
        }
    }

    /// Returns whether the set contains the server.
    pub fn contains(&self, server: ServerId) -> bool {
        self.0.contains(&server.get())
    }

    /// Returns the number of servers.
    pub fn len(&self) -> usize {
        self.iter().count()
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        *self == ServerSet::EMPTY
    }

    /// Returns the servers that are in both sets.
    pub fn intersection(&self, other: ServerSet) -> ServerSet {
        self.iter().filter(|server| other.contains(*server)).collect()
    }

    /// Returns all subsets, from the empty set to this one.
    pub fn subsets(&self) -> Vec<ServerSet> {
        let mut subsets = vec![ServerSet::EMPTY];
        for server in self.iter() {
            let larger: Vec<ServerSet> =
                subsets.iter().map(|subset| subset.iter().chain([server]).collect()).collect();
            subsets.extend(larger);
        }
        subsets
    }

    /// Returns the size of the symmetric difference: the number of servers that are in exactly one
    /// of the two sets. Unlike `BTreeSet::difference`, this is a distance, not a set. Adding or
    /// removing a server gives 1, and replacing one gives 2.
    pub fn difference(&self, other: ServerSet) -> usize {
        let only_here = self.iter().filter(|server| !other.contains(*server)).count();
        let only_there = other.iter().filter(|server| !self.contains(*server)).count();
        only_here.saturating_add(only_there)
    }

    /// Returns the servers in increasing order.
    pub fn iter(&self) -> impl Iterator<Item = ServerId> + use<> {
        self.0.into_iter().filter_map(ServerId::new)
    }
}

impl fmt::Debug for ServerSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

impl FromIterator<ServerId> for ServerSet {
    fn from_iter<I: IntoIterator<Item = ServerId>>(servers: I) -> ServerSet {
        let mut set = ServerSet::EMPTY;
        servers.into_iter().for_each(|server| set.insert(server));
        set
    }
}

impl TryFrom<Vec<ServerId>> for ServerSet {
    type Error = &'static str;

    /// Refuses a list that names a server twice, or more servers than a set can hold.
    fn try_from(servers: Vec<ServerId>) -> Result<ServerSet, &'static str> {
        let set: ServerSet = servers.iter().copied().collect();
        if set.len() == servers.len() { Ok(set) } else { Err("at most 8 servers, each once") }
    }
}

impl From<ServerSet> for Vec<ServerId> {
    fn from(set: ServerSet) -> Vec<ServerId> {
        set.iter().collect()
    }
}

/// A term: the logical clock of the protocol. Each term begins with an election and has at most one
/// leader [Ongaro14 §3.3].
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Term(pub u64);

impl Term {
    /// The term before the first election. It has no leader and no entries.
    pub const ZERO: Term = Term(0);

    /// Returns the next term, or `None` after the last representable one.
    pub fn next(self) -> Option<Term> {
        self.0.checked_add(1).map(Term)
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// The position of an entry in a log, counted from 1.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Index(pub u64);

impl Index {
    /// The position before the first entry.
    pub const ZERO: Index = Index(0);

    /// Returns the next position.
    #[must_use]
    pub const fn next(self) -> Index {
        self.plus(1)
    }

    /// Returns the previous position, or zero.
    #[must_use]
    pub const fn previous(self) -> Index {
        Index(self.0.saturating_sub(1))
    }

    /// Returns the position `count` entries later.
    #[must_use]
    pub const fn plus(self, count: u64) -> Index {
        Index(self.0.saturating_add(count))
    }

    /// Returns the number of entries after `other` up to this position.
    pub const fn beyond(self, other: Index) -> u64 {
        self.0.saturating_sub(other.0)
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// The number of a read round, in which a leader confirms its leadership [Ongaro14 §6.4]. Each term
/// counts from 1.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Round(pub u64);

impl Round {
    /// The state before the first round.
    pub const ZERO: Round = Round(0);

    /// Returns the next round.
    #[must_use]
    pub const fn next(self) -> Round {
        Round(self.0.saturating_add(1))
    }
}

/// The id of a request. The caller chooses it, and the core returns it with the outcome. A server
/// must get no id twice between two starts.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct RequestId(pub u64);

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "r{}", self.0)
    }
}

/// The term and index of an entry. Elections compare logs by their last entries: by term, then by
/// index [Ongaro14 §3.6.1]. The derived order is that comparison.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct LogPosition {
    /// The term of the entry, or zero for an empty log.
    pub term: Term,
    /// The index of the entry, or zero for an empty log.
    pub index: Index,
}

impl LogPosition {
    /// Returns whether term and index are both zero or both not.
    pub const fn is_well_formed(self) -> bool {
        (self.index.0 == 0) == (self.term.0 == 0)
    }
}

impl fmt::Display for LogPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}
