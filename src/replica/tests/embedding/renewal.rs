//! The renewal of the session in which a handle writes.

use crate::application::{Counter, Data};
use crate::{configs, open_all};
use quorate_peers::forwarding::SessionCommand;
use quorate_replica::Replica;
use quorate_runtime::Operation;
use std::sync::Arc;

/// Commits copies of a command, bypassing the routers of the handle.
fn commit(replica: &Replica<Counter>, command: SessionCommand<Data>, count: usize) {
    let command = Arc::new(command);
    let submit = |_| replica.client().request(Operation::Write(Arc::clone(&command)));
    for reply in Vec::from_iter((0..count).map(submit)) {
        reply.expect("there is room").wait().expect("it leads");
    }
}

#[test]
fn only_registrations_during_an_idle_time_cost_a_new_session() {
    let replica = open_all::<Counter>(&configs("renewal", 1)).remove(0);
    let write = || drop(replica.write(Data::Number(1)).expect("it leads"));
    let catch_up = || replica.catch_up().expect("it leads");
    let entries_of = |call: &dyn Fn()| {
        let before = replica.client().status().last_index;
        call();
        replica.client().status().last_index.beyond(before)
    };
    write();
    catch_up();

    commit(&replica, SessionCommand::Always(Data::Number(1)), 10_000);
    assert_eq!(entries_of(&write), 1, "the writes of others evict nothing");

    for _ in 0..3 {
        commit(&replica, SessionCommand::RegisterClient, 1_000);
        assert_eq!(entries_of(&write), 1, "a busy writer pays nothing");
    }

    commit(&replica, SessionCommand::Register, 3_000);
    assert_eq!(entries_of(&write), 2);
    assert_eq!(entries_of(&write), 1);
    assert_eq!(entries_of(&catch_up), 1, "a barrier needs no live session");
}
