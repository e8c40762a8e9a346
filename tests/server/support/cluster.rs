//! A cluster of server processes. Servers are named by their index: 0 for n1.

use crate::client::Client;
use crate::info::{Info, Leader, common_leader, info};
use crate::proxy::Links;
use quorate_kv::resp::Value;
use quorate_support::Ports;
use quorate_support::{Process, Signal, piped, signal};
use quorate_support::{TIMEOUT, or_panic, try_wait_for};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The name of every cluster.
const NAME: &str = "test";

/// Servers that can be killed, paused and restarted. Dropping the cluster kills them all, and fails
/// the test if one has panicked.
pub struct Cluster {
    /// The `quorate` binary.
    pub program: PathBuf,
    /// The binaries of servers that run another release, from their next start.
    pub programs: BTreeMap<usize, PathBuf>,
    /// Creates the command for the binary of a server. Standard input must be a pipe: the server
    /// stops when it closes.
    pub launcher: fn(&Path) -> Command,
    /// The servers that have another launcher, by index.
    pub launchers: BTreeMap<usize, fn(&Path) -> Command>,
    /// More options for `quorate serve`.
    pub options: Vec<String>,
    /// Whether the servers record their inputs, from their next start.
    pub is_recorded: bool,
    /// The directory with the data and the log messages of all servers.
    pub directory: PathBuf,
    /// The ports of each server.
    pub ports: Vec<Ports>,
    /// The process of each server. A killed or stopped server has none.
    pub servers: Vec<Option<Process>>,
    /// The proxies between the servers, after [`Cluster::use_proxies`].
    pub links: Option<Links>,
    /// The number of servers that bootstrap the cluster. The others join it.
    initial_members: usize,
    /// The data directories that are not in `directory`.
    data_directories: BTreeMap<usize, PathBuf>,
    /// The length of the log messages of each server at its last start, in bytes.
    earlier_lines: BTreeMap<usize, usize>,
    /// The last field, so that it is released after the servers have been killed.
    pub(crate) lock: Option<File>,
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for index in (0..self.servers.len()).filter(|_| !std::thread::panicking()) {
            let lines = self.lines(index);
            let panic = lines.find(" panicked at ").map(|start| &lines[start..]);
            assert!(panic.is_none(), "n{}{}", index + 1, panic.unwrap_or_default());
        }
    }
}

impl Cluster {
    /// Creates a cluster of `count` servers with default settings, without starting them. The
    /// directory must exist.
    pub fn new(program: PathBuf, directory: PathBuf, count: usize) -> Cluster {
        Cluster {
            program,
            launchers: BTreeMap::new(),
            programs: BTreeMap::new(),
            launcher: piped,
            options: Vec::new(),
            is_recorded: false,
            directory,
            ports: (0..count).map(|_| Ports::free()).collect(),
            servers: (0..count).map(|_| None).collect(),
            links: None,
            initial_members: count,
            data_directories: BTreeMap::new(),
            earlier_lines: BTreeMap::new(),
            lock: None,
        }
    }

    /// Connects the servers through proxies. Must precede their start.
    pub fn use_proxies(&mut self, seed: u64) {
        let ports: Vec<u16> = self.ports.iter().map(|ports| ports.peers).collect();
        self.links = Some(Links::between(&ports, seed));
    }

    /// Sets the data directory of a server. Must precede its start.
    pub fn set_data_directory(&mut self, index: usize, data: PathBuf) {
        self.data_directories.insert(index, data);
    }

    /// Returns the data directory of a server.
    pub fn data(&self, index: usize) -> PathBuf {
        let here = || self.directory.join(format!("n{}", index + 1));
        self.data_directories.get(&index).cloned().unwrap_or_else(here)
    }

    /// Returns the directory for the certificates of a server. If it exists, the server uses it
    /// from its next start.
    pub fn credentials(&self, index: usize) -> PathBuf {
        self.directory.join(format!("n{}.credentials", index + 1))
    }

    /// Returns the directory of all recordings.
    pub fn recordings(&self) -> PathBuf {
        self.directory.join("recordings")
    }

    /// Returns the client ports of all servers.
    pub fn client_ports(&self) -> Vec<u16> {
        self.ports.iter().map(|ports| ports.clients).collect()
    }

    /// Returns a server with its peer address, as `quorate member` names it.
    pub fn server_at(&self, index: usize) -> String {
        format!("{}=127.0.0.1:{}", index + 1, self.ports[index].peers)
    }

    /// Issues certificates for some servers and for the operator, or renews them. Returns the
    /// directory that `quorate certificates` has written.
    pub fn certify(&self, servers: Range<usize>) -> PathBuf {
        let folder = self.directory.join("certificates");
        let mut command = piped(&self.program);
        command.arg("certificates").arg(&folder).args(["--cluster", NAME]);
        command.args(servers.map(|index| format!("{}=127.0.0.1", index + 1)));
        let output = command.output().expect("started");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        folder
    }

    /// Returns the command that runs a server.
    pub fn command(&self, index: usize) -> Command {
        let launcher = self.launchers.get(&index).unwrap_or(&self.launcher);
        let mut command = launcher(self.programs.get(&index).unwrap_or(&self.program));
        command.args(["serve", "--stop-on-eof", "--cluster", NAME]).args(&self.options);
        if self.is_recorded {
            command.arg("--record").arg(self.recordings());
        }
        let credentials = self.credentials(index);
        if credentials.exists() {
            command.arg("--credentials").arg(credentials);
        }
        command.args(["--id", &(index + 1).to_string()]).arg("--data").arg(self.data(index));
        // Otherwise, peers would bypass a faulty proxy.
        let is_proxied = index < self.initial_members;
        if let Some(links) = self.links.as_ref().filter(|_| is_proxied) {
            command.arg(format!("--peer-advertise=127.0.0.1:{}", links.port(index, index)));
        }
        for (other, ports) in self.ports.iter().enumerate() {
            // Only initial members name each other. The log has all other addresses.
            if other != index && other.max(index) >= self.initial_members {
                continue;
            }
            let links = self.links.as_ref().filter(|_| other != index);
            let peers = links.map_or(ports.peers, |links| links.port(index, other));
            let [peers, clients] = [peers, ports.clients].map(|port| format!("127.0.0.1:{port}"));
            match other == index {
                true => command.args(["--peer-listen", &peers, "--client-listen", &clients]),
                false => command.args(["--peer", &format!("{}={peers},{clients}", other + 1)]),
            };
        }
        command
    }

    /// Bootstraps the cluster, and waits until a leader has raised its version.
    /// From then on, only an election adds to an idle log.
    pub fn start_all(&mut self) {
        (0..self.ports.len()).for_each(|index| self.start_server(index, &["--init"]));
        self.leader();
        for server in self.running() {
            or_panic(self.try_wait("the cluster has raised its version", || {
                self.has_applied(server, self.raised_at(server)?).then_some(())
            }));
        }
    }

    /// Returns the index of the membership entry of a server, if it is committed and has a version
    /// above 1.
    fn raised_at(&self, server: usize) -> Option<u64> {
        let mut client = Client::connect(self.ports[server].clients, TIMEOUT).ok()?;
        let Ok(Value::Array(lines)) = client.request(&["MEMBER", "LIST"]) else { return None };
        let Some(Value::Bulk(first)) = lines.first() else { return None };
        let first = String::from_utf8_lossy(first);
        let (index, rest) = first.strip_prefix("index=")?.split_once(" committed=yes version=")?;
        index.parse().ok().filter(|_| !rest.starts_with("1 "))
    }

    /// Starts a server with additional arguments.
    pub fn start_server(&mut self, index: usize, more: &[&str]) {
        or_panic(self.try_start(index, self.command(index).args(more)));
    }

    /// Restarts a server without the addresses of its peers.
    pub fn start_server_alone(&mut self, index: usize) {
        let initial_members = std::mem::replace(&mut self.initial_members, 0);
        self.start_server(index, &[]);
        self.initial_members = initial_members;
    }

    /// Runs a command as a server, and appends its output to the log messages of that server.
    ///
    /// # Errors
    /// The program does not start, or the file of the messages cannot be written.
    pub fn try_start(&mut self, index: usize, command: &mut Command) -> Result<(), String> {
        let path = self.log_file(index);
        let unwritable = |error: io::Error| format!("{}: {error}", path.display());
        let file = File::options().create(true).append(true).open(&path).map_err(unwritable)?;
        self.earlier_lines.insert(index, file.metadata().map_err(unwritable)?.len() as usize);
        let child = command.stdout(file.try_clone().map_err(unwritable)?).stderr(file).spawn();
        let child =
            child.map_err(|error| format!("{}: {error}", command.get_program().display()))?;
        self.servers[index] = Some(Process(child));
        Ok(())
    }

    /// Starts a new server, which joins through the first running one. Returns its index.
    pub fn join(&mut self) -> usize {
        let known = self.running().next().expect("a running server");
        let index = self.ports.len();
        self.ports.push(Ports::free());
        self.servers.push(None);
        self.start_server(index, &["--join", &format!("127.0.0.1:{}", self.ports[known].peers)]);
        index
    }

    /// Stops a server with SIGTERM, and checks its exit code. A leader hands over first.
    pub fn stop(&mut self, index: usize) {
        signal(Signal::TERM, self.pid(index));
        let mut process = self.servers[index].take().expect("a running server");
        assert_eq!(process.wait().code(), Some(0), "{}", self.lines(index));
    }

    /// Kills a server with SIGKILL.
    pub fn kill(&mut self, index: usize) {
        drop(self.servers[index].take().expect("a running server"));
    }

    /// Returns the process of a running server.
    pub fn process(&self, index: usize) -> &Process {
        self.servers[index].as_ref().expect("a running server")
    }

    /// Returns the process id of a running server.
    pub fn pid(&self, index: usize) -> u32 {
        self.process(index).id()
    }

    /// Returns whether a server has been started, and not killed or stopped since.
    pub fn is_running(&self, index: usize) -> bool {
        self.servers[index].is_some()
    }

    /// Returns the indices of the running servers.
    pub fn running(&self) -> impl Iterator<Item = usize> + Clone {
        (0..self.servers.len()).filter(|index| self.is_running(*index))
    }

    fn log_file(&self, index: usize) -> PathBuf {
        self.directory.join(format!("n{}.log", index + 1))
    }

    /// Returns the log messages of all starts of a server. Those of a running server lag behind its
    /// replies, so a test that expects one calls [`Cluster::wait_for_line`].
    pub fn lines(&self, index: usize) -> String {
        fs::read_to_string(self.log_file(index)).unwrap_or_default()
    }

    /// Returns the log messages of the last start of a server.
    pub fn lines_since_start(&self, index: usize) -> String {
        let earlier = self.earlier_lines.get(&index).copied().unwrap_or(0);
        self.lines(index).get(earlier..).unwrap_or_default().to_owned()
    }

    /// Waits until a log message of a server contains this text.
    #[track_caller]
    pub fn wait_for_line(&self, index: usize, text: &str) {
        let what = format!("n{} logs {text:?}", index + 1);
        or_panic(self.try_wait(&what, || self.lines(index).contains(text).then_some(())));
    }

    /// Returns the state of a server, if it replies.
    pub fn info(&self, index: usize) -> Option<Info> {
        info(self.ports[index].clients)
    }

    /// Waits until `poll` returns a value.
    ///
    /// # Errors
    /// A timeout. The text has `what`, and the panic or the last log message of each server.
    pub fn try_wait<T>(
        &self,
        what: &str,
        mut poll: impl FnMut() -> Option<T>,
    ) -> Result<T, String> {
        let last_line = |index: usize| {
            let lines = self.lines(index);
            // The last line of a backtrace explains nothing.
            let panic = lines.lines().find(|line| line.contains(" panicked at "));
            format!("n{}: {}", index + 1, panic.or(lines.lines().last()).unwrap_or("no output"))
        };
        try_wait_for(TIMEOUT, || poll().ok_or_else(String::new)).map_err(|_| {
            let last_lines: Vec<String> = (0..self.servers.len()).map(last_line).collect();
            format!("timeout before {what}; {}", last_lines.join("; "))
        })
    }

    /// Waits until `quorum` running servers name the same leader in a term after `term`.
    ///
    /// # Errors
    /// A timeout.
    pub fn try_leader(&self, quorum: usize, term: u64) -> Result<Leader, String> {
        self.try_wait("there is a leader", || {
            // Another program may use the port of a stopped server.
            let infos: Vec<Info> = self.running().filter_map(|index| self.info(index)).collect();
            common_leader(&infos, quorum).filter(|leader| leader.term > term)
        })
    }

    /// Waits until as many servers as a majority of the initial members name the same leader in a
    /// term after `term`. Returns the index of the leader, and its term.
    #[track_caller]
    pub fn leader_after(&self, term: u64) -> (usize, u64) {
        let Leader { index, term } = or_panic(self.try_leader(self.initial_members / 2 + 1, term));
        (index, term)
    }

    /// Waits for a leader in any term, and returns its index.
    #[track_caller]
    pub fn leader(&self) -> usize {
        self.leader_after(0).0
    }

    /// Waits for the commit index of a server.
    ///
    /// # Errors
    /// A timeout.
    pub fn try_commit_index(&self, index: usize) -> Result<u64, String> {
        self.try_wait("a commit index is reported", || self.info(index)?.number("commit_index"))
    }

    /// Returns whether a server has applied all entries up to this index.
    pub fn has_applied(&self, server: usize, index: u64) -> bool {
        self.info(server).and_then(|info| info.number("last_applied")) >= Some(index)
    }

    /// Waits until a server has applied all entries that the leader has now. The commit index would
    /// not do: that of a new leader is outdated until it commits an entry of its term.
    #[track_caller]
    pub fn wait_until_caught_up(&self, index: usize) {
        // Each term has its own target, because the next leader may have a shorter log.
        let mut targets = BTreeMap::new();
        or_panic(self.try_wait("the server has caught up", || {
            let (leader, term) = self.leader_after(0);
            let last_index = self.info(leader)?.number("last_index")?;
            self.has_applied(index, *targets.entry(term).or_insert(last_index)).then_some(())
        }));
    }

    /// Connects to a server, as soon as it accepts connections.
    #[track_caller]
    pub fn connect(&self, index: usize) -> Client {
        let connect = || Client::connect(self.ports[index].clients, TIMEOUT).ok();
        or_panic(self.try_wait("the server accepts connections", connect))
    }

    /// Waits until a server has logged its HTTP port since its last start, and returns the port.
    #[track_caller]
    pub fn http_port(&self, index: usize) -> u16 {
        or_panic(self.try_wait("the server logs its HTTP port", || {
            let lines = self.lines_since_start(index);
            lines.rsplit_once("http on 127.0.0.1:")?.1.split_once(',')?.0.parse().ok()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::{Cluster, Ports};

    #[test]
    fn only_initial_members_name_their_peers() {
        let mut cluster = Cluster::new("quorate".into(), "/d".into(), 3);
        cluster.ports = [1, 3, 5, 7].map(|peers| Ports { peers, clients: peers + 1 }).into();
        let arguments = |index| {
            let command = cluster.command(index);
            command.get_args().map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(
            arguments(1),
            "serve --stop-on-eof --cluster test --id 2 --data /d/n2 \
             --peer 1=127.0.0.1:1,127.0.0.1:2 \
             --peer-listen 127.0.0.1:3 --client-listen 127.0.0.1:4 \
             --peer 3=127.0.0.1:5,127.0.0.1:6"
        );
        assert!(!arguments(3).contains("--peer "), "{}", arguments(3));
    }
}
