//! The visit of a group: it takes every step of every member, with every message of the group.
//!
//! A step that keeps the key adds to the sets of the group, which may allow further steps. Any other
//! step is an *exit*. The exits wait until the sets are complete, because the next group inherits them.

use super::groups::{Arrival, GroupId, Sets, insert, renamed_members};
use super::inputs::Inputs;
use super::key::{Key, Label};
use super::names::{IDENTITY, Id, MAX_SERVERS, item_of};
use super::parts::Parts;
use super::steps::Learner;
use super::{Halt, Product};
use crate::{Bounds, BudgetUse};
use fixedbitset::FixedBitSet;
use rustc_hash::FxHashMap;
use smallvec::SmallVec;
use std::mem;

/// A running visit. The next one reuses its memory.
#[derive(Default)]
pub(super) struct Visit {
    key: Key,
    spent: BudgetUse,
    sets: Sets,
    /// The number of members with which the group has begun this visit.
    first_members: u64,
    worklists: [Worklist; MAX_SERVERS],
    /// By label, what its steps do in this group, if one has been taken.
    targets: Vec<Option<Target>>,
    /// The labels that have a target.
    labels: Vec<Id>,
    exits: Vec<Exit>,
}

/// The members of one server, and the inputs that they have taken in this visit.
#[derive(Default)]
struct Worklist {
    members: Vec<Id>,
    /// The number of members at the front that have taken all of `offered`.
    done: usize,
    offered: FixedBitSet,
    /// The inputs that no member has taken yet.
    fresh: FixedBitSet,
    /// The steps that must be checked with the ghost state.
    checked: FixedBitSet,
}

/// What the steps with one label do in the visited group.
#[derive(Clone, Copy)]
enum Target {
    OverBudget,
    Stays,
    /// The index of their exit.
    Exit(u32),
}

/// The results of all steps with one label that changes the key.
struct Exit {
    key: Key,
    spent: BudgetUse,
    place: usize,
    /// The states of the acting server, by their numbers in its new view.
    members: FixedBitSet,
    sent: SmallVec<Id, 8>,
}

impl Product {
    /// Completes the sets of a group, checks them, and passes them on to the next groups.
    pub(super) fn visit(&mut self, id: GroupId, visit: &mut Visit) -> Result<(), Halt> {
        self.proceed()?;
        self.begin_visit(id, visit);
        let servers = self.parts.names.servers();

        let mut has_stepped = true;
        while has_stepped {
            has_stepped = false;
            for place in 0..servers {
                has_stepped |= self.take_new_steps(visit, place)?;
            }
        }

        let Product { scope, parts, inputs, checks, .. } = self;
        for (place, list) in visit.worklists[..servers].iter().enumerate() {
            checks.check_steps(&visit.key, place, &list.checked, scope, parts, inputs)?;
        }
        checks.check_states(&visit.key, &visit.sets, parts)?;

        self.groups.replace_sets(id, visit.sets.clone());
        self.follow_exits(id, visit);
        Ok(())
    }

    fn begin_visit(&mut self, id: GroupId, visit: &mut Visit) {
        let group = self.groups.get(id);
        visit.key = group.key;
        visit.spent = group.spent;
        visit.sets = Sets::default();
        visit.exits.clear();
        for label in visit.labels.drain(..) {
            visit.targets[label as usize] = None;
        }

        let (_, clients) = self.parts.ghosts.get(group.key.ghost);
        let own_inputs = self.inputs.own(&self.scope.bounds.choices(&group.spent), clients.issued);
        for list in &mut visit.worklists[..self.parts.names.servers()] {
            list.members.clear();
            list.done = 0;
            list.offered.clear();
            list.fresh.clone_from(&own_inputs);
            list.checked.clear();
        }

        // Several renamings can lead to a group. It gets its sets under each of them, so that they do not
        // depend on which one a step has happened to take.
        visit.add_sets(&group.sets, &self.parts, &mut self.inputs);
        visit.first_members = visit.member_count();
        for renaming in self.parts.names.all().skip(1) {
            if group.key.is_kept_by(renaming, &self.parts) {
                let renamed = group.sets.renamed(&group.key, renaming, &self.parts, &self.inputs);
                visit.add_sets(&renamed, &self.parts, &mut self.inputs);
            }
        }
    }

    /// Gives the new inputs of a server to its old members, and all inputs to its new members. Returns
    /// whether anything was new.
    fn take_new_steps(&mut self, visit: &mut Visit, place: usize) -> Result<bool, Halt> {
        let list = &mut visit.worklists[place];
        let old_members = list.done;
        let fresh = mem::take(&mut list.fresh);
        if fresh.is_clear() && old_members == list.members.len() {
            return Ok(false);
        }
        let mut offered = mem::take(&mut list.offered);
        offered.union_with(&fresh);

        if !fresh.is_clear() {
            for index in 0..old_members {
                self.take_steps(visit, place, index, &fresh)?;
            }
        }

        // These steps can add further members to the end of the list.
        let mut index = old_members;
        while index < visit.worklists[place].members.len() {
            self.take_steps(visit, place, index, &offered)?;
            index += 1;
        }

        visit.worklists[place].done = index;
        visit.worklists[place].offered = offered;
        Ok(true)
    }

    /// Gives some inputs to a member, and adds the results to the group or to its exits.
    fn take_steps(
        &mut self,
        visit: &mut Visit,
        place: usize,
        index: usize,
        offered: &FixedBitSet,
    ) -> Result<(), Halt> {
        let member = visit.worklists[place].members[index];
        let Some(member_steps) = self.steps.of(member, offered) else {
            self.learn(member, offered, visit)?;
            return self.take_steps(visit, place, index, offered);
        };

        for step in member_steps.iter().filter(|step| offered.contains(step.input as usize)) {
            let target = match visit.targets.get(step.label as usize) {
                Some(Some(target)) => *target,
                _ => {
                    let label = self.steps.label(step.label);
                    let target = visit.aim(place, label, &self.scope.bounds, &mut self.parts)?;
                    *item_of(&mut visit.targets, step.label) = Some(target);
                    visit.labels.push(step.label);
                    target
                }
            };

            let sent = self.steps.sent(step.trace);
            match target {
                Target::OverBudget => continue,
                Target::Stays => {
                    visit.add_member(place, step.number, &self.parts);
                    sent.iter().for_each(|message| visit.add_message(*message, &mut self.inputs));
                }
                Target::Exit(exit) => visit.exits[exit as usize].add(step.number, sent),
            }
            if let Some(number) = step.checked {
                insert(&mut visit.worklists[place].checked, number);
            }
        }
        Ok(())
    }

    /// Lets the core take new steps. Only these can make a visit endless, so the limits apply here.
    fn learn(&mut self, member: Id, offered: &FixedBitSet, visit: &Visit) -> Result<(), Halt> {
        let mut counts = self.groups.counts();
        counts.members += visit.member_count() - visit.first_members;
        self.brake.tally.note(counts, self.steps.taken());
        self.brake.proceed()?;

        let Product { scope, parts, inputs, steps, checks, .. } = self;
        Learner { scope, parts, inputs, steps, checks }.learn(member, offered)
    }

    /// Adds the results of each exit to its group, with the other servers and the messages of this one.
    fn follow_exits(&mut self, from: GroupId, visit: &mut Visit) {
        let Product { parts, inputs, groups, .. } = self;

        // The inherited sets are large, and many exits need them under the same renaming.
        let mut renamed_sets = FxHashMap::default();

        for mut exit in visit.exits.drain(..) {
            let (id, renaming) = groups.find_or_add(&exit.key, &exit.spent, parts);
            let mut inherited = &visit.sets;
            if renaming != IDENTITY {
                let rename = || visit.sets.renamed(&visit.key, renaming, parts, inputs);
                inherited = renamed_sets.entry(renaming).or_insert_with(rename);
                let view = exit.key.views[exit.place];
                exit.members = renamed_members(&exit.members, view, renaming, parts);
                exit.sent.iter_mut().for_each(|sent| *sent = inputs.rename(*sent, renaming));
            }

            let Exit { members, sent, spent, .. } = &exit;
            let place = parts.names.place(exit.place, renaming);
            groups.add(id, &Arrival { from, inherited, place, members, sent, spent }, parts);
        }
    }
}

impl Visit {
    fn member_count(&self) -> u64 {
        self.worklists.iter().map(|list| list.members.len() as u64).sum()
    }

    fn add_sets(&mut self, sets: &Sets, parts: &Parts, inputs: &mut Inputs) {
        for place in 0..parts.names.servers() {
            self.sets.members[place].grow(sets.members[place].len());
            for number in sets.members[place].ones() {
                self.add_member(place, number as Id, parts);
            }
        }
        self.sets.messages.grow(sets.messages.len());
        for message in sets.messages.ones() {
            self.add_message(message as Id, inputs);
        }
    }

    #[inline(always)]
    fn add_member(&mut self, place: usize, number: Id, parts: &Parts) {
        if insert(&mut self.sets.members[place], number) {
            let ids = parts.members.with_view(self.key.views[place]);
            self.worklists[place].members.push(ids[number as usize]);
        }
    }

    #[inline(always)]
    fn add_message(&mut self, message: Id, inputs: &mut Inputs) {
        if insert(&mut self.sets.messages, message) {
            let place = inputs.receiver(message);
            let input = inputs.of_message(self.key.views[place], message);
            self.worklists[place].fresh.grow_and_insert(input);
        }
    }

    /// Returns what the steps with a label do. One that stays needs a unit, but spends none.
    fn aim(
        &mut self,
        place: usize,
        label: &Label,
        bounds: &Bounds,
        parts: &mut Parts,
    ) -> Result<Target, Halt> {
        let spent = label.spends.map_or(Some(self.spent), |kind| self.spent.spending(kind, bounds));
        let Some(spent) = spent else { return Ok(Target::OverBudget) };

        let key = self.key.after(place, label, parts)?;
        if key == self.key {
            return Ok(Target::Stays);
        }
        self.exits.push(Exit {
            key,
            spent,
            place,
            members: FixedBitSet::new(),
            sent: SmallVec::new(),
        });
        Ok(Target::Exit(self.exits.len() as u32 - 1))
    }
}

impl Exit {
    #[inline(always)]
    fn add(&mut self, number: Id, sent: &[Id]) {
        insert(&mut self.members, number);
        for message in sent {
            if !self.sent.contains(message) {
                self.sent.push(*message);
            }
        }
    }
}
