//! The operator's commands know which server has answered, and pass on why it refuses.

use crate::addresses::{must_succeed, quorate};
use crate::balancer::balancer;
use crate::harness::{HARNESS, ONE_LEADER};
use crate::membership::complete;
use crate::readiness::wait_for_check;
use crate::scripted_cluster::ScriptedCluster;
use quorate_runtime::Problem;
use quorate_support::shell::quoted;
use quorate_support::wait_for;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::thread;

#[track_caller]
fn must_fail(line: &str, code: i32, text: &str) {
    let (found, output) = quorate(line);
    let last = output.lines().last().unwrap_or_default();
    assert!(found == Some(code) && last.contains(text), "{line}: {found:?}: {output}");
    assert!(!output.contains("not a server of quorate"), "{line}: {output}");
}

#[test]
fn the_check_through_a_load_balancer_rehearses_every_server() {
    let cluster = HARNESS.concurrent().start_with("balanced_check", 3, &ONE_LEADER);
    let check_from = |first: usize| {
        let mut ports = cluster.client_ports();
        ports.rotate_left(first);
        format!("status --check {}", balancer(ports))
    };
    wait_for_check(&cluster, 0, 0, "any one server may be stopped");
    must_succeed(&check_from(1));

    fs::write(cluster.data(1).join("peers"), "").expect("writable");
    for first in 0..3 {
        must_fail(&check_from(first), 1, "n2 reports: this server could not start again");
    }
}

#[test]
fn a_load_balancer_hides_no_lag() {
    let cluster = ScriptedCluster::start(|id, command| {
        (id == 1 && command.contains("quorate")).then(|| ScriptedCluster::info(1, 8))
    });
    let check = format!("status --check {}", balancer(cluster.ports));
    must_fail(&check, 1, "n1 has not applied index 9");
}

#[test]
fn a_hung_learner_counts_like_a_dead_one() {
    let mut cluster = HARNESS.concurrent().start_with("hung_learner", 3, &ONE_LEADER);
    let learner = cluster.join();
    cluster.wait_for_line(learner, "serves clients");
    complete(&cluster, &format!("MEMBER ADD {}", cluster.server_at(learner)));
    wait_for_check(&cluster, learner, 0, "any one server may be stopped");

    cluster.process(learner).pause();
    let check = format!("status --check {}", cluster.ports[0].clients);
    assert!(must_succeed(&check).contains("learner, DOWN: no answer in time"));
    fs::write(cluster.data(1).join("peers"), "").expect("writable");
    must_fail(&check, 1, "n2 reports: this server could not start again");
    cluster.kill(learner);
}

#[test]
fn every_command_gives_the_whole_reason_of_a_refusal() {
    const REASON: &str = "BUSY a later release may refuse with a code that this one does not know, \
                          and with a long reason that has its remedy at the very end";
    let cluster = ScriptedCluster::start(|_, _| Some(format!("-{REASON}\r\n")));
    let backup = format!("backup {}", quoted(&HARNESS.directory("refused_backup").join("file")));
    for command in [
        "status",
        "status --check",
        "member list",
        "member remove 2",
        "transfer 2",
        "reset-time",
        &backup,
    ] {
        must_fail(&format!("{command} --at {}", cluster.ports[0]), 69, REASON);
    }
}

#[test]
fn commands_refuse_a_release_that_does_not_know_version_5() {
    let cluster = ScriptedCluster::start(|id, command| {
        let info = ScriptedCluster::info(id, 9).replace("cluster_version:5", "cluster_version:4");
        command.starts_with("INFO").then_some(info)
    });
    let at = cluster.ports[0];
    let remedy = "n1 runs a release before 0.1.4; upgrade to 0.1.8 first";
    for command in ["status --check", "member remove 2", "transfer 2"] {
        must_fail(&format!("{command} --at {at}"), 1, remedy);
    }

    let file = quoted(&HARNESS.directory("old_backup").join("file"));
    must_fail(&format!("backup {file} --at {at}"), 69, "with the program of that release");
}

#[test]
fn the_check_gives_the_reason_of_a_server_that_was_not_named() {
    for refused in ["MEMBER LIST", "INFO restart"] {
        let cluster = ScriptedCluster::start(move |id, command| {
            (id == 2 && command == refused).then(|| "-ERR it is full\r\n".into())
        });
        let reason = format!(":{} cannot be used: it refuses: ERR it is full", cluster.ports[1]);
        must_fail(&format!("status --check {}", cluster.ports[0]), 1, &reason);
    }
}

#[test]
fn an_unfinished_change_gives_the_last_refusal() {
    let cluster = ScriptedCluster::start(|id, command| match (id, command) {
        (1, "TRANSFER 2") => Some("-TRYAGAIN its disk hangs\r\n".into()),
        (_, "TRANSFER 2") => Some("garbage\r\n".into()),
        _ => None,
    });
    let transfer = format!("transfer 2 --time-limit 1s --at {}", cluster.ports[0]);
    must_fail(&transfer, 2, "n1 reports: its disk hangs");
}

#[test]
fn no_removal_leaves_a_majority_that_needs_a_hung_disk() {
    let cluster = ScriptedCluster::start(|id, command| match id {
        3 if command.starts_with("INFO") => Some(ScriptedCluster::info_with(3, &Problem::DiskHung)),
        _ if command.starts_with("MEMBER REMOVE") => Some("+DONE it is removed\r\n".into()),
        _ => None,
    });
    let remove = |id: u32| format!("member remove {id} --at {}", cluster.ports[0]);
    must_fail(&remove(2), 1, "would depend on n3, whose disk does not finish a write");
    assert_eq!(quorate(&remove(3)).0, Some(0));
}

#[test]
fn a_wrong_password_is_named() {
    let mut cluster = HARNESS.concurrent().prepare("wrong_password", 1, &[]);
    let folder = cluster.certify(0..1);
    fs::rename(folder.join("n1"), cluster.credentials(0)).expect("movable");
    let operator = folder.join("operator");
    fs::write(operator.join("password"), "outdated").expect("writable");
    cluster.start_server(0, &["--init"]);

    let at = format!("--at={}", cluster.ports[0].clients);
    for words in [&["status"][..], &["member", "list"], &["reset-time"]] {
        wait_for(|| {
            let mut command = HARNESS.command();
            command.env("QUORATE_CREDENTIALS", &operator).args(words).arg(&at);
            let output = command.output().expect("started");
            let error = String::from_utf8_lossy(&output.stderr).into_owned();
            let is_explained = error.contains("WRONGPASS") && error.contains("QUORATE_CREDENTIALS");
            if output.status.code() == Some(69) && is_explained { Ok(()) } else { Err(error) }
        });
    }
}

#[test]
fn the_reason_of_an_http_port_is_given() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("bound");
    thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            // The client writes each request at once.
            let _ = BufReader::new(&stream).fill_buf();
            let _ = (&stream).write_all(b"HTTP/1.1 403 Forbidden\r\n\r\nunknown host name\n");
        }
    });
    for command in ["health", "status"] {
        must_fail(&format!("{command} {address}"), 69, "unknown host name");
    }
}
