//! What a connection waits for. It executes one thing at a time.

use crate::clients::batch::Outcome;
use crate::operator::PendingCommand;
use crate::scripts::Returned;
use crate::state_machine::SharedStore;
use quorate_kv::Watched;
use quorate_peers::forwarding::{PendingBatch, Router};
use quorate_runtime::ReplySlot;
use std::sync::Arc;
use std::time::Instant;

/// The work that has started, and has not ended.
#[derive(Default)]
pub(super) enum Running {
    #[default]
    Nothing,
    /// The router has a batch of reads or writes, which may pause.
    Batch(PendingBatch<SharedStore>),
    /// A mixed batch pauses, while the router has its next read as a batch of its own.
    ReadAside {
        read: PendingBatch<SharedStore>,
        paused: Box<PendingBatch<SharedStore>>,
    },
    /// The queue has a batch of scripts, and returns it to this place.
    Scripts(Arc<ReplySlot<Option<Returned>>>),
    /// The rest of such a batch waits until the first replies are written.
    PausedScripts,
    Wait(RunningWait),
    Operator(PendingCommand),
}

/// A WAITWATCH that is under way.
pub(super) struct RunningWait {
    /// `None` until the wait has ended the watch of the connection.
    pub(super) watched: Option<Arc<Watched>>,
    pub(super) until: Instant,
    /// The read that checks the keys, while it is executed.
    pub(super) check: Option<PendingBatch<SharedStore>>,
    /// Whether the last check was sent after the timeout.
    pub(super) is_final: bool,
    /// The result of the last check.
    pub(super) result: Option<Outcome>,
}

impl Running {
    /// Returns the batch that the router has, for the client or for its wait.
    pub(super) fn batch(&self) -> Option<&PendingBatch<SharedStore>> {
        match self {
            Running::Batch(batch) | Running::ReadAside { read: batch, .. } => Some(batch),
            Running::Wait(wait) => wait.check.as_ref(),
            _ => None,
        }
    }

    pub(super) fn batch_mut(&mut self) -> Option<&mut PendingBatch<SharedStore>> {
        match self {
            Running::Batch(batch) | Running::ReadAside { read: batch, .. } => Some(batch),
            Running::Wait(wait) => wait.check.as_mut(),
            _ => None,
        }
    }

    /// Releases everything that the router keeps for the batches.
    pub(super) fn cancel_batches(&mut self, router: &mut Router<SharedStore>) {
        if let Some(batch) = self.batch_mut() {
            batch.cancel(router);
        }
        if let Running::ReadAside { paused, .. } = self {
            paused.cancel(router);
        }
    }

    /// Returns the batch that the router has, unless it pauses.
    pub(super) fn sent_batch(&self) -> Option<&PendingBatch<SharedStore>> {
        self.batch().filter(|batch| batch.wanted().is_none())
    }

    /// Returns the end of a wait, unless its last check is under way.
    pub(super) fn wait_deadline(&self, now: Instant) -> Option<Instant> {
        match self {
            Running::Wait(wait) if wait.until > now => Some(wait.until),
            _ => None,
        }
    }
}
