//! Searches all states of a model with stateright.

use crate::actions::{self, Action};
use crate::bounds::{Bounds, Fault};
use crate::promises::Promise;
use crate::steps::Steps;
use crate::world::{World, local};
use crate::{describe, transition};
use stateright::{Checker, Model, Property};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, MutexGuard};

/// The name of the property that no [`Promise`] is broken.
const PROMISES: &str = "promises";

/// The result of a search.
#[derive(Debug)]
#[non_exhaustive]
pub enum Verdict {
    /// All promises hold in this number of states, which are all within the bounds.
    Exhausted(usize),
    /// No promise is broken, but these faults never struck a pending request.
    Vacuous(Vec<Fault>),
    /// A promise is broken.
    Violated {
        /// The promise.
        promise: Promise,
        /// A shortest run that breaks it, in words.
        run: String,
    },
}

/// Checks all promises in all states within the bounds.
pub fn check(bounds: Bounds) -> Verdict {
    let unreached = Mutex::new(bounds.faults.iter().copied().collect());
    let model = Forwarding { bounds, steps: Mutex::default(), unreached };
    let checker = model.checker().spawn_bfs().join();
    let model = checker.model();

    if let Some(path) = checker.discovery(PROMISES) {
        let promise = path.last_state().history.broken.expect("a broken promise");
        let run = describe::run(&model.bounds, &mut lock(&model.steps), &path.into_vec());
        return Verdict::Violated { promise, run };
    }
    let unreached = Vec::from_iter(lock(&model.unreached).iter().copied());
    if !unreached.is_empty() {
        return Verdict::Vacuous(unreached);
    }
    Verdict::Exhausted(checker.unique_state_count())
}

struct Forwarding {
    bounds: Bounds,
    steps: Mutex<Steps>,
    /// The faults that have not struck a pending request yet. As a part of the state, they would
    /// keep equal states apart.
    unreached: Mutex<BTreeSet<Fault>>,
}

impl Model for Forwarding {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![transition::initial(&self.bounds, &mut lock(&self.steps))]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        if world.history.broken.is_none() {
            let view = lock(&self.steps).view(world.server(local()).state);
            actions.extend(actions::enabled(&self.bounds, world, &view));
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        if world.has_waiting_client()
            && let Some(fault) = action.fault()
        {
            lock(&self.unreached).remove(&fault);
        }
        Some(transition::next(&self.bounds, &mut lock(&self.steps), world, action))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always(PROMISES, |_, world: &World| world.history.broken.is_none())]
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a panic ends the search")
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Exhausted(states) => {
                write!(f, "EXHAUSTED: every promise holds in all {states} states")
            }
            Verdict::Vacuous(faults) => {
                write!(f, "VACUOUS: {faults:?} never struck a pending request")
            }
            Verdict::Violated { promise, run } => write!(f, "{run}VIOLATED {promise:?}"),
        }
    }
}
