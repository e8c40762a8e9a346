//! Lists that stay in `postcard` until an item is needed.
//!
//! A decoded step of a transaction is up to 40 times as large as its encoding. So the steps and
//! their replies are never decoded all at once. Both lists are the last field of their message,
//! where the encoding of a list is its length and then its items.

use crate::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::marker::PhantomData;

/// A list that is being encoded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ListWriter<T> {
    bytes: Vec<u8>,
    count: usize,
    item: PhantomData<T>,
}

impl<T> Default for ListWriter<T> {
    fn default() -> ListWriter<T> {
        ListWriter { bytes: Vec::new(), count: 0, item: PhantomData }
    }
}

impl<T: Serialize> ListWriter<T> {
    pub(crate) fn push(&mut self, item: &T) {
        // Encoding into a vector cannot fail.
        self.bytes = postcard::to_extend(item, std::mem::take(&mut self.bytes)).unwrap_or_default();
        self.count += 1;
    }

    /// Returns the size of the items in bytes.
    pub(crate) fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Encodes a message with this list in place of its last field, which must be an empty list.
    pub(crate) fn into_end_of(self, message: &impl Serialize) -> Bytes {
        let mut head = postcard::to_allocvec(message).unwrap_or_default();
        let length = head.pop();
        debug_assert_eq!(length, Some(0), "the message ends with an empty list");
        let mut whole = postcard::to_extend(&self.count, head).unwrap_or_default();
        whole.extend_from_slice(&self.bytes);
        whole.into()
    }
}

/// The remaining items of an encoded list. It ends early at an item that does not decode.
#[derive(Clone, Debug)]
pub(crate) struct ListReader<T> {
    message: Bytes,
    /// The position of the next item.
    offset: usize,
    remaining: usize,
    item: PhantomData<T>,
}

impl<T> Default for ListReader<T> {
    fn default() -> ListReader<T> {
        ListReader { message: Bytes::default(), offset: 0, remaining: 0, item: PhantomData }
    }
}

impl<T: DeserializeOwned> ListReader<T> {
    /// Decodes the fields of a message before its list. `H` includes the number of the variant.
    pub(crate) fn after<H: DeserializeOwned>(message: &Bytes) -> Option<(H, ListReader<T>)> {
        let ((head, remaining), items) = postcard::take_from_bytes(message).ok()?;
        let (message, offset) = (message.clone(), message.len() - items.len());
        Some((head, ListReader { message, offset, remaining, item: PhantomData }))
    }

    /// Returns the number of remaining items.
    pub(crate) fn len(&self) -> usize {
        self.remaining
    }

    /// Returns whether all remaining items decode.
    pub(crate) fn is_valid(&self) -> bool {
        let rest = ListReader::<T> { message: self.message.clone(), ..*self };
        rest.count() == self.remaining
    }
}

impl<T: DeserializeOwned> Iterator for ListReader<T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        let remaining = self.remaining.checked_sub(1)?;
        let (item, rest) = postcard::take_from_bytes(&self.message[self.offset..]).ok()?;
        (self.offset, self.remaining) = (self.message.len() - rest.len(), remaining);
        Some(item)
    }
}

#[test]
fn a_list_is_encoded_like_a_vector() {
    for count in [0, 1, 127, 128, 1000] {
        let (items, mut list) = (Vec::from_iter(0..count), ListWriter::<u64>::default());
        items.iter().for_each(|item| list.push(item));
        let message = list.into_end_of(&("head", Vec::<u64>::new()));
        assert_eq!(Ok(message.to_vec()), postcard::to_allocvec(&("head", &items)));
        let (head, read) = ListReader::<u64>::after::<String>(&message).expect("a list");
        assert!(read.len() == items.len() && head == "head" && read.eq(items));
        let cut = ListReader::<u64>::after::<String>(&message[..message.len() - 1].into());
        assert!(cut.is_none_or(|(_, read)| read.len() > read.count()));
    }
}
