//! The settings of a server.
//!
//! The defaults suit a small cluster on one network. [`Config::validate`] names each invalid
//! setting and the valid values. No setting affects safety.

use crate::interface::versions::NEWEST_VERSION;
use quorate_core::{Membership, Parameters, ServerId};
use std::fmt;
use std::time::Duration;

/// The settings of a server.
#[derive(Clone, Debug)]
pub struct Config {
    /// The id of the server.
    pub id: ServerId,
    /// The initial members, with which the cluster was bootstrapped. They are the same on all
    /// servers.
    pub founders: Membership,
    /// The newest version of records and messages that the server knows.
    pub version: u16,
    /// Whether a leader holds back the cluster version even if all servers support a newer one.
    /// Until the version changes, the servers can be downgraded to the previous release.
    /// `quorate serve` holds no version below 5, because its commands need that one.
    pub hold_version: bool,
    /// Intervals and timeouts.
    pub timing: Timing,
    /// Limits for queues and the log.
    pub limits: Limits,
    /// Limits of the protocol core.
    pub parameters: Parameters,
    /// The seed for random election timeouts, combined with the id. Without a seed, each start has
    /// different timeouts.
    pub seed: Option<u64>,
}

/// Intervals and timeouts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timing {
    /// The interval between heartbeats of a leader. Default 50 ms.
    pub heartbeat: Duration,
    /// The shortest election timeout. Default 150 ms. A candidate waits longer for slow votes.
    pub election_min: Duration,
    /// The longest election timeout. Each timeout is a random value in this range [Ongaro14 §3.4].
    /// Default 300 ms.
    pub election_max: Duration,
    /// The longest time until a request has an outcome. Default 5 s.
    pub request_timeout: Duration,
    /// The time without writes after which the storage counts as idle. Default 10 ms.
    pub idle: Duration,
}

/// Limits for queues and the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum number of requests in the server's mailbox. Further requests get
    /// [`Busy`](crate::Error::Busy). Default 16,384.
    pub client_mailbox: usize,
    /// The maximum number of messages from peers in the server's mailbox. Further messages are
    /// dropped. Default 4,096.
    pub peer_mailbox: usize,
    /// The maximum number of accepted requests without an outcome. Further requests get
    /// [`Busy`](crate::Error::Busy). Default 65,536.
    pub waiting_requests: usize,
    /// The maximum number of writes that are not durable yet. When it is reached, a server that
    /// does not lead drops the messages of its peers. Default 4,096.
    pub pending_writes: usize,
    /// The size of the log in bytes at which a leader refuses writes with
    /// [`OutOfSpace`](crate::Error::OutOfSpace). Only the durable log counts, so pending writes can
    /// exceed the limit. It does not apply to a follower. At half of this size, a
    /// server makes a snapshot. Default 2 GiB.
    pub max_log_bytes: u64,
    /// The number of entries that a server keeps in memory after it has made a snapshot of them. A
    /// follower that lacks more entries needs the whole snapshot. Default 10,000.
    pub kept_entries: u64,
}

impl Default for Timing {
    fn default() -> Timing {
        Timing {
            heartbeat: Duration::from_millis(50),
            election_min: Duration::from_millis(150),
            election_max: Duration::from_millis(300),
            request_timeout: Duration::from_secs(5),
            idle: Duration::from_millis(10),
        }
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            client_mailbox: 16_384,
            peer_mailbox: 4_096,
            waiting_requests: 65_536,
            pending_writes: 4_096,
            max_log_bytes: 2 << 30,
            kept_entries: 10_000,
        }
    }
}

/// An invalid setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvalidConfig {
    /// The name of its field.
    pub setting: &'static str,
    /// Its value.
    pub value: String,
    /// The valid values.
    pub expected: String,
}

impl fmt::Display for InvalidConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}; expected {}", self.setting, self.value, self.expected)
    }
}

impl std::error::Error for InvalidConfig {}

/// The longest duration that a setting may have.
const LONGEST: Duration = Duration::from_secs(24 * 60 * 60);

impl Config {
    /// Creates the default settings for a server.
    pub fn new(id: ServerId, founders: impl Into<Membership>) -> Config {
        Config {
            id,
            founders: founders.into(),
            version: NEWEST_VERSION,
            hold_version: false,
            timing: Timing::default(),
            limits: Limits::default(),
            parameters: Parameters::default(),
            seed: None,
        }
    }

    /// Checks all settings.
    ///
    /// # Errors
    /// The first invalid setting.
    pub fn validate(&self) -> Result<(), InvalidConfig> {
        let founders = self.founders.configuration.voters();
        // A server that joins later has a greater id.
        if !founders.contains(self.id) && founders.iter().any(|founder| founder > self.id) {
            let names: Vec<String> = founders.iter().map(|founder| founder.to_string()).collect();
            let expected =
                format!("one of the initial members {}, or a greater id", names.join(", "));
            return Err(invalid("id", self.id, expected));
        }

        self.timing.validate()?;
        self.limits.validate()?;
        let Parameters { batch, window, max_uncommitted, max_reads, .. } = self.parameters;
        at_least_one("batch", batch)?;
        at_least_one("window", window)?;
        at_least_one("max_uncommitted", usize::try_from(max_uncommitted).unwrap_or(usize::MAX))?;
        at_least_one("max_reads", max_reads)
    }
}

impl Timing {
    fn validate(&self) -> Result<(), InvalidConfig> {
        let Timing { heartbeat, election_min, election_max, request_timeout, idle } = *self;
        let all = [
            ("heartbeat", heartbeat),
            ("election_min", election_min),
            ("election_max", election_max),
            ("request_timeout", request_timeout),
            ("idle", idle),
        ];
        for (setting, value) in all {
            if value < Duration::from_millis(1) || value > LONGEST {
                return Err(invalid(setting, format(value), "1ms to 24h".into()));
            }
        }

        // Otherwise followers start elections while the leader is healthy.
        if election_min <= heartbeat {
            let expected = format!("more than heartbeat, which is {}", format(heartbeat));
            return Err(invalid("election_min", format(election_min), expected));
        }
        // Without randomness, servers start elections at the same time and split the votes forever.
        if election_max <= election_min {
            let expected = format!("more than election_min, which is {}", format(election_min));
            return Err(invalid("election_max", format(election_max), expected));
        }
        Ok(())
    }
}

impl Limits {
    fn validate(&self) -> Result<(), InvalidConfig> {
        at_least_one("client_mailbox", self.client_mailbox)?;
        at_least_one("peer_mailbox", self.peer_mailbox)?;
        at_least_one("waiting_requests", self.waiting_requests)?;
        at_least_one("pending_writes", self.pending_writes)?;
        let bytes = usize::try_from(self.max_log_bytes).unwrap_or(usize::MAX);
        at_least_one("max_log_bytes", bytes)
    }
}

fn at_least_one(setting: &'static str, value: usize) -> Result<(), InvalidConfig> {
    if value == 0 { Err(invalid(setting, value, "at least 1".into())) } else { Ok(()) }
}

fn invalid(setting: &'static str, value: impl fmt::Display, expected: String) -> InvalidConfig {
    InvalidConfig { setting, value: value.to_string(), expected }
}

/// Formats a duration like `150ms`.
fn format(duration: Duration) -> String {
    format!("{duration:?}")
}
