//! redis-cli, redis-benchmark and scripts with redis-py and ioredis as clients.
//!
//! `cargo xtask test redis-tools redis-py ioredis` installs these programs and runs the ignored
//! tests.

use crate::harness::{HARNESS, ONE_LEADER};
use quorate_server_support::Cluster;
use quorate_support::{Ports, Process, Signal, TIMEOUT, signal, wait_until};
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Command, Stdio};
use std::thread;

/// Runs a program with this input, and returns its output. The program must succeed.
fn run(program: &str, arguments: &[&str], input: &[u8]) -> String {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::inherit());
    let mut process = Process(command.spawn().expect("installed"));
    let mut out = process.0.stdout.take().expect("piped");
    let reader = thread::spawn(move || {
        let mut text = String::new();
        out.read_to_string(&mut text).map(|_| text)
    });
    let mut stdin = process.0.stdin.take().expect("piped");
    stdin.write_all(input).expect("written");
    drop(stdin);
    let status = process.wait();
    let text = reader.join().expect("no panic").expect("valid UTF-8");
    assert!(status.success(), "{program} {arguments:?}: {status}: {text}");
    text
}

/// Returns the client port of a server as text.
fn port(cluster: &Cluster, index: usize) -> String {
    cluster.ports[index].clients.to_string()
}

#[test]
#[ignore = "needs the program redis-cli"]
fn redis_cli_works_with_all_servers() {
    let cluster = HARNESS.start("redis_cli", 3);
    let leader = cluster.leader();
    for index in 0..3 {
        let port = port(&cluster, index);
        for version in ["-2", "-3"] {
            let cli = |words: &[&str]| {
                let arguments = [&["-p", &port, version, "--no-raw"], words].concat();
                run("redis-cli", &arguments, b"").trim_end().to_owned()
            };
            assert_eq!(cli(&["set", "k", "a b"]), "OK");
            assert_eq!(cli(&["get", "k"]), "\"a b\"");
            assert_eq!(cli(&["get", "none"]), "(nil)");
            assert_eq!(cli(&["strlen", "k"]), "(integer) 3");
            assert_eq!(cli(&["mget", "k", "none"]), "1) \"a b\"\n2) (nil)");
            assert_eq!(cli(&["incr", "k"]), "(error) ERR value is not an integer or out of range");
            let unknown = "(error) ERR unknown command 'lpush', with args beginning with: 'k' 'v' ";
            assert_eq!(cli(&["lpush", "k", "v"]), unknown.trim_end());
            assert_eq!(cli(&["del", "k"]), "(integer) 1");
            let role = if index == leader { "1) \"master\"" } else { "1) \"slave\"" };
            assert_eq!(cli(&["role"]).lines().next(), Some(role));
        }
        let info = run("redis-cli", &["-p", &port, "info", "replication"], b"");
        let role = if index == leader { "role:master" } else { "role:slave" };
        assert!(info.contains(role), "{info}");
        let followers: Vec<&str> =
            info.lines().filter(|line| line.contains("state=online")).collect();
        assert_eq!(followers.len(), if index == leader { 2 } else { 0 }, "{info}");
        // Standard input and output can contain any bytes.
        let bytes = "Grüße\n世界 🦀\t\u{0}";
        run("redis-cli", &["-p", &port, "-x", "set", "bytes"], bytes.as_bytes());
        assert_eq!(run("redis-cli", &["-p", &port, "get", "bytes"], b""), format!("{bytes}\n"));
        let pairs: Vec<String> = (0..50).map(|n| format!("listed:{n} {n}")).collect();
        run("redis-cli", &["-p", &port], format!("mset {}\n", pairs.join(" ")).as_bytes());
        let scan = ["-p", &port, "--scan", "--pattern", "listed:?"];
        let found = run("redis-cli", &scan, b"");
        let found: BTreeSet<&str> = found.lines().collect();
        assert_eq!(
            found,
            BTreeSet::from_iter(run("redis-cli", &["-p", &port, "keys", "listed:?"], b"").lines())
        );
        assert_eq!(found.len(), 10, "{found:?}");
        let replies = run("redis-cli", &["-p", &port], b"multi\nset k 1\nincr k\nexec\n");
        assert_eq!(replies, "OK\nQUEUED\nQUEUED\nOK\n2\n");
    }
}

#[test]
#[ignore = "needs the program redis-cli"]
fn redis_cli_sends_long_pipelines() {
    let cluster = HARNESS.start("redis_cli_pipe", 3);
    let follower = (cluster.leader() + 1) % 3;
    let lines: String = (0..20_000).map(|number| format!("INCRBY piped {number}\r\n")).collect();
    let output = run("redis-cli", &["-p", &port(&cluster, follower), "--pipe"], lines.as_bytes());
    assert!(output.contains("errors: 0, replies: 20000"), "{output}");
    let sum = run("redis-cli", &["-p", &port(&cluster, 0), "get", "piped"], b"");
    assert_eq!(sum.trim_end(), (0..20_000).sum::<u64>().to_string());
}

#[test]
#[ignore = "needs the program redis-cli"]
fn redis_cli_shows_statistics_and_big_keys() {
    let cluster = HARNESS.start("redis_cli_statistics", 1);
    let port = port(&cluster, 0);
    run("redis-cli", &["-p", &port, "mset", "small", "1", "large", "12345"], b"");
    let summary = run("redis-cli", &["-p", &port, "--bigkeys"], b"");
    let biggest = summary.lines().rfind(|line| line.starts_with("Biggest string found"));
    assert!(
        biggest.is_some_and(|line| line.contains("large") && line.contains(" 5 ")),
        "{summary}"
    );
    // The statistics never end, and redis-cli buffers them unless it writes to a terminal.
    let mut command = Command::new("stdbuf");
    command.args(["-oL", "redis-cli", "-p", &port, "--stat"]).stdout(Stdio::piped());
    let mut process = Process(command.spawn().expect("installed"));
    let mut lines = BufReader::new(process.0.stdout.take().expect("piped")).lines();
    let row = lines.nth(2).expect("a row below the heading").expect("valid UTF-8");
    let words: Vec<&str> = row.split_whitespace().collect();
    let ["2", memory, _clients, "0", requests, ..] = words[..] else { panic!("{row}") };
    let has_memory = memory.ends_with('M');
    assert!(has_memory && requests.parse::<u32>().is_ok_and(|count| count > 0), "{row}");
}

/// The speed does not matter here.
#[test]
#[ignore = "needs the program redis-benchmark"]
fn redis_benchmark_ends_without_errors() {
    const TESTS: &str = "ping_inline,ping_mbulk,set,get,incr,mset";
    let cluster = HARNESS.start("redis_benchmark", 3);
    for index in 0..3 {
        let port = port(&cluster, index);
        for more in [&["-c", "20"][..], &["-c", "5", "-P", "32"], &["-c", "5", "-P", "16", "-3"]] {
            let seconds = TIMEOUT.as_secs().to_string();
            let begin = [&seconds, "redis-benchmark", "-p", &port, "-t", TESTS, "-n", "1000"];
            // redis-benchmark does not end after error replies.
            let output = run("timeout", &[&begin[..], &["-r", "100", "--csv"], more].concat(), b"");
            let rows: Vec<&str> = output.lines().filter(|line| line.starts_with('"')).collect();
            let tests = rows.iter().filter(|row| !row.starts_with("\"test\""));
            let speeds: Vec<f64> = tests
                .filter_map(|row| row.split(',').nth_back(6)?.trim_matches('"').parse().ok())
                .collect();
            assert!(speeds.len() == 6 && speeds.iter().all(|speed| *speed > 0.0), "{output}");
            assert!(!output.to_lowercase().contains("error"), "{output}");
        }
    }
}

/// Executes the requests of the script to stop and start servers.
struct Helper {
    cluster: Cluster,
    stopped: Vec<usize>,
}

impl Helper {
    fn execute(&mut self, request: &str) -> String {
        match request {
            "port of the leader" => return port(&self.cluster, self.cluster.leader()),
            "stop the followers" => {
                let leader = self.cluster.leader();
                self.stopped = (0..3).filter(|index| *index != leader).collect();
                let server =
                    |index: &usize| self.cluster.servers[*index].as_ref().expect("it runs");
                self.stopped.iter().map(server).for_each(Process::pause);
            }
            "continue the followers" => {
                self.stopped
                    .drain(..)
                    .for_each(|index| signal(Signal::CONT, self.cluster.pid(index)));
            }
            "kill the leader" => {
                let leader = self.cluster.leader();
                self.cluster.kill(leader);
                self.stopped = vec![leader];
            }
            "restart the killed server" => {
                self.stopped.drain(..).for_each(|index| self.cluster.start_server(index, &[]));
            }
            other => {
                let (action, port) = other.split_once(' ').expect("a known request");
                let is_it = |ports: &Ports| ports.clients.to_string() == port;
                let index = self.cluster.ports.iter().position(is_it).expect("a known port");
                self.execute_on(index, action);
            }
        }
        "done".into()
    }

    fn execute_on(&mut self, index: usize, action: &str) {
        match action {
            "kill" => {
                self.cluster.kill(index);
                self.stopped = vec![index];
            }
            "restart" => {
                self.cluster.stop(index);
                self.cluster.start_server(index, &[]);
                self.cluster.wait_until_caught_up(index);
            }
            other => panic!("{other} is no request"),
        }
    }
}

#[test]
#[ignore = "needs Python with the library redis-py"]
fn redis_py_works_with_both_protocol_versions() {
    let checks = run_script("redis_py", python(), "redis_py.py", &ONE_LEADER);
    assert!(checks > 200, "only {checks} checks");
}

#[test]
#[ignore = "needs Python with the libraries redis-py and limits"]
fn redis_py_locks_waits_and_limits_rates() {
    assert_eq!(run_script("python_locks", python(), "locks.py", &[]), 9);
}

#[test]
#[ignore = "needs Python with the library redis-py"]
fn redis_py_counts_right_through_a_rolling_restart() {
    assert_eq!(run_script("python_restarts", python(), "rolling_restart.py", &ONE_LEADER), 2);
}

fn python() -> Command {
    Command::new(std::env::var("QUORATE_REDIS_PY").expect("QUORATE_REDIS_PY is set"))
}

#[test]
#[ignore = "needs Node.js with the library ioredis"]
fn ioredis_works_with_its_defaults() {
    assert_eq!(run_script("ioredis", node(), "ioredis.js", &[]), 14);
}

#[test]
#[ignore = "needs Node.js with ioredis and the libraries for locks"]
fn ioredis_locks_and_limits_rates() {
    assert_eq!(run_script("node_locks", node(), "locks.cjs", &[]), 13);
}

#[test]
#[ignore = "needs Node.js with the library ioredis"]
fn ioredis_counts_right_through_a_rolling_restart() {
    assert_eq!(run_script("node_restarts", node(), "rolling_restart.cjs", &ONE_LEADER), 2);
}

fn node() -> Command {
    let libraries = std::env::var("QUORATE_IOREDIS").expect("QUORATE_IOREDIS is set");
    let libraries = std::path::absolute(libraries).expect("a path");
    let mut node = Command::new("node");
    node.env("NODE_PATH", libraries);
    node
}

/// Runs a script as a client of a cluster. Returns the number of its checks.
fn run_script(name: &str, mut command: Command, script: &str, options: &[&str]) -> u32 {
    let script = format!("{}/tests/server/cluster/{script}", env!("CARGO_MANIFEST_DIR"));
    let mut cluster = HARNESS.with_failover().prepare(name, 3, options);
    // The default timeout of a server must suit those of the libraries.
    let timeout = cluster.options.iter().position(|option| option == "--request-timeout");
    let timeout = timeout.expect("an option of the harness");
    cluster.options.drain(timeout..timeout + 2);
    cluster.start_all();
    let leader = cluster.leader();
    command.arg(script).args((0..3).map(|index| port(&cluster, (leader + index) % 3)));
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut process = Process(command.spawn().expect("installed"));
    let mut answers = process.0.stdin.take().expect("piped");
    let out = BufReader::new(process.0.stdout.take().expect("piped"));
    let mut helper = Helper { cluster, stopped: Vec::new() };
    let mut last = String::new();
    for line in out.lines() {
        last = line.expect("valid UTF-8");
        if let Some(request) = last.strip_prefix("request: ") {
            let answer = helper.execute(request);
            writeln!(answers, "{answer}").expect("written");
        }
    }
    wait_until("the script ends", || process.has_ended());
    assert!(process.wait().success(), "the output contains the error");
    let checks = last.strip_prefix("passed ").and_then(|checks| checks.parse().ok());
    checks.unwrap_or_else(|| panic!("the last line has no number of checks: {last}"))
}
