//! The log writer: the thread that makes writes durable, with group commit.
//!
//! One thread owns the storage. It takes all pending writes, makes them durable together, and
//! reports their number to the driver. Meanwhile the next writes accumulate, so under load one sync
//! serves many writes. A write is reported only when it is durable. After a failure, the log writer
//! reports nothing but the failure.

use crate::interface::cause::{Cause, Stop};
use crate::interface::machine::StateMachine;
use crate::interface::storage::{Storage, StorageError};
use crate::status::StatusWatch;
use crate::status::metrics::DiskMetrics;
use crate::sync::mailbox::{Content, Mailbox};
use crate::sync::panic_text;
use crate::threads::combiner::Combiner;
use crate::threads::inbox::DiskReport;
use quorate_core::{Snapshot, Write};
use std::mem;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The work for the storage.
pub(crate) struct WriteQueue<C> {
    /// Writes, in the order in which the core issued them.
    pub(crate) writes: Vec<Write<C>>,
    /// A saved snapshot, to be recorded after these writes.
    pub(crate) snapshot: Option<Snapshot>,
    /// Whether there were no writes for some time.
    pub(crate) is_idle: bool,
}

impl<C> Default for WriteQueue<C> {
    fn default() -> WriteQueue<C> {
        WriteQueue { writes: Vec::new(), snapshot: None, is_idle: false }
    }
}

impl<C> Content for WriteQueue<C> {
    fn is_empty(&self) -> bool {
        self.writes.is_empty() && self.snapshot.is_none() && !self.is_idle
    }
}

/// The owner of the storage.
pub(crate) struct LogWriter<M: StateMachine, S> {
    storage: S,
    queue: Arc<Mailbox<WriteQueue<M::Command>>>,
    /// The work taken from the queue.
    batch: WriteQueue<M::Command>,
    driver: Arc<Combiner<M>>,
    status: Arc<StatusWatch>,
    metrics: DiskMetrics,
}

impl<M: StateMachine, S: Storage<Command = M::Command>> LogWriter<M, S> {
    pub(crate) fn new(
        storage: S,
        queue: Arc<Mailbox<WriteQueue<M::Command>>>,
        driver: Arc<Combiner<M>>,
        status: Arc<StatusWatch>,
    ) -> LogWriter<M, S> {
        let batch = WriteQueue::default();
        let metrics = DiskMetrics::default();
        LogWriter { storage, queue, batch, driver, status, metrics }
    }

    /// Writes until the queue is closed and empty, or the storage fails. This is the log writer's
    /// own thread.
    pub(crate) fn run(mut self) {
        while self.queue.take(&mut self.batch).is_ok() {
            let begun = Instant::now();
            if !self.finish_writes(|| begun.elapsed()) {
                return;
            }
        }
        self.call_storage(|writer| writer.storage.idle());
    }

    /// Returns whether the queue has work.
    pub(crate) fn is_ready(&self) -> bool {
        !self.queue.may_sleep()
    }

    /// Takes the pending writes from the queue without waiting. Returns them.
    pub(crate) fn take_writes(&mut self) -> &[Write<M::Command>] {
        self.queue.take_now(&mut self.batch);
        &self.batch.writes
    }

    /// Returns whether the taken work ends by telling the storage that it is idle.
    pub(crate) fn ends_idle(&self) -> bool {
        self.batch.is_idle
    }

    /// Makes the taken writes durable and reports them to the driver. `sync_time` returns how long
    /// this took. Returns false if the storage has failed.
    pub(crate) fn finish_writes(&mut self, sync_time: impl FnOnce() -> Duration) -> bool {
        self.call_storage(|writer| {
            if !writer.batch.writes.is_empty() {
                writer.storage.write(&writer.batch.writes)?;
                writer.report(sync_time());
            }
            if let Some(snapshot) = writer.batch.snapshot.take() {
                writer.storage.record_snapshot(&snapshot)?;
                writer.driver.report_recorded(snapshot.last, writer.disk_report());
            }
            if mem::take(&mut writer.batch.is_idle) { writer.storage.idle() } else { Ok(()) }
        })
    }

    /// Reports the writes of this batch to the driver.
    fn report(&mut self, sync_time: Duration) {
        let writes = self.batch.writes.len();
        self.metrics.sync_latency.record_time(sync_time);
        self.metrics.writes_per_sync.record(writes as u64);

        // With more work for the storage, this thread has no time to run the driver.
        let may_run = !self.batch.is_idle && self.queue.peek(Content::is_empty);
        self.driver.report_durable(writes, self.disk_report(), may_run);
        self.batch.writes.clear();
    }

    fn disk_report(&self) -> DiskReport {
        DiskReport { log_bytes: self.storage.log_bytes(), metrics: self.metrics }
    }

    /// Performs the writes without a report to the driver, as before a crash.
    pub(crate) fn write_without_report(&mut self) -> Result<(), StorageError> {
        self.storage.write(&mem::take(&mut self.batch.writes))
    }

    /// Calls the storage. Reports an error or a panic to the driver, which would otherwise wait
    /// forever. Returns whether there was none.
    fn call_storage(&mut self, call: impl FnOnce(&mut Self) -> Result<(), StorageError>) -> bool {
        let reason = match catch_unwind(AssertUnwindSafe(|| call(self))) {
            Ok(Ok(())) => return true,
            Ok(Err(error)) => Stop::new(Cause::System, format!("the storage failed: {error}")),
            Err(panic) => Stop::new(
                Cause::Panic,
                format!("the storage panicked: {}", panic_text(panic.as_ref())),
            ),
        };

        // Further writes are neither performed nor kept.
        self.queue.close();
        if self.driver.report_failure(reason.clone()).is_err() {
            // The driver has already ended and cannot publish the reason.
            self.status.stop(&reason);
        }
        false
    }
}
