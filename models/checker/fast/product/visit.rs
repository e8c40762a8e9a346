//! The visit of a group: it takes every step of every member, with every message of the group.
//!
//! A step that keeps the key adds to the sets of the group, which may allow further steps. Any other
//! step is an *exit*. The exits wait until the sets are complete, because the next group inherits them.

use super::groups::{GroupId, Sets};
use super::key::{Change, Key};
use super::{Halt, Product};
use crate::fast::ids::{MessageId, RenamingId, ServerPartId};
use crate::fast::remembered_steps::StepResult;
use crate::fast::state::{FastAction, FastState, is_delivery};
use crate::fast::summary::place_of;
use crate::model::assumptions::CONTRADICTED;
use fixedbitset::FixedBitSet;
use rustc_hash::FxHashMap;
use stateright::Model;
use std::collections::hash_map::Entry;

/// A running visit.
struct Visit {
    key: Key,
    sets: Sets,
    /// The state in which a member takes its steps. They read none of its other servers.
    state: FastState,
    /// The progress of each server.
    worklists: Vec<Worklist>,
    exits: FxHashMap<Change, Exit>,
}

/// The members of one server, and the steps that they have taken in this visit.
struct Worklist {
    members: Vec<ServerPartId>,
    /// The number of members at the front that have taken their own steps, and got all of `delivered`.
    done: usize,
    delivered: FixedBitSet,
}

/// The results of all steps with the same change of the key.
#[derive(Default)]
struct Exit {
    /// The states of the acting server, by their numbers in its new view.
    members: FixedBitSet,
    sent: FixedBitSet,
}

impl Product<'_> {
    /// Completes the sets of a group, checks them, and passes them on to the next groups.
    pub(super) fn visit(&mut self, id: GroupId) -> Result<(), Halt> {
        let mut visit = self.begin_visit(id);

        let mut has_stepped = true;
        while has_stepped {
            has_stepped = false;
            for place in 0..self.server_count() {
                has_stepped |= self.take_new_steps(&mut visit, place)?;
            }
        }

        let members = Vec::from_iter(visit.worklists.iter().map(|list| &list.members[..]));
        self.check_states(&visit.key, &members)?;
        self.groups.finish_visit(id, visit.sets.clone());
        self.follow_exits(id, &visit)
    }

    fn begin_visit(&self, id: GroupId) -> Visit {
        let group = self.groups.get(id);
        let mut worklists = Vec::new();
        for (view, numbers) in group.key.views.iter().zip(&group.sets.members) {
            let members = numbers.ones().map(|number| self.views.server(*view, number)).collect();
            worklists.push(Worklist { members, done: 0, delivered: FixedBitSet::new() });
        }

        Visit {
            key: group.key,
            sets: group.sets.clone(),
            state: self.any_state(&group.key),
            worklists,
            exits: FxHashMap::default(),
        }
    }

    /// Gives the new messages of a server to its old members, and all its inputs to its new members.
    /// Returns whether anything was new.
    fn take_new_steps(&mut self, visit: &mut Visit, place: usize) -> Result<bool, Halt> {
        let endpoints = &self.model.steps.parts.endpoints;
        let is_addressed =
            |id: &usize| usize::from(endpoints.receiver(MessageId::at(*id))) == place;
        let inbox: FixedBitSet = visit.sets.messages.ones().filter(is_addressed).collect();

        let list = &mut visit.worklists[place];
        let old_members = list.done;
        let new_messages: FixedBitSet = inbox.difference(&list.delivered).collect();
        if new_messages.is_clear() && old_members == list.members.len() {
            return Ok(false);
        }

        if !new_messages.is_clear() {
            for index in 0..old_members {
                visit.state.servers[place] = visit.worklists[place].members[index];
                self.deliver(visit, place, &new_messages)?;
            }
        }

        // These steps can add further members to the end of the list.
        let mut index = old_members;
        while let Some(&member) = visit.worklists[place].members.get(index) {
            visit.state.servers[place] = member;
            self.take_own_steps(visit, place)?;
            self.deliver(visit, place, &inbox)?;
            index += 1;
        }

        visit.worklists[place].done = index;
        visit.worklists[place].delivered = inbox;
        Ok(true)
    }

    /// Takes the steps of a member that need no message.
    fn take_own_steps(&mut self, visit: &mut Visit, place: usize) -> Result<(), Halt> {
        let mut actions = Vec::new();
        self.model.actions(&visit.state, &mut actions);
        actions.retain(|action| usize::from(action.place) == place);
        actions.into_iter().try_for_each(|action| self.take_step(visit, action))
    }

    /// Delivers some messages to a member, except those that it is known to ignore.
    fn deliver(
        &mut self,
        visit: &mut Visit,
        place: usize,
        messages: &FixedBitSet,
    ) -> Result<(), Halt> {
        let mut open = messages.clone();
        open.difference_with(self.ignored_by(visit.state.servers[place]));
        for message in open.ones().map(MessageId::at) {
            self.take_step(visit, self.model.steps.deliver(message))?;
        }
        Ok(())
    }

    fn ignored_by(&mut self, server: ServerPartId) -> &mut FixedBitSet {
        let index = server.0 as usize;
        if self.ignored.len() <= index {
            self.ignored.resize(index + 1, FixedBitSet::new());
        }
        &mut self.ignored[index]
    }

    /// Takes one step, and adds its result to the group or to its exits.
    #[inline(always)]
    fn take_step(&mut self, visit: &mut Visit, action: FastAction) -> Result<(), Halt> {
        self.proceed()?;
        let model = self.model;
        let place = usize::from(action.place);

        let step = model.steps.step(&visit.state, action);
        if is_delivery(action.kind) && step.as_ref().is_none_or(|step| does_nothing(step.result)) {
            self.ignored_by(visit.state.acting(action)).grow_and_insert(action.message().index());
            return Ok(());
        }
        let effect = step.and_then(|step| model.effect_of::<true>(&visit.state, step));
        let Some(effect) = effect else { return Ok(()) };
        match effect.violated {
            Some(CONTRADICTED) => return Err(Halt::Contradicted),
            Some(property) => return Err(Halt::Suspicion(property)),
            None => {}
        }

        let result = effect.result;
        let member = self.views.locate(result.server);
        let change = Change {
            place,
            view: member.view,
            ghost: effect.ghost,
            budget_use: effect.budget_use,
            reigns: self.reigns.after(visit.key.reigns, result.before, result.server),
        };

        let messages = if change == visit.key.unchanged(place) {
            let members = &mut visit.sets.members[place];
            if !members.contains(member.number) {
                members.grow_and_insert(member.number);
                visit.worklists[place].members.push(result.server);
                self.groups.tally.add_members(1);
            }
            &mut visit.sets.messages
        } else {
            let exit = visit.exits.entry(change).or_default();
            exit.members.grow_and_insert(member.number);
            &mut exit.sent
        };
        result.sends.iter().for_each(|sent| messages.grow_and_insert(sent.index()));
        Ok(())
    }

    /// Adds the results of each exit to its group, with the other servers and the messages of this one.
    fn follow_exits(&mut self, from: GroupId, visit: &Visit) -> Result<(), Halt> {
        let symmetry = &self.model.steps.parts.symmetry;

        // The inherited sets are large, and many exits need them under the same renaming.
        let mut inherited: FxHashMap<RenamingId, Sets> = FxHashMap::default();

        for (change, exit) in &visit.exits {
            self.proceed()?;
            let (key, renamings) = self.canonical(&visit.key.after(change, &self.views));
            for renaming in renamings {
                let mut sets = match inherited.entry(renaming) {
                    Entry::Occupied(known) => known.get().clone(),
                    Entry::Vacant(slot) => {
                        slot.insert(self.rename_sets(&visit.key, &visit.sets, renaming)?).clone()
                    }
                };

                let place = place_of(symmetry.names(renaming)[change.place]);
                sets.members[place] = self.rename_members(change.view, &exit.members, renaming);
                sets.messages.union_with(&self.rename_messages(&exit.sent, renaming)?);
                self.groups.add(key, &sets, Some(from), || key.rank(&self.views, &self.reigns));
            }
        }
        Ok(())
    }
}

/// Returns whether a step changes nothing and sends nothing, whatever the ghost state is.
fn does_nothing(result: &StepResult) -> bool {
    let needs_more = result.reads_ghost || result.reads_cluster || result.violated.is_some();
    result.server == result.before && result.sends.is_empty() && !needs_more
}
