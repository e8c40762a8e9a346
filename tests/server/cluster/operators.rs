//! The operator commands: `quorate member`, `transfer` and `status --all`.

use crate::harness::{HARNESS, ONE_LEADER, run};
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::{Process, Signal, signal};
use std::io::{BufRead, BufReader, Read};
use std::net::TcpStream;
use std::process::Command;

/// Returns the client port of a server, as text.
fn port(cluster: &Cluster, index: usize) -> String {
    cluster.ports[index].clients.to_string()
}

fn set(cluster: &Cluster, index: usize, value: &str) {
    let again = ["TRYAGAIN", "INDOUBT"];
    let reply = cluster.connect(index).request_until_done(&["SET", "key", value], &again);
    assert_eq!(reply, Value::OK);
}

/// Runs a command that must succeed. Returns its output.
fn must_succeed(arguments: &[&str]) -> String {
    let (code, stdout, stderr) = run(arguments);
    assert_eq!(code, Some(0), "{arguments:?}: {stderr}");
    stdout
}

/// Lets another initial member lead, and returns it. It has never heard from a server that is down.
/// The present leader would notice that only after a timeout, which grows with slow syncs.
fn change_leader(cluster: &Cluster) -> usize {
    let leader = cluster.leader();
    let next = cluster.running().find(|index| *index != leader).expect("a follower");
    must_succeed(&["transfer", &(next + 1).to_string(), "--at", &port(cluster, next)]);
    set(cluster, next, "in the new term");
    next
}

/// Runs a command that must fail with one line, which contains a text.
fn must_fail(arguments: &[&str], code: i32, part: &str) {
    let (ended, stdout, stderr) = run(arguments);
    assert_eq!((ended, stdout.as_str()), (Some(code), ""), "{arguments:?}: {stderr}");
    let is_one_line = stderr.starts_with("quorate: ") && stderr.lines().count() == 1;
    assert!(is_one_line && stderr.contains(part), "{arguments:?}: {stderr}");
}

/// Waits until a process has ended. Returns its exit code, its output and its errors.
fn end_of(mut process: Process) -> (Option<i32>, String, String) {
    let code = process.wait().code();
    let (mut stdout, mut stderr) = (String::new(), String::new());
    process.0.stdout.take().expect("piped").read_to_string(&mut stdout).expect("valid UTF-8");
    process.0.stderr.take().expect("piped").read_to_string(&mut stderr).expect("valid UTF-8");
    (code, stdout, stderr)
}

fn spawn(arguments: &[&str]) -> Process {
    let mut command: Command = HARNESS.command();
    Process(command.args(arguments).spawn().expect("started"))
}

#[test]
fn a_replacement_that_never_starts_does_not_stop_the_others() {
    let mut cluster = HARNESS.with_failover().start("never_starts", 3);
    let new = cluster.join();
    cluster.wait_for_line(new, "serves clients");
    let (at, n4) = (port(&cluster, 0), cluster.server_at(new));
    let added = must_succeed(&["member", "add", &n4, "--at", &at]);
    assert!(added.contains(&format!("\nn4 is a server at {}, index ", &n4[2..])), "{added}");
    cluster.kill(new);
    change_leader(&cluster);
    (0..100).for_each(|number| set(&cluster, 0, &number.to_string()));

    let replace = ["member", "replace", "3", &n4, "--at", &at];
    let mut waiting = spawn(&replace);
    let mut lines = BufReader::new(waiting.0.stderr.take().expect("piped")).lines();
    let first = lines.next().expect("a line").expect("valid UTF-8");
    assert!(first.starts_with("n4 is ") && first.ends_with(" entries behind"), "{first}");
    // The others continue, also without one more server.
    let (leader, term) = cluster.leader_after(0);
    cluster.kill(leader);
    let next = cluster.leader_after(term).0;
    set(&cluster, next, "after the failover");
    cluster.start_server(leader, &[]);
    cluster.wait_until_caught_up(leader);
    signal(Signal::INT, waiting.id());
    assert_eq!(waiting.wait().code(), Some(2));
    let stderr = lines.map_while(Result::ok).last().expect("a last line");
    let next_steps = format!("or quorate member remove 4 --if-learner --at 127.0.0.1:{at} to undo");
    assert!(stderr.contains(&next_steps), "{stderr}");

    // The same command continues, and ends when the server is there.
    let waiting = spawn(&replace);
    cluster.start_server(new, &[]);
    let (code, stdout, stderr) = end_of(waiting);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(stdout.contains("n4 has replaced n3"), "{stdout}");
    assert!(stderr.ends_with("n1, n2, n4; if all are running, the cluster survives 1 failure\n"));
    // The undo is stale by now.
    must_fail(&["member", "remove", "4", "--if-learner", "--at", &at], 1, "n4 has a vote");
    must_fail(&["member", "replace", "2", &n4, "--at", &at], 1, "n4 already has a vote");
    cluster.kill(2);
    set(&cluster, new, "done");
}

#[test]
fn status_shows_all_servers_also_when_some_are_down() {
    let mut cluster = HARNESS.with_failover().concurrent().start_with("status_all", 3, &ONE_LEADER);
    let leader = cluster.leader();
    let down = (leader + 1) % 3;
    cluster.kill(down);
    let table = must_succeed(&["status", "--all", &port(&cluster, leader)]);
    let (table, _health) = table.split_once("\n\n").expect("two tables");
    let rows: Vec<Vec<&str>> = table.lines().map(|row| row.split_whitespace().collect()).collect();
    let head = ["SERVER", "ROLE", "TERM", "COMMIT", "LAG", "ADDRESS", "VERSION", "STATE"];
    assert_eq!((rows.len(), rows[0].as_slice()), (4, head.as_slice()));
    assert_eq!(rows[leader + 1][1], "leader", "{table}");
    let refused = TcpStream::connect("127.0.0.1:1").expect_err("no server has port 1");
    let end = format!("voter, DOWN: {refused}");
    assert!(table.lines().nth(down + 1).is_some_and(|row| row.ends_with(&end)), "{table}");
    must_fail(&["status", "--all", &port(&cluster, down)], 69, "expected a running server");
}

#[test]
fn refusals_say_what_to_do() {
    let mut cluster = HARNESS.with_failover().start_with("refusals", 3, &ONE_LEADER);
    let at = port(&cluster, 0);
    let refuse = |command: &str, part: &str| {
        let words: Vec<&str> = command.split(' ').chain(["--at", &at]).collect();
        must_fail(&words, 1, part);
    };
    refuse("member add 4=127.0.0.1:1", "start it there with --join first");
    refuse("member remove 7", "n7 is not a server of the cluster; the servers are n1, n2, n3");
    let itself = format!("member replace 3 {}", cluster.server_at(2));
    refuse(&itself, "n3 cannot replace itself; give the new server a new id");
    refuse("transfer 7", "n7 has no vote");
    // With one server down, the cluster needs both others.
    let down = (cluster.leader() + 1) % 3;
    cluster.kill(down);
    let leader = change_leader(&cluster);
    let needed = cluster.running().find(|index| *index != leader).expect("a follower");
    let at = port(&cluster, leader);
    let needed_id = (needed + 1).to_string();
    let remove = ["member", "remove", &needed_id, "--at", &at, "--time-limit", "1s"];
    let (code, _, stderr) = run(&remove);
    let reason = format!("n{} does not answer or is far behind", down + 1);
    assert!(code == Some(2) && stderr.starts_with(&reason), "{code:?}: {stderr}");
    let output = must_succeed(&["transfer", &needed_id, "--at", &at]);
    assert!(output.ends_with(&format!("n{needed_id} leads\n")), "{output}");
    let output = must_succeed(&["member", "promote", &needed_id, "--at", &at]);
    assert!(output.ends_with(&format!("start or replace n{}\n", down + 1)), "{output}");
    let (code, _, stderr) = run(&["member", "remove", &(down + 1).to_string(), "--at", &at]);
    assert!(code == Some(0) && stderr.ends_with("survives 0 failures\n"), "{stderr}");
}
