//! Servers whose own name in the log leads to them only later, or never.
//!
//! Each server mounts a file of this test as its `/etc/hosts`. Only the loopback network exists, so
//! the lookup of any other name fails.

use super::run;
use crate::addresses::{must_succeed, set};
use crate::harness::HARNESS;
use crate::observe::{readiness, status};
use quorate_server_support::Cluster;
use quorate_support::{Ports, wait_for, wait_until};
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

/// Three servers, which the log knows as `pod1` to `pod3`.
struct Pods(Cluster);

impl Pods {
    fn bootstrap(name: &str, more: &[&str]) -> Pods {
        run("ip link set lo up");
        let mut pods = Pods(HARNESS.with_failover().concurrent().prepare(name, 3, &[]));
        pods.publish("127.0.0.1", &[0, 1, 2]);
        let peer = |n: usize| format!("--peer={n}=pod{n}:{}", pods.0.ports[n - 1].peers);
        let peers = [1, 2, 3].map(peer);
        let options = [&peers.each_ref().map(String::as_str), more].concat();
        (0..3).for_each(|index| pods.start(index, &options));
        pods.wait_until_healthy();
        pods
    }

    /// Lets the names of these servers lead to a host, and all others fail.
    fn publish(&self, host: &str, servers: &[usize]) {
        let lines = servers.iter().map(|index| format!("{host} pod{}\n", index + 1));
        fs::write(self.0.directory.join("hosts"), lines.collect::<String>()).expect("written");
    }

    fn start(&mut self, index: usize, options: &[&str]) {
        let name = format!("--peer-advertise=pod{}", index + 1);
        self.start_unnamed(index, &[&[name.as_str()], options].concat());
    }

    fn start_unnamed(&mut self, index: usize, options: &[&str]) {
        self.0.servers[index] = None;
        let Ports { peers, clients } = self.0.ports[index];
        let mut command: Command = (self.0.launcher)(Path::new("unshare"));
        command.args(["--mount", "sh", "-c", "mount --bind hosts /etc/hosts && exec \"$@\"", "sh"]);
        command.arg(&self.0.program).args(["serve", "--stop-on-eof", "--init-if-empty"]);
        command.args(&self.0.options).arg("--cluster=test").arg(format!("--id={}", index + 1));
        command.arg("--data").arg(self.0.data(index)).args(options);
        command.arg(format!("--peer-listen=127.0.0.1:{peers}"));
        command.arg(format!("--client-listen=127.0.0.1:{clients}"));
        command.arg("--client-advertise=127.0.0.1").current_dir(&self.0.directory);
        self.0.try_start(index, &mut command).expect("started");
        wait_until("it has read its history", || {
            let lines = self.0.lines_since_start(index);
            lines.contains("bootstraps the cluster") || lines.contains("serves clients")
        });
    }

    fn history(&self, index: usize) -> String {
        fs::read_to_string(self.0.data(index).join("peers")).expect("a history")
    }

    fn wait_for_problem(&self, index: usize, text: &str) {
        wait_for(|| {
            let problems = status(&self.0, index)["problems"].to_string();
            if problems.contains(text) { Ok(()) } else { Err(problems) }
        });
    }

    fn wait_until_healthy(&self) {
        let check = format!("status --check {}", self.0.ports[0].clients);
        wait_until("the check passes", || crate::addresses::quorate(&check).0 == Some(0));
    }
}

/// An address to join at which nobody answers, like a Service without a ready pod.
const JOIN: &str = "--join=127.0.0.1:9";

#[test]
#[ignore = "needs a network of its own"]
fn an_initial_member_remembers_the_address_to_join() {
    let mut pods = Pods::bootstrap("remembered_join", &[JOIN]);
    pods.publish("127.0.0.9", &[0, 1, 2]);
    (0..3).for_each(|index| pods.start(index, &[JOIN]));
    assert!((0..3).all(|index| !pods.history(index).contains("replaced")));
}

#[test]
#[ignore = "needs a network of its own"]
fn a_failed_lookup_decides_nothing() {
    let mut pods = Pods::bootstrap("failed_lookup", &[]);
    let before = pods.history(0);
    pods.0.kill(0);
    pods.publish("127.0.0.1", &[1, 2]);
    pods.start(0, &[JOIN]);
    pods.wait_for_problem(0, "does not look for n2 at its address in the log");
    assert_eq!(pods.history(0), before);
    assert!(!pods.0.lines_since_start(0).contains("connected to"));

    pods.publish("127.0.0.1", &[0, 1, 2]);
    pods.wait_until_healthy();
    let history = pods.history(0);
    assert!(history.contains("join 127.0.0.1:9") && !history.contains("replaced"), "{history}");
}

#[test]
#[ignore = "needs a network of its own"]
fn servers_that_have_all_taken_themselves_for_copies_find_each_other_again() {
    let mut pods = Pods::bootstrap("stale_names", &[]);
    pods.0.servers.fill_with(|| None);
    pods.publish("127.0.0.9", &[0, 1, 2]);
    for index in 0..3 {
        pods.start(index, &[JOIN]);
        pods.wait_for_problem(index, "does not look for");
        assert!(pods.history(index).contains("replaced 1=pod1"));
    }

    // These are the files that release 0.1.2 leaves.
    pods.0.servers.fill_with(|| None);
    (0..3).for_each(|index| pods.start(index, &[JOIN]));
    pods.publish("127.0.0.1", &[0, 1, 2]);
    pods.wait_until_healthy();
    assert!((0..3).all(|index| !pods.history(index).contains("replaced")));
}

#[test]
#[ignore = "needs a network of its own"]
fn a_copy_whose_old_name_never_resolves_stays_away_from_its_original() {
    let mut copy = Pods::bootstrap("nameless_copy", &[]);
    copy.0.servers.fill_with(|| None);
    // Only n3 of the original can be reached from the copy. Its listener counts the attempts.
    let original = TcpListener::bind(("127.0.0.1", copy.0.ports[2].peers)).expect("a free port");
    original.set_nonblocking(true).expect("a socket");
    copy.publish("127.0.0.1", &[2]);
    copy.0.ports = Vec::from_iter((0..3).map(|_| Ports::free()));

    let peers = [1, 0].map(|other| format!("--peer={}", copy.0.server_at(other)));
    for _ in 0..2 {
        (0..2).for_each(|index| copy.start_unnamed(index, &[&peers[index]]));
        set(&copy.0, 0, "junk");
        for index in 0..2 {
            // From now on, the log no longer shows that this server has moved.
            wait_until("the move is stored", || copy.history(index).contains("replaced 3=pod3"));
            copy.wait_for_problem(index, "does not look for n3");
            wait_until("it is ready nevertheless", || readiness(&copy.0, index).0 == 200);
        }
    }
    must_succeed(&format!("status --all {}", copy.0.ports[0].clients));
    assert!(original.accept().is_err(), "the copy has dialed its original");
}
