//! Caches of fixed size that overwrite old entries.
//!
//! A search asks the same questions again and again, most of them soon after the first time. A
//! cache that keeps the newest answer in each slot needs no lock, does not grow, and costs one
//! memory access. The caller computes a lost answer again.

use crate::hashing::mix;
use std::sync::atomic::{AtomicU64, Ordering};

/// The bits of a part's number in a packed entry.
const PART_BITS: u32 = 20;

/// The bits of a step's number in a packed entry.
const STEP_BITS: u32 = 64 - 2 * PART_BITS;

/// The bits of a message's number in a packed entry.
const MESSAGE_BITS: u32 = STEP_BITS - 3;

/// Slots for 64-bit words. An empty slot is 0.
#[derive(Debug)]
struct Slots(Box<[AtomicU64]>);

impl Slots {
    /// Creates 2^`bits` slots.
    fn new(bits: u32) -> Slots {
        Slots((0..1_u64 << bits).map(|_| AtomicU64::new(0)).collect())
    }

    /// Returns the slot of a hash.
    fn at(&self, hash: u64) -> &AtomicU64 {
        let mask = self.0.len() - 1;
        &self.0[(hash >> 32) as usize & mask]
    }
}

/// A set of 64-bit hashes. It confuses two values with the same hash. Among ten million distinct
/// values, the odds of such a pair are 1 in 370,000.
#[derive(Debug)]
pub(super) struct RecentHashes(Slots);

impl RecentHashes {
    /// Creates a set of at most 2^`bits` hashes.
    pub(super) fn new(bits: u32) -> RecentHashes {
        RecentHashes(Slots::new(bits))
    }

    /// Returns the hash of servers and a ghost state.
    pub(super) fn hash(servers: &[u32], ghost: u32) -> u64 {
        servers.iter().fold(Self::extend(0, ghost), |hash, server| Self::extend(hash, *server))
    }

    /// Returns the hash of a hash and a number.
    pub(super) fn extend(hash: u64, number: u32) -> u64 {
        mix(hash ^ u64::from(number)).max(1)
    }

    /// Returns whether the set still holds a hash.
    pub(super) fn contains(&self, hash: u64) -> bool {
        self.0.at(hash).load(Ordering::Relaxed) == hash
    }

    /// Adds a hash.
    pub(super) fn insert(&self, hash: u64) {
        self.0.at(hash).store(hash, Ordering::Relaxed);
    }
}

/// The ghost states after recent steps that violated nothing. An entry is one word, so that readers
/// never see a part of it.
#[derive(Debug)]
pub(super) struct RecentGhostSteps(Slots);

impl Default for RecentGhostSteps {
    fn default() -> RecentGhostSteps {
        RecentGhostSteps(Slots::new(18))
    }
}

impl RecentGhostSteps {
    /// Packs a ghost state and a step, if their numbers fit.
    fn pack(ghost: u32, step: u32) -> Option<u64> {
        let fits = ghost >> PART_BITS == 0 && step >> STEP_BITS == 0;
        fits.then(|| (u64::from(step) << PART_BITS | u64::from(ghost)) << PART_BITS)
    }

    /// Returns the ghost state after a step from a ghost state, if the cache still holds it.
    pub(super) fn get(&self, ghost: u32, step: u32) -> Option<u32> {
        let packed = Self::pack(ghost, step)?;
        let word = self.0.at(mix(packed)).load(Ordering::Relaxed);
        // The answer is stored plus one, so that 0 means none.
        let answer = word.checked_sub(packed).filter(|answer| *answer >> PART_BITS == 0)?;
        u32::try_from(answer.checked_sub(1)?).ok()
    }

    /// Stores the ghost state after a step from a ghost state.
    pub(super) fn set(&self, ghost: u32, step: u32, after: u32) {
        let answer = u64::from(after) + 1;
        if let Some(packed) = Self::pack(ghost, step).filter(|_| answer >> PART_BITS == 0) {
            self.0.at(mix(packed)).store(packed | answer, Ordering::Relaxed);
        }
    }
}

/// A question that can be answered by yes or no, as a word whose lowest bit is free.
#[derive(Clone, Copy, Debug)]
pub(super) struct Question(u64);

impl Question {
    /// Returns the question whether a message is dead. It consists of the numbers of the message,
    /// its sender and its receiver, and whether a server can still crash, if they fit.
    pub(super) fn about_message(message: u32, ends: [u32; 2], can_crash: bool) -> Option<Question> {
        let fits = message >> MESSAGE_BITS == 0 && ends.iter().all(|end| end >> PART_BITS == 0);
        let [from, to] = ends.map(u64::from);
        let parts = (u64::from(message) << PART_BITS | from) << PART_BITS | to;
        // The second bit is set, because 0 means an empty slot.
        let word = (parts << 1 | u64::from(can_crash)) << 2 | 2;
        fits.then_some(Question(word))
    }

    /// Returns a question about three numbers. It confuses two questions with the same hash of
    /// 62 bits. Among a million distinct questions, the odds of such a pair are 1 in 9 million.
    pub(super) fn about_numbers([first, second, third]: [u32; 3]) -> Question {
        let hash = mix(u64::from(first) << u32::BITS | u64::from(second)) ^ u64::from(third);
        Question(mix(hash) & !1 | 2)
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
    pub(super) fn get(&self, question: Question) -> Option<bool> {
        let word = self.0.at(mix(question.0)).load(Ordering::Relaxed);
        (word & !1 == question.0).then_some(word & 1 == 1)
    }

    /// Stores the answer to a question.
    pub(super) fn set(&self, question: Question, answer: bool) {
        let word = question.0 | u64::from(answer);
        self.0.at(mix(question.0)).store(word, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::{Question, RecentAnswers, RecentGhostSteps, RecentHashes};

    #[test]
    fn set_contains_only_inserted_hashes() {
        let held = RecentHashes::new(10);
        let hash = RecentHashes::hash(&[1, 2, 3], 4);
        assert!(!held.contains(hash));
        held.insert(hash);
        assert!(held.contains(hash));
        for (servers, ghost) in [([2, 1, 3], 4), ([1, 2, 3], 5), ([1, 2, 4], 4)] {
            assert!(!held.contains(RecentHashes::hash(&servers, ghost)));
        }
    }

    #[test]
    fn ghost_steps_are_returned_for_their_own_key() {
        let steps = RecentGhostSteps::default();
        let cases =
            |count: u32| (0..count).flat_map(move |n| [(n, 7 * n, n + 1), (n, 7 * n + 1, n)]);
        for (ghost, step, after) in cases(50_000) {
            assert_eq!(steps.get(ghost, step), None);
            steps.set(ghost, step, after);
            assert_eq!(steps.get(ghost, step), Some(after));
        }
        let held = cases(50_000).filter_map(|(ghost, step, after)| {
            steps.get(ghost, step).map(|found| assert_eq!(found, after))
        });
        assert!(held.count() > 25_000, "the cache holds most entries");
    }

    #[test]
    fn answers_belong_to_their_own_questions() {
        let dead = RecentAnswers::new(14);
        let pack = |message, from, to, can_crash| {
            Question::about_message(message, [from, to], can_crash).expect("the numbers fit")
        };
        let last = (1 << 20) - 1;
        for (message, from, to) in [(0, 0, 0), (7, 1, 2), ((1 << 21) - 1, last, last)] {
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
            steps.set(ghost, step, after);
            assert_eq!(steps.get(ghost, step), None);
        }
        let last = (1 << 20) - 1;
        for (message, from, to) in [(1 << 21, 0, 0), (0, last + 1, 0), (0, 0, last + 1)] {
            assert!(Question::about_message(message, [from, to], true).is_none());
        }
    }
}
