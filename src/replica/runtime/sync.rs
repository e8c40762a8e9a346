//! Threads and locks, from the standard library or, in concurrency tests, from loom.
//!
//! With `--cfg quorate_loom`, tests run on loom's threads, which explore the interleavings of lock
//! operations \[NorrisDemsky13\]. Loom checks only its own types, so all libraries of a server
//! take their threads and locks from this module.
//!
//! **The rule: threads wake each other through four primitives, which loom tests.** They are the
//! [`Mailbox`](crate::mailbox::Mailbox), the [`ReplySlot`](crate::ReplySlot), the watch of the
//! status, and the [`Share`](crate::Share). All other shared state is plain data under a lock, or a
//! [`Gauge`]. A few threads also join another one, or poll. Tests with real threads cover those.
//!
//! Under loom, no wait times out. Correctness must not depend on a timeout anyway.

pub mod mailbox;
pub(crate) mod reply_slot;

#[cfg(quorate_loom)]
use loom::{sync as primitives, thread as explored};
use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::PoisonError;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
#[cfg(not(quorate_loom))]
use std::{sync as primitives, thread as explored};

pub use std::sync::{LazyLock, OnceLock};

/// The threads that work with real sockets, files or time, which loom cannot run. This leaves out
/// `park`, which would be another way to wait.
pub mod thread {
    pub use std::thread::{Builder, JoinHandle, available_parallelism, sleep};
}

/// What a background thread adds to the nice value that it has inherited. On a busy CPU, it then
/// gets about a tenth of the time of the other threads.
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

    /// Takes the lock if it is free.
    pub fn try_lock(&self) -> Option<Guard<'_, T>> {
        self.0.try_lock().ok()
    }
}

impl<T: Default> Default for Mutex<T> {
    fn default() -> Mutex<T> {
        Mutex::new(T::default())
    }
}

/// Shared access to the value of an [`RwLock`].
pub type ReadGuard<'a, T> = primitives::RwLockReadGuard<'a, T>;

/// A lock for many readers or one writer. Like a [`Mutex`], it stays usable after a panic.
#[derive(Debug)]
pub struct RwLock<T>(primitives::RwLock<T>);

impl<T> RwLock<T> {
    /// Creates an unlocked lock.
    pub fn new(value: T) -> RwLock<T> {
        RwLock(primitives::RwLock::new(value))
    }

    /// Waits until no thread writes.
    pub fn read(&self) -> ReadGuard<'_, T> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Does the same, but returns `None` once a writer has panicked. This is for values that a
    /// panic can leave half changed.
    #[doc(hidden)]
    pub fn read_unless_poisoned(&self) -> Option<ReadGuard<'_, T>> {
        self.0.read().ok()
    }

    /// Reads unless a thread writes, or a writer has panicked.
    pub fn try_read(&self) -> Option<ReadGuard<'_, T>> {
        self.0.try_read().ok()
    }

    /// Waits until no other thread reads or writes.
    pub fn write(&self) -> primitives::RwLockWriteGuard<'_, T> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T: Default> Default for RwLock<T> {
    fn default() -> RwLock<T> {
        RwLock::new(T::default())
    }
}

/// A counter or a setting, whose readers tolerate an outdated value.
///
/// Its change wakes no thread, and orders nothing else, so loom need not explore it. No
/// change returns the old value, so threads cannot build a protocol on it.
#[derive(Default, Debug)]
pub struct Gauge(AtomicU64);

impl Gauge {
    /// Creates a gauge.
    pub const fn new(value: u64) -> Gauge {
        Gauge(AtomicU64::new(value))
    }

    /// Returns a recent value.
    #[inline]
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Replaces the value.
    #[inline]
    pub fn set(&self, value: u64) {
        self.0.store(value, Ordering::Relaxed);
    }

    /// Increases the value.
    #[inline]
    pub fn add(&self, amount: u64) {
        self.0.fetch_add(amount, Ordering::Relaxed);
    }

    /// Decreases the value.
    #[inline]
    pub fn subtract(&self, amount: u64) {
        self.0.fetch_sub(amount, Ordering::Relaxed);
    }
}

/// A [`Gauge`] for a value with several fields.
#[derive(Debug)]
pub(crate) struct Setting<T>(std::sync::RwLock<T>);

impl<T: Copy> Setting<T> {
    pub(crate) fn new(value: T) -> Setting<T> {
        Setting(std::sync::RwLock::new(value))
    }

    pub(crate) fn get(&self) -> T {
        *self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, value: T) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = value;
    }
}

/// A [`Gauge`] that is true or false. It begins as false.
#[derive(Default, Debug)]
pub struct Flag(AtomicBool);

impl Flag {
    /// Returns a recent value.
    #[inline]
    pub fn get(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Replaces the value.
    #[inline]
    pub fn set(&self, value: bool) {
        self.0.store(value, Ordering::Relaxed);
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
pub struct Thread(explored::JoinHandle<()>);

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
    explored::Builder::new().name(name).spawn(body).map(Thread)
}

thread_local! {
    /// Whether this thread works in the background. Its nice value does not tell that, because the
    /// whole process may have the greatest one.
    static HAS_LOW_PRIORITY: AtomicBool = const { AtomicBool::new(false) };
}

/// Lowers the priority of the current thread, so that its work barely delays requests.
#[doc(hidden)]
pub fn lower_priority() {
    // All threads of loom share one thread of the system.
    if cfg!(quorate_loom) {
        return;
    }
    HAS_LOW_PRIORITY.with(|is_low| is_low.store(true, Ordering::Relaxed));

    // On Linux, the nice value is per thread. On other systems, it is per process.
    #[cfg(target_os = "linux")]
    {
        // If this fails, requests wait a little longer.
        let _ = rustix::process::nice(NICENESS);
        std::thread::yield_now();
    }
}

/// Returns whether the current thread has called [`lower_priority`].
#[doc(hidden)]
pub fn has_low_priority() -> bool {
    HAS_LOW_PRIORITY.with(|is_low| is_low.load(Ordering::Relaxed))
}

/// Runs code that only logs, and ignores its panic. The usual subscriber of `tracing` panics while
/// its output fails, which must end no thread of a server.
#[doc(hidden)]
pub fn log_safely(log: impl FnOnce()) {
    let _ = catch_unwind(AssertUnwindSafe(log));
}

/// Returns the message of a panic.
pub fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message")
}
