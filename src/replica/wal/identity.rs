//! The identity of a log: its owner, and a random id.
//!
//! A server that starts in the directory of another server could repeat its votes and acknowledge
//! entries that it never had. Every segment therefore names its owner. After a disk is replaced,
//! the new log of the same owner lacks the promises of the old one. Each log therefore also has a
//! random id, and every checksum covers it. A sector of another log counts as damage.

use quorate_core::{Founders, LogId, ServerId};
use std::fmt;

/// The greatest length of a cluster's name, in bytes.
const LONGEST_NAME: usize = 64;

/// The server to which a log belongs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Owner {
    /// The name of the cluster: 1 to 64 bytes.
    pub cluster: String,
    /// The server.
    pub server: ServerId,
}

impl Owner {
    /// Returns whether the header of a segment has room for the name of the cluster.
    pub(crate) fn has_valid_name(&self) -> bool {
        (1..=LONGEST_NAME).contains(&self.cluster.len())
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "server {} of cluster {}", self.server, self.cluster)
    }
}

/// The identity in the header of each segment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Identity {
    pub(crate) owner: Owner,
    pub(crate) log: LogId,
}

impl Identity {
    /// Returns whether this log can belong to the cluster of these initial members. A server that
    /// joined later is not among them.
    pub(crate) fn can_follow(&self, founders: &Founders) -> bool {
        founders.member(self.owner.server).is_none_or(|founder| founder.log == self.log)
    }
}
