//! The network of one server, which hands its packets to the model.

use crate::journal::WirePacket;
use quorate_core::ServerId;
use quorate_peers::certificates::Certificates;
use quorate_peers::handshake::Identity;
use quorate_peers::mesh::network::{Network, PeerStatus};
use quorate_runtime::{ClusterStatus, SnapshotSource};
use std::sync::{Arc, Mutex, MutexGuard};

/// A network without sockets. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct FakeNetwork(Arc<Mutex<Connections>>);

/// The state of a [`FakeNetwork`].
#[derive(Default, Hash)]
pub(crate) struct Connections {
    pub(crate) sent: Vec<WirePacket>,
    pub(crate) disconnected: Option<ServerId>,
    /// One bit for each packet that the next call of `send` drops, by its position.
    pub(crate) drops: u8,
}

impl FakeNetwork {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Connections> {
        self.0.lock().expect("a panic ends the search")
    }
}

impl Network<WirePacket> for FakeNetwork {
    fn send(&self, packets: &mut Vec<WirePacket>) -> Vec<usize> {
        let mut connections = self.lock();
        let drops = std::mem::take(&mut connections.drops);
        let mut dropped = Vec::new();
        for (position, packet) in packets.drain(..).enumerate() {
            if drops & (1 << position) == 0 {
                connections.sent.push(packet);
            } else {
                dropped.push(position);
            }
        }
        dropped
    }

    fn is_connected(&self, peer: ServerId) -> bool {
        self.lock().disconnected != Some(peer)
    }

    fn follow(&self, _: &Arc<ClusterStatus>, _: &quorate_runtime::RetiredIds) {}

    fn me(&self) -> &Identity {
        unreachable!("forwarding makes no handshakes")
    }

    fn certificates(&self) -> &Certificates {
        unreachable!("forwarding makes no handshakes")
    }

    fn snapshots(&self) -> Arc<dyn SnapshotSource> {
        unreachable!("forwarding fetches no snapshots")
    }

    fn status(&self) -> Vec<PeerStatus> {
        Vec::new()
    }
}
