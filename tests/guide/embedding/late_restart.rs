//! Restarts the first program of the guide while the other server of its cluster is down.

use super::program::{block_on, config};
use super::{Prices, serve};
use quorate_replica::{Config, Replica, ServerId};
use quorate_support::{free_ports, wait_until};
use std::thread;
use std::time::Duration;

fn open(config: &Config) -> Replica<Prices> {
    Replica::open(config.clone(), Prices::default()).expect("it opens")
}

/// Bootstraps a cluster of two servers, stops it, and returns their settings.
fn stopped_pair(name: &str) -> [Config; 2] {
    let [mut first, mut second] = [1, 2].map(|number| {
        let mut config = config(&format!("{name}_{number}"));
        config.cluster = name.into();
        config.id = ServerId::new(number).expect("not zero");
        config.listen = format!("127.0.0.1:{}", free_ports(1)[0]);
        config
    });
    first.peers = vec![(second.id, second.listen.clone())];
    second.peers = vec![(first.id, first.listen.clone())];

    thread::scope(|scope| {
        let opening = scope.spawn(|| open(&second));
        let replica = open(&first);
        let _peer = opening.join().expect("no panic");
        wait_until("the cluster serves", || replica.read("tea".into()).is_ok());
    });
    [first, second]
}

#[test]
fn the_program_waits_for_a_peer_longer_than_a_request_would() {
    let [mut first, second] = stopped_pair("late_peer");
    first.timing.request_timeout = Duration::from_secs(5);
    let prices = open(&first);
    let raft = prices.handle();
    let program = thread::spawn(move || serve(&prices).map_err(|error| error.to_string()));
    block_on(raft.read("tea".into())).expect_err("it times out without a leader");

    let peer = open(&second);
    let has_price = || matches!(peer.read("tea".into()), Ok(Some(250)));
    wait_until("the program writes or ends", || program.is_finished() || has_price());
    assert!(!program.is_finished(), "{:?}", program.join());

    block_on(raft.stop()).expect("it has not failed");
    wait_until("the program ends", || program.is_finished());
}

#[test]
fn the_waiting_program_ends_with_its_server() {
    let [first, _] = stopped_pair("absent_peer");
    let prices = open(&first);
    let raft = prices.handle();
    let program = thread::spawn(move || serve(&prices).map_err(|error| error.to_string()));

    block_on(raft.stop()).expect("it has not failed");
    wait_until("the program ends", || program.is_finished());
    assert!(program.join().expect("no panic").is_err());
}
