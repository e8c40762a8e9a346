//! The cores that wait for a visit, in the order of their progress.
//!
//! A *sweep* visits cores by increasing progress, so that most supplies of a core arrive before its
//! visit. A supply that arrives late only causes another visit.
//!
//! The progress of its foremost server puts a core into a *row*, and that of the others into a
//! *column*. A step forward lowers neither. A sweep takes one row after the other, so successive
//! visits share most of their servers, and find their steps and targets in the cache of the CPU.
//! Each thread has a row of its own while it can stay behind the columns of all earlier rows.

use crate::fast::progress::LAST_DIGIT;
use crate::fast::state::MAX_SERVERS;
use crate::hashing::mix;
use quorate_search::Fingerprint;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// The greatest number of cores that a thread takes at once.
const BATCH: usize = 32;

/// The number of rows for each thread among which threads choose.
const LOOKAHEAD: usize = 8;

/// A row of a sweep.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Row {
    sweep: u32,
    /// The progress of the foremost server. Its last digit counts for the column, so that short
    /// cycles stay within a row.
    pub(super) progress: u64,
}

/// The place of a core in the order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    pub(super) row: Row,
    column: u64,
}

impl Position {
    /// Returns the position in a sweep of a core whose servers have this progress.
    pub(super) fn new(sweep: u32, servers: impl Iterator<Item = u64>) -> Position {
        let (most, sum) =
            servers.fold((0, 0), |(most, sum), server| (server.max(most), sum + server));
        let progress = most & !LAST_DIGIT;
        Position { row: Row { sweep, progress }, column: sum - progress }
    }

    /// Returns a hash of the row and the column. It ignores the sweep, so it is the same at each
    /// arrival at a core. It also ignores the last two digits, to which many steps are confined.
    pub(super) const fn neighbourhood(self) -> u64 {
        mix(self.row.progress.rotate_left(u64::BITS / 2)
            ^ self.column >> (2 * LAST_DIGIT.count_ones()))
    }

    /// Returns the position after a step that gives the server at a place another progress. A core
    /// far behind, as after a crash, waits for the next sweep. A small step back closes a short
    /// cycle, such as a timeout and a heartbeat, which is finished first.
    pub(super) fn after_step(
        self,
        servers: &[u64; MAX_SERVERS],
        place: usize,
        after: u64,
    ) -> Position {
        let is_behind = after + LAST_DIGIT < servers[place];
        let sweep = self.row.sweep.saturating_add(u32::from(is_behind));
        let mut servers = *servers;
        servers[place] = after;
        Position::new(sweep, servers.into_iter())
    }
}

/// The cores of a row by column. No collection is empty. A column keeps the order of arrival, in
/// which neighbours share most of their parts and lie close together in memory.
type Columns = BTreeMap<u64, VecDeque<Fingerprint>>;

#[derive(Debug)]
struct Waiting {
    rows: BTreeMap<Row, Columns>,
    /// The position at which each thread works.
    working: Vec<Option<Position>>,
    /// The number of threads that may still queue cores.
    busy: usize,
    is_closed: bool,
}

impl Waiting {
    /// Returns the first position that no step forward can reach any more. If there is none nearby,
    /// it returns the first of all, because another visit costs less than waiting.
    fn next(&self) -> Option<Position> {
        let mut firsts = self.rows.iter().filter_map(|(row, columns)| {
            columns.first_key_value().map(|(column, _)| Position { row: *row, column: *column })
        });

        // The least column that waits in an earlier row.
        let mut earlier = u64::MAX;
        let is_complete = |first: &Position| {
            let precedes =
                |other: &Position| other.row <= first.row && other.column <= first.column;
            let is_ahead = first.column < earlier;
            earlier = earlier.min(first.column);
            is_ahead && !self.working.iter().flatten().any(precedes)
        };

        let nearby = LOOKAHEAD * self.working.len();
        firsts.clone().take(nearby).find(is_complete).or_else(|| firsts.next())
    }

    /// Takes some cores of the next position, and returns it.
    fn take(&mut self, taken: &mut Vec<Fingerprint>) -> Option<Position> {
        let position = self.next()?;
        let columns = self.rows.get_mut(&position.row)?;
        let mut column = columns.first_entry()?;
        let count = column.get().len().min(BATCH);
        taken.extend(column.get_mut().drain(..count));

        if column.get().is_empty() {
            column.remove();
        }
        if columns.is_empty() {
            self.rows.remove(&position.row);
        }
        Some(position)
    }
}

/// The queue that all threads share.
#[derive(Debug)]
pub(super) struct Queue {
    waiting: Mutex<Waiting>,
    changed: Condvar,
}

impl Queue {
    pub(super) fn new(threads: usize) -> Queue {
        let rows = BTreeMap::new();
        let working = vec![None; threads];
        let waiting = Waiting { rows, working, busy: threads, is_closed: false };
        Queue { waiting: Mutex::new(waiting), changed: Condvar::new() }
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues the cores that a thread has `reached`, and waits until it can take some of the first
    /// ones. Returns their position, or nothing at the end of the search.
    pub(super) fn exchange(
        &self,
        thread: usize,
        reached: &mut Vec<(Position, Fingerprint)>,
        taken: &mut Vec<Fingerprint>,
    ) -> Option<Position> {
        let mut waiting = self.lock();
        for (Position { row, column }, core) in reached.drain(..) {
            waiting.rows.entry(row).or_default().entry(column).or_default().push_back(core);
        }
        waiting.working[thread] = None;
        waiting.busy -= 1;

        while !waiting.is_closed {
            if let Some(position) = waiting.take(taken) {
                waiting.working[thread] = Some(position);
                waiting.busy += 1;
                if waiting.busy < waiting.working.len() && !waiting.rows.is_empty() {
                    self.changed.notify_one();
                }
                return Some(position);
            }

            // The queue is empty, and only a busy thread could add to it.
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

#[cfg(test)]
mod tests {
    use super::{Position, Queue};
    use crate::fast::progress::LAST_DIGIT;
    use quorate_search::Fingerprint;

    #[test]
    fn a_thread_overtakes_no_earlier_row_unless_it_would_have_to_wait() {
        let core = |row: u64, column: u64| Fingerprint::new(row as u16, column);
        let queued = |(row, column): (u64, u64)| {
            let position = Position::new(0, [row * (LAST_DIGIT + 1), column].into_iter());
            (position, core(row, column))
        };
        let queue = Queue::new(2);
        let mut reached = [(3, 2), (2, 7), (2, 3), (1, 6), (1, 5), (3, 9)].map(queued).to_vec();
        let turns = [(0, 1, 5), (1, 2, 3), (1, 3, 2), (1, 1, 6), (0, 2, 7), (1, 3, 9)];
        for (thread, row, column) in turns {
            let mut taken = Vec::new();
            assert!(queue.exchange(thread, &mut reached, &mut taken).is_some());
            assert_eq!(taken, [core(row, column)], "row {row}, column {column}");
        }
    }
}
