//! Access control for clients.
//!
//! On a server without users, any client may send any command. Otherwise, a client must first
//! authenticate with AUTH or HELLO, and then has the right that its user was granted.

/// The commands that a client may send.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Right {
    /// Only the commands that authenticate or end a connection: AUTH, HELLO, RESET and QUIT.
    Login,
    /// Commands that change neither the store nor the cluster.
    Read,
    /// All commands.
    Write,
}

/// A client's right, and the login from which it derives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Access {
    /// The version of the user list that grants the right. 0 means that there are no users.
    pub version: u64,
    /// The token by which the host finds the user again after the user list changes.
    pub login: [u8; 32],
    /// The right.
    pub right: Right,
}

impl Default for Access {
    /// The access of all clients to a server without users.
    fn default() -> Access {
        Access { version: 0, login: [0; 32], right: Right::Write }
    }
}
