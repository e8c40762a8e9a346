//! Chooses the exit code of a server that fails.
//!
//! A service manager reads the code to decide on a restart. Data that is damaged, too new or refused
//! by the cluster ends with [`Exit::BadData`], because each restart would fail in the same way. An
//! error of the operating system may pass, so it never has that code.

use crate::cli::shell::exit::{Exit, Failure};
use quorate_core::ServerId;
use quorate_peers::mesh;
use quorate_peers::mesh::event_loop::FoundingError;
use quorate_replica::OpenError;
use quorate_replica::membership::MembershipError;
use quorate_runtime::{Cause, StartFailure};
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
pub(super) fn not_started(failure: StartFailure<StartError>) -> Failure {
    Failure::new(exit_of(failure.cause), failure.error)
}

/// Returns the failure of a server that has stopped by itself.
pub(super) fn stopped(
    id: ServerId,
    cause: Option<Cause>,
    error: &quorate_runtime::Error,
) -> Failure {
    Failure::new(cause.map_or(Exit::Failed, exit_of), format_args!("{id}: {error}"))
}

fn exit_of(cause: Cause) -> Exit {
    if cause.needs_repair() { Exit::BadData } else { Exit::Failed }
}

#[test]
fn a_restart_may_cure_a_failed_disk_but_not_an_old_release_whatever_the_text_is() {
    let id = ServerId::new(1).expect("not zero");
    let error = quorate_runtime::Error::Stopped { reason: "start a newer release".into() };
    let exits = [Cause::System, Cause::Panic, Cause::UnknownVersion]
        .map(|cause| stopped(id, Some(cause), &error).exit);
    assert_eq!(exits, [Exit::Failed, Exit::Failed, Exit::BadData]);
}
