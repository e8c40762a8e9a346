//! The states in which the network becomes calm.

use super::premises::{Premise, contradicted_by};
use super::{MAX_SERVERS, Numbered};
use crate::places::{id_at, place_of};
use crate::rules;
use core::cmp::Reverse;
use quorate_cluster::{Permute, Server, cold_sort};
use quorate_core::{Parameters, ServerId};

/// The servers of a state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Start {
    pub(super) servers: Vec<Server>,
    /// Whether P of a formula `P ~> Q` has held, and Q has not held since.
    pub(super) is_pending: bool,
}

impl Start {
    /// Returns the start with the servers n1, n2, and so on, under canonical names. So the result of
    /// a check does not depend on which of several symmetric states the first search has visited.
    pub fn new(servers: &[&Server], is_pending: bool) -> Start {
        Start { servers: canonical(servers).0, is_pending }
    }

    /// Returns the same start without renaming, for a core that tells names apart.
    pub fn with_own_names(servers: &[Server], is_pending: bool) -> Start {
        Start { servers: servers.to_vec(), is_pending }
    }
}

/// Returns servers under their canonical names, and the new name of each.
pub(super) fn canonical(servers: &[&Server]) -> (Vec<Server>, [ServerId; MAX_SERVERS]) {
    // No part of the key depends on names. The initial voters keep the smallest ids, and the initial
    // learners the next ones.
    let key = |place: usize| {
        let state = &servers[place].state;
        let progress = (
            state.current_term,
            rules::recency(rules::last_position(&state.log)),
            state.commit_index,
        );
        let vote = state.voted_for.map(|candidate| candidate == state.id);
        let first = &state.first_configuration;
        let at_first =
            [rules::all_voters(first), first.learners()].map(|set| set.contains(state.id));
        Reverse((at_first, state.role.is_leader(), progress, vote, state.pending_writes.len()))
    };
    let keys: Vec<_> = (0..servers.len()).map(key).collect();
    let mut orders: Vec<Vec<usize>> = vec![Vec::new()];
    for _ in servers {
        for order in core::mem::take(&mut orders) {
            let rest = (0..servers.len()).filter(|place| !order.contains(place));
            let least = rest.clone().map(|place| keys[place]).min();
            let next = rest.filter(|place| Some(keys[*place]) == least);
            orders.extend(next.map(|place| [&order[..], &[place]].concat()));
        }
    }
    let renamed = orders.iter().map(|order| {
        let mut names = [id_at(0); MAX_SERVERS];
        order.iter().enumerate().for_each(|(new, old)| names[*old] = id_at(new));
        let rename = |old: &usize| servers[*old].permute(&|id| names[place_of(id)]);
        (order.iter().map(rename).collect(), names)
    });
    renamed.min().expect("there is an order")
}

/// A start whose servers are numbers in [`Starts::servers`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Packed {
    pub(super) servers: [u32; MAX_SERVERS],
    pub(super) is_pending: bool,
}

/// A set of starts, which stores each state of a server once.
#[derive(Default, Debug)]
pub struct Starts {
    pub(super) servers: Numbered<Server>,
    packed: Numbered<Packed>,
    pub(super) cluster_size: usize,
    /// Whether all election timers begin with the calm. Otherwise, their ages are unknown.
    pub(super) has_new_timers: bool,
}

impl Starts {
    /// Adds a start.
    pub fn insert(&mut self, start: Start) {
        let mut packed = Packed { is_pending: start.is_pending, ..Packed::default() };
        self.cluster_size = start.servers.len();
        for (number, server) in packed.servers.iter_mut().zip(start.servers) {
            *number = self.servers.insert_full(server).0 as u32;
        }
        self.packed.insert(packed);
    }

    /// Returns a premise of the calm search that one of the servers contradicts.
    pub fn contradicted_premise(&self, parameters: &Parameters) -> Option<Premise> {
        self.servers.iter().find_map(|server| contradicted_by(parameters, &server.state))
    }

    /// Returns the starts in a fixed order. Simple ones come first, for short counterexamples.
    pub(super) fn sorted(&self) -> Vec<&Packed> {
        let mut order: Vec<usize> = (0..self.servers.len()).collect();
        cold_sort(&mut order, |number| &self.servers[*number]);
        let mut ranks = vec![0; order.len()];
        order.iter().zip(1_u32..).for_each(|(number, rank)| ranks[*number] = rank);
        let mut sorted: Vec<&Packed> = self.packed.iter().collect();
        sorted.sort_by_cached_key(|start| {
            let (mut size, mut ranked) = (0, [0; MAX_SERVERS]);
            for (rank, number) in ranked.iter_mut().zip(&start.servers[..self.cluster_size]) {
                let state = &self.servers[*number as usize].state;
                size += u128::from(state.current_term.0) + u128::from(state.log.last_index().0);
                *rank = ranks[*number as usize];
            }
            (size, ranked, start.is_pending)
        });
        sorted
    }

    pub(super) fn unpack(&self, start: &Packed) -> Start {
        let numbers = start.servers[..self.cluster_size].iter();
        let servers = numbers.map(|number| self.servers[*number as usize].clone()).collect();
        Start { servers, is_pending: start.is_pending }
    }
}
