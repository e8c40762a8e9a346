//! Refinement: each step of a cluster is a sequence of abstract actions.
//!
//! Every durable write and every event names the abstract action that it performs
//! [AbadiLamport91]. So the check needs no search for a matching abstract step. It replays the
//! named actions and compares:
//! - The guards of each action must hold.
//! - The disk of each server must equal its durable state in the abstract protocol.
//! - Each sent message must state a fact.
//!
//! A write takes effect when it becomes durable, before the core learns of it. So the check first
//! replays the finished writes, and then the events of the step. A crash has no step: the writes
//! that survived have happened, the lost ones have not.
//!
//! [AbadiLamport91]: <https://doi.org/10.1016/0304-3975(91)90224-P>

pub(crate) mod coupling;
pub(crate) mod extra_check;
pub(crate) mod message_truth;
mod reconstruct;
mod symmetry;
pub(crate) mod whole_logs;

use crate::abstract_protocol::{Abstract, Exercised};
use crate::transition::{Transition, Violation};
use core::fmt;
use coupling::{coupled, coupled_server, nodes_are_disks};
use extra_check::{AbstractStep, ExtraCheck, FORMULAS};
use message_truth::{describe, is_fact};
use quorate_cluster::notation::Written;
use quorate_cluster::{Cluster, Command, History, Server, ServerStep};
use quorate_core::{AbstractAction, Applied, Event, Index, Payload};
use std::borrow::Cow;
use whole_logs::{committed_entries, whole_log, whole_server};

/// The name of the property that this module checks.
pub const REFINEMENT: &str = "Refinement";

/// The abstract protocol, which follows the steps of a cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Refinement {
    /// The state of the abstract protocol.
    pub abstract_state: Abstract<Command>,
}

impl Refinement {
    /// Begins with a cluster in any state. [`Abstract::reconstruct`] supplies the histories.
    pub fn new(cluster: &Cluster) -> Refinement {
        Refinement { abstract_state: Abstract::reconstruct(cluster) }
    }

    /// Begins with servers in the middle of a run, and gives their cluster the history that they
    /// show.
    pub fn resume(cluster: &mut Cluster) -> Refinement {
        cluster.history = History::default();
        let refinement = Refinement::new(cluster);
        let committed = committed_entries(cluster).into_owned();
        let history = History::assumed_of(&cluster.servers, |server| {
            let log = whole_log(&server.log, &committed);
            let (log, index, term) = (&log.entries(), server.commit_index, server.current_term);
            Some(refinement.abstract_state.chooser_of_prefix(log, index, term)?.term)
        });
        cluster.history = history;
        refinement
    }

    /// Follows a transition and checks the coupling of all servers. Returns the exercised guards.
    ///
    /// # Errors
    /// Returns the first violation. The abstract state is invalid afterwards.
    pub fn check(
        &mut self,
        transition: &Transition<'_>,
        extra_check: Option<&dyn ExtraCheck>,
    ) -> Result<Exercised, Violation> {
        let exercised = refine(&mut self.abstract_state, transition, extra_check)?;
        coupled(&self.abstract_state, transition.after)?;
        Ok(exercised)
    }

    /// Follows a transition like [`Refinement::check`], but checks only the server that acted.
    ///
    /// This is enough, because an action does not change what the coupling predicates read for the
    /// other servers: their own state, and facts, which stay true. A caller should call [`coupled`]
    /// from time to time, which would find a bug in this argument.
    ///
    /// # Errors
    /// Returns the first violation. The abstract state is invalid afterwards.
    pub fn follow(
        &mut self,
        transition: &Transition<'_>,
        extra_check: Option<&dyn ExtraCheck>,
    ) -> Result<Exercised, Violation> {
        let acting = transition.acting().and_then(|acting| transition.after.server(acting));
        let committed = &transition.after.history.committed;
        let acting = acting.map(|server| whole_server(server, committed));
        let comparison = Comparison::new(&mut self.abstract_state, transition, extra_check);
        let exercised = comparison.run(acting.iter().cloned())?;
        acting.map_or(Ok(()), |server| coupled_server(&self.abstract_state, &server, committed))?;
        Ok(exercised)
    }

    /// Follows a transition, and checks only the guards of its abstract actions.
    pub(crate) fn advance(&mut self, transition: &Transition<'_>) -> Result<(), Violation> {
        Comparison::new(&mut self.abstract_state, transition, None).replay()
    }
}

/// Replays the abstract actions of a transition, and compares the disks of all servers and the sent
/// messages with the result. Returns the exercised guards.
///
/// # Errors
/// Returns the first difference, or, as a violation of [`FORMULAS`], the objection of the extra
/// check. The abstract state is invalid afterwards.
pub fn refine(
    state: &mut Abstract<Command>,
    transition: &Transition<'_>,
    extra_check: Option<&dyn ExtraCheck>,
) -> Result<Exercised, Violation> {
    let Cluster { servers, history, .. } = transition.after;
    let servers = servers.iter().map(|server| whole_server(server, &history.committed));
    Comparison::new(state, transition, extra_check).run(servers)
}

/// Checks that every message in flight states a fact.
///
/// # Errors
/// Returns the first message that does not.
pub fn facts_hold(state: &Abstract<Command>, cluster: &Cluster) -> Result<(), Violation> {
    cluster.network.in_flight.keys().try_for_each(|envelope| {
        is_fact(state, envelope).map_err(|why| Violation {
            property: REFINEMENT,
            why: format!("in flight: {}", describe(envelope, &why)),
        })
    })
}

/// The comparison of one transition with the abstract protocol.
struct Comparison<'a, 't> {
    state: &'a mut Abstract<Command>,
    transition: &'a Transition<'t>,
    extra_check: Option<&'a dyn ExtraCheck>,
    exercised: Exercised,
}

impl<'a, 't> Comparison<'a, 't> {
    fn new(
        state: &'a mut Abstract<Command>,
        transition: &'a Transition<'t>,
        extra_check: Option<&'a dyn ExtraCheck>,
    ) -> Comparison<'a, 't> {
        Comparison { state, transition, extra_check, exercised: Exercised::default() }
    }

    fn violation(&self, property: &'static str, why: &str) -> Violation {
        Violation { property, why: format!("{}: {why}", self.transition.action.name()) }
    }

    fn diverged(&self, why: &str) -> Violation {
        self.violation(REFINEMENT, why)
    }

    /// Replays the abstract actions.
    fn replay(&mut self) -> Result<(), Violation> {
        let Transition { result, after, .. } = *self.transition;
        for action in &result.synced {
            self.perform(action, None, &"a write that became durable")?;
        }
        self.replay_restore()?;
        result.step.as_ref().map_or(Ok(()), |step| self.replay_events(step, after))
    }

    /// Replays the abstract actions, and compares the sent messages and the disks of some servers.
    fn run<'s>(
        mut self,
        mut servers: impl Iterator<Item = Cow<'s, Server>>,
    ) -> Result<Exercised, Violation> {
        self.replay()?;
        servers
            .try_for_each(|server| nodes_are_disks(self.state, &server))
            .map_err(|why| self.diverged(&why))?;
        let sent = self.transition.result.step.iter().flat_map(|step| &step.effects.send);
        for envelope in sent {
            is_fact(self.state, envelope)
                .map_err(|why| self.diverged(&describe(envelope, &why)))?;
            if let Some(extra_check) = self.extra_check {
                let agrees = extra_check.check_message(self.state, envelope);
                agrees.map_err(|why| self.violation(FORMULAS, &describe(envelope, &why)))?;
            }
        }
        Ok(self.exercised)
    }

    /// Applies the entries of the snapshot from which a server restored its state machine: a new
    /// one, or its own after a restart.
    fn replay_restore(&mut self) -> Result<(), Violation> {
        let Transition { before, result, after, .. } = *self.transition;
        let Some(server) = self.transition.acting() else { return Ok(()) };
        let last_applied =
            |cluster: &Cluster| cluster.server(server).map(|server| server.state.last_applied);
        let restored = match &result.step {
            Some(step) => step.effects.restore,
            None => last_applied(after),
        };
        let first = last_applied(before).unwrap_or_default().next();
        let mut indices = (first.0..=restored.unwrap_or_default().0).map(Index);
        let by = format_args!("a snapshot that {server} restored");
        indices
            .try_for_each(|index| self.perform(&AbstractAction::Apply { server, index }, None, &by))
    }

    /// Replays the events of a step. The state machine must receive exactly the applied entries.
    fn replay_events(&mut self, step: &ServerStep, after: &Cluster) -> Result<(), Violation> {
        let mut applied: Option<Applied> = None;
        for event in &step.effects.events {
            let Event::Performed(action) = event else { continue };
            let by = format_args!("an event of {}", step.server);
            self.perform(action, payload(action, step, after), &by)?;
            if let AbstractAction::Apply { index, .. } = action {
                let first = applied.map_or(*index, |applied| applied.first);
                applied = Some(Applied { first, last: *index });
            }
        }
        if applied != step.effects.apply {
            let [effect, applied] = [step.effects.apply, applied].map(|range| match range {
                Some(Applied { first, last }) => format!("{first} to {last}"),
                None => "nothing".to_owned(),
            });
            let why = format!("{} applies {effect}, but its events say {applied}", step.server);
            return Err(self.diverged(&why));
        }
        Ok(())
    }

    /// Performs an abstract action. `cause` describes the write or event that names it.
    fn perform(
        &mut self,
        action: &AbstractAction,
        payload: Option<Payload<Command>>,
        cause: &dyn fmt::Display,
    ) -> Result<(), Violation> {
        let before = self.extra_check.map(|check| (check, self.state.clone(), payload.clone()));
        let exercised = self.state.exercised_by(action);
        let performed = self.state.perform(action, payload);
        let written = Written(action);
        performed.map_err(|failed| self.diverged(&format!("{cause}: {written}: {failed}")))?;
        self.exercised.add(exercised);
        let Some((extra_check, before, payload)) = before else { return Ok(()) };
        let payload = payload.as_ref();
        let step = AbstractStep { before: &before, action, payload, after: self.state };
        let agrees = extra_check.check_step(&step);
        agrees.map_err(|why| self.violation(FORMULAS, &format!("{cause}: {written}: {why}")))
    }
}

/// Returns the entry that a leader has appended in a step.
fn payload(
    action: &AbstractAction,
    step: &ServerStep,
    after: &Cluster,
) -> Option<Payload<Command>> {
    let (AbstractAction::LeaderAppend { index, .. }
    | AbstractAction::ChangeConfiguration { index, .. }) = action
    else {
        return None;
    };
    let entry = after.server(step.server)?.state.log.get(*index)?;
    Some(entry.payload.clone())
}
