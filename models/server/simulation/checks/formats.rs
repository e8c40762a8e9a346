//! No command precedes the rise of the cluster version.
//!
//! A new cluster has version 1, which every release accepts. If a command preceded the rise to
//! [`OLDEST_VERSION`], a release that lacks this version would open the log, and misread it.

use crate::violation::{NEW_FORMATS_WAIT, Violation};
use crate::world::committed::CommittedLog;
use quorate_core::Index;
use quorate_runtime::OLDEST_VERSION;

/// Checks the first command of the committed log. The version never falls.
pub(crate) fn check(log: &CommittedLog) -> Result<(), Violation> {
    let Some(position) = log.entries.iter().position(|entry| entry.command.is_some()) else {
        return Ok(());
    };
    let index = Index(position as u64 + 1);
    let version = log.version_at(index);
    if version < OLDEST_VERSION {
        let why = format!("a command at index {index}, where the cluster has version {version}");
        return Err(Violation::new(NEW_FORMATS_WAIT, why));
    }
    Ok(())
}
