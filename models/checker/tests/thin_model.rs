//! Ties the small model in `models/thin` to the plain model: both reach the same triples of cores.
//!
//! The two share no code but the core, so a wrong disk, network or reduction in one of them shows
//! as a difference. Their numbers of states differ, because the small model has other reductions.
//! The test is here so that the small model keeps its two dependencies.

#![allow(dead_code, reason = "only the command of the small model uses some of its items")]

#[path = "../../thin/bounds.rs"]
mod bounds;
#[path = "../../thin/memo.rs"]
mod memo;
#[path = "../../thin/model.rs"]
mod model;
#[path = "../../thin/properties.rs"]
mod properties;
#[path = "../../thin/server.rs"]
mod server;

use model::{Action, Cluster, Raft};
use quorate_cluster::{NetworkKind, SyncGranularity};
use quorate_core::Parameters;
use quorate_models::{Bounds, PlainModel};
use server::Event;
use stateright::Model;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

/// The fingerprints of the `State`s of n1, n2 and n3. They are comparable, because in both models a
/// command is hashed as the number of its request.
type Cores = [u64; 3];

/// One election, with the network and the disks of the small model.
const ONE_ELECTION: Bounds =
    Bounds { network: NetworkKind::Facts, sync: SyncGranularity::Immediate, ..Bounds::LEAST };

#[test]
fn both_reach_the_same_cores_with_pending_writes_and_a_crash() {
    assert_same_cores(Bounds { sync: SyncGranularity::AnyPrefix, crashes: 1, ..ONE_ELECTION });
}

#[test]
fn both_reach_the_same_cores_with_a_write() {
    assert_same_cores(Bounds { commands: 1, max_log: 2, ..ONE_ELECTION });
}

#[test]
fn both_reach_the_same_cores_with_a_read() {
    assert_same_cores(Bounds { reads: 1, ..ONE_ELECTION });
}

#[test]
fn both_reach_the_same_cores_with_two_elections() {
    assert_same_cores(Bounds { elections: 2, max_term: 2, max_log: 2, ..ONE_ELECTION });
}

#[track_caller]
fn assert_same_cores(bounds: Bounds) {
    let Parameters { batch, window, .. } = Parameters::default();
    let bounds = Bounds { batch: batch as u64, window: window as u64, ..bounds };

    let plain = cores_of_the_plain_model(bounds);
    let small = cores_of_the_small_model(bounds);

    assert!(plain.len() > 10, "the plain model reaches only {} triples", plain.len());
    assert_eq!(plain.difference(&small).count(), 0, "triples that the small model misses");
    assert_eq!(small.difference(&plain).count(), 0, "triples that the plain model misses");
}

fn cores_of_the_plain_model(bounds: Bounds) -> BTreeSet<Cores> {
    let mut cores = BTreeSet::new();
    let allow_all = |_: &_, _: &_| true;
    walk(&PlainModel::within(bounds), allow_all, |state| {
        cores.insert([0, 1, 2].map(|at| fingerprint(&state.cluster.servers[at].state)));
    });
    cores
}

fn cores_of_the_small_model(bounds: Bounds) -> BTreeSet<Cores> {
    const AT_ANY_SERVER: &[&[u32]] = &[&[1, 2, 3], &[1, 2, 3]];
    let commit_notice = bounds.commit_notice;
    let model = Raft::new(bounds::Bounds {
        timeouts: &AT_ANY_SERVER[..bounds.elections as usize],
        writes: bounds.commands,
        reads: bounds.reads,
        crashes: bounds.crashes,
        heartbeats: false,
        slow_disks: bounds.sync != SyncGranularity::Immediate,
        parameters: Parameters { pre_vote: false, commit_notice, ..Parameters::default() },
    });

    // The plain model does not count the timeout of a leader as an election, so both omit it.
    let is_allowed = |cluster: &Cluster, action: &Action| {
        action.event != Event::Timeout || !cluster.servers[action.at].core.role.is_leader()
    };
    let mut cores = BTreeSet::new();
    walk(&model, is_allowed, |cluster| {
        cores.insert(cluster.servers.map(|server| fingerprint(&server.core)));
    });
    cores
}

/// Visits each state that the allowed actions reach. A visitor of stateright would rebuild the path
/// to each state.
fn walk<M: Model<State: Hash>>(
    model: &M,
    is_allowed: impl Fn(&M::State, &M::Action) -> bool,
    mut visit: impl FnMut(&M::State),
) {
    let mut unvisited = model.init_states();
    let mut seen = BTreeSet::from_iter(unvisited.iter().map(fingerprint));

    while let Some(state) = unvisited.pop() {
        visit(&state);

        let mut actions = Vec::new();
        model.actions(&state, &mut actions);
        for action in actions {
            if is_allowed(&state, &action)
                && let Some(next) = model.next_state(&state, action)
                && seen.insert(fingerprint(&next))
            {
                unvisited.push(next);
            }
        }
    }
}

fn fingerprint(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
