//! The members of a cluster: their ids, log identities and addresses.
//!
//! The protocol knows servers only by id. It assumes that a server keeps everything that it has
//! reported as durable. An id in a settings file cannot guarantee that: a server with an old id and
//! an empty disk has forgotten its votes. So each log has an identity of its own, and all initial
//! members record the same list before the first of them votes.
//!
//! A step never reads these values. The log stores them, and servers compare them when they
//! connect.

use crate::configuration::{Configuration, InvalidConfiguration};
use crate::types::ServerId;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};

/// The identity of one log. An id belongs to one log forever, so a server with a new disk counts as
/// a new server.
///
/// The upper 32 bits are the checksum of the backup with which the log begins, or zero. The others
/// are random. So initial members that compare their logs notice different backups.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct LogId(pub u128);

impl LogId {
    /// The number of random bits.
    const RANDOM: u32 = 96;

    /// Returns the identity of a new log that begins empty, from a random number.
    pub const fn new(random: u128) -> LogId {
        LogId(random & ((1 << LogId::RANDOM) - 1))
    }

    /// Returns the identity of a log that begins with the backup with this checksum.
    #[must_use]
    pub const fn with_backup(self, checksum: u32) -> LogId {
        // Zero means that there is none.
        let checksum = if checksum == 0 { 1 } else { checksum };
        LogId(LogId::new(self.0).0 | (checksum as u128) << LogId::RANDOM)
    }

    /// Returns the checksum of the backup with which the log begins.
    pub const fn backup(self) -> Option<u32> {
        match (self.0 >> LogId::RANDOM) as u32 {
            0 => None,
            checksum => Some(checksum),
        }
    }
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The addresses that a server has announced, each as `HOST:PORT`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Addresses {
    /// The address of the peer port.
    pub peers: String,
    /// The address of the client port.
    pub clients: String,
    /// The address of the HTTP port, if there is one.
    pub http: Option<String>,
}

/// One server of a configuration.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Member {
    /// The id of the server.
    pub id: ServerId,
    /// The identity of its log.
    pub log: LogId,
    /// Its addresses.
    pub addresses: Addresses,
}

/// The members of a cluster, as a log entry records them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Membership {
    /// The voters and learners.
    pub configuration: Configuration,
    /// The log and the addresses of each of them, in increasing order of id. The protocol does not
    /// read this field or the following ones, and they are empty in a closed system such as a
    /// model.
    pub members: Vec<Member>,
    /// The greatest id that a server of the cluster has ever had. A new server needs a greater one,
    /// so an id is never reused.
    pub greatest_id: Option<ServerId>,
    /// The version of the cluster: the newest one whose records and entries all servers can read.
    pub version: u16,
}

impl Membership {
    /// The version of a cluster at bootstrap.
    pub const FIRST_VERSION: u16 = 1;

    /// Returns the member with this id.
    pub fn member(&self, id: ServerId) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }

    /// Returns whether a server has been removed: it is not a member, and its id has been used.
    pub fn has_removed(&self, id: ServerId) -> bool {
        Some(id) <= self.greatest_id && !self.configuration.has_member(id)
    }

    /// Returns this membership with another configuration, without the data of removed servers.
    #[must_use]
    pub fn with_configuration(&self, configuration: Configuration) -> Membership {
        let mut next = Membership { configuration, ..self.clone() };
        next.members.retain(|member| configuration.has_member(member.id));
        next
    }
}

impl From<Configuration> for Membership {
    /// Returns a membership of a closed system.
    fn from(configuration: Configuration) -> Membership {
        Membership { configuration, members: Vec::new(), greatest_id: None, version: 0 }
    }
}

/// The initial members of a cluster, in increasing order of id. Every log of the cluster starts
/// with this record, which never changes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "Vec<Member>", into = "Vec<Member>")]
pub struct Founders {
    members: Vec<Member>,
}

/// A list of members that is empty or names an id or a log twice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct InvalidFounders;

impl fmt::Display for InvalidFounders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "initial members: expected at least one server, each with its own id and its own log"
        )
    }
}

impl core::error::Error for InvalidFounders {}

impl Founders {
    /// Returns the initial members from a list in any order.
    ///
    /// # Errors
    /// If the list is empty, or names an id or a log twice.
    pub fn new(mut members: Vec<Member>) -> Result<Founders, InvalidFounders> {
        members.sort();
        let mut logs: Vec<LogId> = members.iter().map(|member| member.log).collect();
        logs.sort_unstable();
        let repeats = members.windows(2).any(|pair| matches!(pair, [a, b] if a.id == b.id))
            || logs.windows(2).any(|pair| matches!(pair, [a, b] if a == b));
        if members.is_empty() || repeats {
            return Err(InvalidFounders);
        }
        Ok(Founders { members })
    }

    /// Returns the first membership of the cluster, in which all initial members vote.
    ///
    /// # Errors
    /// If there are more than [`Configuration::MAX_VOTERS`].
    pub fn membership(&self) -> Result<Membership, InvalidConfiguration> {
        Ok(Membership {
            configuration: Configuration::new(self.ids().collect())?,
            members: self.members.clone(),
            greatest_id: self.ids().last(),
            version: Membership::FIRST_VERSION,
        })
    }

    /// Returns the members in increasing order of id.
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// Returns the ids of the members in increasing order.
    pub fn ids(&self) -> impl Iterator<Item = ServerId> {
        self.members.iter().map(|member| member.id)
    }

    /// Returns the member with this id.
    pub fn member(&self, id: ServerId) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }

    /// Returns whether the member `id` has this log.
    pub fn lists(&self, id: ServerId, log: LogId) -> bool {
        self.member(id).is_some_and(|member| member.log == log)
    }
}

impl TryFrom<Vec<Member>> for Founders {
    type Error = InvalidFounders;

    fn try_from(members: Vec<Member>) -> Result<Founders, InvalidFounders> {
        Founders::new(members)
    }
}

impl From<Founders> for Vec<Member> {
    fn from(founders: Founders) -> Vec<Member> {
        founders.members
    }
}

/// Lists the ids: `n1, n2, n3`.
impl fmt::Display for Founders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, member) in self.members.iter().enumerate() {
            let comma = if place == 0 { "" } else { ", " };
            write!(f, "{comma}{}", member.id)?;
        }
        Ok(())
    }
}
