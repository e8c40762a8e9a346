//! Logs the start of a server, and the events of its peer connections.

use super::RefusalLog;
use crate::config::Config;
use crate::startup::Progress;
use quorate_peers::mesh::network::Event;
use quorate_wal::Recovered;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;
use tracing::Span;

/// Logs the content of a log that was just opened.
pub fn log_opened<C>(Recovered { term, log, notes, .. }: &Recovered<C>) {
    if let Some(trimmed) = &notes.trimmed {
        let (file, offset) = (trimmed.file.display(), trimmed.offset);
        tracing::warn!("trimmed a torn write: {file}, offset {offset}");
    }
    let (last, bytes) = (log.last_index(), notes.bytes);
    tracing::info!("opened its log: term {term}, last index {last}, {bytes} bytes");
}

/// Returns a function that logs the progress of a server that joins or bootstraps its cluster.
pub fn progress_log(config: &Config, log_connection: impl Fn(&Event)) -> impl Fn(Progress<'_>) {
    let (cluster, address) = (&config.cluster, config.join.as_deref().unwrap_or_default());
    move |progress| match progress {
        Progress::Joining => {
            tracing::info!("joins the cluster {cluster} of the server at {address}");
        }
        Progress::JoinDelayed(why) => tracing::warn!("cannot join at {address} yet: {why}"),
        Progress::Bootstrapping => tracing::info!(
            "bootstraps the cluster {cluster}, which starts when all of its servers are connected"
        ),
        Progress::Connection(event) => log_connection(event),
        Progress::Addresses(text) => tracing::warn!("{text}"),
    }
}

/// Logs an event of a peer connection, or passes the address and the reason of a refusal on.
pub fn log_connection(event: &Event, on_refused: impl FnOnce(&SocketAddr, &str)) {
    match event {
        Event::NotAdmitted { address, why } => on_refused(address, why),
        Event::Dialed { .. } | Event::Accepted { .. } => {
            tracing::info!("{event}")
        }
        Event::CannotAccept { .. } | Event::CannotSend { .. } => {
            tracing::error!("{event}")
        }
        Event::DialFailed { .. }
        | Event::Lost { .. }
        | Event::Ended { .. }
        | Event::Removed { .. }
        | Event::Unsendable { .. } => tracing::warn!("{event}"),
    }
}

/// Returns a function that logs all events of peer connections, within a span.
pub(crate) fn connection_log(span: Span) -> impl Fn(&Event) + Clone + Send + Sync {
    let refusals = Arc::new(RefusalLog::default());
    move |event| {
        let _entered = span.enter();
        log_connection(event, |address, why| refusals.write("peer", address, why, Instant::now()));
    }
}
