//! `quorate cluster`: runs a whole cluster on this machine.

mod console;
mod directory;
mod processes;

use crate::cli::operate::client::Facts;
use crate::cli::operate::serve::settings::even_number;
use crate::cli::operate::status_page;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt::stop_signals;
use crate::cli::shell::program;
use crate::cli::shell::terminal::{note, print};
use crate::cli::shell::text::{count, shell_word, shown};
use crate::cli::shell::values::number;
use crate::cli::verify::explore::show_live;
use console::{Console, Halt, Order};
use directory::{ClusterDirectory, Ports, free_ports, ports_from};
use processes::{Process, Processes, stop_all};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

/// How often the servers are polled.
const POLL: Duration = Duration::from_millis(100);
/// The number of attempts to start on new ports when another process has taken one.
const ATTEMPTS: usize = 5;
/// Keeps users from measuring a build that needs several times the CPU time for a write.
const NO_BENCHMARK: &str = "this build is not optimised, so it is no benchmark; for speed, try cargo run --release -- cluster";

/// Run a local cluster to try out with redis-cli
#[derive(clap::Args)]
pub(crate) struct ClusterArguments {
    /// Number of servers, 1 to 7 [default: 3, or as many as --data holds]
    #[arg(long, value_name = "N", value_parser = number::<usize>(1..=7, 3))]
    servers: Option<usize>,
    /// Keep the logs in this directory for the next start; otherwise they are deleted at the end
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Client port of n1, 1 to 65535; the other client ports follow, then the peer and HTTP ports,
    /// three for each server in all [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = crate::cli::shell::values::port(1))]
    port: Option<u16>,
}

pub(crate) fn run(arguments: &ClusterArguments) -> Result<Exit, Failure> {
    let (_sender, stop) = stop_signals()?;
    let mut directory = ClusterDirectory::open(arguments.data.as_deref(), arguments.servers)?;
    if directory.servers.is_multiple_of(2) {
        note(&format!("quorate: warning: {}", even_number(directory.servers)));
    }

    let mut console = Console::open();
    for attempt in 1.. {
        let mut cluster = Cluster::start(&directory, arguments.port)?;
        print(&cluster.introduction(&console))?;
        match cluster.watch(&stop, &mut console)? {
            End::Stopped => {
                print("stopping\n")?;
                let killed = stop_all(&mut cluster.servers.0);
                if killed > 0 {
                    note(&format!(
                        "quorate: {killed} servers did not stop in time and were killed"
                    ));
                }
                return Ok(Exit::Holds);
            }
            End::PortTaken if attempt < ATTEMPTS => {
                note("quorate: another process has taken a port; starting again")
            }
            End::PortTaken | End::AllEnded => break,
        }
    }

    // The logs say why the servers have ended.
    directory.keep();
    let show = directory.path.display();
    let log = shell_word(&directory.path.join("n1.log").to_string_lossy());
    let what = format!("{show}: no server is left; expected some; try cat {log}");
    Err(Failure::new(Exit::Failed, what))
}

/// Why [`Cluster::watch`] has ended.
enum End {
    /// A signal or the order `quit` has stopped the command.
    Stopped,
    /// A server did not start because its port was in use.
    PortTaken,
    /// No server runs, and no user is there to start one.
    AllEnded,
}

/// A running cluster.
struct Cluster<'a> {
    directory: &'a ClusterDirectory,
    servers: Processes,
    /// The leader that was printed last, with its term.
    leader: Option<(String, u64)>,
    /// Whether there was a leader at any time.
    has_led: bool,
}

impl<'a> Cluster<'a> {
    fn start(directory: &'a ClusterDirectory, first_port: Option<u16>) -> Result<Self, Failure> {
        let ports = match first_port {
            Some(first) => ports_from(first, directory.servers)?,
            None => free_ports(directory.servers).ok_or_else(|| {
                let why = "too few ports between 10000 and 32000 are free; try quorate cluster";
                Failure::new(Exit::Unavailable, why)
            })?,
        };
        directory.configure(&ports)?;
        let mut servers = Processes::default();
        for (number, ports) in (1..).zip(ports) {
            let server = Process::start(&directory.path, number, ports);
            servers.0.push(server.map_err(|error| {
                let what = format_args!("n{number}: {error}; expected a new process");
                Failure::new(Exit::Unavailable, what)
            })?);
        }
        Ok(Cluster { directory, servers, leader: None, has_led: false })
    }

    fn introduction(&self, console: &Console) -> String {
        let servers = count(self.servers.0.len(), "server");
        let path = shown(&self.directory.path);
        let cleanup = self.directory.cleanup_note();
        let mut out = format!("{servers} on loopback; logs in {path}, {cleanup}\n");
        for Process { number, ports: Ports { client, .. }, .. } in &self.servers.0 {
            out.push_str(&format!("  n{number}  redis-cli -p {client}\n"));
        }
        for Process { number, ports: Ports { http, .. }, .. } in &self.servers.0 {
            out.push_str(&format!("  n{number}  http://127.0.0.1:{http}/status\n"));
        }
        for server in &self.servers.0 {
            out.push_str(&format!("  n{}  process {}\n", server.number, server.id()));
        }

        if !quorate_models::IS_OPTIMISED {
            out.push_str(&format!("{NO_BENCHMARK}\n"));
        }
        if console.is_attended() {
            out.push_str(&format!("{}\n", console::USAGE));
        }
        out.push_str("Ctrl-C stops all\n");
        out
    }

    /// Obeys the user, and reports leader changes and server exits, until the cluster stops.
    fn watch(&mut self, stop: &Receiver<()>, console: &mut Console) -> Result<End, Failure> {
        while stop.recv_timeout(POLL) == Err(RecvTimeoutError::Timeout) {
            for server in &mut self.servers.0 {
                let Some(status) = server.ended() else { continue };
                if !self.has_led && status.code() == Some(Exit::Unavailable as i32) {
                    return Ok(End::PortTaken);
                }
                print(&end_of(server, status, console))?;
            }
            if let Some(line) = console.take() {
                let answer = match Order::parse(&line, self.directory.servers) {
                    Ok(Order::Halt(number, how)) => self.halt(number, how),
                    Ok(Order::HaltLeader(how)) => self.halt_leader(how),
                    Ok(Order::Start(number)) => self.restart(number),
                    Ok(Order::Quit) => return Ok(End::Stopped),
                    Err(usage) => usage,
                };
                print(&format!("{answer}\n"))?;
            }

            if !console.is_attended() && !self.has_a_server() {
                return Ok(End::AllEnded);
            }
            self.print_new_leader()?;
        }
        Ok(End::Stopped)
    }

    /// Returns whether any server runs, even one that was started by hand.
    fn has_a_server(&self) -> bool {
        let servers = || self.servers.0.iter();
        // The lock comes last, because a server that starts in that instant would find it taken.
        servers().any(Process::is_running)
            || servers().any(|server| server.facts().is_some())
            || servers().any(|server| self.directory.is_in_use(server.number))
    }

    fn halt_leader(&mut self, how: Halt) -> String {
        let number = self.leader.as_ref().and_then(|(name, _)| name.get(1..)?.parse().ok());
        let known = number.filter(|number| (1..=self.directory.servers).contains(number));
        known.map_or_else(|| "there is no leader".into(), |number| self.halt(number, how))
    }

    /// Ends the process of a server, and says what has happened.
    fn halt(&mut self, number: usize, how: Halt) -> String {
        let server = &mut self.servers.0[number - 1];
        if server.is_running() {
            let result = match how {
                Halt::Crash => {
                    server.kill();
                    "is killed"
                }
                Halt::Graceful => match stop_all(std::slice::from_mut(server)) {
                    0 => "has stopped",
                    _ => "did not stop in time and was killed",
                },
            };
            format!("n{number} {result}; to start it again: start n{number}")
        } else if self.directory.is_in_use(number) {
            format!("n{number} was started by hand; stop it where it runs")
        } else {
            format!("n{number} is not running; try start n{number}")
        }
    }

    fn restart(&mut self, number: usize) -> String {
        let server = &mut self.servers.0[number - 1];
        if server.is_running() || self.directory.is_in_use(number) {
            return format!("n{number} is already running");
        }
        match Process::start(&self.directory.path, number, server.ports) {
            Ok(started) => {
                *server = started;
                format!("n{number} starts as process {}", server.id())
            }
            Err(error) => format!("n{number}: {error}; expected a new process; try again"),
        }
    }

    /// Asks all servers for the leader, and trusts the answer with the highest term.
    fn print_new_leader(&mut self) -> Result<(), Failure> {
        let leader_and_term = |facts: Facts| {
            Some((facts.get("leader")?.clone(), facts.get("term")?.parse::<u64>().ok()?))
        };
        let facts = self.servers.0.iter().filter_map(Process::facts);
        let known = facts.filter_map(leader_and_term).filter(|(name, _)| name != "none");
        let leader = known.max_by_key(|(_, term)| *term);
        if leader == self.leader {
            return Ok(());
        }
        match &leader {
            Some((name, term)) => {
                print(&format!("{name} leads in term {term}\n"))?;
                if !self.has_led {
                    let port = self.servers.0.first().map_or(0, |server| server.ports.client);
                    print(&format!("try: redis-cli -p {port} set greeting hello\n"))?;
                    self.show_page()?;
                }
                self.has_led = true;
            }
            None => print("there is no leader\n")?,
        }
        self.leader = leader;
        Ok(())
    }

    /// Shows the servers on a web page. The cluster works without it.
    fn show_page(&self) -> Result<(), Failure> {
        let addresses =
            self.servers.0.iter().map(|server| format!("127.0.0.1:{}", server.ports.http));
        match show_live(addresses.collect(), status_page::fetch) {
            Ok(url) => print(&format!("watch: {url}\n")),
            Err(Failure { message, .. }) => {
                note(&format!("quorate: there is no page: {message}"));
                Ok(())
            }
        }
    }
}

/// Describes a server's exit, with the command that restarts it.
fn end_of(server: &Process, status: ExitStatus, console: &Console) -> String {
    let Process { number, config, .. } = server;
    let restart = match console.is_attended() {
        true => format!("start n{number}"),
        false => {
            let config = shell_word(&config.to_string_lossy());
            format!("{} serve --config {config}", program_words())
        }
    };
    let last_line = server.last_line();
    format!(
        "n{number} has ended: {status}; its last line: {last_line}\n  to start it again: {restart}\n"
    )
}

/// Returns the words with which a shell starts this program.
fn program_words() -> String {
    let word = |word: &OsStr| shell_word(&word.to_string_lossy());
    match program::command() {
        // A path in /proc stands for a replaced file, and means something else to another process.
        Ok(command) if !Path::new(command.get_program()).starts_with("/proc") => {
            let words = [command.get_program()].into_iter().chain(command.get_args());
            words.map(word).collect::<Vec<_>>().join(" ")
        }
        _ => std::env::args_os().next().map_or_else(|| "quorate".into(), |name| word(&name)),
    }
}
