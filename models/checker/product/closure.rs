//! Tests that the groups of a finished search are closed: no step of any member leaves them.
//!
//! Closure is all that the argument for the search needs. This test establishes it anew, in the
//! plainest way. It has no queue and no worklists, and treats a step within a group like an exit. So a
//! bug in any of these parts of the search cannot cause a wrong pass.

use super::groups::{GroupId, Sets, insert, renamed_members};
use super::names::{Id, Renaming};
use super::{Halt, Product};
use crate::BudgetUse;
use fixedbitset::FixedBitSet;
use rustc_hash::FxHashMap;

/// The results of the steps of one server that have one label.
#[derive(Default)]
struct Results {
    members: FixedBitSet,
    sent: FixedBitSet,
    checked: FixedBitSet,
}

impl Product {
    /// Tests that the initial state lies in a group, and so does the result of each step in a group.
    pub(super) fn test_closure(&mut self) -> Result<(), Halt> {
        let (key, sets) = self.initial_group();
        let (first, renaming) = self.groups.find(&key, &self.parts).ok_or(Halt::NotClosed)?;
        let sets = sets.renamed(&key, renaming, &self.parts, &self.inputs);
        self.must_include(first, sets.members.iter(), &sets.messages, &BudgetUse::default())?;

        for id in 0..self.groups.len() {
            self.proceed()?;
            let mut renamed_sets = FxHashMap::default();
            for place in 0..self.parts.names.servers() {
                self.test_server(id, place, &mut renamed_sets)?;
            }
            self.brake.tally.add_retested();
        }
        Ok(())
    }

    /// Tests the steps of one server in a group, and that they and its members were checked.
    fn test_server(
        &mut self,
        id: GroupId,
        place: usize,
        renamed_sets: &mut FxHashMap<Renaming, Sets>,
    ) -> Result<(), Halt> {
        let all_results = self.results_by_label(id, place)?;
        let group = self.groups.get(id);
        let mut checked = FixedBitSet::new();

        for (label, results) in all_results {
            let label = self.steps.label(label);
            let spending = |kind| group.spent.spending(kind, &self.scope.bounds);
            let Some(spent) = label.spends.map_or(Some(group.spent), spending) else { continue };
            checked.union_with(&results.checked);

            let key = group.key.after(place, label, &mut self.parts)?;
            let Product { parts, inputs, .. } = &*self;
            let (next, renaming) = self.groups.find(&key, parts).ok_or(Halt::NotClosed)?;

            let rename = || group.sets.renamed(&group.key, renaming, parts, inputs);
            let inherited = &*renamed_sets.entry(renaming).or_insert_with(rename);
            let acting = renamed_members(&results.members, label.view, renaming, parts);
            let mut members = inherited.members.each_ref();
            members[parts.names.place(place, renaming)] = &acting;
            self.must_include(next, members.into_iter(), &inherited.messages, &spent)?;

            let messages = &self.groups.get(next).sets.messages;
            let mut sent = results.sent.ones().map(|sent| inputs.rename(sent as Id, renaming));
            must(sent.all(|message| messages.contains(message as usize)))?;
        }
        must(self.checks.have_passed(&group.key, place, &group.sets.members[place], &checked))
    }

    /// Returns the results of all steps of one server in a group.
    fn results_by_label(
        &mut self,
        id: GroupId,
        place: usize,
    ) -> Result<FxHashMap<Id, Results>, Halt> {
        let group = self.groups.get(id);
        let view = group.key.views[place];

        let (_, clients) = self.parts.ghosts.get(group.key.ghost);
        let mut offered = self.inputs.own(&self.scope.bounds.choices(&group.spent), clients.issued);
        for message in group.sets.messages.ones().map(|message| message as Id) {
            if self.inputs.receiver(message) == place {
                offered.grow_and_insert(self.inputs.of_message(view, message));
            }
        }

        let mut by_label = FxHashMap::<Id, Results>::default();
        for number in group.sets.members[place].ones() {
            let member = self.parts.members.with_view(view)[number];
            let steps = self.steps.of(member, &offered).ok_or(Halt::NotClosed)?;
            for step in steps.iter().filter(|step| offered.contains(step.input as usize)) {
                let results = by_label.entry(step.label).or_default();
                insert(&mut results.members, step.number);
                for message in self.steps.sent(step.trace) {
                    insert(&mut results.sent, *message);
                }
                if let Some(number) = step.checked {
                    insert(&mut results.checked, number);
                }
            }
        }
        Ok(by_label)
    }

    /// Fails unless a group includes these members and messages, and has spent no more of any budget.
    fn must_include<'a>(
        &self,
        id: GroupId,
        members: impl Iterator<Item = &'a FixedBitSet>,
        messages: &FixedBitSet,
        spent: &BudgetUse,
    ) -> Result<(), Halt> {
        let group = self.groups.get(id);
        must(members.zip(&group.sets.members).all(|(members, own)| members.is_subset(own)))?;
        must(messages.is_subset(&group.sets.messages))?;
        must(group.spent.0.iter().zip(&spent.0).all(|(least, spent)| least <= spent))
    }
}

const fn must(is_closed: bool) -> Result<(), Halt> {
    if is_closed { Ok(()) } else { Err(Halt::NotClosed) }
}
