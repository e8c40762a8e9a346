//! Runs of the ordinary model that lead to a violation.
//!
//! A short breadth-first search finds shallow violations. For others, the trail of the covering
//! search names the cores on the way, and a second search finds a run within them. Either way the
//! counterexample is a run of the ordinary model, which is then repeated on whole clusters.

use super::trail::{CoreTag, tag};
use crate::Counts;
use crate::fast::model::FastModel;
use crate::fast::state::{FastAction, FastState};
use crate::model::protocol_model::{ProtocolModel, ViolatingPath};
use quorate_cluster::ActionKind;
use quorate_search::Fingerprint;
use rustc_hash::FxHashSet;
use stateright::{Model, Path};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Reached states, each with the index of the state before it and the action between them.
struct Tree(Vec<(FastState, Option<(usize, FastAction)>)>);

impl Tree {
    fn new(model: &FastModel) -> Tree {
        Tree(vec![(model.init_states().remove(0), None)])
    }

    fn state(&self, index: usize) -> &FastState {
        &self.0[index].0
    }

    /// Adds a successor of a state, and returns its index.
    fn add(&mut self, before: usize, (action, state): (FastAction, FastState)) -> usize {
        self.0.push((state, Some((before, action))));
        self.0.len() - 1
    }

    fn actions_to(&self, index: usize) -> Vec<FastAction> {
        let steps = std::iter::successors(self.0[index].1, |(before, _)| self.0[*before].1);
        let mut actions: Vec<FastAction> = steps.map(|(_, action)| action).collect();
        actions.reverse();
        actions
    }
}

/// The number of states between two reports of a search.
const REPORT_INTERVAL: usize = 512;

impl FastModel {
    /// Searches breadth first until it has reached `limit` states, or is stopped. Returns a
    /// shortest path to a violation, if it finds one. Calls `watch` with the counts at short
    /// intervals, and last with the final ones.
    pub(crate) fn search_shallow(
        &self,
        limit: usize,
        watch: &mut dyn FnMut(Counts),
    ) -> Option<ViolatingPath> {
        let mut tree = Tree::new(self);
        let mut seen = FxHashSet::from_iter([tree.state(0).fingerprint]);
        let mut counts = Counts { distinct: 1, generated: 1 };
        let mut found = None;

        // The first successor of each state is checked long before it is explored.
        let mut explored = 0;
        let mut checked = 0;
        while found.is_none() && !self.steps.parts.is_nearly_full() {
            if checked < tree.0.len() {
                found = (!self.states.hold(&self.steps, tree.state(checked))).then_some(checked);
                checked += 1;
                continue;
            }

            if explored % REPORT_INTERVAL == 0 {
                watch(counts);
            }
            if explored == checked || checked >= limit || !self.steps.status.may_continue() {
                break;
            }

            for step in self.successors(tree.state(explored)) {
                counts.generated += 1;
                if seen.insert(step.1.fingerprint) {
                    counts.distinct += 1;
                    tree.add(explored, step);
                }
            }
            explored += 1;
        }

        watch(counts);
        self.steps.status.repeat_steps(found.is_some());
        self.explain_actions(&tree.actions_to(found?))
    }

    /// Returns the steps from a state. [`Model::next_steps`] computes its actions twice.
    fn successors(&self, state: &FastState) -> Vec<(FastAction, FastState)> {
        let mut actions = Vec::new();
        self.actions(state, &mut actions);
        let step = |action| Some((action, self.next_state(state, action)?));
        actions.into_iter().filter_map(step).collect()
    }

    /// Names the property that a run violates. Returns nothing if the violation may stem from a
    /// forgotten vote.
    fn explain_actions(&self, actions: &[FastAction]) -> Option<ViolatingPath> {
        let path = Path::from_actions(self, self.init_states().remove(0), actions)?;
        (!self.needs_old_votes()).then(|| self.explain("", path))
    }

    /// Finds a run to a violation within the cores with these tags. The violation is that of a step,
    /// or of the core `last`. Fails if steps depend on the names of the servers, or if
    /// `may_continue` returns `false`.
    pub(super) fn retrace(
        &self,
        tags: &BTreeSet<CoreTag>,
        last: Option<Fingerprint>,
        may_continue: &mut dyn FnMut() -> bool,
    ) -> Option<ViolatingPath> {
        let mut tree = Tree::new(self);
        let mut queue = VecDeque::from([0]);
        let mut seen = FxHashSet::default();
        let mut explored: BTreeMap<Fingerprint, Vec<usize>> = BTreeMap::new();

        loop {
            let mut index = queue.pop_front().filter(|_| may_continue())?;
            let state = tree.state(index);
            let core = self.core_of(tree.state(index));
            if state.is_violated || Some(core) == last {
                return self.explain_actions(&self.prune(tree.actions_to(index))?);
            }

            let known = explored.entry(core).or_default();
            if !tags.contains(&tag(core))
                || known.iter().any(|known| tree.state(*known).covers(state))
            {
                continue;
            }

            // As in the search, a step that only adds messages is taken at once.
            let mut steps = self.live_successors(state);
            while let Some(growing) = steps.iter().position(|(_, next)| {
                next.covers(tree.state(index)) && !tree.state(index).covers(next)
            }) {
                if !may_continue() {
                    return None;
                }
                index = tree.add(index, steps.swap_remove(growing));
                steps = self.live_successors(tree.state(index));
            }

            known.push(index);
            steps.retain(|(_, next)| seen.insert(next.fingerprint));
            queue.extend(steps.into_iter().map(|step| tree.add(index, step)));
        }
    }

    /// Returns the fingerprint of the core of a state.
    pub(super) fn core_of(&self, state: &FastState) -> Fingerprint {
        let mut core = self.steps.parts.assemble(state.servers(), state.ghost);
        self.steps.parts.complete_core(&mut core);
        core.fingerprint
    }

    /// Returns the steps from a state, without the messages that the covering search drops.
    fn live_successors(&self, state: &FastState) -> Vec<(FastAction, FastState)> {
        let mut steps = self.successors(state);
        steps.iter_mut().for_each(|(_, next)| self.drop_all_dead(next));
        steps
    }

    /// Drops every dead message of a state, and not only those that its last step has affected.
    pub(super) fn drop_all_dead(&self, state: &mut FastState) {
        let can_crash = self.messages.future(state.budget_use.of(ActionKind::Crash)).can_crash;
        for place in (0..state.messages.len()).rev() {
            if self.messages.lifetime(&self.steps, state, state.messages[place]).is_over(can_crash)
            {
                self.steps.parts.remove_message(state, place);
            }
        }
        self.steps.parts.complete(state);
    }

    /// Removes the actions of a run that a violation does not need. Fails if the run has none.
    fn prune(&self, actions: Vec<FastAction>) -> Option<Vec<FastAction>> {
        let mut run = self.violating_part(actions.into_iter())?;
        loop {
            let shorter = (0..run.len()).rev().find_map(|left_out| {
                let before = &run[..left_out];
                let after = &run[left_out + 1..];
                self.violating_part(before.iter().chain(after).copied())
            });
            match shorter {
                Some(shorter) => run = shorter,
                None => return Some(run),
            }
        }
    }

    /// Takes those actions that are possible. Returns them if they end in a violation.
    fn violating_part(&self, actions: impl Iterator<Item = FastAction>) -> Option<Vec<FastAction>> {
        let mut state = self.init_states().remove(0);
        let mut taken = Vec::new();
        let mut possible = Vec::new();
        for action in actions {
            possible.clear();
            self.actions(&state, &mut possible);
            let next = possible.contains(&action).then(|| self.next_state(&state, action));
            if let Some(next) = next.flatten() {
                state = next;
                taken.push(action);
            }
        }

        (state.is_violated || self.states.fail(&self.steps, &state)).then_some(taken)
    }
}
