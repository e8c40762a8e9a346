//! Tests a server that has reached `max_clients`, or its limit on operator commands.

use crate::common::{Cluster, Connection, encode, server, wait_until};
use mio::Poll;
use quorate_core::Configuration;
use quorate_kv::resp::Value;
use quorate_peers::mesh::MeshThread;
use quorate_peers::net::socket::Readiness;
use quorate_peers::net::tls_stream::MaybeTlsStream;
use quorate_peers::testing::identity;
use quorate_runtime::memory::Disk;
use quorate_runtime::{Config, Storage, SystemClock};
use quorate_server::simulation::ManualKvServer;
use quorate_server::{ClientSettings, Environment, LogCommand, Machine, Users};
use std::io::ErrorKind;
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

fn pong() -> Option<Value> {
    Some(Value::Simple("PONG".into()))
}

fn full() -> Option<Value> {
    Some(Value::Error("ERR max number of clients reached".into()))
}

#[test]
fn operators_reach_a_full_server() {
    let settings = ClientSettings { max_clients: 1, ..ClientSettings::default() };
    let cluster = Cluster::start_with(1, settings);
    cluster.leader();
    let mut client = cluster.connect(0);
    assert_eq!(client.ask("SET k v"), Value::OK);
    let mut operator = cluster.connect(0);
    let lines = ["INFO clients", "member LIST", "MEMBER PROMOTE 70000", "DEL k", "INFO"];
    operator.send(&lines.map(encode).concat());
    let info = "# Clients\r\nconnected_clients:1\r\nmaxclients:1\r\nblocked_clients:0\r\n";
    assert_eq!(operator.receive(), Some(Value::bulk(info)));
    assert!(matches!(operator.receive(), Some(Value::Array(lines)) if lines.len() == 2));
    let promoted = format!("{:?}", operator.receive());
    assert!(promoted.contains("n70000 has a vote"), "{promoted}");
    assert_eq!([operator.receive(), operator.receive()], [full(), None]);
    assert_eq!(client.ask("GET k"), Value::bulk("v"));
}

/// A server for two clients, whose time the test controls.
struct Manual<S: Storage<Command = LogCommand>> {
    server: ManualKvServer<S, Poll>,
    listener: TcpListener,
    now: Instant,
}

fn start(users: Users) -> Manual<impl Storage<Command = LogCommand>> {
    let listen = || TcpListener::bind("127.0.0.1:0").expect("a free port");
    let (id, disk, listener, now) = (server(0), Disk::new(), listen(), Instant::now());
    let mesh = quorate_peers::Config::new(identity(&[id], id, 1), Vec::new());
    let environment = Environment {
        storage: disk.storage(),
        recovered: disk.recovered(),
        clock: SystemClock::new(),
        connect: quorate_replica::connect::<Machine>(
            MeshThread::new(mesh, listen()).expect("valid"),
        ),
        incarnation: 1,
        recorder: None,
    };
    let config = Config::new(id, Configuration::new([id].into_iter().collect()).expect("one"));
    let settings = ClientSettings { max_clients: 2, users, ..ClientSettings::default() };
    let sockets = (Poll::new().expect("a poll"), listener.local_addr().expect("it is bound"));
    let machine = Machine::new(quorate_server::SharedStore::default());
    let server =
        ManualKvServer::start(machine, config, settings, environment, sockets, now, |_| {});
    Manual { server: server.expect("it starts"), listener, now }
}

impl<S: Storage<Command = LogCommand>> Manual<S> {
    fn connect(&mut self) -> Connection {
        let client = TcpStream::connect(self.listener.local_addr().expect("it is bound"));
        let (tcp, address) = self.listener.accept().expect("a connection");
        tcp.set_nonblocking(true).expect("a socket");
        let stream = MaybeTlsStream::plain(mio::net::TcpStream::from_std(tcp));
        self.server.accept(stream, address, self.now);
        self.server.set_time(self.now, 0);
        self.server.serve_thread(0, []);
        Connection::new(client.expect("it listens"))
    }

    fn advance(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
    }

    /// Sends a command, and returns the reply. All connections get turns meanwhile.
    fn ask(&mut self, connection: &mut Connection, line: &str) -> Option<Value> {
        connection.send(&encode(line));
        let readiness = Readiness { is_readable: true, is_writable: true, is_ended: false };
        self.receive(connection, &[0, 1, 2, 3].map(|slot| (slot, readiness)))
    }

    /// Runs the server with these events until a reply or the end arrives.
    fn receive(
        &mut self,
        connection: &mut Connection,
        events: &[(usize, Readiness)],
    ) -> Option<Value> {
        connection.stream.set_nonblocking(true).expect("a socket");
        wait_until("the server replies or closes the connection", || {
            self.server.set_time(self.now, 0);
            self.server.serve_thread(0, events.iter().copied());
            let peeked = connection.stream.peek(&mut [0]);
            !peeked.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
        });
        connection.stream.set_nonblocking(false).expect("a socket");
        connection.receive()
    }
}

#[test]
fn a_new_client_evicts_the_one_that_is_idle_for_longest() {
    let mut manual = start(Users::default());
    let (mut active, mut idle) = (manual.connect(), manual.connect());
    assert_eq!(manual.ask(&mut idle, "PING"), pong());
    manual.advance(9);
    assert_eq!(manual.ask(&mut active, "PING"), pong());
    let mut early = manual.connect();
    assert_eq!(manual.ask(&mut early, "PING"), full(), "no client has been idle for 10 s");
    // Now both have. The commands of operators evict neither.
    manual.advance(11);
    let mut silent = manual.connect();
    assert!(matches!(manual.ask(&mut silent, "ROLE"), Some(Value::Array(_))));
    manual.advance(2);
    assert_eq!([manual.receive(&mut silent, &[]), silent.receive()], [full(), None]);
    let mut new = manual.connect();
    assert_eq!(manual.ask(&mut new, "PING"), pong());
    // The eviction itself wakes the connection.
    assert_eq!(manual.receive(&mut idle, &[]), None);
    manual.advance(3600);
    assert_eq!([manual.ask(&mut active, "PING"), manual.ask(&mut new, "PING")], [pong(), pong()]);
    let clients = manual.server.watcher().report().clients;
    assert_eq!((clients.connected, clients.accepted), (2, 3));
    assert_eq!((clients.refused, clients.timed_out), (2, 1));
}

#[test]
fn only_a_client_that_has_logged_in_evicts_another() {
    let users = Users::default();
    users.load(&crate::users::user("app", "write", "one")).expect("valid");
    let mut manual = start(users);
    let mut idle = [manual.connect(), manual.connect()];
    for client in &mut idle {
        assert_eq!(manual.ask(client, "AUTH app one"), Some(Value::OK));
    }
    manual.advance(60);
    let mut new = manual.connect();
    let no_login = Value::Error("NOAUTH Authentication required.".into());
    assert_eq!(manual.ask(&mut new, "PING"), Some(no_login));
    assert_eq!(manual.ask(&mut new, "AUTH app one"), Some(Value::OK));
    assert_eq!(manual.ask(&mut idle[0], "PING"), pong());
    assert_eq!(manual.ask(&mut new, "PING"), pong());
    assert_eq!(manual.receive(&mut idle[1], &[]), None);
}

#[test]
fn a_ninth_operator_command_is_refused_until_another_ends() {
    let cluster = Cluster::start(1);
    cluster.leader();
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    silent.set_nonblocking(true).expect("a socket");
    let add = encode(&format!("MEMBER ADD 99999999={}", silent.local_addr().expect("bound")));
    let promote = format!("MEMBER PROMOTE {}", server(0).get());
    let mut operators = [(); 8].map(|()| cluster.connect(0));
    let mut ninth = cluster.connect(0);

    // Each command runs as long as it waits for the new server to introduce itself.
    operators.iter_mut().for_each(|operator| operator.send(&add));
    let mut accepted = Vec::new();
    wait_until("eight commands run", || {
        accepted.extend(silent.accept().ok());
        accepted.len() == operators.len()
    });
    let refusal = "TRYAGAIN other commands for operators are running; the command had no effect";
    assert_eq!(ninth.ask(&promote), Value::Error(refusal.into()));

    drop(accepted);
    for operator in &mut operators {
        assert!(matches!(operator.receive(), Some(Value::Error(_))));
    }
    assert!(matches!(ninth.ask(&promote), Value::Simple(_)));
}
