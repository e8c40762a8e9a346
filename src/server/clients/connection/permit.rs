//! The terms on which a connection may stay: its login, and its place among the clients.
//!
//! **The promise: a client gets little memory and little time until it has logged in. In the
//! reserve of a full server, it can only log in and send the commands of operators.**

use crate::clients::admission::{Activity, Admitted, RESERVE_TIMEOUT, is_operator_command};
use crate::clients::context::LoopContext;
use quorate_kv::resp;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The size limit for an unauthenticated client, in bytes. It applies to a command, to a read and
/// to unread replies.
const BEFORE_LOGIN: usize = 2048;
/// The time that a new connection has to log in.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// The command limits for an unauthenticated client. The longest command it needs is
/// `HELLO 3 AUTH user password SETNAME name`.
const LIMITS_BEFORE_LOGIN: resp::Limits =
    resp::Limits { bulk: 1024, arguments: 8, inline: BEFORE_LOGIN, request: BEFORE_LOGIN };

/// What the server has granted to a connection so far.
pub(super) struct Permit {
    id: u64,
    /// Whether the client must log in. Until then, its limits are small.
    needs_login: bool,
    /// The time at which the client is disconnected if it has not logged in.
    login_until: Instant,
    /// The time at which the connection must leave the reserve, while it is there.
    reserve_until: Option<Instant>,
    activity: Arc<Activity>,
}

impl Permit {
    pub(super) fn new(id: u64, admitted: Admitted, needs_login: bool, now: Instant) -> Permit {
        Permit {
            id,
            needs_login,
            login_until: now + LOGIN_TIMEOUT,
            reserve_until: admitted.is_in_reserve.then(|| now + RESERVE_TIMEOUT),
            activity: admitted.activity,
        }
    }

    pub(super) fn needs_login(&self) -> bool {
        self.needs_login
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

    /// Returns the limit of a read or of the unread replies, given the one after the login.
    pub(super) fn limit(&self, after_login: usize) -> usize {
        if self.needs_login { BEFORE_LOGIN } else { after_login }
    }

    /// Leaves the reserve if this command requires it. Returns `false` if the server is full.
    pub(super) fn admit(&mut self, request: &resp::Request<'_>, context: &LoopContext) -> bool {
        if self.reserve_until.is_none()
            || self.needs_login
            || request.get(0).is_some_and(is_operator_command)
        {
            return true;
        }
        let is_client = context.registry.promote(self.id, true, context.now);
        if is_client {
            self.reserve_until = None;
        }
        is_client
    }

    pub(super) fn reserve_deadline(&self) -> Option<Instant> {
        self.reserve_until
    }

    /// Ends the time in the reserve. Returns whether the connection stays as a regular client, for
    /// which it evicts nobody.
    pub(super) fn leave_reserve(&mut self, wants_to_stay: bool, context: &LoopContext) -> bool {
        self.reserve_until = None;
        wants_to_stay && context.registry.promote(self.id, false, context.now)
    }

    /// Marks the connection as idle, so that a new client of a full server can replace it.
    pub(super) fn set_idle(&self, since: Instant) {
        self.activity.set_idle(since);
    }

    /// Marks the connection as busy.
    ///
    /// # Errors
    /// The client was evicted, or has not logged in.
    pub(super) fn begin_visit(&self, context: &LoopContext) -> io::Result<()> {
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
