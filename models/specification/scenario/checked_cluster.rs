//! A cluster that checks all properties after each action.

use super::Scenario;
use super::describe::{describe_effects, describe_outcomes};
use super::run_checks::RunChecks;
use super::stepper::Stepper;
use crate::assertions::ASSERTIONS;
use crate::custom::Properties;
use crate::properties::{self, PropertyInfo};
use crate::refinement::Refinement;
use crate::transition::{Transition, Violation};
use quorate_cluster::{Action, Cluster, Entry, InvalidAction, Setup};
use quorate_core::{Outcome, Payload, RequestId, ServerId};
use std::collections::BTreeMap;

/// A cluster with the state of the abstract protocol.
#[derive(Clone, Debug)]
pub struct CheckedCluster {
    pub(super) setup: Setup,
    pub(super) stepper: Stepper,
    checks: RunChecks,
    /// The properties besides the built-in ones. They always read whole logs.
    custom: Properties,
    /// Whether the last action and the state after it have passed those properties.
    has_passed_custom: bool,
    /// The answers to clients.
    pub(super) answers: BTreeMap<RequestId, Outcome>,
    /// The property that the scenario expects to be violated.
    pub(super) expected: Option<String>,
}

/// The results of an action.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Observed {
    /// All effects, one line each.
    pub(super) effects: Vec<String>,
    /// The effects that clients and operators see, one line each.
    pub(super) outcomes: Vec<String>,
    /// The server that took a step or restarted.
    pub(super) acting: Option<ServerId>,
    /// The expected violation if there is one, or else the first.
    pub(super) violation: Option<Violation>,
}

impl CheckedCluster {
    /// Returns the cluster in which a scenario starts.
    pub fn begin(scenario: &Scenario) -> CheckedCluster {
        let mut cluster = Cluster::new(&scenario.setup);
        for server in &scenario.start {
            let place = server.state.id.get() as usize - 1;
            cluster.servers[place] = server.clone();
        }
        let refinement = Refinement::resume(&mut cluster);
        cluster.clients.issued = last_command(&cluster);
        let expected = scenario.expected_violation().map(str::to_owned);
        let setup = scenario.setup;
        let stepper = Stepper::new(setup.parameters, cluster);
        let checks = RunChecks::new(setup, refinement);
        let custom = scenario.properties.clone();
        CheckedCluster {
            setup,
            stepper,
            checks,
            custom,
            has_passed_custom: false,
            answers: BTreeMap::new(),
            expected,
        }
    }

    /// Returns the current state of the cluster.
    pub const fn cluster(&self) -> &Cluster {
        &self.stepper.cluster
    }

    /// Checks the initial state.
    pub(super) fn check_start(&self) -> Result<(), Violation> {
        let cluster = self.cluster();
        let built_in = properties::check_state(cluster).and_then(|()| self.checks.coupled(cluster));
        let violations = built_in.err().into_iter().chain(self.custom.violations_in(cluster));
        expected_or_first(violations, self.expected.as_deref()).map_or(Ok(()), Err)
    }

    /// Checks the last state.
    pub(super) fn check_end(&self) -> Result<(), Violation> {
        self.checks.check_end(self.cluster())
    }

    /// Performs an action and checks everything.
    pub(super) fn perform(&mut self, action: &Action) -> Result<Observed, InvalidAction> {
        let observed = self.stepper.perform(action, |transition| {
            let replies = transition.result.step.iter().flat_map(|step| &step.effects.reply);
            self.answers.extend(replies.map(|reply| (reply.request, reply.outcome)));
            let (failed, expected) =
                (self.checks.check(transition).err(), self.expected.as_deref());
            let built_in =
                failed.and_then(|failed| violation_in(transition, failed.diverged, expected));
            let custom: Vec<_> =
                self.custom.next_violations(transition, self.has_passed_custom).collect();
            self.has_passed_custom = custom.is_empty();
            let violations = built_in.into_iter().chain(custom);
            Observed {
                effects: describe_effects(transition),
                outcomes: describe_outcomes(transition),
                acting: transition.acting(),
                violation: expected_or_first(violations, expected),
            }
        })?;
        // A failed assertion leaves a state that nothing has checked.
        self.has_passed_custom &= observed.is_ok();
        Ok(observed.unwrap_or_else(|why| Observed {
            violation: Some(Violation { property: ASSERTIONS, why }),
            ..Observed::default()
        }))
    }
}

fn expected_or_first(
    violations: impl Iterator<Item = Violation>,
    expected: Option<&str>,
) -> Option<Violation> {
    violations.min_by_key(|violation| expected != Some(violation.property))
}

/// Returns the expected violation if the transition causes it, or else the first. `diverged` is the
/// violation of the refinement.
fn violation_in(
    transition: &Transition<'_>,
    diverged: Option<Violation>,
    expected: Option<&str>,
) -> Option<Violation> {
    let violates = |property: &PropertyInfo| {
        let holds = property.step(transition).and_then(|()| property.state(transition.after));
        holds.err().map(|why| Violation { property: property.name, why })
    };
    let is_expected = |violation: &Violation| expected == Some(violation.property);
    let expected_divergence = diverged.clone().filter(is_expected);
    expected_divergence
        .or_else(|| violates(properties::find(expected?)?))
        .or_else(|| properties::check_step(transition).err())
        .or_else(|| properties::check_state(transition.after).err())
        .or(diverged)
}

/// Returns the greatest number of a command in any log. New requests continue from there.
fn last_command(cluster: &Cluster) -> u64 {
    let number = |entry: &Entry| match entry.payload {
        Payload::NoOp | Payload::Membership(_) => 0,
        Payload::Command(command) => command.0,
    };
    let entries = cluster.servers.iter().flat_map(|server| {
        let pending = server.disk.pending_writes.iter().flat_map(|write| &write.entries);
        server.disk.log.indexed_entries().map(|(_, entry)| entry).chain(pending)
    });
    entries.map(number).max().unwrap_or(0)
}
