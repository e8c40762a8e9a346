//! Runs a scenario on the core and checks all properties after each action.
//!
//! The first violation ends the run. If the script expects the violation of one property, the run
//! continues until that one, and other violations are recorded. They are reported if the expected
//! violation does not happen.

use super::calm::{Liveness, Refutation};
use super::checked_cluster::{CheckedCluster, Observed};
use super::expectation::Expectation;
use super::pattern::{Pattern, everything_in_flight};
use super::{
    Command, Handling, Instruction, MAX_ACTIONS, Scenario, ScenarioError, too_many_actions,
};
use crate::assertions::ASSERTIONS;
use crate::convergence::CONVERGENCE;
use crate::recovery::Possibility;
use crate::transition::Violation;
use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, Cluster, Envelope, NetworkKind};
use quorate_core::{Parameters, Role, ServerId, ServerSet, Term};

/// One action of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Performed {
    /// The line of the script that caused the action.
    pub(crate) line: usize,
    /// The action.
    pub action: Action,
    /// The parameters of the servers.
    #[doc(hidden)]
    pub parameters: Parameters,
    /// The results of the action.
    pub(super) observed: Observed,
}

/// A finished run.
#[derive(Clone, Debug)]
pub struct Replay {
    /// All actions, in order.
    pub performed: Vec<Performed>,
    /// The violation that ended the run, or else the first.
    pub violation: Option<Violation>,
    /// The first violation of each property that was not expected, with its line in the script. The
    /// line is 0 for a violation of the initial state.
    pub(super) other_violations: Vec<(usize, Violation)>,
    /// The property that the script expects to be violated.
    pub expected: Option<String>,
    /// The cluster at the end.
    pub end: Cluster,
    /// The cluster at the start. A record repeats the actions from there.
    pub(super) start: Cluster,
    /// The calm schedule that violates a property, if the run has come to look for one.
    pub(super) refutation: Option<Refutation>,
}

impl Replay {
    /// Returns the first violation of each property that the run has passed on its way to the
    /// expected one.
    pub fn unexpected(&self) -> impl Iterator<Item = &Violation> {
        self.other_violations.iter().map(|(_, violation)| violation)
    }

    /// Checks that the run violated exactly the expected property, or none.
    ///
    /// # Errors
    /// Returns the violation that happened instead.
    pub fn as_expected(&self) -> Result<(), String> {
        match (&self.violation, &self.expected) {
            (None, None) => Ok(()),
            (Some(found), Some(expected)) if found.property == expected => Ok(()),
            (Some(found), None) => Err(format!("violated {}: {}", found.property, found.why)),
            (Some(found), Some(expected)) => Err(format!(
                "violated {}: {}; expected a violation of {expected}",
                found.property, found.why
            )),
            (None, Some(expected)) => {
                Err(format!("violated nothing; expected a violation of {expected}"))
            }
        }
    }
}

/// Runs a scenario to its end, or to a violation.
///
/// # Errors
/// Returns the first line whose action is impossible, or whose expectation is not met. Without a
/// `calm` line, a run that violates nothing refuses its temporal formulas.
pub fn replay(scenario: &Scenario) -> Result<Replay, ScenarioError> {
    let Run { checked, performed, violation, other_violations, liveness, .. } =
        run(scenario, true)?;
    let CheckedCluster { stepper, expected, .. } = checked;
    let (start, end) = (CheckedCluster::begin(scenario).stepper.cluster, stepper.cluster);
    let violation = violation.or_else(|| other_violations.first().map(|(_, first)| first.clone()));
    if violation.is_none() && scenario.marks.is_empty() {
        let line = scenario.instructions.last().map_or(1, |last| last.line);
        let refuse = |reason| ScenarioError { line, reason };
        scenario.properties.must_be_safety().map_err(|found| refuse(found.why))?;
        if expected.as_deref() == Some(CONVERGENCE) && !scenario.properties.contains(CONVERGENCE) {
            return Err(refuse(format!("{CONVERGENCE}; expected a line `calm` before this one")));
        }
    }

    let setup = scenario.setup_at(usize::MAX);
    let refutation = scenario.marks.first().and_then(|line| liveness.refutation(&setup, *line));
    Ok(Replay { performed, violation, other_violations, expected, end, start, refutation })
}

/// Returns the actions of a scenario, and its liveness. The actions continue after a violation, so
/// that a viewer can show what follows from it.
///
/// # Errors
/// Returns the first line that is impossible, unless a violation comes before it.
pub(crate) fn all_actions(
    scenario: &Scenario,
) -> Result<(Vec<Performed>, Liveness), ScenarioError> {
    run(scenario, false).map(|run| (run.performed, run.liveness))
}

/// Returns the actions of a scenario, whatever properties they violate.
///
/// # Errors
/// Returns the first line that is impossible, unless a violation comes before it.
#[doc(hidden)]
pub fn actions_of(scenario: &Scenario) -> Result<Vec<Action>, ScenarioError> {
    let (performed, _) = all_actions(scenario)?;
    Ok(performed.into_iter().map(|performed| performed.action).collect())
}

fn run(scenario: &Scenario, stops: bool) -> Result<Run, ScenarioError> {
    let checked = CheckedCluster::begin(scenario);
    let start = checked.check_start().err();
    let (performed, other_violations) = (Vec::new(), Vec::new());
    let mut liveness = Liveness::new(scenario.properties.clone());
    liveness.observe(checked.cluster());
    let mut run = Run { checked, liveness, stops, performed, violation: None, other_violations };
    run.note(0, start);
    for Instruction { line, command } in &scenario.instructions {
        if run.violation.is_some() {
            break;
        }
        run.checked.setup = scenario.setup_at(*line);
        run.checked.stepper.parameters = run.checked.setup.parameters;
        if let Err(reason) = run.follow(*line, command) {
            // After a violation, the rest of the script may be impossible.
            if run.violation.is_some() || (!stops && !run.other_violations.is_empty()) {
                break;
            }
            return Err(ScenarioError { line: *line, reason });
        }
    }
    if run.violation.is_none() {
        let line = run.performed.last().map_or(0, |last| last.line);
        run.note(line, run.checked.check_end().err());
    }
    if run.violation.is_none() {
        let line = scenario.marks.first().copied().unwrap_or(0);
        let setup = scenario.setup_at(usize::MAX);
        match run.liveness.decide(&setup, scenario.expected_violation()) {
            Err(reason) if run.other_violations.is_empty() => {
                return Err(ScenarioError { line, reason });
            }
            _ => run.note(line, run.liveness.violation.clone()),
        }
    }
    Ok(run)
}

struct Run {
    checked: CheckedCluster,
    liveness: Liveness,
    /// Whether a violation ends the run.
    stops: bool,
    performed: Vec<Performed>,
    /// The violation that ended the run.
    violation: Option<Violation>,
    other_violations: Vec<(usize, Violation)>,
}

/// The maximum number of actions of one `settle`.
const SETTLE_LIMIT: usize = 10_000;

impl Run {
    fn follow(&mut self, line: usize, command: &Command) -> Result<(), String> {
        match command {
            Command::Perform(action) => self.perform(line, action.clone()),
            Command::Message(handling, pattern) => {
                let envelope = self.find(pattern)?;
                self.perform(line, handling.of(envelope))
            }
            Command::Messages(handling, pattern) => {
                for envelope in self.find_all(*handling, pattern)? {
                    self.perform(line, handling.of(envelope))?;
                }
                Ok(())
            }
            Command::Elect(candidate, voters) => self.elect(line, *candidate, *voters),
            Command::Settle(among) => self.settle(line, *among),
            Command::Expect(claim) => self.expect(line, claim),
            Command::Mark(mark, text) => {
                self.liveness.pass(mark, text, self.performed.len(), self.checked.cluster())
            }
        }
    }

    fn expect(&mut self, line: usize, claim: &Expectation) -> Result<(), String> {
        let CheckedCluster { setup, answers, .. } = &self.checked;
        let cluster = self.checked.cluster();
        // No single action violates a possibility property.
        if let Expectation::Violated(property) = claim
            && let Some(possibility) = Possibility::named(property)
        {
            self.note(line, possibility.check(setup, cluster).err());
            return Ok(());
        }
        claim.check(cluster, answers)
    }

    /// Performs an action, unless the run has ended with a violation.
    fn perform(&mut self, line: usize, action: Action) -> Result<(), String> {
        if self.violation.is_some() {
            return Ok(());
        }
        if self.performed.len() == MAX_ACTIONS {
            return Err(too_many_actions());
        }
        let performed = self.checked.perform(&action);
        let observed = performed.map_err(|invalid| format!("{action}: {invalid}"))?;
        let violation = observed.violation.clone();
        let parameters = self.checked.setup.parameters;
        self.performed.push(Performed { line, action, parameters, observed });
        self.note(line, violation);
        if self.violation.is_none() {
            self.liveness.observe(self.checked.cluster());
        }
        Ok(())
    }

    /// Records a violation, and ends the run if it is the expected one or none is expected.
    fn note(&mut self, line: usize, violation: Option<Violation>) {
        let Some(violation) = violation else { return };
        let property = violation.property;
        let expected = self.checked.expected.as_deref();
        let is_awaited = self.stops && expected.is_none_or(|expected| expected == property);
        // After a failed assertion, the state of the server is invalid.
        let ends = is_awaited || property == ASSERTIONS;
        if ends {
            self.violation = Some(violation);
        } else if self.other_violations.iter().all(|(_, known)| known.property != property) {
            self.other_violations.push((line, violation));
        }
    }

    fn must_exist(&self, server: ServerId) -> Result<(), String> {
        let cluster = self.checked.cluster();
        let exists = cluster.server(server).is_some();
        let last = cluster.servers.len();
        if exists {
            Ok(())
        } else {
            Err(format!("there is no server {server}; n1 to n{last} exist"))
        }
    }

    /// Returns the one message in flight that matches a pattern.
    fn find(&self, pattern: &Pattern) -> Result<Envelope, String> {
        self.must_exist(pattern.from)?;
        self.must_exist(pattern.to)?;
        let in_flight = &self.checked.cluster().network.in_flight;
        let matching: Vec<&Envelope> = in_flight.keys().filter(|e| pattern.matches(e)).collect();
        match matching[..] {
            [envelope] => Ok(envelope.clone()),
            [] => {
                let all = everything_in_flight(self.checked.cluster());
                Err(format!("no such message; in flight: {all}"))
            }
            _ => {
                let list: Vec<String> = matching.into_iter().map(Notation::to_notation).collect();
                Err(format!("several such messages: {}", list.join("; ")))
            }
        }
    }

    /// Returns all messages in flight that match a pattern, with their copies. `duplicate` needs no
    /// copies.
    fn find_all(&self, handling: Handling, pattern: &Pattern) -> Result<Vec<Envelope>, String> {
        self.must_exist(pattern.from)?;
        self.must_exist(pattern.to)?;
        let in_flight = &self.checked.cluster().network.in_flight;
        let matching = in_flight.iter().filter(|(envelope, _)| pattern.matches(envelope));
        let times = |count: usize| if handling == Handling::Duplicate { 1 } else { count };
        let all: Vec<Envelope> =
            matching.flat_map(|(envelope, count)| vec![envelope.clone(); times(*count)]).collect();
        if all.is_empty() {
            let all = everything_in_flight(self.checked.cluster());
            return Err(format!("no such message; in flight: {all}"));
        }
        Ok(all)
    }

    /// Makes a server leader with the votes of some servers.
    fn elect(&mut self, line: usize, candidate: ServerId, voters: ServerSet) -> Result<(), String> {
        self.perform(line, Action::ElectionTimeout(candidate))?;
        for voter in voters.iter() {
            // A pre-vote can name a later term, in which the candidate asks again.
            while self.checked.setup.parameters.pre_vote && !self.has_role(candidate, is_candidate)
            {
                let term = self.term(candidate);
                self.exchange(line, [candidate, voter], ["RequestPreVote", "PreVoteGranted"])?;
                if self.term(candidate) == term {
                    break;
                }
            }
        }
        self.finish_writes(line, candidate)?;
        for voter in voters.iter() {
            self.exchange(line, [candidate, voter], ["RequestVote", "VoteGranted"])?;
        }
        let leads = self.has_role(candidate, Role::is_leader);
        if leads { Ok(()) } else { Err(format!("{candidate} is not leader with these votes")) }
    }

    /// Delivers a request of the sender's current term, and its reply.
    fn exchange(
        &mut self,
        line: usize,
        [from, to]: [ServerId; 2],
        [request, reply]: [&str; 2],
    ) -> Result<(), String> {
        let term = self.term(from);
        let pattern = |from, to, name: &str| {
            let words = vec![format!("@{term}"), name.to_owned()];
            Pattern { from, to, words }
        };
        let request = self.find(&pattern(from, to, request))?;
        self.perform(line, Action::Deliver(request))?;
        self.finish_writes(line, to)?;
        let reply = self.find(&pattern(to, from, reply))?;
        self.perform(line, Action::Deliver(reply))
    }

    fn term(&self, server: ServerId) -> Term {
        let server = self.checked.cluster().server(server);
        server.map(|server| server.state.current_term).unwrap_or_default()
    }

    fn has_role(&self, server: ServerId, test: impl Fn(&Role) -> bool) -> bool {
        self.checked.cluster().server(server).is_some_and(|server| test(&server.state.role))
    }

    /// Finishes all pending writes of a server.
    fn finish_writes(&mut self, line: usize, server: ServerId) -> Result<(), String> {
        let cluster = self.checked.cluster();
        let count = cluster.server(server).map_or(0, |server| server.disk.pending_writes.len());
        if count == 0 { Ok(()) } else { self.perform(line, Action::Sync { server, count }) }
    }

    /// Finishes all writes and delivers all messages among some servers.
    fn settle(&mut self, line: usize, among: Option<ServerSet>) -> Result<(), String> {
        let all = self.checked.cluster().servers.iter().map(|server| server.state.id).collect();
        let among: ServerSet = among.unwrap_or(all);
        among.iter().try_for_each(|server| self.must_exist(server))?;
        for _ in 0..SETTLE_LIMIT {
            let Some(action) = next_to_settle(self.checked.cluster(), among) else { return Ok(()) };
            self.perform(line, action)?;
            if self.violation.is_some() {
                return Ok(());
            }
        }

        let mut reason = format!("not settled after {SETTLE_LIMIT} actions");
        if self.checked.setup.network == NetworkKind::Facts {
            reason += "; with network=facts, a delivered message stays; use network=faulty";
        }
        Err(reason)
    }
}

/// Returns the next action that brings a group of servers to rest: a sync of all pending writes of
/// the first server that has some, or else a delivery.
pub(super) fn next_to_settle(cluster: &Cluster, among: ServerSet) -> Option<Action> {
    let mut members = cluster.servers.iter().filter(|server| among.contains(server.state.id));
    if let Some(busy) = members.find(|server| !server.disk.pending_writes.is_empty()) {
        return Some(Action::Sync { server: busy.state.id, count: busy.disk.pending_writes.len() });
    }
    let is_within = |e: &&Envelope| among.contains(e.from) && among.contains(e.to);
    cluster.network.arriving().find(is_within).cloned().map(Action::Deliver)
}

fn is_candidate(role: &Role) -> bool {
    matches!(role, Role::Candidate(_))
}

impl Handling {
    /// Returns the action for a message.
    const fn of(self, envelope: Envelope) -> Action {
        match self {
            Handling::Deliver => Action::Deliver(envelope),
            Handling::Duplicate => Action::Duplicate(envelope),
            Handling::Drop => Action::Drop(envelope),
        }
    }
}
