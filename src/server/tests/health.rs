//! Tests the HTTP health endpoints of a server whose disk fails or whose driver hangs.

use crate::common::{Cluster, encode, wait_until};
use quorate_core::Successor;
use quorate_runtime::OperatorRequest;
use quorate_server::ClientSettings;
use quorate_server::http::Http;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::channel;

/// Returns the status code and the body.
fn get(address: SocketAddr, path: &str) -> (String, String) {
    let mut stream = TcpStream::connect(address).expect("it listens");
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("it is open");
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("it is text");
    let (head, body) = text.split_once("\r\n\r\n").expect("a whole answer");
    let code = head.split(' ').nth(1).expect("a code");
    (code.to_owned(), body.to_owned())
}

#[test]
fn failed_disk_is_reported() {
    let cluster = Cluster::start(1);
    cluster.leader();
    let listener = TcpListener::bind("127.0.0.1:0").expect("there is a port");
    let server = cluster.servers[0].as_ref().expect("it runs");
    let http = Http::start(listener, &ClientSettings::default()).expect("it starts");
    let waits = "the server is starting: it reads its log, or waits for other servers\n";
    for (path, code) in [("/healthz", "200"), ("/readyz", "503"), ("/status", "503")] {
        assert_eq!(get(http.address(), path), (code.into(), waits.into()), "{path}");
    }
    http.show(server.watcher());
    wait_until("it is ready", || get(http.address(), "/readyz").0 == "200");
    for (path, body) in [("/healthz", "n70000 runs\n"), ("/readyz", "n70000 leads in term 1\n")] {
        assert_eq!(get(http.address(), path), ("200".into(), body.into()));
    }
    cluster.disks[0].fail_after(0);
    let mut connection = cluster.connect(0);
    connection.send(&encode("SET a 1"));
    wait_until("it has stopped", || get(http.address(), "/healthz").0 == "503");
    for path in ["/healthz", "/readyz"] {
        let (code, body) = get(http.address(), path);
        assert_eq!(code, "503");
        assert!(body.starts_with("n70000 has stopped: ") && body.contains("storage"), "{body}");
    }
    // The client gets an error.
    let reply = connection.receive();
    assert!(matches!(&reply, Some(quorate_kv::resp::Value::Error(_))), "{reply:?}");
}

#[test]
fn a_stopping_server_is_alive_but_not_ready() {
    let mut cluster = Cluster::start(1);
    let listener = TcpListener::bind("127.0.0.1:0").expect("there is a port");
    let http = Http::start(listener, &ClientSettings::default()).expect("it starts");
    http.show(cluster.servers[0].as_ref().expect("it runs").watcher());
    wait_until("it is ready", || get(http.address(), "/readyz").0 == "200");

    // This client keeps the server in its grace period, for as long as it sends.
    let mut client = cluster.connect(0);
    client.ask("PING");
    std::thread::scope(|scope| {
        scope.spawn(|| cluster.stop_server(0));
        wait_until("it is not ready", || {
            client.send(&encode("PING"));
            get(http.address(), "/readyz").0 == "503"
        });
        assert!(get(http.address(), "/readyz").1.ends_with("but is stopping\n"));
        assert_eq!(["/healthz", "/metrics"].map(|path| get(http.address(), path).0), ["200"; 2]);
        drop(client);
    });
}

#[test]
fn a_hung_driver_makes_a_server_unready_but_an_idle_one_does_not() {
    let (idle, cluster) = (Cluster::start(1), Cluster::start(1));
    idle.leader();
    let server = cluster.servers[0].as_ref().expect("it runs");
    let listener = TcpListener::bind("127.0.0.1:0").expect("there is a port");
    let http = Http::start(listener, &ClientSettings::default()).expect("it starts");
    http.show(server.watcher());
    wait_until("it is ready", || get(http.address(), "/readyz").0 == "200");
    // The driver calls the closure, which blocks until the sender is dropped.
    let (release, released) = channel::<()>();
    let request = OperatorRequest::Transfer(Successor::Any);
    server.client().submit_operator_request(request, move |_| _ = released.recv());
    wait_until("it is not ready", || server.watcher().health().readiness.is_err());
    for (path, code, part) in [
        ("/readyz", "503", "the main loop hangs"),
        ("/status", "200", "the main loop hangs"),
        ("/metrics", "200", "\nquorate_ready 0\n"),
    ] {
        let (found, body) = get(http.address(), path);
        assert!(found == code && body.contains(part), "{path}: {body}");
    }
    drop(release);
    wait_until("it is ready again", || get(http.address(), "/readyz").0 == "200");
    let health = idle.servers[0].as_ref().expect("it runs").watcher().health();
    assert!(health.readiness.is_ok(), "{health:?}");
}

#[test]
fn errors_are_counted_by_a_fixed_set_of_prefixes() {
    let cluster = Cluster::start(1);
    let mut client = cluster.connect(cluster.leader());
    let unknown_script = format!("EVALSHA {} 0", "0".repeat(40));
    for line in
        ["SET k -ERR", "GET k", "INCR k", "NOSUCH", &unknown_script, "EVAL return{err='MINE'} 0"]
    {
        client.ask(line);
    }

    let listener = TcpListener::bind("127.0.0.1:0").expect("there is a port");
    let http = Http::start(listener, &ClientSettings::default()).expect("it starts");
    http.show(cluster.servers[0].as_ref().expect("it runs").watcher());
    let (_, page) = get(http.address(), "/metrics");
    let samples = page.lines().filter_map(|line| line.strip_prefix("quorate_error_replies_total"));
    let counted: Vec<_> = samples.filter(|sample| !sample.ends_with(" 0")).collect();
    assert_eq!(
        counted,
        [r#"{prefix="ERR"} 2"#, r#"{prefix="NOSCRIPT"} 1"#, r#"{prefix="other"} 1"#]
    );
}
