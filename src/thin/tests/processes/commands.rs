//! The commands of clients, and the errors for other input.

use crate::cluster::{Cluster, Connection, is_executed, others};
use crate::network;
use quorate_support::{try_wait_for, wait_for, wait_until};
use socket2::SockRef;
use std::io::{ErrorKind, Write};
use std::net::Shutdown;
use std::time::Duration;

const USAGE: &str = "error: expected get KEY, set KEY VALUE, cas KEY OLD NEW or status, in UTF-8";

#[test]
fn commands_have_any_case_and_line_end_but_keys_and_values_stay_as_sent() {
    let cluster = Cluster::running("case", 1);
    let answer = |command| cluster.execute(command).answer;

    assert_eq!(answer("SET Key Größe\u{a0}\"1\"\r"), "ok");
    assert_eq!(answer(" \tGet  Key \r"), "value Größe\u{a0}\"1\"");
    assert_eq!(answer("get key"), "none");

    assert_eq!(answer("CAS Key other 2\r"), "mismatch");
    assert_eq!(answer("cas key other 2"), "mismatch");
    // After a slow sync, this may be repeated, and then answer `mismatch`.
    answer("cAs Key Größe\u{a0}\"1\" 2\r");
    assert_eq!(answer("get Key"), "value 2");
}

#[test]
fn each_bad_line_gets_one_error_and_has_no_effect() {
    let cluster = Cluster::running("bad lines", 1);
    let mut connection = cluster.connect(0);

    for line in ["", "set k", "set k two words", "delete k", "status n1"] {
        assert_eq!(connection.ask(line).unwrap(), USAGE, "{line}");
    }
    connection.stream().write_all(b"set k \xff\n").unwrap();
    assert_eq!(connection.receive().unwrap(), USAGE);

    // Neither the beginning nor the rest of a long line is a command.
    for length in [1024 - "set k v".len(), 1 << 20] {
        let padding = " ".repeat(length);
        for line in [format!("set k v{padding}"), format!("{padding}set k v")] {
            assert_eq!(connection.ask(&line).unwrap(), "error: a line may have at most 1024 bytes");
        }
    }

    connection.stream().write_all(b"set k 10").unwrap();
    connection.stream().shutdown(Shutdown::Write).unwrap();
    assert_eq!(connection.receive().unwrap(), "error: a command must end with a newline");
    assert!(connection.receive().is_err());
    assert_eq!(cluster.execute("get k").answer, "none");
}

#[test]
fn client_beyond_the_limit_gets_an_error_until_another_leaves() {
    let mut cluster = Cluster::init("limit", 1);
    cluster.start(0);
    let mut clients: Vec<Connection> = (0..64).map(|_| cluster.connect(0)).collect();
    for client in &mut clients {
        assert_eq!(client.ask("").unwrap(), USAGE);
    }

    let refusal = cluster.connect(0).receive().unwrap();
    assert_eq!(refusal, "error: this server already has 64 clients; close one");
    wait_until("an admitted client is served", || is_executed(&clients[0].ask("get k").unwrap()));

    clients.pop();
    assert_eq!(cluster.execute("get k").answer, "none");
}

#[test]
fn client_at_the_peer_port_gets_an_error() {
    let cluster = Cluster::running("peer port", 1);
    let answer = Connection::open(cluster.ports[0].peers).unwrap().ask("get k").unwrap();
    assert_eq!(answer, "error: this is a peer port; use the client port");
}

#[test]
fn each_server_answers_status_with_its_own_view() {
    let mut cluster = Cluster::init("status", 3);
    cluster.start(0);
    let alone = cluster.connect(0).ask(" Status\r").unwrap();
    assert_eq!(alone, "role=follower term=0 leader=none last_index=0 commit_index=0");

    cluster.start(1);
    cluster.start(2);
    wait_for(|| {
        let leader = cluster.execute("set k v").leader;
        let status = cluster.status(leader);
        let view = status.strip_prefix("role=leader").ok_or(status.clone())?;
        assert!(view.contains(&format!(" leader=n{} ", leader + 1)), "{status}");

        // A follower learns the commit index with the next heartbeat.
        try_wait_for(Duration::from_secs(1), || {
            let found = others(leader).map(|follower| cluster.status(follower));
            let agree = found.iter().all(|status| *status == format!("role=follower{view}"));
            if agree { Ok(()) } else { Err(format!("{status}, but {found:?}")) }
        })
    });
}

#[test]
fn http_request_is_cut_off_before_its_body() {
    let cluster = Cluster::running("http", 1);
    let long_target = format!("POST /{} HTTP/1.1", "a".repeat(2000));
    let heads: [&[u8]; 6] = [
        b"POST / HTTP/1.1\r\nHost: a",
        b"GET /k HTTP/1.1",
        b"PUT / HTTP/1.0",
        b"POST /\xff HTTP/1.1\r\nHost: a",
        &[long_target.as_bytes(), b"\r\nHost: a"].concat(),
        &[long_target.as_bytes(), b"\r\nAccept: */*\r\nhost:a"].concat(),
    ];
    for head in heads {
        let mut connection = cluster.connect(0);
        connection.stream().write_all(&[head, b"\r\n\r\nset k body\n"].concat()).unwrap();
        let end = loop {
            match connection.receive() {
                Ok(answer) => assert!(answer.starts_with("error: "), "{answer}"),
                Err(error) => break error.kind(),
            }
        };
        assert!([ErrorKind::UnexpectedEof, ErrorKind::ConnectionReset].contains(&end), "{end}");
    }
    assert_eq!(cluster.execute("get k").answer, "none");

    // A command stays a command, whatever its key and value are.
    cluster.execute("set Host: HTTP/1.1");
    assert_eq!(cluster.execute("get Host:").answer, "value HTTP/1.1");
}

#[test]
#[ignore = "needs nft; run cargo xtask test thin"]
fn vanished_clients_free_their_slots_but_an_idle_one_stays() {
    network::in_own_network(
        "commands::vanished_clients_free_their_slots_but_an_idle_one_stays",
        || {
            let mut cluster = Cluster::init("vanished", 1);
            cluster.start(0);
            let mut idle = cluster.connect(0);
            idle.stream().write_all(b"sta").unwrap();
            let vanishing: Vec<Connection> = (1..64).map(|_| cluster.connect(0)).collect();
            assert!(cluster.connect(0).receive().unwrap().contains("already has 64 clients"));

            // Without lingering, a socket sends one reset and is forgotten. That reset is lost.
            network::drop_port(cluster.ports[0].clients);
            for client in vanishing {
                SockRef::from(client.stream()).set_linger(Some(Duration::ZERO)).unwrap();
            }
            network::repair();

            let mut admitted = Vec::new();
            wait_until("63 new clients are served", || {
                let mut client = cluster.connect(0);
                while client.ask("status").is_ok_and(|answer| answer.starts_with("role=")) {
                    admitted.push(client);
                    client = cluster.connect(0);
                }
                admitted.len() == 63
            });
            assert!(idle.ask("tus").unwrap().starts_with("role="));
        },
    );
}
