//! The dialers of an event loop: one for each server to which this one connects.
//!
//! The membership changes while the cluster runs, and so do addresses. A dialer keeps its
//! connection then. A new address only joins those that it tries when it has none.
//!
//! A *guest* has connected to this server, but is not in its configuration. It may lead the cluster
//! with a newer one, or may have just removed itself, so it needs answers. This server dials it as
//! long as it is connected. A server whose address a peer relays is a guest too, for the time that
//! it needs to connect.

use crate::mesh::event_loop::dialer::Dialer;
use crate::mesh::peer::Peer;
use crate::mesh::peer_set::Peers;
use crate::mesh::turn::NewPeer;
use quorate_core::ServerId;
use quorate_runtime::ClusterStatus;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

/// The dialers, by slot. Slots are even numbers, and none is used twice: a late result from the
/// operating system must not reach the dialer of another peer.
pub(crate) struct Dialers<S> {
    all: BTreeMap<usize, DialerEntry<S>>,
    next_slot: usize,
}

struct DialerEntry<S> {
    peer: Arc<Peer<S>>,
    dialer: Dialer,
    /// For a guest, the time from which it must be connected to this server.
    guest_from: Option<Instant>,
}

impl<S> Dialers<S> {
    /// Creates a dialer for each peer in the settings.
    pub(crate) fn new(peers: &Peers<S>, now: Instant) -> Dialers<S> {
        let mut dialers = Dialers { all: BTreeMap::new(), next_slot: 0 };
        for (id, _) in &peers.config.peers {
            dialers.entry(*id, None, peers, now);
        }
        dialers
    }

    pub(crate) fn get_mut(&mut self, slot: usize) -> Option<(&mut Dialer, &Peer<S>)> {
        self.all.get_mut(&slot).map(|entry| (&mut entry.dialer, &*entry.peer))
    }

    /// Returns the first used slot from this one on.
    pub(crate) fn slot_from(&self, slot: usize) -> Option<usize> {
        self.all.range(slot..).next().map(|(slot, _)| *slot)
    }

    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.all.values().filter_map(|entry| entry.dialer.deadline()).min()
    }

    pub(crate) fn redial_all(&mut self, now: Instant) {
        self.all.values_mut().for_each(|entry| entry.dialer.redial(now));
    }

    /// Dials a peer that has connected to this server, and so must be up.
    pub(crate) fn on_connection(&mut self, new: NewPeer, peers: &Peers<S>, now: Instant) {
        let announced = Some(new.announced).filter(|address| !address.is_empty());
        if announced.is_none() && self.slot_of(new.id).is_none() {
            return;
        }
        let entry = self.entry(new.id, Some(now), peers, now);
        entry.peer.addresses().note_connection(announced, new.dialed);
        entry.dialer.redial(now);
    }

    /// Adds the address of a member that a third server has relayed.
    pub(crate) fn on_relayed(
        &mut self,
        id: ServerId,
        address: String,
        peers: &Peers<S>,
        now: Instant,
    ) {
        // Each of the two servers connects once.
        let timings = &peers.config.timings;
        let guest_from = now + 2 * (timings.connect + timings.handshake);
        let entry = self.entry(id, Some(guest_from), peers, now);
        let mut book = entry.peer.addresses();
        let is_replaced = book.configured.is_some() && peers.overrides().replaces(id, &address);
        if !is_replaced && !book.candidates().contains(&address) {
            book.relayed = Some(address);
            entry.dialer.redial(now);
        }
    }

    /// Adds dialers for new members of the cluster, and updates the addresses from the log. Servers
    /// that are not members become guests.
    pub(crate) fn follow(
        &mut self,
        cluster: &ClusterStatus,
        me: ServerId,
        peers: &Peers<S>,
        now: Instant,
    ) {
        let members = cluster.membership.configuration.members();
        for entry in self.all.values_mut() {
            let guest_from = entry.guest_from.unwrap_or(now);
            entry.guest_from = (!members.contains(entry.peer.id)).then_some(guest_from);
        }
        for id in members.iter().filter(|id| *id != me) {
            let listed = cluster.membership.member(id).map(|member| &member.addresses.peers);
            if listed.is_none_or(String::is_empty) && self.slot_of(id).is_none() {
                continue;
            }
            let overrides = peers.overrides();
            let listed =
                listed.filter(|at| !overrides.replaces(id, at)).or(overrides.seed.as_ref());
            let entry = self.entry(id, None, peers, now);
            let mut book = entry.peer.addresses();
            if book.listed.as_ref() != listed {
                book.listed = listed.cloned();
                entry.dialer.redial(now);
            }
        }
    }

    /// Returns the slots of guests that are refused, or have not connected in time.
    pub(crate) fn lost_guests(
        &self,
        is_connected: impl Fn(ServerId) -> bool,
        is_refused: impl Fn(ServerId) -> bool,
        now: Instant,
    ) -> Vec<usize> {
        let is_lost = |entry: &DialerEntry<S>| {
            let Some(from) = entry.guest_from else { return false };
            is_refused(entry.peer.id) || (from <= now && !is_connected(entry.peer.id))
        };
        self.all.iter().filter(|(_, entry)| is_lost(entry)).map(|(slot, _)| *slot).collect()
    }

    pub(crate) fn remove(&mut self, slot: usize, peers: &Peers<S>) {
        self.all.remove(&slot);
        self.publish(peers);
    }

    /// Returns a slot for a dialer or a probe.
    pub(crate) fn new_slot(&mut self) -> usize {
        self.next_slot += 2;
        self.next_slot - 2
    }

    pub(crate) fn slot_of(&self, id: ServerId) -> Option<usize> {
        self.all.iter().find(|(_, entry)| entry.peer.id == id).map(|(slot, _)| *slot)
    }

    /// Returns the dialer of a server. If there is none, adds one with `guest_from`.
    fn entry(
        &mut self,
        id: ServerId,
        guest_from: Option<Instant>,
        peers: &Peers<S>,
        now: Instant,
    ) -> &mut DialerEntry<S> {
        let slot = self.slot_of(id).unwrap_or_else(|| {
            let (slot, config) = (self.new_slot(), &peers.config);
            let dialer = Dialer::new(slot, id, config.me.incarnation, &config.timings, now);
            let peer = Arc::new(Peer::new(id));
            let configured = config.peers.iter().find(|(known, _)| *known == id);
            peer.addresses().configured = configured.map(|(_, address)| address.clone());
            self.all.insert(slot, DialerEntry { peer, dialer, guest_from });
            self.publish(peers);
            slot
        });
        self.all.get_mut(&slot).unwrap_or_else(|| unreachable!("the slot was found or added"))
    }

    /// Publishes the peers to the threads that send packets.
    fn publish(&self, peers: &Peers<S>) {
        peers.set_all(self.all.values().map(|entry| Arc::clone(&entry.peer)).collect());
    }
}
