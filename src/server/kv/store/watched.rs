//! The keys of an ended watch, which a server compares with the store while a client waits.

use crate::log::extension::{Guard, Marked};
use crate::{Query, Transaction};

/// The estimated memory of a watched key without its bytes.
pub(crate) const OVERHEAD: usize = 64;

/// The keys of a watch that has ended, with their state at its beginning.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Watched {
    pub(crate) keys: Marked,
}

impl Watched {
    /// Returns the number of keys. It is at least one for a wait.
    #[expect(clippy::len_without_is_empty, reason = "no caller gets an empty one")]
    pub fn len(&self) -> usize {
        self.keys.len()
    }

    /// Returns the estimated memory in bytes.
    pub fn memory(&self) -> usize {
        let bytes = |(guard, _): &(Guard, u64)| {
            if let Guard::Key { key, .. } = guard { key.len() } else { 0 }
        };
        self.keys.iter().map(bytes).sum::<usize>() + self.len() * OVERHEAD
    }

    /// Returns an empty transaction, which commits unless a key has changed.
    pub fn query(&self) -> Query {
        Transaction { watched: Vec::new(), steps: Vec::new() }.into_read(self.keys.clone()).into()
    }
}
