//! A batching queue with many producers and one consumer.
//!
//! Any thread can push into a [`Mailbox`]. One thread, the owner, takes the whole content at once.
//! Each exchange costs one lock and at most one wake-up. Under load this forms batches: the next
//! batch accumulates while the owner works on the current one.
//!
//! The content has a type of the owner's choice. A push changes it in place and decides whether
//! there is room, so each part of the content can have its own bound. A push never waits for room.
//!
//! The owner can sleep in two places:
//! - in the mailbox, by [`take`](Mailbox::take) or [`wait`](Mailbox::wait);
//! - in a system call such as `poll`, if the mailbox was created [with a
//!   waker](Mailbox::with_waker).
//!
//! **Running the owner's work on the calling thread.** A wake-up often takes longer than the work
//! that follows it. [`push_or_run`](Mailbox::push_or_run) therefore lets the caller do this work if
//! the owner sleeps in [`wait`](Mailbox::wait). At most one thread works at a time.
//!
//! Loom test: `primitives::a_timed_wait_ends_with_a_push_and_with_the_end`, and the
//! modules `mailbox` and `waker`.

use crate::sync::{Condvar, Guard, Mutex};
use std::fmt;
use std::mem;
use std::time::Duration;

/// The content of a mailbox.
pub trait Content: Default {
    /// Returns whether there is nothing for the owner to do.
    fn is_empty(&self) -> bool;
}

impl<T> Content for Vec<T> {
    fn is_empty(&self) -> bool {
        Vec::is_empty(self)
    }
}

/// A mailbox without messages. Its owner pauses in [`Mailbox::wait_for`] until it is closed.
pub type StopSignal = Mailbox<()>;

impl Content for () {
    fn is_empty(&self) -> bool {
        true
    }
}

/// A queue from many threads to one owner. See the [module](self).
pub struct Mailbox<C> {
    inner: Mutex<Inner<C>>,
    pushed: Condvar,
    waker: Option<Box<dyn Fn() + Send + Sync>>,
}

struct Inner<C> {
    content: C,
    is_closed: bool,
    /// Changes only under the lock, so no wake-up is lost and none is superfluous.
    owner: Owner,
    /// Whether the owner sleeps in the mailbox. Notifying costs a system call even if nobody waits.
    is_waiting: bool,
}

type Locked<'a, C> = Guard<'a, Inner<C>>;

/// The state of the owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Owner {
    /// The owner works, or has been woken.
    Awake,
    /// The owner sleeps, and no thread has woken it yet.
    Asleep,
    /// The owner sleeps, and another thread does its work.
    Replaced,
}

/// The error for pushing into a closed mailbox, or taking from a closed and empty one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Closed;

impl fmt::Display for Closed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the mailbox is closed")
    }
}

impl std::error::Error for Closed {}

impl<C: Content> Default for Mailbox<C> {
    fn default() -> Mailbox<C> {
        Mailbox::new()
    }
}

impl<C: Content> Mailbox<C> {
    /// Creates an empty mailbox whose owner sleeps in [`take`](Mailbox::take) or
    /// [`wait`](Mailbox::wait).
    pub fn new() -> Mailbox<C> {
        let content = C::default();
        let owner = Owner::Awake;
        let inner = Inner { content, is_closed: false, owner, is_waiting: false };
        Mailbox { inner: Mutex::new(inner), pushed: Condvar::new(), waker: None }
    }

    /// Creates an empty mailbox whose owner sleeps elsewhere. Each call of `wake` wakes it there.
    ///
    /// The owner sleeps only after [`may_sleep`](Mailbox::may_sleep) has returned true, and calls
    /// [`take_now`](Mailbox::take_now) when it is awake again. If other events wake the owner too,
    /// a late call of `wake` must end its next sleep at once, as `eventfd` and `mio::Waker` do.
    pub fn with_waker(wake: impl Fn() + Send + Sync + 'static) -> Mailbox<C> {
        Mailbox { waker: Some(Box::new(wake)), ..Mailbox::new() }
    }

    /// Changes the content by `fill`, and wakes the owner if it sleeps and has something to do.
    /// Returns the result of `fill`.
    ///
    /// # Errors
    /// If the mailbox is closed. `fill` is not called then.
    pub fn push<R>(&self, fill: impl FnOnce(&mut C) -> R) -> Result<R, Closed> {
        let (result, asleep) = self.push_for(Owner::Awake, fill)?;
        if let Some(inner) = asleep {
            self.wake(inner);
        }
        Ok(result)
    }

    /// Changes the content by `fill`, like [`push`](Mailbox::push), but does not wake the owner.
    /// Returns whether the caller must do the owner's work instead: once, followed by
    /// [`finish_run`](Mailbox::finish_run).
    ///
    /// # Errors
    /// If the mailbox is closed. `fill` is not called then.
    ///
    /// # Panics
    /// If the mailbox has a waker. Its owner can wake up at any time and would work as well.
    pub fn push_or_run<R>(&self, fill: impl FnOnce(&mut C) -> R) -> Result<(R, bool), Closed> {
        assert!(self.waker.is_none(), "the owner of a mailbox with a waker cannot be replaced");
        let (result, asleep) = self.push_for(Owner::Replaced, fill)?;
        Ok((result, asleep.is_some()))
    }

    /// Changes the content. If the owner sleeps and has something to do, it enters the state
    /// `next`, and the mailbox is returned locked.
    fn push_for<R>(
        &self,
        next: Owner,
        fill: impl FnOnce(&mut C) -> R,
    ) -> Result<(R, Option<Locked<'_, C>>), Closed> {
        let mut inner = self.inner.lock();
        if inner.is_closed {
            return Err(Closed);
        }
        let result = fill(&mut inner.content);
        if inner.owner != Owner::Asleep || inner.content.is_empty() {
            return Ok((result, None));
        }
        inner.owner = next;
        Ok((result, Some(inner)))
    }

    /// Unlocks the mailbox, and wakes the owner.
    fn wake(&self, inner: Locked<'_, C>) {
        let is_waiting = inner.is_waiting;
        drop(inner);
        match &self.waker {
            Some(wake) => wake(),
            None if is_waiting => self.pushed.notify_one(),
            None => {}
        }
    }

    /// Ends the work of a thread that replaced the owner. Wakes the owner if more content has
    /// arrived, the mailbox was closed, or `must_wake` is set.
    pub fn finish_run(&self, must_wake: bool) {
        let mut inner = self.inner.lock();
        let must_wake = must_wake || inner.is_closed || !inner.content.is_empty();
        inner.owner = if must_wake { Owner::Awake } else { Owner::Asleep };
        if must_wake {
            self.wake(inner);
        }
    }

    /// Waits until there is content and no other thread replaces the owner. Only the owner calls
    /// this.
    ///
    /// # Errors
    /// If the mailbox is closed and empty.
    pub fn wait(&self) -> Result<(), Closed> {
        self.wait_locked().map(|_| ())
    }

    /// Waits like [`wait`](Mailbox::wait), but at most for `limit`. No thread may replace an owner
    /// that waits here, because the owner wakes up by itself.
    ///
    /// # Errors
    /// If the mailbox is closed and empty.
    pub fn wait_for(&self, limit: Duration) -> Result<(), Closed> {
        let mut inner = self.inner.lock();
        if inner.content.is_empty() && !inner.is_closed {
            inner.owner = Owner::Asleep;
            inner.is_waiting = true;
            inner =
                self.pushed.wait_timeout_while(inner, limit, |inner| inner.owner == Owner::Asleep);
            inner.is_waiting = false;
            inner.owner = Owner::Awake;
        }
        if inner.content.is_empty() && inner.is_closed { Err(Closed) } else { Ok(()) }
    }

    fn wait_locked(&self) -> Result<Locked<'_, C>, Closed> {
        let mut inner = self.inner.lock();
        if inner.content.is_empty() && !inner.is_closed {
            inner.owner = Owner::Asleep;
        }
        while inner.owner != Owner::Awake {
            inner.is_waiting = true;
            inner = self.pushed.wait(inner);
            inner.is_waiting = false;
        }
        if inner.content.is_empty() && inner.is_closed { Err(Closed) } else { Ok(inner) }
    }

    /// Waits until there is content, and swaps it with `content`, whose memory is reused. Only the
    /// owner calls this.
    ///
    /// # Errors
    /// If the mailbox is closed and empty.
    ///
    /// # Panics
    /// If `content` is not empty.
    pub fn take(&self, content: &mut C) -> Result<(), Closed> {
        assert!(content.is_empty(), "the previous content has not been processed");
        mem::swap(&mut self.wait_locked()?.content, content);
        Ok(())
    }

    /// Swaps the current content, which may be empty, with `content`. Only the owner or the thread
    /// that replaces it calls this.
    ///
    /// # Panics
    /// If `content` is not empty.
    pub fn take_now(&self, content: &mut C) {
        assert!(content.is_empty(), "the previous content has not been processed");
        let mut inner = self.inner.lock();
        if inner.owner == Owner::Asleep {
            // Something else has woken the owner.
            inner.owner = Owner::Awake;
        }
        mem::swap(&mut inner.content, content);
    }

    /// Returns whether the owner may sleep outside the mailbox. If so, the next push wakes it. Only
    /// the owner calls this.
    pub fn may_sleep(&self) -> bool {
        let mut inner = self.inner.lock();
        let may_sleep = inner.content.is_empty() && !inner.is_closed;
        if may_sleep {
            inner.owner = Owner::Asleep;
        }
        may_sleep
    }

    /// Calls `look` with the current content.
    pub fn peek<R>(&self, look: impl FnOnce(&C) -> R) -> R {
        look(&self.inner.lock().content)
    }

    /// Closes the mailbox for pushes, and wakes the owner. The owner can still take the content.
    pub fn close(&self) {
        self.close_locked(self.inner.lock());
    }

    /// Closes the mailbox, and returns its last content. Each push is either in there or refused.
    pub fn close_and_take(&self) -> C {
        let mut inner = self.inner.lock();
        let content = mem::take(&mut inner.content);
        self.close_locked(inner);
        content
    }

    fn close_locked(&self, mut inner: Locked<'_, C>) {
        inner.is_closed = true;
        // A thread that replaces the owner wakes it in `finish_run`.
        if inner.owner == Owner::Asleep {
            inner.owner = Owner::Awake;
            self.wake(inner);
        }
    }
}

impl<C> fmt::Debug for Mailbox<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mailbox").finish_non_exhaustive()
    }
}
