//! Checks the senders of messages, raises the cluster version, and follows membership changes.

use super::Driver;
use crate::interface::clock::Clock;
use crate::interface::cluster_status::ClusterStatus;
use crate::interface::machine::StateMachine;
use crate::interface::transport::{Delivery, Transport};
use crate::membership::replaced_disks::is_from_replaced_disk;
use quorate_core::Membership;
use std::sync::Arc;

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Returns the membership in force.
    pub(super) fn membership(&self) -> &Membership {
        self.members.membership(&self.state)
    }

    /// Returns whether the core may get a message from this sender, and notes its version.
    pub(super) fn admit(&mut self, delivery: &Delivery<M::Command>) -> bool {
        if is_from_replaced_disk(self.membership(), delivery) {
            return false;
        }
        self.version.note_announced(&self.state, delivery.message.from, delivery.origin.version);
        true
    }

    /// Steps the core with a higher cluster version, if this server leads and may use one.
    pub(super) fn step_version(&mut self) {
        let needed = self.needed_version();
        if let Some(input) = self.version.raise_version(&self.state, self.membership(), needed) {
            self.step(input);
        }
    }

    /// Returns whether this server leads a cluster whose version is too old for its commands.
    pub(super) fn lacks_version(&self) -> bool {
        let version = self.membership().version;
        self.state.role.is_leader() && (1..self.needed_version()).contains(&version)
    }

    fn needed_version(&self) -> u16 {
        self.proposals.as_ref().map_or(0, |proposals| proposals.proposer.needed_version())
    }

    /// Begins and ends the grace periods of removed servers. If the members have changed, tells the
    /// transport, and returns them.
    pub(super) fn update_members(&mut self) -> Option<Arc<ClusterStatus>> {
        if self.transport.refuses_removed_servers() {
            let grace_period = self.timing.request_timeout;
            self.members.leaving.update(&self.state, grace_period, || self.timers.now());
        } else {
            self.members.leaving.follow_core(&self.state);
        }

        let cluster = self.members.new_status(&self.state)?;
        self.transport.cluster_changed_with(&cluster, &self.members.retired);
        Some(cluster)
    }
}
