//! Reads the directory of a stopped server.
//!
//! Only this file knows the formats of logs. A [`Survivor`] and its [`History`] say what any format
//! can say.

use crate::cli::shell::exit::{Exit, Failure};
use quorate_core::{Entry, Index, Log, LogId, LogPosition, Membership, Payload, ServerId};
use quorate_kv::Command;
use quorate_peers::forwarding::SessionCommand;
use quorate_server::LogCommand;
use quorate_wal::{Format1Log, RealFiles, StoppedLog, WalError};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The description of a stopped server.
pub(super) struct Survivor {
    pub(super) directory: PathBuf,
    pub(super) id: ServerId,
    pub(super) log_id: LogId,
    pub(super) cluster: Cluster,
    /// The last entry of its log.
    pub(super) last: LogPosition,
    /// The last membership in its log, committed or not, if it is known.
    pub(super) membership: Option<Membership>,
    /// For a format without memberships: the servers for which it has voted.
    pub(super) candidates: Option<BTreeSet<ServerId>>,
    /// The fault at which the readable part of the log ends.
    pub(super) damage: Option<String>,
}

/// The identity of a cluster.
#[derive(PartialEq, Eq)]
pub(super) struct Cluster {
    pub(super) name: String,
    /// A random number that all of its servers know. It tells clusters with the same name apart.
    pub(super) origin: LogId,
}

/// The data of a stopped server.
pub(super) struct History {
    /// The file with the state before the first entry, if there is one.
    pub(super) snapshot: Option<PathBuf>,
    pub(super) log: Log<LogCommand>,
}

/// Reads a directory, and changes nothing in it.
pub(super) fn read(directory: &Path) -> Result<(Survivor, History), Failure> {
    let StoppedLog { owner, log_id, founders, log, snapshot, damage, .. } =
        match StoppedLog::<LogCommand>::read(RealFiles, directory) {
            Err(WalError::Format { found: 1, .. }) => return read_format_1(directory),
            read => read.map_err(|error| unusable(&error))?,
        };
    let first = founders.as_ref().and_then(|founders| founders.members().first());
    let Some(origin) = first.map(|member| member.log) else {
        let unused = || format!("{}: its server has never been in a cluster", directory.display());
        let fault = damage.map_or_else(unused, |damage| damage.fault());
        return Err(Failure::new(Exit::BadData, format_args!("{fault}; {LEAVE_OUT}")));
    };
    let initial = founders.and_then(|founders| founders.membership().ok());
    let membership = log.last_membership().cloned().or(initial);
    // The record that names the membership at a snapshot may lie behind the damage.
    let is_known = damage.is_none() || log.snapshot().last.index == Index::ZERO;
    let survivor = Survivor {
        directory: directory.into(),
        id: owner.server,
        log_id,
        cluster: Cluster { name: owner.cluster, origin },
        last: log.last_position(),
        membership: membership.filter(|_| is_known),
        candidates: None,
        damage: damage.map(|damage| damage.fault()),
    };
    Ok((survivor, History { snapshot, log }))
}

/// Reads a directory of release 833d06f. Its commands have kept their encoding and their meaning.
fn read_format_1(directory: &Path) -> Result<(Survivor, History), Failure> {
    let Format1Log { server, cluster, log: old, candidates, damage, .. } =
        Format1Log::<Command>::read(RealFiles, directory).map_err(|error| unusable(&error))?;
    let mut log = Log::default();
    for Entry { term, payload } in old.into_parts().into_iter().flatten() {
        let payload = match payload {
            Payload::Command(command) => Payload::Command(SessionCommand::Always(command).into()),
            Payload::NoOp | Payload::Membership(_) => Payload::NoOp,
        };
        log.push(Entry { term, payload });
    }
    let survivor = Survivor {
        directory: directory.into(),
        id: server,
        log_id: LogId(cluster),
        cluster: Cluster { name: format!("{cluster:032x}"), origin: LogId(cluster) },
        last: log.last_position(),
        membership: None,
        candidates: Some(candidates),
        damage: damage.map(|damage| damage.fault()),
    };
    Ok((survivor, History { snapshot: None, log }))
}

/// The remedy for a directory without a usable log.
const LEAVE_OUT: &str = "leave this directory out; if no other is left, restore a backup, or a \
    snapshot file that `quorate snapshot DIR` lists";

fn unusable(error: &WalError) -> Failure {
    let (exit, remedy) = match error {
        WalError::Locked { .. } => (Exit::Unavailable, "stop its server first"),
        WalError::NotInitialised { .. } => {
            (Exit::NoInput, "expected the --data of a server; check the path, or leave it out")
        }
        WalError::Io { .. } => (
            Exit::NoInput,
            "run the command as a user who may read it, or leave this directory out",
        ),
        WalError::Format { .. } | WalError::UnknownRecord { .. } => {
            return Failure::new(Exit::BadData, error);
        }
        _ if error.is_of_another_program() => {
            (Exit::BadData, "another program wrote this intact log; restore a backup with that one")
        }
        _ => (Exit::BadData, LEAVE_OUT),
    };
    Failure::new(exit, format_args!("{}; {remedy}", error.fault()))
}
