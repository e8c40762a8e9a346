//! Checks the stores of the servers against the reference.
//!
//! A server's store must equal the reference at the same index, with its keys, values, deadlines
//! and time, and so must its sessions. So the check covers a single server, a server that lags, and
//! a bug that all servers share.

use crate::address::machine_of;
use crate::clock::{SECOND, Time};
use crate::coverage::Rule;
use crate::deadlines::check_time;
use crate::excuse::Excuse;
use crate::quota::check_refused_keys;
use crate::reference::ReferenceStore;
use crate::violation::{KEYS_EXPIRE, STORES_AGREE, Violation, WRITES_TAKE_EFFECT_ONCE};
use crate::world::World;
use quorate_core::{Index, ServerId};
use quorate_kv::Store;
use quorate_peers::forwarding::Sessions;

/// The maximum number of comparisons in the fault phase. Each one reads all stores.
const COMPARISONS: u64 = 60;

impl World {
    /// Returns the last applied index and the store of each server, in the order of the indices.
    fn stores(&mut self) -> Vec<(Index, ServerId, Store)> {
        let stores = self.machines.iter_mut().filter_map(|machine| {
            let server = machine.process.as_mut()?.server()?;
            Some((server.client().status().last_applied, machine.id, server.store()))
        });
        let mut stores: Vec<_> = stores.collect();
        stores.sort_by_key(|(index, ..)| *index);
        stores
    }

    /// Compares the stores with the reference, if that is due.
    pub(crate) fn compare_stores_if_due(&mut self) -> Result<(), Violation> {
        if self.now < self.reference.due_at {
            return Ok(());
        }
        let period = (self.plan.duration.as_nanos() as Time / COMPARISONS).max(SECOND);
        self.reference.due_at = self.now + period;
        self.compare_stores()
    }

    /// Compares the store of each server with the reference at the same index, and checks that no
    /// write up to there was executed twice.
    pub(crate) fn compare_stores(&mut self) -> Result<(), Violation> {
        let stores = self.stores();
        let (reference, log) = (&mut self.reference, self.committed.lock());
        for (index, id, store) in stores {
            check_time(id, &store, log.exact_since, self.now)?;
            log.check_format("a snapshot", index, store.snapshot_version())?;
            let process = self.machines[machine_of(id)].process.as_mut();
            let server = process.and_then(|process| process.server());
            let runtime = server.map(|server| &server.runtime);
            let has_other_sessions = |expected: &Sessions<ReferenceStore>| {
                runtime
                    .and_then(|runtime| runtime.read_machine(|own| own.has_sessions_of(expected)))
                    == Some(false)
            };
            let why = match reference.state_at(&log, index) {
                Some(expected) if expected.machine().store != store => format!(
                    "at index {index}, the store of {id} differs from the committed log: it has \
                     {}; expected {}",
                    summary(&store),
                    summary(&expected.machine().store)
                ),
                Some(expected) if has_other_sessions(&expected) => {
                    format!("at index {index}, the sessions of {id} differ from the committed log")
                }
                Some(_) => continue,
                None => format!("{id} has applied index {index}, which is not committed"),
            };
            return Err(Violation::new(STORES_AGREE, why));
        }
        reference.keep_state();
        reference.quota.violation.take().map_or(Ok(()), Err)?;
        let Some((first, second)) = reference.repeated else { return Ok(()) };
        let why = format!("the write at index {first} was executed again at index {second}");
        Err(Violation::new(WRITES_TAKE_EFFECT_ONCE, why))
    }

    /// Returns whether the cluster has refused a write since this time, because it had forgotten
    /// whether the write had taken effect.
    pub(crate) fn has_forgotten_write(&mut self, since: Time) -> bool {
        let log = self.committed.lock();
        self.reference.advance(&log, log.last_index());
        self.thresholds.forget_writes() && self.reference.forgotten_at >= Some(since)
    }

    /// Checks the stores of an idle cluster, after all deadlines have passed.
    pub(crate) fn check_final_stores(&mut self) -> Result<(), Violation> {
        self.compare_stores()?;
        let stores = self.stores();
        let (Some((first, one, store)), Some((last, other, _))) = (stores.first(), stores.last())
        else {
            return Ok(());
        };
        if first != last {
            let why = format!("{one} and {other} differ: applied {first} and {last}");
            return Err(Violation::new(STORES_AGREE, why));
        }
        self.check_refused_keys()?;
        self.check_expiry(store)
    }

    /// Checks that no store has a key whose only write the quota has refused.
    pub(crate) fn check_refused_keys(&mut self) -> Result<(), Violation> {
        let stores = self.stores();
        stores.iter().try_for_each(|(.., store)| check_refused_keys(store, &self.recorder.refused))
    }

    /// Returns whether any server has a key with a deadline.
    pub(crate) fn has_deadlines(&mut self) -> bool {
        self.stores().iter().any(|(.., store)| store.expiring() > 0)
    }

    /// Checks that no key with a deadline is left.
    fn check_expiry(&mut self, store: &Store) -> Result<(), Violation> {
        let mut servers =
            self.machines.iter_mut().filter_map(|machine| machine.process.as_mut()?.server());
        // A full log also refuses the command that advances the time.
        let is_full = servers.any(|server| server.client().status().refuses_writes.is_some());
        let excuse = Excuse::first([(is_full, Excuse::FullLog)]);
        self.coverage.count(Rule::FinalExpiry, excuse);
        if is_full {
            return Ok(());
        }
        match store.expiring() {
            0 => Ok(()),
            count => {
                let why = format!("{count} keys are left, seconds after the last deadline");
                Err(Violation::new(KEYS_EXPIRE, why))
            }
        }
    }
}

/// Describes a store in a few numbers.
fn summary(store: &Store) -> String {
    format!("{} keys, {} deadlines and the time {}", store.len(), store.expiring(), store.time())
}

#[cfg(test)]
mod tests {
    use crate::plan::{Plan, SECOND};
    use crate::reference::Reference;
    use crate::testing::calm_plan;
    use crate::violation::QUOTA_HOLDS;
    use crate::world::World;

    #[test]
    fn store_stays_bounded_only_if_the_servers_have_their_quotas() {
        for (quota, expected) in [(Some(1_000), None), (None, Some(QUOTA_HOLDS))] {
            let mut world = World::new(Plan { rate: 100, ..calm_plan() });
            world.thresholds.quota = Some(1_000);
            world.reference = Reference::new(&world.thresholds);
            world.thresholds.quota = quota;
            world.start_all().expect("all servers start");
            let result = world.run(5 * SECOND, |_| false).and_then(|()| world.run_to_the_end());
            assert_eq!(result.err().map(|violation| violation.check), expected);
            assert_eq!(world.recorder.refused.is_empty(), quota.is_none());
        }
    }
}
