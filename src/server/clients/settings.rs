//! The settings for serving clients.

use crate::strangers::Strangers;
use crate::users::Users;
use quorate_core::ServerId;
use quorate_kv::resp;
use quorate_peers::certificates::Certificates;
use std::time::Duration;

/// Limits and users for clients, and the addresses to which clients can be redirected.
#[derive(Clone, Debug)]
pub struct ClientSettings {
    /// The maximum number of clients. Default 10,000. At the limit, a new client replaces one that
    /// has been idle for 10 s, and 32 further connections can send the commands of operators.
    pub max_clients: usize,
    /// The limits of a command as it arrives.
    pub requests: resp::Limits,
    /// The limits of keys and values.
    pub sizes: quorate_kv::Limits,
    /// The maximum number of commands of one client that are executed together, at most 4,096.
    /// Default 1,024.
    pub pipeline: usize,
    /// The number of unread bytes at which a client gets no more replies. Default 1 MiB.
    pub max_output: usize,
    /// The time after which a client with unread replies is disconnected, if it reads nothing and
    /// the server accepts no input from it. Default 10 s.
    pub output_timeout: Duration,
    /// The users. Default: none, so clients need no login.
    pub users: Users,
    /// The client address of each other server: host and port.
    pub servers: Vec<(ServerId, String, u16)>,
    /// The certificates of the server. With them, clients can use TLS.
    pub certificates: Certificates,
    /// The counters of refused connections, shared by all of the server's ports.
    pub strangers: Strangers,
    /// Whether clients may run scripts. Default: true.
    pub allows_scripts: bool,
    /// The number of client threads. By default, it follows from the number of CPUs. Tests set it,
    /// so that they do not depend on the machine.
    pub threads: Option<usize>,
}

impl Default for ClientSettings {
    fn default() -> ClientSettings {
        ClientSettings {
            max_clients: 10_000,
            requests: resp::Limits::default(),
            sizes: quorate_kv::Limits::default(),
            pipeline: 1024,
            max_output: 1024 * 1024,
            output_timeout: Duration::from_secs(10),
            users: Users::default(),
            servers: Vec::new(),
            certificates: Certificates::default(),
            strangers: Strangers::default(),
            allows_scripts: true,
            threads: None,
        }
    }
}
