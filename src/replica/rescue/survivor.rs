//! Reads the directory of a stopped server. The result says what any format of logs can say.

use super::RescueError;
use quorate_core::{Index, Log, LogId, LogPosition, Membership, ServerId};
use quorate_runtime::NEWEST_VERSION;
use quorate_wal::{RealFiles, StoppedLog};
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The description of a stopped server.
pub struct Survivor {
    /// Its directory.
    pub directory: PathBuf,
    /// Its id.
    pub id: ServerId,
    /// The identity of its log.
    pub log_id: LogId,
    /// Its cluster.
    pub cluster: Cluster,
    /// The last entry of its log.
    pub last: LogPosition,
    /// The last membership in its log, committed or not, if it is known.
    pub membership: Option<Membership>,
    /// For a format without memberships: the servers for which it has voted.
    pub candidates: Option<BTreeSet<ServerId>>,
    /// The fault at which the readable part of the log ends.
    pub damage: Option<String>,
    /// The fault of the snapshot with which the log begins. Such a log yields no state.
    pub snapshot_damage: Option<String>,
}

/// The identity of a cluster.
#[derive(PartialEq, Eq)]
pub struct Cluster {
    /// Its name.
    pub name: String,
    /// A random number that all of its servers know. It tells clusters with the same name apart.
    pub origin: LogId,
}

/// The data of a stopped server.
pub struct History<C> {
    /// The file with the state before the first entry, if there is one.
    pub snapshot: Option<PathBuf>,
    /// The entries, committed or not.
    pub log: Log<C>,
}

impl Survivor {
    /// Reads a directory, and changes nothing in it.
    ///
    /// # Errors
    /// Its server runs, or it has no log of a cluster with commands of this type and a known
    /// cluster version.
    pub fn read<C: DeserializeOwned>(
        directory: &Path,
    ) -> Result<(Survivor, History<C>), RescueError> {
        let stopped = StoppedLog::<C>::read(RealFiles, directory).map_err(RescueError::Log)?;
        if let Some(version) = stopped.cluster_version.filter(|version| *version > NEWEST_VERSION) {
            return Err(RescueError::UnknownVersion { directory: directory.into(), version });
        }

        let StoppedLog { owner, log_id, founders, log, snapshot, damage, snapshot_damage, .. } =
            stopped;
        let first = founders.as_ref().and_then(|founders| founders.members().first());
        let Some(origin) = first.map(|member| member.log) else {
            return Err(damage.map_or(RescueError::NoCluster(directory.into()), RescueError::Log));
        };

        let initial = founders.and_then(|founders| founders.membership().ok());
        // The record that names the membership at a snapshot may lie behind the damage.
        let is_known = damage.is_none() || log.snapshot().last.index == Index::ZERO;
        let membership = if is_known { log.last_membership().cloned().or(initial) } else { None };
        let survivor = Survivor {
            directory: directory.into(),
            id: owner.server,
            log_id,
            cluster: Cluster { name: owner.cluster, origin },
            last: log.last_position(),
            membership,
            candidates: None,
            damage: damage.map(|damage| damage.fault()),
            snapshot_damage: snapshot_damage.map(|damage| damage.fault()),
        };
        Ok((survivor, History { snapshot, log }))
    }
}
