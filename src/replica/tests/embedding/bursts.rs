//! Bursts of small requests, beyond what a leader accepts at once.

use crate::application::{Counter, Data, SUM};
use crate::{begin, block_on, configs, open_all};
use quorate_replica::Replica;
use quorate_support::wait_until;

/// Begins this many writes and reads at each server. Checks that all succeed, and that each write
/// takes effect once and gets its own reply.
fn burst(replicas: &[Replica<Counter>], writes: usize, reads: usize) {
    let handles = Vec::from_iter(replicas.iter().map(Replica::handle));
    let in_turn = |count: usize| handles.iter().cycle().take(count * handles.len());
    let writes = Vec::from_iter(
        (1..)
            .zip(in_turn(writes))
            .map(|(amount, handle)| (amount, begin(handle.write(Data::Number(amount))))),
    );
    let reads = Vec::from_iter(in_turn(reads).map(|handle| begin(handle.read(SUM))));

    let mut replies = Vec::new();
    block_on(async {
        for (amount, write) in writes {
            match write.await {
                Ok(Data::Number(sum)) => replies.push((sum, amount)),
                other => panic!("write {amount}: {other:?}"),
            }
        }
        for read in reads {
            read.await.expect("it waits for room");
        }
    });

    replies.sort_unstable();
    let mut expected = 0;
    for (sum, amount) in replies {
        expected += amount;
        assert_eq!(sum, expected);
    }
    assert_eq!(replicas[0].read(SUM), Ok(Data::Number(expected)));
}

#[test]
fn a_handle_stays_within_each_limit_of_its_server() {
    for (client_mailbox, waiting_requests) in [(32, 1000), (1000, 32)] {
        let mut configs = configs("burst_at_one", 1);
        configs[0].limits.client_mailbox = client_mailbox;
        configs[0].limits.waiting_requests = waiting_requests;
        let replicas = open_all(&configs);
        burst(&replicas, 300, 300);

        let metrics = replicas[0].client().status().metrics;
        assert_eq!(metrics.requests_refused, 0);
        assert_eq!(metrics.requests.writes.busy + metrics.requests.reads.busy, 0);
    }
}

#[test]
fn bursts_at_all_servers_wait_for_room() {
    let mut configs = configs("bursts_at_all", 3);
    configs.iter_mut().for_each(|config| config.limits.waiting_requests = 128);
    let replicas = open_all(&configs);
    burst(&replicas, 300, 300);
}

#[test]
fn bursts_at_all_servers_wait_with_the_default_limits() {
    burst(&open_all(&configs("large_bursts", 3)), 10_000, 1_000);
}

#[test]
fn a_burst_waits_for_a_leader_with_lower_limits() {
    let mut configs = configs("small_leader", 2);
    configs[0].limits.waiting_requests = 32;
    let replicas = open_all(&configs);
    wait_until("the first server leads", || {
        replicas[1].client().hand_over();
        replicas[0].client().status().leads()
    });
    burst(&replicas, 200, 50);
}
