//! Keeps mixed batches from filling the queues of the leader, the store, or the sessions.
//!
//! A batch is *mixed* if it carries reads, or local replies between its writes. It sends requests at
//! once that would otherwise follow each other. That needs room in the leader's queues. It also
//! needs room in the store, because near the quota the leader awaits a commit whenever a write that
//! fits precedes one that may not.
//!
//! **The mixed batches of a server take at most an eighth of either room.** Only a single batch may
//! take more of the queues. A batch without room runs unmixed.
//!
//! A batch is *heavy* if several of its writes return values, as `EXEC` and `GETSET` can, unless it
//! is [light](light_batches). If a stall leaves it in doubt, it cannot confirm these replies until
//! all earlier batches of its session have ended, and a mixed one can take a commit for each
//! request. The replies would pile up until the session evicts some.
//!
//! **So a heavy batch is never in flight together with another batch that is mixed.** An unmixed
//! heavy batch has priority: it proceeds value by value while the mixed ones end, and no new one
//! starts beside its parts.

use crate::clients::batch::BatchSize;
use crate::clients::light_batches;
use quorate_runtime::sync::{Gauge, Mutex};
use std::sync::Arc;

/// The greatest number of servers in a cluster.
const SERVERS: u64 = 8;
/// An eighth of the default limits of a leader's mailbox, and of its unapplied entries.
const MAX_REQUESTS: usize = 2048;
/// The estimated growth of the store by a request besides its keys and values, in bytes.
const REQUEST_GROWTH: u64 = 128;
/// The divisor of the quota that is left for writes which this server has not applied yet.
const MARGIN: u64 = 20;

/// A batch that needs admission.
#[derive(Clone, Copy)]
pub(super) enum Demand {
    Mixed {
        size: BatchSize,
        is_heavy: bool,
    },
    /// It is heavy, and not mixed.
    Heavy,
    /// It would be heavy, but the leader keeps its replies within this allowance, in bytes.
    Light {
        size: BatchSize,
        is_mixed: bool,
        allowance: u64,
    },
}

/// What some batches have in flight.
#[derive(Clone, Copy, Default)]
struct InFlight {
    mixed: BatchSize,
    /// The number of heavy batches, including those that proceed value by value.
    heavy: usize,
    /// The memory that sessions may need for the replies to light batches, in bytes.
    light: u64,
}

/// The mixed, heavy and light batches of a server.
pub(super) struct MixedBatches {
    total: Arc<Mutex<InFlight>>,
    /// The room for all light batches, in bytes.
    light_room: Gauge,
}

impl Default for MixedBatches {
    fn default() -> MixedBatches {
        MixedBatches { total: Arc::default(), light_room: Gauge::new(light_batches::MAX_ROOM) }
    }
}

/// Counts one batch as in flight, until this is dropped.
pub(super) struct BatchRoom {
    total: Arc<Mutex<InFlight>>,
    part: InFlight,
    is_paused: bool,
}

/// The answer to a [`Demand`].
pub(super) struct Admission {
    /// Whether the batch may start as it is.
    pub(super) is_whole: bool,
    /// What the connection must keep until the batch, or its first part, has ended.
    pub(super) room: Option<BatchRoom>,
}

/// The size of a server's store and its quota, in bytes. A quota of 0 is none.
#[derive(Clone, Copy)]
pub(super) struct StoreUse {
    pub(super) footprint: u64,
    pub(super) quota: u64,
}

impl StoreUse {
    /// Returns whether the store has room if each server sends this much.
    fn has_room_for(self, size: BatchSize) -> bool {
        let growth = size.bytes as u64 + REQUEST_GROWTH * size.requests as u64;
        self.quota == 0 || self.footprint + SERVERS * growth <= self.quota - self.quota / MARGIN
    }
}

impl InFlight {
    fn plus(self, part: InFlight) -> InFlight {
        let requests = self.mixed.requests + part.mixed.requests;
        let bytes = self.mixed.bytes + part.mixed.bytes;
        InFlight {
            mixed: BatchSize { requests, bytes },
            heavy: self.heavy + part.heavy,
            light: self.light + part.light,
        }
    }

    /// Returns whether a mixed batch may join these.
    fn has_room_for(self, part: InFlight, store: StoreUse) -> bool {
        let sum = self.plus(part);
        let is_alone = self.mixed.requests == 0 && self.heavy == 0;
        let fits_beside_others = sum.mixed.requests <= MAX_REQUESTS && sum.heavy == 0;
        (is_alone || fits_beside_others) && store.has_room_for(sum.mixed)
    }
}

impl MixedBatches {
    /// Adapts the room for light batches to the share for kept replies, in bytes.
    pub(super) fn set_kept_replies(&self, share: u64) {
        self.light_room.set(light_batches::room(share));
    }

    /// Decides how a batch starts, and reserves its room.
    pub(super) fn admit(&self, demand: Demand, store: StoreUse) -> Admission {
        let mut total = self.total.lock();
        let (part, is_whole) = match demand {
            Demand::Mixed { size, is_heavy } => {
                let part = InFlight { mixed: size, heavy: usize::from(is_heavy), light: 0 };
                if !total.has_room_for(part, store) {
                    return Admission { is_whole: false, room: None };
                }
                (part, true)
            }
            Demand::Heavy => {
                (InFlight { heavy: 1, ..InFlight::default() }, total.mixed.requests == 0)
            }
            Demand::Light { size, is_mixed, allowance } => {
                let mixed = if is_mixed { size } else { BatchSize::default() };
                let light = light_batches::kept_bytes(size.requests, allowance);
                let part = InFlight { mixed, heavy: 0, light };
                let fits_sessions = total.light + light <= self.light_room.get();
                if !fits_sessions || (is_mixed && !total.has_room_for(part, store)) {
                    return Admission { is_whole: false, room: None };
                }
                (part, true)
            }
        };

        *total = total.plus(part);
        Admission {
            is_whole,
            room: Some(BatchRoom { total: Arc::clone(&self.total), part, is_paused: false }),
        }
    }
}

impl BatchRoom {
    /// Frees the room of a mixed batch that pauses without doubt. Its client may read slowly, and
    /// must not hold up the heavy batches of others. The rest of a light one is heavy.
    pub(super) fn pause(&mut self) {
        if self.part.mixed.requests == 0 {
            return;
        }
        self.release();
        if self.part.light > 0 {
            self.part = InFlight { heavy: 1, light: 0, ..self.part };
        }
    }

    /// Returns whether a rest in doubt must wait for the earlier batches of its session.
    pub(super) fn must_await_earlier(&self) -> bool {
        self.part.light > 0 || (self.part.heavy > 0 && self.total.lock().light > 0)
    }

    /// Takes the room again. Returns `false` if the rest of the batch must run unmixed.
    pub(super) fn resume(&mut self, store: StoreUse) -> bool {
        let mut total = self.total.lock();
        if self.is_paused && total.has_room_for(self.part, store) {
            *total = total.plus(self.part);
            self.is_paused = false;
        }
        !self.is_paused
    }

    fn release(&mut self) {
        if std::mem::replace(&mut self.is_paused, true) {
            return;
        }
        let mut total = self.total.lock();
        total.mixed.requests -= self.part.mixed.requests;
        total.mixed.bytes -= self.part.mixed.bytes;
        total.heavy -= self.part.heavy;
        total.light -= self.part.light;
    }
}

impl Drop for BatchRoom {
    fn drop(&mut self) {
        self.release();
    }
}

#[cfg(test)]
mod tests {
    use super::{BatchSize, Demand, MAX_REQUESTS, MixedBatches, StoreUse};

    const UNLIMITED: StoreUse = StoreUse { footprint: 0, quota: 0 };

    fn mixed(requests: usize, bytes: usize) -> Demand {
        Demand::Mixed { size: BatchSize { requests, bytes }, is_heavy: false }
    }

    /// Returns which of these simultaneous batches start whole, and checks that they free their room.
    fn whole<const N: usize>(demands: [Demand; N], store: StoreUse) -> [bool; N] {
        let batches = MixedBatches::default();
        let [first, second] = [(); 2].map(|()| {
            let admissions = demands.map(|demand| batches.admit(demand, store));
            admissions.map(|admission| admission.is_whole)
        });
        assert_eq!(first, second);
        first
    }

    #[test]
    fn only_a_single_batch_exceeds_the_limit() {
        let demands = [MAX_REQUESTS - 1, 2, 1, 1].map(|requests| mixed(requests, 0));
        assert_eq!(whole(demands, UNLIMITED), [true, false, true, false]);
        assert_eq!(whole([mixed(MAX_REQUESTS + 1, 0), mixed(1, 0)], UNLIMITED), [true, false]);
    }

    #[test]
    fn batches_share_an_eighth_of_the_room_in_the_store() {
        let store = StoreUse { footprint: 150_000, quota: 1_000_000 };
        let demands = [100_000, 60_000, 60_000, 30_000].map(|bytes| mixed(2, bytes));
        assert_eq!(whole(demands, store), [false, true, false, true]);
    }

    #[test]
    fn a_mixed_batch_that_pauses_holds_up_no_heavy_one() {
        let batches = MixedBatches::default();
        let mut room = batches.admit(mixed(2, 0), UNLIMITED).room.expect("it is alone");
        room.pause();
        let heavy = batches.admit(Demand::Heavy, UNLIMITED);
        assert!(heavy.is_whole && !room.resume(UNLIMITED));

        drop(heavy);
        assert!(room.resume(UNLIMITED));
        assert!(!batches.admit(Demand::Heavy, UNLIMITED).is_whole);
    }

    fn light(is_mixed: bool, allowance: u64) -> Demand {
        Demand::Light { size: BatchSize { requests: 2, bytes: 0 }, is_mixed, allowance }
    }

    #[test]
    fn light_batches_share_one_room_beside_mixed_ones() {
        for is_mixed in [false, true] {
            let large = light(is_mixed, 100_000);
            let demands = [large, mixed(2, 0), large, large, light(is_mixed, 50_000)];
            assert_eq!(whole(demands, UNLIMITED), [true, true, true, false, true]);
            assert_eq!(whole([Demand::Heavy, large], UNLIMITED), [true, !is_mixed]);
        }
    }

    #[test]
    fn the_rest_of_a_light_batch_is_heavy() {
        let batches = MixedBatches::default();
        let mut room = batches.admit(light(true, 100), UNLIMITED).room.expect("it is alone");
        let neighbour = batches.admit(mixed(2, 0), UNLIMITED);
        room.pause();
        assert!(neighbour.is_whole && !room.resume(UNLIMITED));

        drop(neighbour);
        assert!(room.resume(UNLIMITED) && !room.must_await_earlier());
        let _light = batches.admit(light(false, 100), UNLIMITED);
        assert!(room.must_await_earlier());
    }

    #[test]
    fn a_heavy_batch_is_never_whole_beside_a_mixed_one() {
        let plain = mixed(2, 0);
        let heavy = Demand::Heavy;
        let both = Demand::Mixed { size: BatchSize { requests: 2, bytes: 0 }, is_heavy: true };
        assert_eq!(whole([both, both, plain, heavy], UNLIMITED), [true, false, false, false]);
        assert_eq!(whole([heavy, both, plain, heavy], UNLIMITED), [true, false, false, true]);
        assert_eq!(
            whole([plain, both, plain, heavy, plain], UNLIMITED),
            [true, false, true, false, false]
        );
    }
}
