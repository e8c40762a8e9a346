//! The state that a client connection keeps between its commands, and its view of the server.
//!
//! The parsers in `commands` read and change this state. The socket belongs to `quorate-server`.
//!
//! | part | content |
//! |---|---|
//! | `state` | `ConnectionState`, which owns the next three |
//! | `access` | the client's login and its right |
//! | `transaction` | the commands that are queued after MULTI |
//! | `watch` | the watched keys |
//! | `finish` | `Query::finish`, which records the answer to a WATCH |
//! | `host` | `Host`, the trait that the server implements |
//! | `usage` | the figures that a host reports |

pub(crate) mod access;
mod finish;
pub(crate) mod host;
pub(crate) mod state;
pub(crate) mod transaction;
pub(crate) mod usage;
pub(crate) mod watch;
