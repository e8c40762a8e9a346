//! Hands one value from one thread to another.
//!
//! Loom test: `primitives::a_reply_reaches_the_thread_that_waits_for_it`.

use crate::sync::{Condvar, Mutex};
use std::time::Duration;

/// The place for one reply.
#[derive(Debug)]
pub struct ReplySlot<T> {
    value: Mutex<Option<T>>,
    filled: Condvar,
}

impl<T> Default for ReplySlot<T> {
    fn default() -> ReplySlot<T> {
        ReplySlot { value: Mutex::new(None), filled: Condvar::new() }
    }
}

impl<T> ReplySlot<T> {
    /// Stores the reply, and wakes the thread that waits for it.
    pub fn put(&self, value: T) {
        *self.value.lock() = Some(value);
        self.filled.notify_one();
    }

    /// Takes the reply if it has arrived.
    pub fn take(&self) -> Option<T> {
        self.value.lock().take()
    }

    /// Waits for the reply, at most for `limit`, and takes it.
    pub fn wait(&self, limit: Duration) -> Option<T> {
        self.filled.wait_timeout_while(self.value.lock(), limit, |value| value.is_none()).take()
    }
}
