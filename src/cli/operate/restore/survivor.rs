//! Reads the directory of a stopped server in any format, and gives each error its exit code.

use crate::cli::operate::snapshot;
use crate::cli::shell::exit::{Exit, Failure};
use quorate_core::{Entry, Log, LogId, Payload};
use quorate_kv::Command;
use quorate_peers::forwarding::SessionCommand;
use quorate_replica::RescueError;
use quorate_replica::rescue::{Cluster, History, Survivor};
use quorate_server::LogCommand;
use quorate_wal::{Format1Log, RealFiles, WalError};
use std::path::Path;

/// Reads a directory, and changes nothing in it.
pub(super) fn read(directory: &Path) -> Result<(Survivor, History<LogCommand>), Failure> {
    match Survivor::read(directory) {
        Err(RescueError::Log(WalError::Format { found: 1, .. })) => read_format_1(directory),
        read => read.map_err(failure),
    }
}

/// Reads a directory of release 833d06f. Its commands have kept their encoding and their meaning.
fn read_format_1(directory: &Path) -> Result<(Survivor, History<LogCommand>), Failure> {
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
        snapshot_damage: None,
    };
    Ok((survivor, History { snapshot: None, log }))
}

/// The remedy for a directory without a usable log.
pub(super) const LEAVE_OUT: &str = "leave this directory out; if no other is left, restore a backup, or a \
    snapshot file that `quorate snapshot DIR` lists";

/// Gives an error of the library the remedy and the exit code of the command.
pub(super) fn failure(error: RescueError) -> Failure {
    let text = match &error {
        RescueError::Log(error) => return unusable(error),
        RescueError::NoCluster(directory) => {
            format!("{}: its server has never been in a cluster; {LEAVE_OUT}", directory.display())
        }
        // This tells damage from the intact file of another program.
        RescueError::Snapshot { path, .. } => {
            snapshot::read(path).err().unwrap_or(error.to_string())
        }
        _ => error.to_string(),
    };
    Failure::new(Exit::BadData, text)
}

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
