//! The sending half of the network, which any thread can call.

use crate::certificates::Certificates;
use crate::clocks::{ClockBounds, ClockReading};
use crate::handshake::Identity;
use crate::mesh::addresses::{Announcement, Overrides};
use crate::mesh::loop_thread::LoopThread;
use crate::mesh::network::{Event, Handlers, Network, PeerStatus, ReportPanic};
use crate::mesh::output::SendLimits;
use crate::mesh::peer::count;
use crate::mesh::peer_set::Peers;
use crate::message::PeerMessage;
use crate::net::socket::Stream;
use quorate_core::ServerId;
use quorate_runtime::{ClusterStatus, RetiredIds, SnapshotSource};
use std::sync::Arc;
use std::time::Instant;

/// The network of a server.
pub struct Sender<P, S> {
    /// The thread of its event loop. A simulation has none, and polls the event loop for work.
    pub thread: Option<LoopThread>,
    /// This server, after the bootstrap.
    pub me: Identity,
    /// The peers of its event loop.
    pub peers: Arc<Peers<S>>,
    /// The functions that take packets and events.
    pub handlers: Arc<Handlers<P>>,
    /// The snapshots of these peers.
    pub snapshots: Arc<dyn SnapshotSource>,
}

impl<P, S> Sender<P, S> {
    fn wake_event_loop(&self) {
        if let Some(thread) = &self.thread {
            thread.wake();
        }
    }
}

impl<P: PeerMessage, S: Stream> Network<P> for Sender<P, S> {
    /// Packets to one peer stay in order while its connection lasts, unless they may
    /// [overtake](PeerMessage::overtaking) a backlog.
    fn send(&self, packets: &mut Vec<P>) -> Vec<usize> {
        let config = &self.peers.config;
        let limits = SendLimits { max_frame: config.max_frame, max_unsent: config.max_unsent };
        let peers = self.peers.all();
        let mut dropped = Vec::new();

        for peer in peers.iter() {
            let is_for_peer = |packet: &P| packet.receiver() == peer.id;
            if !packets.iter().any(is_for_peer) {
                continue;
            }
            let mut output = peer.output();
            let has_backlog = output.has_backlog();
            let keeps_its_place = |packet: &P| {
                let overtakes = has_backlog && self.peers.reverse.offer(packet);
                if overtakes {
                    peer.count_write(1);
                }
                !overtakes
            };
            let for_peer = packets.iter().enumerate().filter(|(_, packet)| is_for_peer(packet));
            let sent = output.send(for_peer.filter(|(_, packet)| keeps_its_place(packet)), limits);
            drop(output);

            if sent.written > 0 {
                peer.count_write(sent.written);
            }
            count(&peer.counters.dropped, sent.dropped.len());
            dropped.extend(sent.dropped);
            for why in sent.unsendable {
                let event = Event::Unsendable { peer: peer.id, why: why.to_string() };
                (self.handlers.on_event)(event);
            }
        }

        for (position, packet) in packets.drain(..).enumerate() {
            if !peers.iter().any(|peer| peer.id == packet.receiver()) {
                dropped.push(position);
            }
        }

        // The event loop owns the connections of the reverse channel.
        if self.peers.reverse.has_frames() {
            self.wake_event_loop();
        }
        dropped
    }

    fn report_panic_to(&self, report: ReportPanic) {
        if let Some(thread) = &self.thread {
            thread.report_panic_to(report);
        }
    }

    fn is_connected(&self, peer: ServerId) -> bool {
        self.peers.get(peer).is_some_and(|known| known.is_connected())
    }

    fn me(&self) -> &Identity {
        &self.me
    }

    fn certificates(&self) -> &Certificates {
        &self.peers.config.certificates
    }

    fn follow(&self, cluster: &Arc<ClusterStatus>, retired: &RetiredIds) {
        self.peers.follow(cluster, retired);
        self.wake_event_loop();
    }

    fn clock_bounds(&self, now: ClockReading) -> ClockBounds {
        self.peers.clocks().bounds(now)
    }

    fn snapshots(&self) -> Arc<dyn SnapshotSource> {
        Arc::clone(&self.snapshots)
    }

    fn status(&self) -> Vec<PeerStatus> {
        self.peers.all().iter().map(|peer| peer.status()).collect()
    }

    fn announcements(&self) -> Vec<Announcement> {
        let (me, all) = (self.me(), self.peers.all());
        let own = Announcement {
            server: me.id(),
            addresses: me.member.addresses.clone(),
            is_advertised: self.peers.is_advertised,
            reached_at: self.peers.reached_at(),
            configured: None,
            is_reached_as_configured: false,
            incarnation: me.incarnation,
            version: me.version,
        };
        all.iter().filter_map(|peer| peer.announcement()).chain([own]).collect()
    }

    fn clock_offsets(&self, now: ClockReading) -> Vec<(ServerId, i64)> {
        self.peers.clocks().offsets(now)
    }

    fn duplicates(&self, now: Instant) -> Vec<String> {
        self.peers.duplicates().problems(self.me().id(), now)
    }

    fn is_duplicate(&self) -> bool {
        self.peers.is_duplicate()
    }

    fn overrides(&self) -> Overrides {
        Overrides::clone(&self.peers.overrides())
    }

    fn configured(&self, peer: ServerId) -> Option<String> {
        let named = self.peers.config.peers.iter().find(|(id, _)| *id == peer);
        named.map(|(_, address)| address.clone())
    }

    fn has_exited(&self, peer: ServerId) -> bool {
        let Some(cluster) = self.peers.cluster() else { return false };
        self.peers.exits().has_exited(peer, &cluster.membership.configuration)
    }

    fn voter_with_other_timeouts(&self) -> Option<ServerId> {
        let cluster = self.peers.cluster()?;
        self.peers.exits().voter_with_other_timeouts(&cluster.membership.configuration)
    }

    fn is_receiving(&self, peer: ServerId) -> bool {
        let known = self.peers.get(peer);
        known.is_some_and(|known| known.counters.is_receiving.get())
    }
}
