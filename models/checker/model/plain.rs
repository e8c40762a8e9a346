//! The plain model: each state is a whole cluster, without reductions.
//!
//! This is the simplest way to explore the core, and the reference for the fast model. Within the
//! bounds, it has exactly the behaviours of the cluster.

use crate::hashing::fingerprint;
use crate::model::additions::Additions;
use crate::model::assumptions::Scope;
use crate::model::atomic_step::{AtomicStep, PerformedAction, starts_election};
use crate::model::protocol_model::{self, ProtocolModel, ViolatingPath};
use crate::model::recoveries::{RecoveryCheck, TestedServers};
use crate::model::start_hook::Hook;
use crate::{ANY, Bounds, SearchStatus};
use quorate_cluster::{Action, ActionKind, Choices, Cluster, Setup};
use quorate_search::{Fingerprint, Resumable, Searchable};
use quorate_specification::assumptions::add_unrefused;
use quorate_specification::custom::Properties;
use quorate_specification::properties::{self, Check, PropertyInfo};
use quorate_specification::recovery::{Possibility, RECOVERABILITY};
use quorate_specification::{ASSERTIONS, ExtraCheck, Goal, Refinement, Transition};
use stateright::{Model, Path, Property};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The name by which the search knows all custom properties. `explain` tells them apart.
const CUSTOM: &str = "every custom property";

/// A state of the plain model.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PlainState {
    /// The cluster.
    pub cluster: Cluster,
    /// The use of each budget.
    pub budget_use: BudgetUse,
    /// The abstract protocol, if steps are compared with it.
    pub refinement: Option<Refinement>,
    /// The property that the step to this state violated, if the state itself does not show it.
    pub violated: Option<&'static str>,
}

/// The use of each budget so far.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct BudgetUse {
    /// The number of elections that servers have started.
    pub elections: u64,
    /// The number of crashes.
    pub crashes: u64,
    /// The number of disks that lost everything.
    pub wipes: u64,
    /// The number of commands.
    pub commands: u64,
    /// The number of reads.
    pub reads: u64,
    /// The number of duplicates.
    pub duplicates: u64,
    /// The number of heartbeats.
    pub heartbeats: u64,
    /// The number of accepted membership changes.
    pub changes: u64,
    /// The number of leadership transfers.
    pub transfers: u64,
}

impl BudgetUse {
    /// Returns the use after a transition. Unlimited budgets are not counted.
    fn after(mut self, transition: &Transition<'_>, bounds: &Bounds) -> BudgetUse {
        match transition.action.kind() {
            ActionKind::ElectionTimeout => {
                let started_election = starts_election(transition);
                self.elections += u64::from(started_election && bounds.elections != ANY);
            }
            ActionKind::Crash => self.crashes += u64::from(bounds.crashes != ANY),
            ActionKind::Wipe => self.wipes += 1,
            ActionKind::Propose => self.commands += 1,
            ActionKind::Read => self.reads += 1,
            ActionKind::Duplicate => self.duplicates += 1,
            ActionKind::HeartbeatTimeout => self.heartbeats += u64::from(bounds.heartbeats != ANY),
            // A refused request does not count.
            ActionKind::Change => self.changes += u64::from(changes_a_server(transition)),
            ActionKind::Transfer => self.transfers += u64::from(changes_a_server(transition)),
            ActionKind::Deliver
            | ActionKind::Drop
            | ActionKind::Sync
            | ActionKind::Cut
            | ActionKind::Heal
            | ActionKind::Compact => {}
        }
        self
    }
}

impl Bounds {
    /// Returns the actions that the remaining budgets allow.
    pub(crate) fn choices(&self, budget_use: &BudgetUse) -> Choices {
        let Bounds { crashes, wipes, commands, reads, duplicates, heartbeats, .. } = *self;
        let Bounds { changes, transfers, .. } = *self;
        let mut choices = Choices::all();
        choices.sync = self.sync;
        choices.snapshots = self.snapshots;
        choices.leader_timeouts = self.leader_timeouts;
        // The models add the requests that other servers do not just refuse.
        choices.ask_anyone = false;
        choices.changes = self.requested_changes;
        choices.offer(ActionKind::Change, budget_use.changes < changes);
        choices.offer(ActionKind::Transfer, budget_use.transfers < transfers);
        choices.offer(ActionKind::Crash, budget_use.crashes < crashes);
        choices.offer(ActionKind::Wipe, budget_use.wipes < wipes);
        choices.offer(ActionKind::Propose, budget_use.commands < commands);
        choices.offer(ActionKind::Read, budget_use.reads < reads);
        choices.offer(ActionKind::Duplicate, budget_use.duplicates < duplicates);
        choices.offer(ActionKind::HeartbeatTimeout, budget_use.heartbeats < heartbeats);
        choices
    }
}

fn changes_a_server(transition: &Transition<'_>) -> bool {
    transition.before.servers != transition.after.servers
}

/// The plain model of the protocol within some bounds.
#[derive(Debug)]
pub struct PlainModel {
    bounds: Bounds,
    setup: Setup,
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
    /// For each of [`property_names`](crate::property_names), and then for [`CUSTOM`] and the goal,
    /// whether a violation was reported.
    reported: Vec<AtomicBool>,
}

impl PlainModel {
    /// Creates a model that checks one property, the end-to-end properties, or all.
    ///
    /// If the model cannot check a property of this name, it violates
    /// [`SELECTION_IS_CHECKED`](crate::SELECTION_IS_CHECKED).
    pub fn new(bounds: Bounds, property: Option<&str>, status: SearchStatus) -> PlainModel {
        let names = crate::property_names().count() + 2;
        PlainModel {
            bounds,
            status,
            setup: bounds.setup(),
            selected: property.map(str::to_owned),
            checked: properties::PROPERTIES.iter().filter(|p| p.is_selected(property)).collect(),
            custom: Properties::default(),
            goal: None,
            checks_refinement: bounds.compares(property),
            extra_check: None,
            recoveries: None,
            reported: (0..names).map(|_| AtomicBool::new(false)).collect(),
        }
    }

    /// Creates a model in which a run that reaches a goal is a violation.
    pub(crate) fn with_goal(bounds: Bounds, goal: &'static Goal, status: SearchStatus) -> Self {
        PlainModel {
            checked: vec![&goal.never],
            goal: Some(goal.name),
            checks_refinement: false,
            ..PlainModel::new(bounds, None, status)
        }
    }

    /// Adds properties besides the built-in ones.
    #[must_use]
    pub(crate) fn with_custom(self, custom: &Properties) -> PlainModel {
        let selected = self.selected.filter(|name| !custom.contains(name));
        PlainModel { selected, custom: custom.clone(), ..self }
    }

    /// Adds a check of every abstract action, if there is one.
    #[must_use]
    pub fn with_extra_check(self, extra_check: Option<Arc<dyn ExtraCheck>>) -> PlainModel {
        PlainModel { extra_check, ..self }
    }

    /// Adds a recovery test for every set of servers, if `is_tested`.
    #[must_use]
    pub fn with_recovery(self, is_tested: bool) -> PlainModel {
        let scope = Scope::new(self.bounds);
        self.with_possibilities(if is_tested { Possibility::ALL } else { &[] }, &scope, None)
    }

    /// Tests these properties for every set of servers, and shows it to the hook.
    #[must_use]
    pub(crate) fn with_possibilities(
        self,
        possibilities: &[Possibility],
        scope: &Scope,
        hook: Hook<'_>,
    ) -> PlainModel {
        PlainModel { recoveries: RecoveryCheck::new(scope, possibilities, hook), ..self }
    }

    /// Returns the status of the search.
    pub const fn status(&self) -> &SearchStatus {
        &self.status
    }

    /// Lists the actions that the remaining budgets allow.
    pub(super) fn enabled_actions(&self, state: &PlainState, actions: &mut Vec<Action>) {
        let choices = self.bounds.choices(&state.budget_use);
        state.cluster.enabled_actions(&choices, actions);
        add_unrefused(&self.setup, &choices, &state.cluster, actions);
    }

    /// Returns whether a cluster is within the bounds on elections, terms and logs.
    fn is_within_bounds(&self, cluster: &Cluster, budget_use: &BudgetUse) -> bool {
        let Bounds { max_term, max_log, elections, .. } = self.bounds;
        let mut servers = cluster.servers.iter().map(|server| &server.state);
        budget_use.elections <= elections
            && servers.all(|state| {
                state.current_term.0 <= max_term && state.log.last_index().0 <= max_log
            })
    }

    /// Returns the state after an action, unless it leaves the bounds. Shows each transition of the
    /// step to `observe`.
    pub(super) fn step(
        &self,
        last: &PlainState,
        action: Action,
        observe: &mut dyn FnMut(&Transition<'_>),
    ) -> Option<PlainState> {
        let parameters = &self.setup.parameters;
        let step = AtomicStep::perform(last.cluster.clone(), parameters, &self.bounds, action);
        let AtomicStep { performed, failed } = step.ok()?;
        let mut next = PlainState { violated: failed.map(|_| ASSERTIONS), ..last.clone() };
        for performed in &performed {
            let transition = performed.transition();
            next.budget_use = next.budget_use.after(&transition, &self.bounds);
            if !self.is_within_bounds(&performed.after, &next.budget_use) {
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
        Some(next)
    }

    /// Returns the first property that a step violates, if the state after it does not show it.
    fn step_violation(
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
        let mut names = crate::property_names().chain([CUSTOM]).chain(self.goal);
        let index = names.position(|known| known == name);
        index.is_some_and(|index| self.reported[index].swap(true, Ordering::Relaxed))
    }
}

/// Returns whether the cluster recovers from a state. Each set of servers is tested once. The
/// search knows all possibility properties by one name, and `explain` tells them apart.
fn recovery_holds(model: &PlainModel, state: &PlainState) -> bool {
    let cluster = &state.cluster;
    let holds = |check: &RecoveryCheck| {
        !check.tested.insert(fingerprint(&cluster.servers))
            || (!check.ends_at(cluster)
                && check.passes(cluster.servers.iter().map(|server| &server.state)))
            || check.violated(cluster).is_none()
    };
    let holds = state.violated.is_some() || model.recoveries.as_ref().is_none_or(holds);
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

/// A model whose states contain those of the plain model.
pub(super) trait Whole: Model {
    /// Returns the plain parts of this model and of a state.
    fn plain<'a>(&'a self, state: &'a Self::State) -> (&'a PlainModel, &'a PlainState);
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
    pub(super) fn properties_of<M: Whole>(&self) -> Vec<Property<M>> {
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
        if !self.custom.is_empty() {
            all.push(property!(CUSTOM, custom_holds));
        }
        if self.recoveries.is_some() {
            all.push(property!(RECOVERABILITY, recovery_holds));
        }
        let (recovery, extra_check) = (self.recoveries.is_some(), self.extra_check.is_some());
        let additions = Additions { recovery, validation: false, extra_check };
        all.extend(additions.refusal(self.selected.as_deref(), &self.bounds));
        all
    }
}

impl Model for PlainModel {
    type State = PlainState;
    type Action = Action;

    fn init_states(&self) -> Vec<PlainState> {
        let cluster = Cluster::new(&self.setup);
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
        self.step(last, action, &mut |_| {}).inspect(|_| self.status.count_action(kind))
    }

    fn properties(&self) -> Vec<Property<PlainModel>> {
        self.properties_of()
    }
}

impl Whole for PlainModel {
    fn plain<'a>(&'a self, state: &'a PlainState) -> (&'a PlainModel, &'a PlainState) {
        (self, state)
    }
}

impl Searchable for PlainModel {
    fn fingerprint(state: &PlainState) -> Fingerprint {
        fingerprint(state)
    }
}

impl Resumable for PlainModel {
    fn follow(&self, state: &PlainState, name: u32) -> Option<(Action, PlainState)> {
        let mut actions = Vec::new();
        self.enabled_actions(state, &mut actions);
        let action = actions.into_iter().nth(name as usize)?;
        Some((action.clone(), self.step(state, action, &mut |_| {})?))
    }

    fn repeat_steps(&self, is_repeating: bool) {
        self.status.repeat_steps(is_repeating);
    }

    fn notes(&self) -> Vec<u8> {
        protocol_model::notes(self)
    }

    fn restore_notes(&self, notes: &[u8]) -> bool {
        protocol_model::restore_notes(self, notes)
    }

    fn goals(&self) -> u128 {
        self.status().reached_goals()
    }

    fn add_goals(&self, goals: u128) {
        self.status().add_goals(goals);
    }
}

impl ProtocolModel for PlainModel {
    fn status(&self) -> &SearchStatus {
        &self.status
    }

    fn recoveries(&self) -> Option<&TestedServers> {
        self.recoveries.as_ref().map(|check| &check.tested)
    }

    fn custom(&self) -> &Properties {
        &self.custom
    }

    fn unfold(&self, state: &PlainState, action: &Action) -> Vec<PerformedAction> {
        let (cluster, parameters) = (state.cluster.clone(), &self.setup.parameters);
        let step = AtomicStep::perform(cluster, parameters, &self.bounds, action.clone());
        step.expect("the action is enabled").performed
    }

    fn step_key(&self, state: &PlainState, action: &Action) -> Fingerprint {
        fingerprint(&(&state.cluster.servers, action))
    }

    fn explain(&self, discovered: &'static str, path: Path<PlainState, Action>) -> ViolatingPath {
        self.explain_actions(discovered, path.into_actions())
    }
}

impl PlainModel {
    /// Explains a violation at the end of these actions.
    pub(super) fn explain_actions(
        &self,
        discovered: &'static str,
        path: Vec<Action>,
    ) -> ViolatingPath {
        let mut cluster = Cluster::new(&self.setup);
        let mut actions = Vec::new();
        let none = Properties::default();
        let custom = if discovered == CUSTOM { &self.custom } else { &none };
        if let Err(violation) = custom.check_state(&cluster) {
            return (violation.property, actions);
        }
        for action in path {
            let parameters = &self.setup.parameters;
            let step = AtomicStep::perform(cluster.clone(), parameters, &self.bounds, action);
            let AtomicStep { performed, failed } = step.expect("the search performed this action");
            for performed in performed {
                let verdict = custom.check_next(&performed.transition());
                actions.push(performed.action);
                if let Err(violation) = verdict {
                    return (violation.property, actions);
                }
                cluster = performed.after;
            }
            actions.extend(failed.map(|(_, action)| action));
        }
        let check = self.recoveries.as_ref().filter(|_| discovered == RECOVERABILITY);
        (check.and_then(|check| check.violated(&cluster)).unwrap_or(discovered), actions)
    }
}
