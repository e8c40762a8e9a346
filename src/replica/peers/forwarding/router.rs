//! Routes batches of requests to the leader: the impure shell around the [retry](super::retry).
//!
//! A batch goes to this server if it leads, and otherwise to the leader that it knows. Clients
//! notice a failover only as a delay, and each batch ends within the request timeout.
//!
//! No function here blocks. The owner of a [`PendingBatch`] is woken when there is a reason to
//! [`advance`](PendingBatch::advance) it, and does so again at its
//! [`deadline`](PendingBatch::deadline). The batch then turns what has happened into inputs of the
//! retry, and performs its effects. It decides nothing itself.
//!
//! A batch whose replies exceed its allowance returns its first results, and pauses until its owner
//! [resumes](PendingBatch::resume) it.

mod confirmation;
mod fingerprint;

use crate::forwarding::error::RouteResult;
use crate::forwarding::links::{self, PeerLinks};
use crate::forwarding::own_session::OwnSession;
use crate::forwarding::packet::{BatchId, Header, Packet, PacketOf, Requests};
use crate::forwarding::reply_batch::{Arrival, ReplyBatch};
use crate::forwarding::retry::{Context, Effect, Input, Policy, Retry, Route, State};
use crate::forwarding::table::Destination;
use crate::replicated::Replicated;
use crate::sessions::{SessionCommand, Sessions};
use quorate_runtime::{Client, Request, StateMachine};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Routes the requests of one thread to the leader.
pub struct Router<M: Replicated> {
    client: Client<Sessions<M>>,
    links: Arc<PeerLinks<Sessions<M>>>,
    session: OwnSession,
    /// The time limit of a batch.
    timeout: Duration,
    /// Wakes the owner of a batch, which is known to its thread by this number.
    wake: Arc<dyn Fn(usize) + Send + Sync>,
    /// Requests to this server, which [`Router::submit`] submits together.
    local: Vec<Request<Sessions<M>>>,
    /// Batches for the leader, which it sends together.
    outbox: Vec<PacketOf<Sessions<M>>>,
    may_run_driver: bool,
    is_stopping: bool,
}

impl<M: Replicated> Router<M> {
    /// Creates the router of one thread. `wake` is called with the number of a batch's owner, from
    /// any thread, and must not block.
    pub fn new(
        client: Client<Sessions<M>>,
        links: Arc<PeerLinks<Sessions<M>>>,
        timeout: Duration,
        wake: impl Fn(usize) + Send + Sync + 'static,
    ) -> Router<M> {
        Router {
            client,
            links,
            session: OwnSession::default(),
            timeout,
            wake: Arc::new(wake),
            local: Vec::new(),
            outbox: Vec::new(),
            may_run_driver: true,
            is_stopping: false,
        }
    }

    /// Keeps the state machine off the thread of this router, so that batches end in time even if
    /// the state machine hangs.
    #[must_use]
    pub fn never_running_the_driver(self) -> Router<M> {
        Router { may_run_driver: false, ..self }
    }

    /// Submits or forwards the requests that have accumulated since the last call. The caller
    /// holds no lock that the state machine or `wake` takes.
    pub fn submit(&mut self) {
        if !self.outbox.is_empty() {
            self.links.send_forwarded(&mut self.outbox);
        }
        if !self.local.is_empty() {
            links::submit(&mut self.local, |local| self.client.push(local, self.may_run_driver));
        }
    }

    /// Returns a function that wakes the thread for an owner of batches.
    pub fn waker(&self, owner: usize) -> impl FnOnce() + Send + 'static {
        let wake = Arc::clone(&self.wake);
        move || wake(owner)
    }

    /// Returns the time limit of a batch.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    /// From now on, no batch waits for another leader.
    pub fn stop(&mut self) {
        self.is_stopping = true;
    }
}

/// The requests of a client to a state machine with sessions.
type RequestsOf<M> =
    Requests<SessionCommand<<M as StateMachine>::Command>, <M as StateMachine>::Query>;
/// The same, as the leader gets them.
type OutgoingOf<M> = Requests<<Sessions<M> as StateMachine>::Command, <M as StateMachine>::Query>;
type ReplyOf<M> = <Sessions<M> as StateMachine>::Reply;
/// The results of a batch, in the order of its requests.
type Results<M> = Vec<RouteResult<ReplyOf<M>>>;

/// A batch of requests without complete results.
pub struct PendingBatch<M: Replicated> {
    retry: Retry<M::Command, M::Query, M::Reply>,
    attempt: Option<Attempt<ReplyOf<M>>>,
    /// Results that the owner has not taken yet.
    returned: Option<Results<M>>,
    /// See [`Policy::awaits_room`].
    awaits_room: bool,
}

/// What other threads hold of the current attempt.
#[derive(Hash)]
struct Attempt<R> {
    replies: Arc<ReplyBatch<R>>,
    /// Its entries in the table, one for each copy.
    entries: Vec<BatchId>,
}

impl<M: Replicated> PendingBatch<M> {
    /// Sends a batch for the owner with this number.
    pub fn start(
        requests: RequestsOf<M>,
        owner: usize,
        now: Instant,
        router: &mut Router<M>,
    ) -> PendingBatch<M> {
        PendingBatch::start_within(requests, None, owner, now, router)
    }

    /// Does the same with an allowance for the replies, in bytes.
    pub fn start_within(
        requests: RequestsOf<M>,
        allowance: Option<u64>,
        owner: usize,
        now: Instant,
        router: &mut Router<M>,
    ) -> PendingBatch<M> {
        let retry = Retry::new(requests, allowance, owner, now + router.timeout());
        let mut batch = PendingBatch { retry, attempt: None, returned: None, awaits_room: true };
        batch.prepare_session(router);
        batch.handle(Input::Start, now, router);
        batch.announce_results(router);
        batch
    }

    /// Returns the requests.
    pub fn requests(&self) -> &RequestsOf<M> {
        self.retry.requests()
    }

    /// Returns whether these are writes.
    pub fn are_writes(&self) -> bool {
        self.requests().are_writes()
    }

    /// Returns the time at which the batch must advance at the latest.
    pub fn deadline(&self) -> Instant {
        let deadline = self.retry.deadline();
        self.retry.timer().map_or(deadline, |timer| timer.min(deadline))
    }

    /// Counts a time that the owner has waited before it could send the batch.
    pub fn shorten(&mut self, waited: Duration) {
        self.retry.shorten(waited);
    }

    /// Returns the part of the request timeout that the batch has used since it started or resumed.
    #[doc(hidden)]
    pub fn time_spent(&self, now: Instant, router: &Router<M>) -> Duration {
        let left = self.retry.deadline().saturating_duration_since(now);
        router.timeout().saturating_sub(left)
    }

    /// Lets this batch fail at once if the leader is busy, instead of waiting for room.
    #[doc(hidden)]
    pub fn fail_when_busy(&mut self) {
        self.awaits_room = false;
    }

    /// Handles all that has happened. Returns the results when they are final, or the first ones
    /// when the batch pauses.
    pub fn advance(&mut self, now: Instant, router: &mut Router<M>) -> Option<Results<M>> {
        while let Some(input) = self.next_input(now, router) {
            self.handle(input, now, router);
        }
        // This comes last, because a stopping server may have handed over to a successor.
        if router.is_stopping {
            self.handle(Input::Stop, now, router);
        }
        self.returned.take()
    }

    /// Returns the allowance that the rest of the batch wants, if it pauses. It then has no deadline.
    pub fn wanted(&self) -> Option<u64> {
        self.allowances().map(|allowances| *allowances.end())
    }

    /// Returns the allowances with which a batch that pauses makes progress, up to the wanted one.
    pub fn allowances(&self) -> Option<RangeInclusive<u64>> {
        match self.retry.state() {
            State::Paused(need) => Some(need.least..=need.wanted),
            _ => None,
        }
    }

    /// Returns the rest of a batch that pauses, if an earlier copy of it may have an effect. These
    /// writes keep their numbers, so the owner may replace only those that change nothing.
    #[doc(hidden)]
    pub fn writes_in_doubt(&mut self) -> Option<&mut [SessionCommand<M::Command>]> {
        self.retry.writes_in_doubt()
    }

    /// Sends the rest of a batch that pauses, with the allowance that it [wants](Self::wanted).
    pub fn resume(&mut self, now: Instant, router: &mut Router<M>) {
        if let Some(wanted) = self.wanted() {
            self.resume_within(wanted, now, router);
        }
    }

    /// Does the same with any of its [allowances](Self::allowances).
    pub fn resume_within(&mut self, allowance: u64, now: Instant, router: &mut Router<M>) {
        self.prepare_session(router);
        self.handle(Input::Resume(allowance), now, router);
        self.announce_results(router);
    }

    /// Ends a batch that pauses. Returns the results of the rest, which is not sent again.
    pub fn give_up(&mut self, router: &mut Router<M>) -> Results<M> {
        self.handle(Input::GiveUp, self.retry.deadline(), router);
        self.returned.take().unwrap_or_default()
    }

    /// Releases everything that is kept for the batch.
    pub fn cancel(&mut self, router: &mut Router<M>) {
        self.handle(Input::Cancel, self.retry.deadline(), router);
    }

    /// Returns the next thing that has happened. Results come first, so that even late ones count.
    fn next_input(&self, now: Instant, router: &Router<M>) -> Option<Input<M::Reply>> {
        let replies = self.attempt.as_ref().map(|attempt| &*attempt.replies);
        match replies.and_then(ReplyBatch::take_arrival) {
            Some(Arrival::Results(results)) => return Some(Input::Results(results)),
            Some(Arrival::Interruption) => return Some(Input::RouteChanged),
            None => {}
        }

        let is_due = self.retry.timer().is_some_and(|timer| timer <= now);
        match self.retry.state() {
            State::Paused(_) | State::Done => None,
            _ if self.retry.deadline() <= now => {
                Some(Input::Deadline(replies.map(ReplyBatch::take_partial).unwrap_or_default()))
            }
            State::AwaitingSession(waiter) => {
                router.session.is_ready_for(waiter).then_some(Input::SessionReady)
            }
            State::Forwarded(flight) if is_due => {
                Some(Input::Timer { is_receiving: router.links.is_receiving(flight.leader) })
            }
            _ => is_due.then_some(Input::Timer { is_receiving: false }),
        }
    }

    /// Steps the retry with an input, and with those that its effects cause at once.
    fn handle(&mut self, input: Input<M::Reply>, now: Instant, router: &mut Router<M>) {
        let knows_a_leader = router.links.forwarded.leader().is_some();
        let policy = Policy { timeout: router.timeout, awaits_room: self.awaits_room };
        let mut next = Some(input);
        while let Some(input) = next {
            let session = &mut router.session;
            let mut context = Context { now, policy, knows_a_leader, session };
            let effect = self.retry.step(input, &mut context);
            next = self.perform(effect, router);
        }

        router.wake_waiters();
    }

    /// Performs an effect. Returns the input that it causes at once.
    fn perform(
        &mut self,
        effect: Effect<M::Command, M::Query, M::Reply>,
        router: &mut Router<M>,
    ) -> Option<Input<M::Reply>> {
        match effect {
            Effect::None => None,
            Effect::Send(requests) => {
                self.begin_attempt(requests.len(), router);
                self.send(requests, router)
            }
            Effect::SendCopy(requests) => self.send(requests, router),
            Effect::WatchLeader(leader) => {
                let attempt = self.begin_attempt(self.requests().len(), router);
                let Some(entry) = router.links.forwarded.watch(leader, &attempt.replies) else {
                    return Some(Input::RouteChanged);
                };
                attempt.entries.push(entry);
                None
            }
            Effect::Forget => {
                self.end_attempt(router);
                None
            }
            Effect::Return(results) => {
                self.end_attempt(router);
                self.returned = Some(results);
                None
            }
        }
    }

    /// Adds the attempt, or a copy of it, to what [`Router::submit`] sends.
    fn send(&mut self, requests: OutgoingOf<M>, router: &mut Router<M>) -> Option<Input<M::Reply>> {
        let Attempt { replies, entries } = self.attempt.as_mut()?;
        let is_copy = !entries.is_empty();
        let route = match router.links.route(&requests, replies, self.retry.allowance()) {
            Err(error) => return Some(Input::Unroutable(error)),
            // The results of a local copy would mix with those of the forwarded one.
            Ok(Destination::ThisServer) if is_copy => return Some(Input::RouteChanged),
            Ok(Destination::ThisServer) => {
                requests.into_requests(&(Arc::clone(replies) as _), &mut router.local);
                Route::Local(router.links.id)
            }
            Ok(Destination::Leader(Header { from, to, batch })) => {
                entries.push(batch);
                router.outbox.push(Packet::Forward { from, to, batch, requests });
                Route::Remote(to)
            }
            Ok(Destination::Unreachable(batch)) => {
                entries.push(batch);
                Route::Nowhere
            }
        };
        if is_copy { None } else { Some(Input::Routed(route)) }
    }

    fn begin_attempt(&mut self, len: usize, router: &Router<M>) -> &mut Attempt<ReplyOf<M>> {
        self.end_attempt(router);
        let wake = Arc::clone(&router.wake);
        let owner = self.retry.owner();
        let replies = ReplyBatch::new(len, self.retry.allowance(), move |_| wake(owner));
        self.attempt.insert(Attempt { replies, entries: Vec::new() })
    }

    fn end_attempt(&mut self, router: &Router<M>) {
        let Some(attempt) = self.attempt.take() else { return };
        for entry in attempt.entries {
            router.links.forwarded.remove(entry);
        }
    }

    /// Tells the session of the router if the batch is about to use it. Registrations, and writes in
    /// the sessions of clients, neither keep it from eviction nor suffer from that.
    fn prepare_session(&self, router: &mut Router<M>) {
        let Requests::Writes(writes) = self.requests() else { return };
        if writes.iter().any(|write| matches!(write, SessionCommand::Always(_))) {
            router.session.before_write(router.links.last_session_id().get());
        }
    }

    /// Wakes the owner if the batch has ended in a call that returns no results.
    fn announce_results(&self, router: &Router<M>) {
        if self.returned.is_some() {
            (router.wake)(self.retry.owner());
        }
    }
}
