//! The limits of one run of a script: instructions, CPU time and memory.

use rustix::time::{ClockId, clock_gettime};
use std::cell::Cell;
use std::time::{Duration, Instant};

/// The maximum number of instructions of Lua.
pub(super) const MAX_INSTRUCTIONS: u32 = 100_000;

/// The maximum CPU time. An instruction can copy megabytes, so their number is no sufficient limit.
pub(super) const MAX_TIME: Duration = Duration::from_millis(50);

/// The memory of an argument or an item of a reply besides its bytes.
const ITEM: usize = 64;

/// A limit that a script has reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Exceeded {
    Time,
    Memory,
}

pub(super) struct Meter {
    /// The limit of the interpreter's memory, in bytes.
    memory: usize,
    /// The bytes that may still leave the interpreter, as commands or as the reply.
    room: Cell<usize>,
    instructions: Cell<u32>,
    /// The monotonic clock and the CPU time of the thread at the start, unless time is simulated.
    start: Option<(Instant, Duration)>,
    /// The first limit that was reached.
    exceeded: Cell<Option<Exceeded>>,
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

impl Meter {
    /// Starts to measure a script that may have this much memory, and copy as much out of it.
    pub(super) fn start(memory: usize, counts_time: bool) -> Meter {
        let start = counts_time.then(|| (Instant::now(), cpu_time()));
        Meter { memory, room: memory.into(), instructions: 0.into(), start, exceeded: None.into() }
    }

    pub(super) fn memory(&self) -> usize {
        self.memory
    }

    pub(super) fn exceed(&self, limit: Exceeded) {
        self.exceeded.set(self.exceeded.get().or(Some(limit)));
    }

    /// Fails if any limit was ever reached.
    pub(super) fn verdict(&self) -> Result<(), Exceeded> {
        self.exceeded.get().map_or(Ok(()), Err)
    }

    /// Counts executed instructions.
    pub(super) fn count(&self, instructions: u32) -> Result<(), Exceeded> {
        self.instructions.set(self.instructions.get().saturating_add(instructions));
        // The monotonic clock needs no system call, but also runs while a busy machine runs others.
        let is_late = |(begun, cpu): (Instant, Duration)| {
            begun.elapsed() > MAX_TIME && cpu_time() > cpu + MAX_TIME
        };
        if self.instructions.get() > MAX_INSTRUCTIONS || self.start.is_some_and(is_late) {
            self.exceed(Exceeded::Time);
        }
        self.verdict()
    }

    /// Counts an item of this size that leaves the interpreter.
    pub(super) fn take(&self, bytes: usize) -> Result<(), Exceeded> {
        match self.room.get().checked_sub(bytes + ITEM) {
            Some(room) => self.room.set(room),
            None => self.exceed(Exceeded::Memory),
        }
        self.verdict()
    }
}
