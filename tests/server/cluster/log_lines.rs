//! The log messages of a server, as text and as JSON.

use crate::harness::{HARNESS, ONE_LEADER, run};
use quorate_runtime::NEWEST_VERSION;
use quorate_support::wait_until;
use serde_json::Value;

#[test]
fn elections_and_connections_are_logged() {
    let mut cluster = HARNESS.with_failover().concurrent().start_with("lines", 3, &ONE_LEADER);
    let (leader, term) = cluster.leader_after(0);
    let (name, follower) = (format!("n{}", leader + 1), (leader + 1) % 3);
    let begins = format!(" INFO  {name} quorate {} serves clients on ", env!("CARGO_PKG_VERSION"));
    cluster.wait_for_line(leader, &begins);
    cluster.wait_for_line(leader, &format!("INFO  {name} starts an election for term {term}"));
    cluster.wait_for_line(leader, &format!("INFO  {name} leads in term {term}, elected by n"));
    let follows = format!("INFO  n{} follower term={term} leader={name}", follower + 1);
    cluster.wait_for_line(follower, &follows);
    cluster.wait_for_line(follower, &format!(" connected to {name}, "));
    cluster.kill(leader);
    cluster.wait_for_line(
        follower,
        &format!("WARN  n{} lost the connection to {name}: ", follower + 1),
    );
    cluster.wait_for_line(follower, &format!("the leader {name} has closed its connection and"));
    let (next, term) = cluster.leader_after(term);
    cluster.wait_for_line(next, &format!("n{} leads in term {term},", next + 1));
    cluster.stop(next);
    let lines = cluster.lines(next);
    let last = lines.lines().last().expect("a line");
    assert!(last.ends_with(&format!("INFO  n{} has stopped", next + 1)), "{last}");
}

#[test]
fn unequal_election_timeouts_are_logged_once() {
    let mut cluster = HARNESS.concurrent().start("unequal_timeouts", 3);
    let unequal = "n3 has other election timeouts or an older release";
    for (election_max, line) in [("601ms", unequal), ("600ms", "elections can begin early")] {
        cluster.kill(2);
        cluster.start_server(2, &["--election-max", election_max]);
        cluster.wait_for_line(0, line);
    }
    assert_eq!(cluster.lines(0).matches(unequal).count(), 1);
}

#[test]
fn every_server_logs_membership_changes() {
    let mut cluster = HARNESS.with_failover().start("membership_lines", 3);
    let version = format!("the cluster version is now {NEWEST_VERSION}");
    (0..3).for_each(|index| cluster.wait_for_line(index, &version));
    let new = cluster.join();
    wait_until("n4 has joined", || cluster.info(new).is_some());
    let (server, at) = (cluster.server_at(new), cluster.ports[0].clients.to_string());
    for (verb, argument, line) in [
        ("add", server.as_str(), "n4 was added as a learner; n4 is at peers="),
        ("promote", "4", "n4 became a voter; voters: n1, n2, n3, n4"),
        ("remove", "4", "n4 was removed; voters: n1, n2, n3"),
    ] {
        let (code, _, stderr) = run(&["member", verb, argument, "--at", &at]);
        assert_eq!(code, Some(0), "{stderr}");
        (0..3).for_each(|index| cluster.wait_for_line(index, line));
    }
    // A server that starts later has not seen the version rise.
    cluster.kill(1);
    cluster.start_server(1, &[]);
    wait_until("n2 logs the version again", || cluster.lines_since_start(1).contains(&version));
}

#[test]
fn json_logs_contain_only_json() {
    let options = ["--log-format", "json", "--log-level", "debug"];
    let mut cluster = HARNESS.start_with("json_lines", 2, &options);
    let leader = cluster.leader();
    cluster.stop(1 - leader);
    cluster.stop(leader);
    let mut messages = Vec::new();
    for index in 0..2 {
        for line in cluster.lines(index).lines() {
            let value: Value = serde_json::from_str(line).unwrap_or_else(|e| panic!("{e}: {line}"));
            let text = |key: &str| value[key].as_str().unwrap_or_else(|| panic!("{key}: {line}"));
            let timestamp = text("timestamp");
            assert!(timestamp.len() == 24 && timestamp.ends_with('Z'), "{line}");
            assert!(["ERROR", "WARN", "INFO", "DEBUG"].contains(&text("level")), "{line}");
            assert_eq!(text("server"), format!("n{}", index + 1));
            messages.push(text("message").to_owned());
        }
    }
    for part in [
        "2 servers: a majority is 2",
        "serves clients on",
        "starts an election",
        "votes for n",
        "leads in term",
        "accepted a client",
        "has stopped",
    ] {
        assert!(messages.iter().any(|message| message.contains(part)), "{part}: {messages:?}");
    }
    // Fatal errors have the same format.
    let mut command = cluster.command(0);
    command.args(["--http-listen", &format!("127.0.0.1:{}", cluster.ports[1].peers)]);
    let taken =
        std::net::TcpListener::bind(("127.0.0.1", cluster.ports[1].peers)).expect("a free port");
    let output = command.output().expect("started");
    drop(taken);
    let stderr = String::from_utf8(output.stderr).expect("valid UTF-8");
    let last: Value =
        serde_json::from_str(stderr.lines().last().unwrap_or_default()).expect("valid JSON");
    assert_eq!((output.status.code(), last["level"].as_str()), (Some(69), Some("ERROR")));
    assert!(last["message"].as_str().is_some_and(|why| why.starts_with("--http-listen: ")));
}

#[test]
fn the_log_level_hides_less_serious_messages() {
    let mut cluster = HARNESS.start_with("quiet", 1, &["--log-level", "warn"]);
    cluster.stop(0);
    assert_eq!(cluster.lines(0), "");
    cluster.start_server(0, &["--log-level", "info", "--http-listen", "none"]);
    cluster.leader();
    cluster.wait_for_line(0, " and http on no port, ");
}
