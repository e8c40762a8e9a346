//! Runs servers of raft-rs under a scheduler with a seed, and returns their trace.
//!
//! [`tracer`] writes the lines, and `server` calls it from the usual loop around `RawNode`.

mod server;
pub mod tracer;

pub use server::Bug;

use fastrand::Rng;
use raft::StateRole;
use raft::prelude::{ConfChangeSingle, ConfChangeType, ConfChangeV2, Config, Message};
use raft::storage::MemStorage;
use server::Server;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The number of choices of the scheduler in one run.
const STEPS: usize = 4000;

/// The maximum number of servers that pass through a cluster.
const MAX_SERVERS: usize = 12;

/// The bugs with their names.
pub const BUGS: [(&str, Bug); 4] = [
    ("send-early", Bug::SendEarly),
    ("ack-early", Bug::AckEarly),
    ("forget-vote", Bug::ForgetVote),
    ("apply-early", Bug::ApplyEarly),
];

/// The bugs that need membership changes.
pub const MEMBERSHIP_BUGS: [(&str, Bug); 3] = [
    ("join-alone", Bug::JoinAlone),
    ("skip-joint", Bug::SkipJoint),
    ("forget-commit", Bug::ForgetCommit),
];

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// The number of initial voters.
    pub servers: u64,
    /// Whether servers crash.
    pub has_crashes: bool,
    /// Whether leaders add, remove and replace servers.
    pub has_changes: bool,
    /// The bug of all servers.
    pub bug: Option<Bug>,
}

/// The result of a run.
pub struct Run {
    /// The events in their real order, each with the id of its server.
    pub events: Vec<(u64, String)>,
    /// The number of servers that were started.
    pub servers: u64,
    /// Whether an assertion of raft-rs has ended the run, as it may after a bug.
    pub has_panicked: bool,
}

/// Runs a cluster.
pub fn run(seed: u64, setup: Setup) -> Run {
    let start = |id| {
        let is_alone = id > setup.servers && setup.bug == Some(Bug::JoinAlone);
        let voters = if is_alone { id..=id } else { 1..=setup.servers };
        let disk = MemStorage::new_with_conf_state((voters, []));
        Server::start(
            Config { id, pre_vote: seed % 2 == 1, ..Config::default() },
            setup.bug,
            disk,
            0,
        )
    };
    let mut cluster = Cluster {
        servers: (1..=setup.servers).map(start).collect(),
        network: Vec::new(),
        random: Rng::with_seed(seed),
        events: Vec::new(),
    };
    let steps = || {
        for step in 0..STEPS {
            cluster.take_lines();
            match setup.has_changes && step % 50 == 0 {
                true => cluster.propose_change(start),
                false => cluster.step(step, setup),
            }
        }
    };
    let has_panicked = catch_unwind(AssertUnwindSafe(steps)).is_err();
    cluster.take_lines();
    Run { events: cluster.events, servers: cluster.servers.len() as u64, has_panicked }
}

struct Cluster {
    servers: Vec<Server>,
    network: Vec<Message>,
    random: Rng,
    events: Vec<(u64, String)>,
}

impl Cluster {
    /// Lets one server do one thing. raft-rs refuses some inputs, which is no fault.
    fn step(&mut self, step: usize, setup: Setup) {
        let Cluster { servers, network, random, .. } = self;
        let (choice, mut place) = (random.u32(..1000), random.usize(..servers.len()));
        let leads = |server: &Server| server.node.raft.state == StateRole::Leader;
        // Changes need calm periods, and removed servers must not take most turns.
        let is_calm = setup.has_changes && step % 1000 < 750 && servers.iter().any(leads);
        if setup.has_changes {
            let suits = |at: &usize| match choice {
                450..900 => servers[*at].is_busy(),
                970..980 if !is_calm => servers[*at].node.raft.promotable(),
                900..985 => leads(&servers[*at]),
                _ => true,
            };
            place = (place..servers.len()).chain(0..place).find(suits).unwrap_or(place);
        }
        let mut server = &mut servers[place];
        match choice {
            0..450 if !network.is_empty() => {
                let at = random.usize(..network.len());
                let (is_duplicated, is_lost) = (choice < 20, choice >= 420);
                let message =
                    if is_duplicated { network[at].clone() } else { network.swap_remove(at) };
                server = &mut servers[message.to as usize - 1];
                // Between calm periods, a partition separates the odd ids from the even ones.
                let is_cut =
                    setup.has_changes && step % 1000 >= 750 && message.from % 2 != message.to % 2;
                if !is_lost && !is_cut {
                    let _ = server.node.step(message);
                }
            }
            450..700 => server.handle_ready(network),
            700..900 => server.sync(network),
            910..960 if setup.has_changes => return,
            900..940 => drop(server.node.propose(Vec::new(), format!("c{step}").into_bytes())),
            940..970 => server.node.ping(),
            970..980 => server.campaign(),
            980..995 => server.compact(),
            995.. if setup.has_crashes => server.crash(random),
            _ => return,
        }
        server.tracer.state(&server.node.raft);
    }

    /// Lets a leader add, promote, remove or replace servers. Several at once need joint consensus.
    fn propose_change(&mut self, start: impl Fn(u64) -> Server) {
        let Cluster { servers, random, .. } = self;
        let may_change = |Server { node, .. }: &Server| {
            node.raft.state == StateRole::Leader && !node.raft.has_pending_conf()
        };
        let leaders: Vec<usize> =
            (0..servers.len()).filter(|at| may_change(&servers[*at])).collect();
        let Some(leader) = random.choice(leaders) else { return };
        let mut members = servers[leader].node.raft.prs().conf().to_conf_state();
        random.shuffle(&mut members.voters);
        let mut change = ConfChangeV2::default();
        let mut push = |change_type, node_id| {
            change.changes.push(ConfChangeSingle { change_type, node_id, ..Default::default() })
        };
        let (added, removed) = [(1, 0), (0, 1), (1, 1), (2, 2)][random.usize(..4)];
        let fits = (removed + 1..=removed + 4).contains(&(members.voters.len() + added));
        if let Some(learner) = members.learners.first() {
            push(ConfChangeType::AddNode, *learner);
        } else if fits && servers.len() + added <= MAX_SERVERS {
            for _ in 0..added {
                let (id, learns) = (servers.len() as u64 + 1, removed == 0 && random.bool());
                servers.push(start(id));
                push(
                    if learns { ConfChangeType::AddLearnerNode } else { ConfChangeType::AddNode },
                    id,
                );
            }
            members
                .voters
                .iter()
                .take(removed)
                .for_each(|id| push(ConfChangeType::RemoveNode, *id));
        }
        let Server { node, tracer, .. } = &mut servers[leader];
        let _ = node.propose_conf_change(Vec::new(), change);
        tracer.state(&node.raft);
    }

    fn take_lines(&mut self) {
        for (id, server) in (1..).zip(&mut self.servers) {
            self.events.extend(server.tracer.lines.drain(..).map(|line| (id, line)));
        }
    }
}
