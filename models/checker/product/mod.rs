//! The product search: it checks the safety properties in a superset of the reachable states.
//!
//! Most states of a cluster differ only in choices that each server makes by itself: which of its
//! writes are pending, which pre-votes it has, and what it knows of its followers. An exact search
//! stores every combination of these choices. This search stores the choices of each server once.
//!
//! # Groups
//! The *view* of a server is its disk without the pending writes. A *group* has a [`Key`], which
//! consists of one view for each server, and the ghost state. For each server, the group holds a set of
//! its states with that view, the *members*. It also holds one set of messages, and the least use of
//! each budget with which any step has entered it.
//!
//! A group stands for every choice of one member for each server, with all its messages in flight.
//! So it costs the sum of the sizes of its sets, and covers their product.
//!
//! # Why nothing is missed
//! The claim is that each reachable state *lies in* some group: the group has its views and its ghost
//! state, includes its servers and its messages, and has used no more of any budget.
//!
//! 1. The initial state lies in the first group.
//! 2. Let a state lie in a group, and let one of its servers take a step. That step reads only this
//!    server, at most one message, the ghost state and the budgets. The search takes each such step of
//!    each member, so it takes this one.
//! 3. The search adds the changed server to the group of the new key, along with all members of the
//!    other servers, all messages, and those that the step sends. So the next state lies in that group.
//!
//! This uses no fact about Raft, so it holds for an edited core. It also holds whatever else a key
//! records. A key that records too little only lets states meet that no run has together.
//!
//! Each check of a step reads no more than the step and the ghost state. Each check of a state reads one
//! server and the ghost state, or the replicas of all servers. So the search checks each step and each
//! member with each of its ghost states, and each combination of distinct replicas.
//!
//! The search has two reductions, each with its test against the core: symmetry, and old votes. It drops
//! no message and erases no field.
//!
//! # What it cannot say
//! A group can hold combinations that no run reaches. So a failed check is only a *suspicion*, which
//! an exact search must decide. For the same reason, a goal in a group shows nothing.
//!
//! # Reading order
//! - `names`: numbers for values and their renamed versions
//! - `members`, `reigns` and `ghosts`: the parts of states, which `parts` holds together
//! - `inputs`, `trace` and `steps`: what one server can do
//! - `key` and `groups`: the groups
//! - `visit`: the steps of one group. `checks`: the properties in it
//! - `closure`: the test that no step leaves the groups, which follows every pass.

mod checks;
mod closure;
mod ghosts;
mod groups;
mod halt;
mod inputs;
mod key;
mod members;
mod names;
mod parts;
mod reigns;
mod steps;
#[cfg(test)]
mod tests;
mod trace;
mod visit;

pub(crate) use ghosts::KeptVotes;
pub(crate) use halt::{Brake, Halt, Tally};

use crate::fast::Guide;
use crate::hashing::hash_of_disk;
use crate::model::assumptions::Scope;
use crate::{Bounds, BudgetUse};
use checks::Checks;
use groups::{GroupId, Groups, Sets};
use inputs::Inputs;
use key::Key;
use parts::Parts;
use quorate_specification::properties::PropertyInfo;
use steps::Steps;

/// Returns what the search lacks for these bounds and properties, if anything.
pub(crate) fn unsupported(bounds: &Bounds, properties: &[&PropertyInfo]) -> Option<&'static str> {
    if !inputs::knows_all_actions(bounds) {
        return Some("a new kind of action");
    }
    if !properties.iter().copied().all(checks::can_check) {
        return Some("a property that reads whole clusters");
    }
    None
}

/// A product search of a model.
pub(crate) struct Product {
    scope: Scope,
    parts: Parts,
    inputs: Inputs,
    steps: Steps,
    checks: Checks,
    groups: Groups,
    brake: Brake,
    /// The group of the latest visit.
    current: GroupId,
}

impl Product {
    /// Prepares a search.
    ///
    /// # Panics
    /// Panics if the bounds or the properties are [`unsupported`].
    pub(crate) fn new(
        scope: &Scope,
        properties: &[&PropertyInfo],
        votes: KeptVotes,
        brake: Brake,
    ) -> Product {
        assert_eq!(unsupported(&scope.bounds, properties), None, "the caller has refused these");

        let parts = Parts::new(scope, votes);
        Product {
            inputs: Inputs::new(scope, &parts.names),
            steps: Steps::new(&parts.names),
            checks: Checks::new(properties),
            groups: Groups::default(),
            scope: scope.clone(),
            parts,
            brake,
            current: 0,
        }
    }

    /// Runs the search, and tests its result. `Ok` means that every check holds in every reachable state.
    pub(crate) fn run(&mut self) -> Result<(), Halt> {
        let result = self.search().and_then(|()| self.test_closure());
        self.report_work();
        result
    }

    /// Visits groups until none of them grows.
    fn search(&mut self) -> Result<(), Halt> {
        let (key, sets) = self.initial_group();
        let (first, _) = self.groups.find_or_add(&key, &BudgetUse::default(), &self.parts);
        self.groups.replace_sets(first, sets);
        self.groups.enqueue(first, &self.parts);

        let mut visit = visit::Visit::default();
        while let Some(group) = self.groups.take_queued() {
            self.current = group;
            self.visit(group, &mut visit)?;
        }
        Ok(())
    }

    /// Returns the key of the initial state, and sets with nothing but its servers.
    fn initial_group(&mut self) -> (Key, Sets) {
        let mut key = Key::default();
        let mut sets = Sets::default();
        for (place, server) in self.scope.initial.cluster.servers.iter().enumerate() {
            let id = self.parts.members.id(&self.parts.names, server);
            let member = self.parts.members.get(id);
            key.views[place] = member.view;
            sets.members[place].grow_and_insert(member.number as usize);
        }
        (key, sets)
    }

    /// Fails if the search must end.
    fn proceed(&self) -> Result<(), Halt> {
        self.report_work();
        self.brake.proceed()
    }

    fn report_work(&self) {
        self.brake.tally.note(self.groups.counts(), self.steps.taken());
    }

    /// After a suspicion, returns a guide through the groups that lead to it, under all names.
    pub(crate) fn guide(&self) -> Guide {
        let Parts { names, members, ghosts, .. } = &self.parts;
        let mut guide = Guide::default();
        for group in self.groups.leading_to(self.current) {
            for renaming in names.all() {
                let key = self.groups.get(group).key.renamed(renaming, &self.parts);
                let views = key.views[..names.servers()].iter().map(|view| members.view(*view));
                let disks = Vec::from_iter(
                    views.map(|view| hash_of_disk(view.id, view.term, view.voted_for, &view.log)),
                );
                let (history, clients) = ghosts.get(key.ghost);
                guide.allow(&disks, history, clients);
            }
        }
        guide
    }
}
