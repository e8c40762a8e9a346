//! Servers whose disks fill up. Such a server stops, says why, loses nothing, and continues when it is
//! restarted with room.

use crate::harness::{HARNESS, LONG_REQUESTS, ONE_LEADER};
use crate::load::{Load, LoadOptions};
use crate::membership::complete;
use crate::observe::metrics;
use crate::refusals::{assert_refused, prevent_snapshots};
use crate::systemd::is_restarted_after;
use quorate_kv::resp::Value;
use quorate_server_support::{Client, Cluster};
use quorate_support::{Process, wait_until};
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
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

/// The size of the file system that a test mounts for one server, in bytes.
const DISK_BYTES: usize = 32 << 20;

/// Mounts a file system in memory for the data of a server, and returns its path. The mount ends with
/// the namespace of the step.
fn mount_disk(cluster: &mut Cluster, server: usize) -> PathBuf {
    let disk = cluster.directory.join(format!("disk-{server}"));
    fs::create_dir_all(&disk).expect("created");
    let size = format!("size={DISK_BYTES}");
    let status =
        Command::new("mount").args(["-t", "tmpfs", "-o", &size, "none"]).arg(&disk).status();
    assert!(status.expect("the system has mount").success());
    cluster.set_data_directory(server, disk.join("data"));
    disk
}

/// Acts as another program that fills a disk, except for these bytes.
fn fill(disk: &Path, room: u64) {
    let file = disk.join("other");
    assert!(fs::write(&file, vec![1; DISK_BYTES]).is_err(), "the disk is too large");
    let file = fs::File::options().write(true).open(file).expect("it was created");
    let length = file.metadata().expect("it exists").len();
    file.set_len(length.saturating_sub(room)).expect("shortened");
}

/// Writes a new key each time, and remembers those that were acknowledged.
#[derive(Default)]
struct Writer {
    attempts: usize,
    acknowledged: Vec<String>,
}

impl Writer {
    fn value_of(key: &str) -> String {
        format!("{key:v<4000}")
    }

    /// Tries some writes, each at the next server. Returns whether all were acknowledged.
    fn write(&mut self, cluster: &Cluster) -> bool {
        (0..12).all(|_| {
            self.attempts += 1;
            let key = format!("key{}", self.attempts);
            let port = cluster.ports[self.attempts % 3].clients;
            let reply = Client::connect(port, Duration::from_secs(1))
                .and_then(|mut client| client.request(&["SET", &key, &Writer::value_of(&key)]));

            let is_acknowledged = reply.is_ok_and(|reply| reply == Value::OK);
            if is_acknowledged {
                self.acknowledged.push(key);
            }
            is_acknowledged
        })
    }
}

fn has_full_log(cluster: &Cluster, server: usize) -> bool {
    cluster.info(server).is_some_and(|info| info["log_state"] == "full")
}

/// Restarts each server that has exited, as the guide's unit would. Returns their number.
fn restart_exited(cluster: &mut Cluster) -> usize {
    let mut count = 0;
    for server in 0..3 {
        let Some(mut process) = cluster.servers[server].take_if(Process::has_ended) else {
            continue;
        };
        let code = process.wait().code().expect("no signal");
        let lines = cluster.lines_since_start(server);
        assert!(is_restarted_after(code), "{code}: {lines}");
        assert!(lines.lines().last().is_some_and(|last| last.contains("make room")), "{lines}");

        cluster.start_server(server, &[]);
        count += 1;
    }
    count
}

#[test]
#[ignore = "needs a small file system: cargo xtask test small-disk"]
fn restarts_with_room_bring_back_every_server_and_every_write() {
    let options = ["--segment-bytes", "64K", "--max-log-bytes", "4M"];
    let mut cluster = HARNESS.with_failover().prepare("full_disks", 3, &options);
    let mut disks = [0, 1, 2].map(|server| mount_disk(&mut cluster, server));
    cluster.start_all();
    let mut random = fastrand::Rng::with_seed(131);
    let mut writer = Writer::default();
    let mut stops = 0;

    // The log reaches the size for a snapshot after a few rounds.
    for full_disks in [1, 2, 3, 1, 2, 3, 3, 3] {
        random.shuffle(&mut disks);
        let full = &disks[..full_disks];
        for disk in full {
            for _ in 0..random.usize(..4) {
                writer.write(&cluster);
            }
            fill(disk, random.u64(..400_000));
        }

        // The first restart comes before anybody has made room.
        wait_until("a server stops, or the limit of the log ends the writes first", || {
            writer.write(&cluster);
            let restarted = restart_exited(&mut cluster);
            stops += restarted;
            restarted > 0 || (0..3).any(|server| has_full_log(&cluster, server))
        });
        writer.write(&cluster);

        for disk in full {
            fs::remove_file(disk.join("other")).expect("it exists");
        }
        wait_until("each server serves writes", || {
            restart_exited(&mut cluster);
            writer.write(&cluster)
        });
    }

    assert!(stops > 0, "no disk was ever really full");
    for server in 0..3 {
        cluster.wait_until_caught_up(server);
        let mut client = cluster.connect(server);
        client.request(&["READONLY"]).expect("a reply");
        for key in &writer.acknowledged {
            let value = client.request(&["GET", key]).expect("a reply");
            assert_eq!(value, Value::bulk(Writer::value_of(key).as_str()), "n{}", server + 1);
        }
    }
}

/// Sends small writes, and returns the first error besides those of an election.
fn write_until_error(cluster: &Cluster, server: usize, count: usize) -> Option<String> {
    let mut client = cluster.connect(server);
    (0..count).find_map(|_| {
        match client.request_until_done(&["SET", "small", "1"], &["TRYAGAIN"]) {
            Value::Error(why) => Some(why.into_owned()),
            _ => None,
        }
    })
}

/// Equal entries do not make equal logs, because each batch is padded. Here n3 has faster syncs than
/// the others, and catches up in large batches.
#[test]
#[ignore = "needs a small file system: cargo xtask test small-disk"]
fn failing_snapshots_end_only_writes_and_raise_an_alert() {
    let options = [&ONE_LEADER[..], &LONG_REQUESTS, &["--max-log-bytes", "1M"]].concat();
    let options = [&options[..], &["--segment-bytes", "1M"]].concat();
    let mut cluster = HARNESS.with_failover().prepare("full_logs", 3, &options);
    mount_disk(&mut cluster, SERVER);
    cluster.start_all();
    (0..3).for_each(|server| drop(prevent_snapshots(&cluster, server)));

    cluster.stop(SERVER);
    assert_eq!(write_until_error(&cluster, 0, 700), None);
    cluster.start_server(SERVER, &[]);
    let assert_full = |cluster: &Cluster| {
        let error = write_until_error(cluster, 0, 5_000);
        assert!(error.as_ref().is_some_and(|why| why.starts_with("OOM")), "{error:?}");
    };
    assert_full(&cluster);

    // Its shorter log lets n3 take writes as a leader, beyond the limit of the others.
    wait_until("n3 has filled its log", || {
        assert_full(&cluster);
        has_full_log(&cluster, SERVER)
    });

    // The alert QuorateProblem reads this metric.
    let (lost, term) = cluster.leader_after(0);
    let follower = (lost + 1) % 3;
    let problems = || metrics(cluster.http_port(follower)).value("quorate_problems", "", &[]);
    wait_until("a follower reports its snapshots", || problems() > 0.0);

    cluster.kill(lost);
    cluster.leader_after(term);
    let read = cluster.connect(follower).request_until_done(&["GET", "small"], &["TRYAGAIN"]);
    assert_eq!(read, Value::bulk("1"));
    let new = cluster.join();
    cluster.wait_for_line(new, "serves clients");
    complete(&cluster, &format!("MEMBER REPLACE {} {}", lost + 1, cluster.server_at(new)));
}
