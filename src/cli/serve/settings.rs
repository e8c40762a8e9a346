//! The settings of a server. Each one is both a command-line option and a key of the same name in
//! the configuration file.

use crate::cli::command_line::CommandLine;
use crate::cli::exit::{Exit, Failure};
use crate::cli::serve::advertised::{PortSettings, advertised, announced};
use crate::cli::serve::logging::{LogFormat, log_format, log_level};
use crate::cli::values::{
    Expected, duration, host_and_port, is_destination, number, server, size, size_within,
};
use quorate_audit::FileRecorder;
use quorate_core::{Addresses, Configuration, ServerId};
use quorate_peers::certificates::is_certifiable;
use quorate_runtime::{Config, Limits, Recorder, Timing};
use quorate_server::{ClientSettings, LogCommand};
use quorate_wal::Options;
use std::io;
use std::path::PathBuf;
use std::time::Duration;
use tracing_subscriber::filter::LevelFilter;

// A doc comment would replace the description of `quorate serve`.
#[derive(clap::Args, Clone, Debug)]
#[command(next_help_heading = "Settings (also valid as keys in the --config file)")]
pub(crate) struct Settings {
    /// Id of this server; never reuse one within a cluster
    #[arg(long, value_name = "N", value_parser = server)]
    id: Option<ServerId>,
    /// Data directory, which holds the log
    #[arg(long, value_name = "DIR", value_parser = directory)]
    data: Option<PathBuf>,
    /// Cluster name; must be the same on all servers
    #[arg(long, value_name = "NAME", value_parser = cluster_name)]
    cluster: Option<String>,
    /// Another initial member: its id, peer address and optional client address; repeat for each
    /// one
    #[arg(long = "peer", value_name = "ID=ADDRESS[,CLIENTS]", value_parser = peer)]
    pub(crate) peers: Vec<Peer>,
    /// Address to listen on for peers
    #[arg(long, value_name = "ADDRESS", value_parser = address, default_value = "127.0.0.1:7379")]
    pub(crate) peer_listen: String,
    /// Address to listen on for clients
    #[arg(long, value_name = "ADDRESS", value_parser = address, default_value = "127.0.0.1:6379")]
    pub(crate) client_listen: String,
    /// Address to serve /status, /metrics, /healthz and /readyz on, or none; port 0 picks a free
    /// port
    #[arg(long, value_name = "ADDRESS", value_parser = address_or_none, default_value = "127.0.0.1:0")]
    http_listen: String,
    /// Address at which other machines reach the peer port; a name stays unresolved [default: that
    /// of --peer-listen]
    #[arg(long, value_name = "HOST[:PORT]", value_parser = advertised)]
    peer_advertise: Option<String>,
    /// Address at which other machines reach the client port [default: that of --client-listen]
    #[arg(long, value_name = "HOST[:PORT]", value_parser = advertised)]
    client_advertise: Option<String>,
    /// Address at which other machines reach the HTTP port [default: that of --http-listen]
    #[arg(long, value_name = "HOST[:PORT]", value_parser = advertised)]
    http_advertise: Option<String>,
    /// Directory with ca.crt, tls.crt and tls.key; peers must then present certificates, and
    /// clients may use TLS
    #[arg(long, value_name = "DIR", value_parser = directory)]
    pub(crate) credentials: Option<PathBuf>,
    /// Format of log lines
    #[arg(long, value_parser = log_format(), default_value = "human")]
    pub(crate) log_format: LogFormat,
    /// Minimum severity of log lines
    #[arg(long, value_parser = log_level(), default_value = "info")]
    pub(crate) log_level: LevelFilter,
    /// Heartbeat interval of a leader
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "50ms")]
    heartbeat: Duration,
    /// Minimum election timeout
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "150ms")]
    election_min: Duration,
    /// Maximum election timeout
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "300ms")]
    election_max: Duration,
    /// Timeout for a client request; keep it below that of the clients
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "2500ms")]
    request_timeout: Duration,
    /// Log size at which writes are refused
    #[arg(long, value_name = "SIZE", value_parser = log_limit, default_value = "2G")]
    max_log_bytes: u64,
    /// Size of a log segment file, a multiple of 512 [default: a quarter of --max-log-bytes, up to
    /// 64M]
    #[arg(long, value_name = "SIZE", value_parser = segment)]
    segment_bytes: Option<u64>,
    /// Record all protocol inputs in this directory, for `quorate audit`
    #[arg(long, value_name = "DIR", value_parser = directory)]
    record: Option<PathBuf>,
    /// Maximum size of the recording; the oldest files are deleted
    #[arg(long, value_name = "SIZE", value_parser = record_limit, default_value = "1G")]
    record_bytes: u64,
    /// Maximum number of connected clients, up to 100000
    #[arg(long, value_name = "N", value_parser = number::<usize>(1..=100_000, 10_000), default_value = "10000")]
    max_clients: usize,
    /// Maximum number of pipelined commands in progress per client, up to 4096
    #[arg(long, value_name = "N", value_parser = number::<usize>(1..=4096, 1024), default_value = "1024")]
    max_pipeline: usize,
    /// Maximum key size, up to 1M
    #[arg(long, value_name = "SIZE", value_parser = size_within::<usize>("1", "1M"), default_value = "64K")]
    max_key_bytes: usize,
    /// Maximum value size, up to 3M
    #[arg(long, value_name = "SIZE", value_parser = size_within::<usize>("1", "3M"), default_value = "1M")]
    max_value_bytes: usize,
    /// Memory for the pipelines of all paused clients, 64K to 2G
    #[arg(long, value_name = "SIZE", value_parser = size_within::<usize>("64K", "2G"), default_value = "256M")]
    pub(crate) max_input_bytes: usize,
    /// Size of unread replies at which a client is paused, 1K to 64M
    #[arg(long, value_name = "SIZE", value_parser = size_within::<usize>("1K", "64M"), default_value = "1M")]
    max_output_bytes: usize,
    /// Disconnect a client that has read nothing for this long
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10s")]
    output_timeout: Duration,
}

/// Another server of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Peer {
    pub(crate) id: ServerId,
    /// Its peer address: host and port.
    pub(crate) address: String,
    /// Its client address, if known.
    pub(crate) clients: Option<String>,
}

fn directory(text: &str) -> Result<PathBuf, Expected> {
    let is_path = !text.is_empty();
    is_path.then(|| text.into()).ok_or_else(|| Expected::new("a directory", "data/n1"))
}

/// The rule for the name of a cluster with certificates.
pub(crate) const DNS_NAME: &str =
    "parts of 1 to 63 characters between dots, without a dash at either end, as in DNS";

/// Returns the warning for a new cluster whose name certificates cannot hold.
pub(crate) fn uncertifiable(cluster: &str) -> Option<String> {
    let remedy = format!("for TLS, begin with a name that has {DNS_NAME}");
    let warning = format!("--cluster: {cluster:?} can never get certificates; {remedy}");
    (!is_certifiable(cluster)).then_some(warning)
}

pub(crate) fn cluster_name(text: &str) -> Result<String, Expected> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    let is_name = (1..=64).contains(&text.len()) && text.bytes().all(is_allowed);
    let expected =
        || Expected::new("1 to 64 letters, digits, dots, dashes or underscores", "orders");
    is_name.then(|| text.into()).ok_or_else(expected)
}

pub(super) fn address(text: &str) -> Result<String, Expected> {
    let expected = || Expected::new("a host and a port, like 127.0.0.1:7001", "127.0.0.1:7001");
    host_and_port(text).map(|_| text.into()).ok_or_else(expected)
}

fn address_or_none(text: &str) -> Result<String, Expected> {
    let or_none = |expected: Expected| {
        Expected::new(format_args!("{}, or none", expected.what), expected.example)
    };
    if text == "none" { Ok(text.into()) } else { address(text).map_err(or_none) }
}

fn log_limit(text: &str) -> Result<u64, Expected> {
    let size = size(text).ok().filter(|size| *size >= 1 << 20);
    size.ok_or_else(|| Expected::new("a size from 1M", "2G"))
}

fn record_limit(text: &str) -> Result<u64, Expected> {
    let size = size(text).ok().filter(|size| *size >= 1 << 20);
    size.ok_or_else(|| Expected::new("a size from 1M", "1G"))
}

fn segment(text: &str) -> Result<u64, Expected> {
    let size = size_within::<u64>("64K", "1G")(text).ok().filter(|size| size.is_multiple_of(512));
    size.ok_or_else(|| Expected::new("a size from 64K to 1G, a multiple of 512", "64M"))
}

fn peer(text: &str) -> Result<Peer, Expected> {
    let expected = || {
        let what = "ID=HOST:PORT, optionally followed by a comma and the client address";
        Expected::new(what, "2=127.0.0.1:7002")
    };
    let (id, addresses) = text.split_once('=').ok_or_else(expected)?;
    let id = server(id).map_err(|_| expected())?;
    let (address, clients) = match addresses.split_once(',') {
        Some((address, clients)) => (address, Some(clients)),
        None => (addresses, None),
    };
    if !is_destination(address) || !clients.is_none_or(is_destination) {
        return Err(expected());
    }
    Ok(Peer { id, address: address.to_owned(), clients: clients.map(str::to_owned) })
}

/// The identity of a server, from settings that are valid together.
pub(crate) struct Identity {
    pub(crate) id: ServerId,
    pub(crate) data: PathBuf,
    pub(crate) cluster: String,
    pub(crate) configuration: Configuration,
}

impl Settings {
    /// Checks that no setting is missing, and that the peers form a cluster.
    pub(crate) fn identity(&self, line: &CommandLine) -> Result<Identity, Failure> {
        let missing = |name: &str, what: &str, example: &str| {
            let suggestion = line.with(&format!("--{name}"), example);
            Failure::usage(format_args!("{name}: none; expected {what}; try {suggestion}"))
        };
        let id = self.id.ok_or_else(|| missing("id", "the number of this server", "1"))?;
        let data = self.data.clone();
        let data = data.ok_or_else(|| missing("data", "a directory for the log", "data/n1"))?;
        let what = "the name of the cluster, equal for all of its servers";
        let cluster = self.cluster.clone().ok_or_else(|| missing("cluster", what, "orders"))?;
        let mut servers = vec![id];
        for Peer { id, address, .. } in &self.peers {
            if servers.contains(id) {
                let id = id.get();
                let expected = "expected another id than --id and the other peers";
                return Err(Failure::usage(format_args!(
                    "peer: \"{id}={address}\"; {expected}; try quorate help serve"
                )));
            }
            servers.push(*id);
        }
        let count = servers.len();
        let configuration = Configuration::new(servers.into_iter().collect()).map_err(|_| {
            let most = Configuration::MAX_VOTERS;
            let expected = format!("{count} servers with this one; expected 1 to {most}");
            Failure::usage(format_args!("peer: {expected}; try quorate help serve"))
        })?;
        Ok(Identity { id, data, cluster, configuration })
    }

    /// Removes this server from the peers. Returns whether it was among them.
    pub(super) fn remove_own_peer(&mut self) -> bool {
        let own = self.peers.iter().position(|peer| Some(peer.id) == self.id);
        own.map(|own| self.peers.remove(own)).is_some()
    }

    /// Returns the address of the HTTP port, unless it is disabled.
    pub(crate) fn http_listen(&self) -> Option<&str> {
        Some(self.http_listen.as_str()).filter(|address| *address != "none")
    }

    /// Returns the addresses to announce for the listeners at `bound`.
    pub(crate) fn announced(&self, bound: &Addresses) -> Addresses {
        let ports = [
            (&self.peer_listen, &self.peer_advertise),
            (&self.client_listen, &self.client_advertise),
            (&self.http_listen, &self.http_advertise),
        ];
        let settings = ports
            .map(|(listen, advertise)| PortSettings { listen, advertise: advertise.as_deref() });
        announced(bound, settings)
    }

    /// Returns the runtime configuration.
    pub(crate) fn runtime(&self, identity: &Identity) -> Result<Config, Failure> {
        let mut config = Config::new(identity.id, identity.configuration);
        config.timing = Timing {
            heartbeat: self.heartbeat,
            election_min: self.election_min,
            election_max: self.election_max,
            request_timeout: self.request_timeout,
            ..Timing::default()
        };
        config.limits = Limits { max_log_bytes: self.max_log_bytes, ..Limits::default() };
        config.validate().map_err(|wrong| {
            let [setting, expected] =
                [wrong.setting, &wrong.expected].map(|text| text.replace('_', "-"));
            let value = wrong.value;
            let message =
                format!("{setting}: {value}; expected {expected}; try quorate help serve");
            Failure::usage(message)
        })?;
        Ok(config)
    }

    /// Returns the client settings.
    pub(crate) fn clients(&self) -> ClientSettings {
        let address = |peer: &Peer| {
            let (host, port) = host_and_port(peer.clients.as_deref()?)?;
            Some((peer.id, host.to_owned(), port))
        };
        let mut clients = ClientSettings {
            max_clients: self.max_clients,
            pipeline: self.max_pipeline,
            max_output: self.max_output_bytes,
            output_timeout: self.output_timeout,
            servers: self.peers.iter().filter_map(address).collect(),
            ..ClientSettings::default()
        };
        clients.sizes.key = self.max_key_bytes;
        clients.sizes.value = self.max_value_bytes;
        clients
    }

    /// Returns the recorder, if there is a directory for it.
    pub(crate) fn recorder(
        &self,
        cluster: &str,
    ) -> Result<Option<Box<dyn Recorder<LogCommand>>>, Failure> {
        let Some(directory) = &self.record else { return Ok(None) };
        let place = directory.display().to_string();
        let fail = |error: io::Error| {
            Failure::new(Exit::CannotWrite, format_args!("--record: {place:?}: {error}"))
        };
        let shown = place.clone();
        let report = move |error: &io::Error| {
            tracing::warn!("the recording in {shown} has a gap: {error}");
        };
        let recorder = FileRecorder::new(directory, cluster, self.record_bytes, report);
        Ok(Some(Box::new(recorder.map_err(fail)?)))
    }

    /// Returns the settings of the log.
    pub(crate) fn log(&self) -> Options {
        // Only whole segments are removed, so a log within its limit needs several.
        let quarter = self.max_log_bytes / 4 / 512 * 512;
        Options { segment_bytes: self.segment_bytes.unwrap_or(quarter.min(64 << 20)) }
    }
}

/// Returns the warning for an even number of servers.
pub(crate) fn even_number(servers: usize) -> String {
    let (majority, tolerated, fewer) = (servers / 2 + 1, servers / 2 - 1, servers - 1);
    format!(
        "{servers} servers: a majority is {majority}, so {tolerated} may fail, as with {fewer} servers; use an \
         odd number"
    )
}
