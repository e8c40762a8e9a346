//! Buffers the input of clients that send a whole pipeline before they read.
//!
//! A connection executes nothing while too many of its replies are unread. If it also stopped
//! reading, such a client would block until its timeout, and then send the pipeline again. So the
//! connection keeps reading into a [`Backlog`]. Unlike replies, commands take no more memory than
//! the client has sent. All backlogs of a server share one [`InputBudget`].

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The unit in which backlogs take memory, in bytes.
const CHUNK: usize = 64 * 1024;
/// The default size of the budget, in bytes.
const DEFAULT_LIMIT: usize = 256 * 1024 * 1024;

/// The memory of all backlogs of a server, in bytes.
pub(crate) struct InputBudget {
    limit: AtomicUsize,
    used: AtomicUsize,
}

impl Default for InputBudget {
    fn default() -> InputBudget {
        InputBudget { limit: AtomicUsize::new(DEFAULT_LIMIT), used: AtomicUsize::new(0) }
    }
}

impl InputBudget {
    pub(crate) fn limit(&self) -> usize {
        self.limit.load(Ordering::Relaxed)
    }

    pub(crate) fn set_limit(&self, bytes: usize) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }

    /// Returns whether a backlog may take one more read. Threads ask concurrently, so each can
    /// exceed the limit by one chunk.
    pub(crate) fn has_room(&self) -> bool {
        self.used() < self.limit()
    }
}

/// The bytes that a connection has read, but not given to its parser.
pub(crate) struct Backlog {
    chunks: VecDeque<Vec<u8>>,
    budget: Arc<InputBudget>,
}

impl Backlog {
    pub(crate) fn new(budget: Arc<InputBudget>) -> Backlog {
        Backlog { chunks: VecDeque::new(), budget }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    pub(crate) fn push(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let Some(last) = self.chunks.back_mut().filter(|last| last.len() < CHUNK) else {
                self.budget.used.fetch_add(CHUNK, Ordering::Relaxed);
                self.chunks.push_back(Vec::with_capacity(CHUNK));
                continue;
            };
            let (fitting, rest) = bytes.split_at(bytes.len().min(CHUNK - last.len()));
            last.extend_from_slice(fitting);
            bytes = rest;
        }
    }

    /// Removes the oldest bytes.
    pub(crate) fn pop(&mut self) -> Option<Vec<u8>> {
        let chunk = self.chunks.pop_front()?;
        self.budget.used.fetch_sub(CHUNK, Ordering::Relaxed);
        if self.chunks.is_empty() {
            self.chunks.shrink_to_fit();
        }
        Some(chunk)
    }
}

impl Drop for Backlog {
    fn drop(&mut self) {
        self.budget.used.fetch_sub(self.chunks.len() * CHUNK, Ordering::Relaxed);
    }
}

#[test]
fn backlogs_keep_the_order_and_share_the_budget() {
    let budget = Arc::new(InputBudget::default());
    budget.set_limit(3 * CHUNK);
    let (mut one, mut other) = (Backlog::new(budget.clone()), Backlog::new(budget.clone()));
    let bytes: Vec<u8> = (0..=250).cycle().take(CHUNK + 1).collect();
    bytes.chunks(1000).for_each(|piece| one.push(piece));
    assert!(budget.has_room());
    other.push(b"x");
    assert!(!budget.has_room());
    assert_eq!(std::iter::from_fn(|| one.pop()).collect::<Vec<_>>().concat(), bytes);
    drop(other);
    assert_eq!(budget.used(), 0);
}
