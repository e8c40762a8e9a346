//! Host names. Each test defines its own, so none asks a name server.

use crate::cluster::{Cluster, Connection, client_script, others};
use crate::links::reports;
use crate::{HARNESS, PROGRAM, network};
use quorate_support::{Ports, wait_for, wait_until};
use std::fs;
use std::net::TcpListener;
use std::process::Command;

/// A name with an address that the machine lacks, two that it has, and a repeated one.
const HOSTS: &str = "192.0.2.1 several\n::1 several\n127.0.0.1 several\n127.0.0.1 several\n";

#[test]
#[ignore = "needs namespaces; run cargo xtask test thin"]
fn name_with_several_addresses_works_at_each() {
    network::in_own_network("addresses::name_with_several_addresses_works_at_each", || {
        let mut cluster = Cluster::without_files("several", 3);
        network::use_hosts_file(&cluster.folder.join("hosts"), HOSTS);
        cluster.create_files(Command::new(PROGRAM), "several");
        cluster.start_all();
        cluster.execute("set k v");

        for Ports { clients, .. } in &cluster.ports {
            wait_until("the server listens", || Connection::open_at("::1", *clients).is_ok());
            let output = client_script(&format!("several:{clients}"), &["get", "k"]);
            assert_eq!(output.stdout, b"value v\n", "{output:?}");
        }
        wait_for(|| {
            let leader = cluster.leader();
            let answer = cluster.connect(others(leader)[0]).ask("get k").unwrap();
            let expected = format!("redirect several:{}", cluster.ports[leader].clients);
            if answer == expected { Ok(()) } else { Err(answer) }
        });
    });
}

#[test]
#[ignore = "needs namespaces; run cargo xtask test thin"]
fn server_does_not_start_unless_it_has_its_whole_name() {
    network::in_own_network(
        "addresses::server_does_not_start_unless_it_has_its_whole_name",
        || {
            let assert_refused = |cluster: &mut Cluster| {
                cluster.start(0);
                assert_eq!(cluster.process(0).wait().code(), Some(1));
                assert!(cluster.log(0).starts_with("error: cannot listen at several:"));
            };
            let hosts = HARNESS.directory("hosts").join("hosts");
            network::use_hosts_file(&hosts, "");
            let mut cluster = Cluster::without_files("whole name", 1);
            cluster.create_files(Command::new(PROGRAM), "several");
            assert_refused(&mut cluster);

            fs::write(&hosts, HOSTS).unwrap();
            for taken in ["::1", "127.0.0.1"] {
                let _other_program = TcpListener::bind((taken, cluster.ports[0].clients)).unwrap();
                assert_refused(&mut cluster);
            }
        },
    );
}

#[test]
#[ignore = "needs namespaces; run cargo xtask test thin"]
fn name_of_a_peer_is_resolved_for_each_connection() {
    network::in_own_network("addresses::name_of_a_peer_is_resolved_for_each_connection", || {
        let mut cluster = Cluster::init_with_routes("late name", 3, |[server, peer], port| {
            let host = if peer == 2 && server != peer { "several" } else { "127.0.0.1" };
            format!("{host}:{port}")
        });
        let hosts = cluster.folder.join("hosts");
        network::use_hosts_file(&hosts, "");
        cluster.start_all();
        let leader = cluster.execute("set k early").leader;
        wait_until("the leader reports n3", || {
            reports(&cluster, leader).contains(&format!("n{} cannot reach n3", leader + 1))
        });

        // n3 listens at only one of these addresses.
        fs::write(&hosts, HOSTS).unwrap();
        wait_until("n3 has caught up", || {
            fs::read_to_string(cluster.file(2)).unwrap().contains("early")
        });
    });
}
