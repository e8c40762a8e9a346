//! The part of the request timeout that the oldest command of a connection has used.
//!
//! **The promise: only a reply restarts the timeout.** If a batch pauses or is taken back before
//! its first command has a reply, the next attempt gets only the time that is left.
//!
//! The wait for memory is a part of the timeout. After half of it, the command is refused, or a
//! client that has given up could see it take effect much later.

use crate::clients::context::LoopContext;
use std::mem;
use std::time::Duration;

/// The used time between two attempts. During an attempt, its deadline accounts for that time.
#[derive(Default)]
pub(crate) struct RequestTime {
    /// The time in the queue for memory.
    waited: Duration,
    /// The time in attempts that have brought no reply.
    spent: Duration,
}

impl RequestTime {
    /// Returns how much longer the command may wait for memory.
    pub(super) fn patience(&self, context: &LoopContext) -> Duration {
        if context.is_stopping {
            return Duration::ZERO;
        }
        (context.timeout() / 2).saturating_sub(self.waited + self.spent)
    }

    pub(super) fn add_wait(&mut self, time: Duration) {
        self.waited += time;
    }

    /// Forgets the wait of a command that has been answered, or has a time limit of its own.
    pub(super) fn forget_wait(&mut self) {
        self.waited = Duration::ZERO;
    }

    /// Hands the used time over to an attempt. The wait for memory counts for at most half of the
    /// timeout, so that the command still has time to succeed.
    pub(crate) fn take_used(&mut self, timeout: Duration) -> Duration {
        let RequestTime { waited, spent } = mem::take(self);
        timeout.min(waited.min(timeout / 2) + spent)
    }

    /// Takes the used time back from an attempt that has ended.
    pub(crate) fn set_spent(&mut self, spent: Duration) {
        self.spent = spent;
    }

    /// Returns whether a write has no time for another attempt. A leader can take half of the
    /// timeout to refuse it, so with less time left, an attempt would turn a refusal into doubt.
    pub(crate) fn is_late(&self, timeout: Duration) -> bool {
        self.spent >= timeout / 2
    }

    /// Notes that an attempt has brought a reply, so its time does not count for the next command.
    pub(super) fn on_reply(&mut self) {
        self.spent = Duration::ZERO;
    }

    /// Notes that all parsed commands have their replies.
    pub(crate) fn restart(&mut self) {
        *self = RequestTime::default();
    }
}
