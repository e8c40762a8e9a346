//! The state of one client connection, and its view of the server.

use crate::Limits;
use crate::connection::access::{Access, Right};
use crate::connection::transaction::TransactionState;
use crate::connection::usage::{ClientTimes, Usage};
use crate::resp::Protocol;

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

/// The interface through which commands access the server.
pub trait Host {
    /// Returns the state of the server, for INFO, ROLE and HELLO.
    fn info(&self) -> Info;

    /// Returns a line of CLIENT LIST for each connection except this one.
    fn other_clients(&self, id: u64) -> Vec<String>;

    /// Returns the lines of MEMBER LIST.
    fn members(&self) -> Vec<String>;

    /// Returns the settings for CONFIG GET.
    fn settings(&self) -> Vec<(&'static str, String)>;

    /// Returns the resources that the server uses. By default, all are 0.
    fn usage(&self) -> Usage {
        Usage::default()
    }

    /// Returns the names and values for `INFO health`. By default, there are none.
    fn health_fields(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Asks for a rehearsal of a restart, and returns the names and values for `INFO restart`. By
    /// default, there are none.
    fn restart_fields(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Returns the times of the connection with this id, if they are known.
    fn client_times(&self, _id: u64) -> Option<ClientTimes> {
        None
    }

    /// Updates a client's access after the users have changed. By default, a host has no users.
    fn update_access(&self, _access: &mut Access) {}

    /// Checks the name and the password of a user. Returns `None` if one of them is wrong.
    /// `client` is the address of the client.
    fn log_in(&self, _client: &str, _name: &[u8], _password: &[u8]) -> Option<Access> {
        None
    }
}

/// The state of a server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Info {
    /// The id of the server.
    pub server: u32,
    /// Its role in the current term.
    pub role: String,
    /// Whether it leads.
    pub is_leader: bool,
    /// The current term.
    pub term: u64,
    /// The leader's id, with its client host and port.
    pub leader: Option<(u32, String, u16)>,
    /// The connected followers, if the server leads.
    pub followers: Vec<Follower>,
    /// The last index of the log.
    pub last_index: u64,
    /// The last durable index.
    pub durable_index: u64,
    /// The last committed index.
    pub commit_index: u64,
    /// The last applied index.
    pub last_applied: u64,
    /// The size of the log in bytes.
    pub log_bytes: u64,
    /// The state of the log relative to its size limit.
    pub log_state: String,
    /// The client port.
    pub port: u16,
    /// The uptime in seconds.
    pub uptime: u64,
    /// The clients.
    pub clients: Connections,
    /// The number of keys.
    pub keys: u64,
    /// The number of keys with a deadline.
    pub expiring: u64,
}

/// A follower, as its leader knows it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Follower {
    /// The client host, or an empty string if it is unknown.
    pub host: String,
    /// The client port, or 0 if it is unknown.
    pub port: u16,
    /// The last index that is durable on the follower.
    pub acknowledged: u64,
}

/// Client connection counters.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Connections {
    /// Open connections.
    pub now: usize,
    /// The maximum number of open connections.
    pub limit: usize,
    /// Connections accepted since the start.
    pub accepted: u64,
    /// Connections refused since the start, because the limit was reached.
    pub refused: u64,
    /// Logins refused since the start, because the name or the password was wrong.
    pub refused_logins: u64,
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
