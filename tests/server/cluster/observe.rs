//! The HTTP port: metrics, status, health checks and invalid requests.

use crate::harness::{HARNESS, ONE_LEADER};
use crate::open_metrics::Metrics;
use crate::refusals::prevent_snapshots;
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::{TIMEOUT, wait_for, wait_until};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

/// An HTTP response.
struct Answer {
    code: u16,
    /// In lower case.
    head: String,
    body: String,
}

/// Sends bytes and returns the response.
fn exchange(port: u16, bytes: &[u8]) -> Answer {
    try_exchange(port, bytes).expect("a response")
}

/// Sends bytes and returns the response, or an error if the server closes the connection.
fn try_exchange(port: u16, bytes: &[u8]) -> std::io::Result<Answer> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(bytes)?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    let no_head = || std::io::Error::other(format!("no empty line after the header: {text:?}"));
    let (head, body) = text.split_once("\r\n\r\n").ok_or_else(no_head)?;
    let code = head.strip_prefix("HTTP/1.1 ").and_then(|rest| rest.get(..3)?.parse().ok());
    let answer =
        Answer { code: code.expect(head), head: head.to_lowercase(), body: body.to_owned() };
    assert!(answer.head.contains("\r\nconnection: close"), "{head}");
    Ok(answer)
}

fn get(port: u16, path: &str) -> Answer {
    exchange(port, format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n").as_bytes())
}

/// Returns the state of a server.
pub(crate) fn status(cluster: &Cluster, index: usize) -> serde_json::Value {
    let mut body = String::new();
    // The client port answers a moment before this page does.
    wait_until("the server has started", || {
        body = get(cluster.http_port(index), "/status").body;
        !body.starts_with("the server is starting")
    });
    serde_json::from_str(&body).expect(&body)
}

/// Returns the status code and the text of `/readyz`.
pub(crate) fn readiness(cluster: &Cluster, index: usize) -> (u16, String) {
    match try_exchange(cluster.http_port(index), b"GET /readyz HTTP/1.0\r\n\r\n") {
        Ok(answer) => (answer.code, answer.body),
        // The server may have stopped.
        Err(error) => (0, error.to_string()),
    }
}

pub(crate) fn metrics(port: u16) -> Metrics {
    let answer = get(port, "/metrics");
    assert_eq!(answer.code, 200, "{}", answer.body);
    let content = "\r\ncontent-type: application/openmetrics-text; version=1.0.0; charset=utf-8";
    assert!(answer.head.contains(content), "{}", answer.head);
    Metrics::read(&answer.body).unwrap_or_else(|wrong| panic!("{wrong}\n{}", answer.body))
}

/// Returns the type, unit, labels and help of each documented metric.
fn documented() -> BTreeMap<String, [String; 4]> {
    let text = include_str!("../../../src/guide/server/reference_metrics.md");
    let rows = text.lines().filter_map(|line| line.strip_prefix("| `quorate_"));
    let row = |row: &str| {
        let cells: Vec<&str> = row.trim_end_matches('|').split('|').map(str::trim).collect();
        assert_eq!(cells.len(), 5, "{row}");
        let name = format!("quorate_{}", cells[0].trim_end_matches('`'));
        (name, [1, 2, 3, 4].map(|index| cells[index].replace('`', "")))
    };
    rows.map(row).collect()
}

/// Returns the same columns of the metrics of a server.
fn shown(metrics: &Metrics) -> BTreeMap<String, [String; 4]> {
    let row = |(name, metric): (&String, &crate::open_metrics::Metric)| {
        let labels = metric.samples.first().map(|sample| sample.labels.keys());
        let labels = labels.into_iter().flatten().filter(|label| *label != "le");
        let labels: Vec<&str> = labels.map(String::as_str).collect();
        let row = [&metric.kind, &metric.unit, &labels.join(", "), &metric.help];
        (name.clone(), row.map(String::clone))
    };
    metrics.0.iter().map(row).collect()
}

#[test]
fn all_metrics_are_documented() {
    let cluster = HARNESS.concurrent().start("metrics_documented", 3);
    let (leader, follower) = (cluster.leader(), (cluster.leader() + 1) % 3);
    let documented = documented();
    assert!(documented.len() > 40, "too few metrics in the table");
    for index in [leader, follower] {
        wait_until("the clock of a peer is known", || {
            !metrics(cluster.http_port(index)).0["quorate_clock_offset_seconds"].samples.is_empty()
        });
    }
    assert_eq!(shown(&metrics(cluster.http_port(leader))), documented);
    // Only leaders report the progress of followers.
    for (name, row) in shown(&metrics(cluster.http_port(follower))) {
        let mut expected = documented[&name].clone();
        if expected[2] == "follower" {
            expected[2].clear();
        }
        assert_eq!(row, expected, "{name}");
    }
}

#[test]
fn the_text_format_describes_the_same_samples() {
    let cluster = HARNESS.concurrent().start("metrics_as_text", 1);
    let port = cluster.http_port(0);
    wait_until("the server is ready", || get(port, "/readyz").code == 200);
    let text = exchange(port, b"GET /metrics HTTP/1.0\r\nAccept: */*\r\n\r\n");
    assert!(text.head.contains("\r\ncontent-type: text/plain; version=0.0.4;"), "{}", text.head);
    let mut expected = vec!["# EOF".to_owned()];
    for (name, metric) in metrics(port).0 {
        let (suffix, kind) = match metric.kind.as_str() {
            "info" => ("_info", "gauge"),
            "counter" => ("_total", "counter"),
            kind => ("", kind),
        };
        expected.push(format!("# HELP {name}{suffix} {}", metric.help));
        expected.push(format!("# TYPE {name}{suffix} {kind}"));
        expected.extend(metric.samples.iter().map(|sample| format!("{name}{}", sample.suffix)));
    }
    let without_value = |line: &str| match line.starts_with('#') {
        true => line.to_owned(),
        false => line.split(['{', ' ']).next().unwrap_or_default().to_owned(),
    };
    let mut found: Vec<String> = text.body.lines().map(without_value).collect();
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
}

#[test]
fn metrics_count_requests() {
    let cluster = HARNESS.concurrent().start("metrics_count", 3);
    let (leader, term) = cluster.leader_after(0);
    let follower = (leader + 1) % 3;
    let ports = [leader, follower].map(|index| cluster.http_port(index));
    let done = [("kind", "write"), ("outcome", "done")];
    // The disk of the leader may be slower than those of the followers.
    wait_until("the entry of the election is applied", || {
        let now = metrics(ports[0]);
        now.value("quorate_last_applied", "", &[]) == now.value("quorate_last_index", "", &[])
            && now.value("quorate_last_index", "", &[]) > 0.0
    });
    // All requests go to the leader, because a follower repeats a write whose reply is late.
    let mut client = cluster.connect(leader);
    // The first write of a server begins a session, which is a write, too.
    assert_eq!(client.request(&["SET", "a", "0"]).expect("a reply"), Value::OK);
    let before = ports.map(metrics);
    for _ in 0..30 {
        assert_eq!(client.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    }
    (0..7).for_each(|_| drop(client.request(&["GET", "a"]).expect("a reply")));
    assert_eq!(cluster.leader_after(0), (leader, term), "an election has changed the counts");
    // A majority can commit the writes while the disk of this follower stalls.
    cluster.wait_until_caught_up(follower);
    let after = ports.map(metrics);
    let grown = |index: usize, name: &str, suffix: &str, labels: &[(&str, &str)]| {
        after[index].value(name, suffix, labels) - before[index].value(name, suffix, labels)
    };
    assert_eq!(grown(0, "quorate_requests", "_total", &done), 30.0);
    // The readiness probes of the followers are reads, too.
    let reads = grown(0, "quorate_requests", "_total", &[("kind", "read"), done[1]]);
    assert!(reads >= 7.0, "{reads}");
    assert_eq!(grown(0, "quorate_commit_latency_seconds", "_count", &[]), 30.0);
    assert_eq!(grown(0, "quorate_read_latency_seconds", "_count", &[]), reads);
    assert_eq!(grown(0, "quorate_commit_index", "", &[]), 30.0);
    assert_eq!(grown(0, "quorate_entries_applied", "_total", &[]), 30.0);
    assert!(after[1].value("quorate_clients_accepted", "_total", &[]) >= 1.0);
    let (sum, syncs) = ("quorate_commit_latency_seconds", "quorate_sync_latency_seconds");
    assert!(grown(0, sum, "_sum", &[]) > 0.0 && grown(0, sum, "_sum", &[]) < 60.0);
    for (index, after) in after.iter().enumerate() {
        let count = grown(index, syncs, "_count", &[]);
        // A leader syncs each entry before its reply. A follower may be late and sync several at
        // once.
        let least = if index == 0 { 30.0 } else { 1.0 };
        assert!(count >= least, "{count} syncs of 30 writes one after the other");
        let writes = grown(index, "quorate_sync_writes", "_sum", &[]);
        assert!(writes >= count, "{writes} writes in {count} syncs");
        assert!(after.value("quorate_log_bytes", "", &[]) >= least * 512.0);
    }
    let role = |index: usize, role| after[index].value("quorate_role", "", &[("role", role)]);
    assert_eq!([role(0, "leader"), role(1, "leader"), role(1, "follower")], [1.0, 0.0, 1.0]);
    assert_eq!(after[1].value("quorate_leader", "", &[]), (leader + 1) as f64);
    assert!(after[0].value("quorate_elections_won", "_total", &[]) >= 1.0);
    let name = format!("n{}", follower + 1);
    wait_until("the follower has all entries", || {
        let now = metrics(ports[0]);
        let labels = [("follower", name.as_str())];
        now.value("quorate_follower_match_index", "", &labels)
            == now.value("quorate_last_index", "", &[])
    });
}

/// A follower also forwards readiness probes, and retries of requests whose reply is late. Their
/// number depends on the speed of the machine, but each must appear once in each counter.
#[test]
fn metrics_count_each_read_and_each_forwarded_request_once() {
    let cluster = HARNESS.start("metrics_exact", 2);
    let leader = cluster.leader();
    let servers = [leader, 1 - leader];
    let ports = servers.map(|index| cluster.http_port(index));
    let [mut to_leader, mut to_follower] = servers.map(|index| cluster.connect(index));
    let before = metrics(ports[0]);

    for _ in 0..7 {
        assert_eq!(to_leader.request(&["GET", "a"]).expect("a reply"), Value::Null);
    }
    let mut max_retries = 0.0;
    for _ in 0..10 {
        let sent = Instant::now();
        assert_eq!(to_follower.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
        // Each retry follows at least a second without a reply.
        max_retries += sent.elapsed().as_secs() as f64;
    }

    // The counters differ while a probe or a retry is in flight. That may also be so in `before`,
    // so this compares their totals.
    let done = |metrics: &Metrics, kind: &str| {
        metrics.value("quorate_requests", "_total", &[("kind", kind), ("outcome", "done")])
    };
    let after = wait_for(|| {
        let [of_leader, of_follower] = ports.map(metrics);
        let forwarded = of_follower.value("quorate_requests_forwarded", "_total", &[]);
        let executed = of_leader.value("quorate_requests_executed_for_peers", "_total", &[]);
        let reads = done(&of_leader, "read");
        let writes = done(&of_leader, "write");
        if executed == forwarded && reads + writes == 7.0 + forwarded {
            return Ok(of_leader);
        }
        Err(format!("{forwarded} forwarded, {executed} executed, {reads} reads, {writes} writes"))
    });

    // The follower has registered its session with an eleventh write.
    let writes = done(&after, "write");
    assert!((11.0..=11.0 + max_retries).contains(&writes), "{writes} writes");
    let grown =
        |name: &str, suffix: &str| after.value(name, suffix, &[]) - before.value(name, suffix, &[]);
    assert_eq!(grown("quorate_commit_latency_seconds", "_count"), writes);
    assert_eq!(grown("quorate_commit_index", ""), writes);
    assert_eq!(grown("quorate_entries_applied", "_total"), writes);
}

/// Returns the status page of a server once it agrees with INFO, and shows a leader whose first
/// entry has arrived. The two reads are not atomic, so an election or a sync may separate them.
fn status_that_agrees_with_info(cluster: &Cluster, index: usize) -> serde_json::Value {
    wait_for(|| {
        let leader = format!("n{}", cluster.leader() + 1);
        let answer = get(cluster.http_port(index), "/status");
        assert_eq!(answer.code, 200);
        let status: serde_json::Value = serde_json::from_str(&answer.body).expect("valid JSON");
        let info = cluster.info(index).ok_or_else(|| "no reply to INFO".to_owned())?;
        let require = |holds: bool, name: &str| match holds {
            true => Ok(()),
            false => Err(format!("unexpected {name}: {status}\n{info:?}")),
        };
        for (name, fact) in [("server", "server"), ("role", "quorate_role"), ("leader", "leader")] {
            require(status[name].as_str() == Some(info[fact].as_str()), name)?;
        }
        for name in ["term", "last_index", "durable_index"] {
            require(status[name].as_u64() == Some(info.number(name).expect(name)), name)?;
        }
        require(info["leader"] == leader, "leader")?;
        // The log has the first entry and the version. Each further election adds to it.
        require(info.number("last_index") >= Some(2), "last_index")?;
        require(info["durable_index"] == info["last_index"], "durable_index")?;
        let terms = status["log_terms"].as_array().expect("a list");
        require(terms.last().is_some_and(|last| last["term"] == status["term"]), "log_terms")?;
        let peers = status["peers"].as_array().expect("a list");
        require(peers.iter().all(|peer| peer["connected"] == true), "peers")?;
        Ok(status)
    })
}

#[test]
fn the_status_page_agrees_with_info() {
    let cluster = HARNESS.start("status_page", 3);
    for index in 0..3 {
        let status = status_that_agrees_with_info(&cluster, index);
        assert_eq!(status["log_terms"][0]["first_index"], 1);
        for pair in status["log_terms"].as_array().expect("a list").windows(2) {
            for name in ["term", "first_index"] {
                assert!(pair[0][name].as_u64() < pair[1][name].as_u64(), "{status}");
            }
        }
        let is_leader = status["leader"] == status["server"];
        let peers = status["peers"].as_array().expect("a list");
        assert_eq!(peers.len(), 2);
        for peer in peers {
            assert_eq!(peer["progress"].is_object(), is_leader, "{peer}");
        }
        assert!(status["disk"]["syncs"].as_u64() > Some(0), "{status}");
        assert_eq!(status["queues"]["max_messages"], 4096);
        assert_eq!(status["stopped"], serde_json::Value::Null);
    }
}

#[test]
fn a_server_without_a_majority_is_healthy_but_not_ready() {
    let mut cluster = HARNESS.with_failover().concurrent().start_with("readiness", 3, &ONE_LEADER);
    let leader = cluster.leader();
    let port = cluster.http_port(leader);
    wait_until("the server is ready", || get(port, "/readyz").code == 200);
    let ready = get(port, "/readyz");
    let name = format!("n{}", leader + 1);
    assert_eq!(ready.code, 200);
    assert!(ready.body.starts_with(&format!("{name} leads in term ")), "{}", ready.body);
    (0..3).filter(|index| *index != leader).for_each(|index| cluster.kill(index));
    wait_until("the server has no leader", || get(port, "/readyz").body.ends_with("no leader\n"));
    let Answer { code, body: why, .. } = get(port, "/readyz");
    assert!(code == 503 && why.starts_with(&name) && why.ends_with("knows no leader\n"), "{why}");
    let alive = get(port, "/healthz");
    assert_eq!((alive.code, alive.body), (200, format!("{name} runs\n")));
    let reason = [("reason", "majority_silent")];
    assert_eq!(metrics(port).value("quorate_step_downs", "_total", &reason), 1.0);
    (0..3).filter(|index| *index != leader).for_each(|index| cluster.start_server(index, &[]));
    wait_until("the server is ready", || get(port, "/readyz").code == 200);
}

#[test]
fn a_full_log_is_announced_and_makes_the_leader_unready() {
    let cluster = HARNESS.start_with("log_fills_up", 1, &["--max-log-bytes", "1M"]);
    let (port, mut client) = (cluster.http_port(0), cluster.connect(0));
    let obstacle = prevent_snapshots(&cluster, 0);
    let value = "v".repeat(10_000);
    let mut fill_until = |expected: &str| {
        wait_until("the log reaches the level", || {
            // The server refuses this command if its log is full.
            client.request(&["SET", "k", &value]).expect("a reply");
            let status = get(port, "/status").body;
            let status: serde_json::Value = serde_json::from_str(&status).expect("valid JSON");
            let Some(info) = cluster.info(0) else { return false };
            status["disk"]["log_state"] == expected && info["log_state"] == expected
        });
    };
    let warnings = |text: &str| cluster.lines(0).lines().filter(|l| l.contains(text)).count();
    fill_until("nearly_full");
    wait_until("the warning is logged", || warnings("the log has reached 80 % of its limit") == 1);
    assert_eq!(get(port, "/readyz").code, 200);
    fill_until("full");
    wait_until("the warning is logged", || warnings("the log has reached its limit") == 1);
    let ready = get(port, "/readyz");
    assert_eq!(ready.code, 503);
    let why = "refuses writes: log limit reached: 1048576 bytes\n";
    assert!(ready.body.ends_with(why), "{}", ready.body);
    assert_eq!(warnings("the log has reached 80 % of its limit"), 1);
    assert_eq!(get(port, "/healthz").code, 200);
    // The whole log lies in one segment, which the next snapshot closes.
    std::fs::remove_dir(obstacle).expect("removed");
    wait_until("a snapshot has made room", || get(port, "/readyz").code == 200);
    assert_eq!(client.request(&["SET", "k", &value]).expect("a reply"), Value::OK);
}

#[test]
fn an_isolated_follower_is_healthy_but_not_ready() {
    let mut cluster = HARNESS.with_failover().start("readiness_follower", 3);
    let (leader, alone) = wait_for(|| {
        let leader = cluster.leader();
        let alone = (leader + 1) % 3;
        let expected = format!("n{} follows n{} in term ", alone + 1, leader + 1);
        let body = get(cluster.http_port(alone), "/readyz").body;
        if body.starts_with(&expected) { Ok((leader, alone)) } else { Err(body) }
    });
    let port = cluster.http_port(alone);
    (0..3).filter(|index| *index != alone).for_each(|index| cluster.kill(index));
    // At first, the reason is the lost connection.
    wait_until("the server has no leader", || get(port, "/readyz").body.ends_with("no leader\n"));
    let Answer { code, body: why, .. } = get(port, "/readyz");
    assert!(code == 503 && why.starts_with(&format!("n{} is ", alone + 1)), "{why}");
    assert_eq!(get(port, "/healthz").code, 200);
    cluster.start_server(leader, &[]);
    wait_until("two of three servers are ready", || get(port, "/readyz").code == 200);
}

#[test]
fn invalid_http_requests_are_explained() {
    let cluster = HARNESS.start("bad_http", 1);
    let port = cluster.http_port(0);
    let host = "HTTP/1.1\r\nHost: a\r\n";
    let large = format!("GET / {host}Large: {}", "a".repeat(1 << 20));
    let many = format!("GET / {host}{}\r\n", "a: b\r\n".repeat(100));
    let bad = [
        (format!("GET /nothing {host}\r\n"), 404, "expected one of"),
        (format!("GET /status/ {host}\r\n"), 404, "/status"),
        (format!("POST /status {host}Content-Length: 3\r\n\r\nabc"), 405, "expected GET or HEAD"),
        (format!("DELETE / {host}\r\n"), 405, "expected GET or HEAD"),
        ("*1\r\n$4\r\nPING\r\n".into(), 400, "no request of HTTP/1.1"),
        ("\x16\x03\x01\x02\x00\x01\x00".into(), 400, "no request of HTTP/1.1"),
        ("GET / HTTP/1.1\r\n\r\n".into(), 400, "Host"),
        (large, 431, "at most 8192 bytes"),
        (many, 431, "64 fields"),
    ];
    for (request, code, part) in bad {
        let answer = exchange(port, request.as_bytes());
        let begin: String = request.chars().take(40).collect();
        assert_eq!(answer.code, code, "{begin:?}: {}", answer.body);
        assert!(answer.body.contains(part), "{begin:?}: {}", answer.body);
        assert_eq!(answer.head.contains("\r\nallow: get, head"), code == 405, "{begin:?}");
    }
    let head = exchange(port, format!("HEAD /metrics {host}\r\n").as_bytes());
    assert_eq!((head.code, head.body.as_str()), (200, ""));
    assert!(!head.head.contains("\r\ncontent-length: 0"), "{}", head.head);
    // An incomplete request at the end of a connection.
    let mut half = TcpStream::connect(("127.0.0.1", port)).expect("connected");
    half.write_all(b"GET / HT").expect("an open connection");
    half.shutdown(Shutdown::Write).expect("an open connection");
    let mut text = String::new();
    half.read_to_string(&mut text).expect("a reply");
    assert!(text.starts_with("HTTP/1.1 400 "), "{text}");
    assert_eq!(get(port, "/").code, 200);
}

/// The maximum number of HTTP connections of a server. Each has a thread.
const MOST_CONNECTED: usize = 32;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "counts threads in /proc")]
fn idle_http_connections_leak_no_threads() {
    let cluster = HARNESS.concurrent().start("idle_http", 1);
    let port = cluster.http_port(0);
    let threads = || {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", cluster.pid(0)));
        tasks.map_or(0, Iterator::count)
    };
    let before = threads();
    let mut idle: Vec<TcpStream> = Vec::new();
    for number in 0..400 {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("connected");
        if number % 2 == 0 {
            // The server may have closed the connection already.
            let _ = stream.write_all(b"GET /status HTTP/1.1\r\nHost: ");
        }
        idle.push(stream);
        if number % 20 == 19 {
            // The threads of closed connections end late on a busy machine.
            let request = b"GET /readyz HTTP/1.1\r\nHost: quorate\r\n\r\n";
            let is_ready = || try_exchange(port, request).is_ok_and(|answer| answer.code == 200);
            wait_until("another client receives a response", is_ready);
            // The server keeps only the newest connections.
            wait_until("closed connections have no threads", || {
                threads() <= before + MOST_CONNECTED
            });
        }
    }
    // The server also closes a connection with an endless request.
    let mut slow = TcpStream::connect(("127.0.0.1", port)).expect("connected");
    let start = Instant::now();
    while slow.write_all(b"a").is_ok() {
        assert!(start.elapsed() < TIMEOUT, "the connection is open");
        std::thread::sleep(Duration::from_millis(50));
    }
    wait_until("all threads have ended", || threads() <= before);
    let mut client = cluster.connect(0);
    assert_eq!(client.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    assert_eq!(get(port, "/healthz").code, 200);
}
