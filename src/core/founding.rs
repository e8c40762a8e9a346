//! Cluster bootstrap: the initial members agree on who they are before any of them votes. The API
//! calls the bootstrap *founding*, and the initial members *founders*.
//!
//! No server may vote before all initial members have recorded the same list of members. Otherwise
//! two servers could count majorities of different lists, or a server could return with an empty
//! disk.
//!
//! 1. Each server announces its log and the ids that its settings name.
//! 2. The initial member with the smallest id waits until it knows all logs. It records the list,
//!    and the others record the same list when they hear of it.
//! 3. A server starts when every initial member has recorded the same list, or when another initial
//!    member has started.
//!
//! The logs of all initial members begin empty, or with the same backup of an earlier cluster. The
//! servers compare this in the first step, so no list names logs with different beginnings.
//!
//! After a restart, a server continues from the stage in its log. So an absent initial member can
//! delay only the first start of a cluster. The model `models/checker/tests/founding.rs` tries
//! every order of these steps, with late messages and lost disks.

use crate::members::{Founders, Member};
use crate::types::ServerId;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};

/// The bootstrap stage of one server. This is also the message that initial members exchange.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Stage {
    /// The log holds no list. The settings name these servers, in increasing order.
    Gathering(Vec<ServerId>),
    /// The log holds this list.
    Recorded(Founders),
    /// The log holds this list, and the server takes part in the protocol.
    Started(Founders),
    /// The server only asks another server for its identity. This is how a joining server gets the
    /// list.
    Asking,
}

/// The state machine with which one server takes part in bootstrapping a cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Founding {
    me: Member,
    /// The durable stage.
    stage: Stage,
    /// The initial members that have announced their logs.
    announced: BTreeMap<ServerId, Member>,
    /// The list that another initial member has recorded, if this one has none.
    proposed: Option<Founders>,
    /// The other initial members that have recorded the same list.
    agreed: BTreeSet<ServerId>,
    /// Whether another initial member has started with the same list.
    has_begun: bool,
}

/// The reason why two servers cannot belong to the same cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Conflict {
    /// The settings of the two servers name different servers.
    Settings {
        /// The servers in the settings of the other server.
        theirs: Vec<ServerId>,
        /// The servers in the settings of this server.
        ours: Vec<ServerId>,
    },
    /// The logs of the two servers begin with different backups.
    Backups {
        /// The other server.
        server: ServerId,
        /// The checksum of its backup, if it has restored one.
        theirs: Option<u32>,
        /// The checksum of the backup of this server, if it has restored one.
        ours: Option<u32>,
    },
    /// The other server belongs to a cluster without this one.
    NotAMember {
        /// The initial members of that cluster.
        founders: Founders,
    },
    /// The cluster has started with another log under the id of this server.
    Replaced {
        /// This server.
        server: ServerId,
    },
    /// The initial members have recorded an earlier log of this server. They may not have started.
    Outdated {
        /// This server.
        server: ServerId,
    },
    /// The other server has a new log, which the initial members have not recorded.
    Unknown {
        /// The other server.
        server: ServerId,
    },
    /// The two logs hold different lists.
    Records {
        /// The list of the other server.
        theirs: Founders,
        /// The list of this server.
        ours: Founders,
    },
}

impl Conflict {
    /// Returns whether the conflict is permanent, because the cluster was bootstrapped without this
    /// server or its log.
    pub const fn is_final(&self) -> bool {
        matches!(self, Conflict::Replaced { .. } | Conflict::NotAMember { .. })
    }
}

impl Founding {
    /// Resumes the bootstrap from the stage in the log of this server.
    pub fn new(me: Member, stage: Stage) -> Founding {
        let announced = BTreeMap::from([(me.id, me.clone())]);
        Founding { me, stage, announced, proposed: None, agreed: BTreeSet::new(), has_begun: false }
    }

    /// Returns this server.
    pub fn me(&self) -> &Member {
        &self.me
    }

    /// Returns the stage of this server, which it sends to the other initial members.
    pub fn stage(&self) -> &Stage {
        &self.stage
    }

    /// Returns the initial members for which this server waits, in increasing order.
    pub fn missing(&self) -> Vec<ServerId> {
        match &self.stage {
            Stage::Gathering(ids) => {
                ids.iter().filter(|id| !self.announced.contains_key(id)).copied().collect()
            }
            Stage::Recorded(founders) => {
                let others = founders.ids().filter(|id| *id != self.me.id);
                others.filter(|id| !self.agreed.contains(id)).collect()
            }
            Stage::Started(_) | Stage::Asking => Vec::new(),
        }
    }

    /// Handles the stage of another server. Stages may arrive late, repeatedly and in any order.
    ///
    /// # Errors
    /// If the two servers cannot belong to the same cluster. The bootstrap state is then unchanged.
    pub fn hear(&mut self, from: &Member, theirs: &Stage) -> Result<(), Conflict> {
        match theirs {
            Stage::Gathering(ids) => self.hear_announcement(from, ids),
            Stage::Recorded(founders) => self.hear_record(from, founders, false),
            Stage::Started(founders) => self.hear_record(from, founders, true),
            Stage::Asking => Ok(()),
        }
    }

    fn hear_announcement(&mut self, from: &Member, theirs: &[ServerId]) -> Result<(), Conflict> {
        match &self.stage {
            Stage::Gathering(ours) if ours != theirs => {
                Err(Conflict::Settings { theirs: theirs.into(), ours: ours.clone() })
            }
            Stage::Gathering(_) => {
                let (theirs, ours) = (from.log.backup(), self.me.log.backup());
                if theirs != ours {
                    return Err(Conflict::Backups { server: from.id, theirs, ours });
                }
                self.announced.insert(from.id, from.clone());
                Ok(())
            }
            Stage::Recorded(founders) | Stage::Started(founders) => {
                let is_known = founders.lists(from.id, from.log);
                if is_known { Ok(()) } else { Err(Conflict::Unknown { server: from.id }) }
            }
            Stage::Asking => Ok(()),
        }
    }

    fn hear_record(
        &mut self,
        from: &Member,
        theirs: &Founders,
        has_started: bool,
    ) -> Result<(), Conflict> {
        match &self.stage {
            Stage::Gathering(ids) => {
                let server = self.me.id;
                match theirs.member(server) {
                    None => return Err(Conflict::NotAMember { founders: theirs.clone() }),
                    Some(me) if me.log == self.me.log => {}
                    Some(_) if has_started => return Err(Conflict::Replaced { server }),
                    Some(_) => return Err(Conflict::Outdated { server }),
                }
                if !theirs.ids().eq(ids.iter().copied()) {
                    let theirs = theirs.ids().collect();
                    return Err(Conflict::Settings { theirs, ours: ids.clone() });
                }
                self.proposed = Some(theirs.clone());
            }
            Stage::Recorded(ours) | Stage::Started(ours) => {
                if ours != theirs {
                    return Err(Conflict::Records { theirs: theirs.clone(), ours: ours.clone() });
                }
                // A server that joined later is not an initial member.
                let has_joined = has_started && ours.member(from.id).is_none();
                if !has_joined && !ours.lists(from.id, from.log) {
                    return Err(Conflict::Unknown { server: from.id });
                }
                self.agreed.insert(from.id);
                self.has_begun |= has_started;
            }
            Stage::Asking => {}
        }
        Ok(())
    }

    /// Returns the next stage, if this server can enter it. The caller makes the stage durable and
    /// then calls [`Founding::enter`].
    pub fn next(&self) -> Option<Stage> {
        match &self.stage {
            Stage::Gathering(ids) => {
                self.proposed.clone().or_else(|| self.propose(ids)).map(Stage::Recorded)
            }
            Stage::Recorded(founders) => {
                let is_agreed = self.has_begun || self.missing().is_empty();
                is_agreed.then(|| Stage::Started(founders.clone()))
            }
            Stage::Started(_) | Stage::Asking => None,
        }
    }

    /// Returns the list of all initial members, if this server has the smallest id and knows them
    /// all.
    fn propose(&self, ids: &[ServerId]) -> Option<Founders> {
        let is_first = ids.first() == Some(&self.me.id);
        let members = ids.iter().filter(|_| is_first).map(|id| self.announced.get(id).cloned());
        Founders::new(members.collect::<Option<Vec<Member>>>()?).ok()
    }

    /// Enters a stage, which must be durable.
    pub fn enter(&mut self, stage: Stage) {
        self.stage = stage;
    }
}

/// A list of ids, shown as `n1, n2, n3`.
struct Ids<'a>(&'a [ServerId]);

impl fmt::Display for Ids<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, id) in self.0.iter().enumerate() {
            let comma = if place == 0 { "" } else { ", " };
            write!(f, "{comma}{id}")?;
        }
        Ok(())
    }
}

/// The beginning of a log: the checksum of its backup, if it has one.
struct Beginning(Option<u32>);

impl fmt::Display for Beginning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(checksum) => write!(f, "the backup {checksum:08x}"),
            None => f.write_str("an empty log"),
        }
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Conflict::Settings { theirs, ours } => write!(
                f,
                "the servers of the cluster are {} there, {} here; name the same servers in the settings \
                 of each",
                Ids(theirs),
                Ids(ours)
            ),
            Conflict::Backups { server, theirs, ours } => write!(
                f,
                "{server} begins with {}, this server with {}; restore the same file on all initial \
                 members: remove the directory of a wrong one, and run quorate restore there",
                Beginning(*theirs),
                Beginning(*ours)
            ),
            Conflict::NotAMember { founders } => write!(
                f,
                "the initial members are {founders}, and this server is none of them; to add it, start it \
                 with `Config::join`, or correct the address"
            ),
            Conflict::Replaced { server } => write!(
                f,
                "{server} has a new log and cannot take the place of the old one. Check the path \
                 and the mount of its directory. If the old log is lost and a majority runs, start this \
                 server with a new id, an empty directory and `Config::join`, and replace {server}: quorate \
                 member replace {} NEW=ADDRESS",
                server.get()
            ),
            Conflict::Outdated { server } => write!(
                f,
                "the initial members have recorded an earlier log of {server}. If no server of this cluster has \
                 started, remove the logs of all its servers and create them again"
            ),
            Conflict::Unknown { server } => {
                write!(
                    f,
                    "{server} has a new log, and this cluster was bootstrapped with another one"
                )
            }
            Conflict::Records { theirs, ours } => write!(
                f,
                "another cluster was bootstrapped there by {theirs}, this one by {ours}; give each cluster its \
                 own name and addresses. If neither has started, remove the logs of all servers and create them again"
            ),
        }
    }
}

impl core::error::Error for Conflict {}
