//! The figures that a server reports about its resources and its clients.

/// The resources that a server uses, for INFO.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Usage {
    /// The resident memory of the process in bytes, or 0 if it is unknown.
    pub memory: u64,
    /// The bytes of the commands that wait until their clients read, and of open transactions.
    pub buffered_input: u64,
    /// The bytes of the buffered input and of the unread replies.
    pub clients: u64,
    /// The estimated memory of the store in bytes.
    pub store: u64,
    /// The limit of that memory, or 0 if there is none.
    pub quota: u64,
    /// The number of commands that clients have sent since the start.
    pub commands: u64,
    /// The number of clients in WAITWATCH.
    pub waiting: u64,
}

/// The times of a connection in seconds, for CLIENT LIST.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct ClientTimes {
    /// The time since the client connected.
    pub age: u64,
    /// The time since its last command ended.
    pub idle: u64,
}
