//! The terms on which a connection may stay: its login, and its place among the clients.

use super::LoopContext;
use crate::clients::admission::{Activity, Admitted, RESERVE_TIMEOUT};
use quorate_kv::resp;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The size limit for an unauthenticated client, in bytes. It applies to a command, to a read and
/// to unread replies.
pub(super) const BEFORE_LOGIN: usize = 2048;
/// The time that a new connection has to log in.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// The command limits for an unauthenticated client. The longest command it needs is
/// `HELLO 3 AUTH user password SETNAME name`.
const LIMITS_BEFORE_LOGIN: resp::Limits =
    resp::Limits { bulk: 1024, arguments: 8, inline: BEFORE_LOGIN, request: BEFORE_LOGIN };

/// What the server has granted to a connection so far.
pub(super) struct Permit {
    /// Whether the client must log in. Until then, its limits are small.
    pub(super) needs_login: bool,
    /// The time at which the client is disconnected if it has not logged in.
    login_until: Instant,
    /// The time at which the connection must leave the reserve, while it is there.
    pub(super) reserve_until: Option<Instant>,
    pub(super) activity: Arc<Activity>,
}

impl Permit {
    pub(super) fn new(admitted: Admitted, needs_login: bool, now: Instant) -> Permit {
        Permit {
            needs_login,
            login_until: now + LOGIN_TIMEOUT,
            reserve_until: admitted.is_in_reserve.then(|| now + RESERVE_TIMEOUT),
            activity: admitted.activity,
        }
    }

    /// Notes that the client has logged in or out.
    pub(super) fn set_needs_login(&mut self, needs_login: bool, now: Instant) {
        self.needs_login = needs_login;
        self.login_until = now + LOGIN_TIMEOUT;
    }

    pub(super) fn login_deadline(&self) -> Option<Instant> {
        self.needs_login.then_some(self.login_until)
    }

    /// Returns the limits of a command.
    pub(super) fn request_limits(&self, context: &LoopContext) -> resp::Limits {
        if self.needs_login { LIMITS_BEFORE_LOGIN } else { context.registry.settings().requests }
    }

    /// Marks the connection as busy.
    ///
    /// # Errors
    /// The client was evicted, or has not logged in.
    pub(super) fn begin_turn(&self, context: &LoopContext) -> io::Result<()> {
        if !self.activity.set_busy() {
            context.registry.on_evicted(context.now);
            return Err(ErrorKind::TimedOut.into());
        }
        if self.needs_login && self.login_until <= context.now {
            context.registry.on_late_login(context.now);
            return Err(ErrorKind::TimedOut.into());
        }
        Ok(())
    }
}
