//! Tests each new step of the fast model against the assumptions of its reductions.
//!
//! **No test relies on another reduction.** The search takes a step under one set of names, and with
//! the dead field erased. So the test tries each value of that field under each renaming.

use super::state::is_delivery;
use super::steps::Steps;
use crate::BudgetUse;
use crate::model::assumptions::{Assumption, Contradiction};
use crate::model::atomic_step::{AtomicStep, PerformedAction};
use quorate_cluster::{Action, Cluster, Command, Server, State};
use quorate_core::{Input, Role, ServerSet};
use quorate_specification::assumptions::{Stepped, SymmetryTest, leader_inputs, remove_refused};
use quorate_specification::guarded;

impl Steps {
    /// Returns whether a server refuses every input that is meant for a leader, under all names. If
    /// it does not, the model tries these inputs one by one.
    #[cold]
    pub(super) fn refuses_all(&self, state: &State) -> bool {
        let setup = &self.parts.setup;
        let choices = &self.bounds.choices(&BudgetUse::default());
        let refuses = |state: State| {
            let numbers = 1..=self.bounds.commands + self.bounds.reads;
            let requests = numbers.map(|number| self.parts.request(number));
            let mut inputs = leader_inputs(setup, choices, &state, requests);
            remove_refused(&setup.parameters, &state, &mut inputs);
            inputs.is_empty()
        };

        let Some(test) = &self.symmetry else { return refuses(state.clone()) };
        let describe = || format!("{} answers requests differently", state.id);
        test.has_passed(state)
            || (refuses(state.clone()) && test.commutes(state, &refuses, &describe))
    }

    /// Returns whether a step is a plain refusal by a server that does not lead.
    pub(super) fn is_refusal(&self, place: usize, step: &AtomicStep) -> bool {
        let [PerformedAction { before, action, after, .. }] = &step.performed[..] else {
            return false;
        };
        let state = &before.servers[place].state;
        if state.role.is_leader()
            || is_delivery(action.kind())
            || after.servers[place].state != *state
        {
            return false;
        }

        let mut actions = vec![action.clone()];
        remove_refused(&self.parts.setup.parameters, state, &mut actions);
        actions.is_empty()
    }

    /// Returns whether the actions of a step of the server at a place meet all assumptions.
    pub(super) fn meets_assumptions(&self, place: usize, step: &AtomicStep) -> bool {
        if !self.scope.meets_term_step(step) || !self.keeps_first_configuration(place, step) {
            return false;
        }

        let performed = step.performed.iter().map(|done| (&done.before, &done.action));
        let failed = step.failed.iter().map(|(before, action)| (before, action));
        performed.chain(failed).all(|(before, action): (&Cluster, &Action)| {
            let server = &before.servers[place];
            match action.input() {
                Some(input) => self.step_passes(&(server.state.clone(), input), action),
                None => self.restart_passes(server, action),
            }
        })
    }

    /// Returns whether a step leaves the first configuration as it is, if the search assumes symmetry.
    /// The test of symmetry omits the renamings that change it.
    fn keeps_first_configuration(&self, place: usize, step: &AtomicStep) -> bool {
        let first = |cluster: &Cluster| cluster.servers[place].state.first_configuration;
        let mut changing =
            step.performed.iter().filter(|done| first(&done.before) != first(&done.after));
        let (Some(_), Some(done)) = (&self.symmetry, changing.next()) else { return true };

        let why = format!("the step `{}` changes the first configuration", done.action);
        self.scope.contradict(Contradiction::new(Assumption::Symmetry, why));
        false
    }

    /// Returns the test of symmetry, if the search needs it. A validating run has its own test, whose
    /// failure is a violation.
    fn symmetry_test(&self) -> Option<&SymmetryTest> {
        if self.checks.rename.is_some() { None } else { self.symmetry.as_deref() }
    }

    /// Returns whether a step of the core depends neither on dead fields nor on names.
    fn step_passes(&self, case: &(State, Input<Command>), action: &Action) -> bool {
        let test = self.symmetry_test();
        test.is_some_and(|test| test.has_passed(case))
            || (self.ignores_dead_field(case, action)
                && test.is_none_or(|test| test.step(&self.parts.setup.parameters, case)))
    }

    /// Returns whether the restart after a crash or a wipe does not depend on names.
    fn restart_passes(&self, server: &Server, action: &Action) -> bool {
        let test = self.symmetry_test();
        let mut after = server.clone();
        match action {
            Action::Crash { keep, .. } => drop(after.disk.crash(*keep)),
            Action::Wipe(_) => after.disk = Default::default(),
            _ => unreachable!("the fast model has no other fault of a server"),
        }

        let restart = |mut server: Server| guarded(|| server.restart()).ok().map(|()| server.state);
        let describe = || format!("{} restarts differently", server.state.id);
        test.is_none_or(|test| test.commutes(&after, &restart, &describe))
    }

    /// Returns whether a step is the same for every value of the field that the model erases, under
    /// all names.
    fn ignores_dead_field(&self, case: &(State, Input<Command>), action: &Action) -> bool {
        let (state, _) = case;
        if !self.parts.forgets_recently_heard || !state.role.is_leader() {
            return true;
        }

        let test = self.dead_field_symmetry.as_ref();
        if test.is_some_and(|test| test.has_passed(case)) {
            return true;
        }
        if let Some(usage) = self.use_of_dead_field(case) {
            let why = match usage {
                FieldUse::Read => format!("the step `{action}` reads `recently_heard`"),
                FieldUse::KeptAtTimeout => {
                    "the election timeout of a leader does not clear `recently_heard`".to_owned()
                }
            };
            self.scope.contradict(Contradiction::new(Assumption::DeadFields, why));
            return false;
        }

        let is_dead = |renamed| self.use_of_dead_field(&renamed).is_none();
        let describe = || format!("the step `{action}` depends on `recently_heard`");
        test.is_none_or(|test| test.commutes_with(case, &true, &is_dead, &describe))
    }

    /// Returns how a leader uses `recently_heard` in a step, if it does. Tests of recovery begin with
    /// the erased field, as after an election timeout, so that must clear it.
    fn use_of_dead_field(&self, (state, input): &(State, Input<Command>)) -> Option<FieldUse> {
        let step = |mut state: State, heard: ServerSet, input: Input<Command>| {
            set_heard(&mut state, heard);
            Stepped::of(&self.parts.setup.parameters, state, input)
        };
        let erasing = |state, heard| {
            let mut step = step(state, heard, input.clone())?;
            self.parts.forget_dead_fields(&mut step.state);
            Some(step)
        };

        let erased = erasing(state.clone(), ServerSet::EMPTY);
        let keeps_state = erased.as_ref().is_some_and(|step| step.state == *state);

        // A step that changes nothing returns a copy of the state, which the next value can use.
        let mut spare = None;
        for heard in &self.parts.erased_values {
            let stepped = erasing(spare.take().unwrap_or_else(|| state.clone()), *heard);
            if stepped != erased {
                return Some(FieldUse::Read);
            }
            if keeps_state {
                spare = stepped.map(|step| step.state);
            }
        }

        let remembers = |step: Stepped| {
            step.state.role.leader().is_some_and(|leader| !leader.recently_heard.is_empty())
        };
        let all = self.parts.setup.ids().collect::<ServerSet>();
        let timed_out = step(state.clone(), all, Input::ElectionTimeout);
        timed_out.is_some_and(remembers).then_some(FieldUse::KeptAtTimeout)
    }
}

/// A reason why `recently_heard` is not dead.
enum FieldUse {
    Read,
    KeptAtTimeout,
}

/// Sets `recently_heard`, if the server leads.
pub(super) fn set_heard(state: &mut State, heard: ServerSet) {
    if let Role::Leader(leader) = &mut state.role {
        leader.recently_heard = heard;
    }
}
