//! The driver: steps the core and performs its effects.
//!
//! The driver processes everything in its inbox as one batch (`run_batch`). It steps the core with
//! each input, and collects the effects (`step`). Then it performs them in this order (`perform`):
//!
//! 1. It sends messages. Followers receive entries before the leader's own disk has them
//!    [Ongaro14 §10.2.1].
//! 2. It hands all writes to the log writer.
//! 3. It replaces the state machine, if the core has installed a snapshot.
//! 4. It applies committed entries and answers reads. A long command, or a burst of short ones,
//!    takes several batches: see `backlog`.
//!
//! Finally, it starts a snapshot if one is due, publishes its status, and delivers the outcomes to
//! clients.
//!
//! Most batches call `perform` once, after all their steps. It also runs in three other cases:
//!
//! - before a compaction (`step_snapshots`);
//! - before the core installs the leader's snapshot, which replaces the log (`prepare_install`);
//! - after the core has received a barrier for reads (`propose_read_barriers`).
//!
//! *Architecture invariant: only one decision of the driver affects the safety of Raft.* It refuses
//! a server whose disk was replaced (`membership::replaced_disks`). It may also drop, delay, split or
//! repeat a message, or move a timeout, which the core must tolerate anyway. `policy` lists these
//! rules.
//!
//! The driver never waits for the disk, the network or a client, because all of them report to its
//! inbox.
//!
//! | module | subject |
//! |---|---|
//! | `messages` | messages from peers |
//! | `requests` | requests from clients and operators |
//! | `timeouts` | timers that have fired, and the timeouts of an early election |
//! | `applying` | the work of the state machine |
//! | `compaction` | saving and installing snapshots |
//! | `membership` | the senders of messages, the cluster version, and removed servers |
//! | `memory` | backpressure when the log exceeds its budget |
//! | `reports` | the status and the metrics |

mod applying;
pub(crate) mod batch;
mod compaction;
mod membership;
mod memory;
mod messages;
mod reports;
mod requests;
mod timeouts;

pub(crate) use memory::LogGate;
pub(crate) use reports::Counters;

use crate::driver::batch::Batch;
use crate::interface::cause::{Cause, Stop};
use crate::interface::clock::Clock;
use crate::interface::config::{Limits, Timing};
use crate::interface::machine::StateMachine;
use crate::interface::recorder::Recorder;
use crate::interface::request::Request;
use crate::interface::transport::Transport;
use crate::membership::cluster_version::ClusterVersion;
use crate::membership::members::Members;
use crate::membership::operator::OperatorState;
use crate::policy::backlog::Backlog;
use crate::policy::early_election::EarlyElection;
use crate::policy::slow_disks::SlowDisks;
use crate::policy::split_probes::SplitProbes;
use crate::policy::stuck_log::StuckLog;
use crate::policy::timers::TimerSet;
use crate::policy::vote_requests::VoteRequests;
use crate::requests::applier::Applier;
use crate::requests::proposer::Proposals;
use crate::requests::waiting_writes::WaitingWrites;
use crate::snapshots::Snapshots;
use crate::status::StatusWatch;
use crate::status::detector::Detector;
use crate::status::events::EventRecorder;
use crate::sync::mailbox::Mailbox;
use crate::threads::combiner::Drive;
use crate::threads::inbox::{DiskReport, Inbox};
use crate::threads::log_writer::WriteQueue;
use quorate_core::{Input, Parameters, ServerId, State, Term, step_into};
use std::mem;
use std::sync::Arc;

/// The core of one server and its environment.
pub(crate) struct Driver<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> {
    /// The state of the core. Only `step` changes it.
    pub(crate) state: State<M::Command>,
    /// The settings of the core.
    pub(crate) parameters: Parameters,
    /// The bounds on queues and on the log.
    pub(crate) limits: Limits,
    /// The lengths of the timeouts.
    pub(crate) timing: Timing,
    /// The connection to the other servers.
    pub(crate) transport: T,
    /// The clock and its timers.
    pub(crate) timers: TimerSet<K>,
    /// The state machine, and the requests that wait for an outcome.
    pub(crate) applier: Applier<M>,
    /// Tracks the work that the state machine has left for later batches.
    pub(crate) backlog: Backlog,
    /// The proposer, if there is one, and the reads that wait for its barriers.
    pub(crate) proposals: Option<Proposals<M>>,
    /// The accepted writes of clients that the core has not seen yet.
    pub(crate) writes: WaitingWrites<M::Command>,
    /// Whether reads wait for a barrier that the core has not seen yet.
    pub(crate) has_new_barrier: bool,
    /// The snapshots, and the background job that saves or fetches one.
    pub(crate) snapshots: Snapshots<M>,
    /// The queue of the log writer.
    pub(crate) log: Arc<Mailbox<WriteQueue<M::Command>>>,
    /// The size of the log on the disk, as the log writer last reported it.
    pub(crate) log_bytes: u64,
    /// The memory budget, and how much of it the log takes.
    pub(crate) memory: LogGate,
    /// The split probes that need no copy.
    pub(crate) split_probes: SplitProbes,
    /// The status that other threads read.
    pub(crate) status: Arc<StatusWatch>,
    /// The events that are published with the next status.
    pub(crate) events: EventRecorder,
    /// The term and the leader that the transport knows.
    pub(crate) leadership: (Term, Option<ServerId>),
    /// The counters that are published with each status.
    pub(crate) counters: Counters,
    /// The effects that `step` has collected for `perform`.
    pub(crate) batch: Batch<M::Command>,
    /// An observer of all inputs of the core.
    pub(crate) recorder: Option<Box<dyn Recorder<M::Command>>>,
    /// The members of the cluster, and the servers that were removed.
    pub(crate) members: Members,
    /// The versions that the members know.
    pub(crate) version: ClusterVersion,
    /// The state of membership changes and leadership transfers.
    pub(crate) operator: OperatorState,
    /// Detects problems, such as a follower that has lost entries.
    pub(crate) detector: Detector,
    /// Moves timeouts and drops messages while disks are slow.
    pub(crate) slow_disks: SlowDisks,
    /// Does the same after the process of the leader has exited.
    pub(crate) early_election: EarlyElection<M::Command>,
    /// The vote requests that a candidate may have to repeat.
    pub(crate) vote_requests: VoteRequests<M::Command>,
    /// Decides when a leader whose log stays full hands over.
    pub(crate) stuck_log: StuckLog,
    /// Whether there were writes since the idle timer was set.
    pub(crate) has_written: bool,
    /// Whether the server shuts down after the pending requests.
    pub(crate) is_draining: bool,
}

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Drive<M> for Driver<M, T, K> {
    fn run_batch(&mut self, inbox: &mut Inbox<M>) -> Option<Stop> {
        if let Some(reason) = inbox.failure.take() {
            return Some(reason);
        }
        self.begin_batch(inbox);
        let applied_before = self.counters.metrics.entries_applied;

        // Step the core. Timers come last, because the other inputs may restart them.
        self.step_disk(inbox);
        self.step_snapshots(inbox);
        self.step_messages(&mut inbox.messages);
        self.watch_disks();
        self.step_clients(inbox);
        self.step_operators(inbox);
        self.note_peer_reports(inbox);
        self.step_early_election(&mut inbox.exited);
        self.step_timers(&mut inbox.timers);
        self.end_recording();

        if let Some(reason) = self.version.unknown_version(self.membership()) {
            // The collected effects are dropped, as in a crash.
            return Some(Stop::new(Cause::UnknownVersion, reason));
        }

        // Send, write and apply.
        self.perform();
        self.propose_read_barriers();

        // No step may follow in this batch, because it could install a newer snapshot.
        self.save_snapshot();

        // Publish before answering, so that a client finds its outcome reflected in the status.
        self.report_leader();
        self.publish_health();
        let new_cluster = self.update_members();
        self.publish_status(new_cluster);
        self.deliver_outcomes();

        inbox.wake = self.take_wake(applied_before);
        let is_drained = self.is_draining && !self.applier.pending().delay_shutdown();
        is_drained.then(Stop::shut_down)
    }

    fn end(&mut self, reason: &Arc<str>, not_accepted: Vec<Request<M>>) {
        self.applier.end(reason, not_accepted);
        // The log writer finishes its queue, and then ends.
        self.log.close();
    }

    fn machine(&self) -> &M {
        self.applier.machine()
    }
}

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Steps the core with one input, and adds the effects to those of the batch. Every input
    /// reaches the core through this function.
    fn step(&mut self, input: Input<M::Command>) {
        if let Some(recorder) = &mut self.recorder {
            recorder.record(&self.state, &input);
        }

        step_into(&self.parameters, &mut self.state, input, &mut self.batch.effects);

        self.events.record(&self.state, &self.batch.effects);
        self.counters.count(&self.batch.effects);
        self.track_log_memory();
        self.batch.add_effects();
    }

    /// Performs the effects that the steps have collected since the last call.
    fn perform(&mut self) {
        self.split_heavy_messages();
        let batch = &mut self.batch;
        if !batch.messages.is_empty() {
            self.counters.metrics.messages_sent += batch.messages.len() as u64;
            self.detector.note_sent(&self.state, &batch.messages, || self.timers.now());
            self.vote_requests.note_sent(&self.state, &batch.messages);
            self.transport.send(&mut batch.messages);
            batch.messages.clear();
        }

        if !batch.writes.is_empty() {
            let is_timer_new = self.timers.start_idle();
            self.has_written |= !is_timer_new;
            self.slow_disks.note_writes(batch.writes.len(), &self.state, self.timers.now());
            // A log writer that has failed has reported it.
            let _ = self.log.push(|queue| queue.writes.append(&mut batch.writes));
            batch.writes.clear();
        }

        if let Some(index) = batch.restored.take() {
            self.restore_machine(index);
        }
        self.snapshots.drop_unused(self.state.last_applied);

        self.apply();
        self.timers.start_requests(self.applier.pending().next_deadline());
    }

    /// Resets the counters of the inbox, and reads the memory budget and the time for this batch.
    fn begin_batch(&mut self, inbox: &mut Inbox<M>) {
        inbox.wake = false;
        inbox.message_bytes = 0;
        self.memory.budget = self.memory.shared.budget();
        self.count_arrivals(inbox);
        self.early_election.on_time(self.timers.now());
    }

    /// Steps the core with durable writes.
    fn step_disk(&mut self, inbox: &mut Inbox<M>) {
        if let Some(DiskReport { log_bytes, metrics }) = inbox.disk.take() {
            self.log_bytes = log_bytes;
            self.counters.metrics.disk = metrics;
        }

        let persisted = mem::take(&mut inbox.persisted);
        self.batch.timers.election |= self.slow_disks.begin_batch(persisted, self.timers.now());
        match self.backlog.report(persisted, &self.state) {
            None | Some(0) => {}
            Some(count) => self.step(Input::Persisted(count)),
        }
    }

    /// Times the commits of this leader, and hands over if it has waited for a test of the disks.
    fn watch_disks(&mut self) {
        self.slow_disks.note_commit(&self.state);
        if self.stuck_log.has_passed_test(&self.state) {
            self.watch_full_log();
        }
    }

    /// Ends a batch of the recording, before its messages are sent.
    fn end_recording(&mut self) {
        if let Some(recorder) = &mut self.recorder {
            recorder.observe(&self.state);
            recorder.end_batch();
        }
    }

    /// Proposes the barriers for the reads that `perform` has delayed, so that these need not wait
    /// for another batch. See `proposer`.
    fn propose_read_barriers(&mut self) {
        while mem::take(&mut self.has_new_barrier) {
            if self.backlog.exists() {
                // The barrier stays among the waiting writes.
                break;
            }
            self.step_requests();
            self.timers.restart(mem::take(&mut self.batch.timers), &self.state);
            self.end_recording();
            self.perform();
        }
    }

    /// Answers clients and operators.
    fn deliver_outcomes(&mut self) {
        self.applier.deliver();
        self.transport.outcomes_delivered();
        self.operator.answer();
    }

    /// Takes the requests for another batch. Returns whether one must follow even without input.
    fn take_wake(&mut self, applied_before: u64) -> bool {
        // A backlog that waits for a snapshot needs no wake-up: the end of that job causes a batch.
        let backlog_asks = self.backlog.take_wake();
        let for_backlog = backlog_asks && (self.applier.has_reads() || !self.awaits_snapshot());

        let has_applied = self.counters.metrics.entries_applied > applied_before;
        let for_writes = self.writes.take_wake(has_applied);
        for_backlog || for_writes
    }
}

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Drop for Driver<M, T, K> {
    fn drop(&mut self) {
        // This also covers a server whose threads could not be started.
        self.transport.stop();
        self.timers.stop();
    }
}
