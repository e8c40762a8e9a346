//! Counters and histograms as plain values, independent of any metrics library.
//!
//! Operators need to know how long the disk takes and how requests end, but an embedding program
//! may not want a metrics library. The driver and the log writer each count in a value of their
//! own, without locks or atomics. The driver publishes copies once per batch, together with the
//! status.

use crate::interface::error::Error;
use quorate_core::{AbstractAction, Effects, Event, StepDown, Write};
use std::time::Duration;

/// The number of buckets, including the last one, which has no bound.
const BUCKETS: usize = 20;

/// The bucket bounds for durations, in nanoseconds: 1, 2 and 5 in each decade from 10 microseconds
/// to 10 seconds.
const TIMES: [u64; BUCKETS - 1] = [
    10_000,
    20_000,
    50_000,
    100_000,
    200_000,
    500_000,
    1_000_000,
    2_000_000,
    5_000_000,
    10_000_000,
    20_000_000,
    50_000_000,
    100_000_000,
    200_000_000,
    500_000_000,
    1_000_000_000,
    2_000_000_000,
    5_000_000_000,
    10_000_000_000,
];

/// The bucket bounds for sizes: the powers of two up to 16,384.
const SIZES: [u64; 15] =
    [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1_024, 2_048, 4_096, 8_192, 16_384];

/// The distribution of recorded values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Histogram {
    bounds: &'static [u64],
    counts: [u64; BUCKETS],
    sum: u64,
}

impl Histogram {
    /// Creates a histogram of times in nanoseconds, from 10 microseconds to 10 seconds.
    #[doc(hidden)]
    pub const fn of_times() -> Histogram {
        Histogram { bounds: &TIMES, counts: [0; BUCKETS], sum: 0 }
    }

    /// Creates a histogram of sizes, from 1 to 16,384.
    #[doc(hidden)]
    pub const fn of_sizes() -> Histogram {
        Histogram { bounds: &SIZES, counts: [0; BUCKETS], sum: 0 }
    }

    /// Records a value.
    #[doc(hidden)]
    pub fn record(&mut self, value: u64) {
        let bucket = self.bounds.partition_point(|bound| *bound < value);
        self.counts[bucket] += 1;
        self.sum = self.sum.saturating_add(value);
    }

    /// Records a time.
    #[doc(hidden)]
    pub fn record_time(&mut self, time: Duration) {
        self.record(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX));
    }

    /// Returns the number of recorded values.
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// Returns the sum of the recorded values.
    pub fn sum(&self) -> u64 {
        self.sum
    }

    /// Returns each upper bound with the number of values in its bucket, in increasing order. The
    /// last bucket has no bound.
    pub fn buckets(&self) -> impl Iterator<Item = (Option<u64>, u64)> + '_ {
        let bounds = self.bounds.iter().copied().map(Some).chain([None]);
        bounds.zip(self.counts.iter().copied())
    }
}

/// The number of requests of one kind, by outcome.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct OutcomeCounts {
    /// Requests with a reply.
    pub done: u64,
    /// Requests without effect: this server is not the leader, or stopped leading before it could
    /// confirm a read.
    pub not_leader: u64,
    /// Requests without effect: too many were pending.
    pub busy: u64,
    /// Writes without effect: the log has reached its limit.
    pub out_of_space: u64,
    /// Writes that may or may not take effect.
    pub in_doubt: u64,
    /// Reads that timed out, or whose query panicked.
    pub timed_out: u64,
    /// Requests without effect: the server is stopping.
    pub stopped: u64,
}

impl OutcomeCounts {
    /// Counts the outcome of a request.
    pub(crate) fn count<R>(&mut self, outcome: &Result<R, Error>) {
        let counter = match outcome {
            Ok(_) => &mut self.done,
            Err(Error::NotLeader { .. }) => &mut self.not_leader,
            Err(Error::Busy) => &mut self.busy,
            Err(Error::OutOfSpace { .. }) => &mut self.out_of_space,
            Err(Error::InDoubt) => &mut self.in_doubt,
            Err(Error::TimedOut) => &mut self.timed_out,
            Err(Error::Stopped { .. }) => &mut self.stopped,
        };
        *counter += 1;
    }
}

/// The outcomes and latencies of requests that the driver took from its inbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RequestMetrics {
    /// The outcomes of writes.
    pub writes: OutcomeCounts,
    /// The outcomes of reads.
    pub reads: OutcomeCounts,
    /// The time from the acceptance of a write to its reply, in nanoseconds. Failed writes are not
    /// included.
    pub write_latency: Histogram,
    /// The same for reads.
    pub read_latency: Histogram,
}

impl Default for RequestMetrics {
    fn default() -> RequestMetrics {
        RequestMetrics {
            writes: OutcomeCounts::default(),
            reads: OutcomeCounts::default(),
            write_latency: Histogram::of_times(),
            read_latency: Histogram::of_times(),
        }
    }
}

/// The metrics of the log writer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskMetrics {
    /// The time to make a batch durable, in nanoseconds.
    pub sync_latency: Histogram,
    /// The number of writes in a batch.
    pub writes_per_sync: Histogram,
}

impl Default for DiskMetrics {
    fn default() -> DiskMetrics {
        let sync_latency = Histogram::of_times();
        let writes_per_sync = Histogram::of_sizes();
        DiskMetrics { sync_latency, writes_per_sync }
    }
}

/// The number of times that this server stopped leading, by reason.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct StepDowns {
    /// See [`StepDown::HigherTerm`].
    pub higher_term: u64,
    /// See [`StepDown::MajoritySilent`].
    pub majority_silent: u64,
    /// See [`StepDown::DiskHung`].
    pub disk_hung: u64,
    /// See [`StepDown::HandedOver`].
    pub handed_over: u64,
}

impl StepDowns {
    fn count(&mut self, reason: StepDown) {
        let counter = match reason {
            StepDown::HigherTerm => &mut self.higher_term,
            StepDown::MajoritySilent => &mut self.majority_silent,
            StepDown::DiskHung => &mut self.disk_hung,
            StepDown::HandedOver => &mut self.handed_over,
        };
        *counter += 1;
    }
}

/// The metrics of a server since its start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Metrics {
    /// The number of requests and messages in a batch of the driver.
    pub arrivals_per_batch: Histogram,
    /// The number of elections that this server started.
    pub elections_started: u64,
    /// The number of elections that this server won.
    pub elections_won: u64,
    /// The number of times that this server stopped leading.
    pub step_downs: StepDowns,
    /// Protocol messages handed to the transport.
    pub messages_sent: u64,
    /// Protocol messages received from peers.
    pub messages_received: u64,
    /// Applied entries, including no-ops.
    pub entries_applied: u64,
    /// Requests that found no room in the mailbox. They are not part of `requests`.
    pub requests_refused: u64,
    /// The outcomes and latencies of requests.
    pub requests: RequestMetrics,
    /// The metrics of the log writer, as of its last report.
    pub disk: DiskMetrics,
}

impl Default for Metrics {
    fn default() -> Metrics {
        Metrics {
            arrivals_per_batch: Histogram::of_sizes(),
            elections_started: 0,
            elections_won: 0,
            step_downs: StepDowns::default(),
            messages_sent: 0,
            messages_received: 0,
            entries_applied: 0,
            requests_refused: 0,
            requests: RequestMetrics::default(),
            disk: DiskMetrics::default(),
        }
    }
}

impl Metrics {
    /// Counts the elections in the effects of one step.
    pub(crate) fn count<C>(&mut self, effects: &Effects<C>) {
        if let Some(Write { action: AbstractAction::BecomeCandidate { .. }, .. }) = &effects.write {
            self.elections_started += 1;
        }
        for event in &effects.events {
            match event {
                Event::Performed(AbstractAction::BecomeLeader { .. }) => self.elections_won += 1,
                Event::SteppedDown(reason) => self.step_downs.count(*reason),
                Event::Performed(_) | Event::ChangeRefused(_) | Event::Refused { .. } => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_is_counted_in_the_bucket_with_the_next_bound() {
        let mut histogram = Histogram::of_sizes();
        for value in [0, 1, 2, 3, 4, 16_384, 16_385, u64::MAX] {
            histogram.record(value);
        }
        let buckets: Vec<(Option<u64>, u64)> = histogram.buckets().filter(|b| b.1 > 0).collect();
        let expected = [(Some(1), 2), (Some(2), 1), (Some(4), 2), (Some(16_384), 1), (None, 2)];
        assert_eq!(buckets, expected);
        assert_eq!((histogram.count(), histogram.sum()), (8, u64::MAX));
        assert_eq!(histogram.buckets().count(), SIZES.len() + 1);
    }

    #[test]
    fn times_are_recorded_in_nanoseconds_and_bounds_increase() {
        let mut histogram = Histogram::of_times();
        histogram.record_time(Duration::from_micros(10));
        histogram.record_time(Duration::from_secs(11));
        let first_and_last = (histogram.buckets().next(), histogram.buckets().last());
        assert_eq!(first_and_last, (Some((Some(10_000), 1)), Some((None, 1))));
        assert_eq!(histogram.sum(), 11_000_010_000);
        assert!(TIMES.is_sorted() && SIZES.is_sorted());
        assert!(TIMES.windows(2).all(|pair| pair[0] < pair[1]));
    }
}
