//! The limits of one run of a script, and the errors that it cannot catch.

use rustix::time::{ClockId, clock_gettime};
use std::cell::{Cell, OnceCell};
use std::time::{Duration, Instant};

/// The maximum number of instructions of Lua.
pub(super) const MAX_INSTRUCTIONS: u32 = 100_000;

/// The maximum CPU time. An instruction can copy megabytes, so their number is no sufficient limit.
pub(super) const MAX_TIME: Duration = Duration::from_millis(50);

/// The time for which a reading of the CPU time is used again. Each reading is a system call.
const READING_LIFETIME: Duration = Duration::from_millis(1);

/// The memory of the interpreter, and again of what leaves it, in bytes. Only one script runs at a
/// time, so the interpreter is in the fixed part of the server's budget.
pub(super) const MAX_MEMORY: usize = 4 * 1024 * 1024;

/// The output that the fixed part covers too, in bytes. A script that needs more runs again, with
/// memory from the share of requests.
pub(super) const USUAL_OUTPUT: usize = 256 * 1024;

/// The memory of an argument or an item of a reply besides its bytes.
const ITEM: usize = 64;

/// A reason to end a script, even inside `pcall`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Stop {
    Time,
    Memory,
    UncertainTime,
    /// An error that Redis might not raise. A script that caught it would silently go another way.
    Unsupported(String),
}

impl From<Stop> for mlua::Error {
    fn from(_: Stop) -> mlua::Error {
        mlua::Error::runtime("the script must stop")
    }
}

/// An instant, and an upper bound on the CPU time of this thread until then.
#[derive(Clone, Copy)]
struct Reading {
    instant: Instant,
    cpu_time: Duration,
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// The source of the stopwatches of one thread.
///
/// **A stopwatch never ends early, and at most [`READING_LIFETIME`] late.**
pub(super) struct CpuClock {
    /// Whether CPU time counts. In a simulation, it would make runs differ.
    counts_time: bool,
    last: Option<Reading>,
}

impl CpuClock {
    pub(super) fn new(counts_time: bool) -> CpuClock {
        CpuClock { counts_time, last: None }
    }

    pub(super) fn start(&mut self) -> Stopwatch {
        if !self.counts_time {
            return Stopwatch(None);
        }
        Stopwatch(Some(self.read(Instant::now(), cpu_time)))
    }

    fn read(&mut self, now: Instant, cpu_time: impl FnOnce() -> Duration) -> Reading {
        if let Some(last) = self.last {
            let age = now - last.instant;
            if age <= READING_LIFETIME {
                // The thread cannot have worked for longer than the time that has passed.
                return Reading { instant: now, cpu_time: last.cpu_time + age };
            }
        }
        *self.last.insert(Reading { instant: now, cpu_time: cpu_time() })
    }
}

/// The reading at a start, unless time is simulated.
#[derive(Clone, Copy)]
pub(super) struct Stopwatch(Option<Reading>);

impl Stopwatch {
    /// Returns whether this thread has worked for [`MAX_TIME`].
    pub(super) fn is_over(self) -> bool {
        let Some(start) = self.0 else { return false };
        // The monotonic clock needs no system call, but also runs while a busy machine runs others.
        start.instant.elapsed() > MAX_TIME && cpu_time() > start.cpu_time + MAX_TIME
    }
}

pub(super) struct Meter {
    /// The most bytes of its output, and of the reply to one of its commands.
    pub(super) limit: usize,
    /// The bytes that may still leave the interpreter, as commands or as the reply.
    room: Cell<usize>,
    instructions: Cell<u32>,
    stopwatch: Stopwatch,
    /// The first reason to stop.
    stop: OnceCell<Stop>,
}

impl Meter {
    pub(super) fn new(stopwatch: Stopwatch, room: usize) -> Meter {
        Meter {
            limit: room,
            room: room.into(),
            instructions: 0.into(),
            stopwatch,
            stop: OnceCell::new(),
        }
    }

    /// Ends the script. Returns the first reason for that.
    pub(super) fn stop(&self, reason: Stop) -> Stop {
        self.stop.get_or_init(|| reason).clone()
    }

    /// Fails if there ever was a reason to stop.
    pub(super) fn verdict(&self) -> Result<(), Stop> {
        self.stop.get().cloned().map_or(Ok(()), Err)
    }

    /// Counts executed instructions.
    pub(super) fn count(&self, instructions: u32) -> Result<(), Stop> {
        self.instructions.set(self.instructions.get().saturating_add(instructions));
        if self.instructions.get() > MAX_INSTRUCTIONS || self.stopwatch.is_over() {
            self.stop(Stop::Time);
        }
        self.verdict()
    }

    /// Counts an item of this size that leaves the interpreter.
    pub(super) fn take(&self, bytes: usize) -> Result<(), Stop> {
        let room =
            self.room.get().checked_sub(bytes + ITEM).ok_or_else(|| self.stop(Stop::Memory))?;
        self.room.set(room);
        self.verdict()
    }
}

#[test]
fn a_slow_instruction_counts_by_its_time() {
    let meter = Meter::new(CpuClock::new(true).start(), 0);
    while meter.count(0).is_ok() {}
    assert_eq!(meter.verdict(), Err(Stop::Time));
}

#[test]
fn a_reading_bounds_the_cpu_time_closely() {
    let mut clock = CpuClock::new(true);
    let mut random = fastrand::Rng::with_seed(1);
    let mut now = Instant::now();
    let mut worked = Duration::ZERO;
    for _ in 0..1000 {
        let passed = random.u64(..500);
        now += Duration::from_micros(passed);
        worked += Duration::from_micros(random.u64(..=passed));

        let bound = clock.read(now, || worked).cpu_time;
        assert!((worked..=worked + READING_LIFETIME).contains(&bound), "{bound:?}, {worked:?}");
    }
}
