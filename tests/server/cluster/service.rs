//! A server under a service manager: one command line for all starts, probes and signals.

use crate::harness::{HARNESS, run};
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::{Ports, Signal, TIMEOUT, free_ports, signal, wait_for, wait_until};
use std::fs;
use std::io::{self, Write};
use std::net::TcpStream;
use std::process::Command;

/// Starts a server with the `--peer` and `--join` that all servers share.
fn start(cluster: &mut Cluster, index: usize) {
    let mut words = vec!["--init-if-empty".to_owned()];
    words.push(format!("--join=127.0.0.1:{}", cluster.ports[0].peers));
    // The harness names the other initial members to each initial member.
    let missing = if index < 3 { index..index + 1 } else { 0..3 };
    words.extend(missing.map(|peer| format!("--peer={}", cluster.server_at(peer))));
    cluster.start_server(index, &words.iter().map(String::as_str).collect::<Vec<_>>());
}

/// Waits for a reply. A starting server may accept a connection and then reset it.
fn wait_for_start(cluster: &Cluster, index: usize) {
    wait_until("the server serves clients", || cluster.info(index).is_some());
}

fn ask(cluster: &Cluster, index: usize, words: &[&str]) -> Value {
    wait_for_start(cluster, index);
    cluster.connect(index).request_until_done(words, &["TRYAGAIN", "INDOUBT"])
}

#[test]
fn one_command_line_bootstraps_restarts_and_replaces_servers() {
    let mut cluster = HARNESS.with_failover().prepare("init_if_empty", 3, &[]);
    (0..3).for_each(|index| start(&mut cluster, index));
    assert_eq!(ask(&cluster, 0, &["SET", "order", "paid"]), Value::OK);
    cluster.leader();
    (0..3).for_each(|index| cluster.wait_for_line(index, "serves clients"));
    (0..3).for_each(|index| cluster.kill(index));

    // Two empty servers are a majority, but they wait for the third.
    let saved = cluster.directory.join("saved");
    fs::rename(cluster.data(1), &saved).expect("it exists");
    fs::remove_dir_all(cluster.data(2)).expect("it exists");
    (1..3).for_each(|index| start(&mut cluster, index));
    wait_until("the empty servers wait for n1", || {
        let last_start =
            |index| cluster.lines(index).rsplit("opened its log").next().map(String::from);
        let waits = |lines: String| lines.contains("bootstraps") && lines.contains("connect to n1");
        (1..3).all(|index| last_start(index).is_some_and(waits))
    });
    start(&mut cluster, 0);
    for index in 1..3 {
        let code = cluster.servers[index].take().expect("it was started").wait().code();
        let lines = cluster.lines(index);
        assert_eq!(code, Some(65), "{lines}");
        assert!(lines.contains("with a new id, an empty directory and --join"), "{lines}");
        assert_eq!(lines.matches("serves clients").count(), 1, "{lines}");
    }

    // n2 gets its disk back. n4 replaces n3, as the error says.
    fs::remove_dir_all(cluster.data(1)).expect("it exists");
    fs::rename(saved, cluster.data(1)).expect("it exists");
    start(&mut cluster, 1);
    cluster.ports.push(Ports::free());
    cluster.servers.push(None);
    start(&mut cluster, 3);
    wait_for_start(&cluster, 3);
    cluster.leader();
    let at = cluster.ports[0].clients.to_string();
    let (code, _, stderr) = run(&["member", "replace", "3", &cluster.server_at(3), "--at", &at]);
    assert_eq!(code, Some(0), "{stderr}");
    cluster.kill(0);
    cluster.stop(3);
    start(&mut cluster, 3);
    assert_eq!(ask(&cluster, 3, &["GET", "order"]), Value::bulk("paid"));
}

#[test]
fn a_restored_server_that_peer_does_not_name_is_told_so() {
    let mut cluster = HARNESS.start("restored_with_join", 1);
    let backup = cluster.directory.join("backup").display().to_string();
    assert_eq!(run(&["backup", &cluster.ports[0].clients.to_string(), &backup]).0, Some(0));
    cluster.kill(0);
    cluster.ports.push(Ports::free());
    cluster.servers.push(None);
    cluster.set_data_directory(0, cluster.directory.join("restored"));
    for index in 0..2 {
        let (id, data) = ((index + 1).to_string(), cluster.data(index).display().to_string());
        let words = ["restore", &backup, "--cluster=test", "--id", &id, "--data", &data];
        assert_eq!(run(&words).0, Some(0));
    }
    let [n1, n2] = [0, 1].map(|index| cluster.server_at(index));
    cluster.start_server(1, &["--init-if-empty", "--peer", &n1, "--join", &n1[2..]]);
    assert_eq!(cluster.servers[1].take().expect("it was started").wait().code(), Some(65));
    assert!(cluster.lines(1).contains("present ids in --peer on each of them"));
    for index in 0..2 {
        cluster.start_server(index, &["--init-if-empty", "--peer", &n1, "--peer", &n2]);
    }
    assert_eq!(ask(&cluster, 1, &["SET", "order", "paid"]), Value::OK);
}

#[test]
fn a_single_server_warns_of_a_new_cluster_and_ignores_hangups() {
    let mut cluster = HARNESS.concurrent().prepare("single_service", 1, &["--init-if-empty"]);
    for expected in [1, 2] {
        cluster.start_server(0, &[]);
        wait_for_start(&cluster, 0);
        signal(Signal::HUP, cluster.pid(0));
        assert_eq!(ask(&cluster, 0, &["INCR", "starts"]), Value::Integer(expected));
        // After a handled SIGHUP, this would be the second signal, with another exit code.
        cluster.stop(0);
    }
    assert_eq!(cluster.lines(0).matches("begins a new cluster of one server").count(), 1);
}

#[test]
fn a_server_is_healthy_while_it_reads_its_log() {
    let mut cluster = HARNESS.concurrent().prepare("slow_log", 1, &[]);
    // Reading a named pipe without a writer takes forever.
    fs::create_dir(cluster.data(0)).expect("created");
    let made = Command::new("mkfifo").arg(cluster.data(0).join("segment-00000001.wal")).status();
    assert!(made.expect("the system has mkfifo").success());
    let address = format!("127.0.0.1:{}", free_ports(1)[0]);
    cluster.start_server(0, &["--http-listen", &address]);
    for (path, status) in [("/healthz", "HTTP/1.1 200 "), ("/readyz", "HTTP/1.1 503 ")] {
        let mut stream = wait_for(|| TcpStream::connect(&address).map_err(|why| why.to_string()));
        stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
        write!(stream, "GET {path} HTTP/1.0\r\n\r\n").expect("it is open");
        let response = io::read_to_string(stream).expect("a response");
        assert!(response.starts_with(status) && response.contains("reads its log"), "{response}");
    }
    assert_eq!(cluster.lines(0), "");
}

#[test]
fn a_name_that_certificates_cannot_hold_works_with_a_warning() {
    let mut cluster = HARNESS.concurrent().prepare("cluster_names", 1, &["--cluster=a..b"]);
    let path = |name: &str| cluster.directory.join(name).to_str().expect("UTF-8").to_owned();
    let [certificates, backup, restored] = ["certificates", "backup", "restored"].map(path);
    let certify =
        |name: &str| run(&["certificates", &certificates, &format!("--cluster={name}"), "1=a"]).0;
    for name in ["orders-", "-orders", "orders.", ".orders", "a..b", "a-.b", &"a".repeat(64)] {
        assert_eq!(certify(name), Some(64), "{name}");
    }
    for name in ["orders", "_Orders_2", "eu.or--ders.7", &"a".repeat(63)] {
        assert_eq!(certify(name), Some(0), "{name}");
    }

    let warning = "\"a..b\" can never get certificates";
    cluster.start_server(0, &["--init"]);
    assert_eq!(ask(&cluster, 0, &["SET", "a", "1"]), Value::OK);
    cluster.stop(0);
    cluster.start_server(0, &[]);
    assert_eq!(ask(&cluster, 0, &["GET", "a"]), Value::bulk("1"));
    assert_eq!(run(&["backup", &cluster.ports[0].clients.to_string(), &backup]).0, Some(0));
    assert_eq!(cluster.lines(0).matches(warning).count(), 1);
    let (code, _, stderr) =
        run(&["restore", &backup, "--id=1", "--cluster=a..b", "--data", &restored]);
    assert!(code == Some(0) && stderr.contains(warning), "{stderr}");
}

#[test]
fn operator_commands_take_one_address_with_or_without_at() {
    let cluster = HARNESS.start("address_forms", 1);
    let port = cluster.ports[0].clients.to_string();
    let file = cluster.directory.join("backup").display().to_string();
    let (port, file) = (port.as_str(), file.as_str());
    for (command, rest) in [("status", vec![]), ("reset-time", vec![]), ("backup", vec![file])] {
        let with = |address: &[&str]| run(&[&[command][..], address, &rest[..]].concat());
        // A new cluster refuses `reset-time` until it has agreed on its version.
        wait_until("the command succeeds", || with(&[port]).0 == Some(0));
        for address in [["--at", port], ["--", port]] {
            let (code, _, stderr) = with(&address);
            assert_eq!(code, Some(0), "{command} {address:?}: {stderr}");
        }
        for both in [["--at", port, port], [port, "--at", port]] {
            let (code, _, stderr) = with(&both);
            assert!(code == Some(64) && stderr.contains("together with"), "{command}: {stderr}");
        }
    }
    assert_eq!(run(&["backup", file, "--at", port]).0, Some(0));
    assert_eq!(run(&["backup", "--at", port]).0, Some(64));
    assert_eq!(run(&["reset-time"]).0, Some(64));
}
