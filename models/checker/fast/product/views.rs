//! Sorts the states of servers by their views, and numbers those with the same view.
//!
//! The numbers within a view are small, so a set of members is a short set of bits.

use crate::fast::ids::ServerPartId;
use crate::fast::part_tables::PartTables;
use crate::hashing::hash128;
use quorate_cluster::{Disk, Server};
use rustc_hash::FxHashMap;

/// The id of a view: the name of a server, its first configuration, and its disk without pending writes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct ViewId(u32);

/// The position of a state of a server.
#[derive(Clone, Copy, Debug)]
pub(super) struct Member {
    pub(super) view: ViewId,
    /// Its number among the states with this view.
    pub(super) number: usize,
}

/// All views that a search has met.
pub(super) struct Views<'a> {
    parts: &'a PartTables,
    ids: FxHashMap<u128, ViewId>,
    /// By view, the states that have it.
    servers: Vec<Vec<ServerPartId>>,
    /// By the id of a state, its position.
    members: Vec<Member>,
}

impl<'a> Views<'a> {
    pub(super) fn new(parts: &'a PartTables) -> Views<'a> {
        Views { parts, ids: FxHashMap::default(), servers: Vec::new(), members: Vec::new() }
    }

    /// Returns the position of a state.
    #[inline(always)]
    pub(super) fn locate(&mut self, server: ServerPartId) -> Member {
        while self.members.len() <= server.0 as usize {
            self.add_next();
        }
        self.members[server.0 as usize]
    }

    /// Adds the state with the least id that has no position yet.
    #[cold]
    fn add_next(&mut self) {
        let id = ServerPartId(self.members.len() as u32);
        let Server { state, disk } = &self.parts.server(id).server;

        // Without the first configuration, renamed clusters with different initial voters would meet.
        let content = (state.id, state.first_configuration, disk.term, disk.voted_for, &disk.log);
        let view = *self.ids.entry(hash128(&content)).or_insert_with(|| {
            self.servers.push(Vec::new());
            ViewId(self.servers.len() as u32 - 1)
        });

        let servers = &mut self.servers[view.0 as usize];
        self.members.push(Member { view, number: servers.len() });
        servers.push(id);
    }

    /// Returns the state with this number in a view.
    pub(super) fn server(&self, view: ViewId, number: usize) -> ServerPartId {
        self.servers[view.0 as usize][number]
    }

    /// Returns some state with this view.
    pub(super) fn first(&self, view: ViewId) -> ServerPartId {
        self.server(view, 0)
    }

    /// Returns the disk of a view. Its pending writes have no meaning.
    pub(super) fn disk(&self, view: ViewId) -> &'a Disk {
        &self.parts.server(self.first(view)).server.disk
    }

    pub(super) const fn parts(&self) -> &'a PartTables {
        self.parts
    }
}
