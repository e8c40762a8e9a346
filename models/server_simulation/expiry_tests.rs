//! Tests that keys expire at the same index on all servers, even though their clocks differ.

use crate::plan::SECOND;
use crate::testing::{calm_plan, submit};
use crate::world::World;
use quorate_core::Index;
use quorate_kv::{Command, Condition, Deadline, Expiry};

const KEYS: usize = 3000;

/// Returns the last applied index of each server, and its number of keys.
fn applied(world: &mut World) -> Vec<(Index, usize)> {
    let servers = world.machines.iter_mut().map(|machine| {
        let server = machine.process.as_mut().and_then(|process| process.server());
        let server = server.expect("a server that serves clients");
        (server.watcher().report().status.last_applied, server.store().len())
    });
    servers.collect()
}

/// Sets keys that expire after 0 to 3 s.
fn set_keys(world: &mut World) {
    let keys = (0..KEYS).map(|number| Command::SetExpiring {
        key: format!("key:{number}").into_bytes().into(),
        value: number.to_string().as_str().into(),
        condition: Condition::Always,
        get: false,
        deadline: Some(Deadline { now: 0, expiry: Expiry::After(number as u64) }),
    });
    submit(world, keys);
}

#[test]
fn keys_expire_at_the_same_index_and_an_idle_cluster_writes_nothing() {
    let mut world = World::new(calm_plan());
    world.has_load = false;
    world.start_all().expect("all servers start");
    let run = |world: &mut World, seconds| {
        world.run(world.now + seconds * SECOND, |_| false).expect("no violation");
        applied(world)
    };
    run(&mut world, 10);
    set_keys(&mut world);
    let some = run(&mut world, 1);
    assert!(some[0].1 > KEYS / 2 && some[0].1 < KEYS, "{some:?}");
    let none = run(&mut world, 5);
    assert!(none.iter().all(|server| *server == (none[0].0, 0)), "{none:?}");
    assert_eq!(run(&mut world, 60), none);
    // A server that replays its log comes to the same result.
    world.kill(0);
    world.start(0, false).expect("it starts");
    assert_eq!(run(&mut world, 5)[0].1, 0);
}
