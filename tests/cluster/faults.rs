//! Forwarded requests, also while the leader hangs or is partitioned.

use crate::harness::{HARNESS, LONG_REQUESTS};
use quorate_kv::resp::Value;
use quorate_support::{Client, Cluster, Conditions};
use std::time::{Duration, Instant};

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
    let cluster = HARNESS.start_with("any_server", 3, &LONG_REQUESTS);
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
fn requests_end_with_the_term_of_a_hanging_leader() {
    in_one_of_three_attempts(|| {
        let cluster = HARNESS.start_with("hangs", 3, &LONG_REQUESTS);
        requests_end_with_the_term(&cluster, |leader| cluster.process(leader).pause())
    });
}

#[test]
fn requests_end_with_the_term_of_an_isolated_leader() {
    in_one_of_three_attempts(|| {
        let mut cluster = HARNESS.prepare("cut_off", 3, &LONG_REQUESTS);
        cluster.use_proxies(1);
        cluster.start_all();
        let links = cluster.links.as_ref().expect("proxies");
        requests_end_with_the_term(&cluster, |leader| {
            links.set(Conditions::CUT, |from, to| from == leader || to == leader);
        })
    });
}

/// A stall of the machine spoils one attempt. A request that outlasts its term spoils all of them.
fn in_one_of_three_attempts(attempt: impl Fn() -> Result<(), String>) {
    let errors: Vec<String> = (0..3).map_while(|_| attempt().err()).collect();
    assert!(errors.len() < 3, "{}", errors.join("\n"));
}

/// Injects a fault after which the leader does not answer, but all connections stay open. Followers
/// have forwarded requests to the leader. Returns an error if the timing was wrong, and panics after
/// a wrong reply.
fn requests_end_with_the_term(cluster: &Cluster, fault: impl Fn(usize)) -> Result<(), String> {
    let (leader, term) = cluster.leader_after(0);
    let (mut writers, mut readers) =
        (clients_of_followers(cluster, leader), clients_of_followers(cluster, leader));
    if cluster.leader_after(0) != (leader, term) {
        return Err("the term has ended before the fault".into());
    }
    let begun = Instant::now();
    fault(leader);
    for client in &mut writers {
        client.send(&["SET", "b", "1"]).expect("sent");
    }
    for client in &mut readers {
        client.send(&["GET", "a"]).expect("sent");
    }
    for client in &mut readers {
        assert_eq!(client.receive().expect("a reply"), Value::bulk("1"));
    }
    for client in &mut writers {
        // A write after the end of the term has waited for the next leader.
        let first = client.receive().expect("a reply");
        let is_in_doubt = matches!(&first, Value::Error(why) if why.starts_with("INDOUBT "));
        assert!(is_in_doubt || first == Value::OK, "{first:?}");
        assert_eq!(client.request(&["SET", "b", "2"]).expect("a reply"), Value::OK);
    }
    // Servers close a connection 3 s after its last heartbeat. The requests must end earlier.
    let took = begun.elapsed();
    cluster.leader_after(term);
    if took < Duration::from_millis(2900) {
        Ok(())
    } else {
        Err(format!("the requests took {took:?}"))
    }
}
