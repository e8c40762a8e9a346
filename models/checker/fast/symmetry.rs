//! Symmetry reduction: states that differ only in the names of servers get equal fingerprints.
//!
//! The reduction follows \[IpDill96\]. Each part has several 64-bit keys. A state holds their sums
//! over its parts, and a step updates the sums by the parts that it changes. There are two methods.
//!
//! # Renamings: up to three servers
//! A part has one key for each permutation of the servers: its hash after this renaming. A state
//! then has one sum for each permutation, which is mixed. Its fingerprint consists of the sum of
//! these numbers and of 16 bits of the sum of their squares. Renaming the servers of a state
//! permutes the numbers, and leaves the fingerprint as it is.
//!
//! Without the reduction, the only permutation is the identity, and one sum has only 64 bits. So a
//! part then has a second key, its mixed hash, whose sum gives the fingerprint its other 16 bits.
//!
//! # Sorting: one server, or four and more
//! Five servers have 120 permutations and seven have 5,040, and most states need only one of them:
//! the servers differ in more than their names, and so can be sorted. The keys of a part are its
//! views ([`Part::views`]). Their sum over all parts is the *signature* of a server. A permutation
//! *fits* the state if it names the servers in the order of their signatures. Servers with equal
//! signatures are named in every order. The fingerprint is the sum over all fitting permutations of
//! the mixed sum of the hashes that the parts have after this renaming.
//!
//! Let *p* be a permutation and *s* a state. The view of server *i* in a part is the view of *p(i)*
//! in the renamed part, because views contain no names. So the signature of *i* in *s* is that of
//! *p(i)* in *p(s)*. A permutation *q* fits *p(s)* exactly if *q* after *p* fits *s*, and both lead
//! to the same renamed state. The two fingerprints therefore add the same terms. States that differ
//! in more than names have no renamed state in common, and no terms either. A signature that
//! distinguishes fewer servers than it could costs time, but is never wrong.
//!
//! A fingerprint has more bits than a hash. So a second sum adds the mixed hashes of the parts, and
//! gives the fingerprint 16 more bits.
//!
//! Few of the hashes are needed, so they are computed on demand ([`RenamedHashes`]).

use super::ids::RenamingId;
use super::parts::Part;
use super::state::{FastState, Keys, MAX_SERVERS};
use super::summary::place_of;
use crate::hashing::mix;
use quorate_core::ServerId;
use quorate_search::Fingerprint;
use quorate_specification::assumptions::permutations;
use smallvec::SmallVec;
use std::ops::RangeInclusive;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// The numbers of servers for which parts have a key for each permutation. With one server, there
/// is one permutation, and one key has too few bits.
const RENAMED: RangeInclusive<u8> = 2..=3;

/// The greatest number of servers for which a table holds all results of [`Symmetry::then_undo`].
const MAX_TABULATED_SERVERS: u8 = 4;

/// The shift that leaves the 16 bits that a second hash adds to a fingerprint.
const EXTRA_BITS_SHIFT: u32 = u64::BITS - u16::BITS;

/// A method to recognize states that differ only in the names of servers.
#[derive(Clone, Debug)]
pub(super) struct Symmetry {
    servers: usize,
    /// The permutations: the new name of each server, the identity first.
    permutations: Vec<Vec<ServerId>>,
    sorts: bool,
    /// The results of [`Symmetry::then_undo`], if there are few.
    undone: Vec<RenamingId>,
}

/// A part with its hashes after each renaming.
pub(super) type HashedPart<'a> = (&'a dyn Part, &'a RenamedHashes);

/// Some renamings.
pub(super) type Renamings = SmallVec<RenamingId, 8>;

impl Symmetry {
    /// Returns the faster method for this number of servers.
    pub(super) fn new(servers: u8) -> Symmetry {
        Symmetry { sorts: !RENAMED.contains(&servers), ..Symmetry::by_renamings(servers) }
    }

    /// Returns the method with a key for each permutation.
    pub(super) fn by_renamings(servers: u8) -> Symmetry {
        let ids: Vec<ServerId> = (1..=u32::from(servers)).filter_map(ServerId::new).collect();
        let permutations = permutations(&ids);

        let count = if servers <= MAX_TABULATED_SERVERS { permutations.len() as u16 } else { 0 };
        let plain = Symmetry { servers: ids.len(), permutations, sorts: false, undone: Vec::new() };
        let undone = (0..count * count)
            .map(|pair| plain.then_undo(RenamingId(pair / count), RenamingId(pair % count)));
        Symmetry { undone: undone.collect(), ..plain }
    }

    /// Returns the method that sorts the servers.
    #[cfg(test)]
    pub(super) fn by_sorting(servers: u8) -> Symmetry {
        Symmetry { sorts: true, ..Symmetry::by_renamings(servers) }
    }

    /// Returns a method that distinguishes all states.
    pub(super) fn none(servers: u8) -> Symmetry {
        let mut symmetry = Symmetry::by_renamings(servers);
        symmetry.permutations.truncate(1);
        symmetry
    }

    /// Returns this method with a bug: every permutation is the identity.
    #[cfg(test)]
    pub(super) fn broken(mut self) -> Symmetry {
        let identity = self.permutations[0].clone();
        self.permutations.fill(identity);
        self.undone.fill(RenamingId::IDENTITY);
        self
    }

    /// Returns the keys of a part.
    pub(super) fn keys(&self, part: &dyn Part) -> Keys {
        if self.sorts {
            return part.views(self.servers);
        }
        let mut keys = [0; MAX_SERVERS];
        for (key, names) in keys.iter_mut().zip(&self.permutations) {
            *key = part.renamed_hash(names);
        }
        if self.has_second_key() {
            keys[1] = mix(keys[0]);
        }
        keys
    }

    /// Returns whether a part has a second key, because there is no second renaming.
    const fn has_second_key(&self) -> bool {
        !self.sorts && self.count() == 1
    }

    /// Returns a hash of the keys of a part that is the same after every renaming, because renaming
    /// permutes the keys.
    pub(super) fn nameless_hash(&self, mut keys: Keys) -> u64 {
        // This hash orders the steps of a search, so it decides how many states are generated.
        if self.has_second_key() {
            keys[1] = 0;
        }
        keys.iter().fold(0, |sum, key| sum.wrapping_add(mix(*key)))
    }

    /// Returns the fingerprint of a state if this method renames servers.
    pub(super) fn renamed_fingerprint(&self, state: &FastState) -> Option<Fingerprint> {
        let nameless = nameless_key(state);
        if self.has_second_key() {
            return Some(of_two_keys(&state.keys, nameless));
        }

        let sums = state.keys.iter().take(self.permutations.len());
        (!self.sorts).then(|| {
            let mut total = 0_u64;
            let mut squares = 0_u64;
            for sum in sums {
                let mixed = mix(sum.wrapping_add(nameless));
                total = total.wrapping_add(mixed);
                squares = squares.wrapping_add(mixed.wrapping_mul(mixed));
            }
            Fingerprint::new((squares >> EXTRA_BITS_SHIFT) as u16, total)
        })
    }

    /// Returns the fingerprint of a state with these parts if this method sorts servers.
    pub(super) fn sorted_fingerprint<'a>(
        &self,
        state: &FastState,
        parts: impl Iterator<Item = HashedPart<'a>>,
    ) -> Fingerprint {
        let mut all: SmallVec<HashedPart<'_>, 32> = SmallVec::new();
        all.extend(parts);
        let [total, more] = self.sorted_sums(state, &all);
        Fingerprint::new(
            (more >> EXTRA_BITS_SHIFT) as u16,
            mix(total.wrapping_add(nameless_key(state))),
        )
    }

    /// Returns the number of renamings.
    pub(super) const fn count(&self) -> usize {
        self.permutations.len()
    }

    /// Returns the new name of each server after a renaming.
    pub(super) fn names(&self, renaming: RenamingId) -> &[ServerId] {
        &self.permutations[renaming.index()]
    }

    /// Returns the renaming that applies one renaming and then undoes another.
    pub(super) fn then_undo(&self, applied: RenamingId, undone: RenamingId) -> RenamingId {
        if let Some(known) = self.undone.get(applied.index() * self.count() + undone.index()) {
            return *known;
        }
        if applied == undone {
            return RenamingId::IDENTITY;
        }

        let mut before = [0; MAX_SERVERS];
        let mut images = [0; MAX_SERVERS];
        for (place, name) in (0..).zip(self.names(undone)) {
            before[place_of(*name)] = place;
        }
        for (image, name) in images.iter_mut().zip(self.names(applied)) {
            *image = before[place_of(*name)];
        }
        RenamingId(rank(&images[..self.servers]) as u16)
    }

    /// Returns a fingerprint of some parts with these sums of keys, and finds the renamings that
    /// give them the least hash. All of these lead to the same *canonical* parts, from any names.
    pub(super) fn canonical<'a>(
        &self,
        keys: &Keys,
        parts: impl FnOnce() -> SmallVec<HashedPart<'a>, 8>,
        renamings: &mut Renamings,
    ) -> Fingerprint {
        if !self.sorts {
            return match self.permutations.len() {
                1 => {
                    renamings.push(RenamingId::IDENTITY);
                    of_two_keys(keys, 0)
                }
                // The compiler unrolls the loops for three servers.
                6 => least_renamed(&keys[..6], renamings),
                count => least_renamed(&keys[..count], renamings),
            };
        }

        let mut least = [u64::MAX; 2];
        self.for_each_fitting(keys, &parts(), |renaming, sums| {
            if sums < least {
                least = sums;
                renamings.clear();
            }
            if sums == least {
                renamings.push(RenamingId(renaming as u16));
            }
        });
        Fingerprint::new((least[1] >> EXTRA_BITS_SHIFT) as u16, mix(least[0]))
    }

    /// Adds the mixed sums of the hashes of all parts, over the permutations that fit. The second
    /// result is the same for mixed hashes.
    fn sorted_sums(&self, state: &FastState, parts: &[HashedPart<'_>]) -> [u64; 2] {
        let mut totals = [0_u64; 2];
        self.for_each_fitting(&state.keys, parts, |_, sums| {
            for (total, sum) in totals.iter_mut().zip(sums) {
                *total = total.wrapping_add(mix(sum));
            }
        });
        totals
    }

    /// Calls `visit` with the index of each permutation that fits, the sum of the hashes of all
    /// parts after it, and the sum of the mixed hashes.
    fn for_each_fitting(
        &self,
        keys: &Keys,
        parts: &[HashedPart<'_>],
        mut visit: impl FnMut(usize, [u64; 2]),
    ) {
        let count = self.servers;
        let signature = |server: u8| keys[usize::from(server)];
        let mut order: SmallVec<u8, MAX_SERVERS> = (0..count as u8).collect();
        order.sort_unstable_by_key(|server| signature(*server));

        // Servers with equal signatures form a tie. `ends` has the end of the tie at each place.
        let mut ends = [count; MAX_SERVERS];
        for place in (0..count.saturating_sub(1)).rev() {
            let is_tied = signature(order[place]) == signature(order[place + 1]);
            ends[place] = if is_tied { ends[place + 1] } else { place + 1 };
        }

        let chunk_length = self.permutations.len() / count;
        let mut add = |order: &[u8]| {
            let mut images = [0; MAX_SERVERS];
            for (image, server) in (0..).zip(order) {
                images[usize::from(*server)] = image;
            }
            let chunk = usize::from(images[0]);
            let offset = rank(&images[1..count]);
            let hashes = parts.iter().map(|(part, hashes)| hashes.get(*part, chunk, offset, self));
            let sums = hashes.fold([0_u64; 2], |[sum, more], hash| {
                [sum.wrapping_add(hash), more.wrapping_add(mix(hash))]
            });
            visit(chunk * chunk_length + offset, sums);
        };

        // Most states have one fitting permutation.
        if (0..count).all(|place| ends[place] == place + 1) {
            add(&order);
        } else {
            for_each_order(0, &mut order, &ends[..count], &mut add);
        }
    }
}

/// Computes [`Symmetry::canonical`] from a sum for each permutation.
#[inline(always)]
fn least_renamed(sums: &[u64], renamings: &mut Renamings) -> Fingerprint {
    let least = sums.iter().fold(u64::MAX, |least, sum| least.min(*sum));
    let mut bits = sums.iter().rfold(0_u32, |bits, sum| bits << 1 | u32::from(*sum == least));
    while bits != 0 {
        renamings.push(RenamingId(bits.trailing_zeros() as u16));
        bits &= bits - 1;
    }

    let total = sums.iter().fold(0_u64, |total, sum| total.wrapping_add(*sum));
    Fingerprint::new((mix(total) >> EXTRA_BITS_SHIFT) as u16, mix(least))
}

/// Returns the fingerprint of parts with these sums of their two keys, and of a key for the rest.
fn of_two_keys(sums: &Keys, rest: u64) -> Fingerprint {
    let high = sums[1].wrapping_add(mix(rest)) >> EXTRA_BITS_SHIFT;
    Fingerprint::new(high as u16, mix(sums[0].wrapping_add(rest)))
}

/// Returns the key of the content without names, which is the same after every renaming.
fn nameless_key(state: &FastState) -> u64 {
    state.budget_use.key(state.is_violated)
}

/// The hashes of a part after each renaming, computed on demand. There is one chunk for each new
/// name of the first server, and the other names determine the offset in it.
#[derive(Debug, Default)]
pub(super) struct RenamedHashes([OnceLock<Box<[AtomicU64]>>; MAX_SERVERS]);

impl RenamedHashes {
    /// Returns the hash of a part after a renaming.
    fn get(&self, part: &dyn Part, chunk: usize, offset: usize, symmetry: &Symmetry) -> u64 {
        let new_chunk = || {
            let length = symmetry.permutations.len() / symmetry.servers;
            (0..length).map(|_| AtomicU64::new(0)).collect()
        };
        let hashes = self.0[chunk].get_or_init(new_chunk);
        let known = hashes[offset].load(Ordering::Relaxed);
        if known != 0 {
            return known;
        }

        // Two threads may both compute the hash, with the same result. 0 means unknown.
        let names = &symmetry.permutations[chunk * hashes.len() + offset];
        let hash = part.renamed_hash(names).max(1);
        hashes[offset].store(hash, Ordering::Relaxed);
        hash
    }
}

/// Returns the index of a permutation in the list of [`permutations`].
fn rank(images: &[u8]) -> usize {
    images.iter().enumerate().fold(0, |rank, (place, image)| {
        let smaller_left = images[place + 1..].iter().filter(|other| *other < image).count();
        rank * (images.len() - place) + smaller_left
    })
}

/// Calls `visit` with every order in which each server stays within its tie. `ends[place]` is the
/// end of the tie at a place.
fn for_each_order(place: usize, order: &mut [u8], ends: &[usize], visit: &mut dyn FnMut(&[u8])) {
    if place == ends.len() {
        return visit(order);
    }
    for other in place..ends[place] {
        order.swap(place, other);
        for_each_order(place + 1, order, ends, visit);
        order.swap(place, other);
    }
}

#[cfg(test)]
mod tests {
    use super::{Keys, Part, Renamings, Symmetry, for_each_order, of_two_keys, rank};
    use crate::fast::parts::server_at;
    use quorate_core::ServerId;
    use quorate_specification::assumptions::permutations;
    use smallvec::SmallVec;
    use std::collections::BTreeSet;

    /// A part with a chosen hash.
    struct Hashed(u64);

    impl Part for Hashed {
        fn renamed_hash(&self, _: &[ServerId]) -> u64 {
            self.0
        }

        fn views(&self, _: usize) -> Keys {
            unreachable!("only sorting needs views")
        }
    }

    #[test]
    fn without_symmetry_states_that_collide_in_64_bits_differ_in_the_others() {
        let symmetry = Symmetry::none(3);
        let mut of_states = BTreeSet::new();
        let mut of_cores = BTreeSet::new();
        for hash in 1..=20 {
            // The hashes of both parts always have the same sum.
            let [one, other] = [hash, 100 - hash].map(|hash| symmetry.keys(&Hashed(hash)));
            let sums: Keys = std::array::from_fn(|at| one[at].wrapping_add(other[at]));
            of_states.insert(of_two_keys(&sums, 7));
            of_cores.insert(symmetry.canonical(&sums, SmallVec::new, &mut Renamings::new()));
        }
        assert_eq!((of_states.len(), of_cores.len()), (20, 20));
    }

    #[test]
    fn rank_is_the_index_in_the_list_of_permutations() {
        let ids = [0, 1, 2, 3, 4].map(server_at);
        for (place, names) in permutations(&ids).into_iter().enumerate() {
            let images: [u8; 5] = core::array::from_fn(|server| names[server].get() as u8 - 1);
            assert_eq!(rank(&images), place);
        }
    }

    #[test]
    fn every_order_within_ties_is_visited_once() {
        let mut seen = BTreeSet::new();
        let mut visits = 0;
        for_each_order(0, &mut [3, 1, 2, 0, 4], &[2, 2, 5, 5, 5], &mut |order| {
            visits += 1;
            seen.insert(order.to_vec());
        });
        assert_eq!((visits, seen.len()), (12, 12));
        assert!(seen.iter().all(|order| order[..2].iter().all(|server| [3, 1].contains(server))));
    }
}
