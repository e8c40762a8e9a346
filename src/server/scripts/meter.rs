//! The limits of one run of a script, and the errors that it cannot catch.

use rustix::time::{ClockId, clock_gettime};
use std::cell::{Cell, OnceCell};
use std::time::{Duration, Instant};

/// The maximum number of instructions of Lua.
pub(super) const MAX_INSTRUCTIONS: u32 = 100_000;

/// The maximum CPU time. An instruction can copy megabytes, so their number is no sufficient limit.
pub(super) const MAX_TIME: Duration = Duration::from_millis(50);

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

/// The monotonic clock and the CPU time of the thread at a start, unless time is simulated.
#[derive(Clone, Copy)]
pub(super) struct Stopwatch(Option<(Instant, Duration)>);

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

impl Stopwatch {
    pub(super) fn start(counts_time: bool) -> Stopwatch {
        Stopwatch(counts_time.then(|| (Instant::now(), cpu_time())))
    }

    /// Returns whether this thread has worked for [`MAX_TIME`].
    pub(super) fn is_over(self) -> bool {
        // The monotonic clock needs no system call, but also runs while a busy machine runs others.
        self.0.is_some_and(|(begun, cpu)| begun.elapsed() > MAX_TIME && cpu_time() > cpu + MAX_TIME)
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
    let meter = Meter::new(Stopwatch::start(true), 0);
    while meter.count(0).is_ok() {}
    assert_eq!(meter.verdict(), Err(Stop::Time));
}
