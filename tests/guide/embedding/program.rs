//! Runs the first program of the guide on one server.

use super::{Prices, serve};
use crate::page::read;
use quorate_replica::{Config, Replica, ServerId};
use quorate_support::wait_until;
use std::path::Path;
use std::time::Duration;
use std::{fs, thread};

/// Returns the settings of a new cluster with one server.
pub(super) fn config(name: &str) -> Config {
    let data = Path::new(env!("CARGO_TARGET_TMPDIR")).join("embedding guide").join(name);
    let _ = fs::remove_dir_all(&data);
    let mut config = Config::new(name, ServerId::new(1).expect("not zero"), data, "127.0.0.1:0");
    config.create = true;
    config.log.segment_bytes = 1 << 20;
    config.timing.request_timeout = Duration::from_secs(60);
    config
}

pub(super) fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().expect("a runtime").block_on(future)
}

#[test]
fn the_tested_program_is_that_of_the_guide() {
    let page = read("src/guide/server/replicate_your_state_machine.md");
    let program = page.split("```").find_map(|block| block.strip_prefix("rust,no_run"));
    assert!(read("tests/guide/embedding/mod.rs").ends_with(program.expect("it has a program")));
}

#[test]
fn the_program_ends_with_the_reason_why_its_server_has_stopped() {
    let prices = Replica::open(config("ending"), Prices::default()).expect("it opens");
    let raft = prices.handle();
    let program = thread::spawn(move || serve(&prices).map_err(|error| error.to_string()));
    wait_until("it has read the price", || raft.status().metrics.requests.read_latency.count() > 0);

    block_on(raft.stop()).expect("it has not failed");
    wait_until("the program ends", || program.is_finished());
    let result = program.join().expect("no panic");
    assert_eq!(result, Err("the server has stopped: it was shut down".into()));
}
