//! Buffers the input of clients that send a whole pipeline before they read.
//!
//! **The promise: bytes leave a backlog in order, and count against the budget until then.**
//!
//! A connection executes nothing while too many of its replies are unread. If it also stopped
//! reading, such a client would block until its timeout, and then send the pipeline again. So the
//! connection keeps reading into a [`Backlog`]. Unlike replies, commands take no more memory than
//! the client has sent. All backlogs of a server share one [`ClientBudget`].

use crate::clients::budget::ClientBudget;
use std::collections::VecDeque;
use std::sync::Arc;

/// The unit in which backlogs take memory, in bytes.
const CHUNK: usize = 64 * 1024;

/// The bytes that a connection has read, but not given to its parser.
pub(crate) struct Backlog {
    chunks: VecDeque<Vec<u8>>,
    /// The number of bytes that were taken from the first chunk.
    taken: usize,
    budget: Arc<ClientBudget>,
}

impl Backlog {
    pub(crate) fn new(budget: Arc<ClientBudget>) -> Backlog {
        Backlog { chunks: VecDeque::new(), taken: 0, budget }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    pub(crate) fn push(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let Some(last) = self.chunks.back_mut().filter(|last| last.len() < CHUNK) else {
                self.budget.input.add(CHUNK as u64);
                self.chunks.push_back(Vec::with_capacity(CHUNK));
                continue;
            };
            let (fitting, rest) = bytes.split_at(bytes.len().min(CHUNK - last.len()));
            last.extend_from_slice(fitting);
            bytes = rest;
        }
    }

    /// Removes at most this many of the oldest bytes. Returns `false` if there are none.
    pub(crate) fn pop(&mut self, most: usize, take: impl FnOnce(&[u8])) -> bool {
        let Some(first) = self.chunks.front() else { return false };
        let end = first.len().min(self.taken + most);
        take(&first[self.taken..end]);
        self.taken = end;
        if end == first.len() {
            self.chunks.pop_front();
            self.taken = 0;
            self.budget.input.subtract(CHUNK as u64);
        }
        if self.chunks.is_empty() {
            self.chunks.shrink_to_fit();
        }
        true
    }
}

impl Drop for Backlog {
    fn drop(&mut self) {
        self.budget.input.subtract((self.chunks.len() * CHUNK) as u64);
    }
}

#[test]
fn backlogs_keep_the_order_and_share_the_budget() {
    let budget = Arc::new(ClientBudget::new(Arc::default()));
    let (mut one, mut other) = (Backlog::new(budget.clone()), Backlog::new(budget.clone()));
    let bytes: Vec<u8> = (0..=250).cycle().take(CHUNK + 1).collect();
    bytes.chunks(1000).for_each(|piece| one.push(piece));
    assert_eq!(budget.used(), 2 * CHUNK);
    other.push(b"x");
    assert_eq!(budget.used(), 3 * CHUNK);
    let mut taken = Vec::new();
    while one.pop(999, |piece| taken.extend_from_slice(piece)) {}
    assert_eq!(taken, bytes);
    drop(other);
    assert_eq!(budget.used(), 0);
}
