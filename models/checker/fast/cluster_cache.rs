//! Assembles whole clusters from the parts of a state, for the checks that read them.
//!
//! A check reads a cluster, but a state holds ids. Assembling a cluster for each check costs
//! more than the check. Successive states have most parts in common, so the cache keeps the last
//! cluster and replaces only the parts that differ. It also keeps replaced parts, because the
//! search soon returns to them. A step borrows two such clusters. If it has several actions, it needs
//! further copies, and reuses those of earlier steps.

use super::ids::{GhostId, ServerPartId};
use super::part_tables::PartTables;
use super::parts::Ghost;
use super::state::{FastState, MAX_SERVERS};
use crate::model::atomic_step::{AtomicStep, PerformedAction};
use crate::model::counters::{SHARDS, own_shard};
use quorate_cluster::{Clients, Cluster, History, Network, Server};
use std::mem;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

// The binary logarithms of the numbers of replaced parts that a cached cluster keeps.
const REPLACED_SERVER_BITS: u32 = 12;
const REPLACED_GHOST_BITS: u32 = 10;

/// Replaced parts with their numbers.
#[derive(Debug)]
struct ReplacedParts<T> {
    parts: Vec<(u32, T)>,
    /// By number, the index of a part. It is arbitrary if the part is missing.
    indices: Vec<u32>,
    capacity: usize,
    /// The number of parts that had to be made.
    made: usize,
}

impl<T> ReplacedParts<T> {
    /// Creates a cache of 2^`bits` parts.
    const fn new(bits: u32) -> ReplacedParts<T> {
        ReplacedParts { parts: Vec::new(), indices: Vec::new(), capacity: 1 << bits, made: 0 }
    }

    /// Replaces a part by the part with number `new`, which `make` creates if the cache lost it.
    fn replace(&mut self, part: &mut T, number: &mut u32, new: u32, make: impl FnOnce() -> T) {
        if *number == new {
            return;
        }

        let needed = new.max(*number) as usize + 1;
        self.indices.resize(self.indices.len().max(needed), 0);
        let mut index = self.indices[new as usize] as usize;
        if self.parts.get(index).is_none_or(|(cached, _)| *cached != new) {
            index = self.made % self.capacity;
            self.made += 1;
            match self.parts.get_mut(index) {
                Some(oldest) => *oldest = (new, make()),
                None => self.parts.push((new, make())),
            }
        }

        // The replaced part takes the slot of the new one.
        self.indices[*number as usize] = index as u32;
        let (cached_number, cached) = &mut self.parts[index];
        mem::swap(number, cached_number);
        mem::swap(part, cached);
    }
}

/// A cluster without messages, and the ids of its parts.
#[derive(Debug)]
struct CachedCluster {
    servers: [ServerPartId; MAX_SERVERS],
    ghost: GhostId,
    cluster: Cluster,
    replaced_servers: ReplacedParts<Server>,
    replaced_ghosts: ReplacedParts<(History, Clients)>,
}

impl CachedCluster {
    fn new(parts: &PartTables, state: &FastState) -> CachedCluster {
        let network = Network::new(parts.setup.network);
        CachedCluster {
            servers: state.servers,
            ghost: state.ghost,
            cluster: Cluster { network, ..parts.cluster(state) },
            replaced_servers: ReplacedParts::new(REPLACED_SERVER_BITS),
            replaced_ghosts: ReplacedParts::new(REPLACED_GHOST_BITS),
        }
    }

    /// Replaces the parts that a state does not have.
    fn update(&mut self, parts: &PartTables, state: &FastState) {
        let cluster = &mut self.cluster;
        let cached = cluster.servers.iter_mut().zip(&mut self.servers);
        for ((server, id), new) in cached.zip(state.servers) {
            let make = || parts.server(new).server.clone();
            self.replaced_servers.replace(server, &mut id.0, new.0, make);
        }

        if self.ghost != state.ghost {
            let mut ghost = (mem::take(&mut cluster.history), mem::take(&mut cluster.clients));
            self.replaced_ghosts.replace(&mut ghost, &mut self.ghost.0, state.ghost.0, || {
                let Ghost { history, clients, .. } = parts.ghost(state.ghost);
                (history.clone(), clients.clone())
            });
            (cluster.history, cluster.clients) = ghost;
        }
    }
}

/// Makes a copy equal to a cluster, from whose servers it differs at most at these places. It clones
/// only the parts that differ.
fn restore(copy: &mut Cluster, cluster: &Cluster, places: Range<usize>) {
    fn assign<T: Clone + PartialEq>(old: &mut T, new: &T) {
        if old != new {
            old.clone_from(new);
        }
    }

    let Cluster { servers, network, clients, history } = copy;
    for place in places {
        let Server { state, disk } = &mut servers[place];
        assign(state, &cluster.servers[place].state);
        assign(disk, &cluster.servers[place].disk);
    }
    assign(network, &cluster.network);
    assign(clients, &cluster.clients);
    assign(history, &cluster.history);
}

/// The greatest number of spare clusters of a thread.
const SPARE: usize = 8;

/// The clusters of one thread. They take two cache lines, because CPUs fetch lines in pairs.
#[derive(Debug, Default)]
#[repr(align(128))]
struct OwnClusters {
    cached: Vec<CachedCluster>,
    /// The clusters of finished steps.
    spare: Vec<Cluster>,
}

/// The last clusters of each thread that runs checks.
#[derive(Debug, Default)]
pub(super) struct ClusterCache([Mutex<OwnClusters>; SHARDS]);

impl ClusterCache {
    /// Returns the clusters of the calling thread. Those of another thread have other parts.
    fn own(&self) -> MutexGuard<'_, OwnClusters> {
        self.0[own_shard()].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a copy of a cluster. It clones only the parts that a spare cluster lacks.
    pub(super) fn copy(&self, cluster: &Cluster) -> Cluster {
        let Some(mut copy) = self.own().spare.pop() else { return cluster.clone() };
        restore(&mut copy, cluster, 0..cluster.servers.len());
        copy
    }

    /// Keeps clusters of this model for later copies.
    fn recycle(&self, clusters: impl Iterator<Item = Cluster>) {
        let spare = &mut self.own().spare;
        spare.extend(clusters.take(SPARE - spare.len()));
    }

    /// Calls `read` with the cluster that a state stands for, without its messages.
    pub(super) fn with<T>(
        &self,
        parts: &PartTables,
        state: &FastState,
        read: impl FnOnce(&Cluster) -> T,
    ) -> T {
        let cached = self.take(parts, state);
        let result = read(&cached.cluster);
        self.own().cached.push(cached);
        result
    }

    fn take(&self, parts: &PartTables, state: &FastState) -> CachedCluster {
        let cached = self.own().cached.pop();
        let mut cached = cached.unwrap_or_else(|| CachedCluster::new(parts, state));
        cached.update(parts, state);
        cached
    }

    /// Lends two clusters of a state to a step of the server at a place. They become the clusters
    /// before and after its first action, so the other servers are neither cloned nor compared.
    pub(super) fn lend<T>(
        &self,
        parts: &PartTables,
        state: &FastState,
        place: usize,
        perform: impl FnOnce([Cluster; 2]) -> (T, AtomicStep),
    ) -> T {
        let first = self.take(parts, state);
        let second = self.take(parts, state);
        let (result, step) = perform([first.cluster, second.cluster]);
        let mut performed = step.performed.into_iter();
        // After a failed assertion, the cache begins anew.
        let Some(PerformedAction { mut before, mut after, .. }) = performed.next() else {
            return result;
        };
        self.recycle(performed.flat_map(|done| [done.after, done.before]));

        // Undo the step, so that both clusters match the ids of their parts again.
        before.network.in_flight.clear();
        restore(&mut after, &before, place..place + 1);
        debug_assert!(after == before, "a step changes one server");

        let cached = &mut self.own().cached;
        cached.push(CachedCluster { cluster: after, ..second });
        cached.push(CachedCluster { cluster: before, ..first });
        result
    }
}

#[cfg(test)]
mod tests {
    use super::ReplacedParts;

    #[test]
    fn part_is_made_again_only_after_its_slot_was_reused() {
        let mut replaced = ReplacedParts::new(1);
        let mut part = "part 1".to_owned();
        let mut number = 1;
        let mut made = Vec::new();
        // The cache holds two parts besides the current one, so 7 displaces 1.
        for new in [1, 2, 5, 2, 5, 7, 5, 2, 1] {
            replaced.replace(&mut part, &mut number, new, || {
                made.push(new);
                format!("part {new}")
            });
            assert_eq!((part.as_str(), number), (format!("part {new}").as_str(), new));
        }
        assert_eq!(made, [2, 5, 7, 1]);
    }
}
