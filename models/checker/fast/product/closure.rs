//! Tests that the groups of a finished search are closed: no step of any member leaves them.
//!
//! Closure is all that the argument for the search needs. This test establishes it anew, in the
//! plainest way. It has no queue and no worklists, skips no ignored message, and treats a step within a
//! group like an exit. So a bug in any of these parts of the search cannot cause a wrong pass.

use super::groups::Sets;
use super::key::{Change, Key};
use super::{Halt, Product};
use crate::fast::ids::MessageId;
use rustc_hash::FxHashMap;
use stateright::Model;

impl Product<'_> {
    /// Tests that the initial state lies in a group, and so does the result of each step in a group.
    pub(super) fn test_closure(&mut self) -> Result<(), Halt> {
        let (key, sets) = self.smallest_group(&self.model.init_states()[0]);
        self.must_lie_in_a_group(&key, &sets)?;

        for id in 0..self.groups.len() {
            let key = self.groups.get(id).key;
            let sets = self.groups.get(id).sets.clone();
            for place in 0..self.server_count() {
                for (change, next) in self.successors(&key, &sets, place)? {
                    self.must_lie_in_a_group(&key.after(&change, &self.views), &next)?;
                }
            }
            self.groups.tally.add_retested();
        }
        Ok(())
    }

    /// Returns the sets after all steps of one server, by the change of the key.
    fn successors(
        &mut self,
        key: &Key,
        sets: &Sets,
        place: usize,
    ) -> Result<FxHashMap<Change, Sets>, Halt> {
        let model = self.model;
        let mut state = self.any_state(key);
        let messages = sets.messages.ones().map(MessageId::at);
        let endpoints = &model.steps.parts.endpoints;
        state.messages.extend(messages.filter(|id| usize::from(endpoints.receiver(*id)) == place));

        let mut without_server = sets.clone();
        without_server.members[place].clear();

        let mut successors = FxHashMap::default();
        let mut actions = Vec::new();
        for number in sets.members[place].ones() {
            self.proceed()?;
            state.servers[place] = self.views.server(key.views[place], number);
            model.actions(&state, &mut actions);

            for action in actions.drain(..).filter(|action| usize::from(action.place) == place) {
                let step = model.steps.step(&state, action);
                let effect = step.and_then(|step| model.effect_of::<true>(&state, step));
                let Some(effect) = effect else { continue };
                if effect.violated.is_some() {
                    return Err(Halt::NotClosed);
                }

                let result = effect.result;
                let member = self.views.locate(result.server);
                let change = Change {
                    place,
                    view: member.view,
                    ghost: effect.ghost,
                    budget_use: effect.budget_use,
                    reigns: self.reigns.after(key.reigns, result.before, result.server),
                };

                let next = successors.entry(change).or_insert_with(|| without_server.clone());
                next.members[place].grow_and_insert(member.number);
                result.sends.iter().for_each(|sent| next.messages.grow_and_insert(sent.index()));
            }
        }
        Ok(successors)
    }

    /// Fails unless the group of a key includes these sets, under each renaming that leads to it.
    fn must_lie_in_a_group(&mut self, key: &Key, sets: &Sets) -> Result<(), Halt> {
        let (canonical, renamings) = self.canonical(key);
        if renamings.is_empty() {
            return Err(Halt::NotClosed);
        }

        for renaming in renamings {
            let sets = self.rename_sets(key, sets, renaming)?;
            if !self.groups.find(&canonical).is_some_and(|group| group.sets.include(&sets)) {
                return Err(Halt::NotClosed);
            }
        }
        Ok(())
    }
}
