//! Checks that a log belongs to the cluster that the settings describe, and bootstraps or joins it.
//!
//! A server with other members in its settings than in its log would count other majorities, and
//! could lose acknowledged writes. So the log records the initial members ([`Founders`]), and every
//! later membership change. The settings name the members only until the cluster has started. After
//! that, they only add addresses at which a peer is tried.
//!
//! If the log has no initial members yet, the server bootstraps the cluster first. A server that
//! joins a running cluster asks one of its servers for them.

use quorate_core::{Addresses, Conflict, Founders, Member, ServerId, Stage};
use quorate_peers::certificates::Certificates;
use quorate_peers::handshake::Identity;
use quorate_peers::handshake::introduction::{self, IntroductionError};
use quorate_peers::mesh::MeshThread;
use quorate_peers::mesh::addresses::has_port;
use quorate_peers::mesh::event_loop::FoundingError;
use quorate_peers::mesh::network::Event;
use quorate_runtime::NEWEST_VERSION;
use quorate_runtime::sync::thread;
use quorate_wal::{Files, Recovered, Wal, WalError};
use std::fmt;
use std::time::{Duration, Instant};

/// The pause before a server of the cluster is asked again.
const PAUSE: Duration = Duration::from_millis(500);
/// How often the caller can end the pause.
const POLL: Duration = Duration::from_millis(50);

/// A server as its settings describe it.
pub struct Settings<'a> {
    /// The name of the cluster.
    pub cluster: &'a str,
    /// The id of the server.
    pub id: ServerId,
    /// The addresses that the server announces.
    pub addresses: Addresses,
    /// The other servers, each with its address: `host:port`.
    pub peers: &'a [(ServerId, String)],
    /// A random number that identifies this start of the server.
    pub incarnation: u64,
}

/// The reason why a server cannot join its cluster.
#[derive(Debug)]
pub enum MembershipError {
    /// The settings of the peers are invalid.
    Peers(String),
    /// The settings name other servers than the log of a cluster that has not started.
    OtherServers {
        /// The servers in the settings, this one included, in increasing order.
        named: Vec<ServerId>,
        /// The initial members in the log.
        founders: Founders,
    },
    /// The bootstrap has failed or was stopped.
    Founding(FoundingError<WalError>),
    /// The id of this server is not greater than those of all initial members.
    OldId {
        /// The id.
        id: ServerId,
        /// The initial members of the cluster.
        founders: Founders,
    },
    /// The log begins with a backup, so it cannot continue that of a running cluster.
    Restored,
    /// The server at this address has refused this one, or belongs to another cluster.
    Joining(String, IntroductionError),
}

impl fmt::Display for MembershipError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MembershipError::Peers(reason) => f.write_str(reason),
            MembershipError::OtherServers { named, founders } => {
                let named: Vec<String> = named.iter().map(ServerId::to_string).collect();
                write!(
                    f,
                    "peer: with this server {}; expected {founders}, the initial members; \
                     configure these servers. To use others, and only if no server of this cluster has \
                     started, remove the logs of all servers, and create them again",
                    named.join(", ")
                )
            }
            MembershipError::OldId { id, founders } => write!(
                f,
                "id: {id}; expected a greater one than those of {founders}, the initial members, \
                 because ids are never reused; start with such an id and an empty directory"
            ),
            MembershipError::Restored => f.write_str(
                "join: the log begins with a backup; expected an empty one, because the cluster sends its \
                 own data; to join, choose another directory; to begin the restored cluster, name its \
                 servers with their present ids in `Config::peers` on each of them, and leave out `Config::join`",
            ),
            MembershipError::Founding(error) => write!(f, "{error}"),
            MembershipError::Joining(address, error) => {
                write!(f, "join: {address:?}: {error}; name a server of the cluster to join")
            }
        }
    }
}

impl std::error::Error for MembershipError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            MembershipError::Founding(error) => Some(error),
            MembershipError::Joining(_, error) => Some(error),
            MembershipError::Peers(_)
            | MembershipError::OtherServers { .. }
            | MembershipError::OldId { .. }
            | MembershipError::Restored => None,
        }
    }
}

impl Settings<'_> {
    /// Returns the identity of the server, given the content of its log.
    ///
    /// # Errors
    /// The settings are invalid or contradict the log.
    pub fn identity<C>(self, held: &Recovered<C>) -> Result<Identity, MembershipError> {
        let Settings { cluster, id, addresses, peers, incarnation } = self;
        quorate_peers::validate_peers(id, peers).map_err(MembershipError::Peers)?;
        let mut named: Vec<ServerId> = peers.iter().map(|(peer, _)| *peer).chain([id]).collect();
        named.sort_unstable();
        let stage = match &held.founders {
            Some(founders) if held.is_started => Stage::Started(founders.clone()),
            // A server that joins is not an initial member.
            Some(founders)
                if founders.member(id).is_some() && !founders.ids().eq(named.iter().copied()) =>
            {
                return Err(MembershipError::OtherServers { named, founders: founders.clone() });
            }
            Some(founders) => Stage::Recorded(founders.clone()),
            None => Stage::Gathering(named),
        };
        let member = Member { id, log: held.log_id, addresses };
        let (cluster, version) = (cluster.into(), NEWEST_VERSION);
        Ok(Identity { cluster, member, incarnation, stage, version })
    }
}

/// Makes a stage of the bootstrap durable.
///
/// # Errors
/// The log cannot be written.
pub fn record<C, F: Files>(wal: &mut Wal<C, F>, stage: &Stage) -> Result<(), WalError> {
    match stage {
        Stage::Gathering(_) | Stage::Asking => Ok(()),
        Stage::Recorded(founders) => wal.found(founders),
        Stage::Started(_) => wal.start(),
    }
}

/// Bootstraps the cluster: waits until all initial members have recorded each other, unless the log
/// says that it has started. `observer` is called with each event of a connection, and `is_stopped`
/// is checked several times a second.
///
/// # Errors
/// The bootstrap has failed or was stopped.
pub fn found<C, F: Files>(
    wal: &mut Wal<C, F>,
    mesh: &mut MeshThread,
    observer: impl Fn(&Event),
    is_stopped: impl FnMut() -> bool,
) -> Result<(), MembershipError> {
    let founded = mesh.found(|stage| record(wal, stage), observer, is_stopped);
    founded.map_err(MembershipError::Founding)
}

/// Joins a running cluster: asks the server at `host:port` for the initial members, and records
/// them. `me` must not have started. Waits until that server answers; `observer` is called when
/// there is a new reason to wait, and `is_stopped` is checked several times a second.
///
/// The server gets a vote only after the cluster has added it.
///
/// # Errors
/// The address has no port, its server refuses this one, the log begins with a backup, or it
/// cannot be written.
pub fn join<C, F: Files>(
    wal: &mut Wal<C, F>,
    me: &mut Identity,
    (address, certificates): (&str, &Certificates),
    observer: impl Fn(&str),
    mut is_stopped: impl FnMut() -> bool,
) -> Result<(), MembershipError> {
    if me.member.log.backup().is_some() {
        return Err(MembershipError::Restored);
    }
    let founding = |error| MembershipError::Founding(error);
    let mut reported = String::new();
    // A crash may have followed the record of the initial members.
    while !matches!(me.stage, Stage::Recorded(_)) {
        if !has_port(address) {
            let why =
                format!("join: {address:?}; expected host:port, the peer address of a member");
            return Err(MembershipError::Peers(why));
        }
        let why = match introduction::ask(address, me, certificates, introduction::TIMEOUT) {
            Ok(Identity { stage: Stage::Started(founders), .. }) => {
                if founders.member(me.id()).is_some() {
                    let conflict = Conflict::Replaced { server: me.id() };
                    return Err(founding(FoundingError::Conflict(conflict)));
                }
                if founders.ids().any(|founder| founder > me.id()) {
                    return Err(MembershipError::OldId { id: me.id(), founders });
                }
                me.stage = Stage::Recorded(founders);
                record(wal, &me.stage).map_err(|error| founding(FoundingError::Log(error)))?;
                break;
            }
            Ok(other) => format!("{} waits for the other initial members", other.id()),
            Err(error @ IntroductionError::Refused(_)) => {
                return Err(MembershipError::Joining(address.into(), error));
            }
            Err(error @ IntroductionError::NoAnswer(_)) => error.to_string(),
        };
        if why != reported {
            observer(&why);
            reported = why;
        }
        let until = Instant::now() + PAUSE;
        while Instant::now() < until {
            if is_stopped() {
                return Err(founding(FoundingError::Stopped));
            }
            thread::sleep(POLL);
        }
    }
    if let Stage::Recorded(founders) = &me.stage {
        me.stage = Stage::Started(founders.clone());
        record(wal, &me.stage).map_err(|error| founding(FoundingError::Log(error)))?;
    }
    Ok(())
}
