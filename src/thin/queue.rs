//! A bounded queue, which is the only means of synchronisation in this crate.
//!
//! It replaces `std::sync::mpsc`, because loom has no bounded channel, and none that closes.

#[cfg(quorate_loom)]
use loom::sync::{Condvar, Mutex};
use std::collections::VecDeque;
use std::sync::Arc;
#[cfg(not(quorate_loom))]
use std::sync::{Condvar, Mutex};

/// A panic ends the process, so no thread sees a poisoned lock.
const NOT_POISONED: &str = "no thread has panicked";

/// A queue between threads. Its clones refer to the same queue.
pub struct Queue<T>(Arc<Shared<T>>);

struct Shared<T> {
    capacity: usize,
    content: Mutex<Content<T>>,
    has_item: Condvar,
    has_room: Condvar,
}

struct Content<T> {
    items: VecDeque<T>,
    is_closed: bool,
}

/// The queue accepts no more items.
#[derive(Debug)]
pub struct Closed;

impl<T> Queue<T> {
    /// Returns an empty queue with room for `capacity` items.
    pub fn new(capacity: usize) -> Queue<T> {
        Queue(Arc::new(Shared {
            capacity,
            content: Mutex::new(Content { items: VecDeque::new(), is_closed: false }),
            has_item: Condvar::new(),
            has_room: Condvar::new(),
        }))
    }

    /// Appends an item. Waits while the queue is full.
    pub fn push(&self, item: T) -> Result<(), Closed> {
        let mut content = self.0.content.lock().expect(NOT_POISONED);
        while content.items.len() == self.0.capacity && !content.is_closed {
            content = self.0.has_room.wait(content).expect(NOT_POISONED);
        }
        if content.is_closed {
            return Err(Closed);
        }
        debug_assert!(content.items.len() < self.0.capacity, "the queue has room");
        content.items.push_back(item);
        self.0.has_item.notify_one();
        Ok(())
    }

    /// Appends an item, unless the queue is full or closed. Returns whether it has. Never waits.
    pub fn push_or_drop(&self, item: T) -> bool {
        let mut content = self.0.content.lock().expect(NOT_POISONED);
        if content.items.len() == self.0.capacity || content.is_closed {
            return false;
        }
        content.items.push_back(item);
        self.0.has_item.notify_one();
        true
    }

    /// Waits for the oldest item, and removes it. Returns `None` if the queue is closed and empty.
    pub fn pop(&self) -> Option<T> {
        let mut content = self.0.content.lock().expect(NOT_POISONED);
        while content.items.is_empty() && !content.is_closed {
            content = self.0.has_item.wait(content).expect(NOT_POISONED);
        }
        self.0.has_room.notify_one();
        content.items.pop_front()
    }

    /// Refuses further items, and wakes all waiting threads. Accepted items can still be removed.
    pub fn close(&self) {
        let mut content = self.0.content.lock().expect(NOT_POISONED);
        content.is_closed = true;
        self.0.has_item.notify_all();
        self.0.has_room.notify_all();
    }
}

impl<T> Clone for Queue<T> {
    fn clone(&self) -> Queue<T> {
        Queue(Arc::clone(&self.0))
    }
}
