//! The reasons why a server cannot start.

use crate::interface::cause::Cause;
use crate::interface::config::InvalidConfig;
use std::fmt;
use std::io;

/// The reason why a server cannot start.
#[derive(Debug)]
pub enum StartError {
    /// A setting is invalid.
    Config(InvalidConfig),
    /// The recovered state contradicts itself, or needs a newer release.
    Recovered(String),
    /// The system cannot start a thread of the server, the transport or the clock.
    Thread(io::Error),
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartError::Config(invalid) => invalid.fmt(f),
            StartError::Recovered(reason) => write!(f, "recovered state: {reason}"),
            StartError::Thread(error) => write!(
                f,
                "the threads of the server cannot be started: {error}; check the limit on threads"
            ),
        }
    }
}

impl std::error::Error for StartError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            StartError::Config(error) => Some(error),
            StartError::Recovered(_) => None,
            StartError::Thread(error) => Some(error),
        }
    }
}

impl From<InvalidConfig> for StartError {
    fn from(invalid: InvalidConfig) -> StartError {
        StartError::Config(invalid)
    }
}

impl From<io::Error> for StartError {
    fn from(error: io::Error) -> StartError {
        StartError::Thread(error)
    }
}

/// The error of a start, with its kind.
#[derive(Debug)]
#[non_exhaustive]
pub struct StartFailure<E = StartError> {
    /// Its kind.
    pub cause: Cause,
    /// The error itself.
    pub error: E,
}

impl<E> StartFailure<E> {
    /// Creates a failure.
    pub fn new(cause: Cause, error: E) -> StartFailure<E> {
        StartFailure { cause, error }
    }
}

impl From<InvalidConfig> for StartFailure {
    fn from(invalid: InvalidConfig) -> StartFailure {
        StartFailure::new(Cause::Settings, invalid.into())
    }
}

impl From<io::Error> for StartFailure {
    fn from(error: io::Error) -> StartFailure {
        StartFailure::new(Cause::System, error.into())
    }
}

impl From<StartFailure> for StartError {
    fn from(failure: StartFailure) -> StartError {
        failure.error
    }
}
