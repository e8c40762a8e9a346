//! Turns the checks of the plain model into stateright properties.
//!
//! A stateright property sees only a state. So a step that violates a property records its name in
//! [`PlainState::violated`], where the property finds it. The condition of a property is a function
//! pointer, which cannot capture that name, so macros create a function for each.

use super::{PlainModel, PlainState};
use crate::hashing::fingerprint;
use crate::model::additions::Additions;
use crate::model::assumptions::CONTRADICTED;
use crate::model::recoveries::RecoveryCheck;
use quorate_specification::properties::{self, Check, PropertyInfo};
use quorate_specification::recovery::RECOVERABILITY;
use quorate_specification::{ASSERTIONS, Refinement, Transition};
use stateright::{Model, Property};
use std::sync::atomic::Ordering;

/// The name by which the search knows all custom properties. `explain` tells them apart.
const CUSTOM: &str = "every custom property";

/// A model whose states contain those of the plain model.
pub(in crate::model) trait ContainsPlain: Model {
    /// Returns the plain parts of this model and of a state.
    fn plain<'a>(&'a self, state: &'a Self::State) -> (&'a PlainModel, &'a PlainState);
}

impl ContainsPlain for PlainModel {
    fn plain<'a>(&'a self, state: &'a PlainState) -> (&'a PlainModel, &'a PlainState) {
        (self, state)
    }
}

/// Creates a stateright property from a function of the plain model and its state.
macro_rules! property {
    ($name:expr, $holds:expr) => {
        Property::always($name, |model: &M, state| {
            let (model, state) = model.plain(state);
            $holds(model, state)
        })
    };
}

/// Creates the stateright property for a property of steps.
macro_rules! step_property {
    ($name:path) => {
        property!($name, |model: &PlainModel, state: &PlainState| {
            model.report_once($name, state.violated != Some($name))
        })
    };
}

/// Creates a stateright property for each property type.
macro_rules! stateright_properties {
    ($($property:ty),* $(,)?) => {
        vec![$(property!(<$property as properties::Property>::NAME, property_holds::<$property>)),*]
    };
}

impl PlainModel {
    /// Returns the properties of this model, for a model that contains it.
    pub(in crate::model) fn properties_of<M: ContainsPlain>(&self) -> Vec<Property<M>> {
        let mut all: Vec<Property<M>> =
            quorate_specification::for_each_property!(stateright_properties);
        all.retain(|property| self.checked.iter().any(|checked| checked.name == property.name));

        if self.checks_refinement {
            all.push(step_property!(quorate_specification::REFINEMENT));
            all.push(step_property!(quorate_specification::COUPLED));
        }
        if self.checks_refinement && self.extra_check.is_some() {
            all.push(step_property!(quorate_specification::FORMULAS));
        }

        all.extend(self.goal.map(|goal| property!(goal, misses_goal)));
        all.push(step_property!(ASSERTIONS));
        all.push(step_property!(CONTRADICTED));
        if !self.custom.is_empty() {
            all.push(property!(CUSTOM, custom_holds));
        }
        if self.recoveries.is_some() {
            all.push(property!(RECOVERABILITY, recovery_holds));
        }

        let additions = Additions {
            recovery: self.recoveries.is_some(),
            validation: false,
            extra_check: self.extra_check.is_some(),
        };
        all.extend(additions.refusal(self.selected.as_deref(), &self.bounds));
        all
    }

    /// Returns the first property that a step violates, if the state after it does not show it.
    pub(super) fn step_violation(
        &self,
        refinement: Option<&mut Refinement>,
        transition: &Transition<'_>,
    ) -> Option<&'static str> {
        let change = transition.server_change();
        let verdict = |check: &Check| check.step(transition, change.as_ref());
        let violated = properties::first_violation(self.checked.iter().copied(), verdict);
        let violated = violated.or_else(|| self.custom.check_step(transition).err());
        let violated = violated.map(|violation| violation.property);

        let Some(refinement) = refinement else { return violated };
        match refinement.check(transition, self.extra_check.as_deref()) {
            Ok(exercised) => {
                self.status.note_exercised(exercised);
                violated
            }
            Err(diverged) => violated.or(Some(diverged.property)),
        }
    }

    /// Returns `holds` until the first violation of a property, and then `true`, so that the search
    /// keeps the first violation.
    fn report_once(&self, name: &'static str, holds: bool) -> bool {
        if holds {
            return true;
        }

        let mut names = crate::property_names().chain([CUSTOM, CONTRADICTED]).chain(self.goal);
        let index = names.position(|known| known == name);
        let reported = index.and_then(|index| self.reported.get(index));
        reported.is_some_and(|reported| reported.swap(true, Ordering::Relaxed))
    }
}

/// Returns whether the cluster recovers from a state. Each set of servers is tested once. The
/// search knows all possibility properties by one name, and `explain` tells them apart.
fn recovery_holds(model: &PlainModel, state: &PlainState) -> bool {
    let cluster = &state.cluster;
    let recovers = |check: &RecoveryCheck| {
        let is_new = check.tested.insert(fingerprint(&cluster.servers));
        if !is_new {
            return true;
        }

        // The quick test uses the servers' own names. Only its failure needs the full one.
        let states = cluster.servers.iter().map(|server| &server.state);
        if !check.ends_at(cluster) && check.passes(states) {
            return true;
        }
        check.violated(cluster).is_none()
    };

    let holds = state.violated.is_some() || model.recoveries.as_ref().is_none_or(recovers);
    model.report_once(RECOVERABILITY, holds)
}

/// Returns whether the step to a state has missed the goal.
fn misses_goal(model: &PlainModel, state: &PlainState) -> bool {
    model.goal.is_none_or(|goal| model.report_once(goal, state.violated != Some(goal)))
}

/// Returns whether a state, and the step to it, have all custom properties.
fn custom_holds(model: &PlainModel, state: &PlainState) -> bool {
    let holds = !state.violated.is_some_and(|name| model.custom.reports(name))
        && model.custom.check_state(&state.cluster).is_ok();
    model.report_once(CUSTOM, holds)
}

/// Returns whether a state, and the step to it, have a property.
fn property_holds<P: properties::Property>(model: &PlainModel, state: &PlainState) -> bool {
    let holds =
        state.violated != Some(P::NAME) && PropertyInfo::of::<P>().state(&state.cluster).is_ok();
    model.report_once(P::NAME, holds)
}
