//! Fills the memory for requests with slow and large clients, and checks that bystanders are served.
//!
//! This is the last phase of a run, when no fault can excuse an error. Each server gets another
//! share, or none, as while a limit is rolled out.

use crate::caller::Caller;
use crate::clock::{MILLISECOND, SECOND, Time};
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::process::Process;
use crate::violation::{BYSTANDERS_ARE_SERVED, Violation};
use crate::world::World;
use quorate_kv::resp::Value;
use quorate_runtime::{Budget, SMALL_REQUEST, versions};

/// The time between two actions of a client, and their number. That outlasts a wait for memory.
const TICK: Time = SECOND / 4;
const TICKS: usize = 12;

/// The length of the value that slow clients read.
const DOCUMENT: usize = 20_000;

/// The smallest share. Its reserve holds the requests of all bystanders, but not the first bytes of
/// all uploads.
const LEAST_SHARE: u64 = 16 * SMALL_REQUEST;

/// The first bytes of this many waiting uploads, 4 KiB each, overdraw that share. Even with the
/// downloads, they stay below twice its size, up to which small requests must not wait.
const MOST_UPLOADS: usize = 36;

impl World {
    /// Runs the phase, unless the cluster is so slow or its queues so short that they cause errors.
    pub(crate) fn check_bystanders(&mut self) -> Result<(), Violation> {
        let slowest = self.plan.sync.1.max(self.plan.latency.1).max(self.plan.lateness.1);
        let excuse = Excuse::first([
            (slowest > 20 * MILLISECOND, Excuse::SlowCluster),
            (self.plan.loss > 0, Excuse::PacketLoss),
            (self.thresholds.has_short_queues, Excuse::ShortQueues),
        ]);
        self.coverage.count(Rule::Bystanders, excuse);
        if slowest > 20 * MILLISECOND || self.plan.loss > 0 || self.thresholds.has_short_queues {
            return Ok(());
        }
        tracing::info!("slow and large clients arrive");
        let is_serving = |home: &usize| {
            self.machines[*home].is_serving && self.members.include(self.machines[*home].id)
        };
        let homes: Vec<usize> = self.places.iter().copied().filter(is_serving).collect();
        self.vary_shares(&homes);

        // After a large reply, a connection expects more of them.
        let mut bystanders: Vec<Caller> =
            homes.iter().filter_map(|home| self.call(*home)).collect();
        self.ask_all(&mut bystanders[..1], &["SET", "document", &"-".repeat(DOCUMENT)])?;
        self.ask_all(&mut bystanders, &["GET", "document"])?;

        let mut greedy: Vec<Caller> = homes.iter().flat_map(|home| self.crowd(*home)).collect();
        for tick in 0..TICKS {
            greedy.iter_mut().for_each(|caller| caller.transfer(1_000));
            self.ping_during_tick(&mut bystanders)?;
            self.ask_all(&mut bystanders, &[["GET", "DEL"][tick % 2], "bystander"])?;
        }

        drop(greedy);
        drop(bystanders);
        self.run(self.now + self.plan.request_timeout + SECOND, |_| false)?;
        homes.into_iter().try_for_each(|home| self.check_returned_memory(home))
    }

    fn vary_shares(&mut self, homes: &[usize]) {
        self.thresholds.budget = None;
        for home in homes {
            let requests = [LEAST_SHARE, 2 * LEAST_SHARE, u64::MAX][self.random.usize(..3)];
            if let Some(server) = self.machines[*home].process.as_mut().and_then(Process::server) {
                server.set_budget(Budget { requests, ..Budget::UNLIMITED });
            }
        }
    }

    /// Connects clients that download and upload more than they can before the phase ends.
    fn crowd(&mut self, home: usize) -> Vec<Caller> {
        let downloads = self.random.usize(..6);
        // Half of the crowds have the full size.
        let uploads = self.random.usize(..2 * MOST_UPLOADS).min(MOST_UPLOADS);
        let count = downloads + uploads;
        let mut crowd: Vec<Caller> = (0..count).filter_map(|_| self.call(home)).collect();
        // Only an allowance bounds the replies from a leader. Stale reads are bounded at any version.
        let has_allowances = self.committed_version() >= versions::ALLOWANCES;

        for (number, caller) in crowd.iter_mut().enumerate() {
            if number < downloads {
                let is_stale = self.random.bool() || !has_allowances;
                caller.queue(&[if is_stale { "READONLY" } else { "READWRITE" }]);
                (0..20).for_each(|_| caller.queue(&["GET", "document"]));
            } else {
                caller.queue(&["ECHO", &"-".repeat(self.random.usize(DOCUMENT..5 * DOCUMENT))]);
            }
        }
        crowd
    }

    /// Lets one tick pass, and requires a reply to PING on each connection. That command needs only
    /// memory, so it is late only if it has waited behind the large requests.
    fn ping_during_tick(&mut self, callers: &mut [Caller]) -> Result<(), Violation> {
        for caller in callers.iter_mut() {
            caller.queue(&["PING"]);
            caller.transfer(DOCUMENT);
        }
        self.run(self.now + TICK, |_| false)?;

        for caller in callers {
            caller.transfer(DOCUMENT);
            let failure = match caller.take_reply() {
                Some(Value::Error(why)) => why,
                Some(_) => continue,
                None => format!("no reply within {} ms", TICK / MILLISECOND).into(),
            };
            let why = format!("PING at {}: {failure}", self.machines[caller.home].id);
            return Err(Violation::new(BYSTANDERS_ARE_SERVED, why));
        }
        Ok(())
    }

    /// Sends a command on each connection, and requires its success.
    fn ask_all(&mut self, callers: &mut [Caller], words: &[&str]) -> Result<(), Violation> {
        callers.iter_mut().for_each(|caller| caller.queue(words));
        let mut waiting: Vec<&mut Caller> = callers.iter_mut().collect();
        let deadline = self.now + self.plan.request_timeout + 10 * SECOND;
        while !waiting.is_empty() {
            for caller in std::mem::take(&mut waiting) {
                caller.transfer(2 * DOCUMENT);
                let failure = match caller.take_reply() {
                    // A full store or log may refuse a write.
                    Some(Value::Error(why)) if !why.starts_with("OOM ") => why,
                    Some(_) => continue,
                    None if self.now >= deadline => "no reply".into(),
                    None => {
                        waiting.push(caller);
                        continue;
                    }
                };
                let why = format!(
                    "{} {} at {}: {failure}",
                    words[0], words[1], self.machines[caller.home].id
                );
                return Err(Violation::new(BYSTANDERS_ARE_SERVED, why));
            }
            let next = self.now + 10 * MILLISECOND;
            self.run(Time::MAX, |world| world.now >= next)?;
        }
        Ok(())
    }
}

#[test]
fn bystanders_are_served_in_a_cluster_that_has_no_allowances_yet() {
    use crate::plan::{Choices, Plan};

    // This run ends before its upgrade, and a follower with the least share has slow readers.
    let choices = Choices {
        servers: Some(3),
        rate: Some(300),
        duration: Some(std::time::Duration::from_secs(1)),
        audit: Some(false),
        ..Choices::default()
    };
    let plan = Plan::new(91, &choices);
    assert!(plan.upgrade_at.is_some() && plan.old_version < versions::ALLOWANCES);

    let violation = crate::checks::run(plan).violation;
    assert!(violation.is_none(), "{violation:?}");
}
