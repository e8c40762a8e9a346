//! Servers of different clusters at the same addresses.

use crate::PROGRAM;
use crate::cluster::{Cluster, Connection};
use quorate_core::Envelope;
use quorate_support::wait_until;
use quorate_thin::store;
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::Command;

/// Replaces all files by those of a new cluster.
type Create = fn(&Cluster);

fn format_2(cluster: &Cluster) {
    for server in cluster.servers() {
        _ = fs::remove_file(cluster.file(server));
        _ = fs::remove_file(cluster.trace(server));
    }
    cluster.create_files(Command::new(PROGRAM), "127.0.0.1");
}

fn format_1(cluster: &Cluster) {
    for server in cluster.servers() {
        let identity = cluster.identity(server, None);
        let json = json!({"id": identity.id, "servers": identity.servers}).to_string();
        let checksum = crc32c::crc32c(json.as_bytes());
        fs::write(cluster.file(server), format!("quorate-thin 1\n{checksum:08x} {json}\n"))
            .unwrap();
        _ = fs::remove_file(cluster.trace(server));
    }
}

fn refusals(cluster: &Cluster, server: usize) -> usize {
    cluster.log(server).matches(" of another cluster").count()
}

/// Sends lines to the peer port of the first server, and waits until that closes the connection.
fn visit(cluster: &Cluster, lines: &str) {
    let mut peer = Connection::open(cluster.ports[0].peers).unwrap();
    peer.send(lines).unwrap();
    while peer.receive().is_ok() {}
}

/// Returns a message that takes its receiver, n1, to this term.
fn request_vote(term: u64) -> Value {
    let message = json!({"RequestVote": {"last": {"term": 0, "index": 0}}});
    json!({"from": 2, "to": 1, "term": term, "message": message})
}

#[test]
fn leftover_file_of_an_earlier_cluster_is_refused() {
    let cases: [(Create, Create); 3] =
        [(format_2, format_2), (format_1, format_2), (format_2, format_1)];
    for (number, (create_old, create_new)) in cases.into_iter().enumerate() {
        let mut cluster = Cluster::without_files(&format!("leftover {number}"), 3);
        create_old(&cluster);
        cluster.start(1);
        cluster.start(2);
        cluster.execute("set k old");
        cluster.kill(1);
        cluster.kill(2);

        let leftover = fs::read(cluster.file(2)).unwrap();
        create_new(&cluster);
        fs::write(cluster.file(2), leftover).unwrap();
        cluster.start_all();
        cluster.execute("set k new");
        wait_until("each server has refused another", || {
            cluster.servers().iter().all(|server| refusals(&cluster, *server) > 0)
        });

        assert_eq!(cluster.execute("get k").answer, "value new");
        assert!(!fs::read_to_string(cluster.file(2)).unwrap().contains("new"));
        assert!(cluster.log(0).contains("n1 refuses n3 of another cluster"));
    }
}

#[test]
fn foreign_servers_have_no_effect_and_are_logged_once_up_to_a_limit() {
    let mut cluster = Cluster::init_with_routes("logged", 2, |_, port| format!("127.0.0.1:{port}"));
    cluster.start(0);
    cluster.connect(0);
    let visit_from = |number: u64| {
        let hello = json!({"cluster": number, "from": 2});
        visit(&cluster, &format!("{hello}\n{}", request_vote(number)));
    };

    // The server logs in order, and at most two refusals wait for that.
    for _ in 0..10 {
        for number in [100, 101] {
            visit_from(number);
        }
        visit(&cluster, &request_vote(102).to_string());
    }
    assert_eq!(refusals(&cluster, 0), 3);
    for number in 200..300 {
        visit_from(number);
    }
    assert_eq!(refusals(&cluster, 0), 64);
    assert!(cluster.status(0).contains(" term=0 "));

    // With the number of its own cluster, the same message takes effect.
    visit_from(1);
    wait_until("n1 is in term 1", || cluster.status(0).contains(" term=1 "));
}

/// Servers that know only format 1 expect a message in the first line, and send one there.
#[test]
fn cluster_of_format_1_has_no_hello() {
    let mut cluster = Cluster::without_files("no hello", 2);
    format_1(&cluster);
    let n2 = TcpListener::bind(("127.0.0.1", cluster.ports[1].peers)).unwrap();
    cluster.start(0);

    let first_line = BufReader::new(n2.accept().unwrap().0).lines().next().unwrap().unwrap();
    serde_json::from_str::<Envelope<store::Command>>(&first_line).unwrap();

    let mut peer = Connection::open(cluster.ports[0].peers).unwrap();
    peer.send(&request_vote(7).to_string()).unwrap();
    wait_until("n1 is in term 7", || cluster.status(0).contains(" term=7 "));
}
