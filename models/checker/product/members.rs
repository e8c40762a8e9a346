//! The states of single servers, sorted by their views.
//!
//! The states with one view have small consecutive numbers, so a set of members is a short set of bits.

use super::names::{IDENTITY, Id, Ids, Names, Numbering, Renaming, Table, item_of};
use super::reigns::Reigns;
use quorate_cluster::{Log, Permutation, Permute, Server};
use quorate_core::{RequestId, Round, ServerId, Term};
use quorate_specification::properties::Replica;

/// What the members of a server in a group share. It decides the precision, never the soundness.
#[derive(Clone, Hash)]
pub(super) struct View {
    pub(super) id: ServerId,
    pub(super) term: Term,
    pub(super) voted_for: Option<ServerId>,
    pub(super) log: Log,
    /// The round of each waiting read. Without it, a read would meet the replies of another past.
    rounds: Vec<(RequestId, Round)>,
}

impl View {
    pub(super) fn of(Server { state, disk }: &Server) -> View {
        let reads = state.role.leader().into_iter().flat_map(|leader| &leader.reads);
        View {
            id: state.id,
            term: disk.term,
            voted_for: disk.voted_for,
            log: disk.log.clone(),
            rounds: reads.map(|read| (read.request, read.round)).collect(),
        }
    }
}

impl Permute for View {
    fn permute(&self, names: Permutation<'_>) -> View {
        View {
            id: self.id.permute(names),
            term: self.term,
            voted_for: self.voted_for.permute(names),
            log: self.log.permute(names),
            rounds: self.rounds.clone(),
        }
    }
}

/// A state of a server.
#[derive(Clone, Copy)]
pub(super) struct Member {
    pub(super) view: Id,
    /// Its number among the states with this view.
    pub(super) number: Id,
    /// Equal for states with equal [`Replica`]s.
    pub(super) replica: Id,
    /// What it shows of its reign, if it leads.
    pub(super) reign: Id,
    /// The index of its stored version, and the renaming that leads from there to this state.
    stored: Id,
    renaming: u8,
}

/// All states of servers that a search has met, under all names.
pub(super) struct Members {
    ids: Ids,
    all: Vec<Member>,
    /// One version of each state.
    stored: Vec<Server>,
    views: Table<View>,
    /// By view and number, the id of a state.
    by_view: Vec<Vec<Id>>,
    replicas: Numbering,
    pub(super) reigns: Reigns,
}

impl Members {
    pub(super) fn new(names: &Names) -> Members {
        Members {
            ids: Ids::new(names),
            all: Vec::new(),
            stored: Vec::new(),
            views: Table::new(names),
            by_view: Vec::new(),
            replicas: Numbering::default(),
            reigns: Reigns::new(names),
        }
    }

    /// Returns the id of a state.
    pub(super) fn id(&mut self, names: &Names, server: &Server) -> Id {
        let mut own_view = 0;
        let mut own_reign = 0;
        self.ids.of(names, server, |renaming, version| {
            if renaming == IDENTITY {
                own_view = self.views.id(names, &View::of(server));
                own_reign = self.reigns.shown_by(names, &server.state);
                self.stored.push(server.clone());
            }

            let view = self.views.rename(own_view, renaming);
            let with_view = item_of(&mut self.by_view, view);
            with_view.push(self.all.len() as Id);
            self.all.push(Member {
                view,
                number: with_view.len() as Id - 1,
                replica: self.replicas.number(&Replica::of(version)),
                reign: self.reigns.rename(own_reign, renaming),
                stored: self.stored.len() as Id - 1,
                renaming: renaming as u8,
            });
        })
    }

    pub(super) fn get(&self, id: Id) -> Member {
        self.all[id as usize]
    }

    pub(super) fn rename(&self, id: Id, renaming: Renaming) -> Id {
        self.ids.rename(id, renaming)
    }

    /// Returns the stored version of a state, and the renaming that leads from it to that state.
    pub(super) fn stored(&self, id: Id) -> (&Server, Renaming) {
        let Member { stored, renaming, .. } = self.get(id);
        (&self.stored[stored as usize], renaming.into())
    }

    pub(super) fn server(&self, names: &Names, id: Id) -> Server {
        match self.stored(id) {
            (stored, IDENTITY) => stored.clone(),
            (stored, renaming) => names.apply(stored, renaming),
        }
    }

    pub(super) fn view(&self, view: Id) -> &View {
        self.views.get(view)
    }

    pub(super) fn rename_view(&self, view: Id, renaming: Renaming) -> Id {
        self.views.rename(view, renaming)
    }

    /// Returns the ids of the states with a view, by their numbers.
    pub(super) fn with_view(&self, view: Id) -> &[Id] {
        &self.by_view[view as usize]
    }
}
