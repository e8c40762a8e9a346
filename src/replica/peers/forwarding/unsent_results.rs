//! The results that a leader has for other servers, until it sends them.
//!
//! A connection drops packets while too many bytes wait for it. The other server would ask again only
//! after a second, and a burst of large replies would then be dropped again. So if large replies to
//! reads are dropped, the leader answers `Busy` instead, which is small enough to
//! [overtake](crate::mesh::slow_links::reverse_channel) the backlog. The results of writes are never replaced, because
//! `Busy` denies an effect.

use crate::forwarding::error::{RouteError, RouteResult};
use crate::forwarding::packet::{Header, Packet};
use crate::mesh::slow_links::reverse_channel;

/// The bytes of replies from which a packet may be too large to overtake a backlog itself.
const LARGE: usize = reverse_channel::MAX_FRAME / 2;

/// Packets with results.
pub(super) struct UnsentResults<C, Q, R> {
    /// The packets that leave with one write.
    together: Vec<Packet<C, Q, R>>,
    /// These leave last, and one by one, so that each can be replaced.
    large_reads: Vec<(Header, Vec<RouteResult<R>>)>,
}

impl<C, Q, R> Default for UnsentResults<C, Q, R> {
    fn default() -> Self {
        UnsentResults { together: Vec::new(), large_reads: Vec::new() }
    }
}

impl<C, Q, R> UnsentResults<C, Q, R> {
    /// Adds the results of a batch, whose replies have this number of bytes.
    pub(super) fn add(
        &mut self,
        header: Header,
        results: Vec<RouteResult<R>>,
        are_writes: bool,
        bytes: usize,
    ) {
        if are_writes || bytes < LARGE {
            self.together.push(Packet::results(header, results));
        } else {
            self.large_reads.push((header, results));
        }
    }

    /// Sends all results. `send` returns the number of packets that it has dropped.
    pub(super) fn send(mut self, mut send: impl FnMut(&mut Vec<Packet<C, Q, R>>) -> usize) {
        if !self.together.is_empty() {
            send(&mut self.together);
        }

        for (header, results) in self.large_reads {
            let count = results.len();
            let dropped = send(&mut vec![Packet::results(header, results)]);
            if dropped > 0 {
                let results = (0..count).map(|_| Err(RouteError::Busy)).collect();
                send(&mut vec![Packet::results(header, results)]);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Header, LARGE, Packet, RouteError, UnsentResults};
    use crate::forwarding::{BatchId, RouteResult};
    use quorate_core::ServerId;

    fn header(number: u64) -> Header {
        let [from, to] = [1, 2].map(|id| ServerId::new(id).unwrap());
        Header { from, to, batch: BatchId { incarnation: 0, number } }
    }

    fn results(number: u64, result: RouteResult<()>) -> Packet<(), (), ()> {
        Packet::results(header(number), vec![result; 2])
    }

    #[test]
    fn only_a_dropped_reply_to_a_read_becomes_busy() {
        let [write, sent_read, dropped_read] = [0, 1, 2].map(|number| results(number, Ok(())));
        let mut unsent = UnsentResults::default();
        unsent.add(header(0), vec![Ok(()); 2], true, LARGE);
        unsent.add(header(1), vec![Ok(()); 2], false, LARGE);
        unsent.add(header(2), vec![Ok(()); 2], false, LARGE);

        let mut sent = Vec::new();
        unsent.send(|packets| {
            let is_dropped = |packet: &mut _| *packet == write || *packet == dropped_read;
            let dropped = packets.extract_if(.., is_dropped).count();
            sent.append(packets);
            dropped
        });
        assert_eq!(sent, [sent_read, results(2, Err(RouteError::Busy))]);
    }
}
