//! Forwarded requests, also while the leader hangs or is partitioned.

use crate::harness::{HARNESS, LONG_REQUESTS};
use quorate_kv::resp::Value;
use quorate_server_support::{Client, Cluster, Conditions};

/// Returns a client for each follower. The follower has already forwarded a write to the leader.
fn clients_of_followers(cluster: &Cluster, leader: usize) -> Vec<Client> {
    let others = (0..3).filter(|index| *index != leader);
    let mut clients: Vec<Client> = others.map(|index| cluster.connect(index)).collect();
    for client in &mut clients {
        assert_eq!(client.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    }
    clients
}

#[test]
fn all_servers_accept_all_commands() {
    let cluster = HARNESS.start("any_server", 3);
    for index in 0..3 {
        let mut client = cluster.connect(index);
        let key = format!("key{index}");
        assert_eq!(client.request(&["SET", &key, "some value"]).expect("a reply"), Value::OK);
        for other in 0..3 {
            let found = cluster.connect(other).request(&["GET", &key]).expect("a reply");
            assert_eq!(found, Value::bulk("some value"));
        }
        let count = i64::try_from(index).expect("a small number") + 1;
        assert_eq!(client.request(&["INCR", "count"]).expect("a reply"), Value::Integer(count));
        assert_eq!(client.request(&["DEL", &key, "none"]).expect("a reply"), Value::Integer(1));
        assert_eq!(client.request(&["GET", &key]).expect("a reply"), Value::Null);
    }
}

#[test]
fn forwarded_requests_survive_a_hanging_leader() {
    let cluster = HARNESS.with_failover().start_with("hangs", 3, &LONG_REQUESTS);
    check_forwarded_requests(&cluster, |leader| cluster.process(leader).pause());
}

#[test]
fn forwarded_requests_survive_an_isolated_leader() {
    let mut cluster = HARNESS.with_failover().prepare("cut_off", 3, &LONG_REQUESTS);
    cluster.use_proxies(1);
    cluster.start_all();
    let links = cluster.links.as_ref().expect("proxies");
    check_forwarded_requests(&cluster, |leader| {
        links.set(Conditions::CUT, |from, to| from == leader || to == leader);
    });
}

/// Injects a fault after which the leader does not answer, but all connections stay open. The
/// simulation checks that these requests end with its term, because that needs exact times.
fn check_forwarded_requests(cluster: &Cluster, fault: impl Fn(usize)) {
    let leader = cluster.leader();
    let (mut writers, mut readers) =
        (clients_of_followers(cluster, leader), clients_of_followers(cluster, leader));
    fault(leader);
    writers.iter_mut().for_each(|client| client.send(&["INCR", "b"]).expect("sent"));
    readers.iter_mut().for_each(|client| client.send(&["GET", "a"]).expect("sent"));
    let receive = |client: &mut Client| client.receive().expect("a reply");
    assert_eq!(Vec::from_iter(readers.iter_mut().map(receive)), ["1"; 2].map(Value::bulk));
    let counts = Vec::from_iter(writers.iter_mut().map(receive));
    assert!([1, 2].iter().all(|count| counts.contains(&Value::Integer(*count))), "{counts:?}");
}
