//! The thread that watches the driver, and sends the probes of a follower.
//!
//! Its findings expire unless it renews them. So a server becomes unready whichever thread hangs,
//! and no reader waits for one.

use super::catch_up::{CatchUp, Probe};
use crate::state_machine::{Machine, SharedStore};
use quorate_core::Index;
use quorate_kv::{Query, Reply};
use quorate_peers::forwarding::{PendingBatch, Requests, RouteError, Router, SessionReply};
use quorate_runtime::mailbox::StopSignal;
use quorate_runtime::sync::Mutex;
use quorate_runtime::sync::thread::{self, JoinHandle};
use quorate_runtime::{Client, RoleName, Status};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often the thread looks at the server.
const POLL: Duration = Duration::from_millis(50);
/// The time for which a finding counts, unless [`MAX_LAG_HEARTBEATS`] take longer.
const MAX_LAG: Duration = Duration::from_secs(5);
const MAX_LAG_HEARTBEATS: u32 = 20;
/// The interval between the probes of a follower whose last success is recent, and of any other.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The times at which the findings expire.
#[derive(Clone, Copy)]
struct Expiry {
    running: Instant,
    caught_up: Instant,
}

/// The findings of a watchdog. A simulated server has none, and passes both checks.
#[derive(Default)]
pub(crate) struct Findings(Mutex<Option<Expiry>>);

impl Findings {
    /// Returns whether the driver has finished no batch for too long.
    pub(super) fn is_hung(&self, now: Instant) -> bool {
        self.get().is_some_and(|expiry| now >= expiry.running)
    }

    /// Returns whether the server may lack entries that were committed a moment ago.
    pub(super) fn is_behind(&self, now: Instant) -> bool {
        self.get().is_some_and(|expiry| now >= expiry.caught_up)
    }

    fn get(&self) -> Option<Expiry> {
        *self.0.lock()
    }

    fn set(&self, expiry: Expiry) {
        *self.0.lock() = Some(expiry);
    }
}

/// Returns whether a server has applied an entry of its term, and so all that earlier leaders have
/// committed [Ongaro14 §6.4].
pub(super) fn has_applied_its_term(status: &Status) -> bool {
    let last = status.log_terms.last();
    last.is_some_and(|last| last.term == status.term && last.first_index <= status.last_applied)
}

/// The handle of the thread. Dropping it ends the thread.
pub(crate) struct Watchdog {
    stop: Arc<StopSignal>,
    thread: Option<JoinHandle<()>>,
}

impl Watchdog {
    pub(crate) fn start(
        client: Client<Machine>,
        router: Router<SharedStore>,
        findings: Arc<Findings>,
        heartbeat: Duration,
    ) -> io::Result<Watchdog> {
        let (now, max_lag) = (Instant::now(), MAX_LAG.max(MAX_LAG_HEARTBEATS * heartbeat));
        findings.set(Expiry { running: now + max_lag, caught_up: now });
        let stop = Arc::new(StopSignal::new());
        let stopped = Arc::clone(&stop);
        let run = move || {
            let mut watch = Watch {
                client,
                router,
                max_lag,
                catch_up: CatchUp::new(heartbeat, max_lag, now),
                batches: 0,
                last_batch: now,
                probe: None,
                last_probe: now,
            };
            while stopped.wait_for(POLL).is_ok() {
                findings.set(watch.turn(Instant::now()));
            }
        };
        let thread = thread::Builder::new().name("watchdog".into()).spawn(run)?;
        Ok(Watchdog { stop, thread: Some(thread) })
    }

    /// Ends the thread, and waits for it.
    pub(crate) fn stop(&mut self) {
        self.stop.close();
        // A panic has been reported on standard error.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        self.stop();
    }
}

/// The state of the thread.
struct Watch {
    client: Client<Machine>,
    router: Router<SharedStore>,
    max_lag: Duration,
    catch_up: CatchUp,
    /// The number of batches of the driver, and the time of its last change.
    batches: u64,
    last_batch: Instant,
    /// The probe without a result, and its read.
    probe: Option<(Probe, PendingBatch<SharedStore>)>,
    last_probe: Instant,
}

impl Watch {
    fn turn(&mut self, now: Instant) -> Expiry {
        self.poll_probe(now);
        let (view, status) = (self.client.leader_view(), self.client.status());
        if view.batches != self.batches {
            (self.batches, self.last_batch) = (view.batches, now);
        } else if now >= self.last_batch + PROBE_INTERVAL {
            // Without heartbeats, the driver may merely be idle.
            self.client.wake();
        }
        self.catch_up.update(&view, status.last_applied, now);
        let is_recent = now + self.max_lag / 2 < self.catch_up.until;
        let interval = if is_recent { PROBE_INTERVAL } else { RETRY_INTERVAL };
        let is_due = self.probe.is_none() && now >= self.last_probe + interval;
        if status.leader.is_some() && has_applied_its_term(&status) {
            if status.role == RoleName::Leader {
                self.catch_up.until = self.last_batch + self.max_lag;
            } else if is_due {
                let read = Requests::Reads(vec![Query::last_index()]);
                let probe = self.catch_up.begin(&view, now);
                let mut read = PendingBatch::start(read, 0, now, &mut self.router);
                // Even a refusal shows that the leader is alive, if it comes in time.
                read.fail_when_busy();
                self.probe = Some((probe, read));
                self.last_probe = now;
            }
        }
        // This server may have become the leader during a probe.
        self.router.submit();
        Expiry { running: self.last_batch + self.max_lag, caught_up: self.catch_up.until }
    }

    fn poll_probe(&mut self, now: Instant) {
        let Some((probe, mut read)) = self.probe.take() else { return };
        match read.advance(now, &mut self.router).as_deref() {
            None => self.probe = Some((probe, read)),
            Some([Ok(SessionReply::Reply(Reply::Integer(index)))]) => {
                self.catch_up.answer_with(probe, Index(index.cast_unsigned()));
            }
            Some([result @ (Ok(_) | Err(RouteError::Busy))]) => {
                self.catch_up.answer(probe, result.is_err(), &self.client.leader_view());
            }
            Some(_) => {}
        }
    }
}
