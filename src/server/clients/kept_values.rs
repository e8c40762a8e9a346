//! Removes values from the session of a thread that stops.
//!
//! The session keeps the replies to the thread's last writes, and so does every snapshot. The reply
//! to a carried `GET`, to `GETSET` or to `EXEC` contains values, which would outlive their deletion.
//!
//! **A stopping thread confirms its replies, if any of its writes has ever asked for a value.**
//!
//! The thread for scripts needs no confirmation: it reads outside the log, and commits only writes.

use crate::clients::batch::{StoreRequests, Write};
use crate::state_machine::SharedStore;
use quorate_kv::Command;
use quorate_peers::forwarding::{Requests, Router, SessionCommand};
use std::time::Duration;

/// The time for which a stopping thread waits for its confirmation. The threads wait in parallel.
const PATIENCE: Duration = Duration::from_millis(200);

/// The command of a confirmation, which is never executed.
pub(super) const UNUSED: Command = Command::Expire { now: 0 };

/// What a thread knows about the values in its session.
#[derive(Default)]
pub(crate) struct KeptValues {
    /// Whether any write of the thread has asked for values.
    were_requested: bool,
}

impl KeptValues {
    /// Notes a batch that the thread is about to start.
    pub(super) fn note(&mut self, requests: &StoreRequests) {
        let Requests::Writes(writes) = requests else { return };
        self.were_requested = self.were_requested || writes.iter().any(requests_values);
    }

    /// Tries to remove the values, after the last batch of the thread has ended. This blocks.
    pub(super) fn remove(self, mut router: Router<SharedStore>) {
        if self.were_requested {
            router.retire_session();
        }
        router.finish(&UNUSED, PATIENCE);
    }
}

/// Returns whether a write can leave values in the session of the thread, as opposed to a client's.
fn requests_values(write: &Write) -> bool {
    matches!(write, SessionCommand::Always(command) if command.may_return_values())
}
