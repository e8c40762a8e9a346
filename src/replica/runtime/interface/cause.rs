//! Why a server stops or does not start, as a type. The public errors carry only its text.

use std::sync::Arc;

/// The kind of event that has stopped a server, or keeps it from starting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// It was asked to stop.
    ShutDown,
    /// A setting is invalid.
    Settings,
    /// Its log or its snapshot is damaged, missing, or that of another program.
    BadData,
    /// The cluster has a version that this release does not know.
    UnknownVersion,
    /// The disk or the operating system has failed.
    System,
    /// The state machine, the storage or the server itself has panicked.
    Panic,
}

impl Cause {
    /// Returns whether every start with the same release, settings and data fails in this way.
    pub fn needs_repair(self) -> bool {
        match self {
            Cause::Settings | Cause::BadData | Cause::UnknownVersion => true,
            Cause::ShutDown | Cause::System | Cause::Panic => false,
        }
    }
}

/// The reason why a server stops.
#[derive(Clone)]
pub(crate) struct Stop {
    pub(crate) cause: Cause,
    pub(crate) text: Arc<str>,
}

/// The text of [`Cause::ShutDown`].
pub const SHUT_DOWN: &str = "it was shut down";

impl Stop {
    pub(crate) fn new(cause: Cause, text: impl Into<Arc<str>>) -> Stop {
        Stop { cause, text: text.into() }
    }

    pub(crate) fn shut_down() -> Stop {
        Stop::new(Cause::ShutDown, SHUT_DOWN)
    }
}
