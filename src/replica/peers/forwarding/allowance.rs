//! Bounds the replies to a batch by the memory that its owner has reserved: its *allowance*.
//!
//! The leader takes the size of each reply from the allowance: that of a read when it has the reply,
//! and an upper bound for a write before it appends it. The first request without room is *cut*,
//! and so are all later ones. A cut request has no effect, and its result names the memory that it
//! needs. The owner writes the other replies to its client, reserves more, and resumes the batch.
//!
//! The leader of a forwarded batch needs memory for the replies too. It does not reserve the whole
//! allowance, which is only an upper bound, but each reply when it knows its size. If its own share
//! is full, it cuts the batch as well, or is busy if not even the first reply fits.
//!
//! The leader also cuts a batch at a later write that would have to wait, as at a full store. The
//! waits of many writes would otherwise add up within one request timeout.

use crate::encoding::MAX_REPLY;
use crate::forwarding::error::{RouteError, RouteResult};
use quorate_runtime::Charge;

/// The allowance that is enough for a batch, unless its first reply needs more. In bytes.
pub const USUAL_ALLOWANCE: u64 = 4 * 1024 * 1024;

// A leader can cut any batch within that allowance, by announcing the largest reply.
const _: () = assert!(USUAL_ALLOWANCE < MAX_REPLY as u64);

/// The allowance that the rest of a cut batch asks for, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Need {
    /// Enough for the next reply.
    pub(crate) least: u64,
    /// Enough for as many replies as one batch should have.
    pub(crate) wanted: u64,
}

/// The memory for the replies to one attempt.
pub(crate) struct Allowance {
    /// `None` if the owner has set no bound, and so cannot resume a cut batch.
    left: Option<u64>,
    /// The memory of a forwarded batch at its leader, and the bytes of it that are in use.
    charge: Option<(Charge, u64)>,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Unused,
    Used,
    /// A request was refused in this way, and no later one may overtake it.
    Cut,
    Busy,
}

impl Allowance {
    pub(crate) fn new(bytes: Option<u64>) -> Allowance {
        Allowance { left: bytes, charge: None, stage: Stage::Unused }
    }

    /// Reserves memory for the requests of a forwarded batch, and later for each reply.
    pub(crate) fn forwarded(
        bytes: Option<u64>,
        mut charge: Charge,
        requests: u64,
    ) -> RouteResult<Allowance> {
        if !grow_or_take_turn(&mut charge, requests) {
            return Err(RouteError::Busy);
        }
        Ok(Allowance { charge: Some((charge, requests)), ..Allowance::new(bytes) })
    }

    /// Returns whether a reply can be refused.
    pub(crate) fn is_bounded(&self) -> bool {
        self.left.is_some()
    }

    /// Takes the memory of a reply, or returns the error of its request.
    pub(crate) fn take(&mut self, bytes: u64) -> RouteResult<()> {
        let Some(left) = self.left else { return Ok(()) };
        let bytes = bytes.min(MAX_REPLY as u64);
        self.stage = match self.stage {
            Stage::Cut | Stage::Busy => self.stage,
            _ if bytes > left => Stage::Cut,
            _ => self.charge_reply(bytes),
        };
        match self.stage {
            Stage::Cut => Err(RouteError::Cut { needs: bytes }),
            Stage::Busy => Err(RouteError::Busy),
            Stage::Unused | Stage::Used => {
                self.left = Some(left - bytes);
                Ok(())
            }
        }
    }

    /// Cuts the batch at a request whose reply has this size. Returns the error of that request.
    pub(crate) fn cut(&mut self, bytes: u64) -> RouteError {
        self.stage = Stage::Cut;
        RouteError::Cut { needs: bytes.min(MAX_REPLY as u64) }
    }

    /// Reserves the memory of a reply at the leader of a forwarded batch. Returns the next stage.
    fn charge_reply(&mut self, bytes: u64) -> Stage {
        let Some((charge, used)) = &mut self.charge else { return Stage::Used };
        *used += bytes;
        if self.stage == Stage::Used {
            return if charge.try_set(*used) { Stage::Used } else { Stage::Cut };
        }
        // After a cut without any reply, the owner would ask again at once.
        if grow_or_take_turn(charge, *used) { Stage::Used } else { Stage::Busy }
    }
}

fn grow_or_take_turn(charge: &mut Charge, bytes: u64) -> bool {
    if charge.try_set(bytes) {
        return true;
    }
    charge.take_turn()
}

/// Returns the allowance for the rest of a batch, whose first result is a cut.
pub(crate) fn for_rest<R>(results: &[RouteResult<R>]) -> Need {
    let mut needs = results.iter().filter_map(|result| match result {
        // Values can grow until the next attempt.
        Err(RouteError::Cut { needs }) => Some(needs + needs / 8),
        _ => None,
    });
    let least = needs.next().unwrap_or(0).min(MAX_REPLY as u64);
    let all = least + needs.sum::<u64>();
    Need { least, wanted: all.min(USUAL_ALLOWANCE).max(least) }
}

#[cfg(test)]
mod tests {
    use super::{Allowance, Charge, MAX_REPLY, RouteError, USUAL_ALLOWANCE, for_rest};
    use quorate_runtime::Share;
    use std::sync::Arc;

    #[test]
    fn the_first_reply_without_room_cuts_the_rest_and_then_fits() {
        for size in [101, 1 << 20, MAX_REPLY as u64, 1 << 40] {
            let mut allowance = Allowance::new(Some(100));
            let results = [60, 40, size, 0, size].map(|bytes| allowance.take(bytes));
            let are_cut =
                results.each_ref().map(|result| matches!(result, Err(RouteError::Cut { .. })));
            assert_eq!(are_cut, [false, false, true, true, true]);
            assert_eq!(Allowance::new(Some(for_rest(&results[2..]).least)).take(size), Ok(()));
            assert_eq!(Allowance::new(None).take(size), Ok(()));
        }
    }

    #[test]
    fn a_leader_reserves_only_the_replies_that_it_has() {
        let share = Arc::new(Share::default());
        share.set_limit(100_000);
        let mut holder = Charge::new(&share);
        assert!(holder.take_turn());
        let batch =
            || Allowance::forwarded(Some(USUAL_ALLOWANCE), Charge::new(&share), 300).unwrap();
        let [mut long, mut large, mut small] = [batch(), batch(), batch()];

        let cut = |needs| Err(RouteError::Cut { needs });
        assert_eq!(
            [50_000, 50_000, 1].map(|bytes| long.take(bytes)),
            [Ok(()), cut(50_000), cut(1)]
        );
        assert_eq!(
            [50_000, 1].map(|bytes| large.take(bytes)),
            [const { Err(RouteError::Busy) }; 2]
        );
        assert_eq!(small.take(1), Ok(()));
        assert_eq!(share.used(), 3 * 300 + 50_001);
    }
}
