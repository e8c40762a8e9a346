//! The errors of [`Replica::open`](crate::Replica::open).

use crate::membership::MembershipError;
use quorate_core::InvalidConfiguration;
use quorate_peers::mesh;
use quorate_runtime::StartError;
use quorate_wal::WalError;
use std::fmt;
use std::io;

/// The reason why a replica does not open.
#[derive(Debug)]
pub enum OpenError {
    /// The configuration names too many servers.
    Configuration(InvalidConfiguration),
    /// The address cannot be used.
    Listen {
        /// The address.
        address: String,
        /// The error of the system.
        error: io::Error,
    },
    /// The log cannot be used.
    Log(WalError),
    /// The log does not belong to this cluster, or the bootstrap has failed.
    Membership(MembershipError),
    /// The connections to the other servers cannot start.
    Mesh(mesh::StartError),
    /// The server does not start.
    Start(StartError),
}

impl fmt::Display for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OpenError::Configuration(error) => write!(f, "{error}"),
            OpenError::Listen { address, error } => {
                write!(f, "cannot listen on {address}: {error}")
            }
            OpenError::Log(error) => write!(f, "{error}"),
            OpenError::Membership(error) => write!(f, "{error}"),
            OpenError::Mesh(error) => write!(f, "{error}"),
            OpenError::Start(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for OpenError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            OpenError::Configuration(error) => Some(error),
            OpenError::Listen { error, .. } => Some(error),
            OpenError::Log(error) => Some(error),
            OpenError::Membership(error) => Some(error),
            OpenError::Mesh(error) => Some(error),
            OpenError::Start(error) => Some(error),
        }
    }
}
