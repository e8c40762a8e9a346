//! The question that `quorate show` asks, and the answers that its searches give.

use super::arguments::ShowArguments;
use super::space::Space;
use super::start::Start;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::terminal::note;
use quorate_cluster::{Action, Cluster, Server, Setup};
use quorate_core::Index;
use quorate_explorer::Target;
use quorate_models::{ADDED_BY_SEARCH, CheckOutcome, Counterexample, Step, StopReason, Stopper};
use quorate_specification::custom::{Defined, Properties};
use quorate_specification::{ASSERTIONS, Transition, Violation, continued, guarded, steps_of};
use std::time::Instant;

/// "Can the target happen?", with what all searches for it share.
pub(super) struct Question<'a> {
    pub(super) arguments: &'a ShowArguments,
    pub(super) line: &'a CommandLine,
    pub(super) target: Target,
    /// The end of the scenario of `--from`.
    pub(super) start: Option<Start>,
    pub(super) stopper: Stopper,
    /// The start of the time limit.
    pub(super) begun: Instant,
}

/// The result of a search.
pub(super) enum Answer {
    /// A run that ends with the target, or with a violation that the search met first.
    Found { run: Box<Counterexample>, origin: Origin },
    /// No state within these bounds has the target. Neither has any of the random runs, if they ran.
    Unreachable { searched: Vec<(Space, CheckOutcome)>, random_runs: Option<u64> },
    /// No calm schedule from the end of the scenario has the target, in any of so many states.
    NotInCalm { states: u64 },
    /// The calm schedules that were tried lack the target, but the scenario has outstanding messages
    /// or writes. The actions of `settling` finish them in one order.
    Unsettled { states: u64, settling: Vec<Action> },
    /// The search has stopped. `effort` says what it has looked at, such as "3,000 states".
    Incomplete { reason: StopReason, effort: String },
}

/// The search that has found a run.
pub(super) enum Origin {
    /// The search of all states within these bounds.
    Model(Box<Space>),
    /// A random run of a new cluster, with the line `setting` of its scenario.
    RandomRun { setting: String },
    /// The search from the end of a scenario, which has added this many steps to it.
    Scenario { name: String, added: usize, by: Continuation },
}

/// The searches from the end of a scenario.
pub(super) enum Continuation {
    /// The nearest states, and random runs.
    Unbounded,
    /// All calm schedules.
    Calm,
    /// All states within some bounds.
    Within { space: Box<Space>, is_shortest: bool },
}

impl Question<'_> {
    /// Returns the name of the target in the report.
    pub(super) const fn name(&self) -> &'static str {
        match self.target {
            Target::Goal(goal) => goal.name,
            Target::Situation(_) => "the situation",
        }
    }

    /// Returns the meaning of the goal, or the expression.
    pub(super) fn reading(&self) -> &str {
        match self.target {
            Target::Goal(goal) => goal.reading,
            Target::Situation(_) => self.arguments.until.as_deref().unwrap_or_default(),
        }
    }

    /// Tells the user where a search begins, such as "the model standard".
    pub(super) fn announce(&self, subject: &str) {
        let reading = Vec::from_iter(self.reading().split_whitespace()).join(" ");
        note(&format!("searching {subject} for {}: {reading}", self.name()));
    }

    /// Returns the negated expression. A goal has none.
    pub(super) fn formulas(&self) -> Properties {
        match &self.target {
            Target::Goal(_) => Properties::default(),
            Target::Situation(negated) => negated.clone(),
        }
    }

    /// Returns the name of the property that a run to the target violates.
    pub(super) fn property(&self) -> &'static str {
        match &self.target {
            Target::Goal(goal) => goal.name,
            Target::Situation(negated) => negated.names().next().expect("one expression"),
        }
    }

    /// Returns whether the search has bounds, although the user may have named none.
    pub(super) fn is_bounded(&self) -> bool {
        let needs_bounds = |start: &Start| {
            start.calm.is_some() && calm_invariant(&self.target, &start.cluster).is_none()
        };
        self.arguments.has_bounds() || self.start.as_ref().is_some_and(needs_bounds)
    }

    /// Performs a possible action. Returns the target or the failure with which it ends a search.
    pub(super) fn perform(
        &self,
        setup: &Setup,
        cluster: &mut Cluster,
        action: &Action,
    ) -> Option<Violation> {
        let before = cluster.clone();
        let result = match guarded(|| cluster.perform(&setup.parameters, action)) {
            Ok(performed) => performed.expect("the action is possible"),
            Err(why) => return Some(Violation { property: ASSERTIONS, why }),
        };

        let transition = Transition { before: &before, action, result: &result, after: cluster };
        match &self.target {
            Target::Goal(goal) => (goal.seen)(&transition)
                .then(|| Violation { property: goal.name, why: goal.reading.to_owned() }),
            Target::Situation(negated) => negated.check_next(&transition).err(),
        }
    }

    /// Performs the actions of a search again, and returns how they end it.
    pub(super) fn follow(
        &self,
        setup: &Setup,
        mut cluster: Cluster,
        actions: &[Action],
    ) -> Option<Violation> {
        actions.iter().find_map(|action| self.perform(setup, &mut cluster, action))
    }
}

/// Returns the negated expression of a question, if the states of a calm search can answer it. They
/// have the servers, but no history, and so lack the entries of snapshots.
pub(super) fn calm_invariant<'a>(target: &'a Target, start: &Cluster) -> Option<&'a Defined> {
    let Target::Situation(negated) = target else { return None };
    let invariant = negated.formulas().next()?;

    let has_snapshot = |server: &Server| {
        [&server.state.log, &server.disk.log]
            .iter()
            .any(|log| log.snapshot().last.index > Index::ZERO)
    };
    let reads = invariant.formula().reads();
    let needs_history = reads.history() || (reads.logs() && start.servers.iter().any(has_snapshot));
    (!needs_history && !invariant.formula().is_step()).then_some(invariant)
}

impl Answer {
    /// Returns the answer of a search that has added these actions to a scenario.
    pub(super) fn after(
        start: &Start,
        actions: &[Action],
        ending: Violation,
        by: Continuation,
    ) -> Answer {
        let origin = Origin::Scenario { name: start.name.clone(), added: actions.len(), by };
        Answer::of_script(continued(&start.text, ADDED_BY_SEARCH, actions), ending, origin)
    }

    /// Returns the answer of a search whose whole run is in this script.
    pub(super) fn of_script(script: String, ending: Violation, origin: Origin) -> Answer {
        let steps = steps_of(&script).expect("the search has performed these actions");
        let steps = steps.into_iter().map(|(action, did)| Step { action, did }).collect();
        let Violation { property, why } = ending;
        let run = Counterexample { property, why, steps, is_shortest: false, script };
        Answer::Found { run: Box::new(run), origin }
    }
}
