//! Decides whether a server has moved, and stores the history that follows from it.
//!
//! **The promise: a server dials no address that a move would replace, until it knows that it has
//! not moved.** It has moved unless its own address in the log leads to it. In a container, that
//! name often fails at first, or still leads to the previous container.
//!
//! | evidence | the history that is stored | the search |
//! |---|---|---|
//! | The lookup fails. | none | continues |
//! | The lookup leads elsewhere. | that of a move | continues |
//! | The lookup leads here, or a peer has connected at that address. | that without a move | ends |
//! | The log gets another address for this server. | that of a move | ends |
//!
//! Without a stored history, the next start finds the same changed settings again.

use super::{AddressHistory, Start, is_name, listed_address};
use quorate_core::{Member, ServerId};
use quorate_peers::mesh::addresses::Overrides;
use quorate_peers::mesh::addressing::{Addressing, Whereabouts};
use quorate_runtime::ReplySlot;
use quorate_runtime::sync::{log_safely, thread};
use quorate_wal::{RealFiles, WalError};
use std::io;
use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// How often the search looks for new evidence.
const INTERVAL: Duration = Duration::from_millis(50);

/// The pause before each further lookup.
const LOOKUP_PAUSE: Duration = Duration::from_millis(500);

/// Where the own address in the log leads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Lookup {
    Here,
    Elsewhere,
    Failed,
}

/// The settings of one start, as far as they concern addresses.
pub(crate) struct AddressSettings<'a> {
    pub(crate) id: ServerId,
    pub(crate) peers: &'a [(ServerId, String)],
    pub(crate) join: Option<&'a str>,
    pub(crate) listener: SocketAddr,
    pub(crate) directory: PathBuf,
}

/// The two histories that can follow from one start, and the choice between them.
pub(crate) struct OwnAddress {
    /// The address of this server in the log at its start, if the history depends on where it leads.
    listed: Option<String>,
    lookup: Lookup,
    listener: SocketAddr,
    directory: PathBuf,
    stored: AddressHistory,
    if_here: AddressHistory,
    if_moved: AddressHistory,
}

impl OwnAddress {
    /// Reads the history, and looks up the own address once, if that matters.
    pub(crate) fn new(
        settings: AddressSettings<'_>,
        memberships: &[&[Member]],
    ) -> Result<OwnAddress, WalError> {
        let AddressSettings { id, peers, join, listener, directory } = settings;
        let stored = AddressHistory::read(&RealFiles, &directory)?;
        let if_here = stored.after(&Start { id, peers, join, is_own: &|_| true }, memberships);
        let if_moved = stored.after(&Start { id, peers, join, is_own: &|_| false }, memberships);

        let listed = if if_here == if_moved { None } else { listed_address(id, memberships) };
        let lookup = listed.map_or(Lookup::Elsewhere, |address| look_up(address, listener));
        let listed = listed.map(String::from);
        Ok(OwnAddress { listed, lookup, listener, directory, stored, if_here, if_moved })
    }

    /// Returns the addresses that must not be dialed, as far as is known.
    pub(crate) fn overrides(&self) -> Overrides {
        self.history().overrides.clone()
    }

    fn history(&self) -> &AddressHistory {
        match self.lookup {
            Lookup::Here => &self.if_here,
            Lookup::Elsewhere | Lookup::Failed => &self.if_moved,
        }
    }

    /// Stores the history, unless the lookup has failed.
    pub(crate) fn store(&mut self) -> Result<(), WalError> {
        if self.lookup != Lookup::Failed && *self.history() != self.stored {
            self.history().write(&RealFiles, &self.directory)?;
            self.stored = self.history().clone();
        }
        Ok(())
    }

    /// Continues the search on a thread, if it is not over. That thread ends with the mesh.
    pub(crate) fn keep_searching(mut self, mesh: Addressing) -> io::Result<()> {
        let Some(listed) = self.listed.take() else { return Ok(()) };
        if self.lookup == Lookup::Here {
            return Ok(());
        }
        let span = tracing::Span::current();
        let search = move || span.in_scope(|| self.search(&listed, &mesh));
        thread::Builder::new().name("own-address".into()).spawn(search).map(drop)
    }

    fn search(mut self, listed: &str, mesh: &Addressing) {
        // A lookup can block for long, so it has a thread of its own.
        let result = Arc::new(ReplySlot::default());
        self.begin_lookup(listed, &result);

        loop {
            let lookup = result.wait(INTERVAL);
            let Some(Whereabouts { listed: now_listed, reached_at }) = mesh.whereabouts() else {
                return;
            };

            if now_listed.is_some_and(|address| address != listed) {
                return self.conclude(Lookup::Elsewhere);
            }
            if lookup == Some(Lookup::Here) || reached_at.iter().any(|address| address == listed) {
                self.conclude(Lookup::Here);
                mesh.set_overrides(self.overrides());
                return tracing::info!("{listed} leads to this server, so it has not moved");
            }

            if lookup == Some(Lookup::Elsewhere) && self.lookup == Lookup::Failed {
                self.conclude(Lookup::Elsewhere);
            }
            if lookup.is_some() {
                self.begin_lookup(listed, &result);
            }
        }
    }

    fn begin_lookup(&self, address: &str, result: &Arc<ReplySlot<Lookup>>) {
        if !is_name(address) {
            return;
        }
        let address = address.to_owned();
        let listener = self.listener;
        let slot = Arc::clone(result);
        let run = move || {
            thread::sleep(LOOKUP_PAUSE);
            slot.put(look_up(&address, listener));
        };
        if thread::Builder::new().name("lookup".into()).spawn(run).is_err() {
            thread::sleep(LOOKUP_PAUSE);
            result.put(Lookup::Failed);
        }
    }

    fn conclude(&mut self, lookup: Lookup) {
        self.lookup = lookup;
        if let Err(error) = self.store() {
            log_safely(|| tracing::warn!("{error}"));
        }
    }
}

/// Finds out whether `host:port` leads to a listener of this machine, without NAT.
pub(super) fn look_up(address: &str, listener: SocketAddr) -> Lookup {
    // Connecting a UDP socket sends nothing. It picks the source address, which equals a local target.
    let is_local = |target: SocketAddr| {
        let socket = UdpSocket::bind(if target.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" });
        let source = socket.and_then(|socket| socket.connect(target).and(socket.local_addr()));
        source.is_ok_and(|source| source.ip() == target.ip())
    };
    let is_reached = |target: SocketAddr| match listener.ip().is_unspecified() {
        true => target.port() == listener.port() && is_local(target),
        false => target == listener,
    };

    let Ok(mut targets) = address.to_socket_addrs() else { return Lookup::Failed };
    if targets.any(is_reached) { Lookup::Here } else { Lookup::Elsewhere }
}
