//! The runtime's transport, implemented on the links of a server.

use super::PeerLinks;
use crate::forwarding::packet::{Packet, PacketOf};
use crate::mesh::network::{Connect, Handlers};
use crate::replicated::Replicated;
use crate::rewrite;
use quorate_core::{Envelope, ServerId, Snapshot};
use quorate_runtime::{
    ClusterStatus, MessageSink, Part, RetiredIds, SnapshotData, SnapshotSource, SnapshotStore,
    Transport,
};
use std::io;
use std::sync::{Arc, Weak};

/// The snapshots of the peers, once the network runs.
struct LinkedSnapshots<M: Replicated>(Weak<PeerLinks<M>>);

impl<M: Replicated> SnapshotSource for LinkedSnapshots<M> {
    fn fetch(&self, from: ServerId, snapshot: &Snapshot, known: Part) -> io::Result<SnapshotData> {
        let links = self.0.upgrade();
        // Release the lock before blocking, because other threads need it.
        let source = links.and_then(|links| Some(links.network().as_ref()?.snapshots()));
        source.ok_or(io::ErrorKind::NotConnected)?.fetch(from, snapshot, known)
    }
}

/// The runtime's transport, implemented on a server's [`PeerLinks`].
pub struct PeerTransport<M: Replicated> {
    links: Arc<PeerLinks<M>>,
    /// The snapshots of this server, for its peers.
    snapshots: Option<Arc<dyn SnapshotStore>>,
    /// Taken when the transport starts.
    connect: Option<Connect<PacketOf<M>>>,
    /// Reused between calls.
    packets: Vec<PacketOf<M>>,
}

impl<M: Replicated> PeerTransport<M> {
    pub(super) fn new(links: Arc<PeerLinks<M>>, connect: Connect<PacketOf<M>>) -> Self {
        PeerTransport { links, snapshots: None, connect: Some(connect), packets: Vec::new() }
    }
}

impl<M: Replicated> Transport for PeerTransport<M> {
    type Command = M::Command;

    fn share_snapshots(
        &mut self,
        store: &Arc<dyn SnapshotStore>,
    ) -> Option<Arc<dyn SnapshotSource>> {
        self.snapshots = Some(Arc::clone(store));
        Some(Arc::new(LinkedSnapshots(Arc::downgrade(&self.links))))
    }

    fn start(&mut self, sink: MessageSink<M::Command>) -> io::Result<()> {
        let Some(connect) = self.connect.take() else {
            return Err(io::Error::other("the transport has been started before"));
        };

        let receiver = Arc::downgrade(&self.links);
        let observer = Arc::downgrade(&self.links);
        let network = connect(Handlers {
            on_packets: Box::new(move |packets| {
                if let Some(links) = receiver.upgrade() {
                    links.accept(packets, &sink);
                }
            }),
            on_event: Box::new(move |event| {
                if let Some(links) = observer.upgrade() {
                    links.on_event(&event);
                }
            }),
            snapshots: self.snapshots.take(),
            state: None,
        })?;
        *self.links.network.write() = Some(network);
        Ok(())
    }

    fn send(&mut self, envelopes: &mut Vec<Envelope<M::Command>>) {
        self.packets.extend(envelopes.drain(..).map(Packet::Protocol));
        // The protocol resends lost messages.
        self.links.send(&mut self.packets);
    }

    fn halves(whole: &Envelope<M::Command>) -> Option<[Envelope<M::Command>; 2]> {
        rewrite::halves(whole).map(Into::into)
    }

    fn without_entries(whole: &Envelope<M::Command>) -> Option<Envelope<M::Command>> {
        rewrite::without_entries(whole)
    }

    fn refuses_removed_servers(&self) -> bool {
        true
    }

    fn cluster_changed(&mut self, cluster: &Arc<ClusterStatus>) {
        self.cluster_changed_with(cluster, &RetiredIds::of_status(cluster));
    }

    fn cluster_changed_with(&mut self, cluster: &Arc<ClusterStatus>, retired: &RetiredIds) {
        if cluster.is_committed {
            self.links.committed_version.set(cluster.membership.version.into());
        }
        self.links.members.set(cluster.membership.configuration.members().len() as u64);
        if let Some(index) = retired.removal_of(self.links.id) {
            self.links.removed_at.lock().get_or_insert(index);
        }
        if let Some(network) = self.links.network().as_ref() {
            network.follow(cluster, retired);
        }
    }

    fn leader_changed(&mut self, leader: Option<ServerId>) {
        self.links.forwarded.follow(leader);
        self.links.calls.end_all();
    }

    fn outcomes_delivered(&mut self) {
        self.links.send_results();
    }

    fn stop(&mut self) {
        self.links.send_results();
        // From now on, clients learn from this server why it has stopped.
        self.leader_changed(Some(self.links.id));
        let network = self.links.network.write().take();
        // The thread of the network takes the lock that was just released.
        drop(network);
    }
}
