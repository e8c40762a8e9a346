//! Random runs of a cluster.

use quorate_cluster::{Action, ActionResult, Changes, Cluster, NetworkKind, Server, Setup};
use quorate_core::{
    CommitNotice, Configuration, Index, Parameters, RequestId, ServerId, Successor,
};
use quorate_specification::{Refinement, Scenario, Transition, Violation};

/// Returns the server with this number.
pub(crate) fn n(number: u8) -> ServerId {
    ServerId::new(number.into()).expect("servers are numbered from 1")
}

/// Returns parameters with which an election timeout starts an election at once.
pub(crate) fn parameters() -> Parameters {
    Parameters { pre_vote: false, ..Parameters::default() }
}

/// Returns a cluster with a faulty network.
pub(crate) fn setup(servers: u8) -> Setup {
    Setup::new(servers, NetworkKind::Faulty, parameters())
}

/// Returns a cluster with random parameters. In half of them, some servers have no vote at first.
pub(crate) fn random_setting(rng: &mut fastrand::Rng, servers: u8) -> Setup {
    let commit_notice =
        if rng.bool() { CommitNotice::Immediate } else { CommitNotice::Piggybacked };
    let parameters = Parameters {
        batch: rng.usize(1..4),
        window: rng.usize(1..4),
        commit_notice,
        careful_changes: false,
        pre_vote: rng.u8(..3) == 0,
        ..Parameters::default()
    };
    // More than half of the networks are faulty.
    let kind = NetworkKind::ALL[rng.usize(0..NetworkKind::ALL.len())];
    let network = if rng.bool() { NetworkKind::Faulty } else { kind };
    let voters = if rng.bool() { servers } else { rng.u8(1..=servers) };
    Setup { voters, ..Setup::new(servers, network, parameters) }
}

/// Returns a scenario whose servers start in these states. The others start empty.
pub(crate) fn beginning(count: u8, servers: &[&str]) -> Scenario {
    let head = format!("scenario version=1\nsetting servers={count} network=faulty");
    let text = format!("{head}\n{}\nend\n", servers.join("\n"));
    Scenario::parse(&text).unwrap_or_else(|why| panic!("{text}: {why}"))
}

/// Returns a possible action. Progress is more likely than faults.
pub(crate) fn random_action(rng: &mut fastrand::Rng, cluster: &Cluster) -> Action {
    loop {
        let server = n(rng.u8(1..=cluster.servers.len() as u8));
        let pending_writes =
            cluster.server(server).map_or(0, |server| server.disk.pending_writes.len());
        let faulty = cluster.network.kind == NetworkKind::Faulty;
        let mut envelopes = cluster.network.in_flight.keys();
        let envelope = (envelopes.len() > 0)
            .then(|| envelopes.nth(rng.usize(0..envelopes.len())).expect("in flight").clone());
        let request = cluster.next_request();
        return match (rng.u8(0..100), envelope) {
            (0..45, Some(envelope)) if !cluster.network.is_cut(&envelope) => {
                if rng.u8(0..8) == 0 {
                    Action::Duplicate(envelope)
                } else {
                    Action::Deliver(envelope)
                }
            }
            (45..50, Some(envelope)) if faulty => Action::Drop(envelope),
            (50..54, _) => Action::ElectionTimeout(server),
            (54..58, _) => Action::HeartbeatTimeout(server),
            (58..80, _) if pending_writes > 0 => {
                Action::Sync { server, count: rng.usize(1..=pending_writes) }
            }
            (80..83, _) => Action::Crash { server, keep: rng.usize(0..=pending_writes) },
            (83..92, _) => {
                let requests = (0..rng.u64(1..3)).map(|more| RequestId(request.0 + more));
                Action::Propose { server, requests: requests.collect() }
            }
            (92..94, _) => Action::Read { server, request },
            (94..95, _) => match random_snapshot(rng, cluster, server) {
                Some(snapshot) => snapshot,
                None => continue,
            },
            (95..96, _) if faulty && cluster.servers.len() > 1 => {
                let to = n(rng.u8(1..=cluster.servers.len() as u8));
                Action::Cut { from: server, to }
            }
            (96..97, _) if faulty => Action::Heal,
            (97..100, _) => match random_change(rng, cluster) {
                Some(change) => change,
                None => continue,
            },
            _ => continue,
        };
    }
}

/// Returns a snapshot of some applied entries, if the server has any in its log.
fn random_snapshot(rng: &mut fastrand::Rng, cluster: &Cluster, server: ServerId) -> Option<Action> {
    let state = &cluster.server(server)?.state;
    let first = state.log.snapshot().last.index.next();
    let is_possible = first <= state.last_applied;
    let index = is_possible.then(|| Index(rng.u64(first.0..=state.last_applied.0)))?;
    Some(Action::Compact { server, index })
}

/// Returns a change of the voters and learners, or a transfer of the leadership. Most go to a
/// leader.
pub(crate) fn random_change(rng: &mut fastrand::Rng, cluster: &Cluster) -> Option<Action> {
    let leads = |server: &&Server| rng.u8(..8) == 0 || server.state.role.is_leader();
    let asked: Vec<&Server> = cluster.servers.iter().filter(leads).collect();
    let asked = &rng.choice(asked)?.state;
    let (server, all) = (asked.id, cluster.servers.iter().map(|server| server.state.id));
    let all: Vec<ServerId> = all.collect();
    if rng.u8(..4) == 0 {
        let successor = rng.choice(&all).map_or(Successor::Any, |id| Successor::Server(*id));
        let successor = if rng.bool() { Successor::Any } else { successor };
        return Some(Action::Transfer { server, successor });
    }
    let mut next = Changes::ALL[rng.usize(..Changes::ALL.len())].after(asked.configuration(), &all);
    // Any other voters, which the leader often has to refuse.
    next.extend(Configuration::new(all.into_iter().filter(|_| rng.bool()).collect()));
    rng.choice(next).map(|next| Action::Change { server, next })
}

/// A cluster with the state of the abstract protocol.
pub(crate) struct Run {
    pub(crate) setup: Setup,
    pub(crate) cluster: Cluster,
    pub(crate) refinement: Refinement,
}

impl Run {
    pub(crate) fn new(setup: Setup) -> Run {
        let cluster = Cluster::new(&setup);
        let refinement = Refinement::new(&cluster);
        Run { setup, cluster, refinement }
    }

    /// Performs an action and checks the refinement.
    pub(crate) fn perform(&mut self, action: &Action) -> Result<ActionResult, Violation> {
        self.perform_watched(action, |_| ())
    }

    /// Performs an action, checks the refinement, and passes the transition to a function.
    pub(crate) fn perform_watched(
        &mut self,
        action: &Action,
        watch: impl FnOnce(&Transition<'_>),
    ) -> Result<ActionResult, Violation> {
        let before = self.cluster.clone();
        let result = self.cluster.perform(&self.setup.parameters, action);
        let result = result.expect("the action is possible");
        let after = &self.cluster;
        let transition = Transition { before: &before, action, result: &result, after };
        self.refinement.check(&transition, None)?;
        watch(&transition);
        Ok(result)
    }

    /// Performs actions that must refine.
    pub(crate) fn play(&mut self, actions: impl IntoIterator<Item = Action>) {
        for action in actions {
            self.perform(&action).unwrap_or_else(|violation| panic!("{action:?}: {violation:?}"));
        }
    }

    /// Finishes all writes and delivers all messages.
    pub(crate) fn settle(&mut self) {
        loop {
            let pending_writes =
                self.cluster.servers.iter().find(|s| !s.disk.pending_writes.is_empty());
            let sync = pending_writes.map(|server| Action::Sync {
                server: server.state.id,
                count: server.disk.pending_writes.len(),
            });
            let oldest = || self.cluster.network.in_flight.keys().next().cloned();
            let Some(action) = sync.or_else(|| oldest().map(Action::Deliver)) else { return };
            self.play([action]);
        }
    }

    /// Makes a server leader and commits its no-op.
    pub(crate) fn elect(&mut self, server: ServerId) {
        self.play([Action::ElectionTimeout(server)]);
        self.settle();
    }

    /// Sends commands to a server.
    pub(crate) fn propose(&mut self, server: ServerId, count: u64) {
        let first = self.cluster.next_request().0;
        let requests = (first..first + count).map(RequestId).collect();
        self.play([Action::Propose { server, requests }]);
    }
}

/// Checks that the reason of a violation has no output of `Debug`.
#[track_caller]
pub(crate) fn assert_is_notation(why: &str) {
    let marks = [" { ", "Some(", "None", "Term(", "Index(", "ServerId("];
    assert!(!marks.iter().any(|mark| why.contains(mark)), "{why}");
}
