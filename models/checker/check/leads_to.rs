//! Finds the starts of the calm search for a formula `P ~> Q`.
//!
//! P may hold before the network is calm, so each state has a bit: whether P has held, and Q has not
//! since. The bit depends on the order of steps, which rules out partial-order reduction.

use crate::StopReason;
use crate::model::atomic_step::PerformedAction;
use crate::model::protocol_model::ProtocolModel;
use crate::model::start_hook::StartHook;
use quorate_cluster::{Action, Server};
use quorate_specification::Violation;
use quorate_specification::custom::Temporal;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::VecDeque;

/// The number of explored states between two reports.
const REPORT_INTERVAL: usize = 1_024;

/// A run to the start that the hook looks for, or to this error of evaluation.
pub(super) type Prefix = (Vec<Action>, Option<Violation>);

/// The step to a state: the index of the state before it, and the action.
type Edge<M> = (usize, <M as stateright::Model>::Action);

/// Searches breadth first from the `initial` servers, and shows all reachable servers to the hook.
/// `watch` gets the number of states, and may stop the search.
pub(super) fn search<M: ProtocolModel>(
    model: &M,
    initial: &[Server],
    formula: &Temporal,
    hook: &StartHook,
    watch: &mut dyn FnMut(u64) -> Result<(), StopReason>,
) -> Result<Option<Prefix>, StopReason> {
    let state = model.init_states().remove(0);
    let bit = match formula.is_pending(false, initial) {
        Ok(bit) if !hook.ends_at(initial, bit) => bit,
        end => return Ok(Some((Vec::new(), end.err()))),
    };
    let mut seen = FxHashSet::from_iter([(M::fingerprint(&state), bit)]);
    let mut queue = VecDeque::from([(0_usize, state, bit)]);
    let mut tree: Vec<Option<Edge<M>>> = vec![None];
    let (mut bits_after, mut actions) = (FxHashMap::default(), Vec::new());
    while let Some((index, state, bit)) = queue.pop_front() {
        if index.is_multiple_of(REPORT_INTERVAL) {
            watch(tree.len() as u64)?;
        }
        model.actions(&state, &mut actions);
        for action in actions.drain(..) {
            let Some(next) = model.next_state(&state, action.clone()) else { continue };
            let known = bits_after.entry((model.step_key(&state, &action), bit));
            let after =
                known.or_insert_with(|| fold(formula, hook, bit, &model.unfold(&state, &action)));
            match after {
                Ok(bit) if !seen.insert((M::fingerprint(&next), *bit)) => continue,
                Ok(bit) => queue.push_back((tree.len(), next, *bit)),
                Err(error) => {
                    let run = run_to(model, &tree, &(index, action));
                    return Ok(Some((run, error.take().map(|error| *error))));
                }
            }
            tree.push(Some((index, action)));
        }
    }
    Ok(None)
}

/// Returns the bit after a step, or else the search ends, perhaps with an error of evaluation. Like
/// a replay, the formula sees the clusters inside an atomic step.
fn fold(
    formula: &Temporal,
    hook: &StartHook,
    mut bit: bool,
    step: &[PerformedAction],
) -> Result<bool, Option<Box<Violation>>> {
    for performed in step {
        bit = formula.is_pending(bit, &performed.after.servers).map_err(Box::new)?;
    }
    let ends = step.last().is_some_and(|last| hook.ends_at(&last.after.servers, bit));
    if ends { Err(None) } else { Ok(bit) }
}

/// Returns the actions up to and including the `last` step.
fn run_to<M: ProtocolModel>(model: &M, tree: &[Option<Edge<M>>], last: &Edge<M>) -> Vec<Action> {
    let steps = Vec::from_iter(std::iter::successors(Some(last), |step| tree[step.0].as_ref()));
    let (mut state, mut run) = (model.init_states().remove(0), Vec::new());
    for (_, action) in steps.into_iter().rev() {
        run.extend(model.unfold(&state, action).into_iter().map(|performed| performed.action));
        state = model.next_state(&state, action.clone()).expect("the search took this step");
    }
    run
}
