//! The side of the leader: executes the requests that other servers forward, and returns the results.

use super::PeerLinks;
use crate::encoding::{EncodingError, MAX_REPLY, read_back, size_of_encoding};
use crate::forwarding::allowance::Allowance;
use crate::forwarding::error::{RouteError, RouteResult};
use crate::forwarding::packet::{Header, Requests};
use crate::forwarding::reply_batch::ReplyBatch;
use crate::forwarding::unsent_results::UnsentResults;
use crate::replicated::Replicated;
use crate::weight::weigh;
use quorate_runtime::sync::Guard;
use quorate_runtime::{Charge, Request};
use std::sync::Arc;

/// The memory of a forwarded request in the queues of the runtime besides its weight, in bytes.
const REQUEST: u64 = 256;

impl<M: Replicated> PeerLinks<M> {
    /// Adds the requests of another server's client to `local`. Their results return together. If
    /// their share of the memory is full, they all get [`RouteError::Busy`].
    pub(super) fn execute(
        self: &Arc<Self>,
        header: Header,
        requests: Requests<M::Command, M::Query>,
        allowance: Option<u64>,
        local: &mut Vec<Request<M>>,
    ) {
        // This server is still starting. The sender repeats the requests.
        let Some(client) = self.client.get() else { return };
        self.executed.add(requests.len() as u64);
        let are_writes = requests.are_writes();

        let share = &client.memory().forwarded;
        let allowance = if share.is_limited() {
            let queued = weigh(&requests) + REQUEST * requests.len() as u64;
            match Allowance::forwarded(allowance, Charge::new(share), queued) {
                Ok(allowance) => allowance,
                Err(busy) => {
                    return self.respond(header, vec![Err(busy); requests.len()], are_writes);
                }
            }
        } else {
            Allowance::new(allowance)
        };

        let links = Arc::downgrade(self);
        let replies = ReplyBatch::within(requests.len(), allowance, move |replies| {
            let Some(links) = links.upgrade() else { return };
            let Some(results) = replies.take() else { return };
            links.respond(header, results, are_writes);
        });
        requests.into_requests(&(replies as _), local);
    }

    /// Queues the results of a batch. A reply that its server could not read becomes an error.
    fn respond(&self, request: Header, mut results: Vec<RouteResult<M::Reply>>, are_writes: bool) {
        let mut bytes = 0;
        for result in &mut results {
            let Ok(reply) = result else { continue };
            match sendable_size::<M>(reply) {
                Ok(size) => bytes += size,
                Err(error) => *result = Err(error),
            }
        }
        self.results().add(request.reversed(), results, are_writes, bytes);
    }

    /// Sends the results that have accumulated.
    pub(super) fn send_results(&self) {
        let results = std::mem::take(&mut *self.results());
        results.send(|packets| self.send(packets));
    }

    fn results(&self) -> Guard<'_, UnsentResults<M::Command, M::Query, M::Reply>> {
        self.results.lock()
    }
}

/// Returns the size of a reply in a packet, if another server can read it.
fn sendable_size<M: Replicated>(reply: &M::Reply) -> RouteResult<usize> {
    let size = if M::has_checked_types() {
        size_of_encoding(reply)
    } else {
        read_back(reply, MAX_REPLY).map(|(_, size)| size)
    };
    match size {
        Ok(size @ ..=MAX_REPLY) => Ok(size),
        Ok(size) | Err(EncodingError::TooLarge { size, .. }) => {
            Err(RouteError::ReplyTooLarge(size))
        }
        Err(error) => Err(RouteError::ReplyUnsendable(format!("it {error}"))),
    }
}
