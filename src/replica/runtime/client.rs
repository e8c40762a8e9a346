//! The client handle, which submits requests to a server in this process.

use crate::budget::{Budget, Memory};
use crate::interface::cause::{Cause, SHUT_DOWN, Stop};
use crate::interface::config::Config;
use crate::interface::error::Error;
use crate::interface::machine::StateMachine;
use crate::interface::problem::Problem;
use crate::interface::request::{Operation, PendingReply, ReplySink, Request};
use crate::membership::changes::{
    Answer, ChangeError, ChangeResult, MemberChange, OperatorRequest, Step,
};
use crate::membership::members::Members;
use crate::status::events::{ElectionCause, ServerEvent};
use crate::status::leader_view::LeaderView;
use crate::status::{QueueLengths, RoleName, Status, StatusWatch};
use crate::sync::mailbox::Closed;
use crate::threads::combiner::Combiner;
use quorate_core::{Index, Log, ServerId, State, Successor, Term};
use std::fmt;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

/// The number of attempts to transfer leadership, and the time limit of each.
const HAND_OVER_ATTEMPTS: u32 = 20;
const HAND_OVER_INTERVAL: Duration = Duration::from_millis(50);

/// A handle for requests to a server in this process. It is cheap to clone.
///
/// No method blocks on a full queue. If too many requests are pending, a new one fails with
/// [`Error::Busy`]. The caller can report that, or stop reading from its own client.
pub struct Client<M: StateMachine> {
    combiner: Arc<Combiner<M>>,
    status: Arc<StatusWatch>,
    request_timeout: Duration,
}

impl<M: StateMachine> Client<M> {
    pub(crate) fn new(
        combiner: Arc<Combiner<M>>,
        status: Arc<StatusWatch>,
        request_timeout: Duration,
    ) -> Client<M> {
        Client { combiner, status, request_timeout }
    }

    /// Creates the handle of a server without a driver. A model answers its requests.
    #[doc(hidden)]
    pub fn detached(config: Config) -> Client<M> {
        let Config { id, founders, timing, limits, .. } = config;
        let state = State::<M::Command>::recover(
            id,
            founders.configuration,
            Term::ZERO,
            None,
            Log::default(),
        );
        let cluster = Members::new(founders).status(&state);
        let status = StatusWatch::new(Status::at_start(&state, cluster, 0, limits.max_log_bytes));
        Client::new(Arc::new(Combiner::new(limits)), Arc::new(status), timing.request_timeout)
    }

    /// Takes the requests that were submitted to such a server.
    #[doc(hidden)]
    pub fn take_requests(&self) -> Vec<Request<M>> {
        self.combiner.take_requests()
    }

    /// Sets the shares of the server's memory. The default has no limit.
    #[doc(hidden)]
    pub fn set_budget(&self, budget: Budget) {
        self.combiner.memory.set_budget(budget);
        self.combiner.wake();
    }

    /// Returns these shares, and their use.
    #[doc(hidden)]
    pub fn memory(&self) -> &Arc<Memory> {
        &self.combiner.memory
    }

    /// Replicates and applies a command. Waits for its reply, at most for the request timeout.
    ///
    /// # Errors
    /// The reason why there is no reply. It says whether the command had an effect.
    pub fn propose(&self, command: M::Command) -> Result<M::Reply, Error> {
        self.request(Operation::Write(command))?.wait()
    }

    /// Answers a query linearizably: from a state with every write that was acknowledged before the
    /// call. Waits at most for the request timeout.
    ///
    /// # Errors
    /// The reason why there is no reply.
    pub fn read(&self, query: M::Query) -> Result<M::Reply, Error> {
        self.request(Operation::Read(query))?.wait()
    }

    /// Submits an operation without waiting for its outcome.
    ///
    /// # Errors
    /// [`Error::Busy`] or [`Error::Stopped`]. The operation has no effect then.
    pub fn request(&self, operation: Operation<M>) -> Result<PendingReply<M::Reply>, Error> {
        let is_write = matches!(operation, Operation::Write(_));
        let (reply, sink) = PendingReply::new(is_write, self.request_timeout);
        // The caller waits at most for the request timeout, so it does not run the state machine.
        self.push(&mut vec![Request { operation, sink, tag: 0 }], false)?;
        Ok(reply)
    }

    /// Submits many requests with one lock, for threads that serve connections. Takes the accepted
    /// requests from the front of the vector. Each of them gets one outcome. The others stay in the
    /// vector and have no effect.
    ///
    /// If the server is idle, this thread processes the requests itself, which is faster than
    /// waking another thread. It may apply commands and deliver outcomes, including those of other
    /// clients. The caller must therefore hold no lock that the state machine or a sink takes.
    ///
    /// Writes enter the log in the order of the vector. A read sees the writes that were
    /// *acknowledged* before it was submitted. To read its own write, a client waits for the write
    /// first.
    ///
    /// # Errors
    /// [`Error::Busy`] or [`Error::Stopped`], if not all requests are accepted.
    pub fn submit(&self, requests: &mut Vec<Request<M>>) -> Result<(), Error> {
        self.push(requests, true)
    }

    /// Submits requests like [`Client::submit`]. Unless `may_run` is set, another thread processes them.
    ///
    /// # Errors
    /// As for [`Client::submit`].
    #[doc(hidden)]
    pub fn push(&self, requests: &mut Vec<Request<M>>, may_run: bool) -> Result<(), Error> {
        match self.combiner.submit(requests, may_run) {
            Ok(true) => Ok(()),
            Ok(false) => Err(Error::Busy),
            Err(Closed) => {
                let reason = self.status.stopped().unwrap_or_else(|| Arc::from(SHUT_DOWN));
                Err(Error::Stopped { reason })
            }
        }
    }

    /// Takes the next step of a membership change. Waits for the driver, but not for the disk or
    /// for other servers. To complete a change, repeat the call until it is
    /// [`ChangeProgress::Done`](crate::ChangeProgress::Done).
    ///
    /// # Errors
    /// The server does not lead or answer, or the change is not possible.
    pub fn change(&self, change: MemberChange) -> ChangeResult {
        self.operate(Step::Change(change))
    }

    /// Removes a server like [`Client::change`], but only if it has no vote. The leader checks that in
    /// the step that removes it, so no promotion can come between.
    ///
    /// # Errors
    /// The server has a vote, or as for [`Client::change`].
    pub fn remove_learner(&self, server: ServerId) -> ChangeResult {
        self.operate(Step::RemoveLearner(server))
    }

    /// Transfers leadership to another server. Like [`Client::change`], waits only for the driver.
    /// Requests are refused during a transfer, so it begins only when the successor has caught up.
    ///
    /// # Errors
    /// The server does not lead or answer, or the successor cannot take over.
    pub fn transfer(&self, successor: Successor) -> ChangeResult {
        self.operate(Step::Transfer(successor))
    }

    /// Submits an operator's request, and waits for its answer.
    fn operate(&self, request: Step) -> ChangeResult {
        let (reply, slot) = PendingReply::new(true, self.request_timeout);
        self.combiner.operate(request, Answer::new(move |result| slot.deliver(0, Ok(result))));
        reply.wait().unwrap_or_else(|error| Err(ChangeError::Failed(error)))
    }

    /// Submits an operator's request without waiting for the driver. The thread that runs the
    /// driver calls `answer` with the result.
    #[doc(hidden)]
    pub fn submit_operator_request(
        &self,
        request: OperatorRequest,
        answer: impl FnOnce(ChangeResult) + Send + 'static,
    ) {
        self.combiner.operate(request.into(), Answer::new(answer));
    }

    /// Reports that a peer knows a committed configuration without this server, at this index. The
    /// server starts no more elections.
    #[doc(hidden)]
    pub fn report_removal(&self, index: Index) {
        self.combiner.report_removal(index);
    }

    /// Reports that an intact message of a peer cannot be decoded.
    #[doc(hidden)]
    pub fn report_undecodable(&self, peer: ServerId) {
        self.combiner.report_undecodable(peer);
    }

    /// Reports that the process of a peer has exited, after its last message. A false report is safe.
    #[doc(hidden)]
    pub fn report_exit(&self, peer: ServerId) {
        self.combiner.report_exit(peer);
    }

    /// Stops the server, because a thread that it needs has panicked with this text.
    #[doc(hidden)]
    pub fn report_panic(&self, thread: &str, text: &str) {
        let reason = Stop::new(Cause::Panic, format!("its thread `{thread}` panicked: {text}"));
        // A server that has stopped does not need the report.
        let _ = self.combiner.report_failure(reason);
    }

    /// Reports the peers that this server would not find after a restart.
    #[doc(hidden)]
    pub fn report_address_problems(&self, problems: Vec<Problem>) {
        self.status.publish_address_problems(problems);
    }

    /// Reads the state machine of this server, unless it has stopped. The driver waits meanwhile.
    #[doc(hidden)]
    pub fn read_machine<R>(&self, read: impl FnOnce(&M) -> R) -> Option<R> {
        self.combiner.read_machine(read)
    }

    /// Does the same, but returns `None` instead of waiting for a driver that is at work.
    #[doc(hidden)]
    pub fn try_read_machine<R>(&self, read: impl FnOnce(&M) -> R) -> Option<R> {
        self.combiner.try_read_machine(read)
    }

    /// Transfers leadership to any other server if this one leads, and waits until that server
    /// leads. Clients then barely notice when this server stops. Gives up after a second if no
    /// server takes over, for example because all of them are stopping.
    pub fn hand_over(&self) {
        let Status { role, followers, .. } = self.status();
        if role != RoleName::Leader || followers.is_empty() {
            return;
        }

        for _ in 0..HAND_OVER_ATTEMPTS {
            // The next election timeout aborts an attempt, possibly right away.
            if let Err(ChangeError::Refused(_)) = self.transfer(Successor::Any) {
                return;
            }
            let has_successor =
                |status: &Status| status.leader.is_some_and(|leader| leader != status.id);
            if self.status.wait_until(HAND_OVER_INTERVAL, has_successor) {
                return;
            }
        }
    }

    /// Returns the current status of the server.
    pub fn status(&self) -> Status {
        self.status.get()
    }

    /// Returns the current status, and wakes a task when there is a newer one.
    #[doc(hidden)]
    pub fn watch_status(&self, waker: &Waker) -> Status {
        self.status.watch(waker)
    }

    /// Takes copies of the events since the last call, and the number of those that were dropped.
    /// [`Client::wait_events`] still returns them.
    #[doc(hidden)]
    pub fn take_logged_events(&self) -> (Vec<ServerEvent>, u64) {
        self.status.take_logged_events()
    }

    /// Takes the causes since the last call. Each is published before the events that it explains.
    #[doc(hidden)]
    pub fn take_election_causes(&self) -> Vec<ElectionCause> {
        self.status.take_election_causes()
    }

    /// Returns the current problems of the server and, on a leader, those of its followers.
    pub fn problems(&self) -> Vec<Problem> {
        self.status.problems()
    }

    /// Returns what the messages of the leader have revealed about its log.
    #[doc(hidden)]
    pub fn leader_view(&self) -> LeaderView {
        self.status.leader_view()
    }

    /// Returns whether the server has applied a membership that knows it. A new server then has all
    /// that was written before it was added, even if it has restarted while it caught up.
    #[doc(hidden)]
    pub fn has_joined(&self) -> bool {
        self.status.has_joined()
    }

    /// Makes the driver run a batch, which tells an idle driver from a hung one. Does not wait.
    #[doc(hidden)]
    pub fn wake(&self) {
        self.combiner.wake();
    }

    /// Returns the current lengths of the server's queues.
    pub fn queues(&self) -> QueueLengths {
        self.combiner.queue_lengths()
    }

    /// Waits for events. Returns them, and the number of events that were dropped for lack of room.
    /// Each event is returned to one caller only. Returns `None` after the last event of a stopped
    /// server.
    pub fn wait_events(&self) -> Option<(Vec<ServerEvent>, u64)> {
        self.status.wait_events()
    }

    /// Returns the kind of reason why the server has stopped, if it has.
    #[doc(hidden)]
    pub fn stop_cause(&self) -> Option<Cause> {
        self.status.stop_cause()
    }

    /// Waits until the server has stopped, and returns the reason.
    pub fn wait_stopped(&self) -> Arc<str> {
        self.status.wait_stopped()
    }
}

impl<M: StateMachine> Clone for Client<M> {
    fn clone(&self) -> Client<M> {
        let combiner = Arc::clone(&self.combiner);
        let status = Arc::clone(&self.status);
        Client { combiner, status, request_timeout: self.request_timeout }
    }
}

impl<M: StateMachine> fmt::Debug for Client<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}
