//! Cuts links with nftables and defines host names, in namespaces that belong to one test.

use crate::cluster::Cluster;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

const IS_INSIDE: &str = "QUORATE_THIN_TEST_HAS_ITS_OWN_NETWORK";

/// Runs `body` in a new process with its own network. `test` is the name of the calling test.
pub(crate) fn in_own_network(test: &str, body: fn()) {
    if env::var_os(IS_INSIDE).is_some() {
        run("ip", "link set lo up");
        return body();
    }
    let mut command = Command::new("unshare");
    command
        .args(["--user", "--map-root-user", "--net", "--mount"])
        .arg(env::current_exe().unwrap());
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
    add_chain();
    for [from, to] in links {
        let address = address_for(*from);
        let port = cluster.ports[*to].peers;
        run("nft", &format!("add rule inet cut input ip daddr {address} tcp dport {port} drop"));
    }
}

/// Silently drops all packets to a port.
pub(crate) fn drop_port(port: u16) {
    add_chain();
    run("nft", &format!("add rule inet cut input tcp dport {port} drop"));
}

fn add_chain() {
    assert!(env::var_os(IS_INSIDE).is_some(), "the rules would apply to the whole machine");
    run("nft", "add table inet cut");
    run("nft", "add chain inet cut input { type filter hook input priority 0 ; }");
}

/// Lets a new file with this content stand in for `/etc/hosts`. No name server can be reached.
pub(crate) fn use_hosts_file(path: &Path, content: &str) {
    assert!(env::var_os(IS_INSIDE).is_some(), "the names would apply to the whole machine");
    fs::write(path, content).unwrap();
    let status = Command::new("mount").arg("--bind").arg(path).arg("/etc/hosts").status();
    assert!(status.unwrap().success());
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
