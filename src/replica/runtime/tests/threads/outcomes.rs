//! Outcomes: every accepted request gets exactly one.

use crate::common::{Journal, TIMEOUT};
use crate::fixture::SingleServer;
use crate::{Preemptions, in_every_order};
use quorate_runtime::memory::Disk;
use quorate_runtime::sync::{Condvar, Mutex};
use quorate_runtime::{Error, Operation, ReplySink, Request, Timer};
use std::sync::Arc;
use std::time::Duration;

type Outcomes = Vec<(u64, Result<u64, Error>)>;

/// Collects outcomes, and checks on each delivery that the write is durable.
struct Collector {
    disk: Disk<u64>,
    outcomes: Mutex<Outcomes>,
    delivered: Condvar,
}

impl Collector {
    fn new(disk: &Disk<u64>) -> Arc<Collector> {
        let (outcomes, delivered) = (Mutex::new(Vec::new()), Condvar::new());
        Arc::new(Collector { disk: disk.clone(), outcomes, delivered })
    }

    fn write(self: &Arc<Self>, tag: u64, command: u64) -> Request<Journal> {
        let sink: Arc<dyn ReplySink<u64>> = Arc::<Collector>::clone(self);
        Request { operation: Operation::Write(command), sink, tag }
    }

    /// Waits for `count` outcomes.
    fn wait_for(&self, count: usize) -> Outcomes {
        let is_short = |outcomes: &mut Outcomes| outcomes.len() < count;
        let outcomes = self.outcomes.lock();
        let outcomes = self.delivered.wait_timeout_while(outcomes, TIMEOUT, is_short);
        assert!(outcomes.len() >= count, "timed out waiting for {count} outcomes: {outcomes:?}");
        outcomes.clone()
    }

    fn outcomes(&self) -> Outcomes {
        self.outcomes.lock().clone()
    }
}

impl ReplySink<u64> for Collector {
    fn deliver(&self, tag: u64, outcome: Result<u64, Error>) {
        if let Ok(position) = &outcome {
            // The no-op precedes the commands.
            assert!(self.disk.entries() as u64 > *position, "acknowledged before it is durable");
        }
        self.outcomes.lock().push((tag, outcome));
        self.delivered.notify_one();
    }
}

/// At most 2 preemptions.
#[test]
fn outcomes_follow_the_order_of_the_log() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, disk, .. } = SingleServer::start_leader();
        let collector = Collector::new(&disk);
        assert_eq!(server.submit(&mut vec![collector.write(1, 10)]), Ok(()));
        let mut two = vec![collector.write(2, 20), collector.write(3, 30)];
        assert_eq!((server.submit(&mut two), two.len()), (Ok(()), 0));
        assert_eq!(collector.wait_for(3), [(1, Ok(1)), (2, Ok(2)), (3, Ok(3))]);
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 2 preemptions.
#[test]
fn shutdown_completes_accepted_requests_and_releases_their_sinks() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, disk, .. } = SingleServer::start_leader();
        // This client does not wait for its reply.
        drop(server.request(Operation::Write(1)).expect("there is room"));
        let collector = Collector::new(&disk);
        assert_eq!(server.submit(&mut vec![collector.write(1, 2)]), Ok(()));
        assert_eq!(server.shutdown(), Ok(()));
        assert_eq!(collector.outcomes(), [(1, Ok(2))]);
        assert_eq!(Arc::strong_count(&collector), 1, "the server still holds the sink");
    });
}

/// At most 2 preemptions.
#[test]
fn read_sees_acknowledged_write() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, .. } = SingleServer::start_leader();
        assert_eq!(server.propose(1), Ok(1));
        assert_eq!(server.read(()), Ok(1));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 2 preemptions.
#[test]
fn write_that_times_out_during_its_sync_has_one_outcome() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, disk, clock, .. } = SingleServer::start_leader();
        let collector = Collector::new(&disk);
        assert_eq!(server.submit(&mut vec![collector.write(1, 1)]), Ok(()));
        clock.advance(Duration::from_secs(60));
        // The timer may not be running yet.
        clock.fire(Timer::Requests);
        // The second write is accepted later, so it does not time out.
        assert_eq!(server.submit(&mut vec![collector.write(2, 2)]), Ok(()));
        let outcomes = collector.wait_for(2);
        assert!([Ok(1), Err(Error::InDoubt)].contains(&outcomes[0].1), "{outcomes:?}");
        assert_eq!(outcomes[1], (2, Ok(2)));
        assert_eq!(server.shutdown(), Ok(()));
        assert_eq!(collector.outcomes().len(), 2);
    });
}

/// At most 3 preemptions. The disk fails at the write of the term, of the no-op or of the command.
#[test]
fn disk_failure_stops_the_server_and_completes_every_request() {
    for good_writes in 0..3 {
        in_every_order(Preemptions::AtMost(3), move || fail_after(good_writes));
    }
}

fn fail_after(good_writes: usize) {
    let SingleServer { server, disk, clock, .. } = SingleServer::start();
    disk.fail_after(good_writes);
    let collector = Collector::new(&disk);
    assert!(clock.fire(Timer::Election));
    let reason = "the storage failed: the disk was told to fail";
    let failed = || Error::Stopped { reason: reason.into() };
    let outcome = match server.submit(&mut vec![collector.write(1, 1)]) {
        Ok(()) => collector.wait_for(1).remove(0).1,
        Err(refused) => Err(refused),
    };
    let was_refused = matches!(outcome, Err(Error::NotLeader { .. }));
    assert!(was_refused || outcome == Err(Error::InDoubt) || outcome == Err(failed()));
    if was_refused && good_writes == 2 {
        // There is no third write.
        assert_eq!(server.shutdown(), Ok(()));
    } else {
        assert_eq!(&*server.wait_stopped(), reason);
        assert_eq!(server.shutdown(), Err(failed()));
    }
    assert!(collector.outcomes().len() <= 1, "a second outcome");
    assert!(disk.entries() <= 1, "a write after a failed one");
}
