//! Fixed-size caches that overwrite old entries.
//!
//! A search asks the same questions again and again, most of them soon after the first time. A
//! cache that keeps the newest answer in each slot needs no lock, does not grow, and costs one
//! memory access. The caller computes a lost answer again.
//!
//! Some caches hold only the first million distinct server states, so a model with more is slower.

use super::ids::{GhostId, MessageId, ServerPartId, StepId};
use crate::hashing::mix;
use std::sync::atomic::{AtomicU64, Ordering};

/// The bits of a part's number in a packed entry.
const PART_BITS: u32 = 20;

/// The bits of a step's number in a packed entry.
const STEP_BITS: u32 = 64 - 2 * PART_BITS;

/// The bits of a message's number in a packed entry. Three bits remain for flags.
const MESSAGE_BITS: u32 = STEP_BITS - 3;

/// The binary logarithm of the number of recent ghost steps.
const GHOST_STEP_CACHE_BITS: u32 = 18;

/// The bit of a question's word that holds the answer.
const ANSWER: u64 = 1;

/// The bit that is set in the word of every question, because 0 means an empty slot.
const OCCUPIED: u64 = 2;

/// The factor of the polynomial hash that selects a slot. It is the multiplier of Knuth's MMIX.
const SLOT_FACTOR: u64 = 0x5851_F42D_4C95_7F2D;

/// Slots for 64-bit words. An empty slot is 0.
#[derive(Debug)]
struct Slots(Box<[AtomicU64]>);

impl Slots {
    /// Creates 2^`bits` slots.
    fn new(bits: u32) -> Slots {
        // Without optimisation, each item of an iterator costs several calls. With one item per
        // slot, a small search would spend most of its time here.
        const BLOCK: usize = 256;
        let empty_block = |_| const { [const { AtomicU64::new(0) }; BLOCK] };

        let count = 1_usize << bits;
        let blocks = Vec::from_iter((0..count.div_ceil(BLOCK)).map(empty_block));
        let mut slots = blocks.into_flattened();
        slots.truncate(count);
        Slots(slots.into_boxed_slice())
    }

    /// Returns the slot that a number selects.
    fn at(&self, number: u64) -> &AtomicU64 {
        let mask = self.0.len() - 1;
        &self.0[(mix(number) >> 32) as usize & mask]
    }
}

/// Two independent hashes of some numbers, for keys that do not fit into a slot.
///
/// One hash selects the slot, and the slot stores the other. So a lookup mistakes another entry for
/// its own with odds of 1 in 2^62 at most. With one hash for both, the bits that select the slot
/// would always agree, and a search of ten billion states could miss one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Key {
    slot: u64,
    word: u64,
}

impl Key {
    /// The key of no numbers.
    pub(super) const EMPTY: Key = Key { slot: 0, word: 0 };

    /// Returns the key of servers and a ghost state.
    pub(super) fn of(servers: &[ServerPartId], ghost: GhostId) -> Key {
        servers.iter().fold(Key::EMPTY.and(ghost.0), |key, server| key.and(server.0))
    }

    /// Returns the key with one more number.
    pub(super) fn and(self, number: u32) -> Key {
        let number = u64::from(number);
        Key {
            slot: self.slot.wrapping_mul(SLOT_FACTOR).wrapping_add(number),
            // A word is never 0, which means an empty slot.
            word: mix(self.word ^ number).max(1),
        }
    }
}

/// A set of recent keys.
#[derive(Debug)]
pub(super) struct RecentKeys(Slots);

impl RecentKeys {
    /// Creates a set of at most 2^`bits` keys.
    pub(super) fn new(bits: u32) -> RecentKeys {
        RecentKeys(Slots::new(bits))
    }

    /// Returns whether the set still holds a key.
    pub(super) fn contains(&self, key: Key) -> bool {
        self.0.at(key.slot).load(Ordering::Relaxed) == key.word
    }

    /// Adds a key.
    pub(super) fn insert(&self, key: Key) {
        self.0.at(key.slot).store(key.word, Ordering::Relaxed);
    }
}

/// The ghost states after recent steps that violated nothing. An entry is one word, so that readers
/// never see a part of it.
///
/// An answer is the id of a part that another thread may have added just before. `Release` and
/// `Acquire` make that part visible together with its number. The other caches hold answers that
/// refer to no other memory, so `Relaxed` suffices there.
#[derive(Debug)]
pub(super) struct RecentGhostSteps(Slots);

impl Default for RecentGhostSteps {
    fn default() -> RecentGhostSteps {
        RecentGhostSteps(Slots::new(GHOST_STEP_CACHE_BITS))
    }
}

impl RecentGhostSteps {
    /// Packs a ghost state and a step, if their numbers fit.
    fn pack(GhostId(ghost): GhostId, StepId(step): StepId) -> Option<u64> {
        let fits = ghost >> PART_BITS == 0 && step >> STEP_BITS == 0;
        fits.then(|| (u64::from(step) << PART_BITS | u64::from(ghost)) << PART_BITS)
    }

    /// Returns the ghost state after a step from a ghost state, if the cache still holds it.
    pub(super) fn get(&self, ghost: GhostId, step: StepId) -> Option<GhostId> {
        let packed = Self::pack(ghost, step)?;
        let word = self.0.at(packed).load(Ordering::Acquire);
        // The answer is stored plus one, so that 0 means none.
        let answer = word.checked_sub(packed).filter(|answer| *answer >> PART_BITS == 0)?;
        u32::try_from(answer.checked_sub(1)?).ok().map(GhostId)
    }

    /// Stores the ghost state after a step from a ghost state.
    pub(super) fn set(&self, ghost: GhostId, step: StepId, after: GhostId) {
        let answer = u64::from(after.0) + 1;
        if let Some(packed) = Self::pack(ghost, step).filter(|_| answer >> PART_BITS == 0) {
            self.0.at(packed).store(packed | answer, Ordering::Release);
        }
    }
}

/// A question that can be answered by yes or no, as a key whose word has its lowest bit free.
#[derive(Clone, Copy, Debug)]
pub(super) struct Question(Key);

impl Question {
    /// Returns the question whether a message is dead. It consists of the ids of the message,
    /// its sender and its receiver, and whether a server can still crash, if they fit.
    pub(super) fn about_message(
        message: MessageId,
        ends: [ServerPartId; 2],
        can_crash: bool,
    ) -> Option<Question> {
        const { assert!(u16::BITS <= MESSAGE_BITS, "the id of every message fits") };
        let fits = ends.iter().all(|end| end.0 >> PART_BITS == 0);
        let [from, to] = ends.map(|end| u64::from(end.0));
        let parts = (u64::from(message.0) << PART_BITS | from) << PART_BITS | to;
        let word = (parts << 1 | u64::from(can_crash)) << 2 | OCCUPIED;
        fits.then_some(Question(Key { slot: word, word }))
    }

    /// Returns a question about any numbers.
    pub(super) fn about_numbers(numbers: &[u32]) -> Question {
        let Key { slot, word } = numbers.iter().copied().fold(Key::EMPTY, Key::and);
        Question(Key { slot, word: word & !ANSWER | OCCUPIED })
    }
}

/// The answers to recent questions.
#[derive(Debug)]
pub(super) struct RecentAnswers(Slots);

impl RecentAnswers {
    /// Creates a cache of at most 2^`bits` answers.
    pub(super) fn new(bits: u32) -> RecentAnswers {
        RecentAnswers(Slots::new(bits))
    }

    /// Returns the answer to a question, if the cache still holds it.
    pub(super) fn get(&self, Question(key): Question) -> Option<bool> {
        let word = self.0.at(key.slot).load(Ordering::Relaxed);
        (word & !ANSWER == key.word).then_some(word & ANSWER == ANSWER)
    }

    /// Stores the answer to a question.
    pub(super) fn set(&self, Question(key): Question, answer: bool) {
        self.0.at(key.slot).store(key.word | u64::from(answer), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::{Key, Question, RecentAnswers, RecentGhostSteps, RecentKeys};
    use crate::fast::ids::{GhostId, MessageId, ServerPartId, StepId};
    use std::collections::BTreeMap;

    #[test]
    fn set_contains_only_inserted_keys() {
        let held = RecentKeys::new(10);
        let key = Key::of(&[1, 2, 3].map(ServerPartId), GhostId(4));
        assert!(!held.contains(key));
        held.insert(key);
        assert!(held.contains(key));
        for (servers, ghost) in [([2, 1, 3], 4), ([1, 2, 3], 5), ([1, 2, 4], 4)] {
            assert!(!held.contains(Key::of(&servers.map(ServerPartId), GhostId(ghost))));
        }
    }

    /// Returns two pairs of numbers whose keys have the same word. The first numbers agree in the
    /// upper half of their words, and the second numbers cancel the lower half.
    fn pairs_with_one_word() -> [[u32; 2]; 2] {
        let mut by_upper_half = BTreeMap::new();
        let mut collisions = (0..).filter_map(|number| {
            let word = Key::EMPTY.and(number).word;
            let pair = [number, word as u32];
            by_upper_half.insert(word >> 32, pair).map(|earlier| [earlier, pair])
        });
        collisions.next().expect("two numbers share a half")
    }

    #[test]
    fn keys_with_the_same_word_are_told_apart() {
        let pairs = pairs_with_one_word();
        let [key, other] =
            pairs.map(|[ghost, server]| Key::of(&[ServerPartId(server)], GhostId(ghost)));
        assert_eq!(key.word, other.word);
        let held = RecentKeys::new(16);
        held.insert(key);
        assert_eq!((held.contains(key), held.contains(other)), (true, false));
        let [question, other] = pairs.map(|pair| Question::about_numbers(&pair));
        let answers = RecentAnswers::new(16);
        answers.set(question, true);
        assert_eq!((answers.get(question), answers.get(other)), (Some(true), None));
    }

    #[test]
    fn ghost_steps_are_returned_for_their_own_key() {
        let steps = RecentGhostSteps::default();
        let cases =
            |count: u32| (0..count).flat_map(move |n| [(n, 7 * n, n + 1), (n, 7 * n + 1, n)]);
        for (ghost, step, after) in cases(50_000) {
            assert_eq!(steps.get(GhostId(ghost), StepId(step)), None);
            steps.set(GhostId(ghost), StepId(step), GhostId(after));
            assert_eq!(steps.get(GhostId(ghost), StepId(step)), Some(GhostId(after)));
        }
        let held = cases(50_000).filter_map(|(ghost, step, after)| {
            steps.get(GhostId(ghost), StepId(step)).map(|found| assert_eq!(found, GhostId(after)))
        });
        assert!(held.count() > 25_000, "the cache holds most entries");
    }

    #[test]
    fn answers_belong_to_their_own_questions() {
        let dead = RecentAnswers::new(14);
        let pack = |message, from, to, can_crash| {
            Question::about_message(MessageId(message), [from, to].map(ServerPartId), can_crash)
                .expect("the numbers fit")
        };
        let last = (1 << 20) - 1;
        for (message, from, to) in [(0, 0, 0), (7, 1, 2), (u16::MAX, last, last)] {
            for is_dead in [true, false] {
                let delivery = pack(message, from, to, is_dead);
                assert_eq!(dead.get(delivery), None);
                dead.set(delivery, is_dead);
                assert_eq!(dead.get(delivery), Some(is_dead));
            }
        }
        let others = [(7, 2, 1, true), (6, 1, 2, true), (7, 1, 3, false), (8, 1, 2, false)];
        for (message, from, to, can_crash) in others {
            assert_eq!(dead.get(pack(message, from, to, can_crash)), None);
        }
    }

    #[test]
    fn numbers_that_do_not_fit_are_not_stored() {
        let steps = RecentGhostSteps::default();
        for (ghost, step, after) in [(1 << 20, 0, 0), (0, 1 << 24, 0), (0, 0, 1 << 20)] {
            steps.set(GhostId(ghost), StepId(step), GhostId(after));
            assert_eq!(steps.get(GhostId(ghost), StepId(step)), None);
        }
        let last = (1 << 20) - 1;
        for ends in [[last + 1, 0], [0, last + 1]] {
            assert!(Question::about_message(MessageId(0), ends.map(ServerPartId), true).is_none());
        }
    }
}
