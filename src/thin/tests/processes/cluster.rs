//! Server processes, and connections to them.

use crate::{HARNESS, PROGRAM};
use quorate_core::ServerId;
use quorate_support::{Ports, Process, wait_for};
use quorate_thin::disk::{self, Addresses, Identity};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::Duration;

/// The longest wait for an answer. It exceeds the request timeout of a server.
const PATIENCE: Duration = Duration::from_secs(5);

/// Servers with traces, which are killed when the cluster is dropped. Their indices begin at 0.
pub(crate) struct Cluster {
    pub(crate) folder: PathBuf,
    pub(crate) ports: Vec<Ports>,
    processes: Vec<Option<Process>>,
}

/// A command that a leader has executed.
pub(crate) struct Executed {
    pub(crate) leader: usize,
    pub(crate) answer: String,
}

impl Cluster {
    /// Chooses the folder and the ports of the servers.
    pub(crate) fn without_files(name: &str, count: usize) -> Cluster {
        Cluster {
            folder: HARNESS.directory(name),
            ports: (0..count).map(|_| Ports::free()).collect(),
            processes: (0..count).map(|_| None).collect(),
        }
    }

    /// Runs `init`, with a command that ends in the name of the program.
    pub(crate) fn create_files(&self, mut command: Command, host: &str) {
        command.arg("init");
        for (server, Ports { peers, clients }) in self.ports.iter().enumerate() {
            command.arg(format!("{}={host}:{peers},{host}:{clients}", self.file(server).display()));
        }
        assert!(command.status().unwrap().success());
    }

    /// Creates the files of the servers, without starting them.
    pub(crate) fn init(name: &str, count: usize) -> Cluster {
        let cluster = Cluster::without_files(name, count);
        cluster.create_files(Command::new(PROGRAM), "127.0.0.1");
        cluster
    }

    /// Does the same, but each server has its own list of addresses. `route` gets a server and a
    /// peer, and the port of that peer. It returns the address under which the server knows it.
    pub(crate) fn init_with_routes(
        name: &str,
        count: usize,
        mut route: impl FnMut([usize; 2], u16) -> String,
    ) -> Cluster {
        let cluster = Cluster::without_files(name, count);
        for server in cluster.servers() {
            let mut identity = cluster.identity(server, Some(1));
            for (peer, addresses) in identity.servers.values_mut().enumerate() {
                addresses.peer = route([server, peer], cluster.ports[peer].peers).parse().unwrap();
            }
            disk::create(&cluster.file(server), &identity).unwrap();
        }
        cluster
    }

    /// Returns the identity of a server on loopback, with this number of the cluster.
    pub(crate) fn identity(&self, server: usize, cluster: Option<u64>) -> Identity {
        let id = |server: usize| ServerId::new(server as u32 + 1).unwrap();
        let loopback = |port: u16| format!("127.0.0.1:{port}").parse().unwrap();
        let mut servers = BTreeMap::new();
        for (peer, ports) in self.ports.iter().enumerate() {
            let addresses =
                Addresses { peer: loopback(ports.peers), client: loopback(ports.clients) };
            servers.insert(id(peer), addresses);
        }
        Identity { cluster, id: id(server), servers }
    }

    /// Creates and starts the servers, and waits for a leader.
    pub(crate) fn running(name: &str, count: usize) -> Cluster {
        let mut cluster = Cluster::init(name, count);
        cluster.start_all();
        cluster.leader();
        cluster
    }

    pub(crate) fn servers(&self) -> Vec<usize> {
        (0..self.ports.len()).collect()
    }

    pub(crate) fn file(&self, server: usize) -> PathBuf {
        self.folder.join(format!("n{}.log", server + 1))
    }

    pub(crate) fn trace(&self, server: usize) -> PathBuf {
        self.file(server).with_extension("trace")
    }

    /// Returns all that a server has logged.
    pub(crate) fn log(&self, server: usize) -> String {
        fs::read_to_string(self.file(server).with_extension("stderr")).unwrap()
    }

    pub(crate) fn start(&mut self, server: usize) {
        self.start_with(server, Command::new(PROGRAM));
    }

    /// Starts a server with a command that ends in the name of the program.
    pub(crate) fn start_with(&mut self, server: usize, mut command: Command) {
        let errors = self.file(server).with_extension("stderr");
        command.arg("run").arg(self.file(server)).arg(self.trace(server));
        command.stderr(File::options().create(true).append(true).open(errors).unwrap());
        self.processes[server] = Some(Process(command.spawn().unwrap()));
    }

    pub(crate) fn start_all(&mut self) {
        for server in self.servers() {
            self.start(server);
        }
    }

    pub(crate) fn process(&mut self, server: usize) -> &mut Process {
        self.processes[server].as_mut().expect("a running server")
    }

    /// Sends SIGKILL to a server, which must not have exited by itself.
    pub(crate) fn kill(&mut self, server: usize) {
        assert!(!self.process(server).has_ended(), "n{} has exited", server + 1);
        self.processes[server] = None;
    }

    pub(crate) fn kill_all(&mut self) {
        for server in self.servers() {
            self.kill(server);
        }
    }

    /// Appends to the file of a server that is down.
    pub(crate) fn append(&self, server: usize, bytes: &[u8]) {
        File::options().append(true).open(self.file(server)).unwrap().write_all(bytes).unwrap();
    }

    pub(crate) fn connect(&self, server: usize) -> Connection {
        wait_for(|| Connection::open(self.ports[server].clients).map_err(|error| error.to_string()))
    }

    pub(crate) fn status(&self, server: usize) -> String {
        self.connect(server).ask("status").unwrap()
    }

    pub(crate) fn leader(&self) -> usize {
        self.execute("get unused").leader
    }

    /// Repeats an idempotent command until a leader executes it.
    pub(crate) fn execute(&self, command: &str) -> Executed {
        self.execute_at(&self.servers(), command)
    }

    /// Like [`Cluster::execute`], but asks only these servers.
    pub(crate) fn execute_at(&self, servers: &[usize], command: &str) -> Executed {
        let mut servers = servers.iter().copied().cycle();
        wait_for(|| {
            let leader = servers.next().unwrap();
            let connection = Connection::open(self.ports[leader].clients);
            match connection.and_then(|mut connection| connection.ask(command)) {
                Ok(answer) if is_executed(&answer) => Ok(Executed { leader, answer }),
                other => Err(format!("no server has executed {command:?}: {other:?}")),
            }
        })
    }
}

/// Returns the indices of the two other servers of three.
pub(crate) fn others(server: usize) -> [usize; 2] {
    [(server + 1) % 3, (server + 2) % 3]
}

pub(crate) fn is_executed(answer: &str) -> bool {
    ["ok", "none", "mismatch"].contains(&answer) || answer.starts_with("value ")
}

/// Runs `client.sh`.
pub(crate) fn client_script(address: &str, words: &[&str]) -> Output {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/client.sh");
    Command::new("bash").args([script, address]).args(words).output().unwrap()
}

/// The connection of a client.
pub(crate) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(crate) fn open(port: u16) -> io::Result<Connection> {
        Connection::open_at("127.0.0.1", port)
    }

    pub(crate) fn open_at(host: &str, port: u16) -> io::Result<Connection> {
        let stream = TcpStream::connect((host, port))?;
        stream.set_read_timeout(Some(PATIENCE))?;
        Ok(Connection(BufReader::new(stream)))
    }

    pub(crate) fn stream(&self) -> &TcpStream {
        self.0.get_ref()
    }

    pub(crate) fn ask(&mut self, command: &str) -> io::Result<String> {
        self.send(command)?;
        self.receive()
    }

    pub(crate) fn send(&mut self, command: &str) -> io::Result<()> {
        self.stream().write_all(format!("{command}\n").as_bytes())
    }

    pub(crate) fn receive(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        let answer = line.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?;
        Ok(answer.to_owned())
    }
}
