//! Takes, fetches and installs snapshots without blocking the driver.
//!
//! A snapshot replaces a prefix of the log [Ongaro14 §5]. It is made in these steps, and the driver
//! waits for none of them:
//!
//! 1. After a command, the state machine wants a snapshot. The driver freezes the state, which
//!    copies nothing.
//! 2. A background thread writes the frozen state to a file ([`SnapshotStore`]), and verifies it if
//!    the state machine asks for that.
//! 3. The log writer records that the log begins after this snapshot. Only now is the snapshot in
//!    effect.
//! 4. The core drops the entries, but only after [`Limits::kept_entries`] further ones or another
//!    snapshot: a follower that is a little behind still finds what it needs in the log.
//!
//! If a follower is further behind, its leader names its own snapshot instead of entries. The
//! follower fetches the file and reads it into a second state machine, again on a background
//! thread. Only then does the core hear of the snapshot, so the two state machines can be swapped
//! at once. The leader repeats its message with each heartbeat, so nothing has to be remembered. If
//! a transfer is interrupted, the next one resumes after the part that is on the disk.
//!
//! If a leader cannot read the snapshot that it names, it saves a new one from its memory. The core
//! then drops the entries at once, so that it names the new one.

mod progress;
mod shared;
pub(crate) mod verification;

use crate::interface::config::Limits;
use crate::interface::machine::{Frozen, StateMachine};
use crate::interface::problem::Problem;
use crate::interface::snapshot_store::{Part, SnapshotData, SnapshotSource, SnapshotStore};
use crate::interface::transport::Transport;
use crate::policy::stuck_log::DueSnapshot;
use crate::snapshots::verification::{Verification, write_and_verify};
use crate::sync::{Mutex, panic_text};
pub use progress::SnapshotProgress;
use progress::{Arriving, Counted, Reporter, broken_off};
use quorate_core::{Index, LogPosition, ServerId, ServerSet, Snapshot, State};
use shared::Unreadable;
use std::io::{self, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

/// The state of a server's snapshots, for operators.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SnapshotStatus {
    /// The last entry in the snapshot with which the log on the disk begins.
    pub last: LogPosition,
    /// The progress of another snapshot, if the server saves or fetches one.
    pub progress: Option<SnapshotProgress>,
    /// The reason why the last attempt to save, verify or fetch a snapshot has failed, if it has.
    pub failure: Option<Arc<str>>,
    /// The number of snapshots of other servers that the server has begun to fetch.
    pub fetched: u64,
    /// The longest time for which all requests had to wait while the server began to save a
    /// snapshot, installed one, or dropped the entries in it.
    pub longest_pause: Duration,
}

/// The local store and the remote source of snapshots.
#[derive(Clone)]
pub(crate) struct Access {
    pub(crate) store: Arc<dyn SnapshotStore>,
    pub(crate) source: Arc<dyn SnapshotSource>,
    unreadable: Unreadable,
}

impl Access {
    /// Offers a store to the peers. Returns `None` if the transport carries no snapshots.
    pub(crate) fn share(
        store: Arc<dyn SnapshotStore>,
        transport: &mut impl Transport,
    ) -> Option<Access> {
        let unreadable = Unreadable::new();
        let source = transport.share_snapshots(&unreadable.watch(&store))?;
        Some(Access { store, source, unreadable })
    }
}

/// The result of a job.
pub(crate) enum Finished<M> {
    /// The snapshot is on the disk, but does not count yet.
    Saved(Snapshot, Verification),
    /// The snapshot of another server is on the disk and in this state machine.
    Loaded(LogPosition, M),
    /// The job has failed. After [`ErrorKind::ConnectionAborted`], it can be resumed.
    Failed(io::Error),
}

/// A job for a background thread.
pub(crate) type Job = Box<dyn FnOnce() + Send>;

/// The priority of a job.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Priority {
    /// Client requests take priority.
    Low,
    /// The server cannot participate until the job has finished.
    Normal,
}

/// Runs jobs. An error means that the job does not run.
pub(crate) type RunJob = Box<dyn FnMut(Job, Priority) -> io::Result<()> + Send>;

/// The callback for the result of a job.
pub(crate) type ReportJob<M> = Arc<dyn Fn(Finished<M>) + Send + Sync>;

/// The number of snapshots that a leader makes while it keeps the entries for a slow follower.
const MAX_NEWER: u32 = 4;

/// The time after which a server retries a snapshot that nothing urges, because the disk may have
/// free space again.
const RETRY: Duration = Duration::from_secs(60);

/// After an error of its own disk, a server waits before it repeats an urgent job: this many times
/// as long as the failed attempt took. So a full disk costs the leader little.
const PAUSE_FACTOR: u32 = 4;

/// The bounds on that pause.
const SHORTEST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(300);

/// The number of fetched snapshots in a row at which a follower reports that it does not catch up,
/// and the time without a fetch that ends a row.
const FETCHES_IN_A_ROW: u32 = 3;
const ROW_ENDS: Duration = Duration::from_secs(10);

/// An attempt to make a snapshot.
#[derive(Clone, Copy, Default)]
pub(crate) struct Attempt {
    /// The size of the log in bytes: when the attempt began, and later when it was recorded.
    pub(crate) log_bytes: u64,
    /// When the attempt began.
    pub(crate) time: Duration,
    /// Whether clients will soon wait for it, so that it must not yield to them.
    pub(crate) is_awaited: bool,
}

/// The snapshots of one server, as its driver sees them.
///
/// There is one job at a time, and none while a snapshot is installed. So nothing else changes when
/// a job removes old files.
pub(crate) struct Snapshots<M> {
    access: Option<Access>,
    run: RunJob,
    report: ReportJob<M>,
    /// Whether a job runs, or its snapshot is not recorded yet.
    is_busy: bool,
    /// The snapshot with which the log on the disk begins.
    recorded: LogPosition,
    /// The length of the last snapshot that was saved, fetched or restored, in bytes.
    length: u64,
    /// The snapshot with which the log of the core will begin next.
    next: Option<LogPosition>,
    /// The number of snapshots that were recorded after that one.
    newer: u32,
    /// The followers that have replied before the last election timeout of this leader.
    heard: ServerSet,
    /// The snapshot that may be partially on disk.
    partial: Option<LogPosition>,
    /// The snapshot of the leader, ready to be installed.
    loaded: Option<(LogPosition, M)>,
    /// The snapshot with which the log of the core begins, if a peer could not get it.
    damaged: Option<LogPosition>,
    /// The last attempt to make a snapshot.
    last_attempt: Attempt,
    /// The end of the snapshot that is being saved.
    saving: Option<Index>,
    /// The time at which the last attempt to save one has failed, unless a later snapshot is in effect.
    failed_at: Option<Duration>,
    /// The number of snapshots that it has fetched in a row.
    fetches_in_a_row: u32,
    /// The last time at which one of these fetches was under way.
    last_fetch: Duration,
    /// The reason why the last job has failed.
    failure: Option<Arc<str>>,
    /// The reason why the state machine could not read its own snapshot, until it reads a later one.
    verification_failure: Option<Arc<str>>,
    /// The time at which the last job has begun.
    begun: Duration,
    /// The time before which a failed job is not repeated.
    paused_until: Duration,
    /// The progress of the job. Dropping this cancels the job.
    progress: Arc<Mutex<SnapshotProgress>>,
    /// The number of snapshots that it has begun to fetch.
    fetched: u64,
    /// The longest time for which a snapshot has held up the driver.
    longest_pause: Duration,
}

impl<M: StateMachine> Snapshots<M> {
    /// `recorded` is the snapshot with which the log begins.
    pub(crate) fn new(
        access: Option<Access>,
        run: RunJob,
        report: ReportJob<M>,
        recorded: LogPosition,
    ) -> Snapshots<M> {
        Snapshots {
            access,
            run,
            report,
            is_busy: false,
            recorded,
            length: 0,
            next: None,
            newer: 0,
            heard: ServerSet::EMPTY,
            partial: None,
            loaded: None,
            damaged: None,
            last_attempt: Attempt::default(),
            saving: None,
            failed_at: None,
            fetches_in_a_row: 0,
            last_fetch: Duration::ZERO,
            failure: None,
            verification_failure: None,
            begun: Duration::ZERO,
            paused_until: Duration::ZERO,
            progress: Arc::new(Mutex::new(SnapshotProgress::default())),
            fetched: 0,
            longest_pause: Duration::ZERO,
        }
    }

    /// Sets the length of the snapshot from which the server has started.
    pub(crate) fn with_length(self, length: u64) -> Snapshots<M> {
        Snapshots { length, ..self }
    }

    /// Returns the length of the last snapshot, in bytes.
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// Returns the status for operators.
    pub(crate) fn status(&self) -> SnapshotStatus {
        let progress = self.is_busy.then(|| *self.progress.lock());
        SnapshotStatus {
            last: self.recorded,
            progress,
            failure: self.failure.clone().or_else(|| self.verification_failure.clone()),
            fetched: self.fetched,
            longest_pause: self.longest_pause,
        }
    }

    /// Returns the problem of these snapshots, if they have one.
    pub(crate) fn problem(&mut self, now: impl FnOnce() -> Duration) -> Option<Problem> {
        if self.fetches_in_a_row > 0 {
            let now = now();
            if self.is_fetching() {
                self.last_fetch = now;
            } else if now >= self.last_fetch + ROW_ENDS {
                self.fetches_in_a_row = 0;
                self.last_fetch = now;
            }
        }

        if self.verification_failure.is_some() {
            return Some(Problem::SnapshotUnreadable);
        }

        let is_too_slow = self.fetches_in_a_row >= FETCHES_IN_A_ROW;
        let failed = self.failed_at.map(|_| Problem::SnapshotFailed);
        failed.or(is_too_slow.then_some(Problem::SnapshotsTooSlow))
    }

    /// Returns whether a frozen state is being saved.
    pub(crate) fn is_saving(&self) -> bool {
        self.saving.is_some()
    }

    /// Returns the snapshot that this server is saving, or has failed to save.
    pub(crate) fn due(&self) -> Option<DueSnapshot> {
        let bytes = match self.failed_at {
            Some(_) => None,
            None if self.is_saving() => Some(self.progress.lock().bytes),
            None => return None,
        };
        Some(DueSnapshot { after: self.recorded.index, bytes })
    }

    /// Returns whether the state of the leader is arriving.
    pub(crate) fn is_transferring(&self) -> bool {
        self.is_busy && !self.is_saving()
    }

    /// Returns whether it is arriving, or waits to be installed.
    pub(crate) fn is_fetching(&self) -> bool {
        self.is_transferring() || self.loaded.is_some()
    }

    /// Returns the end of the last snapshot that has not failed.
    pub(crate) fn latest(&self) -> Index {
        self.saving.unwrap_or(self.recorded.index)
    }

    /// Returns whether the pause after a failure is over. A full log has the shortest one, because
    /// all writes wait.
    pub(crate) fn may_retry(&self, is_log_full: bool, now: impl FnOnce() -> Duration) -> bool {
        let shortest = |failed_at| failed_at + SHORTEST_PAUSE;
        let end =
            self.failed_at.map(|at| if is_log_full { shortest(at) } else { self.paused_until });
        end.is_none_or(|end| now() >= end)
    }

    /// Notes how long a snapshot has held up the driver.
    pub(crate) fn note_pause(&mut self, time: Duration) {
        self.longest_pause = self.longest_pause.max(time);
    }

    /// Returns whether a new snapshot up to this index can be saved now.
    pub(crate) fn can_save(&self, index: Index) -> bool {
        let is_new = index > self.recorded.index;
        let is_replacement = index == self.recorded.index && self.is_recorded_damaged();
        self.access.is_some() && !self.is_busy && (is_new || is_replacement)
    }

    fn is_recorded_damaged(&self) -> bool {
        self.damaged == Some(self.recorded)
    }

    /// Notes whether a peer has failed to get the snapshot that the core names. Peers may also ask
    /// for others, which are rightly gone.
    pub(crate) fn note_unreadable<C>(&mut self, state: &State<C>) {
        let named = state.log.snapshot().last;
        if named.index > Index::ZERO
            && self.access.as_ref().is_some_and(|access| access.unreadable.take() == Some(named))
        {
            self.damaged = Some(named);
        }
    }

    /// Returns whether a snapshot must be made before the state machine wants one: the last one is
    /// damaged or has failed a while ago, the log is full, or it would soon be.
    pub(crate) fn is_urgent(
        &self,
        log_bytes: u64,
        limits: &Limits,
        now: impl FnOnce() -> Duration,
    ) -> bool {
        let limit = limits.max_log_bytes;
        // A full log cannot grow. The entries that filled it may have been applied only after the
        // last snapshot began.
        if log_bytes >= limit || self.is_recorded_damaged() {
            return now() >= self.paused_until;
        }

        let Attempt { log_bytes: before, time, .. } = self.last_attempt;
        let is_half_full = log_bytes >= limit / 2;
        // The log may stay half full after a snapshot, so the next one waits for growth.
        let has_grown = is_half_full && log_bytes.saturating_sub(before) >= limit / 8;
        let retry_from = self.failed_at.map(|at| at.max(self.paused_until));
        has_grown
            || is_half_full.then_some(time).or(retry_from).is_some_and(|at| now() >= at + RETRY)
    }

    /// Saves a frozen state.
    pub(crate) fn save<C>(
        &mut self,
        snapshot: Snapshot,
        mut frozen: Frozen,
        state: &State<C>,
        attempt: Attempt,
    ) {
        self.last_attempt = attempt;
        self.saving = Some(snapshot.last.index);
        self.start(None, state, attempt.time, move |Access { store, .. }, reporter| {
            let mut verification = Verification::Skipped;
            store.save(&snapshot, 0, &mut |out| {
                // Counting takes a lock, and a state machine writes a few bytes at a time.
                let mut out = io::BufWriter::new(Counted(out, reporter.clone()));
                verification = write_and_verify::<M>(&mut out, &mut frozen)?;
                io::Write::flush(&mut out)
            })?;
            Ok(Finished::Saved(snapshot, verification))
        });
    }

    /// Starts to fetch and load a snapshot of the leader, unless it is loaded, another job runs, or
    /// the disk has just failed. Returns whether its state machine is ready.
    pub(crate) fn poll_load<C>(
        &mut self,
        from: ServerId,
        snapshot: &Snapshot,
        state: &State<C>,
        now: Duration,
    ) -> bool {
        let last = snapshot.last;
        if self.is_busy || state.is_installing_snapshot() {
            return false;
        }
        if self.loaded.as_ref().is_some_and(|(loaded, _)| *loaded == last) {
            return true;
        }
        if now < self.paused_until {
            return false;
        }

        let is_resumed = self.partial == Some(last);
        self.fetches_in_a_row += u32::from(!is_resumed);
        self.last_fetch = now;
        self.partial = Some(last);
        self.fetched += 1;

        let snapshot = snapshot.clone();
        // A snapshot that the core has just installed stays for `take_loaded`.
        let outdated = self
            .loaded
            .take_if(|(loaded, _)| state.last_applied < loaded.index && loaded.index < last.index);
        self.start(Some(from), state, now, move |Access { store, source, .. }, reporter| {
            // Otherwise, three state machines would be in memory at once.
            drop(outdated);

            let part = store.part(last)?;
            let fetched = source.fetch(from, &snapshot, part).map_err(broken_off)?;
            let SnapshotData { offset, length, data } = fetched;
            reporter.update(|progress| {
                progress.bytes = offset;
                progress.length = length;
            })?;
            let mut data = Counted(Arriving(data), reporter.clone());
            store.save(&snapshot, offset, &mut |out| io::copy(&mut data, out).map(drop))?;

            let saved = store.open(last, Part::default())?;
            Ok(Finished::Loaded(last, M::read(&mut Counted(saved.data, reporter))?))
        });
        false
    }

    /// Returns the state machine with the effects of all entries up to an index. The log on the
    /// disk begins with its snapshot now.
    pub(crate) fn take_loaded(&mut self, index: Index) -> Option<M> {
        let (last, machine) = self.loaded.take_if(|(last, _)| last.index == index)?;
        self.recorded = last;
        self.next = None;
        self.newer = 0;
        self.damaged = None;
        self.failed_at = None;
        self.verification_failure = None;
        Some(machine)
    }

    /// Drops the leader's snapshot if its entries have arrived through normal replication.
    pub(crate) fn drop_unused(&mut self, last_applied: Index) {
        if let Some((_, unused)) = self.loaded.take_if(|(last, _)| last.index <= last_applied) {
            self.discard(unused);
        }
    }

    /// Starts a job, for a snapshot `from` another server or for its own state. The job first
    /// removes the files that are no longer needed.
    fn start<C>(
        &mut self,
        from: Option<ServerId>,
        state: &State<C>,
        now: Duration,
        work: impl FnOnce(Access, Reporter) -> io::Result<Finished<M>> + Send + 'static,
    ) {
        let Some(access) = self.access.clone() else { return };

        let loaded = self.loaded.as_ref().map(|(last, _)| *last);
        let mut kept = vec![self.recorded, state.log.snapshot().last];
        let partial = self.partial.filter(|last| last.index > state.last_applied);
        kept.extend(self.next.into_iter().chain(loaded).chain(partial));

        let report = Arc::clone(&self.report);
        let reporter = Arc::downgrade(&self.progress);
        let job = move || {
            let work =
                || access.store.retain(&kept).and_then(|()| work(access, Reporter(reporter)));
            let finished = match catch_unwind(AssertUnwindSafe(work)) {
                Ok(Ok(finished)) => finished,
                Ok(Err(error)) => Finished::Failed(error),
                Err(panic) => Finished::Failed(io::Error::other(panic_text(panic.as_ref()))),
            };
            report(finished);
        };

        self.is_busy = true;
        self.begun = now;
        *self.progress.lock() = SnapshotProgress { from, ..SnapshotProgress::default() };

        let may_yield = from.is_none() && !self.last_attempt.is_awaited;
        let priority = if may_yield { Priority::Low } else { Priority::Normal };
        if let Err(error) = (self.run)(Box::new(job), priority) {
            self.fail(&error, now);
        }
    }

    /// Ends a job that has failed, and sets the pause before the next attempt.
    fn fail(&mut self, why: &io::Error, now: Duration) {
        self.is_busy = false;
        self.failure = Some(why.to_string().into());
        self.failed_at = self.saving.take().map(|_| now).or(self.failed_at);

        let pause = match why.kind() {
            ErrorKind::ConnectionAborted => SHORTEST_PAUSE,
            _ => now.saturating_sub(self.begun).saturating_mul(PAUSE_FACTOR),
        };
        self.paused_until = now + pause.clamp(SHORTEST_PAUSE, LONGEST_PAUSE);
    }

    /// Takes the result of a job. Returns a snapshot that the log must record.
    pub(crate) fn finish(&mut self, finished: Finished<M>, now: Duration) -> Option<Snapshot> {
        if !matches!(finished, Finished::Failed(_)) {
            self.length = self.progress.lock().bytes;
        }

        match finished {
            // The next job may begin when the snapshot is recorded.
            Finished::Saved(snapshot, verification) => {
                self.note_verification(verification);
                // Even an unreadable one is recorded. Otherwise, the log would fill up.
                return Some(snapshot);
            }
            Finished::Loaded(last, machine) => {
                self.is_busy = false;
                self.failure = None;
                if let Some((_, unused)) = self.loaded.replace((last, machine)) {
                    self.discard(unused);
                }
            }
            Finished::Failed(why) => self.fail(&why, now),
        }
        None
    }

    fn note_verification(&mut self, verification: Verification) {
        match verification {
            // A skipped verification does not clear an earlier failure.
            Verification::Skipped => {}
            Verification::Passed => self.verification_failure = None,
            Verification::Failed(why) => self.verification_failure = Some(why.to_string().into()),
        }
    }

    /// Notes that the log has recorded a snapshot.
    pub(crate) fn note_recorded(&mut self, last: LogPosition, log_bytes: u64) {
        self.is_busy = false;
        self.failure = None;
        self.saving = None;
        self.failed_at = None;
        self.recorded = last;
        self.last_attempt.log_bytes = log_bytes;

        if self.damaged.take_if(|damaged| *damaged == last).is_some() {
            // The file is replaced, and the log of the core already begins there.
            return;
        }
        match self.next {
            None => self.next = Some(last),
            Some(_) => self.newer += 1,
        }
    }

    /// Notes which followers reply, before the core forgets it at an election timeout.
    pub(crate) fn note_heard<C>(&mut self, state: &State<C>) {
        let leader = state.role.leader();
        self.heard = leader.map_or(ServerSet::EMPTY, |leader| leader.recently_heard);
    }

    /// Returns the end of the next snapshot if the core should drop its entries now: after
    /// [`Limits::kept_entries`] further ones, when there is a newer snapshot, or when the one that
    /// the core names is damaged.
    ///
    /// The core keeps them while a follower that answers lacks some. Otherwise, a follower that
    /// installs a snapshot would need the next one at once, and so on. A follower that is too slow
    /// does not fill the memory: it has to start over.
    pub(crate) fn due_compaction<C>(&mut self, state: &State<C>, limits: &Limits) -> Option<Index> {
        let next = self.next?;
        if self.damaged.take().is_some() {
            return self.compact_now();
        }

        let later = state.last_applied.beyond(next.index);
        let is_due = later >= limits.kept_entries || self.newer > 0;
        if !is_due || (self.newer < MAX_NEWER && self.is_needed(state, next.index)) {
            return None;
        }

        self.next = Some(self.recorded).filter(|recorded| *recorded != next);
        self.newer = 0;
        Some(next.index)
    }

    /// Returns the end of the last snapshot, if the core still has entries that it covers.
    pub(crate) fn compact_now(&mut self) -> Option<Index> {
        self.next.take()?;
        self.newer = 0;
        self.damaged.take_if(|damaged| *damaged != self.recorded);
        Some(self.recorded.index)
    }

    /// Returns whether a follower that answers lacks entries of the next snapshot.
    fn is_needed<C>(&self, state: &State<C>, next: Index) -> bool {
        let Some(leader) = state.role.leader() else { return false };
        let answers =
            |server| leader.recently_heard.contains(server) || self.heard.contains(server);
        leader
            .progress
            .iter()
            .any(|progress| progress.match_index < next && answers(progress.server))
    }

    /// Drops a state machine or entries on another thread, because freeing them is slow.
    pub(crate) fn discard(&mut self, unused: impl Send + 'static) {
        // If there is no thread, they are dropped here.
        let _ = (self.run)(Box::new(move || drop(unused)), Priority::Low);
    }
}

#[cfg(all(test, not(quorate_loom)))]
mod tests;
