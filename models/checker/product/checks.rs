//! Evaluates the properties in the groups, without listing the product of their sets.
//!
//! **A verdict is remembered for exactly the arguments that the type of its check receives.** No
//! property depends on the names of servers, so a state is checked under the names of its stored version.

use super::groups::Sets;
use super::halt::Halt;
use super::inputs::Inputs;
use super::key::Key;
use super::names::{Id, MAX_SERVERS, Numbering, item_of};
use super::parts::Parts;
use super::trace::Trace;
use crate::ASSERTIONS;
use crate::model::assumptions::Scope;
use crate::model::atomic_step::ServerAction;
use fixedbitset::FixedBitSet;
use quorate_cluster::Server;
use quorate_specification::properties::{Check, Clause, Facts, PropertyInfo, ServerChange};
use rustc_hash::{FxHashMap, FxHashSet};
use smallvec::SmallVec;
use std::slice;

/// Returns whether each check of a property reads no more than a group can give it.
pub(super) fn can_check(property: &PropertyInfo) -> bool {
    let is_known = |clause| {
        matches!(
            clause,
            Clause::Server(_) | Clause::Facts(_) | Clause::Votes(_) | Clause::Replicas(_)
        )
    };
    let reads_one_step = |check: &Check| match check {
        Check::Server(_) | Check::ServerAndFacts { .. } => true,
        Check::State(_) | Check::Votes(_) | Check::Cluster(_) | Check::Action(_) => false,
    };
    property.clause().is_none_or(is_known) && besides_clause(property).iter().all(reads_one_step)
}

/// A clause is the first check of its property.
fn besides_clause(property: &PropertyInfo) -> &'static [Check] {
    &property.checks[usize::from(property.clause().is_some())..]
}

/// A step whose checks read the ghost state.
#[derive(Clone, Copy)]
pub(super) struct CheckedStep {
    pub(super) member: Id,
    pub(super) action: Id,
    pub(super) observed: Id,
}

/// What has passed with one ghost state, by the numbers within one view.
#[derive(Default)]
struct Passed {
    members: FixedBitSet,
    steps: FixedBitSet,
}

/// The checks of a search, each with the name of its property, and their remembered verdicts.
#[derive(Default)]
pub(super) struct Checks {
    of_steps: Vec<(&'static str, Check)>,
    of_servers: Vec<(&'static str, Clause)>,
    of_replicas: Vec<(&'static str, Clause)>,
    /// By view.
    steps: Vec<Vec<CheckedStep>>,
    /// By ghost state and view.
    passed: FxHashMap<(Id, Id), Passed>,
    /// The committed entries and the replica of each server.
    passed_replicas: FxHashSet<(Id, [Id; MAX_SERVERS])>,
    committed: Numbering,
    /// By replica, some state that has it.
    examples: FxHashMap<Id, Server>,
}

impl Checks {
    pub(super) fn new(properties: &[&PropertyInfo]) -> Checks {
        let mut checks = Checks::default();
        for property in properties {
            let name = property.name;
            match property.clause() {
                Some(clause @ Clause::Replicas(_)) => checks.of_replicas.push((name, clause)),
                Some(clause) => checks.of_servers.push((name, clause)),
                None => {}
            }
            checks.of_steps.extend(besides_clause(property).iter().map(|check| (name, *check)));
        }
        checks
    }

    /// Runs the checks of a step that read only its server.
    pub(super) fn check_actions(&self, actions: &[ServerAction<'_>]) -> Result<(), Halt> {
        for change in actions.iter().filter_map(change_of) {
            for (name, check) in &self.of_steps {
                check.server(&change).map_err(|_| Halt::Suspicion(name))?;
            }
        }
        Ok(())
    }

    /// Returns whether some check of a step reads the ghost state.
    pub(super) fn need_ghost_for(&self, actions: &[ServerAction<'_>]) -> bool {
        let mut changes = actions.iter().filter_map(change_of);
        changes.any(|change| self.of_steps.iter().any(|(_, check)| check.concerns(&change)))
    }

    /// Returns the number of such a step within the view of its state.
    pub(super) fn add_step(&mut self, view: Id, step: CheckedStep) -> Id {
        let steps = item_of(&mut self.steps, view);
        steps.push(step);
        steps.len() as Id - 1
    }

    /// Returns whether these members and steps of the server at a place have passed in a group.
    pub(super) fn have_passed(
        &self,
        key: &Key,
        place: usize,
        members: &FixedBitSet,
        steps: &FixedBitSet,
    ) -> bool {
        let passed = self.passed.get(&(key.ghost, key.views[place]));
        passed.is_some_and(|passed| {
            members.is_subset(&passed.members) && steps.is_subset(&passed.steps)
        })
    }

    /// Checks some steps of the server at a place, with the ghost state of a group.
    pub(super) fn check_steps(
        &mut self,
        key: &Key,
        place: usize,
        numbers: &FixedBitSet,
        scope: &Scope,
        parts: &mut Parts,
        inputs: &Inputs,
    ) -> Result<(), Halt> {
        let view = key.views[place];
        let passed = &mut self.passed.entry((key.ghost, view)).or_default().steps;
        if numbers.is_subset(passed) {
            return Ok(());
        }

        let mut trace = Trace::default();
        for number in numbers.difference(passed) {
            let CheckedStep { member, action, observed } = self.steps[view as usize][number];
            let Parts { names, members, ghosts } = parts;
            let (before, renaming) = members.stored(member);
            let back = names.inverse(renaming);

            // The search keeps no effects, so the core takes the step again.
            let action = inputs.action(inputs.rename(action, back));
            let mut after = before.clone();
            trace.perform(scope, &mut after, action).map_err(|_| Halt::Suspicion(ASSERTIONS))?;

            let mut ghost = ghosts.rename(key.ghost, back);
            let next_ghosts =
                ghosts.during(names, ghost, ghosts.rename_observed(observed, back))?;
            for (done, next) in trace.actions(before, action, &after).iter().zip(next_ghosts) {
                let [old, new] = [ghost, next].map(|id| {
                    let (history, clients) = ghosts.get(id);
                    Facts::new(history, clients)
                });
                if let Some(change) = change_of(done) {
                    check_change(&self.of_steps, &change, &old, &new)?;
                }
                ghost = next;
            }
        }
        passed.union_with(numbers);
        Ok(())
    }

    /// Checks all states of a group.
    pub(super) fn check_states(
        &mut self,
        key: &Key,
        sets: &Sets,
        parts: &Parts,
    ) -> Result<(), Halt> {
        for (place, members) in sets.members[..parts.names.servers()].iter().enumerate() {
            self.check_members(key, place, members, parts)?;
        }
        self.check_replicas(key, sets, parts)
    }

    /// Checks some members of the server at a place, with the ghost state of a group.
    fn check_members(
        &mut self,
        key: &Key,
        place: usize,
        numbers: &FixedBitSet,
        parts: &Parts,
    ) -> Result<(), Halt> {
        let view = key.views[place];
        let passed = &mut self.passed.entry((key.ghost, view)).or_default().members;
        if numbers.is_subset(passed) {
            return Ok(());
        }

        for number in numbers.difference(passed) {
            let (server, renaming) = parts.members.stored(parts.members.with_view(view)[number]);
            let ghost = parts.ghosts.rename(key.ghost, parts.names.inverse(renaming));
            check_clauses(&self.of_servers, slice::from_ref(server), ghost, parts)?;
        }
        passed.union_with(numbers);
        Ok(())
    }

    /// Checks each combination of the distinct replicas of all servers. Many members share a replica.
    fn check_replicas(&mut self, key: &Key, sets: &Sets, parts: &Parts) -> Result<(), Halt> {
        if self.of_replicas.is_empty() {
            return Ok(());
        }
        let servers = 0..parts.names.servers();
        let choices: SmallVec<_, MAX_SERVERS> = servers
            .map(|place| self.replicas_of(key.views[place], &sets.members[place], parts))
            .collect();
        let (history, _) = parts.ghosts.get(key.ghost);
        let committed = self.committed.number(&history.committed);

        for combination in 0..choices.iter().map(SmallVec::len).product() {
            // The digits of this number select the replicas.
            let mut digits: usize = combination;
            let mut chosen = [0; MAX_SERVERS];
            for (replica, replicas) in chosen.iter_mut().zip(&choices) {
                *replica = replicas[digits % replicas.len()];
                digits /= replicas.len();
            }
            if !self.passed_replicas.insert((committed, chosen)) {
                continue;
            }

            // A clause needs the servers side by side, so they leave the table for a moment.
            let chosen = &chosen[..choices.len()];
            let take =
                |replica| self.examples.remove(replica).expect("each replica has an example");
            let servers = Vec::from_iter(chosen.iter().map(take));
            check_clauses(&self.of_replicas, &servers, key.ghost, parts)?;
            self.examples.extend(chosen.iter().copied().zip(servers));
        }
        Ok(())
    }

    /// Returns the distinct replicas of some members, and keeps an example of each.
    fn replicas_of(&mut self, view: Id, numbers: &FixedBitSet, parts: &Parts) -> SmallVec<Id, 8> {
        let Parts { names, members, .. } = parts;
        let ids = members.with_view(view);
        let mut replicas = SmallVec::new();
        for id in numbers.ones().map(|number| ids[number]) {
            let replica = members.get(id).replica;
            if !replicas.contains(&replica) {
                replicas.push(replica);
                self.examples.entry(replica).or_insert_with(|| members.server(names, id));
            }
        }
        replicas
    }
}

fn change_of<'a>(done: &ServerAction<'a>) -> Option<ServerChange<'a>> {
    ServerChange::of(done.before, done.action, Some(done.effects), done.after)
}

fn check_change(
    checks: &[(&'static str, Check)],
    change: &ServerChange<'_>,
    before: &Facts<'_>,
    after: &Facts<'_>,
) -> Result<(), Halt> {
    for (name, check) in checks {
        if let Check::ServerAndFacts { of, holds } = check
            && of(change)
        {
            holds(change, before, after).map_err(|_| Halt::Suspicion(name))?;
        }
    }
    Ok(())
}

fn check_clauses(
    clauses: &[(&'static str, Clause)],
    servers: &[Server],
    ghost: Id,
    parts: &Parts,
) -> Result<(), Halt> {
    let (history, clients) = parts.ghosts.get(ghost);
    let facts = Facts::new(history, clients);
    for (name, clause) in clauses {
        clause.holds(servers, &facts, &history.votes).map_err(|_| Halt::Suspicion(name))?;
    }
    Ok(())
}
