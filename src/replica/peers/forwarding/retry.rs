//! The retry of one batch of requests, as a pure state machine.
//!
//! | state | input | next state | effect |
//! |---|---|---|---|
//! | `New` | `Start` | *attempt* | |
//! | `AwaitingSession` | `SessionReady` | *attempt* | |
//! | `Routing` | `Routed` to this server | `Submitted` | |
//! | `Routing` | `Routed` to the leader | `Forwarded` | |
//! | `Routing` | `Routed` nowhere | `AwaitingLeader` | |
//! | `Routing`, `Forwarded` | `Unroutable` | `Done` | `Return` |
//! | `AwaitingLeader` | `RouteChanged` | *attempt* | |
//! | `Forwarded` | `RouteChanged` | *attempt*, in doubt | |
//! | `Forwarded` | `Timer` | `Forwarded`, in doubt | `SendCopy`, unless it is in transit |
//! | `Submitted`, `Forwarded` | `Results`: final | `Done` | `Return` |
//! | | `Results`: the session is registered, or lost | *attempt* | |
//! | | `Results`: undecided | *attempt*, in doubt | |
//! | | `Results`: turned away | `BackingOff` | `WatchLeader` |
//! | | `Results`: busy | `AwaitingRoom` | `Forget` |
//! | | `Results`: cut | `Paused` | `Return` the first ones |
//! | `BackingOff` | `Timer`, `RouteChanged` | *attempt* | |
//! | `AwaitingRoom` | `Timer` | *attempt* | |
//! | `Paused` | `Resume` | *attempt* | |
//! | `Paused` | `GiveUp` | `Done` | `Return` the rest |
//! | `AwaitingSession`, `AwaitingLeader`, `BackingOff` | `Stop` | `Done` | `Return` |
//! | all but `Paused` | `Deadline` | `Done` | `Return` |
//! | all | `Cancel` | `Done` | `Forget` |
//!
//! An *attempt* enters `Routing` with the effect `Send`. Writes first need numbers in the session
//! of their thread. If there is none, the attempt sends its registration instead, or enters
//! `AwaitingSession` while another batch does.
//!
//! Writes are *in doubt* once a copy may take effect without telling this server. They then keep
//! their numbers, so that they take effect only once [Ongaro14 §6.3], and no later refusal reaches
//! their client as "no effect".
//!
//! This code takes no lock, reads no clock and sends nothing: the router performs the effects.
//! `verdict` classifies results, and `progress` keeps the requests with their numbers and replies.

mod progress;
#[cfg(test)]
mod tests;
mod verdict;

use crate::forwarding::allowance::Need;
use crate::forwarding::error::{Awaited, RouteError, RouteResult};
use crate::forwarding::own_session::{OwnSession, Waiter};
use crate::forwarding::packet::Requests;
use crate::replicated::Wire;
use crate::sessions::{SessionCommand, SessionReply};
use progress::{Outgoing, Progress};
use quorate_core::ServerId;
use std::mem;
use std::time::{Duration, Instant};
use verdict::{Results, Verdict};

/// The time after which a batch without an answer is sent again, because a packet can be lost. It
/// doubles with each copy, so that a slow leader does not get much more work.
const PATIENCE: Duration = Duration::from_secs(1);

/// The number of copies after which the patience stops growing.
const MAX_DOUBLINGS: u32 = 8;

/// The time for one byte of a batch to reach the leader, and from there its followers, on links of
/// 8 Mbit/s.
const TIME_PER_BYTE: Duration = Duration::from_micros(2);

/// The pause before a refused batch is sent to the same leader again. The leader may have been
/// busy, or in a leadership transfer that then failed.
const BACKOFF: Duration = Duration::from_millis(20);

/// The retry of a batch of commands `C` or queries `Q`, whose replies are `R`.
#[derive(Clone, Hash)]
pub(super) struct Retry<C, Q, R> {
    state: State,
    progress: Progress<C, Q, R>,
    /// The number by which the thread knows the owner of the batch.
    owner: usize,
    deadline: Instant,
    /// The number of attempts for which the leader has had no room.
    busy_attempts: u32,
}

/// What a batch waits for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum State {
    New,
    /// Another batch registers the session.
    AwaitingSession(Waiter),
    /// The router is about to tell where it has sent the attempt.
    Routing,
    /// No leader is known, or there is no connection to it.
    AwaitingLeader,
    /// This server leads, and its driver has the attempt. Nothing can be lost on that way.
    Submitted(ServerId),
    Forwarded(Flight),
    /// The leader has turned the last attempt away.
    BackingOff {
        until: Instant,
    },
    /// The leader was too busy for the last attempt.
    AwaitingRoom {
        until: Instant,
    },
    /// The owner must reserve this allowance for the rest of the batch.
    Paused(Need),
    Done,
}

/// An attempt that was sent to another server.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Flight {
    pub(super) leader: ServerId,
    sent_at: Instant,
    /// The number of copies that have followed it.
    copies: u32,
    next_copy_at: Instant,
}

/// Something that has happened to a batch.
pub(super) enum Input<R> {
    Start,
    /// The session is open, or this batch is to register it.
    SessionReady,
    /// The outcome of [`Effect::Send`].
    Routed(Route),
    /// The attempt cannot be sent, now or later.
    Unroutable(RouteError),
    /// The leader or its term has changed, or the connection to it was lost or restored.
    RouteChanged,
    /// The first whole answer to any copy of the attempt.
    Results(Results<R>),
    /// The [timer](Retry::timer) has expired, perhaps while a long packet of the leader arrives.
    Timer {
        is_receiving: bool,
    },
    /// The request timeout has passed. The attempt has these results so far.
    Deadline(Vec<Option<RouteResult<SessionReply<R>>>>),
    /// The server is stopping.
    Stop,
    /// The owner has reserved this allowance.
    Resume(u64),
    /// The owner cannot reserve enough.
    GiveUp,
    /// The owner needs no results.
    Cancel,
}

/// Where an attempt has gone.
#[derive(Clone, Copy)]
pub(super) enum Route {
    Local(ServerId),
    Remote(ServerId),
    Nowhere,
}

/// What the router must do. Each effect but `None` and `SendCopy` ends the previous attempt, whose
/// results no longer count.
#[derive(PartialEq, Debug)]
pub(super) enum Effect<C, Q, R> {
    None,
    /// Send an attempt to the leader, and report [`Input::Routed`].
    Send(Outgoing<C, Q>),
    /// Send another copy of the attempt.
    SendCopy(Outgoing<C, Q>),
    /// Report [`Input::RouteChanged`] as soon as this is no longer the known leader.
    WatchLeader(ServerId),
    /// Only end the attempt.
    Forget,
    /// Give results to the owner.
    Return(Results<R>),
}

/// The settings of a batch.
#[derive(Clone, Copy)]
pub(super) struct Policy {
    /// The time limit of a batch.
    pub(super) timeout: Duration,
    /// Whether a batch is sent again if another server was too busy for all of it.
    pub(super) awaits_room: bool,
}

/// What a step knows besides its batch.
pub(super) struct Context<'a> {
    pub(super) now: Instant,
    pub(super) policy: Policy,
    pub(super) knows_a_leader: bool,
    pub(super) session: &'a mut OwnSession,
}

impl<C: Wire, Q: Wire, R: Wire> Retry<C, Q, R> {
    /// Handles one input.
    pub(super) fn step(&mut self, input: Input<R>, context: &mut Context<'_>) -> Effect<C, Q, R> {
        use State::{AwaitingLeader, AwaitingRoom, AwaitingSession, BackingOff};
        use State::{Done, Forwarded, New, Paused, Routing, Submitted};

        match (self.state, input) {
            (New, Input::Start) if self.requests().is_empty() => self.finish(Vec::new(), context),
            (New, Input::Start)
            | (AwaitingSession(_), Input::SessionReady)
            | (AwaitingLeader | BackingOff { .. }, Input::RouteChanged)
            | (AwaitingRoom { .. } | BackingOff { .. }, Input::Timer { .. }) => {
                self.attempt(context)
            }

            (Routing, Input::Routed(route)) => self.on_routed(route, context),
            (Routing | Forwarded(_), Input::Unroutable(error)) => self.fail(error, context),

            (Forwarded(_), Input::RouteChanged) => {
                // The old leader may have replicated the writes, and the next one may commit them.
                self.progress.doubt();
                self.attempt(context)
            }
            (Forwarded(flight), Input::Timer { is_receiving }) => {
                self.on_silence(flight, is_receiving, context)
            }
            (Submitted(leader) | Forwarded(Flight { leader, .. }), Input::Results(results)) => {
                self.on_results(results, leader, context)
            }
            (Submitted(leader) | Forwarded(Flight { leader, .. }), Input::Deadline(partial)) => {
                let unanswered = || Err(self.unanswered());
                let results = partial.into_iter().map(|result| result.unwrap_or_else(unanswered));
                self.on_results(results.collect(), leader, context)
            }

            (Paused(_), Input::Resume(allowance)) => {
                self.progress.resume(allowance);
                self.deadline = context.now + context.policy.timeout;
                self.busy_attempts = 0;
                self.attempt(context)
            }
            (Paused(_), Input::GiveUp) => {
                self.progress.drop_returned();
                self.fail(RouteError::Busy, context)
            }

            (AwaitingSession(_) | AwaitingLeader | BackingOff { .. }, Input::Stop) => {
                self.fail(context.explain(RouteError::Stopping), context)
            }
            (Paused(_) | Done, Input::Deadline(_)) => Effect::None,
            (_, Input::Deadline(_)) => self.fail(self.expiry(context), context),
            (_, Input::Cancel) => {
                self.end(context);
                Effect::Forget
            }
            _ => Effect::None,
        }
    }

    /// Sends the unanswered requests, or the registration that they need first.
    fn attempt(&mut self, context: &mut Context<'_>) -> Effect<C, Q, R> {
        if context.now >= self.deadline {
            return self.fail(self.expiry(context), context);
        }

        if !self.progress.join(context.session) {
            let waiter = Waiter { deadline: self.deadline, owner: self.owner };
            self.enter(State::AwaitingSession(waiter), context);
            return Effect::Forget;
        }

        self.enter(State::Routing, context);
        Effect::Send(self.progress.outgoing())
    }

    fn on_routed(&mut self, route: Route, context: &mut Context<'_>) -> Effect<C, Q, R> {
        let state = match route {
            Route::Local(me) => State::Submitted(me),
            // Refusals and failovers say nothing about the speed of this leader, so each attempt
            // begins with the same patience.
            Route::Remote(leader) => State::Forwarded(Flight {
                leader,
                sent_at: context.now,
                copies: 0,
                next_copy_at: context.now + PATIENCE,
            }),
            Route::Nowhere => State::AwaitingLeader,
        };
        self.enter(state, context);
        Effect::None
    }

    /// Sends a copy of an attempt that has no answer yet.
    ///
    /// The first whole answer to any copy counts. If only the last one did, a slow leader would
    /// never answer in time.
    fn on_silence(
        &mut self,
        mut flight: Flight,
        is_receiving: bool,
        context: &mut Context<'_>,
    ) -> Effect<C, Q, R> {
        // While the attempt or its answer is in transit, a copy would take the link as long again.
        let arrival = flight.sent_at + TIME_PER_BYTE * self.progress.encoded_size();
        if context.now < arrival || is_receiving {
            flight.next_copy_at = context.now + PATIENCE;
            self.enter(State::Forwarded(flight), context);
            return Effect::None;
        }

        flight.copies += 1;
        flight.next_copy_at = context.now + PATIENCE * (1 << flight.copies.min(MAX_DOUBLINGS));
        self.enter(State::Forwarded(flight), context);

        // The refusal of one copy says nothing about the effect of the other.
        self.progress.doubt();
        Effect::SendCopy(self.progress.outgoing())
    }

    fn on_results(
        &mut self,
        mut results: Results<R>,
        leader: ServerId,
        context: &mut Context<'_>,
    ) -> Effect<C, Q, R> {
        if self.progress.is_registering() {
            return self.on_registration(&results, leader, context);
        }

        let is_late = context.now >= self.deadline;
        match self.progress.judge(&mut results) {
            Verdict::Cut { replies, need } => {
                results.truncate(replies);
                self.enter(State::Paused(need), context);
                Effect::Return(self.progress.pause(results, context.session))
            }
            Verdict::SessionLost { may_renumber } => {
                self.progress.abandon_session(context.session);
                if may_renumber { self.attempt(context) } else { self.finish(results, context) }
            }
            Verdict::NoRoom if self.may_await_room(context) => self.await_room(context),
            Verdict::Final | Verdict::NoRoom => self.finish(results, context),
            _ if is_late => self.finish(results, context),

            Verdict::BusyInDoubt => {
                self.progress.note_attempt(results);
                self.enter(State::AwaitingRoom { until: context.now + BACKOFF }, context);
                Effect::Forget
            }
            Verdict::TurnedAway => {
                self.progress.note_attempt(results);
                self.back_off(leader, context)
            }
            Verdict::Undecided => {
                self.progress.note_attempt(results);
                self.attempt(context)
            }
        }
    }

    /// Handles the result of a registration. The writes themselves have not been sent.
    fn on_registration(
        &mut self,
        results: &Results<R>,
        leader: ServerId,
        context: &mut Context<'_>,
    ) -> Effect<C, Q, R> {
        match results.first() {
            Some(Ok(SessionReply::Registered(id))) => {
                self.progress.on_registered(*id, context.session);
                self.attempt(context)
            }
            // A second session does no harm.
            None | Some(Ok(_) | Err(RouteError::InDoubt)) => self.attempt(context),
            Some(Err(RouteError::NotLeader)) => self.back_off(leader, context),
            Some(Err(RouteError::Busy)) if self.may_await_room(context) => self.await_room(context),
            Some(Err(error)) => self.fail(error.clone(), context),
        }
    }

    /// Waits before asking the same leader again. Another one is asked at once.
    fn back_off(&mut self, leader: ServerId, context: &mut Context<'_>) -> Effect<C, Q, R> {
        self.enter(State::BackingOff { until: context.now + BACKOFF }, context);
        Effect::WatchLeader(leader)
    }

    /// Returns whether to ask a busy leader again. The clients of the leader itself wait for memory
    /// before their batch starts. Both waits end after half of the timeout.
    fn may_await_room(&self, context: &Context<'_>) -> bool {
        let has_time = context.now + context.policy.timeout / 2 < self.deadline;
        context.policy.awaits_room && has_time && matches!(self.state, State::Forwarded(_))
    }

    fn await_room(&mut self, context: &mut Context<'_>) -> Effect<C, Q, R> {
        self.busy_attempts += 1;
        let until = context.now + BACKOFF * self.busy_attempts;
        self.enter(State::AwaitingRoom { until }, context);
        Effect::Forget
    }

    /// Returns the error of a request that was sent, and has no answer at the deadline.
    fn unanswered(&self) -> RouteError {
        match self.requests() {
            Requests::Writes(_) => RouteError::InDoubt,
            Requests::Reads(_) => RouteError::Expired(Awaited::Answer),
        }
    }

    /// Returns the error of a request that there is no time to send.
    fn expiry(&self, context: &Context<'_>) -> RouteError {
        let awaited = match self.state {
            State::AwaitingLeader => Awaited::Connection,
            State::AwaitingRoom { .. } => Awaited::Room,
            State::BackingOff { .. } => Awaited::Acceptance,
            _ if self.progress.lacks_numbers() => Awaited::Session,
            _ => Awaited::Acceptance,
        };
        context.explain(RouteError::Expired(awaited))
    }

    /// Ends the batch with the same error for all unanswered requests.
    fn fail(&mut self, error: RouteError, context: &mut Context<'_>) -> Effect<C, Q, R> {
        self.finish(vec![Err(error); self.progress.unanswered()], context)
    }

    /// Ends the batch with the results of its last attempt.
    fn finish(&mut self, mut results: Results<R>, context: &mut Context<'_>) -> Effect<C, Q, R> {
        for result in &mut results {
            if verdict::is_turned_away(result) {
                *result = Err(self.expiry(context));
            }
        }
        self.end(context);
        Effect::Return(self.progress.conclude(results))
    }

    fn end(&mut self, context: &mut Context<'_>) {
        self.enter(State::Done, context);
        self.progress.release(context.session);
    }

    /// Changes the state. The session lists the batch exactly while it is `AwaitingSession`.
    fn enter(&mut self, state: State, context: &mut Context<'_>) {
        if let State::AwaitingSession(waiter) = mem::replace(&mut self.state, state) {
            context.session.leave(waiter);
        }
        if let State::AwaitingSession(waiter) = state {
            context.session.wait(waiter);
        }
    }
}

impl Context<'_> {
    /// Returns the error of a wait that has ended in vain. A missing leader is the deeper cause.
    fn explain(&self, error: RouteError) -> RouteError {
        if self.knows_a_leader { error } else { RouteError::NoLeader }
    }
}

impl<C: Wire, Q: Wire, R: Wire> Retry<C, Q, R> {
    /// Creates a batch that waits for [`Input::Start`].
    pub(super) fn new(
        requests: Requests<SessionCommand<C>, Q>,
        allowance: Option<u64>,
        owner: usize,
        deadline: Instant,
    ) -> Self {
        let progress = Progress::new(requests, allowance);
        Retry { state: State::New, progress, owner, deadline, busy_attempts: 0 }
    }

    pub(super) fn state(&self) -> State {
        self.state
    }

    pub(super) fn owner(&self) -> usize {
        self.owner
    }

    /// Returns the requests, beginning with that of the first result in [`Effect::Return`].
    pub(super) fn requests(&self) -> &Requests<SessionCommand<C>, Q> {
        self.progress.requests()
    }

    /// Returns the memory for the replies to the current attempt, in bytes.
    pub(super) fn allowance(&self) -> Option<u64> {
        self.progress.allowance()
    }

    /// Returns the unanswered writes, if they are in doubt.
    pub(super) fn writes_in_doubt(&mut self) -> Option<&mut [SessionCommand<C>]> {
        self.progress.writes_in_doubt()
    }

    /// Returns the session in which the writes have numbers.
    pub(super) fn session(&self) -> Option<u64> {
        self.progress.session()
    }

    /// Returns the time of the next [`Input::Timer`].
    pub(super) fn timer(&self) -> Option<Instant> {
        match self.state {
            State::Forwarded(flight) => Some(flight.next_copy_at),
            State::BackingOff { until } | State::AwaitingRoom { until } => Some(until),
            _ => None,
        }
    }

    /// Returns the time of [`Input::Deadline`].
    pub(super) fn deadline(&self) -> Instant {
        self.deadline
    }

    /// Counts a time that the owner has waited before it could start or resume the batch.
    pub(super) fn shorten(&mut self, waited: Duration) {
        self.deadline -= waited;
    }
}
