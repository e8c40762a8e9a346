//! Backups arrive where the user has said: behind links, in pipes and on standard output.

use crate::addresses::{backup, set};
use crate::harness::HARNESS;
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::symlink;
use std::process::{Command, Output};
use std::thread;

/// Returns a command that runs in the directory of a cluster.
fn command(cluster: &Cluster, line: &str) -> Command {
    let mut command = HARNESS.command();
    command.args(line.split(' ')).current_dir(&cluster.directory);
    command
}

fn backup_to(cluster: &Cluster, name: &str) -> Command {
    command(cluster, &format!("backup {} {name}", cluster.ports[0].clients))
}

fn succeed(command: &mut Command) -> Output {
    let output = command.output().expect("started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output
}

/// Runs a command with these bytes in a pipe on its standard input.
fn with_input(command: &mut Command, input: &[u8]) -> Output {
    let mut child = command.spawn().expect("started");
    // A command that refuses its input need not read all of it.
    let _ = child.stdin.take().expect("a pipe").write_all(input);
    child.wait_with_output().expect("it ends")
}

/// Returns the part of a report after the name of the file.
fn summary(report: &[u8]) -> String {
    let report = String::from_utf8_lossy(report);
    assert!(report.starts_with("SOUND: "), "{report}");
    report.rsplit(": ").next().expect("a summary").to_owned()
}

#[test]
fn a_backup_reaches_each_kind_of_destination() {
    let cluster = HARNESS.concurrent().start("backup_destinations", 1);
    set(&cluster, 0, "precious");
    let at = |name: &str| cluster.directory.join(name);
    let summary_of =
        |name: &str| summary(&succeed(&mut command(&cluster, &format!("snapshot {name}"))).stdout);

    fs::create_dir(at("volume")).expect("created");
    fs::write(at("volume/backup"), "yesterday").expect("written");
    symlink("volume/backup", at("link")).expect("linked");
    let report = succeed(&mut backup_to(&cluster, "link")).stdout;
    assert_eq!(summary(&report), summary_of("volume/backup"));
    assert!(at("link").is_symlink());

    succeed(Command::new("mkfifo").arg(at("pipe")));
    thread::scope(|scope| {
        let reader = scope.spawn(|| summary_of("pipe"));
        let report = succeed(&mut backup_to(&cluster, "pipe")).stdout;
        assert_eq!(summary(&report), reader.join().expect("it is intact"));
    });

    symlink("/proc/self/fd/1", at("descriptor")).expect("linked");
    let names: &[&str] = if cfg!(target_os = "linux") { &["-", "descriptor"] } else { &["-"] };
    for name in names {
        let redirected = File::create(at("output")).expect("created");
        let report = succeed(backup_to(&cluster, name).stdout(redirected)).stderr;
        assert_eq!(summary(&report), summary_of("output"), "{name}");
    }

    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    let unread = backup_to(&cluster, "-").stdout(writer).output().expect("started");
    assert_eq!(unread.status.code(), Some(73));
}

#[test]
fn a_restore_takes_only_a_whole_backup_from_standard_input() {
    let old = HARNESS.concurrent().start("piped_old", 1);
    // The backup has two pieces.
    for key in ["first", "second"] {
        let reply = old.connect(0).request(&["SET", key, &"x".repeat(600_000)]);
        assert_eq!(reply.expect("a reply"), Value::OK);
    }
    set(&old, 0, "precious");
    let data = succeed(&mut backup_to(&old, "-")).stdout;
    drop(old);

    let mut new = HARNESS.concurrent().prepare("piped_new", 1, &[]);
    let mut restore = command(&new, "restore - --id 1 --cluster test --data");
    restore.arg(new.data(0));
    for length in [0, data.len() / 2, data.len() - 1] {
        let refused = with_input(&mut restore, &data[..length]);
        let error = String::from_utf8_lossy(&refused.stderr);
        assert!(error.contains("standard input: offset") && error.contains("too early"), "{error}");
        assert_eq!(refused.status.code(), Some(65));
        assert!(!new.data(0).exists());
    }

    assert!(with_input(&mut restore, &data).status.success());
    new.start_server(0, &[]);
    new.leader();
    assert!(backup(&new, 0).expect("it leads").contains("precious"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the data limit of Linux")]
fn a_backup_holds_the_data_in_memory_once() {
    const DATA_MIB: usize = 40;
    const LIMIT_MIB: usize = DATA_MIB * 3 / 2;
    let cluster = HARNESS.concurrent().start("backup_memory", 1);
    let mut client = cluster.connect(0);
    let value = "x".repeat(1 << 20);
    for key in 0..DATA_MIB {
        let words = ["SET", &key.to_string(), &value];
        assert_eq!(client.request_until_done(&words, &["TRYAGAIN", "INDOUBT"]), Value::OK);
    }

    let script = format!("ulimit -d {} && exec \"$@\"", LIMIT_MIB << 10);
    let unlimited = backup_to(&cluster, "backup");
    let mut limited = Command::new("sh");
    limited.args(["-c", &script, "sh"]).arg(unlimited.get_program()).args(unlimited.get_args());
    succeed(limited.current_dir(&cluster.directory));
}
