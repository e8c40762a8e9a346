//! The sending half of the network, which any thread can call.

use crate::addresses::{Announcement, Overrides};
use crate::certificates::Certificates;
use crate::clocks::{ClockBounds, ClockReading, Clocks};
use crate::duplicates::Duplicates;
use crate::handshake::Identity;
use crate::message::PeerMessage;
use crate::network::{Event, Handlers, Network, PeerStatus};
use crate::output::SendLimits;
use crate::peer::{Config, Peer, count};
use crate::reverse_channel::ReverseChannels;
use crate::socket::Stream;
use quorate_core::ServerId;
use quorate_runtime::sync::{Guard, Mutex, OnceLock, RwLock};
use quorate_runtime::{ClusterStatus, SnapshotSource};
use std::sync::Arc;
use std::time::Instant;

/// The peers of a server, shared by its event loop and the sending threads.
pub struct Peers<S> {
    pub(crate) config: Config,
    /// See [`Announcement::is_advertised`].
    pub(crate) is_advertised: bool,
    pub(crate) reverse: ReverseChannels,
    /// The list is replaced as a whole.
    all: RwLock<Arc<[Arc<Peer<S>>]>>,
    /// The members of the cluster, if the event loop has not seen them.
    new_cluster: Mutex<Option<Arc<ClusterStatus>>>,
    clocks: Mutex<Clocks>,
    duplicates: Mutex<Duplicates>,
    pub(crate) overrides: OnceLock<Overrides>,
}

impl<S> Peers<S> {
    pub(crate) fn new(config: Config, is_advertised: bool) -> Peers<S> {
        let (all, new_cluster) = (RwLock::new(Arc::default()), Mutex::default());
        let (reverse, clocks) =
            (ReverseChannels::default(), Mutex::new(Clocks::new(config.me.id())));
        let (duplicates, overrides) = (Mutex::default(), OnceLock::new());
        Peers { config, is_advertised, reverse, all, new_cluster, clocks, duplicates, overrides }
    }

    /// No code panics or takes another lock while it holds this one.
    pub(crate) fn duplicates(&self) -> Guard<'_, Duplicates> {
        self.duplicates.lock()
    }

    /// Returns whether a peer has refused this process as a duplicate, and no other one admits it.
    pub(crate) fn is_duplicate(&self) -> bool {
        let is_refused = self.duplicates().is_refused();
        is_refused && !self.all().iter().any(|peer| peer.is_connected())
    }

    pub(crate) fn overrides(&self) -> &Overrides {
        self.overrides.get_or_init(Overrides::default)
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

    /// Returns the members of the cluster if they have changed since the last call.
    pub(crate) fn take_new_cluster(&self) -> Option<Arc<ClusterStatus>> {
        self.new_cluster.lock().take()
    }

    pub(crate) fn has_new_cluster(&self) -> bool {
        self.new_cluster.lock().is_some()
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

/// The network of a server.
pub struct Sender<P, S> {
    /// The peers of its event loop.
    pub peers: Arc<Peers<S>>,
    /// The functions that take packets and events.
    pub handlers: Arc<Handlers<P>>,
    /// The snapshots of these peers.
    pub snapshots: Arc<dyn SnapshotSource>,
}

impl<P: PeerMessage, S: Stream> Network<P> for Sender<P, S> {
    /// Packets to one peer stay in order while its connection lasts, unless they may
    /// [overtake](PeerMessage::overtaking) a backlog.
    fn send(&self, packets: &mut Vec<P>) -> usize {
        let config = &self.peers.config;
        let limits = SendLimits { max_frame: config.max_frame, max_unsent: config.max_unsent };
        let mut dropped = 0;
        for peer in self.peers.all().iter() {
            let mut for_peer = packets.extract_if(.., |packet| packet.receiver() == peer.id);
            let Some(first) = for_peer.next() else { continue };
            let mut output = peer.output();
            let has_backlog = output.has_backlog();
            let keeps_its_place = |packet: &P| {
                let overtakes = has_backlog && self.peers.reverse.offer(packet);
                if overtakes {
                    peer.count_write(1);
                }
                !overtakes
            };
            let all = [first].into_iter().chain(for_peer);
            let sent = output.send(all.filter(keeps_its_place), limits);
            drop(output);
            if sent.written > 0 {
                peer.count_write(sent.written);
            }
            let lost = sent.dropped + sent.unsendable.len();
            count(&peer.counters.dropped, lost);
            dropped += lost;
            for why in sent.unsendable {
                let event = Event::Unsendable { peer: peer.id, why: why.to_string() };
                (self.handlers.on_event)(event);
            }
        }
        // The remaining packets are for servers that are not peers.
        dropped += packets.len();
        packets.clear();
        dropped
    }

    fn is_connected(&self, peer: ServerId) -> bool {
        self.peers.get(peer).is_some_and(|known| known.is_connected())
    }

    fn me(&self) -> &Identity {
        &self.peers.config.me
    }

    fn certificates(&self) -> &Certificates {
        &self.peers.config.certificates
    }

    /// The event loop acts in its next turn.
    fn follow(&self, cluster: &Arc<ClusterStatus>) {
        self.peers.clocks().follow(cluster.membership.configuration);
        let mut new_cluster = self.peers.new_cluster.lock();
        *new_cluster = Some(Arc::clone(cluster));
    }

    fn clock_bounds(&self, now: ClockReading) -> ClockBounds {
        self.peers.clocks().bounds(now)
    }

    fn cluster_time(&self, now: Instant, unix_time: u64, reached: u64) -> u64 {
        self.peers.clocks().announced.time(self.me().id(), unix_time, reached, now)
    }

    fn snapshots(&self) -> Arc<dyn SnapshotSource> {
        Arc::clone(&self.snapshots)
    }

    fn status(&self) -> Vec<PeerStatus> {
        self.peers.all().iter().map(|peer| peer.status()).collect()
    }

    fn announcements(&self) -> Vec<Announcement> {
        let (me, all) = (self.me(), self.peers.all());
        let connected = all.iter().filter(|peer| peer.is_connected());
        let own = Announcement {
            server: me.id(),
            addresses: me.member.addresses.clone(),
            is_advertised: self.peers.is_advertised,
            reached_at: connected.filter_map(|peer| peer.addresses().dials.clone()).collect(),
            configured: None,
            is_reached_as_configured: false,
            incarnation: me.incarnation,
        };
        all.iter().filter_map(|peer| peer.announcement()).chain([own]).collect()
    }

    fn clock_offsets(&self, now: Instant, unix_time: u64) -> Vec<(ServerId, i64)> {
        self.peers.clocks().announced.offsets(unix_time, now)
    }

    fn duplicates(&self, now: Instant) -> Vec<String> {
        self.peers.duplicates().problems(self.me().id(), now)
    }

    fn is_duplicate(&self) -> bool {
        self.peers.is_duplicate()
    }

    fn overrides(&self) -> Overrides {
        self.peers.overrides().clone()
    }

    fn is_receiving(&self, peer: ServerId) -> bool {
        let known = self.peers.get(peer);
        known.is_some_and(|known| known.counters.is_receiving.get())
    }
}
