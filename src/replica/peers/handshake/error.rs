//! The reasons why a handshake fails, worded for the logs of both servers.

use super::Versions;
use crate::net::frame::FrameError;
use quorate_core::{Conflict, Index, ServerId};
use std::fmt;

/// The words for a server that was removed or whose id was skipped. Peers cannot tell which.
pub(crate) const RETIRED: &str = "is not a member, and its id is retired";

/// The reason why a server refuses another one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// The other side is not a server of a cluster.
    NotAServer,
    /// The two servers have no version in common.
    Version {
        /// The versions of the other side.
        theirs: Versions,
        /// The versions of this side.
        ours: Versions,
    },
    /// The hello was corrupted in transit.
    Damaged,
    /// The other side belongs to another cluster.
    Cluster {
        /// The cluster of the other side.
        theirs: String,
        /// The cluster of this side.
        ours: String,
    },
    /// The other side expects another server here.
    WrongServer {
        /// The expected server.
        expected: ServerId,
        /// This server.
        actual: ServerId,
    },
    /// The certificate of the other side lacks this name.
    Certificate(String),
    /// The other side has the id of this server.
    DuplicateId(ServerId),
    /// The cluster lists another log for this server.
    OtherLog(ServerId),
    /// The other side was removed from the cluster, or its id was skipped.
    Removed {
        /// The removed server.
        server: ServerId,
        /// The index of a committed configuration without it.
        index: Index,
    },
    /// The two servers belong to different clusters of the same name.
    Conflict(Conflict),
    /// A later start of that server has connected since. Two processes have the same server id.
    Superseded(ServerId),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::NotAServer => write!(
                f,
                "this port is for the servers of a cluster; clients use the client port of the server"
            ),
            Refusal::Version { theirs, ours } if theirs.newest < ours.oldest => write!(
                f,
                "protocol version {theirs} there, {ours} here; upgrade the older servers to 0.1.8 \
                 first, or stop all servers before the upgrade"
            ),
            Refusal::Version { theirs, ours } => write!(
                f,
                "protocol version {theirs} there, {ours} here; upgrade the older release, one release at \
                 a time"
            ),
            Refusal::Damaged => write!(f, "the hello is damaged"),
            Refusal::Cluster { theirs, ours } => write!(
                f,
                "cluster {theirs:?} there, {ours:?} here; correct the address, or give all servers of a \
                 cluster the same name, and each cluster its own; a new name needs an empty directory, \
                 so never rename a server that has data"
            ),
            Refusal::WrongServer { expected, actual } => write!(
                f,
                "{expected} is expected at this address, but here is {actual}; correct the address of \
                 {expected}"
            ),
            Refusal::Certificate(name) => {
                write!(
                    f,
                    "the certificate lacks the name {name}; give each server its own certificate"
                )
            }
            Refusal::DuplicateId(server) => write!(
                f,
                "{server} is also the id of the server it talks to; give each server its own id and the \
                 address of the others"
            ),
            Refusal::OtherLog(server) => write!(
                f,
                "{server} has a new log, and the cluster lists another one; start it with a new id, and \
                 replace {server} by it"
            ),
            Refusal::Removed { server, index } => {
                write!(f, "{server} {RETIRED}, see the configuration at index {index}")
            }
            Refusal::Conflict(conflict) => write!(f, "{conflict}"),
            Refusal::Superseded(server) => write!(
                f,
                "a later start of {server} has connected since; two processes run as {server}; stop both, \
                 and replace {server}"
            ),
        }
    }
}

impl std::error::Error for Refusal {}

/// The reason why a handshake failed at the side that has dialed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HandshakeError {
    /// This side refused.
    Refused(Refusal),
    /// The other side refused, for this reason.
    RefusedByOther(String),
    /// The answer is neither a welcome nor a refusal. It is of this kind.
    Garbled(Option<u8>),
    /// The answer is not a frame.
    Frame(FrameError),
}

impl fmt::Display for HandshakeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let garbled = "the other side is not a server";
        match self {
            HandshakeError::Refused(why) => write!(f, "refused: {why}"),
            HandshakeError::RefusedByOther(why) => write!(f, "refused by the other side: {why}"),
            HandshakeError::Garbled(kind) => write!(f, "{garbled}: an answer of kind {kind:?}"),
            HandshakeError::Frame(FrameError::TooLong { length, .. }) => {
                write!(f, "{garbled}: an answer of {length} bytes")
            }
            HandshakeError::Frame(error) => write!(f, "{garbled}: {error}"),
        }
    }
}

impl std::error::Error for HandshakeError {}

impl From<Refusal> for HandshakeError {
    fn from(why: Refusal) -> HandshakeError {
        HandshakeError::Refused(why)
    }
}

impl From<FrameError> for HandshakeError {
    fn from(error: FrameError) -> HandshakeError {
        HandshakeError::Frame(error)
    }
}
