//! Copies of data directories, which run at other addresses beside their originals.

use crate::addresses::{must_succeed, quorate, set, wait_until_listed, wait_until_serving};
use crate::harness::HARNESS;
use crate::observe::{readiness, status};
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::shell::quoted;
use quorate_support::{Ports, Signal, signal, wait_until};
use std::fs;
use std::process::Command;

/// Stops all servers, copies their directories to a cluster with other ports, and starts them again.
fn copy_of(original: &mut Cluster, name: &str) -> Cluster {
    let mut copy = HARNESS.with_failover().concurrent().prepare(name, 3, &[]);
    copy.ports.resize_with(original.ports.len(), Ports::free);
    copy.servers.resize_with(original.ports.len(), || None);
    let running: Vec<usize> = original.running().collect();
    running.iter().for_each(|index| original.wait_until_caught_up(*index));
    running.iter().for_each(|index| original.stop(*index));
    for index in running.iter().copied() {
        let copied =
            Command::new("cp").arg("-R").args([original.data(index), copy.data(index)]).status();
        assert!(copied.expect("the system has cp").success());
        original.start_server(index, &[]);
    }
    running.iter().for_each(|index| set(original, *index, "original"));
    copy
}

fn assert_value(cluster: &Cluster, index: usize, expected: &'static str) {
    wait_until_serving(cluster, index);
    let reply = cluster.connect(index).request_until_done(&["GET", "key"], &["TRYAGAIN"]);
    assert_eq!(reply, Value::bulk(expected));
}

/// Returns whether a server has a problem with this text, in its status and in its log.
fn reports(cluster: &Cluster, index: usize, text: &str) -> bool {
    status(cluster, index)["problems"].to_string().contains(text)
        && cluster.lines(index).contains(text)
}

/// Copies a cluster in which n4 has replaced n3. Release 3afe2dd0 leaves no file `peers`.
fn a_copied_cluster_stays_apart(name: &str, has_history: bool) {
    let mut original = HARNESS.with_failover().start(name, 3);
    let (n4, at) = (original.join(), original.ports[0].clients);
    wait_until_serving(&original, n4);
    must_succeed(&format!("member replace 3 {} --at {at}", original.server_at(n4)));
    original.kill(2);
    let members = [0, 1, n4];
    let mut copy = copy_of(&mut original, &format!("{name}_copy"));
    for index in members.into_iter().filter(|_| !has_history) {
        fs::remove_file(copy.data(index).join("peers")).expect("a history");
    }
    let join = format!("--join=127.0.0.1:{}", copy.ports[0].peers);
    let start = |copy: &mut Cluster, index| {
        copy.start_server(index, &Vec::from_iter((index == n4).then_some(join.as_str())));
        wait_until_serving(copy, index);
    };
    // Each copy runs alone, while its original is down. The second start has unchanged settings.
    for index in [0, 0, n4, n4] {
        original.stop(index);
        start(&mut copy, index);
        let at = copy.ports[index].clients;
        let (code, output) = quorate(&format!("member promote 2 --at {at} --time-limit 1s"));
        assert_eq!(code, Some(2), "the command has found a leader: {output}");
        assert!(!copy.lines(index).contains("connected to"), "{}", copy.lines(index));
        copy.kill(index);
        original.start_server(index, &[]);
        original.wait_until_caught_up(index);
    }
    members.into_iter().for_each(|index| start(&mut copy, index));
    members.into_iter().for_each(|index| set(&copy, index, "junk"));
    wait_until_listed(&copy, "127.0.0.1");
    members.into_iter().for_each(|index| assert_value(&original, index, "original"));
    wait_until_listed(&original, "127.0.0.1");
    assert!(members.iter().all(|index| !original.lines(*index).contains("second process")));
}

#[test]
fn a_copy_with_its_own_addresses_never_reaches_the_original() {
    a_copied_cluster_stays_apart("copied", true);
}

#[test]
fn a_copy_of_directories_without_a_history_never_reaches_the_original() {
    a_copied_cluster_stays_apart("copied_old", false);
}

#[test]
fn a_second_process_displaces_only_a_server_that_does_not_answer() {
    let mut original = HARNESS.with_failover().start("duplicated", 3);
    let mut copy = copy_of(&mut original, "duplicated_copy");
    let second = |cluster: &Cluster| {
        format!(
            "runs as n3 on the host 127.0.0.1, and announces 127.0.0.1:{};",
            cluster.ports[2].peers
        )
    };
    let refused = "this process is refused";
    copy.start_server_alone(2);
    wait_until_serving(&copy, 2);
    wait_until("both processes report the other one", || {
        reports(&copy, 2, refused) && reports(&original, 2, &second(&copy))
    });
    let (code, why) = readiness(&copy, 2);
    assert!(code == 503 && why.contains(refused), "{why}");

    // The copy does not take over when the others forget it, and its original is down.
    (0..3).for_each(|index| original.kill(index));
    (0..2).for_each(|index| original.start_server(index, &[]));
    set(&original, 0, "later");
    original.start_server(2, &[]);
    assert_value(&original, 2, "later");
    assert!(!copy.lines(2).contains("connected to"), "{}", copy.lines(2));
    copy.kill(2);

    // A frozen process keeps its sockets open, but its server can move.
    let mut moved = copy_of(&mut original, "duplicated_moved");
    (0..2).for_each(|index| assert_value(&original, index, "original"));
    signal(Signal::STOP, original.pid(2));
    moved.start_server_alone(2);
    wait_until("both peers admit the new process", || {
        ["accepted n1", "accepted n2"].iter().all(|line| moved.lines(2).contains(line))
    });
    signal(Signal::CONT, original.pid(2));
    wait_until("the frozen process is the second one now", || {
        reports(&original, 2, refused) && reports(&moved, 2, &second(&original))
    });

    // Restarted peers try the refused process first, because their settings name its address.
    wait_until("both peers have refused it", || {
        (0..2).all(|peer| reports(&original, peer, &second(&original)))
    });
    for index in 0..2 {
        original.kill(index);
        original.start_server(index, &[]);
        wait_until_serving(&original, index);
        let address = format!("127.0.0.1:{}", moved.ports[2].peers);
        wait_until("the peer finds the moved server", || {
            let link = &status(&original, index)["peers"][1];
            link["connected"] == true && link["address"] == address
        });
    }
    assert!(!moved.lines(2).contains(refused), "{}", moved.lines(2));
}

#[test]
fn a_restored_copy_is_another_cluster() {
    let mut original = HARNESS.with_failover().start("restored_original", 3);
    set(&original, 0, "original");
    let mut copy = HARNESS.with_failover().concurrent().prepare("restored_copy", 1, &[]);
    let file = quoted(&copy.directory.join("backup"));
    let data = quoted(&copy.data(0));
    must_succeed(&format!("backup {} {file}", original.ports[0].clients));
    must_succeed(&format!("restore {file} --id 1 --cluster test --data {data}"));
    // Even with the name, the id and the address of a stopped server.
    original.stop(0);
    copy.ports[0] = original.ports[0];
    copy.start_server(0, &[]);
    assert_value(&copy, 0, "original");
    set(&copy, 0, "junk");
    assert_value(&original, 1, "original");
}
