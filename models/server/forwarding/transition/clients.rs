//! Clients send their batches, and judge the results.

use super::Transition;
use crate::bounds::{Kind, RequestNumber};
use crate::journal::{Batch, Command, Reply, Request};
use crate::promises::Promise;
use crate::server::{BatchView, Input, Returned, TIMEOUT};
use crate::world::{Client, Severity, local};
use quorate_peers::forwarding::{RequestEffect, RequestId, RouteError, RouteResult};

/// The memory that an owner first reserves for the replies to a batch, in bytes.
pub(super) const FIRST_ALLOWANCE: u64 = 4;

/// The session of the clients, which is the first that the cluster registers.
const CLIENT_SESSION: u64 = 1;

impl Transition<'_> {
    /// Starts the next batch of a client.
    pub(super) fn start(&mut self, client: usize) {
        let started_batches = self.world.clients[client].started_batches;
        let requests = self.bounds.clients[client][usize::from(started_batches)].clone();
        let are_reads = self.bounds.request(requests.start).kind == Kind::Read;
        self.world.clients[client] = Client {
            started_batches: started_batches + 1,
            waiting: requests.clone(),
            since: self.world.time,
            must_see: if are_reads { self.world.journal().len() as u8 } else { 0 },
            is_answered: false,
        };

        let batch = if are_reads {
            Batch::Reads(requests.collect())
        } else {
            Batch::Writes(requests.map(|request| self.command(request)).collect())
        };
        let allowance = (are_reads || self.bounds.has_memory_limit).then_some(FIRST_ALLOWANCE);
        self.tell(Input::Start { client, batch, allowance });
    }

    fn command(&self, request: RequestNumber) -> Command {
        if self.bounds.request(request).kind == Kind::Write {
            return Command::Always(request);
        }
        let id = RequestId { session: CLIENT_SESSION, number: u64::from(request) + 1, received: 0 };
        Command::Once(id, request)
    }

    /// Gives the batch of a client an input that may return results.
    pub(super) fn collect(&mut self, client: usize, input: Input) {
        let step = self.step(local(), input);
        let is_late = self.world.time >= self.world.clients[client].since + TIMEOUT;
        if std::mem::take(&mut self.world.clients[client].is_answered) {
            let has_replies = |returned: &Returned| returned.results.iter().all(Result::is_ok);
            self.require(
                Promise::SlowAnswerCounts,
                step.output.returned.as_ref().is_some_and(has_replies),
            );
        }
        let Some(Returned { results, requests }) = &step.output.returned else {
            return self.require(Promise::AnsweredInTime, !is_late);
        };

        let may_fail = self.world.history.severity == Severity::Errors;
        for (position, result) in results.iter().enumerate() {
            let Some(request) = self.world.clients[client].waiting.next() else {
                return self.require(Promise::OwnReply, false);
            };
            let found = requests.get(position).and_then(Request::number);
            self.require(Promise::OwnReply, found == Some(request));
            self.judge(client, request, result);

            let has_succeeded = !is_late && matches!(result, Ok(Reply::Reply(_)));
            self.require(Promise::OnlyADelay, has_succeeded || may_fail);
        }

        let is_paused = self.view(local()).batches[client] == BatchView::Paused;
        let is_done = self.world.clients[client].waiting.is_empty();
        self.require(Promise::AnsweredInTime, is_paused != is_done);
        if is_done {
            self.world.clients[client].end_batch();
        }
    }

    /// Checks what a result says about its request, or notes it for later.
    fn judge(&mut self, client: usize, request: RequestNumber, result: &RouteResult<Reply>) {
        match *result {
            Ok(Reply::Reply((answered, length))) => {
                self.require(Promise::OwnReply, answered == request);
                if self.bounds.request(request).kind == Kind::Read {
                    self.require(
                        Promise::PipelineOrder,
                        length >= self.world.clients[client].must_see,
                    );
                    self.world.clients[client].must_see = length;
                } else {
                    let executed = self.world.journal()[..usize::from(length)].last();
                    self.require(Promise::OwnReply, executed == Some(&request));
                }
            }
            // These belong to the router's own work.
            Ok(Reply::Registered(_)) | Err(RouteError::Cut { .. } | RouteError::NotLeader) => {
                self.require(Promise::OwnReply, false)
            }
            Ok(Reply::UnknownSession | Reply::Outdated) => {
                self.world.history.denied |= 1 << request
            }
            Err(ref error) => match error.effect() {
                RequestEffect::None => self.world.history.denied |= 1 << request,
                // Each reply of the model can be sent.
                RequestEffect::Applied => self.require(Promise::OwnReply, false),
                RequestEffect::Unknown => {}
            },
        }

        if *result == Err(RouteError::NoLeader) {
            self.require(Promise::ErrorNamesItsCause, !self.view(local()).knows_a_leader);
        }
    }

    /// Checks that results which have just arrived wake the client that waits for them.
    pub(super) fn check_arrival<E>(&mut self, results: &[Result<Reply, E>]) {
        if self.world.history.has_failures {
            return;
        }
        let Some(Ok(Reply::Reply((request, _)))) = results.last() else { return };
        let waits = |client: &Client| client.waiting.contains(request);
        let Some(client) = self.world.clients.iter().position(waits) else { return };

        let batch = self.view(local()).batches[client];
        let is_woken = matches!(batch, BatchView::Running { is_woken: true, .. });
        self.require(Promise::SlowAnswerCounts, is_woken);
        self.world.clients[client].is_answered = true;
    }
}
