//! An idle cluster removes each key whose deadline has passed, although no client reads it.

use crate::coverage::{Coverage, Rule};
use crate::time::Time;
use crate::violation::{KEYS_EXPIRE, Violation};
use crate::workload::history::locks;
use crate::world::World;
use crate::world::doubts::MAX_WIDTH;
use quorate_kv::{Query, Reply, Store};

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A full log also refuses the command that advances the time.
    FullLog,
    /// FLUSHDB has removed the keys, or no client has written any.
    EmptyStore,
}

/// Checks that no key with a deadline is left, seconds after the last one.
pub(crate) fn check(world: &World, coverage: &mut Coverage) -> Result<(), Violation> {
    let excuse = excuse(world);
    coverage.count(Rule::FinalExpiry, excuse);

    let count = world.expiring_keys();
    if excuse.is_none() && count > 0 {
        let why = format!("{count} keys are left, seconds after the last deadline");
        return Err(Violation::new(KEYS_EXPIRE, why));
    }
    Ok(())
}

/// Returns how much longer than other keys the remaining ones may live, if all of them are locks.
///
/// A doubt about the time makes the first deadline of a lock late. Its extension then asks for all
/// that remains, so the requested lifetime includes that delay.
pub(crate) fn extra_lifetime_of_locks(world: &World) -> Option<Time> {
    let has_other_keys = |store: &Store| store.expiring() > count_locks(store);
    if world.expiring_keys() == 0
        || world.stores().iter().any(|applied| has_other_keys(&applied.store))
    {
        return None;
    }
    world.doubts().iter().map(|doubt| doubt.width.min(MAX_WIDTH)).max()
}

fn count_locks(store: &Store) -> usize {
    let pattern = format!("{}*", locks::PREFIX);
    match store.query(&Query::Keys(pattern.as_str().into())) {
        Reply::Values(keys) => keys.len(),
        _ => 0,
    }
}

fn excuse(world: &World) -> Option<Excuse> {
    if world.statuses().any(|status| status.refuses_writes.is_some()) {
        return Some(Excuse::FullLog);
    }
    if world.stores().iter().all(|applied| applied.store.is_empty()) {
        return Some(Excuse::EmptyStore);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::coverage::Rule;
    use crate::plan::Plan;
    use crate::run::Simulation;
    use crate::testing::{ask, assert_judged, calm_plan, started, submit};
    use crate::time::SECOND;
    use quorate_core::Index;
    use quorate_kv::{Command, Condition, Deadline, Expiry};

    const KEYS: usize = 3000;

    /// Returns the last applied index of each server, and its number of keys.
    fn applied(simulation: &mut Simulation) -> Vec<(Index, usize)> {
        let servers = simulation.world.machines.iter_mut().map(|machine| {
            let server = machine.server();
            let server = server.expect("a server that serves clients");
            (server.watcher().report().status.last_applied, server.store().len())
        });
        servers.collect()
    }

    /// Sets keys that expire after 0 to 3 s.
    fn set_keys(simulation: &mut Simulation) {
        let keys = (0..KEYS).map(|number| Command::SetExpiring {
            key: format!("key:{number}").into_bytes().into(),
            value: number.to_string().as_str().into(),
            condition: Condition::Always,
            get: false,
            deadline: Some(Deadline { now: 0, expiry: Expiry::After(number as u64) }),
        });
        submit(simulation, keys);
    }

    #[test]
    fn a_key_with_a_deadline_violates_the_rule_until_it_is_removed() {
        let (mut simulation, leader) = started(Plan { clients: 0, ..calm_plan() });
        ask(&mut simulation, leader, &["SET lasting a", "SET brief b EX 1"]);
        assert!(check(&simulation.world, &mut simulation.coverage).is_err());

        simulation.run_for(3 * SECOND).expect("no violation");
        assert_eq!(check(&simulation.world, &mut simulation.coverage), Ok(()));
        assert_judged(&simulation, Rule::FinalExpiry);
    }

    #[test]
    fn keys_expire_at_the_same_index_and_an_idle_cluster_writes_nothing() {
        let mut simulation = Simulation::new(calm_plan());
        simulation.workload.has_load = false;
        simulation.world.start_all().expect("all servers start");
        let run = |simulation: &mut Simulation, seconds| {
            simulation.run_for(seconds * SECOND).expect("no violation");
            applied(simulation)
        };
        run(&mut simulation, 10);
        set_keys(&mut simulation);
        let some = run(&mut simulation, 1);
        assert!(some[0].1 > KEYS / 2 && some[0].1 < KEYS, "{some:?}");
        let none = run(&mut simulation, 5);
        assert!(none.iter().all(|server| *server == (none[0].0, 0)), "{none:?}");
        assert_eq!(run(&mut simulation, 60), none);
        // A server that replays its log comes to the same result.
        simulation.world.kill(0);
        simulation.world.start(0, false).expect("it starts");
        assert_eq!(run(&mut simulation, 5)[0].1, 0);
    }
}
