//! `quorate status` and `quorate log`, on running servers and their files.

use crate::harness::{HARNESS, ONE_LEADER, run};
use quorate_kv::resp::Value;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::thread;

#[test]
fn status_describes_a_running_server() {
    let mut cluster = HARNESS.with_failover().concurrent().start_with("status", 3, &ONE_LEADER);
    let (leader, term) = cluster.leader_after(0);
    for (index, ports) in cluster.ports.iter().enumerate().take(3) {
        let address = format!("127.0.0.1:{}", ports.clients);
        let port = ports.clients.to_string();
        let (code, stdout, _) = run(&["status", &port]);
        let role = if index == leader { "leader" } else { "follower" };
        assert_eq!(code, Some(0));
        let first = format!("n{} at {address}: {role}, term {term}", index + 1);
        assert_eq!(stdout.lines().next(), Some(first.as_str()));
        assert!(stdout.contains(&format!("  leader          n{}\n", leader + 1)), "{stdout}");
        for line in ["last index", "durable index", "commit index", "last applied", "log bytes"] {
            assert!(stdout.contains(&format!("  {line} ")), "{stdout}");
        }
    }
    // Clients cannot use the peer port.
    let peers = format!("127.0.0.1:{}", cluster.ports[0].peers);
    let (code, _, stderr) = run(&["status", &peers]);
    assert_eq!(code, Some(69), "{stderr}");
    assert!(stderr.starts_with(&format!("quorate: {peers}: ")), "{stderr}");
    let port = cluster.ports[1].clients.to_string();
    cluster.kill(1);
    let (code, _, stderr) = run(&["status", &port]);
    assert_eq!(code, Some(69));
    assert!(stderr.contains("refused") && stderr.contains("; expected a running server; try "));
}

#[test]
fn status_refuses_other_programs() {
    for answer in
        ["$5\r\nredis\r\n", "-NOAUTH Authentication required.\r\n", "HTTP/1.1 400\r\n\r\n", ""]
    {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        let other = thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a client");
            let _ = stream.read(&mut [0; 100]);
            let _ = stream.write_all(answer.as_bytes());
        });
        let (code, _, stderr) = run(&["status", &address]);
        other.join().expect("no panic");
        assert_eq!(code, Some(69), "{answer:?}: {stderr}");
        let is_one_line = stderr.lines().count() == 1;
        assert!(is_one_line && stderr.contains("; expected "), "{answer:?}: {stderr}");
    }
}

/// Returns the path and the content of the only segment of a log.
fn segment(data: &Path) -> (std::path::PathBuf, Vec<u8>) {
    let file = data.join("segment-00000001.wal");
    let bytes = fs::read(&file).expect("a segment");
    (file, bytes)
}

#[test]
fn log_prints_entries_and_the_verdict_without_changes() {
    let mut cluster = HARNESS.start("log", 1);
    let mut client = cluster.connect(0);
    client.request(&["SET", "greeting", "hello"]).expect("a reply");
    client.request(&["INCR", "count"]).expect("a reply");
    client.request(&["DEL", "greeting", "other"]).expect("a reply");
    drop(client);
    let data = cluster.data(0);
    let directory = data.to_str().expect("valid UTF-8");
    // The command works with a running server and with a killed one.
    assert_eq!(run(&["log", directory]).0, Some(0));
    cluster.kill(0);
    let (file, bytes) = segment(&data);
    let (code, stdout, stderr) = run(&["log", directory]);
    assert_eq!((code, stderr.as_str()), (Some(0), ""));
    for part in [
        "SET \"greeting\" \"hello\"",
        "INCRBY \"count\" 1",
        "DEL \"greeting\" \"other\"",
        ":noop",
        "\nsound: ",
    ] {
        assert!(stdout.contains(part), "{part}: {stdout}");
    }
    // A changed byte before valid batches cannot be a torn write.
    let at = bytes.windows(8).position(|window| window == b"greeting").expect("exists");
    let mut damaged = bytes.clone();
    damaged[at] ^= 1;
    fs::write(&file, &damaged).expect("written");
    let (code, stdout, _) = run(&["log", directory]);
    assert_eq!(code, Some(65), "{stdout}");
    let last = stdout.lines().last().expect("a line");
    assert!(last.starts_with("REFUSED: ") && last.contains("segment-00000001.wal"), "{last}");
    assert_eq!(fs::read(&file).expect("exists"), damaged);
    // The server refuses the log with the same message.
    let output = cluster.command(0).output().expect("started");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(65), "{stderr}");
    assert!(stderr.contains(last.trim_start_matches("REFUSED: ")), "{stderr}");
    fs::write(&file, &bytes).expect("written");
    cluster.start_server(0, &[]);
    cluster.leader();
    assert_eq!(cluster.connect(0).request(&["GET", "count"]).expect("a reply"), Value::bulk("1"));
}

#[test]
fn log_reports_a_missing_directory() {
    let folder = HARNESS.directory("no_log");
    let at = |name: &str| folder.join(name).to_str().expect("valid UTF-8").to_owned();
    fs::write(folder.join("file"), "").expect("written");
    for (name, what) in [("none", "no such directory"), ("file", "a file")] {
        let (code, _, stderr) = run(&["log", &at(name)]);
        assert_eq!(code, Some(66), "{stderr}");
        assert!(stderr.contains(&format!("{name}: {what}; expected the --data")), "{stderr}");
    }
    let (code, stdout, _) = run(&["log", &at("")]);
    assert_eq!(code, Some(65), "{stdout}");
}
