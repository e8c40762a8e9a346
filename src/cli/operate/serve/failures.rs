//! Chooses the exit code of a server that fails.
//!
//! A service manager reads the code to decide on a restart. Data that is damaged, too new or refused
//! by the cluster ends with [`Exit::BadData`], because each restart would fail in the same way. An
//! error of the operating system may pass, so it never has that code.

use crate::cli::shell::exit::{Exit, Failure};
use quorate_core::ServerId;
use quorate_peers::event_loop::FoundingError;
use quorate_peers::mesh;
use quorate_replica::OpenError;
use quorate_replica::membership::MembershipError;
use quorate_server::{StartError, with_options};
use quorate_wal::WalError;
use std::io::ErrorKind;

/// Returns the failure for a log that does not open.
pub(crate) fn refused(error: WalError) -> Failure {
    let exit = match &error {
        WalError::NotInitialised { .. } => Exit::NoInput,
        WalError::Locked { .. } => Exit::Unavailable,
        WalError::Io { source, .. } if source.kind() == ErrorKind::InvalidData => Exit::BadData,
        WalError::Io { .. } | WalError::AlreadyInitialised { .. } => Exit::CannotWrite,
        _ => Exit::BadData,
    };
    Failure::new(exit, with_options(error))
}

/// Returns the exit of a server that has not reached its cluster. A signal is no failure.
pub(super) fn not_connected(error: OpenError) -> Result<Exit, Failure> {
    match error {
        OpenError::Membership(MembershipError::Founding(FoundingError::Stopped)) => {
            tracing::info!("stops before the cluster has started");
            Ok(Exit::Holds)
        }
        OpenError::Log(error)
        | OpenError::Membership(MembershipError::Founding(FoundingError::Log(error))) => {
            Err(refused(error))
        }
        OpenError::Membership(MembershipError::OtherServers { .. }) => Err(Failure::usage(error)),
        OpenError::Mesh(mesh::StartError::System(_)) => Err(Failure::new(Exit::Failed, error)),
        _ => Err(Failure::new(Exit::BadData, with_options(error))),
    }
}

/// Returns the failure of a server whose runtime does not start.
pub(super) fn not_started(error: StartError) -> Failure {
    let needs_repair = matches!(&error, StartError::Replica(error) if error.needs_repair());
    Failure::new(if needs_repair { Exit::BadData } else { Exit::Failed }, error)
}

/// Returns the failure of a server that has stopped by itself.
pub(super) fn stopped(id: ServerId, error: &quorate_runtime::Error) -> Failure {
    let exit = if error.needs_repair() { Exit::BadData } else { Exit::Failed };
    Failure::new(exit, format_args!("{id}: {error}"))
}

#[test]
fn a_restart_may_cure_a_failed_disk_but_not_an_old_release() {
    let id = ServerId::new(1).expect("not zero");
    let exit =
        |reason: &str| stopped(id, &quorate_runtime::Error::Stopped { reason: reason.into() }).exit;
    assert_eq!(exit("the storage failed: no space left on device"), Exit::Failed);
    assert_eq!(exit("the cluster has version 3; start a newer release"), Exit::BadData);
}
