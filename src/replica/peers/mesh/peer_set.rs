//! The state that the event loop of a server shares with the sending threads.

use crate::clocks::Clocks;
use crate::mesh::addresses::Overrides;
use crate::mesh::duplicates::Duplicates;
use crate::mesh::exits::Exits;
use crate::mesh::peer::{Config, Peer, count};
use crate::mesh::slow_links::reverse_channel::ReverseChannels;
use quorate_core::ServerId;
use quorate_runtime::sync::{Guard, Mutex, RwLock};
use quorate_runtime::{ClusterStatus, RetiredIds};
use std::mem;
use std::sync::Arc;

/// The peers of a server, shared by its event loop and the sending threads.
pub struct Peers<S> {
    pub(crate) config: Config,
    /// See [`Announcement::is_advertised`](crate::mesh::addresses::Announcement::is_advertised).
    pub(crate) is_advertised: bool,
    pub(crate) reverse: ReverseChannels,
    /// The list is replaced as a whole.
    all: RwLock<Arc<[Arc<Peer<S>>]>>,
    listing: Mutex<Listing>,
    clocks: Mutex<Clocks>,
    duplicates: Mutex<Duplicates>,
    exits: Mutex<Exits>,
}

/// The addresses in the log, and those of them that must not be dialed.
#[derive(Default)]
struct Listing {
    cluster: Option<Arc<ClusterStatus>>,
    retired: RetiredIds,
    overrides: Arc<Overrides>,
    /// Whether the event loop has not seen the last change.
    is_new: bool,
}

impl<S> Peers<S> {
    pub(crate) fn new(config: Config, is_advertised: bool) -> Peers<S> {
        Peers {
            is_advertised,
            reverse: ReverseChannels::default(),
            all: RwLock::new(Arc::default()),
            listing: Mutex::default(),
            clocks: Mutex::new(Clocks::new(config.me.id())),
            duplicates: Mutex::default(),
            exits: Mutex::default(),
            config,
        }
    }

    /// No code panics or takes another lock while it holds this one.
    pub(crate) fn duplicates(&self) -> Guard<'_, Duplicates> {
        self.duplicates.lock()
    }

    /// The same holds for this lock.
    pub(crate) fn exits(&self) -> Guard<'_, Exits> {
        self.exits.lock()
    }

    /// Returns whether a peer has refused this process as a duplicate, and no other one admits it.
    pub(crate) fn is_duplicate(&self) -> bool {
        let is_refused = self.duplicates().is_refused();
        is_refused && !self.all().iter().any(|peer| peer.is_connected())
    }

    pub(crate) fn overrides(&self) -> Arc<Overrides> {
        Arc::clone(&self.listing.lock().overrides)
    }

    /// Replaces the overrides. The event loop acts in its next turn.
    pub(crate) fn set_overrides(&self, overrides: Overrides) {
        let mut listing = self.listing.lock();
        listing.overrides = Arc::new(overrides);
        listing.is_new = listing.cluster.is_some();
    }

    /// Sets the members of the cluster. The event loop acts in its next turn.
    pub(crate) fn follow(&self, cluster: &Arc<ClusterStatus>, retired: &RetiredIds) {
        self.clocks().follow(cluster.membership.configuration);
        let mut listing = self.listing.lock();
        listing.cluster = Some(Arc::clone(cluster));
        listing.retired = retired.clone();
        listing.is_new = true;
    }

    /// Returns the members of the cluster, once the protocol core knows them.
    pub(crate) fn cluster(&self) -> Option<Arc<ClusterStatus>> {
        self.listing.lock().cluster.clone()
    }

    /// Returns the addresses at which the connected peers have reached this server.
    pub(crate) fn reached_at(&self) -> Vec<String> {
        let all = self.all();
        let connected = all.iter().filter(|peer| peer.is_connected());
        connected.filter_map(|peer| peer.addresses().dials.clone()).collect()
    }

    pub(crate) fn clocks(&self) -> Guard<'_, Clocks> {
        self.clocks.lock()
    }

    /// Returns the current peers. No code panics while it holds the lock.
    pub(crate) fn all(&self) -> Arc<[Arc<Peer<S>>]> {
        Arc::clone(&self.all.read())
    }

    pub(crate) fn set_all(&self, all: Arc<[Arc<Peer<S>>]>) {
        *self.all.write() = all;
    }

    /// Returns the members of the cluster and the retired ids, if they or the overrides have
    /// changed since the last call.
    pub(crate) fn take_new_cluster(&self) -> Option<(Arc<ClusterStatus>, RetiredIds)> {
        let mut listing = self.listing.lock();
        if !mem::take(&mut listing.is_new) {
            return None;
        }
        Some((listing.cluster.clone()?, listing.retired.clone()))
    }

    pub(crate) fn has_new_cluster(&self) -> bool {
        self.listing.lock().is_new
    }

    pub(crate) fn get(&self, id: ServerId) -> Option<Arc<Peer<S>>> {
        self.all().iter().find(|peer| peer.id == id).cloned()
    }

    /// Returns the addresses at which a peer may be, first the one at which it has last answered.
    pub(crate) fn addresses(&self, id: ServerId) -> Vec<String> {
        let Some(peer) = self.get(id) else { return Vec::new() };
        let book = peer.addresses();
        let answered = book.answered.as_ref().map(|answer| &answer.address);
        let mut others = book.candidates();
        others.retain(|address| Some(address) != answered);
        answered.cloned().into_iter().chain(others).collect()
    }

    /// Counts packets that have arrived from a peer, and notes whether a long one follows.
    pub(crate) fn count_received(&self, id: ServerId, packets: usize, is_receiving: bool) {
        if let Some(peer) = self.get(id) {
            count(&peer.counters.received, packets);
            peer.counters.is_receiving.set(is_receiving);
        }
    }
}
