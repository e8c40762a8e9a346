//! The log messages of a server, through `tracing`. `quorate serve` uses the same ones.
//!
//! Elections and connections arrive as events. Everything else is polled.

mod certificates;
mod connections;
mod elections;
mod membership;
mod monitor;
mod rate_limit;
mod refusals;

pub use certificates::{CertificateReminder, missing_client_auth, near_expiry};
pub(crate) use connections::connection_log;
pub use connections::{log_connection, log_opened, progress_log};
pub use elections::{EventLog, log_election_causes};
pub use monitor::{Monitor, POLL};
pub use rate_limit::RateLimit;
pub use refusals::RefusalLog;

use quorate_core::ServerId;
use quorate_peers::certificates::Certificates;
use quorate_peers::forwarding::{PeerLinks, Replicated};
use quorate_runtime::mailbox::StopSignal;
use quorate_runtime::sync::log_safely;
use quorate_runtime::sync::thread::{self, JoinHandle};
use quorate_runtime::{Client, SNAPSHOT_INTERVAL, SnapshotRule};
use std::io;
use std::sync::Arc;
use std::time::Instant;
use tracing::Span;

const LONG_HISTORY: &str = "the commands since the last snapshot take over 96 MiB of memory, and \
    can take much more; implement `freeze` and `read`, and let `StateMachine::snapshot_rule` return \
    `SnapshotRule::BoundedMemory`";

/// Returns a list like `n1, n2`.
pub fn names(servers: impl IntoIterator<Item = ServerId>) -> String {
    servers.into_iter().map(|id| id.to_string()).collect::<Vec<_>>().join(", ")
}

/// Returns the span of a replica's messages. It has the highest level, so no filter drops it alone.
pub(crate) fn span(server: ServerId) -> Span {
    tracing::error_span!("replica", %server)
}

/// The thread that logs the events and the status of a server. Dropping this waits for its last lines.
pub(crate) struct Watch {
    stop: Arc<StopSignal>,
    thread: Option<JoinHandle<()>>,
}

impl Watch {
    pub(crate) fn start<M: Replicated>(
        client: Client<M>,
        links: &Arc<PeerLinks<M>>,
        certificates: Certificates,
    ) -> io::Result<Watch> {
        let stop = Arc::new(StopSignal::new());
        let stopped = Arc::clone(&stop);
        let links = Arc::clone(links);
        let run = move || {
            let _entered = span(client.status().id).entered();
            let mut watched = Watched::new(client, links, certificates);
            let mut is_ended = false;
            loop {
                let mut is_running = true;
                log_safely(|| is_running = watched.log_changes());
                if !is_running {
                    return;
                }
                if is_ended {
                    return log_safely(|| tracing::info!("stops"));
                }
                is_ended = stopped.wait_for(POLL).is_err();
            }
        };
        let thread = thread::Builder::new().name("monitor".into()).spawn(run)?;
        Ok(Watch { stop, thread: Some(thread) })
    }
}

/// A server, and what has been logged about it.
struct Watched<M: Replicated> {
    client: Client<M>,
    links: Arc<PeerLinks<M>>,
    certificates: Certificates,
    events: EventLog,
    /// `None` until its first lines are written.
    monitor: Option<Monitor>,
    expiry: CertificateReminder,
    usage: CertificateReminder,
    may_warn_of_history: bool,
}

impl<M: Replicated> Watched<M> {
    fn new(client: Client<M>, links: Arc<PeerLinks<M>>, certificates: Certificates) -> Watched<M> {
        Watched {
            client,
            links,
            certificates,
            events: EventLog::default(),
            monitor: None,
            expiry: CertificateReminder::default(),
            usage: CertificateReminder::default(),
            may_warn_of_history: M::snapshot_rule() == SnapshotRule::DiskLimit,
        }
    }

    /// Logs what has happened since the last call. Returns whether the server still runs.
    fn log_changes(&mut self) -> bool {
        let (events, lost) = self.client.take_logged_events();
        let status = self.client.status();
        let monitor = self.monitor.get_or_insert_with(|| Monitor::new(&status));
        log_election_causes(&self.client.take_election_causes());
        self.events.write(&events, lost);

        let now = Instant::now();
        monitor.note_other_timeouts(self.links.voter_with_other_timeouts());
        if !monitor.update(&status, &self.client.problems(), &self.links.duplicates(now)) {
            return false;
        }

        self.expiry.update(&self.certificates, now, near_expiry);
        self.usage.update(&self.certificates, now, |own| missing_client_auth(own, &status));
        if self.may_warn_of_history && self.client.memory().log() > SNAPSHOT_INTERVAL {
            self.may_warn_of_history = false;
            tracing::warn!("{LONG_HISTORY}");
        }
        true
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.stop.close();
        // A panic has been reported on standard error.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
