//! No entry or snapshot needs a later version than the cluster has at its index.
//!
//! A server of the previous release could not read it.

use crate::violation::{NEW_FORMATS_WAIT, Violation};
use crate::world::committed::{CommittedLog, is_carried_read};
use crate::world::readers::AppliedStore;
use quorate_core::Index;
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::versions;
use quorate_server::LogCommand;

/// Follows the committed log.
#[derive(Default)]
pub(crate) struct Formats {
    /// The number of entries that have been checked.
    checked: usize,
}

impl Formats {
    /// Checks the entries that were committed since the last call.
    pub(crate) fn check_new_entries(&mut self, log: &CommittedLog) -> Result<(), Violation> {
        for entry in &log.entries[self.checked..] {
            self.checked += 1;
            if let Some(command) = &entry.command {
                check_command(log, Index(self.checked as u64), command)?;
            }
        }
        Ok(())
    }
}

/// Checks the snapshot that a server would take of its store.
pub(crate) fn check_store(log: &CommittedLog, applied: &AppliedStore<'_>) -> Result<(), Violation> {
    require(log, "a snapshot", applied.index, applied.store.snapshot_version())
}

fn check_command(log: &CommittedLog, index: Index, command: &LogCommand) -> Result<(), Violation> {
    if command.reply_limit().is_some() {
        require(log, "the entry", index, versions::REPLY_LIMITS)?;
    }
    if is_carried_read(command) {
        require(log, "the carried read", index, versions::CARRIED_READS)?;
    }

    if log.version_at(index) < versions::TIME_BOUNDS
        && let SessionCommand::Once(_, inner) | SessionCommand::Always(inner) = &**command
    {
        // Without a stamp, a command of version 2 fails alike in every release.
        let fails_alike = inner.version() < versions::TIME_BOUNDS && inner.extension().is_none();
        if !fails_alike {
            require(log, "the entry", index, inner.version())?;
        }
    }
    Ok(())
}

fn require(log: &CommittedLog, what: &str, index: Index, needed: u16) -> Result<(), Violation> {
    let version = log.version_at(index);
    if version < needed {
        let why =
            format!("{what} at index {index} needs version {needed}; the cluster has {version}");
        return Err(Violation::new(NEW_FORMATS_WAIT, why));
    }
    Ok(())
}
