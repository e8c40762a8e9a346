//! Membership changes and replaced disks. No acknowledged write may be lost, and each
//! refused server must log the reason.

use crate::harness::{HARNESS, ONE_LEADER};
use crate::observe::status;
use crate::refusals::{assert_refused, serve};
use quorate_kv::resp::Value;
use quorate_server_support::{Client, Cluster, info};
use quorate_support::{Ports, Process, free_ports, wait_for, wait_until};
use std::fs;
use std::process::Stdio;
use std::time::Duration;

/// The errors that an election can cause.
const AGAIN: [&str; 2] = ["TRYAGAIN", "INDOUBT"];

/// Waits until a server has ended. Returns its exit code and the last line of its log.
fn end_of(cluster: &mut Cluster, index: usize) -> (Option<i32>, String) {
    let mut process = cluster.servers[index].take().expect("a started server");
    let code = process.wait().code();
    (code, cluster.lines(index).lines().last().unwrap_or_default().to_owned())
}

fn set(cluster: &Cluster, index: usize, key: &str, value: &str) {
    let reply = cluster.connect(index).request_until_done(&["SET", key, value], &AGAIN);
    assert_eq!(reply, Value::OK);
}

fn get(cluster: &Cluster, index: usize, key: &str) -> Value {
    cluster.connect(index).request_until_done(&["GET", key], &AGAIN)
}

#[test]
fn an_empty_disk_does_not_replace_the_old_one() {
    let mut cluster = HARNESS.with_failover().start("empty_disk", 3);
    set(&cluster, 0, "order", "new");
    // Only the first two servers have this write.
    cluster.kill(2);
    cluster.leader();
    set(&cluster, 0, "order", "paid");
    cluster.kill(1);
    fs::remove_dir_all(cluster.data(1)).expect("removed");
    cluster.start_server(1, &["--init"]);
    let (code, line) = end_of(&mut cluster, 1);
    assert!(line.contains("n2 has a new log and cannot take the place of the old one"), "{line}");
    assert_eq!(code, Some(65));
    // Without the first server, the empty server and the outdated one would be a majority.
    cluster.kill(0);
    cluster.start_server(2, &[]);
    cluster.start_server(1, &[]);
    wait_until("n3 refuses the new log", || {
        cluster
            .lines(2)
            .contains("n2 has a new log, and this cluster was bootstrapped with another one")
    });
    cluster.start_server(0, &[]);
    assert_eq!(end_of(&mut cluster, 1).0, Some(65));
    cluster.leader();
    assert_eq!(get(&cluster, 2, "order"), Value::bulk("paid"));
}

#[test]
fn settings_with_other_servers_have_no_effect_after_the_start() {
    let mut cluster = HARNESS.with_failover().start("other_servers", 3);
    set(&cluster, 0, "order", "paid");
    for more in [
        &["--peer", "4=127.0.0.1:1", "--peer", "5=127.0.0.1:1"][..],
        &["--peer", "4=127.0.0.1:1"][..],
    ] {
        cluster.kill(2);
        cluster.start_server(2, more);
        cluster.wait_until_caught_up(2);
        assert_eq!(list(&cluster, 2).len(), 4, "a line for the configuration, and three servers");
    }
}

#[test]
fn a_server_without_peers_does_not_become_leader() {
    let mut cluster = HARNESS.with_failover().prepare("no_peers", 3, &[]);
    (0..2).for_each(|index| cluster.start_server(index, &["--init"]));
    // No initial member accepts commands until all of them run.
    wait_until("n1 names the missing member", || {
        cluster.lines(0).contains("cannot connect to n3 at 127.0.0.1")
    });
    let early = Client::connect(cluster.ports[0].clients, Duration::from_secs(1));
    assert!(early.is_err(), "no command waits until the cluster has started");
    // A restarted server resumes the bootstrap.
    cluster.kill(1);
    cluster.start_server(1, &["--init"]);
    cluster.start_server(2, &["--init"]);
    cluster.leader();
    set(&cluster, 0, "order", "paid");

    // A server without peers in its settings finds them in its log.
    cluster.kill(1);
    cluster.start_server_alone(1);
    cluster.wait_until_caught_up(1);
}

#[test]
fn an_unknown_server_learns_the_members() {
    let cluster = HARNESS.start("unknown_server", 3);
    let data = cluster.directory.join("n4");
    let mut other = serve(&["--id", "4", "--init", "--data", data.to_str().expect("valid UTF-8")]);
    for (id, Ports { peers, .. }) in (1..).zip(&cluster.ports) {
        other.args(["--peer", &format!("{id}=127.0.0.1:{peers}")]);
    }
    let expected = ["initial members are n1, n2, n3, and this server is none of them"];
    assert_refused(other, 65, &expected);
}

/// Returns the lines of MEMBER LIST.
pub(crate) fn list(cluster: &Cluster, index: usize) -> Vec<String> {
    let Value::Array(lines) = cluster.connect(index).request(&["MEMBER", "LIST"]).expect("a reply")
    else {
        panic!("no list")
    };
    let text = |line| match line {
        Value::Bulk(bytes) => String::from_utf8(bytes).expect("valid UTF-8"),
        other => panic!("{other:?}"),
    };
    lines.into_iter().map(text).collect()
}

/// Sends an operator command to the leader, which any server names.
pub(crate) fn operate(cluster: &Cluster, command: &str) -> String {
    let words: Vec<&str> = command.split(' ').collect();
    // Another program may use the port of a stopped server.
    let mut ports = cluster.running().map(|index| cluster.ports[index].clients).cycle();
    let mut port = ports.next().expect("a server");
    let mut reply = String::new();
    wait_for(|| {
        let answer = Client::connect(port, Duration::from_secs(5))
            .and_then(|mut client| client.request(&words));
        let Ok(Value::Simple(text) | Value::Error(text)) = answer else {
            port = ports.next().expect("a server");
            return Err(format!("{command}: {answer:?}"));
        };
        reply = text.into_owned();
        if let Some(leader) = reply.strip_prefix("NOTLEADER ") {
            let address = leader.split(' ').nth(1).and_then(|address| address.rsplit_once(':'));
            port = address.expect("an address").1.parse().expect("a port");
            return Err(reply.clone());
        }
        if reply.starts_with("TRYAGAIN") {
            port = ports.next().expect("a server");
            return Err(reply.clone());
        }
        Ok(())
    });
    reply
}

/// Repeats an operator command until the change is complete. Returns the steps.
pub(crate) fn complete(cluster: &Cluster, command: &str) -> Vec<String> {
    let mut steps = Vec::new();
    wait_for(|| {
        let reply = operate(cluster, command);
        assert!(!reply.starts_with("ERR"), "{reply}");
        if reply.starts_with("STEP") {
            steps.push(reply.clone());
        }
        if reply.starts_with("DONE") { Ok(()) } else { Err(reply) }
    });
    steps
}

#[test]
fn a_dead_server_is_replaced() {
    let mut cluster = HARNESS.with_failover().start("replaced", 3);
    set(&cluster, 0, "order", "paid");
    cluster.kill(2);
    let new = cluster.join();
    cluster.wait_for_line(new, "serves clients");
    let steps = complete(&cluster, &format!("MEMBER REPLACE 3 {}", cluster.server_at(new)));
    assert!(
        steps.len() == 2
            && steps[0].starts_with("STEP n4 receives the log")
            && steps[1].starts_with("STEP n4 takes over the vote of n3"),
        "{steps:?}"
    );
    // The new server is now needed for a majority.
    cluster.kill(1);
    cluster.wait_until_caught_up(new);
    assert_eq!(get(&cluster, new, "order"), Value::bulk("paid"));
    set(&cluster, new, "order", "sent");
    let lines = list(&cluster, new);
    let servers: Vec<_> = lines[1..].iter().map(|line| line.split(" peers").next()).collect();
    assert_eq!(servers, [Some("n1 voter"), Some("n2 voter"), Some("n4 voter")]);

    let shown = status(&cluster, new);
    assert_eq!(shown["cluster"]["voters"], serde_json::json!(["n1", "n2", "n4"]));
    assert_eq!(shown["cluster"]["committed"], true);

    // The replaced server learns of its removal, and cannot return.
    cluster.start_server(2, &[]);
    cluster.wait_for_line(2, "its id is retired");
    let removed_at = || status(&cluster, 2)["cluster"]["removed_at"].clone();
    wait_until("its status says so", || removed_at().is_u64());
    let write = cluster.connect(2).request(&["SET", "order", "lost"]).expect("a reply");
    let expected = "TRYAGAIN this server is not a member, and its id is retired";
    assert!(matches!(&write, Value::Error(why) if why.starts_with(expected)), "{write:?}");
    let mut reader = cluster.connect(2);
    assert_eq!(reader.request(&["READONLY"]).expect("a reply"), Value::OK);
    assert_eq!(reader.request(&["GET", "order"]).expect("a reply"), write);
    let again = operate(&cluster, &format!("MEMBER ADD {}", cluster.server_at(2)));
    assert!(again.contains("n3 cannot be added, because ids must increase"), "{again}");
    // A restarted server finds all others in its log.
    cluster.kill(new);
    cluster.start_server(1, &[]);
    cluster.start_server(new, &[]);
    cluster.wait_until_caught_up(new);
    assert_eq!(get(&cluster, new, "order"), Value::bulk("sent"));
}

#[test]
fn servers_are_added_moved_and_removed() {
    let mut cluster = HARNESS.with_failover().start_with("changed", 1, &ONE_LEADER);
    set(&cluster, 0, "order", "paid");
    for (command, expected) in [
        ("MEMBER REMOVE 1", "ERR n1 is the last server with a vote"),
        ("MEMBER REMOVE 7", "ERR n7 is not a server of the cluster; the servers are n1"),
        ("MEMBER ADD 2=127.0.0.1:1", "ERR n2 at 127.0.0.1:1: no server answers there"),
    ] {
        let reply = operate(&cluster, command);
        assert!(reply.starts_with(expected), "{reply}");
    }
    let new = cluster.join();
    cluster.wait_for_line(new, "serves clients");
    let wrong = format!("MEMBER ADD 3=127.0.0.1:{}", cluster.ports[new].peers);
    let wrong = operate(&cluster, &wrong);
    assert!(wrong.contains("n2 runs there; correct the id or the address"), "{wrong}");
    complete(&cluster, &format!("MEMBER ADD {}", cluster.server_at(new)));
    complete(&cluster, "MEMBER PROMOTE 2");
    complete(&cluster, "TRANSFER 2");
    assert_eq!(cluster.leader(), new);

    // The first server moves to another port.
    cluster.kill(0);
    let port = free_ports(1)[0];
    cluster.ports[0].peers = port;
    cluster.start_server(0, &[]);
    wait_until("n1 is back", || cluster.lines(0).matches("serves clients").count() == 2);
    complete(&cluster, &format!("MEMBER MOVE {}", cluster.server_at(0)));
    set(&cluster, 0, "order", "sent");
    complete(&cluster, "MEMBER REMOVE 2");
    cluster.kill(new);
    set(&cluster, 0, "order", "done");
}

/// Starts the only server of another cluster with the same name. Returns its ports.
fn start_other(cluster: &Cluster, id: &str) -> (Process, [u16; 2]) {
    let ports = free_ports(2);
    let mut other = HARNESS.command();
    other.args(["serve", "--init", "--id", id, "--cluster", "test", "--segment-bytes", "1M"]);
    other.args(["--peer-listen", &format!("127.0.0.1:{}", ports[0])]);
    other.args(["--client-listen", &format!("127.0.0.1:{}", ports[1])]);
    other.arg("--data").arg(cluster.directory.join("other")).stderr(Stdio::null());
    let other = Process(other.spawn().expect("started"));
    wait_until("the other cluster runs", || info(ports[1]).is_some());
    (other, [ports[0], ports[1]])
}

#[test]
fn a_server_of_another_cluster_is_not_added() {
    let mut cluster = HARNESS.start("own_cluster", 1);
    let (other, ports) = start_other(&cluster, "2");
    let command = format!("MEMBER ADD 2=127.0.0.1:{}", ports[0]);
    let reply = operate(&cluster, &command);
    assert!(
        reply.contains("another cluster was bootstrapped there by n2, this one by n1"),
        "{reply}"
    );
    assert_eq!(list(&cluster, 0).len(), 2);
    drop(other);
    cluster.kill(0);
}
