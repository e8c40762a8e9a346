//! Serves a server's latest state to `quorate backup`.

use crate::state_machine::{Machine, SharedStore};
use quorate_kv::Query;
use quorate_peers::forwarding::PacketOf;
use quorate_peers::mesh::network::Connect;
use quorate_replica::last_session_of_backup;
use quorate_runtime::sync::OnceLock;
use quorate_runtime::{Client, Frozen};
use std::io::{self, ErrorKind, Write};
use std::sync::Arc;

/// The store of a server, and the handle for requests to it.
pub(crate) struct LatestState {
    store: SharedStore,
    /// Set once the server has started.
    client: OnceLock<Client<Machine>>,
}

impl LatestState {
    pub(crate) fn new(store: SharedStore) -> Arc<LatestState> {
        Arc::new(LatestState { store, client: OnceLock::new() })
    }

    pub(crate) fn set_client(&self, client: Client<Machine>) {
        // Later calls have no effect.
        let _ = self.client.set(client);
    }

    /// Writes all keys and values, as in a snapshot. They include every write that was acknowledged
    /// before the call. There are no sessions, because a new cluster will read the data.
    fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let client = self.client.get().ok_or(ErrorKind::NotConnected)?;
        // Only a leader with the latest state answers a read.
        client.read(Query::Size).map_err(io::Error::other)?;
        write_backup(&self.store, out)
    }

    /// Returns the same network, which also serves the latest state.
    pub(crate) fn share(
        self: &Arc<Self>,
        connect: Connect<PacketOf<Machine>>,
    ) -> Connect<PacketOf<Machine>> {
        let state = Arc::clone(self);
        Box::new(move |mut handlers| {
            handlers.state = Some(Arc::new(move |out: &mut dyn Write| state.write(out)));
            connect(handlers)
        })
    }
}

/// Writes the current content of a store for a new cluster.
///
/// # Errors
/// The output fails, or the store is poisoned.
pub(crate) fn write_backup(store: &SharedStore, out: &mut dyn Write) -> io::Result<()> {
    let copy = store.lock_intact()?.clone().for_new_cluster();
    let mut frozen: Frozen = Box::new(move |out| copy.write(out));
    Machine::write_without_sessions(last_session_of_backup(), &mut frozen, out)
}
