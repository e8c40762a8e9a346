//! No command makes the damage in a data directory worse, and all commands judge it alike.

use crate::harness::{HARNESS, run};
use crate::observe::status;
use crate::refusals::assert_refused;
use crate::repairs::{SHORT_LOG, damage, files, request, set};
use quorate_core::{AbstractAction, Entry, Payload, ServerId, Write};
use quorate_kv::resp::Value;
use quorate_runtime::NEWEST_VERSION;
use quorate_server::LogCommand;
use quorate_server_support::Cluster;
use quorate_support::wait_until;
use quorate_wal::{Options, Owner, RealFiles, Wal, save_snapshot, snapshots_in};
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

fn text(path: &Path) -> &str {
    path.to_str().expect("valid UTF-8")
}

fn snapshots(directory: &Path) -> Vec<PathBuf> {
    snapshots_in(&RealFiles, directory).expect("a directory")
}

fn segments(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).expect("a directory").map(|file| file.expect("one").path());
    let mut segments =
        Vec::from_iter(paths.filter(|path| path.extension() == Some("wal".as_ref())));
    segments.sort();
    segments
}

/// Writes to the only server until a condition holds between two snapshots.
fn write_until(server: &Cluster, what: &str, is_done: impl Fn() -> bool) {
    wait_until(what, || {
        set(server, 0, "filler", &"x".repeat(60_000));
        wait_until("no snapshot is under way", || {
            status(server, 0)["snapshot"]["next_bytes"].is_null()
        });
        is_done()
    });
}

fn write_until_snapshot(server: &Cluster) {
    let last = || status(server, 0)["snapshot"]["last_index"].clone();
    let before = last();
    write_until(server, "there is another snapshot", || last() != before);
}

/// Starts a single server, whose segments are short.
fn start(name: &str) -> Cluster {
    let options = [&SHORT_LOG[..], &["--segment-bytes", "64K"]].concat();
    let server = HARNESS.concurrent().start_with(name, 1, &options);
    set(&server, 0, "order", "paid");
    server
}

/// Returns a stopped server with several snapshots and segments.
fn stopped_server(name: &str) -> Cluster {
    let mut server = start(name);
    write_until_snapshot(&server);
    write_until_snapshot(&server);
    write_until(&server, "there are segments", || segments(&server.data(0)).len() >= 3);
    server.stop(0);
    assert!(snapshots(&server.data(0)).len() >= 2);
    server
}

/// Replaces the content of a directory.
fn fill(directory: &Path, content: &BTreeMap<PathBuf, Vec<u8>>) {
    let _ = fs::remove_dir_all(directory);
    fs::create_dir(directory).expect("writable");
    for (path, bytes) in content {
        fs::write(directory.join(path.file_name().expect("a name")), bytes).expect("writable");
    }
}

/// Returns the exit code of a rescue, and its sorted lines. They include the checksum of the data.
fn rescue(server: &Cluster, arguments: &[&str]) -> (Option<i32>, Vec<String>) {
    let new = server.directory.join("new");
    let _ = fs::remove_dir_all(&new);
    let command = ["restore", "--id=1", "--cluster=new", "--data", text(&new)];
    let (code, report, error) = run(&[&command, arguments].concat());
    assert_eq!(new.exists(), code == Some(0), "{error}");

    let mut lines = Vec::from_iter(report.lines().chain(error.lines()).map(String::from));
    lines.sort();
    (code, lines)
}

/// Returns whether the server starts. If so, it must have its data.
fn starts(server: &mut Cluster) -> bool {
    server.start_server(0, &[]);
    let mut process = server.servers[0].take().expect("a process");
    wait_until("it answers or ends", || process.has_ended() || server.info(0).is_some());
    if process.has_ended() {
        assert_eq!(process.wait().code(), Some(65), "{}", server.lines_since_start(0));
        return false;
    }

    server.servers[0] = Some(process);
    assert_eq!(request(server, 0, &["GET", "order"]), Value::bulk("paid"));
    server.kill(0);
    true
}

#[test]
fn each_missing_or_damaged_file_is_judged_alike_and_costs_no_other_file() {
    let mut server = stopped_server("each_file");
    let data = server.data(0);
    let intact = files(&data);
    let copy = server.directory.join("the intact copy");
    fill(&copy, &intact);

    let mut refusals = 0;
    for (path, is_missing) in intact.keys().flat_map(|path| [(path, true), (path, false)]) {
        let what = format!("{}, missing: {is_missing}", path.display());
        let mut damaged = intact.clone();
        let mut bytes = damaged.remove(path).expect("a file");
        if !is_missing && !bytes.is_empty() {
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
            damaged.insert(path.clone(), bytes);
        }
        fill(&data, &damaged);

        for options in [&[][..], &["--accept-damage"]] {
            let first = rescue(&server, &[&[text(&data), text(&copy)], options].concat());
            let second = rescue(&server, &[&[text(&copy), text(&data)], options].concat());
            assert_eq!(first, second, "{what}");
            let is_segment = path.extension() == Some("wal".as_ref());
            assert!(first.0 == Some(0) || (is_segment && options.is_empty()), "{what}: {first:?}");
        }

        let (verdict, listing, _) = run(&["log", text(&data)]);
        if starts(&mut server) {
            assert_eq!(verdict, Some(0), "{what}: {listing}");
            assert_eq!(snapshots(&data).len(), 1, "{what}: older snapshots are left");
        } else {
            refusals += 1;
            assert_eq!(verdict, Some(65), "{what}: {listing}");
            // An unfinished segment has no data.
            damaged.retain(|path, _| path.extension() != Some("tmp".as_ref()));
            let left = files(&data);
            assert!(damaged.iter().all(|(path, bytes)| left.get(path) == Some(bytes)), "{what}");
        }
    }
    assert!(refusals >= 5, "{refusals}");
}

#[test]
fn the_older_snapshot_survives_an_unusable_one_and_restores() {
    let server = stopped_server("older_snapshot");
    let data = server.data(0);
    let before = snapshots(&data);
    let [.., older, named] = &before[..] else { panic!("{before:?}") };

    // The checksums hold, so only the state machine objects.
    save_snapshot(&RealFiles, named, &mut |out| out.write_all(b"no store")).expect("writable");
    assert_refused(server.command(0), 65, &["the log begins after the snapshot"]);
    assert_eq!(snapshots(&data), before);

    damage(&data, "snap", "no store");
    let (code, lines) = rescue(&server, &[text(&data), "--accept-damage"]);
    assert!(code == Some(65) && lines[0].ends_with("`quorate snapshot DIR` lists"), "{lines:?}");
    assert_eq!(rescue(&server, &[text(older)]).0, Some(0));
}

/// Appends the entry with which a later release would raise the cluster version.
fn raise_version(directory: &Path) {
    let server = ServerId::new(1).expect("an id");
    let owner = Owner { cluster: "test".into(), server };
    let opened =
        Wal::<LogCommand>::open_for_server(RealFiles, directory, &owner, Options::SHORTEST);
    let (mut wal, held) = opened.expect("intact");

    let mut membership = held.log.last_membership().expect("a membership").clone();
    membership.version = NEWEST_VERSION + 1;
    let term = held.term;
    let write = Write {
        snapshot: None,
        truncate_to: held.log.last_index(),
        entries: vec![Entry { term, payload: Payload::Membership(Box::new(membership)) }],
        term,
        voted_for: held.voted_for,
        action: AbstractAction::BumpTerm { server, term },
    };
    wal.append(&[write]).expect("writable");
}

#[test]
fn a_later_cluster_version_is_refused_by_the_start_and_by_the_rescue() {
    let server = stopped_server("later_version");
    let data = server.data(0);
    let before = snapshots(&data);
    raise_version(&data);

    let reason = format!("the cluster has version {}", NEWEST_VERSION + 1);
    assert_refused(server.command(0), 65, &[&reason]);
    assert_eq!(snapshots(&data), before);

    let of_intact = rescue(&server, &[text(&data)]);
    damage(&data, "wal", "filler");
    let of_damaged = rescue(&server, &[text(&data), "--accept-damage"]);
    for (code, lines) in [of_intact, of_damaged] {
        assert!(code == Some(65) && lines[0].contains(&reason), "{lines:?}");
    }
}

/// The tests of the log try each subset. Here, another thread removes the segments.
#[test]
fn a_server_that_has_lost_old_segments_outlives_snapshots_and_a_restart() {
    let mut server = start("lost_segments");
    let data = server.data(0);
    write_until(&server, "there are segments", || segments(&data).len() >= 4);
    let old = segments(&data);
    for lost in [&old[0], &old[2]] {
        fs::remove_file(lost).expect("it exists");
    }

    (0..3).for_each(|_| write_until_snapshot(&server));
    wait_until("there is no problem", || status(&server, 0)["problems"][0].is_null());
    server.stop(0);
    assert!(starts(&mut server), "{}", server.lines(0));
}

#[test]
fn the_verdict_on_a_log_does_not_depend_on_the_reader_of_its_listing() {
    let mut server = start("listing");
    let data = server.data(0);
    // The listing of these keys, in which each byte is escaped, is longer than a pipe holds.
    let key = "\u{1}".repeat(60);
    let mut words = vec![key.as_str(); 900];
    words[0] = "DEL";
    assert_eq!(request(&server, 0, &words), Value::Integer(0));
    write_until(&server, "there are segments", || segments(&data).len() >= 4);
    let last = segments(&data).pop().expect("a segment");

    // The reader pauses while the server removes the rest of the log.
    let mut paused = HARNESS.command().arg("log").arg(&data).spawn().expect("started");
    paused.stdout.as_mut().expect("a pipe").read_exact(&mut [0]).expect("a listing");
    write_until(&server, "the segments are removed", || !last.exists());
    server.stop(0);
    let output = paused.wait_with_output().expect("ended");
    let listing = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && listing.contains("the log has changed"), "{listing}");

    let without_reader = || {
        let closed = io::pipe().expect("a pipe").1;
        HARNESS.command().arg("log").arg(&data).stdout(closed).status().expect("started").code()
    };
    assert_eq!(without_reader(), Some(0));
    damage(&data, "snap", "paid");
    assert_eq!(without_reader(), Some(65));
}
