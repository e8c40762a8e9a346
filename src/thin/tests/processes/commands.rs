//! The commands of clients, and the errors for other input.

use crate::cluster::{Cluster, Connection, is_executed};
use quorate_support::wait_until;
use std::io::Write;
use std::net::Shutdown;
use std::process::{Command, Output};

const USAGE: &str = "error: expected get KEY, set KEY VALUE or cas KEY OLD NEW, in UTF-8";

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

    for line in ["", "set k", "set k two words", "delete k"] {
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
fn client_script_follows_redirects_and_fails_after_an_error() {
    let cluster = Cluster::running("script", 3);
    let run = |server: usize, words: &[&str]| -> Output {
        let mut script = Command::new("bash");
        script.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/client.sh"));
        script.arg(format!("127.0.0.1:{}", cluster.ports[server].clients));
        script.args(words).output().unwrap()
    };

    cluster.execute(r"set k %s\n*");
    for server in cluster.servers() {
        let output = run(server, &["get", "k"]);
        assert_eq!(output.stdout, b"value %s\\n*\n", "{output:?}");
        assert!(output.status.success());
    }

    let output = run(0, &["get"]);
    assert_eq!(output.stderr, format!("{USAGE}\n").as_bytes());
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(run(0, &["get k\nset k v"]).status.code(), Some(64));
}
