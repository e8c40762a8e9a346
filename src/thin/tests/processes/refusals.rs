//! The errors of the command line. None of them changes a file.

use crate::HARNESS;
use crate::cluster::Cluster;
use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

#[track_caller]
fn assert_refused(folder: &Path, arguments: &str, expected: &str) {
    let before = files(folder);
    let output = HARNESS.command().args(arguments.split(' ')).current_dir(folder).output().unwrap();

    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.starts_with("error: ") && error.contains(expected), "{arguments}: {error}");
    assert_eq!(output.status.code(), Some(1), "{arguments}");
    assert_eq!(files(folder), before, "{arguments}");
}

#[test]
fn init_refuses_bad_arguments_and_existing_files() {
    let cluster = Cluster::init("init", 1);
    let pairs = (1..=8).map(|id| format!(" 127.0.0.1:1{id},127.0.0.1:2{id}"));
    let eight_servers = format!("init new 1{}", pairs.collect::<String>());
    for (arguments, expected) in [
        ("init n1.log 1", "n1.log: the file exists"),
        ("init new 0", "expected a number from 1 to 3"),
        ("init new n1", "expected a number from 1 to 3"),
        ("init new 4", "expected a number from 1 to 3"),
        ("init new 1 127.0.0.1:1,127.0.0.1:1", "an address appears twice"),
        ("init new 1 127.0.0.1:1", "expected two addresses"),
        ("init new 1 127.0.0.1:1,localhost:2", "expected an IP address and a port"),
        ("init new 1 127.0.0.1:0,127.0.0.1:2", "expected an IP address and a port"),
        (&eight_servers, "expected 1 to 7 servers"),
    ] {
        assert_refused(&cluster.folder, arguments, expected);
    }

    for arguments in ["init", "init --help 1", "run missing.log --trace"] {
        let mut command = HARNESS.command();
        command.args(arguments.split(' ')).current_dir(&cluster.folder);
        assert_eq!(command.output().unwrap().status.code(), Some(64), "{arguments}");
    }
}

#[test]
fn init_warns_only_of_the_ports_of_outgoing_connections() {
    let folder = HARNESS.directory("high ports");
    for (file, pairs, is_warned) in [
        ("low", "127.0.0.1:32767,127.0.0.1:7001", false),
        ("peer", "127.0.0.1:32768,127.0.0.1:7001", true),
        ("client", "127.0.0.1:7101,127.0.0.1:50051", true),
    ] {
        let mut init = HARNESS.command();
        let output = init.args(["init", file, "1", pairs]).current_dir(&folder).output().unwrap();
        assert!(output.status.success() && folder.join(file).exists());
        assert_eq!(output.stderr.starts_with(b"warning: "), is_warned, "{pairs}");
        assert_eq!(output.stderr.is_empty(), !is_warned, "{pairs}");
    }
}

#[test]
fn run_refuses_files_and_ports_that_it_cannot_use() {
    let cluster = Cluster::init("run", 3);
    cluster.append(2, b"damaged\n");
    fs::write(cluster.folder.join("later.log"), "quorate-thin 2\n").unwrap();
    let _taken = TcpListener::bind(("127.0.0.1", cluster.ports[0].peers)).unwrap();

    for (arguments, expected) in [
        ("run missing.log", "missing.log: no such file"),
        ("run n3.log", "n3.log: line 3 is damaged"),
        ("run later.log", "later.log: the first line is not \"quorate-thin 1\""),
        ("run /dev/null", "not a regular file"),
        ("run n1.log", "cannot listen at 127.0.0.1:"),
        // A trace must not overwrite the file of a server.
        ("run n1.log n2.log", "n2.log: this file is not a trace"),
        ("run n1.log n1.log", "n1.log: a running server is using this file"),
    ] {
        assert_refused(&cluster.folder, arguments, expected);
    }
}

#[test]
fn second_server_on_one_file_is_refused() {
    let mut cluster = Cluster::init("twice", 3);
    cluster.start(0);
    cluster.connect(0);

    let output = HARNESS.command().arg("run").arg(cluster.file(0)).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("n1.log: a running server is using this file"), "{error}");
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn a_file_of_another_kind_is_refused_before_it_is_loaded() {
    let cluster = Cluster::init("huge", 1);
    // This sparse file fits into no memory.
    let huge = cluster.folder.join("huge.log");
    fs::File::create(&huge).unwrap().set_len(1 << 40).unwrap();
    let output = HARNESS.command().arg("run").arg(&huge).output().unwrap();
    fs::remove_file(&huge).unwrap();

    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("the first line is not"), "{error}");
}
