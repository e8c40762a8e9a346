//! The keys and the effects of Lua scripts. The interpreter is part of the server.
//!
//! **The promise.** A script is strictly serializable, takes effect at most once, and has no effect
//! if it fails.
//!
//! A script never enters the log. The server that receives it takes these steps, for a group of
//! scripts at once:
//!
//! 1. It watches the keys of the scripts, and then reads all of them in one query.
//! 2. It runs them in order against a private copy of these keys: a [`Workspace`].
//! 3. If they have changed nothing, they are serialized at that query. Otherwise, one transaction
//!    writes the final state of each changed key, unless a watched key has changed. It is an ordinary
//!    write, so it takes effect once across a failover. After an abort, the server begins again.
//!
//! An interpreter inside the state machine would need a cluster version for each of its fixes, and a
//! crash in it would repeat on all servers and at each replay. The price of running outside the log
//! is that a script must declare its keys, and may run more than once before it commits.
//!
//! | part | job |
//! |---|---|
//! | `workspace` | holds the private copy, executes a script's commands, and builds the transaction |
//! | `keys` | lists the keys that a command or a query names |

mod keys;
mod workspace;

pub use crate::parsed::script::{ScriptCall, ScriptCommand, ScriptSource};
pub use keys::written_keys;
pub use workspace::{Halt, Workspace, Written};
