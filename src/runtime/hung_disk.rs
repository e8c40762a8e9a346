//! Silences a server that does not lead while its disk hangs.
//!
//! Replies to heartbeats and pre-votes do not wait for the disk. So a follower that stores nothing
//! could keep a leader in office that commits nothing (CheckQuorum, [Ongaro14 §6.2]), and could
//! grant pre-votes that no vote follows. Only the follower can tell its hung disk from a slow link.
//!
//! A silent server drops all messages and postpones its election timeout. To the protocol, that is
//! message loss. Any finished write ends the silence, so a slow disk does not cause it.
//!
//! A follower that waits for a snapshot has no writes. If its snapshot job stalls, the cause can be
//! the network too. So it tests the disk with a *probe*: a write that changes nothing.

use crate::snapshots::SnapshotProgress;
use quorate_core::{AbstractAction, State, Write};
use std::mem;
use std::time::Duration;

/// The time without progress of a snapshot job before each probe.
const PROBE_AFTER: Duration = Duration::from_secs(1);

/// The progress of the log writer, in all terms and roles.
#[derive(Default)]
pub(crate) struct HungDisk {
    /// The number of writes that the log writer has not finished. The pending writes of the core
    /// also include those whose report waits for the state machine.
    unfinished: usize,
    /// The time since which the log writer has had writes, and has finished none.
    since: Duration,
    /// The progress of the snapshot job, and the time of its last change or of the last probe.
    job: (Option<SnapshotProgress>, Duration),
    /// Whether the oldest unfinished write is a probe.
    is_probing: bool,
    is_silent: bool,
}

impl HungDisk {
    pub(crate) fn is_silent(&self) -> bool {
        self.is_silent
    }

    /// Notes writes that go to the log writer.
    pub(crate) fn note_writes(&mut self, count: usize, now: impl FnOnce() -> Duration) {
        if self.unfinished == 0 {
            self.since = now();
        }
        self.unfinished += count;
    }

    /// Notes the progress of the job that delays the leader's snapshot. Returns a probe if due.
    pub(crate) fn probe<C>(
        &mut self,
        state: &State<C>,
        progress: Option<SnapshotProgress>,
        now: Duration,
    ) -> Option<Write<C>> {
        if progress.is_none() || progress != self.job.0 {
            self.job = (progress, now);
        }
        if now < self.job.1 + PROBE_AFTER || self.is_probing || !state.pending_writes.is_empty() {
            return None;
        }
        (self.job.1, self.is_probing) = (now, true);
        let State { id: server, current_term: term, voted_for, .. } = *state;
        let action = AbstractAction::BumpTerm { server, term };
        let truncate_to = state.log.last_index();
        Some(Write { snapshot: None, truncate_to, entries: Vec::new(), term, voted_for, action })
    }

    /// Returns how many of the finished writes the core has issued.
    pub(crate) fn without_probe(&mut self, finished: usize) -> usize {
        finished - usize::from(finished > 0 && mem::take(&mut self.is_probing))
    }

    /// Notes the number of finished writes, and decides whether the server is silent. A leader
    /// never is, because the core makes it step down first.
    pub(crate) fn update(
        &mut self,
        finished: usize,
        is_leader: bool,
        now: impl FnOnce() -> Duration,
        is_hung_after: impl FnOnce(Duration) -> bool,
    ) {
        self.unfinished = self.unfinished.saturating_sub(finished);
        self.is_silent = false;
        if self.unfinished > 0 && finished > 0 {
            self.since = now();
        } else if self.unfinished > 0 && !is_leader {
            self.is_silent = is_hung_after(now().saturating_sub(self.since));
        }
    }
}
