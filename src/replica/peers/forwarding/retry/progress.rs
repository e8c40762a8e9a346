//! What a batch keeps from one attempt to the next: its requests, their numbers and first replies.
//!
//! An attempt sends all unanswered requests together, because pipelining clients rely on their order.

use super::verdict::{self, Results, Verdict};
use crate::encoding::size_of_encoding;
use crate::forwarding::error::{RequestEffect, RouteError};
use crate::forwarding::own_session::{Admission, OwnSession};
use crate::forwarding::packet::Requests;
use crate::replicated::Wire;
use crate::sessions::{RequestId, SessionCommand};
use crate::weight::weigh;
use std::mem;
use std::sync::Arc;

/// The requests of an attempt, as the leader gets them.
pub(super) type Outgoing<C, Q> = Requests<Arc<SessionCommand<C>>, Q>;

#[derive(Clone, Hash)]
pub(super) struct Progress<C, Q, R> {
    requests: Requests<SessionCommand<C>, Q>,
    /// The number of requests at the front that need no further attempt.
    answered: usize,
    /// Their results, until they are returned.
    kept: Results<R>,
    /// The memory that the owner has reserved for the other replies, in bytes.
    allowance: Option<u64>,
    numbers: Numbers,
    /// Whether an unanswered write may have an effect through an earlier copy.
    is_in_doubt: bool,
}

/// What the batch holds of the session of its thread.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Numbers {
    None,
    /// It is the one that registers the session.
    Registering,
    /// It has got the numbers from `first` on. Its first unanswered write has the number `next`.
    Assigned {
        first: RequestId,
        next: u64,
    },
}

impl<C: Wire, Q: Wire, R: Wire> Progress<C, Q, R> {
    pub(super) fn new(requests: Requests<SessionCommand<C>, Q>, allowance: Option<u64>) -> Self {
        Progress {
            requests,
            answered: 0,
            kept: Vec::new(),
            allowance,
            numbers: Numbers::None,
            is_in_doubt: false,
        }
    }

    pub(super) fn requests(&self) -> &Requests<SessionCommand<C>, Q> {
        &self.requests
    }

    pub(super) fn allowance(&self) -> Option<u64> {
        self.allowance
    }

    /// Returns the number of requests without a result.
    pub(super) fn unanswered(&self) -> usize {
        self.requests.len() - self.answered
    }

    /// Returns the size of the requests in a packet, in bytes.
    pub(super) fn encoded_size(&self) -> u32 {
        u32::try_from(size_of_encoding(&self.requests).unwrap_or(0)).unwrap_or(u32::MAX)
    }

    /// Returns the unanswered writes, if an earlier copy of them may have an effect.
    pub(super) fn writes_in_doubt(&mut self) -> Option<&mut [SessionCommand<C>]> {
        match &mut self.requests {
            Requests::Writes(writes) if self.is_in_doubt => Some(&mut writes[self.answered..]),
            _ => None,
        }
    }

    /// Returns the session in which the writes have numbers.
    pub(super) fn session(&self) -> Option<u64> {
        if let Numbers::Assigned { first, .. } = self.numbers { Some(first.session) } else { None }
    }

    pub(super) fn is_registering(&self) -> bool {
        self.numbers == Numbers::Registering
    }

    pub(super) fn lacks_numbers(&self) -> bool {
        self.requests.are_writes() && !matches!(self.numbers, Numbers::Assigned { .. })
    }

    /// Gets numbers for the writes, or the task to register the session. Returns `false` if the
    /// batch must wait for another one.
    pub(super) fn join(&mut self, session: &mut OwnSession) -> bool {
        if self.requests.are_writes() && self.numbers == Numbers::None {
            self.numbers = match session.admit(self.unanswered()) {
                Admission::Numbered(first) => Numbers::Assigned { first, next: first.number },
                Admission::Register => Numbers::Registering,
                Admission::Wait => return false,
            };
        }
        true
    }

    pub(super) fn on_registered(&mut self, id: u64, session: &mut OwnSession) {
        self.numbers = Numbers::None;
        session.on_registered(id);
    }

    /// Gives up the session of the writes, because the cluster has forgotten it or a reply in it.
    pub(super) fn abandon_session(&mut self, session: &mut OwnSession) {
        if let Numbers::Assigned { first, .. } = self.numbers {
            session.on_evicted(first.session);
        }
        self.release(session);
    }

    /// Gives back what the batch holds of the session.
    pub(super) fn release(&mut self, session: &mut OwnSession) {
        match mem::replace(&mut self.numbers, Numbers::None) {
            Numbers::None => {}
            Numbers::Registering => session.cancel_registration(),
            Numbers::Assigned { first, .. } => session.complete(first),
        }
    }

    /// Returns a copy of the unanswered requests, or the registration that they need first.
    pub(super) fn outgoing(&self) -> Outgoing<C, Q> {
        let writes = match &self.requests {
            Requests::Reads(queries) => return Requests::Reads(queries.clone()),
            Requests::Writes(writes) => &writes[self.answered..],
        };
        let Numbers::Assigned { first, next } = self.numbers else {
            return Requests::Writes(vec![Arc::new(SessionCommand::Register)]);
        };

        let numbered = (next..).zip(writes).map(|(number, write)| match write {
            SessionCommand::Always(command) => {
                SessionCommand::Once(RequestId { number, ..first }, command.clone())
            }
            // Clients may have numbered some in sessions of their own.
            other => other.clone(),
        });
        Requests::Writes(numbered.map(Arc::new).collect())
    }

    /// Notes that the outcome of the last copy may stay unknown. That matters only for writes.
    pub(super) fn doubt(&mut self) {
        self.is_in_doubt |= matches!(self.numbers, Numbers::Assigned { .. });
    }

    /// Classifies the results of the unanswered requests.
    pub(super) fn judge(&self, results: &mut Results<R>) -> Verdict {
        match &self.requests {
            Requests::Reads(_) => verdict::of_reads(results),
            Requests::Writes(writes) => {
                verdict::of_writes(&writes[self.answered..], results, self.is_in_doubt)
            }
        }
    }

    /// Notes the results of an attempt that another one follows.
    ///
    /// Later attempts skip the first writes that have replies. A batch that is larger than the
    /// mailbox of the leader would otherwise never fit.
    pub(super) fn note_attempt(&mut self, mut results: Results<R>) {
        if !self.requests.are_writes() {
            return;
        }
        let effects = results.iter().map(verdict::effect);
        let applied =
            effects.clone().take_while(|effect| *effect == RequestEffect::Applied).count();
        if effects.skip(applied).any(|effect| effect != RequestEffect::None) {
            self.doubt();
        }

        results.truncate(applied);
        if let Some(allowance) = &mut self.allowance {
            *allowance = allowance.saturating_sub(results.iter().flatten().map(weigh).sum());
        }
        self.keep(results);
    }

    /// Adds the replies before a cut, and returns all results so far.
    pub(super) fn pause(&mut self, replies: Results<R>, session: &mut OwnSession) -> Results<R> {
        self.keep(replies);
        if !self.is_in_doubt {
            // The rest gets new numbers, so a slow client does not make the cluster keep replies.
            self.release(session);
        } else if let Numbers::Assigned { first, next } = &mut self.numbers {
            // The allowance bounds the replies to one attempt, so those to earlier ones must go.
            *first = session.advance(*first, *next);
        }
        mem::take(&mut self.kept)
    }

    /// Continues after a pause, with a new allowance.
    pub(super) fn resume(&mut self, allowance: u64) {
        self.drop_returned();
        self.allowance = Some(allowance);
    }

    /// Removes the requests whose results a pause has returned.
    pub(super) fn drop_returned(&mut self) {
        self.requests.remove_first(mem::take(&mut self.answered));
    }

    /// Returns the final results, given those of the unanswered requests.
    pub(super) fn conclude(&mut self, mut results: Results<R>) -> Results<R> {
        if self.is_in_doubt {
            for result in &mut results {
                // The last copy had no effect, but an earlier one may have.
                if verdict::effect(result) == RequestEffect::None {
                    *result = Err(RouteError::InDoubt);
                }
            }
        }
        results.splice(..0, self.kept.drain(..));
        results
    }

    fn keep(&mut self, results: Results<R>) {
        self.answered += results.len();
        if let Numbers::Assigned { next, .. } = &mut self.numbers {
            *next += results.len() as u64;
        }
        self.kept.extend(results);
    }
}
