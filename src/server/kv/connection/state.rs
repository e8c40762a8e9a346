//! The state of one client connection.

use super::access::{Access, Right};
use super::host::Host;
use super::transaction::TransactionState;
use crate::resp::{Protocol, Value};
use crate::{Limits, Watched};
use std::mem;

/// The maximum number of keys for which WAITWATCH waits.
const MAX_AWAITED_KEYS: usize = 1000;

/// The state of one connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnectionState {
    pub(crate) id: u64,
    pub(crate) address: String,
    pub(crate) name: Vec<u8>,
    /// The name with which the client has logged in.
    pub(crate) user: Option<String>,
    pub(crate) library: Vec<u8>,
    pub(crate) library_version: Vec<u8>,
    pub(crate) protocol: Protocol,
    pub(crate) is_readonly: bool,
    /// Whether the last SELECT was refused. The client may then believe in another database.
    pub(crate) is_select_refused: bool,
    /// Whether the last command may write.
    pub(crate) may_have_written: bool,
    pub(crate) transaction: TransactionState,
    pub(crate) access: Access,
    pub(crate) limits: Limits,
}

impl ConnectionState {
    /// Creates the state of a new connection. The id is unique since the start of the server.
    pub fn new(id: u64, address: String, limits: Limits) -> ConnectionState {
        ConnectionState {
            id,
            address,
            name: Vec::new(),
            user: None,
            library: Vec::new(),
            library_version: Vec::new(),
            protocol: Protocol::Resp2,
            is_readonly: false,
            is_select_refused: false,
            may_have_written: false,
            transaction: TransactionState::default(),
            access: Access::default(),
            limits,
        }
    }

    /// Returns the address of the client.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns the protocol version for the reply to the last parsed request.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Returns whether the last command may write. Each script counts, and each command of a
    /// transaction from its first write on. One that only reads does not, even if it enters the log.
    pub const fn may_have_written(&self) -> bool {
        self.may_have_written
    }

    /// Returns whether reads may be answered from the state of this server, after READONLY. That
    /// excludes transactions, and reads while keys are watched.
    pub fn is_readonly(&self) -> bool {
        self.is_readonly && !self.transaction.needs_leader()
    }

    /// Updates the client's right after the users have changed.
    pub fn update_access(&mut self, host: &dyn Host) {
        host.update_access(&mut self.access);
    }

    /// Returns whether the client must log in before it can send other commands.
    pub fn needs_login(&self) -> bool {
        self.access.right == Right::Login
    }

    /// Records that the server has refused a command without parsing it. A transaction then fails.
    /// If the name is WATCH or unknown, so does one that has not begun yet.
    pub fn on_refused_command(&mut self, name: Option<&[u8]>) {
        if name.is_none_or(|name| name.eq_ignore_ascii_case(b"WATCH")) {
            self.transaction.watches.refuse();
        }
        self.transaction.fail();
    }

    /// Returns the estimated memory of the queued commands and the watched keys, in bytes.
    pub fn transaction_bytes(&self) -> usize {
        self.transaction.memory()
    }

    /// Frees the queued commands and the watched keys. The next EXEC gets an error.
    pub fn drop_transaction(&mut self) {
        self.on_refused_command(None);
    }

    /// Ends the transaction without an effect, in place of its EXEC.
    pub fn discard_transaction(&mut self) {
        self.transaction = TransactionState::default();
    }

    /// Ends the watch for a WAITWATCH, after all earlier commands have their replies.
    ///
    /// # Errors
    /// The reply, if there is nothing to wait for. As with EXEC, the watch has ended too.
    pub fn end_watch(&mut self) -> Result<Watched, Value> {
        let watches = mem::take(&mut self.transaction.watches);
        let why = match watches.len() {
            _ if !watches.is_complete() => "a WATCH on this connection has failed".into(),
            0 => "this connection watches no key, for example because it was opened again".into(),
            1..=MAX_AWAITED_KEYS => return Ok(watches.into_watched(usize::MAX)),
            _ => format!("it can wait for at most {MAX_AWAITED_KEYS} keys"),
        };
        Err(Value::Error(format!("ERR WAITWATCH: {why}; send WATCH, and read the keys").into()))
    }

    /// Returns the line of CLIENT LIST for this connection.
    pub fn describe(&self) -> String {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let protocol = match self.protocol {
            Protocol::Resp2 => 2,
            Protocol::Resp3 => 3,
        };
        format!(
            "id={} addr={} name={} flags={} db=0 resp={protocol} lib-name={} lib-ver={} user={}",
            self.id,
            self.address,
            text(&self.name),
            if self.is_readonly { "r" } else { "N" },
            text(&self.library),
            text(&self.library_version),
            self.user.as_deref().unwrap_or("default"),
        )
    }
}
