//! The cores that wait for a visit, in the order of their progress.
//!
//! A *sweep* visits cores by increasing progress, so that most supplies of a core arrive before its
//! visit. Threads take the first cores without waiting for each other. A supply that arrives late
//! only causes another visit.

use crate::fast::progress::LAST_DIGIT;
use quorate_search::Fingerprint;
use std::collections::BTreeMap;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// The greatest number of cores that a thread takes at once.
const BATCH: usize = 32;

/// The place of a core in the order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Position {
    pub(super) sweep: u32,
    /// The sum of the progress of its servers.
    pub(super) progress: u64,
}

impl Position {
    /// Returns the position after a step that changes the progress of a server. A core far behind,
    /// as after a crash, waits for the next sweep. A small step back closes a short cycle, such as a
    /// timeout and a heartbeat, which is finished first.
    pub(super) fn after_step(self, before: u64, after: u64) -> Position {
        let is_behind = after + LAST_DIGIT < before;
        let sweep = self.sweep.saturating_add(u32::from(is_behind));
        Position { sweep, progress: self.progress - before + after }
    }
}

#[derive(Debug)]
struct Waiting {
    cores: BTreeMap<Position, Vec<Fingerprint>>,
    /// The number of threads that may still queue cores.
    busy: usize,
    is_closed: bool,
}

/// The queue that all threads share.
#[derive(Debug)]
pub(super) struct Queue {
    waiting: Mutex<Waiting>,
    changed: Condvar,
    threads: usize,
}

impl Queue {
    pub(super) const fn new(threads: usize) -> Queue {
        let waiting = Waiting { cores: BTreeMap::new(), busy: threads, is_closed: false };
        Queue { waiting: Mutex::new(waiting), changed: Condvar::new(), threads }
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues the cores that a thread has `reached`, and waits until it can take some of the first
    /// ones. Returns their position, or nothing at the end of the search.
    pub(super) fn exchange(
        &self,
        reached: &mut Vec<(Position, Fingerprint)>,
        taken: &mut Vec<Fingerprint>,
    ) -> Option<Position> {
        let mut waiting = self.lock();
        for (position, core) in reached.drain(..) {
            waiting.cores.entry(position).or_default().push(core);
        }
        waiting.busy -= 1;
        while !waiting.is_closed {
            if let Some(mut first) = waiting.cores.first_entry() {
                let (position, cores) = (*first.key(), first.get_mut());
                let left = cores.len() - cores.len().div_ceil(self.threads).min(BATCH);
                taken.extend(cores.drain(left..));
                if left == 0 {
                    first.remove();
                }
                waiting.busy += 1;
                if waiting.busy < self.threads && !waiting.cores.is_empty() {
                    self.changed.notify_one();
                }
                return Some(position);
            }
            if waiting.busy == 0 {
                break;
            }
            waiting = self.changed.wait(waiting).unwrap_or_else(PoisonError::into_inner);
        }
        None
    }

    /// Ends the search for all threads. Each thread calls it at its end.
    pub(super) fn close(&self) {
        self.lock().is_closed = true;
        self.changed.notify_all();
    }
}
