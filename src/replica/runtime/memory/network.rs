//! An in-memory network.

use crate::interface::snapshot_store::{Part, SnapshotData, SnapshotSource, SnapshotStore};
use crate::interface::transport::{Delivery, MessageSink, Origin, Transport};
use crate::interface::versions::NEWEST_VERSION;
use crate::sync::Mutex;
use quorate_core::{Envelope, LogId, ServerId, ServerSet, Snapshot};
use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::Arc;

/// An in-memory network that delivers messages at once. Clones are the same network. The log of
/// each server has the same number as the server.
#[derive(Debug)]
pub struct Network<C> {
    inner: Arc<Mutex<Inner<C>>>,
}

struct Inner<C> {
    sinks: BTreeMap<ServerId, MessageSink<C>>,
    snapshots: BTreeMap<ServerId, Arc<dyn SnapshotStore>>,
    /// Servers that neither send nor receive.
    isolated: ServerSet,
    /// The number of bytes after which a snapshot transfer is interrupted.
    transfer_limit: u64,
}

impl<C> fmt::Debug for Inner<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let servers = self.sinks.keys();
        let isolated = self.isolated;
        f.debug_struct("Inner").field("servers", &servers).field("isolated", &isolated).finish()
    }
}

impl<C> Clone for Network<C> {
    fn clone(&self) -> Network<C> {
        Network { inner: Arc::clone(&self.inner) }
    }
}

impl<C> Default for Network<C> {
    fn default() -> Network<C> {
        Network::new()
    }
}

impl<C> Network<C> {
    /// Creates a network without servers.
    pub fn new() -> Network<C> {
        let inner = Inner {
            sinks: BTreeMap::new(),
            snapshots: BTreeMap::new(),
            isolated: ServerSet::EMPTY,
            transfer_limit: u64::MAX,
        };
        Network { inner: Arc::new(Mutex::new(inner)) }
    }

    /// Creates the transport of a server on this network.
    pub fn transport(&self, server: ServerId) -> MemoryTransport<C> {
        MemoryTransport {
            server,
            network: self.clone(),
            packet: Vec::new(),
            version: NEWEST_VERSION,
        }
    }

    /// Isolates exactly these servers: the network drops all messages from and to them.
    pub fn isolate(&self, servers: ServerSet) {
        self.inner.lock().isolated = servers;
    }

    /// Interrupts every snapshot transfer that exceeds this number of bytes.
    pub fn limit_transfers(&self, bytes: u64) {
        self.inner.lock().transfer_limit = bytes;
    }

    /// Returns the receiver's sink, unless the network drops the message.
    fn route(&self, from: ServerId, to: ServerId) -> Option<MessageSink<C>> {
        let inner = self.inner.lock();
        let is_cut = inner.isolated.contains(from) || inner.isolated.contains(to);
        if is_cut { None } else { inner.sinks.get(&to).cloned() }
    }
}

impl<C: Send + 'static> SnapshotSource for Network<C> {
    fn fetch(&self, from: ServerId, snapshot: &Snapshot, known: Part) -> io::Result<SnapshotData> {
        let (store, limit) = {
            let inner = self.inner.lock();
            (inner.snapshots.get(&from).cloned(), inner.transfer_limit)
        };
        let data = store.ok_or(io::ErrorKind::NotConnected)?.open(snapshot.last, known)?;
        let is_whole = data.length.is_some_and(|length| length - data.offset <= limit);
        Ok(if is_whole { data } else { data.cut_off(limit) })
    }
}

/// The transport of one server on a [`Network`].
#[derive(Debug)]
pub struct MemoryTransport<C> {
    server: ServerId,
    network: Network<C>,
    /// Messages for one receiver.
    packet: Vec<Delivery<C>>,
    version: u16,
}

impl<C> MemoryTransport<C> {
    /// Announces this version to the other servers.
    #[must_use]
    pub fn with_version(self, version: u16) -> MemoryTransport<C> {
        MemoryTransport { version, ..self }
    }
}

impl<C: Send + 'static> Transport for MemoryTransport<C> {
    type Command = C;

    fn share_snapshots(
        &mut self,
        store: &Arc<dyn SnapshotStore>,
    ) -> Option<Arc<dyn SnapshotSource>> {
        self.network.inner.lock().snapshots.insert(self.server, Arc::clone(store));
        Some(Arc::new(self.network.clone()))
    }

    fn start(&mut self, sink: MessageSink<C>) -> io::Result<()> {
        self.network.inner.lock().sinks.insert(self.server, sink);
        Ok(())
    }

    fn send(&mut self, messages: &mut Vec<Envelope<C>>) {
        while let Some(to) = messages.first().map(|message| message.to) {
            let log = LogId(self.server.get().into());
            let origin = Origin { log, version: self.version };
            let for_one = messages.extract_if(.., |message| message.to == to);
            self.packet.extend(for_one.map(|message| Delivery { origin, message }));
            match self.network.route(self.server, to) {
                // A stopped receiver does not answer, like a server that is down.
                Some(sink) => {
                    sink.push(&mut self.packet);
                }
                None => self.packet.clear(),
            }
        }
    }

    fn stop(&mut self) {
        // The sink refers to the server, which owns this transport.
        self.network.inner.lock().sinks.remove(&self.server);
    }
}
