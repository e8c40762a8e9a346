//! Chooses the window in which a check begins in the middle of a run.
//!
//! The checks need an entry for each index of a window, so they make a placeholder for each entry
//! that a snapshot hides. **This window needs only a bounded number of placeholders,** however long
//! the cluster has run.

use super::Window;
use crate::rules;
use quorate_cluster::{Log, Server};
use quorate_core::{Configuration, Index};

/// The greatest number of placeholders before a log. A server that lacks more is left
/// behind, and can catch up only with a snapshot.
const MAX_PLACEHOLDERS: u64 = 4096;

impl Window {
    /// Returns a window that has the newest snapshot, and each log that reaches into the window.
    pub(super) fn first(founders: Configuration, servers: &[Server]) -> Window {
        let logs = || servers.iter().flat_map(|server| [&server.state.log, &server.disk.log]);
        let before =
            |log: &Log| Index(log.snapshot().last.index.0.saturating_sub(MAX_PLACEHOLDERS));

        // An earlier beginning can bring a further log into the window.
        let mut after = logs().map(before).max().unwrap_or_default();
        while let Some(log) = logs().find(|log| log.last_index() > after && before(log) < after) {
            after = before(log);
        }

        let committed = servers.iter().filter_map(|Server { state, .. }| {
            rules::membership_at(&state.log, after.min(state.commit_index))
        });
        let latest = committed.max_by_key(|(index, _)| *index);
        let configuration = latest.map_or(founders, |(_, membership)| membership.configuration);
        Window { after, configuration }
    }
}
