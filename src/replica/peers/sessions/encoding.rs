//! Encodes the secret and the limit of replies in a [`SessionCommand`], as a command with the number
//! 0, which no client can use. Stored logs have them in this form.

use super::{RequestId, SessionCommand, SessionOperation};

/// The bit of [`RequestId::received`] that marks a secret, together with the number 0.
const SECRET: u64 = 1 << 63;
/// The value of [`RequestId::received`] that marks a limit of replies, together with the number 0.
const LIMIT: u64 = 1 << 62;

impl<C> SessionCommand<C> {
    /// Returns the command that sets the secret from which the ids of clients' sessions derive,
    /// unless there is one. `random` must be unpredictable, and `unused` is never executed.
    #[doc(hidden)]
    pub fn with_secret(random: [u64; 2], unused: C) -> SessionCommand<C> {
        let id = RequestId { session: random[0], number: 0, received: random[1] | SECRET };
        SessionCommand::Once(id, unused)
    }

    /// Returns the command that limits the memory of all kept replies, in bytes, or removes that
    /// limit. `unused` is never executed.
    #[doc(hidden)]
    pub fn with_reply_limit(bytes: Option<u64>, unused: C) -> SessionCommand<C> {
        let id = RequestId { session: bytes.unwrap_or(0), number: 0, received: LIMIT };
        SessionCommand::Once(id, unused)
    }

    /// Returns what the command means.
    #[doc(hidden)]
    pub fn operation(&self) -> SessionOperation<'_, C> {
        match self {
            SessionCommand::Register => SessionOperation::Register { is_client: false },
            SessionCommand::RegisterClient => SessionOperation::Register { is_client: true },
            SessionCommand::Always(command) => SessionOperation::Execute(None, command),
            SessionCommand::Once(id, command) => match *id {
                RequestId { session: bytes, number: 0, received: LIMIT } => {
                    SessionOperation::LimitReplies((bytes > 0).then_some(bytes))
                }
                RequestId { session, number: 0, received: received @ SECRET.. } => {
                    SessionOperation::SetSecret([session, received])
                }
                _ => SessionOperation::Execute(Some(id), command),
            },
        }
    }

    /// Returns the limit of a command that comes from [`SessionCommand::with_reply_limit`].
    #[doc(hidden)]
    pub fn reply_limit(&self) -> Option<Option<u64>> {
        let SessionOperation::LimitReplies(limit) = self.operation() else { return None };
        Some(limit)
    }
}
