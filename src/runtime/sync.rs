//! Threads and locks, from the standard library or, in concurrency tests, from loom.
//!
//! With `--cfg quorate_loom`, tests run on loom's threads, which explore the interleavings of lock
//! operations \[NorrisDemsky13\]. Loom checks only its own types, so the runtime takes all threads
//! and locks from this module.
//!
//! Under loom, no wait times out. Correctness must not depend on a timeout anyway.

#[cfg(quorate_loom)]
use loom::{sync as primitives, thread};
use std::any::Any;
use std::io;
use std::sync::PoisonError;
use std::time::Duration;
#[cfg(not(quorate_loom))]
use std::{sync as primitives, thread};

/// The counters and the settings of the memory budget. No thread waits for their change, and nothing
/// else is ordered by them, so loom need not explore them.
pub(crate) mod counters {
    pub(crate) use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
    pub(crate) use std::sync::{PoisonError, RwLock};
}

/// The nice value of a background thread, from 0 to 19. On a busy CPU, such a thread gets about a
/// tenth of the time of a normal one.
#[cfg(target_os = "linux")]
const NICENESS: i32 = 10;

/// Access to the value of a locked [`Mutex`].
pub type Guard<'a, T> = primitives::MutexGuard<'a, T>;

/// A lock around a value.
///
/// The lock stays usable if a thread panics while it holds it. Code under these locks leaves no
/// value half changed.
#[derive(Debug)]
pub struct Mutex<T>(primitives::Mutex<T>);

impl<T> Mutex<T> {
    /// Creates an unlocked mutex.
    pub fn new(value: T) -> Mutex<T> {
        Mutex(primitives::Mutex::new(value))
    }

    /// Waits for the lock and takes it.
    pub fn lock(&self) -> Guard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A condition variable: threads wait here for a change under a [`Mutex`].
#[derive(Debug)]
pub struct Condvar(primitives::Condvar);

impl Condvar {
    /// Creates a condition variable.
    pub fn new() -> Condvar {
        Condvar(primitives::Condvar::new())
    }

    /// Unlocks, waits for a notification, and locks again. May also return without a notification.
    pub fn wait<'a, T>(&self, guard: Guard<'a, T>) -> Guard<'a, T> {
        self.0.wait(guard).unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits like [`Condvar::wait`], but at most for `limit`, except under loom.
    pub fn wait_timeout<'a, T>(&self, guard: Guard<'a, T>, limit: Duration) -> Guard<'a, T> {
        if cfg!(quorate_loom) {
            return self.wait(guard);
        }
        self.0.wait_timeout(guard, limit).unwrap_or_else(PoisonError::into_inner).0
    }

    /// Waits as long as `condition` holds, but at most for `limit`, except under loom.
    #[cfg(not(quorate_loom))]
    pub fn wait_timeout_while<'a, T>(
        &self,
        guard: Guard<'a, T>,
        limit: Duration,
        condition: impl FnMut(&mut T) -> bool,
    ) -> Guard<'a, T> {
        let waited = self.0.wait_timeout_while(guard, limit, condition);
        waited.unwrap_or_else(PoisonError::into_inner).0
    }

    /// Waits as long as `condition` holds.
    #[cfg(quorate_loom)]
    pub fn wait_timeout_while<'a, T>(
        &self,
        mut guard: Guard<'a, T>,
        _limit: Duration,
        mut condition: impl FnMut(&mut T) -> bool,
    ) -> Guard<'a, T> {
        while condition(&mut guard) {
            guard = self.wait(guard);
        }
        guard
    }

    /// Wakes one waiting thread.
    pub fn notify_one(&self) {
        self.0.notify_one();
    }

    /// Wakes all waiting threads.
    pub fn notify_all(&self) {
        self.0.notify_all();
    }
}

impl Default for Condvar {
    fn default() -> Condvar {
        Condvar::new()
    }
}

/// A running thread.
#[derive(Debug)]
pub struct Thread(thread::JoinHandle<()>);

impl Thread {
    /// Waits for the end of the thread. Returns whether it ended without a panic.
    pub fn join(self) -> bool {
        self.0.join().is_ok()
    }

    /// Returns whether the thread is known to have ended. Loom does not tell.
    pub(crate) fn has_ended(&self) -> bool {
        #[cfg(quorate_loom)]
        return false;
        #[cfg(not(quorate_loom))]
        self.0.is_finished()
    }
}

/// Starts a thread. Debuggers and profilers show its name, which Linux truncates to 15 bytes.
///
/// # Errors
/// If the system cannot start another thread.
pub fn spawn(name: String, body: impl FnOnce() + Send + 'static) -> io::Result<Thread> {
    thread::Builder::new().name(name).spawn(body).map(Thread)
}

/// Lowers the priority of the current thread, so that its work barely delays requests.
pub(crate) fn lower_priority() {
    // On Linux, the nice value is per thread. On other systems, it is per process.
    #[cfg(target_os = "linux")]
    {
        // If this fails, requests wait a little longer.
        let _ = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICENESS);
        std::thread::yield_now();
    }
}

/// Returns the message of a panic.
pub fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message")
}
