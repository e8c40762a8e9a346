//! `quorate serve`: runs one server of a cluster.

mod advertised;
mod checksum_file;
mod config_file;
pub(crate) mod credentials;
mod failures;
mod file_limit;
mod first_start;
mod logging;
mod lost_log;
mod monitor;
mod next_start;
mod relative_paths;
pub(crate) mod settings;
mod system_memory;

pub(crate) use failures::refused;

use crate::cli::shell::allocator::share_memory;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::hangup::ignore_hangups;
use crate::cli::shell::interrupt::{stop_signals, stop_when_input_ends};
use crate::cli::shell::usage;
use clap::{Args, Command as Options, FromArgMatches};
use credentials::Credentials;
use file_limit::available_clients;
use first_start::FirstStart;
use logging::LogFormat;
use lost_log::LostLog;
use quorate_core::{Addresses, ServerId};
use quorate_peers::mesh::network::Event;
use quorate_replica::Config;
use quorate_replica::log_messages::{log_opened, progress_log};
use quorate_replica::startup::Startup;
use quorate_runtime::SystemClock;
use quorate_server::http::Http;
use quorate_server::{ClientSettings, KvServer, LogCommand};
use settings::{Identity, MaxMemory, Settings, even_number, uncertifiable};
use std::ffi::OsString;
use std::io;
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, Sender};
use std::time::Duration;
use std::time::Instant;

/// Run one server of a cluster
#[derive(Args, Clone, Debug)]
pub(crate) struct ServeArguments {
    /// File with settings in TOML, like id = 1; options have precedence
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Bootstrap a cluster with all --peer servers, at the first start: create the log. Refused
    /// once that cluster has started
    #[arg(long, conflicts_with = "init_if_empty")]
    init: bool,
    /// Stop also at the end of standard input
    #[arg(long)]
    stop_on_eof: bool,
    /// For tests: keep a leader for this many seconds longer than the election timeout
    #[arg(long, hide = true, default_value_t = 0)]
    leader_patience: u16,
    /// For tests: serve clients on this many threads, whatever the size of the machine
    #[arg(long, hide = true)]
    client_threads: Option<usize>,
    #[command(flatten)]
    settings: Settings,
}

impl ServeArguments {
    /// Adds the settings of the configuration file to those of the command line. Also returns
    /// warnings about the file.
    fn with_file(mut self, line: &CommandLine) -> Result<(ServeArguments, Vec<String>), Failure> {
        let Some(file) = &self.config else { return Ok((self, Vec::new())) };
        let mut options = config_file::read(file)?;
        if !self.settings.peers.is_empty() {
            let is_peer = |option: &OsString| option.to_string_lossy().starts_with("--peer=");
            options.retain(|option| !is_peer(option));
        }
        if self.init {
            options.retain(|option| option != "--init-if-empty");
        }
        // The last value of an option counts.
        options.extend_from_slice(line.options());
        let command = Options::new("serve").no_binary_name(true).args_override_self(true);
        let command = ServeArguments::augment_args(command);
        let matches = command.clone().try_get_matches_from(options);
        let mut merged = matches
            .and_then(|matches| ServeArguments::from_arg_matches(&matches))
            .map_err(|error| usage::failure(command, &error, line))?;
        let warnings = relative_paths::resolve(&mut merged.settings, &mut self.settings, file);
        Ok((merged, warnings))
    }

    /// Returns what the server does without a log, and adjusts the peers to that.
    fn first_start(&mut self) -> Result<FirstStart, Failure> {
        let options =
            first_start::Options { init: self.init, init_if_empty: self.settings.init_if_empty };
        FirstStart::new(&options, &mut self.settings)
    }

    /// Returns the settings that [`Startup`] reads.
    fn replica(&self, identity: &Identity, first: &FirstStart, clients: &ClientSettings) -> Config {
        let (Identity { id, data, cluster, .. }, settings) = (identity, &self.settings);
        Config {
            peers: first
                .peers(settings)
                .iter()
                .map(|peer| (peer.id, peer.address.clone()))
                .collect(),
            create: first.is_bootstrap(),
            join: first.join().map(str::to_owned),
            certificates: clients.certificates.clone(),
            log: settings.log(),
            ..Config::new(cluster, *id, data, &settings.peer_listen)
        }
    }

    /// Warns if the settings name an even number of initial members.
    fn check_number_of_servers(&self) {
        let servers = self.settings.peers.len() + 1;
        if servers.is_multiple_of(2) {
            tracing::warn!("{}", even_number(servers));
        }
    }
}

pub(crate) fn run(arguments: ServeArguments, line: &CommandLine) -> Result<Exit, Failure> {
    ignore_hangups();
    share_memory();
    let (mut arguments, warnings) = arguments.with_file(line)?;
    let first = arguments.first_start()?;
    let settings = &arguments.settings;
    let identity = settings.identity(line)?;
    let _guard = logging::start(identity.id, settings.log_format, settings.log_level);
    warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    match serve(&arguments, &identity, &first) {
        // Programs expect JSON in the last line too.
        Err(failure) if settings.log_format == LogFormat::Json => {
            tracing::error!("{}", failure.message);
            Ok(failure.exit)
        }
        ended => ended,
    }
}

/// Runs a server until a signal or an error stops it.
fn serve(
    arguments: &ServeArguments,
    identity: &Identity,
    first: &FirstStart,
) -> Result<Exit, Failure> {
    let settings = &arguments.settings;
    let mut runtime = settings.runtime(identity)?;
    runtime.hold_version = settings.hold_version;
    let recorder = settings.recorder(&identity.cluster)?;
    let (sender, stop) = stop_signals()?;
    if arguments.stop_on_eof {
        stop_when_input_ends(sender.clone())?;
    }
    arguments.check_number_of_servers();
    let mut clients = settings.clients();
    clients.max_clients = available_clients(clients.max_clients);
    clients.threads = arguments.client_threads;
    let owner = (identity.id, identity.cluster.as_str());
    let mut credentials =
        Credentials::open(settings.credentials.as_ref(), settings.insecure, owner)?;
    clients.certificates = credentials.certificates.clone();
    clients.users = credentials.users.clone();
    // Ports are opened before the disk is touched, because another process may use them.
    let ports = Ports::open(settings, &mut credentials)?;
    let addresses = ports.addresses();
    let (peers_at, clients_at) = (addresses.peers.clone(), addresses.clients.clone());
    let config = Config { timing: runtime.timing, ..arguments.replica(identity, first, &clients) };
    // Reading a long log takes time, during which a liveness probe must succeed.
    let http = ports.http.map(|listener| Http::start(listener, &clients)).transpose();
    let http = http.map_err(|error| no_thread(&error))?;
    let startup = open_log(&config, first)?;
    let startup = startup.advertising(settings.peer_advertise.is_some());
    let startup = startup.remembering_join(settings.join.as_deref());
    let log_id = startup.recovered().log_id;
    // The client port is closed during the bootstrap. A command that waited there could take effect
    // long after its client has given up.
    let client_port = startup.recovered().is_started.then_some(ports.clients);
    let is_stopped = || {
        // A wrong certificate may be the reason why this server waits.
        credentials.update(Instant::now());
        stop.try_recv().is_ok()
    };
    let log = progress_log(&config, monitor::connection_log(clients.strangers.clone()));
    let mut connected =
        match startup.connect(ports.peers, settings.announced(&addresses), log, is_stopped) {
            Ok(connected) => connected,
            Err(error) => return failures::not_connected(error),
        };
    connected.wal.set_scrub_interval(settings.scrub_interval);
    let client_port = client_port.map_or_else(|| listen("client-listen", &clients_at), Ok)?;
    log_start(&clients_at, &peers_at, http.as_ref(), identity);
    let lost_log = LostLog::new(identity.id, connected.recovered.log.last_index());
    let observer = Box::new(connection_observer(&clients, lost_log.clone(), sender));
    let patience = Duration::from_secs(arguments.leader_patience.into());
    let clock = SystemClock::new().with_leader_patience(patience);
    let node = KvServer::start_connected(
        runtime,
        clients,
        client_port,
        connected,
        clock,
        recorder,
        observer,
    );
    let node = node.map_err(failures::not_started)?;
    if let Some(bytes) = settings.max_input_bytes {
        node.set_max_input(bytes);
    }
    if let Some(http) = &http {
        http.show(node.watcher());
    }
    next_start::start(&node, credentials, &identity.data, log_id).map_err(|why| no_thread(&why))?;
    watch(node, identity.id, settings.max_memory, &stop)?;
    drop(http);
    lost_log.check()?;
    tracing::info!("has stopped");
    Ok(Exit::Holds)
}

fn log_start(clients_at: &str, peers_at: &str, http: Option<&Http>, identity: &Identity) {
    tracing::info!(
        "quorate {} serves clients on {clients_at}, servers on {peers_at} and http on {}, with its log in {}",
        env!("CARGO_PKG_VERSION"),
        http.map_or_else(|| "no port".into(), |http| http.address().to_string()),
        identity.data.display()
    );
}

/// Returns a function that logs the events of connections, and stops a server whose log is refused.
fn connection_observer(
    clients: &ClientSettings,
    lost_log: LostLog,
    stop: Sender<()>,
) -> impl Fn(&Event) + Send + Sync + use<> {
    let log = monitor::connection_log(clients.strangers.clone());
    move |event| {
        log(event);
        if lost_log.note(event) {
            // Without a receiver, the server has already stopped.
            let _ = stop.send(());
        }
    }
}

/// Logs the events of a server until a signal or an error stops it. A leader hands over first.
fn watch(
    node: KvServer,
    id: ServerId,
    max_memory: MaxMemory,
    stop: &Receiver<()>,
) -> Result<(), Failure> {
    let events = monitor::log_events(node.client().clone()).map_err(|error| no_thread(&error))?;
    monitor::watch(&node, max_memory, stop);
    node.announce_stop();
    tracing::info!("stops");
    node.client().hand_over();
    let client = node.client().clone();
    node.shutdown().map_err(|error| failures::stopped(id, client.stop_cause(), &error))?;
    // The last lines tell whether the server has handed over. A panic has been reported.
    let _ = events.join();
    Ok(())
}

fn no_thread(error: &io::Error) -> Failure {
    Failure::new(Exit::Unavailable, format_args!("thread: {error}; expected a new one"))
}

fn listen(name: &str, address: &str) -> Result<TcpListener, Failure> {
    TcpListener::bind(address).map_err(|error| {
        Failure::new(
            Exit::Unavailable,
            format_args!(
                "--{name}: {address:?}: {error}; try another port or address of this machine"
            ),
        )
    })
}

/// The open ports of a server.
struct Ports {
    peers: TcpListener,
    clients: TcpListener,
    http: Option<TcpListener>,
}

impl Ports {
    fn open(settings: &Settings, credentials: &mut Credentials) -> Result<Ports, Failure> {
        let mut bind = |name, address: &str| {
            let listener = listen(name, address)?;
            credentials.protect(name, &listener).map(|()| listener)
        };
        Ok(Ports {
            peers: bind("peer-listen", &settings.peer_listen)?,
            clients: bind("client-listen", &settings.client_listen)?,
            http: settings.http_listen().map(|address| bind("http-listen", address)).transpose()?,
        })
    }

    fn addresses(&self) -> Addresses {
        let (peers, clients) = (shown(&self.peers), shown(&self.clients));
        Addresses { peers, clients, http: self.http.as_ref().map(shown) }
    }
}

/// Returns the address of a listener.
fn shown(listener: &TcpListener) -> String {
    listener.local_addr().map_or_else(|error| error.to_string(), |address| address.to_string())
}

/// Opens the log. At the first start, creates it if the options allow that.
fn open_log<'a>(
    config: &'a Config,
    first: &FirstStart,
) -> Result<Startup<'a, LogCommand>, Failure> {
    let mut startup = Startup::open_log(config).map_err(refused)?;
    if *first == FirstStart::BootstrapOnce {
        startup = startup.refuse_second_bootstrap().map_err(refused)?;
    }
    let is_started = startup.recovered().is_started;
    if let Some(warning) = uncertifiable(&config.cluster).filter(|_| !is_started) {
        tracing::warn!("{warning}");
    }
    first.check_single_bootstrap(config, startup.recovered())?;
    log_opened(startup.recovered());
    Ok(startup)
}
