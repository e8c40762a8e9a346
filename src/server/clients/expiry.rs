//! Proposes the removal of expired keys.
//!
//! No command finds a key after its deadline, but only log entries free its memory. So the leader
//! looks for expired keys ten times a second. An idle cluster writes nothing.

use crate::clients::registry::Server;
use quorate_kv::Command;
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::{Operation, RoleName};
use std::time::{Duration, Instant};

/// The interval between checks.
const INTERVAL: Duration = Duration::from_millis(100);

/// The timer by which a server looks for expired keys.
pub(crate) struct ExpiryTimer {
    next_check: Instant,
}

impl ExpiryTimer {
    pub(crate) fn new(now: Instant) -> ExpiryTimer {
        ExpiryTimer { next_check: now + INTERVAL }
    }

    /// Returns the time of the next check.
    pub(crate) fn next_check(&self) -> Instant {
        self.next_check
    }

    /// Proposes to remove expired keys, if a check is due and this server leads.
    pub(crate) fn turn(&mut self, server: &Server, now: Instant) {
        if now < self.next_check {
            return;
        }
        self.next_check = now + INTERVAL;
        // Followers read the clock too, so that they know the time when a voter falls silent.
        let unix_time = server.clock.now(server.store.time());
        let is_due = server.store.has_expired_keys(unix_time);
        if is_due && server.client.status().role == RoleName::Leader {
            // If the command fails, the next check proposes it again.
            let command = SessionCommand::Always(Command::Expire { now: unix_time });
            let _ = server.client.request(Operation::Write(command.into()));
        }
    }
}
