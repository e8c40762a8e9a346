//! The guide's recipe for a task that runs on the leader and reads its local state.

use super::program::{block_on, config};
use quorate_replica::{
    Handle, HandleError, Index, Replica, Replicated, StateMachine, Status, Term,
};
use std::thread;
use std::time::Duration;
use tokio::sync::watch;

/// Waits until this server leads and has applied all earlier writes. Returns its term.
async fn lead<M: Replicated>(raft: &Handle<M>) -> Result<Term, HandleError> {
    loop {
        let elected = raft.wait(Status::leads).await?;
        raft.catch_up().await?;

        // Another server may have been elected meanwhile.
        let status = raft.status();
        if status.leads() && status.term == elected.term {
            return Ok(status.term);
        }
    }
}

/// Publishes the number of its commands. They are slow, so that a replay takes several batches.
struct SlowCounter(watch::Sender<u64>);

impl StateMachine for SlowCounter {
    type Command = ();
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, (): &()) {
        thread::sleep(Duration::from_millis(20));
        self.0.send_modify(|count| *count += 1);
    }

    fn query(&self, (): &()) {}
}

#[test]
fn the_task_of_a_restarted_leader_sees_every_acknowledged_write() {
    let config = config("leader_task");
    let replica =
        Replica::open(config.clone(), SlowCounter(watch::Sender::new(0))).expect("it opens");
    for _ in 0..10 {
        replica.write(()).expect("it leads");
    }
    drop(replica);

    let (published, local) = watch::channel(0);
    let restarted = Replica::open(config, SlowCounter(published)).expect("it opens");
    block_on(lead(&restarted.handle())).expect("it is the only server");
    assert_eq!(*local.borrow(), 10);
}
