//! The fast model reaches the same set of states as the plain model.

mod assumptions;
mod clauses;
mod goals;
mod skipping;
mod verdicts;

use super::dead_messages::{Future, is_dead};
use super::parts::Part;
use super::summary::{MessageSummary, ServerSummary, place_of};
use super::symmetry::Symmetry;
use super::{Comparison, FastModel, FastState, Reductions};
use crate::model::protocol_model::ProtocolModel;
use crate::{ANY, Bounds, Mode, NAMED, Named, SYMMETRY, SearchStatus, Stopper, find};
use quorate_cluster::{
    Changes, Cluster, Network, NetworkKind, Permutation, Permute, Snapshots, SyncGranularity,
};
use quorate_core::ServerId;
use stateright::{Checker, Model};
use std::collections::BTreeSet;

pub(super) fn status() -> SearchStatus {
    SearchStatus::new(Stopper::default())
}

fn model(bounds: Bounds, reductions: Reductions) -> FastModel {
    FastModel::new(bounds, reductions, None, status())
}

/// Returns a model without reductions other than this symmetry method.
fn model_with(bounds: Bounds, symmetry: Symmetry) -> FastModel {
    let mut model = model(bounds, Reductions::NONE);
    model.steps.parts.symmetry = symmetry;
    model
}

/// Compares both models within some bounds, with and without reductions.
fn compare(bounds: Bounds) -> Vec<Comparison> {
    let models = [Reductions::NONE, Reductions::ALL].map(|reductions| model(bounds, reductions));
    super::compare(&models).unwrap_or_else(|difference| panic!("{difference}"))
}

/// Returns whether the comparison finds the bug in a model.
fn is_caught(model: FastModel) -> bool {
    super::compare(&[model]).is_err()
}

fn bounds(name: &str) -> Bounds {
    Bounds { refinement: false, ..find(name).expect("a named model").bounds }
}

#[test]
fn single_has_the_same_states() {
    compare(bounds("single"));
}

#[test]
fn pair_has_the_same_states() {
    compare(bounds("pair"));
}

#[test]
fn small_has_the_same_states() {
    compare(bounds("small"));
}

/// Returns bounds of the same kind, small enough for a comparison of states.
fn shrunk(bounds: Bounds) -> Bounds {
    let budget = |budget: u64, most: u64| if budget == ANY { ANY } else { budget.min(most) };
    Bounds {
        servers: bounds.servers.min(2),
        max_term: bounds.max_term.min(2),
        max_log: bounds.max_log.min(2),
        elections: budget(bounds.elections, 2),
        crashes: budget(bounds.crashes, 1),
        commands: bounds.commands.min(1),
        reads: bounds.reads.min(1),
        duplicates: bounds.duplicates.min(1),
        ..bounds
    }
}

/// Returns the named models of several servers that are small enough for a search of all states.
fn models_with_all_states() -> impl Iterator<Item = &'static Named> {
    NAMED.iter().filter(|named| named.bounds.servers > 1 && named.recorded(Mode::Fast).is_some())
}

#[test]
fn shrunk_named_models_have_the_same_states() {
    for named in models_with_all_states() {
        eprintln!("{}", named.name);
        compare(shrunk(named.bounds));
    }
}

#[test]
fn duplicates_lead_to_the_same_states() {
    compare(Bounds { duplicates: 1, ..bounds("pair") });
}

#[test]
fn refinement_leads_to_the_same_states() {
    let with = |bounds| Bounds { refinement: true, ..bounds };
    compare(with(Bounds { elections: 2, commands: 1, ..bounds("single") }));
    compare(with(bounds("pair")));
    let network = NetworkKind::Facts;
    compare(with(Bounds { network, commands: 0, max_log: 2, ..bounds("pair") }));
    compare(with(Bounds { crashes: 0, ..bounds("small") }));
}

#[test]
fn lost_disks_lead_to_the_same_states() {
    compare(Bounds { wipes: 1, crashes: 0, ..bounds("pair") });
    compare(Bounds { wipes: 2, commands: 0, max_log: 2, ..bounds("pair") });
    compare(Bounds { wipes: 1, crashes: 0, commands: 0, max_log: 1, ..bounds("small") });
}

#[test]
fn reads_heartbeats_and_leader_timeouts_lead_to_the_same_states() {
    compare(Bounds {
        max_log: 1,
        commands: 0,
        crashes: 0,
        reads: 1,
        heartbeats: 1,
        leader_timeouts: true,
        ..bounds("pair")
    });
    compare(Bounds { servers: 2, heartbeats: ANY, crashes: 1, ..Bounds::LEAST });
}

#[test]
fn changes_and_transfers_lead_to_the_same_states() {
    let changed = Bounds { voters: 1, max_log: 3, crashes: 0, commands: 0, ..bounds("pair") };
    compare(Bounds { changes: 2, ..changed });
    compare(Bounds { changes: 1, crashes: 1, ..changed });
    compare(Bounds { transfers: 1, commands: 1, crashes: 0, ..bounds("pair") });
    let three = Bounds { voters: 2, max_log: 2, crashes: 0, commands: 0, ..bounds("small") };
    compare(Bounds { changes: 1, refinement: true, ..three });
    let joint = Changes::Joint;
    compare(Bounds { changes: 1, requested_changes: joint, max_log: 3, ..three });
}

#[test]
fn immediate_syncs_lead_to_the_same_states() {
    let sync = SyncGranularity::Immediate;
    compare(Bounds { sync, ..bounds("pair") });
    compare(Bounds { sync, ..bounds("small") });
}

#[test]
fn unlimited_losses_and_repetitions_lead_to_the_same_states() {
    let network = NetworkKind::Facts;
    compare(Bounds { network, commands: 0, max_log: 2, ..bounds("pair") });
    let any = Bounds { elections: ANY, crashes: ANY, ..bounds("pair") };
    compare(Bounds { network, commands: 0, max_log: 1, ..any });
    compare(Bounds { network, crashes: 0, commands: 0, max_log: 1, ..bounds("small") });
}

/// A wrong rule, which reads the memory of servers although a crash may follow.
pub(super) fn ignores_crashes(
    message: &MessageSummary,
    from: &ServerSummary,
    to: &ServerSummary,
    future: Future,
) -> bool {
    is_dead(message, from, to, Future { can_crash: false, ..future })
}

/// A wrong rule, which drops acknowledgements although the election timers of leaders expire.
fn ignores_timeouts(
    message: &MessageSummary,
    from: &ServerSummary,
    to: &ServerSummary,
    future: Future,
) -> bool {
    is_dead(message, from, to, Future { every_reply_counts: false, ..future })
}

#[test]
fn comparison_catches_rules_that_drop_too_much() {
    let mut wrong = model(bounds("pair"), Reductions::ALL);
    wrong.messages.rule = Some(ignores_crashes);
    assert!(is_caught(wrong));

    let timeouts = Bounds {
        max_log: 1,
        elections: 1,
        commands: 0,
        crashes: 0,
        duplicates: 1,
        heartbeats: 1,
        leader_timeouts: true,
        ..bounds("pair")
    };
    let mut wrong = model(timeouts, Reductions::ALL);
    wrong.messages.rule = Some(ignores_timeouts);
    assert!(is_caught(wrong));
}

#[test]
fn comparison_catches_dropped_messages_when_disks_are_lost() {
    let bounds = Bounds { wipes: 1, crashes: 0, commands: 0, max_log: 2, ..bounds("pair") };
    let mut wrong = model(bounds, Reductions::ALL);
    assert!(wrong.messages.rule.is_none());
    wrong.messages.rule = Some(is_dead);
    assert!(is_caught(wrong));
}

/// A wrong renaming, which keeps the votes on disks as they are.
fn keeps_votes_on_disks(cluster: &Cluster, names: Permutation<'_>) -> Cluster {
    let mut renamed = cluster.permute(names);
    for server in &mut renamed.servers {
        let old = cluster.servers.iter().find(|old| names(old.state.id) == server.state.id);
        server.disk.voted_for = old.and_then(|old| old.disk.voted_for);
    }
    renamed
}

/// A wrong renaming, which keeps the past leaders as they are.
fn keeps_leaders(cluster: &Cluster, names: Permutation<'_>) -> Cluster {
    let mut renamed = cluster.permute(names);
    renamed.history.leaders.clone_from(&cluster.history.leaders);
    renamed
}

/// Explores a model. Returns whether a step depends on the names of the servers.
fn finds_asymmetry(model: FastModel) -> bool {
    let checker = model.checker().spawn_bfs().join();
    let found = checker.discoveries().into_iter();
    let violated: Vec<&str> =
        found.map(|(name, path)| checker.model().explain(name, path).0.property).collect();
    assert!(checker.model().status().validated() > 0);
    assert!(violated.is_empty() || violated == [SYMMETRY]);
    !violated.is_empty()
}

#[test]
fn steps_do_not_depend_on_names() {
    for name in ["small", "elections"] {
        let model = model(bounds(name), Reductions::ALL).validating();
        assert!(!finds_asymmetry(model), "{name}");
    }
    let with_refinement = Bounds { refinement: true, ..bounds("pair") };
    assert!(!finds_asymmetry(model(with_refinement, Reductions::ALL).validating()));
}

#[test]
fn validating_run_catches_wrong_renamings() {
    for wrong in [keeps_votes_on_disks, keeps_leaders] {
        let mut model = model(bounds("small"), Reductions::ALL);
        model.steps.checks.rename = Some(wrong);
        assert!(finds_asymmetry(model));
    }
}

#[test]
fn comparison_catches_broken_symmetry() {
    assert!(is_caught(model_with(bounds("pair"), Symmetry::by_renamings(2).broken())));
    let three = Bounds { crashes: 0, commands: 0, max_log: 1, ..bounds("small") };
    assert!(is_caught(model_with(three, Symmetry::by_sorting(3).broken())));
}

/// Returns the number of states of a model, and the number of states in their orbits.
fn orbits(bounds: Bounds, symmetry: Symmetry) -> (usize, usize) {
    let reached = model_with(bounds, symmetry).reached_states();
    let reached = reached.expect("no state has two fingerprints");
    (reached.states.len(), reached.in_orbits)
}

/// Returns the number of states without any reduction.
fn unreduced(bounds: Bounds) -> usize {
    for_each_state(&model_with(bounds, Symmetry::none(bounds.servers)), |_| ())
}

#[test]
fn both_symmetry_methods_find_the_same_states() {
    let three = Bounds { crashes: 0, ..bounds("small") };
    let (states, in_orbits) = orbits(three, Symmetry::by_renamings(3));
    assert_eq!(orbits(three, Symmetry::by_sorting(3)), (states, in_orbits));
    assert_eq!(unreduced(three), in_orbits);
    // Entries and snapshots that name servers.
    let changes = 1;
    let snapshots = Snapshots::Immediate;
    let changing = Bounds { servers: 3, max_log: 3, changes, snapshots, ..Bounds::LEAST };
    let (states, in_orbits) = orbits(changing, Symmetry::by_renamings(3));
    assert_eq!(orbits(changing, Symmetry::by_sorting(3)), (states, in_orbits));
    assert_eq!(unreduced(changing), in_orbits);
}

#[test]
fn orbits_make_up_the_unreduced_states() {
    for servers in [4, 5] {
        let bounds = Bounds { servers, ..Bounds::LEAST };
        let (states, in_orbits) = orbits(bounds, Symmetry::new(servers));
        assert_eq!(unreduced(bounds), in_orbits);
        // Four servers have 24 permutations, five have 120.
        let least = if servers == 4 { 10 } else { 50 };
        assert!(in_orbits > least * states, "little reduction: {states} {in_orbits}");
    }
}

/// Calls `visit` with every state of a model. Returns the number of states.
fn for_each_state(model: &FastModel, mut visit: impl FnMut(&FastState)) -> usize {
    let mut pending = model.init_states();
    let mut seen = BTreeSet::new();
    while let Some(state) = pending.pop() {
        if seen.insert(state.fingerprint()) {
            visit(&state);
            pending.extend(model.next_states(&state));
        }
    }
    seen.len()
}

#[test]
fn cached_cluster_is_that_of_the_state() {
    let model = model(bounds("small"), Reductions::ALL);
    let mut seen = BTreeSet::new();
    let states = for_each_state(&model, |state| {
        let network = Network::new(model.steps.parts.setup.network);
        let cluster = Cluster { network, ..model.steps.parts.cluster(state) };
        model.steps.with_cluster(state, |cached| assert_eq!(*cached, cluster));
        seen.insert(cluster);
    });
    assert!(states > 3_000 && seen.len() > 1_000, "{} in {states} states", seen.len());
}

#[test]
fn renaming_permutes_views() {
    let model = model(bounds("small"), Reductions::NONE);
    let parts = &model.steps.parts;
    let permutations =
        quorate_specification::assumptions::permutations(&[0, 1, 2].map(super::parts::server_at));
    let mut distinct = BTreeSet::new();
    for_each_state(&model, |state| {
        let ghost = parts.ghost(state.ghost);
        let cluster = parts.cluster(state);
        for names in &permutations {
            let name = |server: ServerId| names[place_of(server)];
            let renamed = cluster.permute(&name);
            for (place, server) in cluster.servers.iter().enumerate() {
                let new = place_of(names[place]);
                must_permute_views(server, &renamed.servers[new], names);
                distinct.extend(server.views(3));
            }
            for envelope in cluster.network.in_flight.keys() {
                must_permute_views(envelope, &envelope.permute(&name), names);
            }
            must_permute_views(ghost, &ghost.permute(&name), names);
        }
    });
    assert!(distinct.len() > 100, "views hardly differ: {}", distinct.len());
}

/// Checks that the view of each server is that of its new name in the renamed part.
fn must_permute_views(part: &dyn Part, renamed: &dyn Part, names: &[ServerId]) {
    let old = part.views(3);
    let new = renamed.views(3);
    for (place, name) in names.iter().enumerate() {
        assert_eq!(old[place], new[place_of(*name)]);
    }
}
