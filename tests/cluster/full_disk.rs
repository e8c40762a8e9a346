//! A server whose disk fills up.

use crate::harness::HARNESS;
use crate::load::{Load, LoadOptions};
use crate::refusals::assert_refused;
use quorate_support::{Process, wait_until};
use std::fs;
use std::io::Read;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

/// The server with its data on the small file system.
const SERVER: usize = 2;

/// The size of a file that fills the small file system partly, in bytes.
const BALLAST: usize = 3 << 20;

#[test]
#[ignore = "needs a small file system: cargo xtask test small-disk"]
fn a_server_stops_on_a_full_disk_and_restarts_with_free_space() {
    let disk = std::env::var_os("QUORATE_SMALL_DISK").expect("QUORATE_SMALL_DISK is set");
    let disk = PathBuf::from(disk);
    let ballast = disk.join("ballast");
    fs::write(&ballast, vec![1; BALLAST]).expect("enough space");
    let mut cluster = HARNESS.with_failover().prepare("full_disk", 3, &["--segment-bytes", "64K"]);
    cluster.set_data_directory(SERVER, disk.join("n3"));
    cluster.start_all();
    let options = LoadOptions {
        clients: 4,
        seed: 77,
        timeout: Duration::from_secs(4),
        max_pause: Duration::from_millis(20),
    };
    let load = Load::start(options, cluster.client_ports());
    // The log of the server grows until the disk is full.
    let mut process = cluster.servers[SERVER].take().expect("a running server");
    let status = process.wait();
    let lines = cluster.lines(SERVER);
    assert_eq!(status.code(), Some(70), "{lines}");
    let last = lines.lines().last().expect("a reason");
    for part in [
        "n3: the server has stopped: the storage failed: ",
        "make room for at least one more segment",
    ] {
        assert!(last.contains(part), "no {part:?} in the log: {lines}");
    }
    // The other servers are a majority.
    load.wait_for(300);
    let record = load.end();

    // Without free space, the server does not start and changes nothing.
    let rest = fs::write(disk.join("rest"), vec![1; 1 << 20]);
    assert!(rest.is_err(), "the file system is too large");
    let mut refused = Process(cluster.command(SERVER).spawn().expect("started"));
    let mut stderr = refused.0.stderr.take().expect("piped");
    let (status, mut text) = (refused.wait(), String::new());
    stderr.read_to_string(&mut text).expect("read");
    assert_eq!(status.code(), Some(73), "{text}");
    assert!(text.contains("make room for at least one more segment"), "{text}");

    fs::remove_file(ballast).expect("exists");
    let remount = |mode: &str| {
        let status = Command::new("mount").args(["-o", mode]).arg(&disk).status();
        assert!(status.expect("the system has mount").success(), "{mode}");
    };
    remount("remount,bind,ro");
    assert_refused(cluster.command(SERVER), 73, &["mount it with write access"]);
    remount("remount,bind,rw");
    cluster.start_server(SERVER, &[]);
    cluster.wait_until_caught_up(SERVER);
    // Without another server, the cluster needs this one.
    cluster.kill((SERVER + 1) % 3);
    wait_until("another server leads", || cluster.leader() != (SERVER + 1) % 3);
    let mut client = cluster.connect(SERVER);
    record.assert_nothing_lost(&mut client);
    record.assert_linearizable(&mut client);
}
