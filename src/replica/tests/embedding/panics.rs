//! A panic in `apply` identifies its command, and a panic of another thread stops the server.

use crate::{configs, find, folder, open_all};
use quorate_replica::{Index, Replica, StateMachine};
use quorate_runtime::sync::panic_text;
use serde::{Deserialize, Serialize, Serializer};
use std::panic::catch_unwind;
use std::thread;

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

/// A query or a reply whose encoding panics on the thread with this name.
#[derive(Clone, Debug, Deserialize)]
struct FailsOn(String);

impl Serialize for FailsOn {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        assert!(thread::current().name() != Some(&self.0), "asked to");
        serializer.serialize_newtype_struct("FailsOn", &self.0)
    }
}

#[derive(Default)]
struct Echo;

impl StateMachine for Echo {
    type Command = ();
    type Query = FailsOn;
    type Reply = ();

    fn apply(&mut self, _: Index, (): &()) {}

    fn query(&self, _: &FailsOn) {}
}

#[test]
fn a_panic_of_the_thread_for_requests_stops_the_server_with_its_cause() {
    let replicas = open_all::<Echo>(&configs("requests_panic", 3));
    let follower = &replicas[find(&replicas, false)];
    follower.read(FailsOn("requests".into())).expect_err("it panics");

    let cause = "its thread `requests` panicked: asked to";
    assert_eq!(&*follower.client().wait_stopped(), cause);
    let later = crate::block_on(follower.handle().write(())).expect_err("it has stopped");
    assert!(later.to_string().contains(cause), "{later}");
}
