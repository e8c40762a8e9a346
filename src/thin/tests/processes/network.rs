//! Cuts links with nftables, in a network namespace that belongs to one test.

use crate::cluster::Cluster;
use std::env;
use std::process::Command;

const IS_INSIDE: &str = "QUORATE_THIN_TEST_HAS_ITS_OWN_NETWORK";

/// Runs `body` in a new process with its own network. `test` is the name of the calling test.
pub(crate) fn in_own_network(test: &str, body: fn()) {
    if env::var_os(IS_INSIDE).is_some() {
        run("ip", "link set lo up");
        return body();
    }
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--net"]).arg(env::current_exe().unwrap());
    command.args(["--exact", test, "--include-ignored", "--nocapture"]).env(IS_INSIDE, "yes");
    let output = command.output().expect("unshare is installed");

    let report = String::from_utf8_lossy(&output.stdout);
    println!("{report}{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && report.contains(" 1 passed;"));
}

/// Creates a cluster in which each server connects to an address of its own, so that a rule can
/// tell the senders apart.
pub(crate) fn init_cluster(name: &str, count: usize) -> Cluster {
    Cluster::init_with_routes(name, count, |[server, peer], port| match server == peer {
        true => format!("0.0.0.0:{port}"),
        false => format!("{}:{port}", address_for(server)),
    })
}

/// Silently drops the messages from the first server of each pair to the second.
pub(crate) fn cut(cluster: &Cluster, links: &[[usize; 2]]) {
    assert!(env::var_os(IS_INSIDE).is_some(), "the rules would apply to the whole machine");
    run("nft", "add table inet cut");
    run("nft", "add chain inet cut input { type filter hook input priority 0 ; }");
    for [from, to] in links {
        let address = address_for(*from);
        let port = cluster.ports[*to].peers;
        run("nft", &format!("add rule inet cut input ip daddr {address} tcp dport {port} drop"));
    }
}

pub(crate) fn repair() {
    run("nft", "delete table inet cut");
}

fn address_for(sender: usize) -> String {
    format!("127.0.1.{}", sender + 1)
}

fn run(program: &str, arguments: &str) {
    let status = Command::new(program).args(arguments.split(' ')).status();
    assert!(status.is_ok_and(|status| status.success()), "{program} {arguments}");
}
