//! The status that a server publishes to other threads.
//!
//! Loom test: `primitives::a_task_that_watches_the_status_learns_of_the_end`.

pub(crate) mod detector;
pub(crate) mod events;
pub(crate) mod leader_view;
pub(crate) mod metrics;
pub(crate) mod removal;

use crate::interface::cause::{Cause, Stop};
use crate::interface::cluster_status::ClusterStatus;
use crate::interface::error::Error;
use crate::interface::problem::Problem;
use crate::snapshots::SnapshotStatus;
use crate::status::events::{ElectionCause, EventQueue, ServerEvent};
use crate::status::leader_view::LeaderView;
use crate::status::metrics::Metrics;
use crate::sync::{Condvar, Mutex};
use quorate_core::{Flow, Index, Log, Progress, Role, ServerId, State, StepDown, Term};
use std::fmt;
use std::mem;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

/// The state of a server after a batch of inputs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    /// The server.
    pub id: ServerId,
    /// Its role in the current term. A server that has stopped is a follower without a leader.
    pub role: RoleName,
    /// The current term.
    pub term: Term,
    /// The candidate that got this server's vote in that term.
    pub voted_for: Option<ServerId>,
    /// The leader of that term, if it is known.
    pub leader: Option<ServerId>,
    /// The members of the cluster.
    pub cluster: Arc<ClusterStatus>,
    /// The index of a committed configuration without this server, if it was removed. It starts no
    /// elections.
    pub removed: Option<Index>,
    /// The last index of the log.
    pub last_index: Index,
    /// The terms of the log's entries in order, at most the last 1,000.
    pub log_terms: Vec<LogTerm>,
    /// The last durable index of the log.
    pub durable_index: Index,
    /// The highest index known to be committed.
    pub commit_index: Index,
    /// The highest index applied to the state machine.
    pub last_applied: Index,
    /// The progress of each peer by increasing id, if this server is the leader. A removed server
    /// is listed only while it is [leaving](ClusterStatus::leaving).
    pub followers: Vec<FollowerStatus>,
    /// The number of writes that are not durable yet.
    pub pending_writes: usize,
    /// The size of the durable log in bytes.
    pub log_bytes: u64,
    /// The size of the log compared with its limit.
    pub log_state: LogState,
    /// The snapshots.
    pub snapshot: SnapshotStatus,
    /// The error for every write, if this server is the leader and accepts none.
    pub refuses_writes: Option<Error>,
    /// The number of requests without an outcome.
    pub waiting_requests: usize,
    /// The number of messages from peers that were dropped for lack of room.
    pub messages_lost: u64,
    /// The number of refused messages. No correct server sends such a message.
    pub messages_refused: u64,
    /// The reason why this server last stopped leading.
    pub stepped_down: Option<StepDown>,
    /// The metrics since the start.
    pub metrics: Metrics,
    /// The reason why the server has stopped, if it has.
    pub stopped: Option<Arc<str>>,
}

/// The entries that the leader of one term has created.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogTerm {
    /// The term.
    pub term: Term,
    /// The index of its first entry. The others follow without a gap.
    pub first_index: Index,
}

/// The maximum length of [`Status::log_terms`].
const MAX_LOG_TERMS: usize = 1_000;

/// Updates the terms of a log after entries were added, removed or replaced.
fn update_terms<C>(terms: &mut Vec<LogTerm>, log: &Log<C>) {
    let is_in_log = |known: &LogTerm| log.matches(known.first_index, known.term);
    while terms.last().is_some_and(|last| !is_in_log(last)) {
        terms.pop();
    }

    let newest = log.last_position();
    let mut known = terms.last().map_or(Term::ZERO, |last| last.term);
    while known < newest.term {
        // Of the entries in a snapshot, only the last one has a known term.
        let begin = log.snapshot().last.index;
        let first_index = log.last_at_most(newest.index, known).index.next().max(begin);
        known = log.term_at(first_index).unwrap_or(newest.term);
        terms.push(LogTerm { term: known, first_index });
    }

    terms.drain(..terms.len().saturating_sub(MAX_LOG_TERMS));
}

/// The progress of a peer, as its leader knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FollowerStatus {
    /// The peer.
    pub server: ServerId,
    /// The next entry to send.
    pub next_index: Index,
    /// The highest entry known to be durable there.
    pub match_index: Index,
    /// The number of unacknowledged batches of entries.
    pub in_flight: usize,
    /// Whether the leader still searches for the last matching entry.
    pub is_probing: bool,
}

impl FollowerStatus {
    fn of(progress: &Progress) -> FollowerStatus {
        let (in_flight, is_probing) = match &progress.flow {
            Flow::Streaming { in_flight } => (in_flight.len(), false),
            Flow::Probing { waiting } => (usize::from(*waiting), true),
        };
        let Progress { server, next_index, match_index, .. } = *progress;
        FollowerStatus { server, next_index, match_index, in_flight, is_probing }
    }
}

/// The lengths of the queues in a server's mailbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QueueLengths {
    /// Requests, at most [`Limits::client_mailbox`](crate::Limits::client_mailbox).
    pub requests: usize,
    /// Messages from peers, at most [`Limits::peer_mailbox`](crate::Limits::peer_mailbox).
    pub messages: usize,
}

/// The size of a log compared with its limit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LogState {
    /// Less than 80 % of the limit.
    Ok,
    /// At least 80 % of the limit.
    NearlyFull,
    /// The limit is reached, and a leader refuses writes.
    Full,
}

impl LogState {
    /// Returns the state of a log of this size. Both numbers are in bytes.
    pub(crate) fn of(log_bytes: u64, limit: u64) -> LogState {
        if log_bytes >= limit {
            LogState::Full
        } else if log_bytes >= limit - limit / 5 {
            LogState::NearlyFull
        } else {
            LogState::Ok
        }
    }
}

impl fmt::Display for LogState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LogState::Ok => "ok",
            LogState::NearlyFull => "nearly_full",
            LogState::Full => "full",
        })
    }
}

/// A role without its data.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RoleName {
    /// Replicates the leader's log.
    Follower,
    /// Requests votes.
    Candidate,
    /// Accepts requests and replicates its log.
    Leader,
}

impl fmt::Display for RoleName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RoleName::Follower => "follower",
            RoleName::Candidate => "candidate",
            RoleName::Leader => "leader",
        })
    }
}

impl Status {
    /// Returns whether this server leads. It may not know yet that another one has replaced it.
    ///
    /// A new leader may not have applied its log yet, so after a restart its state can still be
    /// empty. A task that reads the local state must catch up first. With the `Handle` of
    /// `quorate-replica`, the order is:
    ///
    /// 1. `raft.wait(Status::leads).await?`
    /// 2. `raft.catch_up().await?`
    /// 3. Read the local state, if the server still leads in the same term.
    pub fn leads(&self) -> bool {
        self.role == RoleName::Leader
    }

    /// Returns the status of a server that starts in this state.
    pub(crate) fn at_start<C>(
        state: &State<C>,
        cluster: Arc<ClusterStatus>,
        log_bytes: u64,
        limit: u64,
    ) -> Status {
        let mut status = Status {
            id: state.id,
            role: RoleName::Follower,
            term: Term::ZERO,
            voted_for: None,
            leader: None,
            cluster,
            removed: None,
            last_index: Index::ZERO,
            log_terms: Vec::new(),
            durable_index: Index::ZERO,
            commit_index: Index::ZERO,
            last_applied: Index::ZERO,
            followers: Vec::new(),
            pending_writes: 0,
            log_bytes,
            log_state: LogState::of(log_bytes, limit),
            refuses_writes: None,
            waiting_requests: 0,
            messages_lost: 0,
            messages_refused: 0,
            stepped_down: None,
            snapshot: SnapshotStatus { last: state.log.snapshot().last, ..Default::default() },
            metrics: Metrics::default(),
            stopped: None,
        };
        status.update(state);
        status
    }

    /// Copies the fields that describe the state of the core. `cluster` must be up to date.
    pub(crate) fn update<C>(&mut self, state: &State<C>) {
        self.role = match &state.role {
            Role::Follower(_) => RoleName::Follower,
            Role::Candidate(_) => RoleName::Candidate,
            Role::Leader(_) => RoleName::Leader,
        };
        self.term = state.current_term;
        self.voted_for = state.voted_for;
        self.leader = state.leader_hint();

        self.last_index = state.log.last_index();
        update_terms(&mut self.log_terms, &state.log);
        self.durable_index = state.durable.index;
        self.commit_index = state.commit_index;
        self.last_applied = state.last_applied;
        self.pending_writes = state.pending_writes.len();

        self.followers.clear();
        if let Role::Leader(leader) = &state.role {
            self.followers.extend(leader.progress.iter().map(FollowerStatus::of));
        }
        // The core keeps the progress of a disconnected server, which would seem to fall behind.
        let ClusterStatus { membership, leaving, .. } = &*self.cluster;
        let is_peer = |id| membership.configuration.has_member(id) || leaving.contains(id);
        self.followers.retain(|follower| is_peer(follower.server));
    }
}

/// The current status and the unread events of a server. Other threads read them and wait for
/// changes.
pub(crate) struct StatusWatch {
    inner: Mutex<Inner>,
    /// Notified of new events and of the end.
    changed: Condvar,
}

struct Inner {
    status: Status,
    events: EventQueue,
    /// The same events for log messages, which must not take them from the application.
    logged_events: EventQueue,
    election_causes: Vec<ElectionCause>,
    /// The tasks that wait for the next status.
    watchers: Vec<Waker>,
    /// The problems that the driver has found.
    problems: Vec<Problem>,
    /// The problem of the files, and those of the addresses. Other threads find them.
    file_problem: Option<Problem>,
    address_problems: Vec<Problem>,
    leader_view: LeaderView,
    has_joined: bool,
    stop_cause: Option<Cause>,
}

impl StatusWatch {
    pub(crate) fn new(status: Status) -> StatusWatch {
        let inner = Inner {
            status,
            events: EventQueue::default(),
            logged_events: EventQueue::default(),
            election_causes: Vec::new(),
            watchers: Vec::new(),
            problems: Vec::new(),
            file_problem: None,
            address_problems: Vec::new(),
            stop_cause: None,
            leader_view: LeaderView::default(),
            has_joined: false,
        };
        StatusWatch { inner: Mutex::new(inner), changed: Condvar::new() }
    }

    /// Returns a copy of the status.
    pub(crate) fn get(&self) -> Status {
        self.inner.lock().status.clone()
    }

    /// Returns a copy of the status, and wakes a task after the next change.
    pub(crate) fn watch(&self, waker: &Waker) -> Status {
        let mut inner = self.inner.lock();
        if inner.status.stopped.is_none() {
            inner.watchers.push(waker.clone());
        }
        inner.status.clone()
    }

    pub(crate) fn take_logged_events(&self) -> (Vec<ServerEvent>, u64) {
        self.inner.lock().logged_events.take()
    }

    /// Adds a cause for the log messages, unless nothing takes them.
    pub(crate) fn publish_election_cause(&self, cause: ElectionCause) {
        let election_causes = &mut self.inner.lock().election_causes;
        if election_causes.len() < events::CAPACITY {
            election_causes.push(cause);
        }
    }

    pub(crate) fn take_election_causes(&self) -> Vec<ElectionCause> {
        mem::take(&mut self.inner.lock().election_causes)
    }

    /// Returns a copy of the problems. That of the files comes first, because it forbids the restart
    /// that would cure others.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let Inner { file_problem, problems, address_problems, .. } = &*self.inner.lock();
        file_problem.iter().chain(problems).chain(address_problems).copied().collect()
    }

    pub(crate) fn leader_view(&self) -> LeaderView {
        self.inner.lock().leader_view
    }

    pub(crate) fn has_joined(&self) -> bool {
        self.inner.lock().has_joined
    }

    /// Notes that the server has applied a membership that knows it.
    pub(crate) fn publish_joined(&self) {
        self.inner.lock().has_joined = true;
    }

    pub(crate) fn publish_file_problem(&self, problem: Option<Problem>) {
        self.inner.lock().file_problem = problem;
    }

    pub(crate) fn publish_address_problems(&self, problems: Vec<Problem>) {
        self.inner.lock().address_problems = problems;
    }

    /// Replaces the problems that the driver has found.
    pub(crate) fn publish_problems(&self, problems: Vec<Problem>) {
        self.inner.lock().problems = problems;
    }

    /// Changes the status, and moves the events out of the vector.
    pub(crate) fn publish(
        &self,
        events: &mut Vec<ServerEvent>,
        leader_view: LeaderView,
        change: impl FnOnce(&mut Status),
    ) {
        let mut inner = self.inner.lock();
        change(&mut inner.status);
        inner.leader_view = leader_view;
        inner.logged_events.add(&mut events.clone());
        let has_events = inner.events.add(events);
        let watchers = mem::take(&mut inner.watchers);
        drop(inner);

        if has_events {
            self.changed.notify_all();
        }
        watchers.into_iter().for_each(Waker::wake);
    }

    /// Publishes the reason why the server has stopped. It then neither leads nor follows anyone.
    pub(crate) fn stop(&self, reason: &Stop) {
        let mut inner = self.inner.lock();
        inner.stop_cause = Some(reason.cause);
        let Status { stopped, role, leader, followers, .. } = &mut inner.status;
        *stopped = Some(Arc::clone(&reason.text));
        *role = RoleName::Follower;
        *leader = None;
        followers.clear();
        let watchers = mem::take(&mut inner.watchers);
        drop(inner);
        self.changed.notify_all();
        watchers.into_iter().for_each(Waker::wake);
    }

    /// Returns the reason why the server has stopped, if it has.
    pub(crate) fn stopped(&self) -> Option<Arc<str>> {
        self.inner.lock().status.stopped.clone()
    }

    pub(crate) fn stop_cause(&self) -> Option<Cause> {
        self.inner.lock().stop_cause
    }

    /// Waits for events, and takes them with the number of those that were dropped. Returns `None`
    /// after the last event of a stopped server.
    pub(crate) fn wait_events(&self) -> Option<(Vec<ServerEvent>, u64)> {
        let mut inner = self.inner.lock();
        while inner.events.is_empty() {
            if inner.status.stopped.is_some() {
                return None;
            }
            inner = self.changed.wait(inner);
        }
        Some(inner.events.take())
    }

    /// Waits until a condition holds or the timeout expires. Returns whether it holds. The
    /// condition is checked after each event.
    pub(crate) fn wait_until(&self, limit: Duration, holds: impl Fn(&Status) -> bool) -> bool {
        let fails = |inner: &mut Inner| !holds(&inner.status);
        let inner = self.changed.wait_timeout_while(self.inner.lock(), limit, fails);
        holds(&inner.status)
    }

    /// Waits until the server has stopped, and returns the reason.
    pub(crate) fn wait_stopped(&self) -> Arc<str> {
        let mut inner = self.inner.lock();
        loop {
            if let Some(reason) = &inner.status.stopped {
                return Arc::clone(reason);
            }
            inner = self.changed.wait(inner);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{LogState, LogTerm, MAX_LOG_TERMS, update_terms};
    use quorate_core::{Entry, Index, Log, Payload, Term};

    #[test]
    fn log_is_nearly_full_from_four_fifths_on() {
        let states = [0, 79, 80, 99, 100, 101].map(|bytes| LogState::of(bytes, 100).to_string());
        assert_eq!(states, ["ok", "ok", "nearly_full", "nearly_full", "full", "full"]);
        assert_eq!(LogState::of(u64::MAX - 1, u64::MAX), LogState::NearlyFull);
    }

    #[test]
    fn terms_follow_the_log() {
        let entry = |term: u64| Entry::<()> { term: Term(term), payload: Payload::NoOp };
        let (mut log, mut known) = (Log::default(), Vec::new());
        // `new` contains the terms of the new entries, and `expected` the first index of each term.
        let mut replace_after = |keep, new: &[u64], expected: &[(u64, u64)]| {
            let entries: Vec<_> = new.iter().copied().map(entry).collect();
            log.replace_after(Index(keep), &entries);
            update_terms(&mut known, &log);
            let found: Vec<_> = known.iter().map(|run| (run.term.0, run.first_index.0)).collect();
            assert_eq!(found, expected, "{log:?}");
        };
        replace_after(0, &[], &[]);
        replace_after(0, &[1, 1, 3], &[(1, 1), (3, 3)]);
        replace_after(3, &[3, 3], &[(1, 1), (3, 3)]);
        replace_after(4, &[4, 6], &[(1, 1), (3, 3), (4, 5), (6, 6)]);
        replace_after(1, &[7], &[(1, 1), (7, 2)]);
        replace_after(0, &[8, 8], &[(8, 1)]);
        log = (1..=2 * MAX_LOG_TERMS as u64).map(entry).collect();
        update_terms(&mut known, &log);
        assert_eq!(known.len(), MAX_LOG_TERMS);
        assert_eq!(known.last().map(|last| last.term.0), Some(2 * MAX_LOG_TERMS as u64));
        // A server that restarts does not know the terms in its snapshot.
        log.compact(Index(1500));
        known.clear();
        update_terms(&mut known, &log);
        let first = LogTerm { term: Term(1500), first_index: Index(1500) };
        assert_eq!((known.len(), known.first()), (501, Some(&first)));
    }
}
