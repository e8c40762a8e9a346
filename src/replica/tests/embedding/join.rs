//! Replicas join a running cluster in the same process, and take over from its initial member.

use crate::example::Counter;
use quorate_replica::{
    ChangeProgress, ChangeResult, Config, Operation, Replica, ServerId, Successor,
};
use std::net::TcpListener;
use std::path::Path;
use std::time::{Duration, Instant};

/// The longest time that the test waits for an event.
const LIMIT: Duration = Duration::from_secs(30);

fn id(number: u32) -> ServerId {
    ServerId::new(number).expect("not zero")
}

/// Returns the configuration of a server at a free port.
fn config(number: u32) -> Config {
    let data = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("join_n{number}"));
    let _ = std::fs::remove_dir_all(&data);
    let free = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = free.local_addr().expect("it is bound").to_string();
    let mut config = Config::new("counters", id(number), data, address);
    // An election after a slow sync can take longer than the default.
    config.timing.request_timeout = LIMIT;
    config
}

/// Repeats a request until the cluster is as requested.
fn repeat(
    server: &Replica<Counter>,
    operation: &Operation,
    is_complete: impl Fn(&ChangeResult) -> bool,
) {
    let begun = Instant::now();
    loop {
        let progress = server.change(operation);
        if is_complete(&progress) {
            return;
        }
        assert!(begun.elapsed() < LIMIT, "{operation:?}: {progress:?}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Repeats a request to the leader until it is complete.
fn complete(leader: &Replica<Counter>, operation: &Operation) {
    repeat(leader, operation, |progress| matches!(progress, Ok(ChangeProgress::Done(_))));
}

#[test]
fn a_server_joins_and_takes_over() {
    let mut first = config(1);
    first.create = true;
    let first_address = first.listen.clone();
    let first = Replica::open(first, Counter(0)).expect("it bootstraps a cluster");
    assert_eq!(first.write(3), Ok(3));

    let mut second = config(2);
    second.join = Some(first_address);
    let second_address = second.listen.clone();
    let second = Replica::open(second, Counter(0)).expect("it joins the cluster");
    complete(&first, &Operation::Add(id(2), second_address));
    complete(&first, &Operation::Promote(id(2)));
    // The write is in doubt if the leader changes meanwhile.
    assert_eq!(second.write(4), Ok(7));
    // The second server may seem silent for a moment. Then the leader must be asked again.
    repeat(&first, &Operation::Transfer(Successor::Any), |_| second.leader() == Some(id(2)));
    complete(&second, &Operation::Remove(id(1)));
    first.shutdown().expect("it has not failed");
    assert_eq!(second.write(5), Ok(12));
}

#[test]
fn a_server_that_adds_itself_learns_that_a_member_must_do_it() {
    let mut first = config(3);
    first.create = true;
    let mut second = config(4);
    second.join = Some(first.listen.clone());
    second.timing.request_timeout = Duration::from_millis(50);
    let add = Operation::Add(id(4), second.listen.clone());
    let _first = Replica::open(first, Counter(0)).expect("it bootstraps a cluster");
    let second = Replica::open(second, Counter(0)).expect("it joins the cluster");

    let error = crate::block_on(second.handle().change(add)).expect_err("it is no member");
    assert!(error.to_string().contains("at a member of the cluster"), "{error}");
}
