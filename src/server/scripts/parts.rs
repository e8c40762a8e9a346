//! Splits a group in two after a conflict. Nobody knows which key has changed.
//!
//! **The promise.** A group stays whole only if its members all have the same keys, or the keys that
//! they write connect them all. So a key that a call only reads, such as a common setting, never
//! ties it to the hot key of another.
//!
//! Each part still guards all its keys, so a split changes only the schedule.

use super::group::Member;
use quorate_kv::Bytes;
use std::collections::BTreeMap;

/// Returns for each member whether it belongs to the first part.
pub(super) fn suspects(members: &[Member]) -> Vec<bool> {
    // The hot key may be one that many only read. So unrelated calls get away from those first.
    let mut components = connect(members, Member::keys);
    let is_whole = components.iter().all(|component| *component == components[0]);
    // The contenders for one lock would each meet the same conflict alone.
    let have_same_keys = members.iter().all(|member| member.keys().eq(members[0].keys()));
    if is_whole && !have_same_keys {
        components = connect(members, Member::written_keys);
    }

    let mut sizes = BTreeMap::<usize, usize>::new();
    for component in &components {
        *sizes.entry(*component).or_default() += 1;
    }

    // The key with the most users is the likeliest. Among equals, halving finds it.
    let most = sizes.values().copied().max();
    let largest = sizes.iter().filter(|(_, size)| Some(**size) == most);
    let suspects = Vec::from_iter(largest.map(|(component, _)| *component).step_by(2));
    components.iter().map(|component| suspects.contains(component)).collect()
}

/// Returns a number for each member, which is equal for those that common keys connect.
fn connect<'a, K: Iterator<Item = &'a Bytes>>(
    members: &'a [Member],
    keys_of: fn(&'a Member) -> K,
) -> Vec<usize> {
    let mut components = Vec::from_iter(0..members.len());
    let mut first_users = BTreeMap::new();
    for (place, member) in members.iter().enumerate() {
        for key in keys_of(member) {
            let theirs = components[*first_users.entry(key).or_insert(place)];
            let ours = components[place];
            for component in components.iter_mut().filter(|component| **component == ours) {
                *component = theirs;
            }
        }
    }
    components
}
