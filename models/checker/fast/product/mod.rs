//! The product search: it checks the safety properties in a superset of the reachable states.
//!
//! Most states of a cluster differ only in choices that each server makes by itself: which of its
//! writes are pending, which pre-votes it has, and what it knows of its followers. An exact search
//! stores every combination of these choices. This search stores the choices of each server once.
//!
//! # Groups
//! The *view* of a server is its disk without the pending writes. A *group* has a [`Key`], which
//! consists of one view for each server, the ghost state, and the use of the budgets. For each server,
//! the group holds a set of its states with that view, the *members*. It also holds one set of messages.
//!
//! A group stands for every choice of one member for each server, with all its messages in flight.
//! So it costs the sum of the sizes of its sets, and covers their product.
//!
//! # Why nothing is missed
//! The claim is that each reachable state *lies in* some group: the group has its views, its ghost
//! state and its use of the budgets, and includes its servers and its messages.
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
//! Each check of a step reads no more than the step itself. Each check of a state reads one server and
//! the ghost state, or the replicas of all servers. So the search checks each member, and each
//! combination of distinct replicas.
//!
//! Three reductions of the fast model apply, each with its test against the core: symmetry, the dead
//! field, and old votes. No message is dropped.
//!
//! # What it cannot say
//! A group can hold combinations that no run reaches. So a failed check is only a *suspicion*, which
//! an exact search must decide. For the same reason, a goal in a group shows nothing.
//!
//! # Reading order
//! - `key`, with its `views` and `reigns`, and `groups`: the data
//! - `visit`: the steps of one group. `checks`: its states
//! - `renaming`: one group for all keys that differ only in the names of servers
//! - `closure`: the test that no step leaves the groups, which follows every pass.

mod checks;
mod closure;
mod groups;
mod key;
mod reigns;
mod renaming;
#[cfg(test)]
mod tests;
mod views;
mod visit;

pub(crate) use groups::Tally;

use super::guide::Guide;
use super::model::FastModel;
use super::state::FastState;
use crate::StopReason;
use fixedbitset::FixedBitSet;
use groups::{GroupId, Groups, Sets};
use key::Key;
use reigns::Reigns;
use renaming::Renamed;
use stateright::Model;
use views::Views;

/// The reason why a search does not pass.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Halt {
    /// This property fails in a group. No run need reach the failure.
    Suspicion(&'static str),
    /// The stopper of the model has cut the search.
    Stopped,
    /// The core contradicts an assumption, which the scope of the model names.
    Contradicted,
    /// A step could contradict a forgotten vote.
    NeedsOldVotes,
    /// The model has no numbers left for messages or pending writes.
    TooLarge,
    /// A step leaves the groups of a finished search, which is a bug in the checker.
    NotClosed,
}

/// A product search of a model.
pub(crate) struct Product<'a> {
    model: &'a FastModel,
    views: Views<'a>,
    reigns: Reigns<'a>,
    renamed: Renamed,
    groups: Groups<'a>,
    /// By the id of a server, the messages whose arrival does nothing there. Most messages are such.
    ignored: Vec<FixedBitSet>,
    /// The number of members at which the search stops.
    member_limit: Option<u64>,
    /// The group of the latest visit.
    current: GroupId,
}

impl<'a> Product<'a> {
    /// Prepares a search that counts its work in `tally`.
    ///
    /// # Panics
    /// Panics unless the model [suits the search](FastModel::suits_product).
    pub(crate) fn new(model: &'a FastModel, tally: &'a Tally) -> Product<'a> {
        assert!(model.suits_product(), "the caller has refused other checks");

        // No step is searched for a goal that counts as reached. Nobody may report these goals.
        model.steps.status.add_goals(!0);

        let parts = &model.steps.parts;
        Product {
            model,
            views: Views::new(parts),
            reigns: Reigns::new(parts),
            renamed: Renamed::default(),
            groups: Groups::new(tally),
            ignored: Vec::new(),
            member_limit: None,
            current: 0,
        }
    }

    /// Limits the sum of the members of all groups.
    pub(crate) fn with_member_limit(self, member_limit: Option<u64>) -> Product<'a> {
        Product { member_limit, ..self }
    }

    /// Runs the search, and tests its result. `Ok` means that every check holds in every reachable state.
    pub(crate) fn run(&mut self) -> Result<(), Halt> {
        self.search()?;
        self.test_closure()?;

        // A stopped model has no actions, so its groups would look closed.
        self.proceed()?;
        match self.model.steps.scope.contradiction() {
            Some(_) => Err(Halt::Contradicted),
            None => Ok(()),
        }
    }

    /// Visits groups until none of them grows.
    fn search(&mut self) -> Result<(), Halt> {
        let (key, sets) = self.smallest_group(&self.model.init_states()[0]);
        let (canonical, renamings) = self.canonical(&key);
        for renaming in renamings {
            let sets = self.rename_sets(&key, &sets, renaming)?;
            self.groups.add(canonical, &sets, None, || key.rank(&self.views, &self.reigns));
        }

        while let Some(group) = self.groups.take_queued() {
            self.current = group;
            self.visit(group)?;
        }
        Ok(())
    }

    /// Returns the key of a state without a past, and sets with nothing but its parts.
    fn smallest_group(&mut self, state: &FastState) -> (Key, Sets) {
        let mut key = Key::without_past(state.ghost, state.budget_use);
        let mut sets = Sets::empty(state.servers().len());
        for (place, server) in state.servers().iter().enumerate() {
            let member = self.views.locate(*server);
            key.views[place] = member.view;
            sets.members[place].grow_and_insert(member.number);
        }
        state.messages.iter().for_each(|message| sets.messages.grow_and_insert(message.index()));
        (key, sets)
    }

    /// Returns a state of a group without messages. Its servers are any ones with the views of the key.
    fn any_state(&self, key: &Key) -> FastState {
        let views = &key.views[..self.server_count()];
        let servers = Vec::from_iter(views.iter().map(|view| self.views.first(*view)));
        let state = self.model.steps.parts.assemble(&servers, key.ghost);
        FastState { budget_use: key.budget_use, ..state }
    }

    fn server_count(&self) -> usize {
        self.model.steps.bounds.servers.into()
    }

    /// Fails if the search must end.
    fn proceed(&self) -> Result<(), Halt> {
        let steps = &self.model.steps;
        if self.model.needs_old_votes() {
            return Err(Halt::NeedsOldVotes);
        }
        if steps.parts.is_nearly_full() {
            return Err(Halt::TooLarge);
        }
        if let Some(limit) = self.member_limit
            && self.groups.tally.members() >= limit
        {
            steps.status.stop(StopReason::States(limit));
        }
        if steps.status.may_continue() { Ok(()) } else { Err(Halt::Stopped) }
    }

    /// After a suspicion, returns a guide through the groups that lead to it, under all names.
    pub(crate) fn guide(&mut self) -> Guide {
        let parts = &self.model.steps.parts;
        let mut guide = Guide::default();
        for group in self.groups.leading_to(self.current) {
            let key = self.groups.get(group).key;
            for renaming in parts.symmetry.renamings() {
                let renamed = Key { views: self.rename_views(&key, renaming), ..key };
                guide.allow(parts, &self.any_state(&renamed));
            }
        }
        guide
    }
}

impl FastModel {
    /// Returns whether a product search evaluates all checks of this model.
    fn suits_product(&self) -> bool {
        let checks = &self.steps.checks;
        let reads_more = checks.reads_clusters() || self.states.read_whole_states();
        let has_additions = checks.refinement
            || !checks.custom.is_empty()
            || checks.extra.is_some()
            || self.states.recovery.is_some()
            || self.steps.scope.has_ordered_timers;
        // A second property means that the selected one is unknown to the model.
        !reads_more && !has_additions && self.properties().len() == 1
    }
}
