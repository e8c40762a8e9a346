//! The replies that one session keeps, by the numbers of their commands.
//!
//! Copies share their memory, so a snapshot needs no pause. Each write adds a reply at one end and
//! soon removes it at the other, which would keep a tree of single replies rebalancing. So the tree
//! holds pages of consecutive numbers.

use imbl::OrdMap;
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The number of command numbers that share a page.
const PAGE: u64 = 64;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Kept<R> {
    number: u64,
    /// The size of the reply in bytes.
    size: u64,
    reply: KeptReply<R>,
}

/// A reply, or its bytes in a snapshot if they do not decode.
type KeptReply<R> = Result<R, Box<[u8]>>;

/// Serialized as a map from each number to the size and the reply.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Replies<R> {
    /// Each page is sorted, and none is empty.
    pages: OrdMap<u64, Arc<Vec<Kept<R>>>>,
    count: usize,
}

impl<R: Clone> Replies<R> {
    pub(super) fn new() -> Replies<R> {
        Replies { pages: OrdMap::new(), count: 0 }
    }

    pub(super) fn count(&self) -> usize {
        self.count
    }

    /// Returns the size of all replies in bytes.
    pub(super) fn size(&self) -> u64 {
        let replies = self.pages.values().flat_map(|page| page.iter());
        // A snapshot can announce any size.
        replies.map(|kept| kept.size).fold(0, u64::saturating_add)
    }

    /// Returns the replies in their order. One that does not decode is `None`.
    pub(super) fn iter(&self) -> impl Iterator<Item = Option<&R>> {
        self.pages.values().flat_map(|page| page.iter()).map(|kept| kept.reply.as_ref().ok())
    }

    pub(super) fn first_number(&self) -> Option<u64> {
        Some(self.pages.get_min()?.1.first()?.number)
    }

    pub(super) fn last_number(&self) -> Option<u64> {
        Some(self.pages.get_max()?.1.last()?.number)
    }

    /// Returns the reply to a command that has one. The inner value is `None` if it does not decode.
    pub(super) fn get(&self, number: u64) -> Option<Option<&R>> {
        if number > self.last_number()? {
            return None;
        }
        let page = self.pages.get(&(number / PAGE))?;
        page.iter().find(|kept| kept.number == number).map(|kept| kept.reply.as_ref().ok())
    }

    /// Adds the reply to a command that has none yet.
    pub(super) fn insert(&mut self, number: u64, size: u64, reply: KeptReply<R>) {
        let new = Kept { number, size, reply };
        self.count += 1;
        match self.pages.get_mut(&(number / PAGE)).map(Arc::make_mut) {
            Some(page) => page.insert(page.partition_point(|kept| kept.number < number), new),
            None => _ = self.pages.insert(number / PAGE, Arc::new(vec![new])),
        }
    }

    /// Removes the replies up to this number. Returns their size.
    pub(super) fn remove_until(&mut self, last: u64) -> u64 {
        let mut size = 0;
        while let Some(first) = self.first_number().filter(|first| *first <= last)
            && let Some(page) = self.pages.get_mut(&(first / PAGE)).map(Arc::make_mut)
        {
            let count = page.partition_point(|kept| kept.number <= last);
            size += page.drain(..count).map(|kept| kept.size).sum::<u64>();
            self.count -= count;
            if page.is_empty() {
                self.pages.remove(&(first / PAGE));
            }
        }
        size
    }
}

impl<R: Serialize> Serialize for Replies<R> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.count))?;
        for Kept { number, size, reply } in self.pages.values().flat_map(|page| page.iter()) {
            match reply {
                // The encoding is empty, or there is none.
                Ok(_) if *size == 0 => map.serialize_entry(number, size)?,
                Ok(reply) => map.serialize_entry(number, &(size, reply))?,
                Err(bytes) => map.serialize_entry(number, bytes)?,
            }
        }
        map.end()
    }
}

impl<'de, R: Clone + Deserialize<'de>> Deserialize<'de> for Replies<R> {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Replies<R>, D::Error> {
        let mut replies = Replies::new();
        for (number, (size, reply)) in BTreeMap::deserialize(input)? {
            replies.insert(number, size, Ok(reply));
        }
        Ok(replies)
    }
}

#[test]
fn replies_behave_and_are_encoded_like_a_map() {
    let (mut replies, mut map) = (Replies::new(), BTreeMap::<u64, (u64, u64)>::new());
    let mut random = fastrand::Rng::with_seed(1);
    for step in 0..2000 {
        let (copy, before) = (replies.clone(), postcard::to_allocvec(&map));
        let number = step / 4 + random.u64(..4 * PAGE);
        assert_eq!(replies.get(number).flatten(), map.get(&number).map(|(_, reply)| reply));
        if random.u8(..50) == 0 {
            let removed = map.extract_if(..=number, |_, _| true).map(|(_, (size, _))| size);
            assert_eq!(replies.remove_until(number), removed.sum::<u64>());
        } else if replies.get(number).is_none() {
            replies.insert(number, 1 + step % 7, Ok(step));
            map.insert(number, (1 + step % 7, step));
        }
        assert_eq!(replies.first_number(), map.keys().next().copied());
        assert_eq!(replies.last_number(), map.keys().next_back().copied());
        assert_eq!(replies.size(), map.values().map(|(size, _)| size).sum::<u64>());
        assert_eq!(postcard::to_allocvec(&copy), before);
        assert_eq!(postcard::from_bytes(&before.expect("encodable")), Ok(copy));
    }
}
