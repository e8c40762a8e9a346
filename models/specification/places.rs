//! Servers by their place in a cluster, for the inner loops of liveness checks.

use quorate_core::{ServerId, ServerSet};

/// Returns the place of a server in its cluster: 0 for n1.
#[inline]
pub(crate) const fn place_of(server: ServerId) -> usize {
    server.get() as usize - 1
}

/// Returns the server at a place.
pub(crate) fn id_at(place: usize) -> ServerId {
    ServerId::new(place as u32 + 1).expect("not zero")
}

/// A set of servers, with one bit for each place. Schedules compare many sets, which is slow with a
/// [`ServerSet`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Places(pub(crate) u8);

impl Places {
    /// Returns the places of a cluster with `count` servers.
    #[inline]
    pub(crate) const fn all(count: usize) -> Places {
        Places(((1_u32 << count) - 1) as u8)
    }

    pub(crate) fn of(servers: ServerSet) -> Places {
        let places = servers.iter().map(place_of).filter(|place| *place < u8::BITS as usize);
        Places(places.fold(0, |bits, place| bits | 1 << place))
    }

    #[inline]
    pub(crate) const fn contains(self, place: usize) -> bool {
        place < u8::BITS as usize && self.0 >> place & 1 == 1
    }

    #[inline]
    pub(crate) const fn without(self, place: usize) -> Places {
        Places(self.0 & !(1 << place))
    }

    #[inline]
    pub(crate) const fn set(&mut self, place: usize, is_member: bool) {
        self.0 = self.without(place).0 | (is_member as u8) << place;
    }

    /// Returns whether these servers include a majority of `voters`.
    #[inline]
    pub(crate) const fn has_majority_of(self, voters: Places) -> bool {
        2 * (voters.0 & self.0).count_ones() > voters.0.count_ones()
    }

    /// Returns the places in increasing order.
    #[inline]
    pub(crate) fn iter(mut self) -> impl Iterator<Item = usize> {
        core::iter::from_fn(move || {
            let place = (self.0 != 0).then(|| self.0.trailing_zeros() as usize)?;
            self = self.without(place);
            Some(place)
        })
    }
}
