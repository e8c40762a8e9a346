//! Wrong settings, invalid input, signals and a full log.

use crate::harness::{HARNESS, LONG_REQUESTS};
use quorate_kv::resp::Value;
use quorate_server_support::{Client, Cluster};
use quorate_support::{Process, Signal, TIMEOUT, free_ports, signal, wait_until};
use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Command, Output};

/// Runs a command that must end.
fn output(mut command: Command) -> Output {
    let mut process = Process(command.spawn().expect("started"));
    let status = process.wait();
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    let (out, err) = (process.0.stdout.take(), process.0.stderr.take());
    out.expect("piped").read_to_end(&mut stdout).expect("read");
    err.expect("piped").read_to_end(&mut stderr).expect("read");
    Output { status, stdout, stderr }
}

/// Checks the exit code of a command, and that its error is one line with these parts.
pub(crate) fn assert_refused(command: Command, code: i32, parts: &[&str]) {
    let output = output(command);
    let stderr = String::from_utf8(output.stderr).expect("valid UTF-8");
    assert_eq!(output.status.code(), Some(code), "{stderr}");
    let line = stderr.lines().last().unwrap_or_default();
    assert!(line.starts_with("quorate: "), "{stderr}");
    for part in parts {
        assert!(line.contains(part), "no {part:?} in {line:?}");
    }
}

/// Returns the command for a single server with additional arguments.
pub(crate) fn serve(arguments: &[&str]) -> Command {
    let mut command = HARNESS.command();
    let ports = free_ports(2);
    command.args(["serve", "--id", "1", "--cluster", "test", "--segment-bytes", "1M"]);
    command.arg(format!("--peer-listen=127.0.0.1:{}", ports[0]));
    command.arg(format!("--client-listen=127.0.0.1:{}", ports[1]));
    command.args(arguments);
    command
}

#[test]
fn a_directory_belongs_to_one_server_of_one_cluster() {
    let cluster = HARNESS.start("one_directory", 1);
    let data = cluster.data(0);
    let data = data.to_str().expect("valid UTF-8");
    // Another process uses the directory.
    assert_refused(serve(&["--data", data]), 69, &[data, "in use by another process"]);
    assert_refused(serve(&["--data", data, "--init"]), 69, &["in use by another process"]);
    let mut cluster = cluster;
    cluster.kill(0);
    assert_refused(serve(&["--data", data, "--init"]), 73, &[data, "already contains a log"]);
    let other = ["--data", data, "--cluster", "other"];
    assert_refused(serve(&other), 65, &["segment-00000001.wal", "belongs to server n1 of cluster"]);
    let swapped = ["--data", data, "--id", "2"];
    assert_refused(serve(&swapped), 65, &["belongs to server n1", "expected server n2"]);
    // The refused commands have changed nothing.
    cluster.start_server(0, &[]);
    cluster.leader();
}

#[test]
fn missing_files_and_used_ports_are_reported() {
    let folder = HARNESS.directory("needs");
    let at = |name: &str| folder.join(name).to_str().expect("valid UTF-8").to_owned();
    assert_refused(serve(&["--data", &at("none")]), 66, &["contains no log", "--init"]);
    fs::create_dir(folder.join("empty")).expect("created");
    assert_refused(serve(&["--data", &at("empty")]), 66, &["contains no log", "--init"]);
    fs::write(folder.join("file"), "").expect("written");
    let below = at("file/n1");
    assert_refused(serve(&["--data", &below, "--init"]), 73, &[&below, "cannot create"]);
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = taken.local_addr().expect("bound").to_string();
    for flag in ["--peer-listen", "--client-listen", "--http-listen"] {
        let arguments = ["--data", &at("new"), "--init", flag, &address];
        assert_refused(serve(&arguments), 69, &[flag, &address, "in use", "try another port"]);
    }
    assert!(!folder.join("new").exists(), "the server checks its ports before it writes files");
    assert_refused(serve(&["--config", &at("no.toml")]), 66, &["no.toml", "configuration file"]);
    fs::write(folder.join("bad.toml"), "id = 1\n\nheartbeat = \"5\"\n").expect("written");
    let expected = ["bad.toml:3: heartbeat: \"5\"; expected a time like 50ms", "try heartbeat ="];
    assert_refused(serve(&["--config", &at("bad.toml")]), 65, &expected);
}

#[test]
fn servers_of_another_cluster_are_refused() {
    let mut cluster = HARNESS.with_failover().start_with("other_cluster", 3, &LONG_REQUESTS);
    let leader = cluster.leader();
    let other = (leader + 1) % 3;
    cluster.wait_for_line(other, "serves clients");
    cluster.kill(other);
    fs::remove_dir_all(cluster.data(other)).expect("removed");
    cluster.start_server(other, &["--init", "--cluster", "other"]);
    let refusal = "give all servers of a cluster the same name";
    wait_until("both sides log the refusal", || {
        cluster.lines(other).contains(refusal) && cluster.lines(leader).contains(refusal)
    });
    let leader = cluster.leader();
    let mut client = cluster.connect(leader);
    assert_eq!(client.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    let starts = cluster.lines(other).matches("serves clients").count();
    assert_eq!(starts, 1, "the server does not start again");
}

#[test]
fn signals_stop_a_server_after_its_writes() {
    let mut cluster = HARNESS.start("signals", 1);
    for (round, how) in ["TERM", "INT", "end of input"].into_iter().enumerate() {
        let mut client = cluster.connect(0);
        assert_eq!(client.request(&["SET", "round", how]).expect("a reply"), Value::OK);
        let mut process = cluster.servers[0].take().expect("a running server");
        match how {
            "end of input" => drop(process.0.stdin.take()),
            "TERM" => signal(Signal::TERM, process.id()),
            _ => signal(Signal::INT, process.id()),
        }
        assert_eq!(process.wait().code(), Some(0), "{how}");
        let stops = cluster.lines(0).matches("n1 has stopped").count();
        assert_eq!(stops, round + 1, "{}", cluster.lines(0));
        cluster.start_server(0, &[]);
        cluster.leader();
        let found = cluster.connect(0).request(&["GET", "round"]).expect("a reply");
        assert_eq!(found, Value::bulk(how));
    }
}

#[test]
fn invalid_bytes_end_only_their_connection() {
    let cluster = HARNESS.start("no_command", 1);
    let mut good = cluster.connect(0);
    for bytes in ["*1\r\n$x\r\n", "*99999999999\r\n", "*2\r\n$-5\r\n", "*1\r\n:5\r\n"] {
        let mut bad = cluster.connect(0);
        bad.stream.write_all(bytes.as_bytes()).expect("an open connection");
        let reply = bad.receive().expect("an error");
        assert!(matches!(&reply, Value::Error(why) if why.starts_with("ERR ")), "{reply:?}");
        assert!(bad.is_closed(), "{bytes:?}: the connection is still open");
    }
    // A command that is merely too large is refused at once, and the server waits for its rest.
    let mut large = cluster.connect(0);
    large.stream.write_all(b"*99999999\r\n").expect("an open connection");
    assert!(matches!(large.receive(), Ok(Value::Error(why)) if why.starts_with("ERR ")));
    // Clients disconnect after a part of a command.
    for half in ["*3\r\n$3\r\nSET\r\n$1\r\na\r\n$100\r\nx", "*2\r\n$3", "*"] {
        let mut gone = cluster.connect(0);
        gone.stream.write_all(half.as_bytes()).expect("an open connection");
        drop(gone);
    }
    // The peer port refuses clients with an explanation.
    let mut wrong = Client::connect(cluster.ports[0].peers, TIMEOUT).expect("connected");
    wrong.stream.write_all(&[b'x'; 100]).expect("an open connection");
    let mut answer = Vec::new();
    let _ = wrong.stream.read_to_end(&mut answer);
    assert!(String::from_utf8_lossy(&answer).contains("clients use the client port"));
    assert_eq!(good.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    assert_eq!(good.request(&["GET", "a"]).expect("a reply"), Value::bulk("1"));
}

/// Makes the snapshots of a running server fail, until the returned directory is removed. The server
/// takes it for an old snapshot, which it must remove first.
pub(crate) fn prevent_snapshots(cluster: &Cluster, index: usize) -> PathBuf {
    let obstacle = cluster.data(index).join("snapshot-0-1.snap");
    fs::create_dir(&obstacle).expect("created");
    obstacle
}

#[test]
fn a_full_log_refuses_writes_but_not_reads() {
    let options = [&LONG_REQUESTS[..], &["--max-log-bytes", "1M"]].concat();
    let mut cluster = HARNESS.with_failover().start_with("limit", 3, &options);
    (0..3).for_each(|index| drop(prevent_snapshots(&cluster, index)));
    let value = "x".repeat(100_000);
    let mut client = cluster.connect(cluster.leader());
    let mut refusal = None;
    for _ in 0..50 {
        match client.request(&["SET", "a", &value]).expect("a reply") {
            Value::Simple(_) => {}
            other => {
                refusal = Some(other);
                break;
            }
        }
    }
    let Some(Value::Error(why)) = refusal else { panic!("{refusal:?}") };
    assert!(why.starts_with("OOM log limit reached"), "{why}");
    assert_eq!(client.request(&["GET", "a"]).expect("a reply"), Value::bulk(value.as_str()));
    // The full log does not prevent elections.
    let (leader, term) = cluster.leader_after(0);
    cluster.kill(leader);
    let (next, _) = cluster.leader_after(term);
    let found = cluster.connect(next).request(&["GET", "a"]).expect("a reply");
    assert_eq!(found, Value::bulk(value.as_str()));
}
