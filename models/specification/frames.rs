//! A run as structured data: one frame with the state of the cluster after each action.
//!
//! JSON reports and the explorer use these frames. They are a stable format: fields may be added,
//! but existing ones keep their names and meanings. `can` lists the actions that are possible next,
//! so a viewer needs no knowledge of the protocol.
//!
//! Each frame has whole logs, so the frames grow with the square of a run. Abridged frames do not.

use crate::custom::Properties;
use crate::reachability::GoalSet;
use crate::scenario::abridged;
use crate::scenario::describe::describe_effects;
use crate::scenario::replay::{Performed, all_actions};
use crate::scenario::run_checks::{Failed, RunChecks};
use crate::scenario::stepper::Stepper;
use crate::{
    ASSERTIONS, CheckedCluster, PROPERTIES, Refinement, Scenario, ScenarioError, Transition,
    Violation, reachability,
};
use quorate_cluster::notation::Notation;
use quorate_cluster::{
    Action, ActionKind, Choices, Cluster, Entry, Envelope, Log, Server, Waiting, WaitingKind, Write,
};
use quorate_core::{
    Configuration, Flow, Index, Progress, RequestId, Role, ServerId, ServerSet, Snapshot,
};
use serde::Serialize;
use std::collections::BTreeMap;

/// The number of entries that an abridged frame has of a log, at least.
const KEPT: u64 = 24;

/// The maximum number of entries and messages in all whole frames of a run. They take about 1 GiB.
const MAX_ITEMS: usize = 10_000_000;

/// The cluster after an action, or at the start.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Frame {
    /// The action in the notation. The first frame has none.
    pub action: Option<String>,
    /// The line of the scenario that caused the action. The first frame has line 0.
    #[serde(skip)]
    pub line: usize,
    /// The effects of the action, in lines.
    pub did: Vec<String>,
    /// The servers. A server that did not change is `None`.
    pub servers: Vec<Option<ServerFrame>>,
    /// The configuration of the newest leader. Without a leader, it is that of the newest log.
    pub configuration: ConfigurationFrame,
    /// The messages in flight.
    pub messages: Vec<MessageFrame>,
    /// The pairs of servers between which no message arrives.
    pub cuts: Vec<(String, String)>,
    /// The possible actions of the network.
    pub can: Vec<String>,
    /// The requests without an outcome.
    pub waiting: Vec<RequestFrame>,
    /// The committed entries.
    pub committed: Vec<EntryFrame>,
    /// The violated properties, each with its reason.
    pub violated: Vec<(&'static str, String)>,
    /// The goals that are reached for the first time.
    pub reached: Vec<&'static str>,
}

/// An entry of a log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct EntryFrame {
    /// The term of its leader.
    pub term: u64,
    /// `noop`, a command or a configuration.
    pub what: String,
}

/// The last entry in a snapshot. Index zero stands for no snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct SnapshotFrame {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
}

/// A server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ServerFrame {
    /// Its name.
    pub id: String,
    /// `follower`, `candidate` or `leader`.
    pub role: &'static str,
    /// The current term.
    pub term: u64,
    /// The server that got its vote in this term.
    pub vote: Option<String>,
    /// The leader that it knows.
    pub leader: Option<String>,
    /// The votes of a candidate.
    pub votes: Vec<String>,
    /// The pre-votes of a follower that wants to start an election.
    pub pre_votes: Vec<String>,
    /// The last configuration in its log, or the initial one.
    pub configuration: ConfigurationFrame,
    /// The target of a leadership transfer: a server, or `any`.
    pub successor: Option<String>,
    /// The snapshot with which the log in memory begins.
    pub snapshot: SnapshotFrame,
    /// The log in memory: the entries after the snapshot.
    pub log: Vec<EntryFrame>,
    /// The commit index.
    pub commit: u64,
    /// The index of the last applied entry.
    pub applied: u64,
    /// The snapshot with which the durable log begins.
    pub disk_snapshot: SnapshotFrame,
    /// The durable log: the entries after its snapshot.
    pub disk: Vec<EntryFrame>,
    /// The durable term.
    pub disk_term: u64,
    /// The durable vote.
    pub disk_vote: Option<String>,
    /// The pending writes, the oldest first.
    pub writes: Vec<WriteFrame>,
    /// The progress of each follower, on a leader.
    pub peers: Vec<PeerFrame>,
    /// The possible actions of this server.
    pub can: Vec<String>,
    /// The server in the notation.
    pub line: String,
}

/// The voters and learners of a cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct ConfigurationFrame {
    /// The voters.
    pub voters: Vec<String>,
    /// The voters before the change, if the configuration is joint. Each decision then needs a
    /// majority of both sets.
    pub outgoing: Vec<String>,
    /// The learners.
    pub learners: Vec<String>,
}

/// A pending write.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct WriteFrame {
    /// The number of entries that stay.
    pub keep: u64,
    /// The snapshot that replaces the log, if the server installs one. It includes the entries
    /// that stay.
    pub snapshot: Option<SnapshotFrame>,
    /// The entries that follow them.
    pub entries: Vec<EntryFrame>,
    /// The new term.
    pub term: u64,
    /// The new vote.
    pub vote: Option<String>,
    /// The action of the abstract protocol that the write performs.
    pub does: String,
}

/// The progress of a follower, as its leader knows it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PeerFrame {
    /// The follower.
    pub id: String,
    /// The match index.
    pub matched: u64,
    /// The next index.
    pub next: u64,
    /// Whether the leader still searches for the match index.
    pub probing: bool,
}

/// A message in flight.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct MessageFrame {
    /// The sender.
    pub from: String,
    /// The receiver.
    pub to: String,
    /// The term.
    pub term: u64,
    /// The kind, like `RequestVote`.
    pub kind: String,
    /// The other fields in the notation.
    pub rest: String,
    /// The number of equal messages.
    pub count: usize,
    /// The possible actions: `deliver`, `duplicate`, `drop`.
    pub can: Vec<&'static str>,
}

/// A request without an outcome.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct RequestFrame {
    /// The request.
    pub request: String,
    /// The server that received it.
    pub server: String,
    /// Whether it is a read.
    pub reads: bool,
}

/// A frame with only the last entries of long logs.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct AbridgedFrame {
    /// The frame. Its `committed` is empty.
    pub frame: Frame,
    /// For each server, the index up to which `log`, `disk` and `line` omit entries, or zero.
    pub omitted: Vec<u64>,
    /// The number of committed entries.
    pub committed: u64,
    /// The lines `calm`, `loop` and `repeat` after the action, each with its meaning.
    pub marks: Vec<(String, String)>,
    /// The violated property, if it is violated by some schedule after this frame's `calm`, and not
    /// by the action.
    pub violated_after_calm: Option<&'static str>,
}

/// Runs a scenario. Returns a frame for the start and one for each action.
///
/// The run continues after a violation, so that a viewer can show what follows from it.
///
/// # Errors
/// Returns the first line that is impossible, or at which the frames exceed ten million entries and
/// messages. [`abridged_frames`] has no such limit.
pub fn frames(scenario: &Scenario) -> Result<Vec<Frame>, ScenarioError> {
    let (mut frames, mut items) = (Vec::new(), 0);
    Recorder::new(scenario, None).run(scenario, &mut |AbridgedFrame { frame, .. }| {
        let logs =
            frame.servers.iter().flatten().map(|server| server.log.len() + server.disk.len());
        items += logs.sum::<usize>() + frame.committed.len() + frame.messages.len();
        frames.push(frame);
        if items > MAX_ITEMS {
            let expected = "expected a shorter run; try quorate replay, which abridges logs";
            return Err(format!("frames with more than {MAX_ITEMS} entries; {expected}"));
        }
        Ok(())
    })?;
    Ok(frames)
}

/// Runs a scenario like [`frames`], and passes each frame to `visit` in abridged form. Returns the
/// whole servers at the end.
///
/// # Errors
/// Returns the first line that is impossible, or whose frame `visit` refuses.
pub fn abridged_frames(
    scenario: &Scenario,
    mut visit: impl FnMut(AbridgedFrame) -> Result<(), String>,
) -> Result<Vec<ServerFrame>, ScenarioError> {
    let mut recorder = Recorder::new(scenario, Some(KEPT));
    recorder.run(scenario, &mut visit)?;
    let possible = recorder.possible();
    let whole = |server| ServerFrame {
        can: actions_of(server, &possible),
        ..server_frame(server, Index::ZERO)
    };
    Ok(recorder.stepper.cluster.servers.iter().map(whole).collect())
}

/// A cluster with the checks beside it.
struct Recorder {
    stepper: Stepper,
    checks: RunChecks,
    /// The properties besides the built-in ones.
    custom: Properties,
    /// Whether the last action and the state after it have passed those properties.
    has_passed_custom: bool,
    /// The number of entries that frames have of a log, if they are abridged.
    kept: Option<u64>,
    /// The servers of the last frame.
    servers: Vec<ServerFrame>,
    /// The reached goals, as bits.
    goals: GoalSet,
    /// Whether an assertion has failed. The cluster is then in an undefined state.
    has_failed: bool,
}

impl Recorder {
    fn new(scenario: &Scenario, kept: Option<u64>) -> Recorder {
        let cluster = CheckedCluster::begin(scenario).cluster().clone();
        let checks = RunChecks::new(scenario.setup, Refinement::new(&cluster));
        let stepper = Stepper::new(scenario.setup.parameters, cluster);
        let custom = scenario.properties.clone();
        Recorder {
            stepper,
            checks,
            custom,
            has_passed_custom: false,
            kept,
            servers: Vec::new(),
            goals: 0,
            has_failed: false,
        }
    }

    /// Passes the frames of a scenario to `visit`.
    fn run(
        &mut self,
        scenario: &Scenario,
        visit: &mut dyn FnMut(AbridgedFrame) -> Result<(), String>,
    ) -> Result<(), ScenarioError> {
        let (performed, liveness) = all_actions(scenario)?;
        // Unless the script is a counterexample, the verdict is not about its steps after `calm`.
        let violation = liveness.violation.as_ref();
        let is_counterexample =
            violation.map(|found| found.property) == scenario.expected_violation();
        let blamed_calm = liveness.actions_before_calm().filter(|_| !is_counterexample);
        let actions_at_verdict = blamed_calm.unwrap_or(performed.len());

        let mut actions = 0;
        let mut visit = |mut abridged: AbridgedFrame| {
            if actions == actions_at_verdict {
                abridged.frame.violated.extend(violation.cloned().map(pair));
                abridged.violated_after_calm =
                    blamed_calm.and(violation).map(|found| found.property);
            }
            abridged.marks.extend(liveness.marks_after(actions));
            abridged.frame.did.extend(abridged.marks.iter().map(|(_, meaning)| meaning.clone()));
            actions += 1;
            let line = abridged.frame.line;
            visit(abridged).map_err(|reason| ScenarioError { line, reason })
        };
        let mut last = self.start();
        // A viewer may leave a run before its `calm`, so this is no error.
        let undecided = self.custom.must_be_safety().err().filter(|_| scenario.marks.is_empty());
        last.frame.did.extend(undecided.map(|refusal| refusal.why));
        for Performed { line, action, parameters, .. } in performed {
            visit(last)?;
            self.stepper.parameters = parameters;
            last = self.perform(&action);
            last.frame.line = line;
        }
        if !self.has_failed {
            last.frame
                .violated
                .extend(self.checks.check_end(&self.stepper.cluster).err().map(pair));
        }
        visit(last)
    }

    /// Returns the first frame, with the properties that the initial state violates.
    fn start(&mut self) -> AbridgedFrame {
        let mut start = self.frame(None, None);
        let cluster = &self.stepper.cluster;
        let violations = PROPERTIES
            .iter()
            .filter_map(|property| Some((property.name, property.state(cluster).err()?)));
        let coupling = self.checks.coupled(cluster).err().map(pair);
        let custom = self.custom.violations_in(cluster).map(pair);
        start.frame.violated = violations.chain(coupling).chain(custom).collect();
        start
    }

    /// Performs an action that was possible in the replay.
    fn perform(&mut self, action: &Action) -> AbridgedFrame {
        let performed = self.stepper.perform(action, |transition| {
            let failed = self.checks.check(transition).err();
            let mut violated =
                failed.map(|failed| violations(transition, failed)).unwrap_or_default();
            let custom: Vec<_> =
                self.custom.next_violations(transition, self.has_passed_custom).collect();
            self.has_passed_custom = custom.is_empty();
            violated.extend(custom.into_iter().map(pair));
            let new = reachability::newly_seen(transition, self.goals);
            (transition.acting(), describe_effects(transition), violated, new)
        });
        let performed = performed.expect("the replay has performed this action");
        let (acting, did, violated, new) = performed.unwrap_or_else(|why| {
            self.has_failed = true;
            self.has_passed_custom = false;
            (None, Vec::new(), vec![(ASSERTIONS, why)], 0)
        });
        self.goals |= new;
        let reached = reachability::in_set(new).map(|goal| goal.name).collect();
        let abridged = self.frame(Some(action), acting);
        AbridgedFrame { frame: Frame { did, violated, reached, ..abridged.frame }, ..abridged }
    }

    /// Returns the actions that are possible next.
    fn possible(&self) -> Vec<Action> {
        let mut possible = Vec::new();
        if !self.has_failed {
            let mut choices = Choices::all();
            ActionKind::all().for_each(|kind| choices.offer(kind, true));
            self.stepper.cluster.enabled_actions(&choices, &mut possible);
        }
        possible
    }

    /// Returns the last entry that the frame of a server omits.
    fn last_omitted(&self, server: &Server) -> Index {
        self.kept.map_or(Index::ZERO, |kept| abridged::last_omitted(server, kept))
    }

    /// Returns the servers that differ from the last frame, after an action of `acting`.
    fn changed_servers(
        &mut self,
        acting: Option<ServerId>,
        possible: &[Action],
    ) -> Vec<Option<ServerFrame>> {
        let mut changed = Vec::new();
        for (place, server) in self.stepper.cluster.servers.iter().enumerate() {
            let (known, can) = (self.servers.get(place), actions_of(server, possible));
            let now = match known.filter(|_| acting != Some(server.state.id) && !self.has_failed) {
                Some(known) => (known.can != can).then(|| ServerFrame { can, ..known.clone() }),
                None => {
                    Some(ServerFrame { can, ..server_frame(server, self.last_omitted(server)) })
                }
            };
            let now = now.filter(|now| known != Some(now));
            match (self.servers.get_mut(place), &now) {
                (Some(known), Some(now)) => known.clone_from(now),
                (None, _) => self.servers.extend(now.clone()),
                (Some(_), None) => {}
            }
            changed.push(now);
        }
        changed
    }

    /// Returns the present cluster as a frame without effects.
    fn frame(&mut self, action: Option<&Action>, acting: Option<ServerId>) -> AbridgedFrame {
        let possible = self.possible();
        let is_of_network = |action: &&Action| matches!(action, Action::Cut { .. } | Action::Heal);
        let servers = self.changed_servers(acting, &possible);
        let cluster = &self.stepper.cluster;
        let (cuts, waiting) = (cluster.network.cuts.iter(), cluster.clients.waiting.iter());
        let committed = if self.kept.is_none() { &cluster.history.committed[..] } else { &[] };
        let frame = Frame {
            action: action.map(Action::to_string),
            line: 0,
            did: Vec::new(),
            servers,
            configuration: newest_configuration(cluster).into(),
            messages: message_frames(cluster, &possible),
            cuts: cuts.map(|(from, to)| (from.to_string(), to.to_string())).collect(),
            can: possible.iter().filter(is_of_network).map(Action::to_string).collect(),
            waiting: waiting.map(|(id, waiting)| request_frame(*id, waiting)).collect(),
            committed: committed.iter().map(|committed| entry_frame(&committed.entry)).collect(),
            violated: Vec::new(),
            reached: Vec::new(),
        };
        let omitted = cluster.servers.iter().map(|server| self.last_omitted(server).0).collect();
        let committed = cluster.history.commit_index().0;
        AbridgedFrame { frame, omitted, committed, marks: Vec::new(), violated_after_calm: None }
    }
}

/// Returns everything that a failed action violates.
fn violations(transition: &Transition<'_>, failed: Failed) -> Vec<(&'static str, String)> {
    let violations = PROPERTIES.iter().filter_map(|property| {
        let holds = property.step(transition).and_then(|()| property.state(transition.after));
        Some((property.name, holds.err()?))
    });
    violations.chain(failed.diverged.map(pair)).collect()
}

fn pair(Violation { property, why }: Violation) -> (&'static str, String) {
    (property, why)
}

fn newest_configuration(cluster: &Cluster) -> &Configuration {
    let newest = cluster.servers.iter().map(|server| &server.state).max_by_key(|state| {
        let led_term = state.role.is_leader().then_some(state.current_term);
        (led_term, state.log.last_position())
    });
    newest.expect("a cluster has servers").configuration()
}

fn message_frames(cluster: &Cluster, possible: &[Action]) -> Vec<MessageFrame> {
    let mut can: BTreeMap<&Envelope, Vec<&'static str>> = BTreeMap::new();
    for action in possible {
        if let Action::Deliver(envelope) | Action::Duplicate(envelope) | Action::Drop(envelope) =
            action
        {
            can.entry(envelope).or_default().push(action.name());
        }
    }
    let frames = cluster.network.in_flight.iter().map(|(envelope, count)| {
        message_frame(envelope, *count, can.remove(envelope).unwrap_or_default())
    });
    frames.collect()
}

fn message_frame(envelope: &Envelope, count: usize, can: Vec<&'static str>) -> MessageFrame {
    let notation = envelope.message.to_notation();
    let (kind, rest) = notation.split_once(' ').unwrap_or((notation.as_str(), ""));
    MessageFrame {
        from: envelope.from.to_string(),
        to: envelope.to.to_string(),
        term: envelope.term.0,
        kind: kind.to_owned(),
        rest: rest.to_owned(),
        count,
        can,
    }
}

fn request_frame(request: RequestId, waiting: &Waiting) -> RequestFrame {
    RequestFrame {
        request: request.to_string(),
        server: waiting.server.to_string(),
        reads: matches!(waiting.kind, WaitingKind::Read { .. }),
    }
}

impl From<&Configuration> for ConfigurationFrame {
    fn from(configuration: &Configuration) -> ConfigurationFrame {
        ConfigurationFrame {
            voters: names(configuration.voters()),
            outgoing: names(configuration.outgoing()),
            learners: names(configuration.learners()),
        }
    }
}

impl From<&Snapshot> for SnapshotFrame {
    fn from(snapshot: &Snapshot) -> SnapshotFrame {
        SnapshotFrame { index: snapshot.last.index.0, term: snapshot.last.term.0 }
    }
}

impl ConfigurationFrame {
    /// Returns whether a server votes.
    pub fn has_voter(&self, server: &str) -> bool {
        self.voters.iter().chain(&self.outgoing).any(|voter| voter == server)
    }
}

fn entry_frame(entry: &Entry) -> EntryFrame {
    let notation = entry.to_notation();
    let what = notation.split_once(':').map_or(notation.as_str(), |(_, what)| what);
    EntryFrame { term: entry.term.0, what: what.to_owned() }
}

fn name(id: Option<ServerId>) -> Option<String> {
    id.map(|id| id.to_string())
}

fn names(servers: ServerSet) -> Vec<String> {
    servers.iter().map(|id| id.to_string()).collect()
}

/// Returns the possible actions of a server.
fn actions_of(server: &Server, possible: &[Action]) -> Vec<String> {
    let is_own = |action: &&Action| acting_server(action) == Some(server.state.id);
    possible.iter().filter(is_own).map(Action::to_string).collect()
}

/// Returns a server without its possible actions, and without the entries up to an index.
fn server_frame(server: &Server, omitted: Index) -> ServerFrame {
    let (state, disk) = (&server.state, &server.disk);
    let pre_votes = state.role.follower().and_then(|follower| follower.pre_votes);
    let (role, votes, peers) = match &state.role {
        Role::Follower(_) => ("follower", Vec::new(), Vec::new()),
        Role::Candidate(candidate) => ("candidate", names(candidate.votes), Vec::new()),
        Role::Leader(leader) => {
            ("leader", Vec::new(), leader.progress.iter().map(peer_frame).collect())
        }
    };
    let successor = state.role.leader().and_then(|leader| leader.successor);
    let entries = |log: &Log| log.after(omitted, usize::MAX).map(entry_frame).collect();
    ServerFrame {
        id: state.id.to_string(),
        role,
        term: state.current_term.0,
        vote: name(state.voted_for),
        leader: name(state.leader_hint()),
        votes,
        pre_votes: names(pre_votes.unwrap_or_default()),
        configuration: state.configuration().into(),
        successor: successor.map(|successor| successor.to_notation()),
        snapshot: state.log.snapshot().into(),
        log: entries(&state.log),
        commit: state.commit_index.0,
        applied: state.last_applied.0,
        disk_snapshot: disk.log.snapshot().into(),
        disk: entries(&disk.log),
        disk_term: disk.term.0,
        disk_vote: name(disk.voted_for),
        writes: disk.pending_writes.iter().map(write_frame).collect(),
        peers,
        can: Vec::new(),
        line: abridged::notation(server, omitted),
    }
}

fn peer_frame(peer: &Progress) -> PeerFrame {
    PeerFrame {
        id: peer.server.to_string(),
        matched: peer.match_index.0,
        next: peer.next_index.0,
        probing: matches!(peer.flow, Flow::Probing { .. }),
    }
}

fn write_frame(write: &Write) -> WriteFrame {
    WriteFrame {
        keep: write.truncate_to.0,
        snapshot: write.snapshot.as_ref().map(SnapshotFrame::from),
        entries: write.entries.iter().map(entry_frame).collect(),
        term: write.term.0,
        vote: name(write.voted_for),
        does: write.action.to_notation(),
    }
}

/// Returns the server of an action that does not concern the network.
fn acting_server(action: &Action) -> Option<ServerId> {
    if action.received().is_some() { None } else { action.server() }
}
