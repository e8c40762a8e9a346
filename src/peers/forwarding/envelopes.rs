//! What servers tell each other since version 4, inside the released kinds of [`Packet`].
//!
//! Programs may match on all variants of that enum, so it cannot get another one. An allowance
//! travels in the number of its batch, and a call as a result at a position that no batch has.

use crate::forwarding::packet::{BatchId, Packet, RequestError, RequestResult};
use quorate_core::ServerId;

/// The bit that marks a number with an allowance. No server counts that far.
const HAS_ALLOWANCE: u64 = 1 << 63;
/// The bits below the allowance, which keep the count. It wraps long after any batch has ended.
const COUNT_BITS: u32 = 39;
/// The greatest allowance in bytes. It is more than twice the largest reply.
const MAX_ALLOWANCE: u64 = (HAS_ALLOWANCE >> COUNT_BITS) - 1;

/// The positions that mark a call, and its answer.
pub(super) const CALL: usize = u32::MAX as usize;
pub(super) const ANSWER: usize = CALL - 1;

impl BatchId {
    /// Adds the memory that the sender has reserved for the replies, in bytes.
    pub(super) fn with_allowance(self, allowance: Option<u64>) -> BatchId {
        let Some(bytes) = allowance else { return self };
        let count = self.number % (1 << COUNT_BITS);
        BatchId { number: HAS_ALLOWANCE | bytes.min(MAX_ALLOWANCE) << COUNT_BITS | count, ..self }
    }

    /// Returns that memory, if the batch has an allowance.
    pub(super) fn allowance(self) -> Option<u64> {
        self.number.checked_sub(HAS_ALLOWANCE).map(|rest| rest >> COUNT_BITS)
    }
}

/// Returns the packet of a [`CALL`] or an [`ANSWER`]. Each byte becomes one character.
pub(super) fn wrap<C, Q, R>(
    kind: usize,
    [from, to]: [ServerId; 2],
    batch: BatchId,
    content: &[u8],
) -> Packet<C, Q, R> {
    let text = content.iter().copied().map(char::from).collect();
    Packet::Results {
        from,
        to,
        batch,
        first: kind,
        results: vec![Err(RequestError::Unavailable(text))],
    }
}

/// Returns the content of such a packet.
pub(super) fn content<R>(results: &[RequestResult<R>]) -> Vec<u8> {
    let [Err(RequestError::Unavailable(text))] = results else { return Vec::new() };
    text.chars().flat_map(u8::try_from).collect()
}

#[test]
fn allowances_and_calls_survive_their_envelopes() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..1000 {
        let id = BatchId { incarnation: 1, number: random.u64(..HAS_ALLOWANCE - 1) };
        let (next, bytes) =
            (BatchId { number: id.number + 1, ..id }, Some(random.u64(..=MAX_ALLOWANCE)));
        assert_eq!((id.allowance(), id.with_allowance(bytes).allowance()), (None, bytes));
        assert_ne!(id.with_allowance(bytes), next.with_allowance(bytes));
        let call = Vec::from_iter((0..random.u8(..9)).map(|_| random.u8(..)));
        let servers = [ServerId::new(1).expect("not zero"); 2];
        // This match also keeps the released enum from growing.
        match wrap::<(), (), ()>(CALL, servers, id, &call) {
            Packet::Results { results, .. } => assert_eq!(content(&results), call),
            Packet::Protocol(_) | Packet::Forward { .. } => panic!("another kind"),
        }
    }
}
