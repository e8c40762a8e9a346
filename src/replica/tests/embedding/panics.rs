//! A panic in `apply` identifies its command.

use crate::{configs, folder, open_all};
use quorate_replica::{Index, Replica, StateMachine};
use quorate_runtime::sync::panic_text;
use std::panic::catch_unwind;

/// Replies with the index of a command, or panics if the command says so.
#[derive(Default)]
struct Indices;

impl StateMachine for Indices {
    type Command = bool;
    type Query = ();
    type Reply = Index;

    fn apply(&mut self, index: Index, must_panic: &bool) -> Index {
        assert!(!must_panic, "asked to");
        index
    }

    fn query(&self, (): &()) -> Index {
        Index::ZERO
    }
}

#[test]
fn a_panic_in_apply_names_its_index_also_in_a_replay_and_a_rescue() {
    let configs = configs("panic_index", 1);
    let replica = open_all::<Indices>(&configs).remove(0);
    let index = replica.write(false).expect("it leads").next();
    let message = format!("asked to (while applying log index {index})");

    replica.write(true).expect_err("it panics");
    assert_eq!(*replica.client().wait_stopped(), format!("it panicked: {message}"));
    drop(replica);

    // The replay applies earlier entries in the same batch.
    let restarted = open_all::<Indices>(&configs).remove(0);
    assert_eq!(*restarted.client().wait_stopped(), format!("it panicked: {message}"));
    drop(restarted);

    let survivors = [configs[0].data.clone()];
    let backup = folder("panic_index").join("backup");
    let panic =
        catch_unwind(|| Replica::rescue(&survivors, Indices, backup)).expect_err("it panics");
    assert_eq!(panic_text(panic.as_ref()), message);
}
