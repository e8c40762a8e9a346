//! The names that earlier releases have for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

use crate::commands::ClientCommand;
use crate::versions;
use crate::{Command, ConnectionState, Parsed, Query, Reply};

#[deprecated(note = "use `ConnectionState`")]
pub type Session = ConnectionState;
#[deprecated(note = "use `Parsed`")]
pub type Step = Parsed;

impl ClientCommand {
    #[deprecated(note = "use `accepts`")]
    pub fn takes(&self, arguments: usize) -> bool {
        self.accepts(arguments)
    }
}

impl Command {
    /// Returns whether this is the envelope of an [`Extension`](crate::Extension), with or without
    /// a stamp.
    pub fn is_envelope(&self) -> bool {
        self.version() > versions::PLAIN
    }

    /// Removes the stamp of an envelope, which an old server may then append to its log.
    pub fn remove_stamp(&mut self) {
        self.prepare_to_forward();
    }

    /// Returns the reply for the client. An envelope without a stamp gets an error with the remedy.
    pub fn explain(&self, mut reply: Reply) -> Reply {
        self.finish(&mut reply);
        reply
    }
}

impl Query {
    /// Returns whether this is the envelope of TYPE, WATCH or a transaction without writes.
    pub fn is_envelope(&self) -> bool {
        self.content().is_some()
    }
}

impl ConnectionState {
    /// Takes note of the store's reply to a query, and returns the reply for the client.
    ///
    /// Only a query that [is an envelope](Query::is_envelope) needs this call. The caller makes it
    /// before it parses a request behind one that was answered at once, such as MULTI or UNWATCH.
    pub fn on_reply(&mut self, query: &Query, mut reply: Reply) -> Reply {
        query.finish(&mut reply, move || self);
        reply
    }
}

#[deprecated(note = "use `commands`")]
pub mod table {
    pub use crate::commands::{COMMANDS, ClientCommand as Row};

    pub fn find(name: &[u8]) -> Option<&'static Row> {
        COMMANDS.iter().find(|row| row.name.as_bytes().eq_ignore_ascii_case(name))
    }
}
