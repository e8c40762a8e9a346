//! Writes a server without the early entries of its logs, so that its size does not grow with a run.
//!
//! `log=[..976,1:c976]` omits the entries up to index 976. This notation is only for reading.

use quorate_cluster::notation::{Notation, Written};
use quorate_cluster::{Disk, Log, Server, State};
use quorate_core::{Index, LogPosition, Snapshot};

/// Returns the index after which both logs of a server have at least `kept` entries, or zero.
pub(crate) fn last_omitted(Server { state, disk }: &Server, kept: u64) -> Index {
    Index(state.log.last_index().min(disk.log.last_index()).0.saturating_sub(kept))
}

/// Returns the notation of a server without the entries up to an index.
pub(crate) fn notation(server: &Server, omitted: Index) -> String {
    if omitted == Index::ZERO {
        return server.to_string();
    }
    let Server { state, disk } = server;
    let short = Server {
        state: State {
            log: tail(&state.log, omitted),
            pending_writes: state.pending_writes.clone(),
            role: state.role.clone(),
            ..*state
        },
        disk: Disk {
            log: tail(&disk.log, omitted),
            pending_writes: disk.pending_writes.clone(),
            ..*disk
        },
    };
    let mut text = short.to_string();
    let logs = [("log", &state.log, &short.state.log), ("disk", &disk.log, &short.disk.log)];
    for (field, whole, tail) in logs {
        let (real, stand_in) = (whole.snapshot(), tail.snapshot());
        if real != stand_in {
            let real = match real.last.index {
                Index::ZERO => String::new(),
                _ => real.to_notation() + "+",
            };
            let stand_in = format!(" {field}={}+[", Written(stand_in));
            text = text.replacen(&stand_in, &format!(" {field}={real}[..{omitted},"), 1);
        }
    }
    text
}

/// Returns a log in which a snapshot stands in for the entries up to an index.
fn tail(log: &Log, index: Index) -> Log {
    let Some(entry) = log.get(index) else { return log.clone() };
    let last = LogPosition { term: entry.term, index };
    let mut tail = Log::from(Snapshot { last, membership: None });
    log.after(index, usize::MAX).for_each(|entry| tail.push(entry.clone()));
    tail
}
