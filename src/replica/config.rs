//! The configuration of a replica.

use quorate_core::{LogId, ServerId};
use quorate_peers::certificates::Certificates;
use quorate_runtime::{Limits, Timing};
use quorate_wal::Options;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::path::PathBuf;

/// The configuration of a [`Replica`](crate::Replica).
#[derive(Clone, Debug)]
pub struct Config {
    /// The name of the cluster, the same on all its servers.
    pub cluster: String,
    /// The id of this server, unique in the cluster and never used again for another log.
    pub id: ServerId,
    /// The directory of the log.
    pub data: PathBuf,
    /// The peer address of this server: `host:port`.
    pub listen: String,
    /// The other servers, each with its address: `host:port`. Once the cluster has started, its log
    /// has the addresses, and this list can replace them.
    pub peers: Vec<(ServerId, String)>,
    /// Whether to create the log if there is none. Set it for the first start only: without it, a
    /// server whose disk was lost does not start.
    pub create: bool,
    /// The address of any server of a running cluster that this one joins: `host:port`, as servers
    /// reach it. It matters only at the first start, which also creates the log. The cluster must
    /// then add this server ([`Replica::change`](crate::Replica::change)).
    pub join: Option<String>,
    /// The certificates of this server. Without them, connections are in plain text, and `listen`
    /// must be a loopback address. `Certificates::new(true)` permits any address, for a trusted network.
    ///
    /// The replica logs a warning before they expire, but reloads them only when the program calls
    /// [`Certificates::load`] on a clone.
    pub certificates: Certificates,
    /// The time limits of the protocol and of requests.
    pub timing: Timing,
    /// The limits of queues and of the log.
    pub limits: Limits,
    /// The options of the log.
    pub log: Options,
}

impl Config {
    /// Creates the configuration of a server without peers, with defaults for everything else.
    pub fn new(
        cluster: impl Into<String>,
        id: ServerId,
        data: impl Into<PathBuf>,
        listen: impl Into<String>,
    ) -> Config {
        Config {
            cluster: cluster.into(),
            id,
            data: data.into(),
            listen: listen.into(),
            peers: Vec::new(),
            create: false,
            join: None,
            certificates: Certificates::default(),
            timing: Timing::default(),
            limits: Limits::default(),
            log: Options::default(),
        }
    }
}

/// Returns a random number, which identifies one start of a server.
pub fn random_id() -> u64 {
    // The standard library seeds each new hasher at random.
    RandomState::new().build_hasher().finish()
}

/// Returns a random identity for a new log.
pub fn random_log_id() -> LogId {
    LogId::new(u128::from(random_id()) << 64 | u128::from(random_id()))
}
