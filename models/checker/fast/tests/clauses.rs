//! The remembered verdicts of clauses are those of the properties, also in states that violate them.

use super::model;
use crate::Bounds;
use crate::fast::clauses::Clauses;
use crate::fast::{FastModel, FastState, Reductions};
use quorate_cluster::Snapshots;
use quorate_specification::PROPERTIES;
use stateright::Model;
use std::collections::BTreeSet;

/// Returns the states of some random runs.
fn random_states(model: &FastModel, random: &mut fastrand::Rng) -> Vec<FastState> {
    let mut states = Vec::new();
    for _ in 0..60 {
        let next = |state: &FastState| random.choice(model.next_states(state));
        states.extend(std::iter::successors(model.init_states().pop(), next).take(60));
    }
    states
}

#[test]
fn clauses_agree_with_their_properties_when_one_part_of_a_state_is_exchanged() {
    let bounds = Bounds { max_term: 2, max_log: 3, elections: 2, commands: 2, ..Bounds::LEAST };
    let bounds = Bounds { servers: 2, snapshots: Snapshots::AnyTime, ..bounds };
    let model = model(bounds, Reductions::ALL);
    let mut random = fastrand::Rng::with_seed(1);
    let steps = &model.steps;
    let states = random_states(&model, &mut random);
    let each: Vec<_> = PROPERTIES.iter().map(|one| (one, Clauses::new(&[one]))).collect();
    let mut violated = BTreeSet::new();
    for state in states.iter().cycle().take(4_000) {
        // The state passes first. A key that lacks the exchanged part then lets the mixture pass.
        let mut mixed = state.clone();
        let other = &states[random.usize(..states.len())];
        match random.usize(..3) {
            2 => mixed.ghost = other.ghost,
            place => mixed.servers[place] = other.servers[place],
        }
        for state in [state, &mixed] {
            let cluster = steps.parts.cluster(state);
            for (property, clauses) in &each {
                let holds = property.state(&cluster).is_ok();
                assert_eq!(clauses.hold(steps, state), holds, "{}: {cluster}", property.name);
                violated.extend((!holds).then_some(property.name));
            }
        }
    }
    // A clause of each kind of key has failed.
    for name in ["CommitKnown", "RequestsKept", "CommittedDurable", "MatchDurable"] {
        assert!(violated.contains(name), "{name} is not among {violated:?}");
    }
}
