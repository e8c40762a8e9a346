//! The plain model: a stateright [`Model`] in which each state is a whole cluster.
//!
//! This is the simplest way to explore the core, and the reference for the fast model. It has no
//! reductions, so within the bounds it has exactly the behaviours of the cluster. It contains no
//! protocol logic either: [`AtomicStep`] gives each action to [`Cluster::perform`], which steps the
//! core.
//!
//! This file defines the states and the steps. `builder` selects what a model checks, `verdicts`
//! turns those checks into stateright properties, and `search` connects the model to our engines.

mod builder;
mod search;
mod verdicts;

pub(super) use verdicts::ContainsPlain;

use crate::model::assumptions::{CONTRADICTED, Scope};
use crate::model::atomic_step::AtomicStep;
use crate::model::recoveries::RecoveryCheck;
use crate::{Bounds, BudgetUse, InitialState, SearchStatus};
use quorate_cluster::{Action, Cluster};
use quorate_specification::assumptions::add_unrefused;
use quorate_specification::custom::Properties;
use quorate_specification::properties::PropertyInfo;
use quorate_specification::{ASSERTIONS, ExtraCheck, Refinement, Transition};
use stateright::{Model, Property};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

impl Model for PlainModel {
    type State = PlainState;
    type Action = Action;

    fn init_states(&self) -> Vec<PlainState> {
        let cluster = self.scope.initial.cluster.clone();
        let refinement = self.checks_refinement.then(|| Refinement::new(&cluster));
        vec![PlainState { cluster, budget_use: BudgetUse::default(), refinement, violated: None }]
    }

    fn actions(&self, state: &PlainState, actions: &mut Vec<Action>) {
        // A search needs no state after a violation, and none after it was stopped.
        if state.violated.is_none() && self.status.may_continue() {
            self.enabled_actions(state, actions);
        }
    }

    fn next_state(&self, last: &PlainState, action: Action) -> Option<PlainState> {
        let kind = action.kind();
        let next = self.step(last, action, &mut |_| {})?;
        self.status.count_action(kind, || next.cluster.servers != last.cluster.servers);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<PlainModel>> {
        self.properties_of()
    }
}

/// A state of the plain model.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PlainState {
    /// The cluster.
    pub cluster: Cluster,
    /// The use of each budget.
    #[doc(hidden)]
    pub budget_use: BudgetUse,
    /// The abstract protocol, if steps are compared with it.
    #[doc(hidden)]
    pub refinement: Option<Refinement>,
    /// The property that the step to this state violated, if the state itself does not show it.
    pub violated: Option<&'static str>,
}

/// The protocol as an ordinary stateright [`Model`], without reductions.
///
/// A state is a whole [`Cluster`]: servers, disks, network and clients. An [`Action`] is anything
/// that can happen next within the [`Bounds`]. The stateright properties are the safety properties
/// that `quorate list` explains. This program needs the crate `stateright` 0.31:
///
/// ```
/// use quorate_models::{Bounds, PlainModel};
/// use stateright::{Checker, Model};
///
/// let pair = quorate_models::find("pair").expect("a named model").bounds;
/// let model = PlainModel::within(Bounds { crashes: 0, ..pair });
///
/// model.checker().spawn_bfs().join().assert_properties();
/// ```
///
/// Such a search checks only safety. Unlike [`ModelCheck`](crate::ModelCheck), it does not check
/// liveness, or that the bounds allow anything to happen: without an election, every property holds.
/// A core that skips terms violates `AssumptionsOfTheSearch`, unless the model has its
/// [term step](PlainModel::term_step).
#[derive(Debug)]
pub struct PlainModel {
    bounds: Bounds,
    /// The initial state, and the bound on terms with its test. This model makes no other assumption of the scope.
    scope: Scope,
    /// The name that selects the properties, unless all are checked.
    selected: Option<String>,
    /// The properties that are checked.
    pub(crate) checked: Vec<&'static PropertyInfo>,
    /// The properties besides the built-in ones.
    custom: Properties,
    /// The name of the goal that counts as a violation.
    goal: Option<&'static str>,
    checks_refinement: bool,
    extra_check: Option<Arc<dyn ExtraCheck>>,
    /// The recovery tests, if the search includes them.
    recoveries: Option<RecoveryCheck>,
    status: SearchStatus,
    /// For each of [`property_names`](crate::property_names), and then for the custom properties,
    /// the assumptions and the goal, whether a violation was reported. It is empty for
    /// stateright's own users, who may evaluate a property again.
    reported: Vec<AtomicBool>,
}

impl PlainModel {
    /// Lists the actions that the remaining budgets allow.
    pub(super) fn enabled_actions(&self, state: &PlainState, actions: &mut Vec<Action>) {
        let choices = self.bounds.choices(&state.budget_use);
        state.cluster.enabled_actions(&choices, actions);

        let InitialState { setup, down, .. } = &*self.scope.initial;
        add_unrefused(setup, &choices, &state.cluster, actions);
        actions.retain(|action| action.server().is_none_or(|server| !down.contains(server)));
    }

    /// Returns the state after an action, unless it leaves the bounds. Shows each transition of the
    /// step to `observe`.
    pub(super) fn step(
        &self,
        last: &PlainState,
        action: Action,
        observe: &mut dyn FnMut(&Transition<'_>),
    ) -> Option<PlainState> {
        let parameters = &self.scope.initial.setup.parameters;
        let step = AtomicStep::perform(last.cluster.clone(), parameters, &self.bounds, action);
        let step = step.ok()?;
        if !self.scope.meets_term_step(&step) {
            // With a larger term step, this step may be within the bounds.
            return Some(PlainState { violated: Some(CONTRADICTED), ..last.clone() });
        }
        let AtomicStep { performed, failed } = step;

        // The syncs and snapshots within a step are transitions too, and each is checked.
        let mut next = PlainState { violated: failed.map(|_| ASSERTIONS), ..last.clone() };
        for performed in &performed {
            let transition = performed.transition();
            next.budget_use = next.budget_use.after(&transition, &self.bounds)?;
            if !performed.after.servers.iter().all(|server| self.scope.allows(&server.state)) {
                return None;
            }

            observe(&transition);
            self.status.note_goals(&transition);
            let violated = self.step_violation(next.refinement.as_mut(), &transition);
            next.violated = next.violated.or(violated);
        }

        if let Some(last) = performed.into_iter().next_back() {
            next.cluster = last.after;
        }
        next.cluster.servers.iter().for_each(|server| self.scope.terms.note(&server.state));
        Some(next)
    }

    /// Returns the status of the search.
    #[doc(hidden)]
    pub const fn status(&self) -> &SearchStatus {
        &self.status
    }
}
