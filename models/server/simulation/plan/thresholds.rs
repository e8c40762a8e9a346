//! The thresholds of a run: the sizes of queues, the snapshot interval, the number of sessions.
//!
//! With the defaults of a real server, a run of a minute would fill no queue, take no snapshot and
//! evict no session. So each seed lowers some thresholds, and leaves the others at their defaults.
//! They have their own random generator, so the rest of a plan does not depend on them.
//!
//! A threshold grows with the load that the plan puts on it. It is low enough for a burst or a
//! fault to reach it, and high enough for a healthy cluster to serve every client.

use crate::address::machine_of;
use crate::plan::{Plan, SLOWEST_SYNC};
use crate::random::between;
use crate::time::{MILLISECOND, SECOND, Time};
use quorate_core::{Parameters, ServerId};
use quorate_peers::forwarding::{Replicated, Sessions};
use quorate_runtime::{Budget, Limits, SMALL_REQUEST};
use quorate_server::ClientSettings;
use std::fmt;

/// The greatest number of threads for clients in a server.
pub(crate) const MAX_CLIENT_THREADS: usize = 3;

/// The mean size of the commands of one request, in bytes.
const REQUEST_BYTES: f64 = 20.0;

/// The mean memory of the entry of one request, in bytes.
const ENTRY_MEMORY: f64 = 300.0;

/// The longest fault phase that a seed chooses, in seconds.
const USUAL_SECONDS: f64 = 60.0;

/// The length of the replies that a silent client asks for if memory is plentiful, in bytes.
const UNREAD_REPLY: u64 = 100_000;

/// The number of longest values in the share for requests of a real server with 1 GiB.
const VALUES_IN_A_SHARE: u64 = 16;

/// The thresholds of all servers of a run. `None` stands for a default.
#[derive(Clone, Debug, Default)]
pub(crate) struct Thresholds {
    pub(crate) limits: Limits,
    pub(crate) parameters: Parameters,
    pub(crate) store: quorate_kv::Thresholds,
    /// Whether the store remembers only a few removed keys for WATCH.
    pub(crate) forgets_removals: bool,
    /// Whether the transactions of the workload take several slices.
    pub(crate) has_short_slices: bool,
    /// The mean number of calls of the state machine after which a batch runs out of time.
    pub(crate) calls_in_a_batch: Option<u64>,
    /// The number of threads for clients besides the first.
    pub(crate) further_client_threads: usize,
    /// Whether a queue is so short that a burst of one client makes it refuse others.
    pub(crate) has_short_queues: bool,
    /// The lowest quota of a server, in bytes.
    pub(crate) quota: Option<u64>,
    /// The shares of the memory of each server.
    pub(crate) budget: Option<Budget>,
    /// Whether the servers run with `--hold-version`.
    pub(crate) holds_version: bool,
    /// The maximum number of sessions.
    pub(crate) sessions: Option<usize>,
    /// The maximum number of replies in a session, and their maximum size in all sessions.
    replies: Option<(usize, u64)>,
    /// The maximum number of commands of one client that are executed together.
    pipeline: Option<usize>,
    /// The number of unread bytes at which a client gets no more replies.
    max_output: Option<usize>,
    /// The number of unsent bytes at which packets for a peer are dropped.
    pub(crate) max_unsent: Option<usize>,
    /// The longest time that it takes to save or fetch a snapshot.
    pub(crate) snapshot_time: Option<Time>,
    /// The operator's pause after a step of a change has begun.
    pub(crate) first_pause: Option<Time>,
    /// The names and values of the thresholds that differ from their defaults.
    chosen: Vec<(&'static str, u64)>,
}

/// Draws thresholds, and remembers them for the log.
struct Chooser {
    random: fastrand::Rng,
    chosen: Vec<(&'static str, u64)>,
}

impl Chooser {
    /// Returns a value from a range in one of `runs` runs, and otherwise nothing.
    fn choose(&mut self, name: &'static str, runs: u8, least: f64, most: f64) -> Option<u64> {
        let value = between(&mut self.random, least, most) as u64;
        let is_chosen = self.random.u8(..runs) == 0;
        self.chosen.extend(is_chosen.then_some((name, value)));
        is_chosen.then_some(value)
    }

    /// Returns the size of a queue in one of six runs, and otherwise nothing.
    fn size(&mut self, name: &'static str, least: f64, most: f64) -> Option<usize> {
        self.choose(name, 6, least, most).map(|size| size as usize)
    }
}

impl Thresholds {
    /// Returns the thresholds of a plan.
    pub(crate) fn new(plan: &Plan) -> Thresholds {
        let mut thresholds =
            Thresholds { holds_version: plan.holds_version, ..Thresholds::default() };
        thresholds.limits.max_log_bytes = plan.max_log_bytes;
        thresholds.limits.kept_entries = plan.max_log_bytes / 10_000;
        if plan.has_low_thresholds {
            let random = fastrand::Rng::with_seed(plan.seed ^ 0xbf58_476d_1ce4_e5b9);
            let mut chooser = Chooser { random, chosen: Vec::new() };
            thresholds.choose_snapshots(plan, &mut chooser);
            if plan.lasting_sync <= SLOWEST_SYNC {
                thresholds.choose_queues(plan, &mut chooser);
            }
            thresholds.choose_others(plan, &mut chooser);
            thresholds.choose_store(plan, &mut chooser);
            thresholds.choose_budget(plan, &mut chooser);
            thresholds.choose_threads(&mut chooser);
            thresholds.chosen = chooser.chosen;
        }
        thresholds
    }

    fn choose_snapshots(&mut self, plan: &Plan, chooser: &mut Chooser) {
        // The store grows throughout a run, so a long run cannot afford more snapshots than others.
        let stretch = (plan.duration.as_secs_f64() / USUAL_SECONDS).max(1.0);
        let rate = f64::from(plan.rate.max(1));
        let bytes = rate * REQUEST_BYTES * stretch;
        let Some(most) = chooser.choose("snapshot interval", 2, bytes / 2.0, bytes * 8.0) else {
            return;
        };
        (self.store.min_snapshot_interval, self.store.max_snapshot_interval) = (most / 4, most);
        let kept = chooser.choose("kept entries", 1, 0.5, rate);
        self.limits.kept_entries = kept.unwrap_or(self.limits.kept_entries);
        self.snapshot_time = chooser.choose("snapshot time in ns", 2, 1e6, 300e6);
    }

    fn choose_queues(&mut self, plan: &Plan, chooser: &mut Chooser) {
        let Thresholds { limits, parameters, .. } = self;
        // Each client has one batch under way, with the requests that it has made during a sync. A
        // queue for less than half of them would always be full, and then serves clients by chance.
        let clients = plan.clients.max(1) as f64;
        let during_a_sync = f64::from(plan.rate) * plan.lasting_sync as f64 / SECOND as f64;
        let under_way = clients.max(during_a_sync);
        let chosen_before = chooser.chosen.len();
        let mut lower = |name, size: &mut usize| {
            let chosen = chooser.size(name, under_way / 2.0 + 2.0, 2.0 * under_way + 3.0);
            *size = chosen.unwrap_or(*size);
        };
        lower("client mailbox", &mut limits.client_mailbox);
        lower("peer mailbox", &mut limits.peer_mailbox);
        lower("waiting requests", &mut limits.waiting_requests);
        lower("waiting reads", &mut parameters.max_reads);
        let mut uncommitted = parameters.max_uncommitted as usize;
        lower("uncommitted entries", &mut uncommitted);
        parameters.max_uncommitted = uncommitted as u64;
        // A server drops heartbeats while its disk lags, so only fast disks may reach this limit.
        if plan.lasting_sync < 10 * MILLISECOND {
            lower("pending writes", &mut limits.pending_writes);
        }
        self.has_short_queues = chooser.chosen.len() > chosen_before;
        if let Some(batch) = chooser.choose("entries in a batch", 3, 1.0, 32.0 * clients) {
            // A follower catches up only if it gets entries faster than clients add them.
            parameters.batch = batch as usize;
            parameters.window = (16 * plan.clients.max(1)).div_ceil(parameters.batch);
            // A leader sends a whole window at once, and a full mailbox drops the rest.
            limits.peer_mailbox = limits.peer_mailbox.max(parameters.window);
        }
        self.pipeline = chooser.size("pipeline", 1.0, 5.0);
        self.max_output = chooser.size("unread bytes", 10.0, 100e3);
        self.max_unsent = chooser.size("unsent bytes", 1e3 * clients, 50e3 * clients);
        self.has_short_queues |= self.max_unsent.is_some();
    }

    fn choose_others(&mut self, plan: &Plan, chooser: &mut Chooser) {
        // Each server with clients needs a session, and would otherwise evict that of another one.
        let least = plan.clients.max(1) as f64 + 1.0;
        self.sessions = chooser.choose("sessions", 2, least, 2.0 * least).map(|most| most as usize);
        if let Some(count) = chooser.size("replies in a session", 1.0, 8.0) {
            let bytes = chooser.choose("bytes of replies", 1, 4.0, 100.0);
            self.replies = bytes.map(|bytes| (count, bytes));
        }
        let freed = chooser.size("freed keys", 1.0, 4.0);
        self.store.freed_keys = freed.unwrap_or(self.store.freed_keys);
        self.first_pause = chooser.choose("pause of the operator in ns", 2, 20e3, 1e6);
    }

    fn choose_store(&mut self, plan: &Plan, chooser: &mut Chooser) {
        if let Some(keys) = chooser.size("removed keys", 1.0, 8.0) {
            (self.store.removed_keys, self.forgets_removals) = (keys, true);
        }
        if let Some(steps) = chooser.choose("steps in a slice", 3, 1.0, 3.0) {
            (self.store.slice_steps, self.has_short_slices) = (steps as usize, true);
        }
        // The growth of the store in a second: the shared keys, and those that are written once.
        let growth = 500.0 + f64::from(plan.rate) * REQUEST_BYTES;
        self.quota = chooser.choose("quota", 5, growth, 16.0 * growth);
    }

    /// Chooses shares that the load fills in seconds. The store keeps its own quota.
    fn choose_budget(&mut self, plan: &Plan, chooser: &mut Chooser) {
        // An eighth of this can be unapplied, and must hold the entries of two syncs.
        let seconds = (16 * plan.lasting_sync).max(SECOND) as f64 / SECOND as f64;
        let load = f64::from(plan.rate.max(10)) * ENTRY_MEMORY * seconds;
        let Some(log) = chooser.choose("log memory", 3, load / 2.0, 8.0 * load) else {
            return;
        };
        let clients = plan.clients.max(1) as f64;
        let mut share =
            |name, least, most| chooser.choose(name, 1, least, most).unwrap_or_default();
        self.budget = Some(Budget {
            store: 0,
            unassigned: 0,
            log,
            unapplied: log / 4,
            requests: share("request memory", 4e3 * seconds, 16e3 * clients * seconds),
            kept_replies: share("reply memory", 300.0 * clients, 30e3 * clients),
        });
    }

    fn choose_threads(&mut self, chooser: &mut Chooser) {
        self.calls_in_a_batch = chooser.choose("calls in a batch", 3, 1.0, 8.0);
        let threads = chooser.choose("client threads", 2, 2.0, MAX_CLIENT_THREADS as f64 + 0.99);
        self.further_client_threads = threads.map_or(0, |threads| threads as usize - 1);
    }

    /// Returns how many clients of one server may read nothing at the same time.
    ///
    /// Their replies must fit into the share for requests. Otherwise one of them keeps the turn to
    /// exceed it, and until it is disconnected, the server rightly refuses large requests.
    pub(crate) fn most_silent_clients(&self) -> usize {
        match self.budget {
            None => usize::MAX,
            // The reserve, a quarter of the share, holds no small request, so even these need the turn.
            Some(budget) if budget.requests / 4 < SMALL_REQUEST => 0,
            // One client can take all spare memory of a lowered share.
            Some(_) => 1,
        }
    }

    /// Returns the length of the replies that such a client asks for. They shrink with the share.
    pub(crate) fn unread_reply_length(&self) -> usize {
        let share = self.budget.map_or(u64::MAX, |budget| budget.requests);
        UNREAD_REPLY.min(share / VALUES_IN_A_SHARE) as usize
    }

    /// Returns the quota of a server. Neighbours have different ones, and every fourth has none.
    pub(crate) fn quota_of(&self, server: ServerId) -> Option<u64> {
        let step = machine_of(server) as u64 % 4;
        self.quota.filter(|_| step < 3).map(|lowest| lowest + lowest * step / 2)
    }

    /// Adds sessions to a state machine.
    pub(crate) fn with_sessions<M: Replicated>(&self, machine: M) -> Sessions<M> {
        let sessions = match self.sessions {
            Some(limit) => Sessions::with_limit(machine, limit),
            None => Sessions::new(machine),
        };
        match self.replies {
            Some((count, bytes)) => sessions.with_reply_limits(count, bytes),
            None => sessions,
        }
    }

    /// Returns whether the cluster can forget a write that a server still repeats.
    pub(crate) fn forget_writes(&self) -> bool {
        self.sessions.is_some() || self.replies.is_some() || self.budget.is_some()
    }

    /// Returns the settings for serving clients.
    pub(crate) fn client_settings(&self) -> ClientSettings {
        let mut settings = ClientSettings::default();
        settings.pipeline = self.pipeline.unwrap_or(settings.pipeline);
        settings.max_output = self.max_output.unwrap_or(settings.max_output);
        settings
    }
}

impl fmt::Display for Thresholds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let chosen = self.chosen.iter().map(|(name, value)| format!("{name} {value}"));
        match chosen.collect::<Vec<_>>().join(", ") {
            list if list.is_empty() => write!(f, "thresholds: the defaults"),
            list => write!(f, "thresholds: {list}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Thresholds;
    use crate::plan::{Choices, Plan};
    use std::collections::BTreeMap;

    /// `quorate ci` runs only a few seeds.
    #[test]
    fn first_forty_seeds_lower_each_threshold_and_leave_each_alone() {
        let mut runs = BTreeMap::<&str, usize>::new();
        for seed in 1..=40 {
            let Thresholds { chosen, .. } = Thresholds::new(&Plan::new(seed, &Choices::default()));
            chosen.iter().for_each(|(name, _)| *runs.entry(name).or_default() += 1);
        }
        assert_eq!(runs.len(), 26, "{runs:?}");
        assert!(runs.values().all(|runs| (2..30).contains(runs)), "{runs:?}");
    }
}
