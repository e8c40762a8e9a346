//! Tests the room of batches, and that their kinds take turns.

use super::{BatchRoom, BatchSize, Demand, Load, MAX_REQUESTS, MixedBatches, StoreUse};
use fastrand::Rng;

const UNLIMITED: StoreUse = StoreUse { footprint: 0, quota: 0 };
const PLAIN: Load = Load { mixed: BatchSize { requests: 2, bytes: 0 }, is_heavy: false };
const BOTH: Load = Load { is_heavy: true, ..PLAIN };

fn mixed(requests: usize, bytes: usize) -> Demand {
    Demand::Mixed(Load { mixed: BatchSize { requests, bytes }, is_heavy: false })
}

fn ask(batches: &MixedBatches, demand: Demand, store: StoreUse) -> (BatchRoom, bool) {
    let mut room = batches.room();
    let is_whole = room.admit(demand, None, store);
    (room, is_whole)
}

/// Returns which of these simultaneous batches start whole, and checks that they free their room.
fn whole<const N: usize>(demands: [Demand; N], store: StoreUse) -> [bool; N] {
    let batches = MixedBatches::default();
    let [first, second] = [(); 2].map(|()| {
        let admissions = demands.map(|demand| ask(&batches, demand, store));
        admissions.map(|(_, is_whole)| is_whole)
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
    let (mut room, _) = ask(&batches, mixed(2, 0), UNLIMITED);
    room.pause(false);
    let (heavy, is_whole) = ask(&batches, Demand::Heavy, UNLIMITED);
    assert!(is_whole && !room.resume(UNLIMITED));

    drop(heavy);
    assert!(room.resume(UNLIMITED));
    room.pause(true);
    assert!(!ask(&batches, Demand::Heavy, UNLIMITED).1, "a rest in doubt keeps its room");
}

#[test]
fn only_the_part_of_a_heavy_batch_stays_in_the_line_while_it_pauses() {
    let rest = Demand::MixedRest(PLAIN);
    for (running, waiting, stays) in [(rest, Demand::Heavy, true), (Demand::Heavy, rest, false)] {
        let batches = MixedBatches::default();
        let _first = ask(&batches, running, UNLIMITED);
        let (mut part, _) = ask(&batches, waiting, UNLIMITED);
        part.pause(false);
        assert_eq!(ask(&batches, running, UNLIMITED).1, !stays);
    }
}

#[test]
fn a_rest_whose_turn_is_far_holds_up_nobody() {
    let rest = Demand::MixedRest(PLAIN);
    let full = StoreUse { footprint: 1_000, quota: 1_000 };
    assert_eq!(whole([Demand::Heavy, rest, Demand::Heavy], UNLIMITED), [true, false, false]);
    assert_eq!(whole([Demand::Heavy, rest, Demand::Heavy], full), [true, false, true]);

    let batches = MixedBatches::default();
    let (mut slow, _) = ask(&batches, Demand::Heavy, UNLIMITED);
    slow.pause(false);
    let (_part, is_whole) = ask(&batches, rest, UNLIMITED);
    assert!(!is_whole && ask(&batches, Demand::Heavy, UNLIMITED).1);
}

#[test]
fn a_heavy_batch_is_never_whole_beside_a_mixed_one() {
    let plain = Demand::Mixed(PLAIN);
    let heavy = Demand::Heavy;
    let both = Demand::Mixed(BOTH);
    assert_eq!(whole([both, both, plain, heavy], UNLIMITED), [true, false, false, false]);
    assert_eq!(whole([heavy, both, plain, heavy], UNLIMITED), [true, false, false, true]);
    assert_eq!(
        whole([plain, both, plain, heavy, plain], UNLIMITED),
        [true, false, true, false, false]
    );
}

/// A connection that keeps sending long batches of one kind.
struct Sender {
    is_mixed: bool,
    is_heavy: bool,
    room: BatchRoom,
    /// The number of parts since its last whole batch.
    parts: usize,
}

impl Sender {
    fn start_next(&mut self, batches: &MixedBatches) {
        let ticket = self.room.ticket();
        self.room = batches.room();
        let load = Load { is_heavy: self.is_heavy, ..PLAIN };
        let demand = if self.is_mixed { Demand::MixedRest(load) } else { Demand::Heavy };
        let is_whole = self.room.admit(demand, ticket, UNLIMITED);
        self.parts = if is_whole { 0 } else { self.parts + 1 };
    }
}

#[test]
fn the_wait_for_a_turn_does_not_grow_with_the_batches_that_share_one() {
    for seed in 0..40 {
        let mut random = Rng::with_seed(seed);
        let batches = MixedBatches::default();
        let mut kinds = [(true, false), (false, true)].repeat(random.usize(1..20));
        kinds.push((true, true));
        let sender =
            |(is_mixed, is_heavy)| Sender { is_mixed, is_heavy, room: batches.room(), parts: 1 };
        let mut senders = Vec::from_iter(kinds.into_iter().map(sender));

        // In each round, a sync ends all that is in flight, and the connections learn that in turn.
        for _ in 0..50 {
            random.shuffle(&mut senders);
            for position in 0..senders.len() {
                senders[position].start_next(&batches);
                let whole = Vec::from_iter(senders.iter().filter(|sender| sender.parts == 0));
                let has_heavy = whole.iter().any(|sender| sender.is_heavy);
                let has_mixed = whole.iter().any(|sender| sender.is_mixed);
                assert!(whole.len() == 1 || !(has_heavy && has_mixed), "seed {seed}");
            }
            // Each of the three turns takes a sync to begin, one to run, and one to end.
            assert!(senders.iter().all(|sender| sender.parts <= 9), "seed {seed}");
        }
    }
}
