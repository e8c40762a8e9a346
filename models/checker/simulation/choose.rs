//! Chooses the next action: first its kind by weight, then one of the enabled actions of that kind.

use super::Plan;
use super::isolation::Isolations;
use super::late_messages::LateMessages;
use super::old_replies::OldReplies;
use super::takeover::Takeovers;
use quorate_cluster::{Action, ActionKind, Changes, Choices, Cluster, Envelope, Network, Setup};
use quorate_core::{Configuration, Index, RequestId, Role, ServerId, ServerSet, Successor};
use quorate_specification::assumptions::add_unrefused;

/// The relative frequencies of the kinds of actions.
///
/// Deliveries and disk writes are more frequent than faults, otherwise the cluster would commit
/// nothing. Each episode scales the weights at random. Some episodes have slow disks, others many
/// elections or long partitions.
const WEIGHTS: [(ActionKind, u64); ActionKind::COUNT] = [
    (ActionKind::Deliver, 100),
    (ActionKind::Sync, 60),
    (ActionKind::Propose, 15),
    (ActionKind::HeartbeatTimeout, 8),
    (ActionKind::Drop, 8),
    (ActionKind::Read, 6),
    (ActionKind::Duplicate, 5),
    (ActionKind::ElectionTimeout, 3),
    (ActionKind::Crash, 2),
    (ActionKind::Heal, 2),
    (ActionKind::Change, 2),
    (ActionKind::Compact, 2),
    (ActionKind::Cut, 1),
    (ActionKind::Transfer, 1),
    (ActionKind::Wipe, 1),
];

/// The kinds of actions of which an episode with isolations omits about half. One kind can suppress
/// the situation that a bug needs: losses leave no late messages, and writes leave no equal logs.
/// The other episodes have all kinds, for the bugs that need many at once.
const OPTIONAL: [ActionKind; 7] = [
    ActionKind::Propose,
    ActionKind::Drop,
    ActionKind::Crash,
    ActionKind::Change,
    ActionKind::Compact,
    ActionKind::Cut,
    ActionKind::Transfer,
];

/// A hanging disk works for this number of actions, then hangs for the same number, and so on.
const HANG: u64 = 64;

/// Chooses the actions of one episode.
pub(super) struct Chooser {
    setup: Setup,
    /// The kinds of actions, each with the sum of the weights up to it.
    sums: Vec<(ActionKind, u64)>,
    /// The server with a hanging disk, if there is one.
    hanging_disk: Option<ServerId>,
    /// The isolations of leaders, if the episode has any.
    isolations: Option<Isolations>,
    /// The messages that are held back, if the episode has any.
    late_messages: Option<LateMessages>,
    /// The replies that are repeated, if the episode has any.
    old_replies: Option<OldReplies>,
    /// Whether operators also request configurations that are not near the current one.
    requests_any_configuration: bool,
    takeovers: Takeovers,
    /// The number of chosen actions.
    chosen: u64,
    /// A reused buffer for the enabled actions of a kind.
    enabled: Vec<Action>,
}

impl Chooser {
    pub(super) fn new(
        plan: &Plan,
        setup: Setup,
        has_rare_inputs: bool,
        random: &mut fastrand::Rng,
    ) -> Chooser {
        // 0 is not a valid id. In that case no disk hangs.
        let hanging_disk = ServerId::new(random.u8(0..=plan.servers).into());
        let isolates = plan.faults.partitions && plan.servers > 1 && random.bool();
        let isolations = isolates.then(|| Isolations::new(random));
        // An episode without rare inputs draws no number for them, so that each seed keeps its runs.
        let has_late_messages = !has_rare_inputs && !isolates && random.bool();
        let has_old_replies = has_rare_inputs && plan.faults.duplication && random.bool();

        let mut sum = 0;
        let mut sums = Vec::with_capacity(WEIGHTS.len());
        for (kind, weight) in WEIGHTS {
            // Larger clusters exchange more messages for each decision.
            let size = match kind {
                ActionKind::Deliver | ActionKind::Sync => u64::from(plan.servers.div_ceil(2)),
                _ => 2,
            };
            let scale = [1, 3, 9][random.usize(..3)];
            let is_omitted = isolates && OPTIONAL.contains(&kind) && random.bool();
            if plan.faults.offer(kind) && !is_omitted {
                sum += weight * size * scale;
                sums.push((kind, sum));
            }
        }
        let hanging_disk = hanging_disk.filter(|_| plan.faults.hanging_disks);
        Chooser {
            setup,
            sums,
            hanging_disk,
            isolations,
            late_messages: has_late_messages.then(|| LateMessages::new(plan.faults)),
            old_replies: has_old_replies.then(|| OldReplies::new(plan.faults, random)),
            requests_any_configuration: has_rare_inputs,
            takeovers: Takeovers::new(plan.faults),
            chosen: 0,
            enabled: Vec::new(),
        }
    }

    /// Returns the next action. The last one has `sent` these messages.
    pub(super) fn choose(
        &mut self,
        cluster: &Cluster,
        sent: &[Envelope],
        random: &mut fastrand::Rng,
    ) -> Action {
        self.chosen += 1;
        if let Some(action) = self.takeovers.next_action(cluster, sent) {
            return action;
        }
        if let Some(late_messages) = &mut self.late_messages
            && let Some(action) = late_messages.next_action(cluster, random)
        {
            return action;
        }
        if let Some(old_replies) = &mut self.old_replies
            && let Some(action) = old_replies.next_action(&self.setup.parameters, cluster)
        {
            return action;
        }
        let is_held_back = |message: &Envelope| {
            self.old_replies.as_ref().is_some_and(|old| old.holds_back(message, &cluster.network))
        };
        if let Some(isolations) = &mut self.isolations
            && let Some(action) = isolations.next_action(cluster, &is_held_back, random)
        {
            return action;
        }

        let total = self.sums.last().map_or(1, |(_, sum)| *sum);
        // The loop ends, because in every state some server is not isolated, and can time out.
        loop {
            let point = random.u64(..total);
            let kind = self.sums.iter().find(|(_, sum)| point < *sum);
            let kind = kind.map_or(ActionKind::ElectionTimeout, |(kind, _)| *kind);
            if let Some(action) = self.choose_of(kind, cluster, random)
                && has_its_server(&action, cluster)
                && let Some(action) = self.intercept(action, cluster, random)
            {
                return action;
            }
        }
    }

    /// Returns what happens in place of a random action, unless the episode holds it back.
    fn intercept(
        &mut self,
        action: Action,
        cluster: &Cluster,
        random: &mut fastrand::Rng,
    ) -> Option<Action> {
        if let Some(isolations) = &self.isolations
            && !isolations.allows(&action, cluster, random)
        {
            return None;
        }
        if let Some(old_replies) = &mut self.old_replies {
            return old_replies.intercept(action, cluster, random);
        }
        match &mut self.late_messages {
            Some(late_messages) => late_messages.intercept(action, cluster, random),
            None => Some(action),
        }
    }

    /// Returns an enabled action of a kind, if there is one.
    fn choose_of(
        &mut self,
        kind: ActionKind,
        cluster: &Cluster,
        random: &mut fastrand::Rng,
    ) -> Option<Action> {
        // There are many messages and writes, so these kinds do not list all actions.
        let network = &cluster.network;
        match kind {
            // The kept copies would crowd out the other messages.
            ActionKind::Deliver if let Some(old) = &self.old_replies => {
                let fresh = network.arriving().filter(|message| !old.holds_back(message, network));
                random.choice(Vec::from_iter(fresh)).cloned().map(Action::Deliver)
            }
            ActionKind::Deliver => arriving(network, random).map(Action::Deliver),
            ActionKind::Duplicate => arriving(network, random).map(Action::Duplicate),
            ActionKind::Drop => in_flight(network, random).map(Action::Drop),
            ActionKind::Sync => self.sync(cluster, random),
            ActionKind::Compact => compact(cluster, random),
            ActionKind::ElectionTimeout
            | ActionKind::HeartbeatTimeout
            | ActionKind::Crash
            | ActionKind::Propose
            | ActionKind::Read
            | ActionKind::Cut
            | ActionKind::Heal
            | ActionKind::Change
            | ActionKind::Transfer
            | ActionKind::Wipe => {
                let mut choices = Choices::only(kind);
                if kind == ActionKind::Change {
                    choices.changes = Changes::ALL[random.usize(..Changes::ALL.len())];
                }

                self.enabled.clear();
                cluster.enabled_actions(&choices, &mut self.enabled);
                add_unrefused(&self.setup, &choices, cluster, &mut self.enabled);
                self.filter(kind, cluster, random);
                if self.enabled.is_empty() {
                    return None;
                }
                let action = self.enabled.swap_remove(random.usize(..self.enabled.len()));
                Some(self.vary(action, cluster, random))
            }
        }
    }

    /// Completes writes of a disk that does not hang.
    fn sync(&self, cluster: &Cluster, random: &mut fastrand::Rng) -> Option<Action> {
        let is_hanging = self.chosen / HANG % 2 == 1;
        let hanging = self.hanging_disk.filter(|_| is_hanging);
        let pending = cluster.servers.iter().filter_map(|server| {
            let (id, writes) = (server.state.id, server.disk.pending_writes.len());
            (Some(id) != hanging).then_some((id, writes))
        });
        let all: usize = pending.clone().map(|(_, writes)| writes).sum();
        let mut left = (all > 0).then(|| random.usize(..all))?;
        for (server, writes) in pending {
            match left.checked_sub(writes) {
                None => return Some(Action::Sync { server, count: left + 1 }),
                Some(beyond) => left = beyond,
            }
        }
        None
    }

    /// Usually removes two unproductive kinds of actions: election timeouts of leaders, and
    /// requests to servers other than leaders.
    fn filter(&mut self, kind: ActionKind, cluster: &Cluster, random: &mut fastrand::Rng) {
        let leads = |server: &ServerId| {
            let server = cluster.server(*server);
            server.is_some_and(|server| matches!(server.state.role, Role::Leader(_)))
        };
        match kind {
            ActionKind::ElectionTimeout if random.bool() => self.enabled.retain(
                |action| !matches!(action, Action::ElectionTimeout(server) if leads(server)),
            ),
            ActionKind::Propose | ActionKind::Read if random.u8(..4) > 0 => {
                self.enabled.retain(|action| match action {
                    Action::Propose { server, .. } | Action::Read { server, .. } => leads(server),
                    _ => true,
                });
            }
            _ => {}
        }
    }

    /// Sometimes turns an action into a form that the exhaustive check leaves out: a proposal with
    /// several commands, a transfer to any successor, or a change to any configuration.
    fn vary(&self, action: Action, cluster: &Cluster, random: &mut fastrand::Rng) -> Action {
        match action {
            Action::Propose { server, requests } if random.u8(..4) == 0 => {
                let requests = (requests[0].0..).take(random.usize(2..=3)).map(RequestId).collect();
                Action::Propose { server, requests }
            }
            Action::Transfer { server, .. } if random.u8(..4) == 0 => {
                Action::Transfer { server, successor: Successor::Any }
            }
            Action::Change { server, next }
                if self.requests_any_configuration && random.u8(..4) == 0 =>
            {
                Action::Change { server, next: any_configuration(cluster, random).unwrap_or(next) }
            }
            other => other,
        }
    }
}

/// Returns whether the server of an action exists. An edited core may send a message to any server.
fn has_its_server(action: &Action, cluster: &Cluster) -> bool {
    action.server().is_none_or(|id| cluster.server(id).is_some())
}

/// Returns a configuration with random voters, unless there is none. The other servers are learners.
fn any_configuration(cluster: &Cluster, random: &mut fastrand::Rng) -> Option<Configuration> {
    let all: ServerSet = cluster.servers.iter().map(|server| server.state.id).collect();
    let mut voters = ServerSet::EMPTY;
    for server in all.iter() {
        if random.bool() {
            voters.insert(server);
        }
    }
    Configuration::try_from((voters, ServerSet::EMPTY, all)).ok()
}

/// Returns a snapshot of one server. It ends at any applied entry, so the log may keep earlier
/// ones.
fn compact(cluster: &Cluster, random: &mut fastrand::Rng) -> Option<Action> {
    let server = &cluster.servers[random.usize(..cluster.servers.len())];
    let first = server.state.log.snapshot().last.index.next();
    let last = server.next_snapshot()?;
    Some(Action::Compact { server: server.state.id, index: Index(random.u64(first.0..=last.0)) })
}

fn in_flight(network: &Network, random: &mut fastrand::Rng) -> Option<Envelope> {
    let all = network.in_flight.len();
    (all > 0).then(|| network.in_flight.keys().nth(random.usize(..all)).cloned())?
}

/// Returns a message that no partition blocks.
fn arriving(network: &Network, random: &mut fastrand::Rng) -> Option<Envelope> {
    if network.cuts.is_empty() {
        return in_flight(network, random);
    }
    let arriving: Vec<&Envelope> = network.arriving().collect();
    (!arriving.is_empty()).then(|| arriving[random.usize(..arriving.len())].clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulation::{Checks, Faults, episode_setup};

    /// Returns whether some episodes have an action that satisfies a predicate before it happens.
    fn occurs(
        has_rare_inputs: bool,
        is_wanted: impl Fn(&Chooser, &Cluster, &Action) -> bool,
    ) -> bool {
        let faults = Faults::ALL;
        let plan =
            Plan { servers: 4, seed: 1, actions: 1, episode: 1, faults, checks: Checks::Steps };
        (0..20).any(|number| {
            let setup = episode_setup(&plan, number);
            let mut random = fastrand::Rng::with_seed(number);
            let mut chooser = Chooser::new(&plan, setup, has_rare_inputs, &mut random);
            let mut cluster = Cluster::new(&setup);
            (0..1_000).any(|_| {
                let action = chooser.choose(&cluster, &[], &mut random);
                let is_found = is_wanted(&chooser, &cluster, &action);
                cluster.perform(&setup.parameters, &action).expect("it is enabled");
                is_found
            })
        })
    }

    #[test]
    fn only_rare_inputs_have_distant_configurations() {
        let is_distant = |_: &Chooser, cluster: &Cluster, action: &Action| {
            let Action::Change { server, next } = action else { return false };
            !cluster.server(*server).expect("it exists").state.configuration().is_near(next)
        };
        assert!(occurs(true, is_distant) && !occurs(false, is_distant));
    }

    #[test]
    fn a_message_to_a_missing_server_never_arrives() {
        let faults = Faults::ALL;
        let plan =
            Plan { servers: 3, seed: 1, actions: 1, episode: 1, faults, checks: Checks::Steps };
        let stray = Envelope {
            from: ServerId::new(1).expect("an id"),
            to: ServerId::new(4).expect("an id"),
            term: quorate_core::Term(1),
            message: quorate_core::Message::TimeoutNow,
        };
        for number in 0..20 {
            let setup = episode_setup(&plan, number);
            let mut random = fastrand::Rng::with_seed(number);
            let has_rare_inputs = number < 10;
            let mut chooser = Chooser::new(&plan, setup, has_rare_inputs, &mut random);
            let mut cluster = Cluster::new(&setup);
            cluster.network.send(stray.clone());

            for _ in 0..100 {
                let action = chooser.choose(&cluster, &[], &mut random);
                assert!(cluster.perform(&setup.parameters, &action).is_ok(), "{action}");
            }
        }
    }

    #[test]
    fn a_kept_reply_lasts_until_its_receiver_leads_again() {
        assert!(occurs(true, |chooser, cluster, _| {
            let Some(old) = &chooser.old_replies else { return false };
            cluster.network.in_flight.keys().any(|reply| {
                let receiver = &cluster.server(reply.to).expect("it exists").state;
                let leads_again = receiver.role.is_leader() && reply.term < receiver.current_term;
                leads_again && old.holds_back(reply, &cluster.network)
            })
        }));
    }
}
