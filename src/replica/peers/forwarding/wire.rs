//! Converts between what servers tell each other and the kinds of [`Packet`] on the wire.
//!
//! An allowance travels in the number of its batch, and a call as a result at a position that no
//! batch has. Every peer of cluster version 5 expects this encoding.

use crate::forwarding::error::{RouteError, RouteResult};
use crate::forwarding::packet::{BatchId, Header, Incoming, Packet};
use crate::forwarding::request_error::{RequestError, RequestResult};

/// The bit that marks a number with an allowance. No server counts that far.
const HAS_ALLOWANCE: u64 = 1 << 63;
/// The bits below the allowance, which keep the count. It wraps long after any batch has ended.
const COUNT_BITS: u32 = 39;
/// The greatest allowance in bytes. It is more than twice the largest reply.
const MAX_ALLOWANCE: u64 = (HAS_ALLOWANCE >> COUNT_BITS) - 1;

/// The position that marks a call.
const CALL: usize = u32::MAX as usize;
/// The position that marks the answer to a call.
const ANSWER: usize = CALL - 1;

impl BatchId {
    /// Adds the memory that the sender has reserved for the replies, in bytes.
    pub(crate) fn with_allowance(self, allowance: Option<u64>) -> BatchId {
        let Some(bytes) = allowance else { return self };
        let count = self.number % (1 << COUNT_BITS);
        BatchId { number: HAS_ALLOWANCE | bytes.min(MAX_ALLOWANCE) << COUNT_BITS | count, ..self }
    }

    /// Returns that memory, if the batch has an allowance.
    fn allowance(self) -> Option<u64> {
        self.number.checked_sub(HAS_ALLOWANCE).map(|rest| rest >> COUNT_BITS)
    }
}

impl<C, Q, R> Packet<C, Q, R> {
    /// Encodes all results of a batch.
    pub(crate) fn results(header: Header, results: Vec<RouteResult<R>>) -> Self {
        let Header { from, to, batch } = header;
        let results = results.into_iter().map(|result| result.map_err(RouteError::encode));
        Packet::Results { from, to, batch, first: 0, results: results.collect() }
    }

    /// Encodes a call.
    pub(crate) fn call(header: Header, content: &[u8]) -> Self {
        Packet::wrap(CALL, header, content)
    }

    /// Encodes the answer to a call.
    pub(crate) fn answer(header: Header, content: &[u8]) -> Self {
        Packet::wrap(ANSWER, header, content)
    }

    /// Puts bytes into the text of an error. Each byte becomes one character.
    fn wrap(position: usize, header: Header, content: &[u8]) -> Self {
        let Header { from, to, batch } = header;
        let text = content.iter().copied().map(char::from).collect();
        let results = vec![Err(RequestError::Unavailable(text))];
        Packet::Results { from, to, batch, first: position, results }
    }

    /// Returns what the packet means.
    pub(crate) fn decode(self) -> Incoming<C, Q, R> {
        match self {
            Packet::Protocol(envelope) => Incoming::Protocol(envelope),
            Packet::Forward { from, to, batch, requests } => {
                let header = Header { from, to, batch };
                Incoming::Requests { header, requests, allowance: batch.allowance() }
            }
            Packet::Results { from, to, batch, first: CALL, results } => {
                Incoming::Call { header: Header { from, to, batch }, content: content(&results) }
            }
            Packet::Results { batch, first: ANSWER, results, .. } => {
                Incoming::Answer { call: batch, content: content(&results) }
            }
            Packet::Results { batch, first, results, .. } => {
                let decode = |error| RouteError::decode(error, batch.allowance().is_some());
                let results = results.into_iter().map(|result| result.map_err(decode)).collect();
                Incoming::Results { batch, first, results }
            }
        }
    }
}

/// Returns the bytes of a call or an answer.
fn content<R>(results: &[RequestResult<R>]) -> Vec<u8> {
    let [Err(RequestError::Unavailable(text))] = results else { return Vec::new() };
    text.chars().flat_map(u8::try_from).collect()
}

#[test]
fn allowances_and_calls_survive_their_encoding() {
    let mut random = fastrand::Rng::with_seed(1);
    let server = quorate_core::ServerId::new(1).expect("not zero");
    for _ in 0..1000 {
        let batch = BatchId { incarnation: 1, number: random.u64(..HAS_ALLOWANCE - 1) };
        let next = BatchId { number: batch.number + 1, ..batch };
        let bytes = Some(random.u64(..=MAX_ALLOWANCE));
        assert_eq!(batch.allowance(), None);
        assert_eq!(batch.with_allowance(bytes).allowance(), bytes);
        assert_ne!(batch.with_allowance(bytes), next.with_allowance(bytes));

        let header = Header { from: server, to: server, batch };
        let sent = Vec::from_iter((0..random.u8(..9)).map(|_| random.u8(..)));
        let call = Packet::<(), (), ()>::call(header, &sent).decode();
        assert!(matches!(call, Incoming::Call { content, .. } if content == sent));
        let answer = Packet::<(), (), ()>::answer(header, &sent).decode();
        assert!(matches!(answer, Incoming::Answer { content, .. } if content == sent));
    }
}
