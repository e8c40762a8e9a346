//! Produces the steps of an audit.

use super::documents::Documents;
use super::step::Step;
use crate::cli::shell::exit::{Exit, Failure};
use quorate_audit::{AuditedStep, observe};
use quorate_cluster::{Committed, History, Server};
use std::path::PathBuf;

/// The greatest index up to which the history is kept. No state with more entries fits into a file.
const MAX_INDEX: u64 = 2_000_000;

/// Audits recordings. The audit forgets committed entries, so this keeps a history of its own.
pub(super) fn export(
    directories: &[PathBuf],
    documents: &mut Documents<'_>,
) -> Result<(), Failure> {
    let (mut history, mut is_too_long) = (History::default(), false);
    let audited = observe(directories, &mut |AuditedStep { action, inputs, servers, .. }| {
        if documents.need_history() {
            is_too_long |= servers.iter().any(|server| server.state.commit_index.0 > MAX_INDEX);
            match action {
                _ if is_too_long => return,
                Some(_) => servers.iter().for_each(|server| extend(&mut history, server)),
                None => {
                    let servers: Vec<Server> = servers.iter().copied().cloned().collect();
                    history = History::assumed_of(&servers, |_| None);
                }
            }
        }
        let (number, action, history) = (*inputs, *action, &history);
        documents.add(&Step { number, action, note: None, servers, history, violated: &[] });
    });
    audited.map_err(|error| Failure::new(Exit::BadData, error))?;
    if is_too_long {
        let expected = format!("expected at most {MAX_INDEX} entries; try --mermaid instead");
        return Err(Failure::new(Exit::CannotWrite, format_args!("--itf: a long log; {expected}")));
    }
    Ok(())
}

/// Records that a server leads, and the entries that it is the first to commit.
fn extend(history: &mut History, Server { state, .. }: &Server) {
    let (known, term) = (history.commit_index(), state.current_term);
    if state.role.is_leader() {
        history.leaders.entry(term).or_default().insert(state.id);
    }
    if known < state.commit_index && known >= state.log.snapshot().last.index {
        let entries = state.log.after(known, state.commit_index.beyond(known) as usize);
        history.committed.extend(entries.map(|entry| Committed { entry: entry.clone(), term }));
    }
}
