//! Answers the questions that checks, faults and the workload have about the cluster as a whole.

use crate::address::{DIRECTORY, machine_of, server_id};
use crate::time::Time;
use crate::world::World;
use crate::world::doubts::{Doubt, MAX_WIDTH};
use crate::world::fault_states::{Cut, RolledBack};
use crate::world::machine::Machine;
use crate::world::process::{KvServer, Log, ServerSettings};
use quorate_core::{Index, ServerId};
use quorate_kv::Store;
use quorate_runtime::{RoleName, Status};
use quorate_server::LogCommand;
use quorate_wal::testing::SimulatedFiles;
use quorate_wal::{Options, Owner, Recovered};
use std::path::Path;

/// The store of a running server, at its last applied index.
pub(crate) struct AppliedStore<'a> {
    pub(crate) id: ServerId,
    pub(crate) index: Index,
    pub(crate) store: Store,
    pub(crate) server: &'a KvServer,
}

impl World {
    /// Returns the machines that have a place in the cluster.
    pub(crate) fn placed(&self) -> impl Iterator<Item = &Machine> {
        self.places.iter().map(|machine| &self.machines[*machine])
    }

    /// Returns the machines of the cluster that are not lost.
    pub(crate) fn present(&self) -> impl Iterator<Item = &Machine> {
        self.placed().filter(|machine| !machine.is_gone)
    }

    /// Returns whether a machine's server is a member in every configuration that may be in force.
    pub(crate) fn is_member(&self, machine: usize) -> bool {
        self.members.include(server_id(machine))
    }

    /// Returns the machine of the last elected server, if that still leads.
    pub(crate) fn leader(&self) -> Option<usize> {
        let last = machine_of(*self.committed.lock().leaders.last_key_value()?.1);
        (self.machines[last].status()?.role == RoleName::Leader).then_some(last)
    }

    /// Returns the status of each server that serves clients.
    pub(crate) fn statuses(&self) -> impl Iterator<Item = Status> {
        self.machines.iter().filter_map(Machine::status)
    }

    /// Returns the store of each such server, in the order of their indices.
    pub(crate) fn stores(&self) -> Vec<AppliedStore<'_>> {
        let mut stores = Vec::new();
        for server in self.machines.iter().filter_map(Machine::server) {
            let Status { id, last_applied, .. } = server.client().status();
            stores.push(AppliedStore { id, index: last_applied, store: server.store(), server });
        }
        stores.sort_by_key(|applied| applied.index);
        stores
    }

    /// Returns the greatest number of keys with a deadline in any store.
    pub(crate) fn expiring_keys(&self) -> usize {
        self.stores().iter().map(|applied| applied.store.expiring()).max().unwrap_or(0)
    }

    /// Returns the promise of a quorum that needs this machine.
    pub(crate) fn promise_of(&self, machine: usize) -> Time {
        self.plan.promise_with(self.machines[machine].around.sync.most)
    }

    /// Returns the number of elections that a server has started since its last fault or its
    /// removal.
    pub(crate) fn new_elections(&self, machine: usize) -> u64 {
        let before = self.disturbances.of(machine).elections_before;
        self.machines[machine].elections_started().saturating_sub(before)
    }

    /// Returns whether all servers work, and nothing has disturbed them for this time.
    pub(crate) fn is_healthy_for(&self, time: Time) -> bool {
        self.now > self.disturbances.last_at() + time
            && self.placed().all(|machine| machine.is_serving && machine.fault.is_none())
            && self.has_only_faults_of_machines()
    }

    /// Returns whether all links are whole and fast, and no change is under way.
    pub(crate) fn has_only_faults_of_machines(&self) -> bool {
        !self.disturbances.has_open_change() && self.slow_links.is_none() && self.cuts.is_empty()
    }

    /// Returns whether a cut blocks the bytes from one host to another.
    pub(crate) fn is_cut(&self, [from, to]: [usize; 2]) -> bool {
        let blocks = |cut: &Cut| cut.ends == [from, to] || cut.is_two_way && cut.ends == [to, from];
        self.cuts.iter().any(blocks)
    }

    /// Returns whether a machine has a cut link to this peer, or to any if there is none.
    pub(crate) fn has_cut(&self, machine: usize, peer: Option<usize>) -> bool {
        let mut own = self.cuts.iter().filter(|cut| cut.ends.contains(&machine));
        own.any(|cut| peer.is_none_or(|peer| peer != machine && cut.ends.contains(&peer)))
    }

    /// Returns the follower that has restarted on an old copy of its disk.
    pub(crate) fn rolled_back(&self) -> Option<RolledBack> {
        self.rollback.as_ref()?.restart
    }

    /// Returns all doubts about the time, ordered by their beginning.
    pub(crate) fn doubts(&self) -> Vec<Doubt> {
        self.clocks.doubts(&self.disturbances)
    }

    /// Returns the latest time from which a deadline may count that was set by `set_at`.
    pub(crate) fn latest_stamp(&self, set_at: Time) -> Time {
        let stamp = |doubt: Doubt| doubt.period.end.min(set_at) + doubt.width.min(MAX_WIDTH);
        self.doubts().into_iter().map(stamp).fold(set_at, Time::max)
    }

    /// Opens a copy of a server's log. Returns nothing if it is refused.
    pub(crate) fn open_log(
        &self,
        number: usize,
        files: SimulatedFiles,
    ) -> Option<Recovered<LogCommand>> {
        let ServerSettings { cluster, segment_bytes, .. } = self.settings(number);
        let owner = Owner { cluster, server: self.machines[number].id };
        let opened = Log::open(files, Path::new(DIRECTORY), &owner, Options { segment_bytes });
        opened.ok().map(|(_, recovered)| recovered)
    }
}
