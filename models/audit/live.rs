//! Audits servers that run in this process.

#[cfg(test)]
mod tests;

use crate::input::RecordedInput;
use crate::recording_1::Version;
use crate::run::Run;
use quorate_cluster::{Action, NetworkKind, Setup};
use quorate_core::{Configuration, Input, Message, Parameters, ServerId, State};
use quorate_runtime::Recorder;
use quorate_specification::{Violation, property_names, script};
use rustc_hash::FxHashSet;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Checks every step of several servers while they run.
///
/// The order of the calls is the order of the steps. So the audit includes the property that reads
/// are never stale. Clones share the audit.
#[derive(Clone, Debug)]
pub struct LiveAudit(Arc<Mutex<Audit>>);

#[derive(Debug)]
struct Audit {
    setup: Setup,
    run: Run,
    steps: u64,
    finding: Option<Finding>,
}

/// The first violation of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The violated property, and the reason.
    pub violation: Violation,
    /// The server that took the step.
    pub server: ServerId,
    /// The number of the step. Starts of servers count.
    pub step: u64,
    /// The action in the notation of scenarios, unless it is impossible.
    pub action: Option<String>,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Finding { violation: Violation { property, why }, server, step, action } = self;
        write!(f, "step {step}, of {server}, violates {property}: {why}")?;
        action.as_ref().map_or(Ok(()), |action| write!(f, "\n  {action}"))
    }
}

impl LiveAudit {
    /// Begins with a cluster of the servers n1, n2, ... that has never run.
    ///
    /// # Panics
    /// If the number of servers is not 1 to 7.
    pub fn new(servers: u8, parameters: Parameters) -> LiveAudit {
        LiveAudit::with_newcomers(servers, 0, parameters)
    }

    /// Begins with a cluster that has never run, with the initial members n1, n2, ... The newcomers
    /// take the next ids, and can join later.
    ///
    /// # Panics
    /// If the number of servers is not 1 to 7.
    pub fn with_newcomers(founders: u8, newcomers: u8, parameters: Parameters) -> LiveAudit {
        let setup = Setup::new(founders + newcomers, NetworkKind::Faulty, parameters);
        LiveAudit::of(Setup { voters: founders, ..setup })
    }

    fn of(setup: Setup) -> LiveAudit {
        let mut run = Run::new(setup, None);
        run.actions = Some(Vec::new());
        LiveAudit(Arc::new(Mutex::new(Audit { setup, run, steps: 0, finding: None })))
    }

    fn lock(&self) -> MutexGuard<'_, Audit> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the configuration of the cluster.
    pub fn configuration(&self) -> Configuration {
        self.lock().setup.configuration()
    }

    /// Returns the recorder for one incarnation of a server. The server must recover the state that
    /// its last incarnation has left on the disk.
    pub fn recorder<C: 'static>(&self) -> Box<dyn Recorder<C>> {
        Box::new(LiveRecorder(self.clone()))
    }

    /// Returns the number of checked steps.
    pub fn steps(&self) -> u64 {
        self.lock().steps
    }

    /// Returns the first violation. The audit ends there.
    pub fn finding(&self) -> Option<Finding> {
        self.lock().finding.clone()
    }

    /// Returns the run so far as a scenario for `quorate replay`.
    pub fn scenario(&self) -> String {
        let audit = self.lock();
        let violated = audit.finding.as_ref().map(|finding| finding.violation.property);
        let violated = violated.filter(|property| property_names().any(|known| known == *property));
        let mut actions = audit.run.actions.clone().unwrap_or_default();
        keep_repeated_requests_in_flight(&mut actions);
        script(&audit.setup, &actions, violated)
    }
}

/// A scenario has no runtime that repeats a vote request. So each arrival but the last one becomes
/// a duplicate, which leaves the request in flight.
fn keep_repeated_requests_in_flight(actions: &mut [Action]) {
    let mut arrives_later = FxHashSet::default();
    for action in actions.iter_mut().rev() {
        if let Action::Deliver(envelope) = action
            && matches!(envelope.message, Message::RequestVote { .. })
            && !arrives_later.insert(envelope.clone())
        {
            *action = Action::Duplicate(envelope.clone());
        }
    }
}

impl Audit {
    /// Takes a step, unless the audit has ended.
    fn step(&mut self, server: ServerId, step: impl FnOnce(&mut Run) -> Result<(), Violation>) {
        if self.finding.is_some() {
            return;
        }
        self.steps += 1;
        let count = |run: &Run| run.actions.as_ref().map_or(0, Vec::len);
        let before = count(&self.run);
        if let Err(violation) = step(&mut self.run) {
            let is_noted = count(&self.run) > before;
            let action = self.run.actions.iter().flatten().last().filter(|_| is_noted);
            let action = action.map(ToString::to_string);
            self.finding = Some(Finding { violation, server, step: self.steps, action });
        }
    }
}

/// Passes the inputs of one server to the audit.
#[derive(Debug)]
struct LiveRecorder(LiveAudit);

impl<C: 'static> Recorder<C> for LiveRecorder {
    fn begin(&mut self, parameters: &Parameters, state: &State<C>) {
        let mut audit = self.0.lock();
        let expected = audit.setup.parameters;
        assert_eq!(*parameters, expected, "all servers have the parameters of the audit");
        audit.step(state.id, |run| run.restart(state));
    }

    fn record(&mut self, state: &State<C>, input: &Input<C>) {
        self.0.lock().step(state.id, |run| {
            run.compare(state)?;
            run.step(state.id, &RecordedInput::from(input), Version::Current)
        });
    }
}
