//! Settings that cannot work are refused, instead of waiting for servers that never answer.

use crate::example::Counter;
use quorate_core::Addresses;
use quorate_replica::startup::Startup;
use quorate_replica::{Certificates, Config, Replica, ServerId};
use std::error::Error;
use std::fs::File;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

#[test]
fn address_without_a_port_is_refused_at_the_first_start() {
    let id = |number| ServerId::new(number).expect("not zero");
    let data = Path::new(env!("CARGO_TARGET_TMPDIR")).join("address_without_a_port");
    let _ = std::fs::remove_dir_all(&data);
    let mut config = Config::new("counters", id(1), data, "127.0.0.1:0");
    config.peers = vec![(id(2), "localhost".into())];
    config.create = true;
    let (sender, result) = mpsc::channel();
    thread::spawn(move || sender.send(Replica::open(config, Counter(0)).map(drop)));
    let result = result.recv_timeout(Duration::from_secs(20)).expect("an answer, not a bootstrap");
    let error = result.expect_err("no port").to_string();
    assert!(error.contains("\"localhost\" of n2 has no port; write host:port"), "{error}");
}

#[test]
fn an_address_beyond_loopback_needs_certificates_or_a_permission() {
    let mut config = crate::configs("beyond_loopback", 1).remove(0);
    config.listen = "0.0.0.0:0".into();
    let error = Replica::open(config.clone(), Counter(0)).map(drop).expect_err("it is open to all");
    assert!(error.to_string().contains("Certificates::new(true)"), "{error}");
    assert!(!config.data.exists(), "a refusal creates no log");

    config.certificates = Certificates::new(true);
    Replica::open(config, Counter(0)).expect("the remedy works");
}

#[test]
fn a_join_address_without_a_port_is_refused_at_the_first_start() {
    for address in ["localhost", ""] {
        let mut config = crate::configs("join_without_a_port", 1).remove(0);
        config.create = false;
        config.join = Some(address.into());
        let (sender, result) = mpsc::channel();
        thread::spawn(move || sender.send(Replica::open(config, Counter(0)).map(drop)));

        let result = result.recv_timeout(Duration::from_secs(20)).expect("an answer, not a wait");
        let error = result.expect_err("no port").to_string();
        assert!(error.contains(&format!("join: {address:?}; expected host:port")), "{error}");
    }
}

#[test]
fn the_sources_of_an_error_lead_to_that_of_the_system() {
    let mut config = crate::configs("sources", 1).remove(0);
    config.data = Path::new(env!("CARGO_MANIFEST_PATH")).join("below a file");
    let error = Replica::open(config, Counter(0)).map(drop).expect_err("no directory");
    let mut sources = std::iter::successors(error.source(), |error| (*error).source());
    assert!(sources.any(|source| source.is::<std::io::Error>()), "{error}");
}

#[test]
fn an_unusable_listener_fails_the_start_with_the_error_of_the_system() {
    let config = crate::configs("unusable-listener", 1).remove(0);
    let startup = Startup::<u64>::open_log(&config).expect("a new log");
    let file = File::create(config.data.with_file_name("not a socket")).expect("created");
    let listener = TcpListener::from(OwnedFd::from(file));
    let cause = listener.local_addr().expect_err("it is not a socket");

    let connected = startup.connect(listener, Addresses::default(), |_| {}, || true);
    let error = connected.map(drop).expect_err("it cannot listen");
    assert_eq!(error.to_string(), format!("the connections between servers cannot start: {cause}"));
}
