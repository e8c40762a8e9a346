//! A client's request after parsing, or the error that it gets instead.
//!
//! `commands` produces these values. A connection queues them after MULTI, a script executes them,
//! and the server carries out the rest. None of them is stored or sent to a peer.
//!
//! | part | content |
//! |---|---|
//! | this file | [`Parsed`], which the server receives, and `Typed`, which precedes it |
//! | `member` | membership changes and leadership transfers |
//! | `script` | EVAL, EVALSHA and SCRIPT |
//! | `problem` | error replies |
//! | `limits` | the maximum sizes of keys, values and commands |

pub(crate) mod limits;
pub(crate) mod member;
pub(crate) mod problem;
pub(crate) mod script;

use crate::log::extension::Question;
use crate::resp::Value;
use crate::{Command, Extension, Query};
use member::MemberCommand;
use script::ScriptCommand;
use std::time::Duration;

/// A parsed request.
#[derive(Clone, PartialEq, Debug)]
pub enum Parsed {
    /// An immediate reply that does not need the store.
    Reply(Value),
    /// A query to the store.
    Read(Query),
    /// A command to replicate.
    Write(Command),
    /// A new session: SESSION.
    Register,
    /// A command to replicate that takes effect only once, even if it is retried: ONCE.
    Once {
        /// The id of the session.
        session: u64,
        /// The sequence number of the command.
        number: u64,
        /// The client has received the replies to all commands up to this number.
        received: u64,
        /// The command.
        command: Command,
    },
    /// A membership change or leadership transfer.
    Member(MemberCommand),
    /// Removes a server only if it has no vote: `MEMBER REMOVE id IFLEARNER`.
    RemoveLearner(u32),
    /// EVAL, EVALSHA or SCRIPT.
    Script(ScriptCommand),
    /// Waits at most this long for a change of the watched keys: WAITWATCH.
    Wait(Duration),
    /// The last reply before the connection is closed.
    Quit(Value),
}

/// A parsed request, before `commands::parse` puts it into its envelope.
pub(crate) enum Typed {
    Plain(Parsed),
    Write(Extension),
    Read(Question),
    /// A transaction without writes that goes through the log.
    LoggedRead(Command),
    /// TIME, which a transaction answers only at EXEC.
    Time,
}

/// Returns the seconds and microseconds of a clock in milliseconds, as TIME does.
pub(crate) fn time_reply(now: u64) -> Value {
    let parts = [now / 1000, now % 1000 * 1000];
    Value::Array(parts.map(|part| Value::bulk(part.to_string())).into())
}
