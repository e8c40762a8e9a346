//! The names that release 833d06f has for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

use crate::commands::ClientCommand;
use crate::{ConnectionState, Parsed};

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

#[deprecated(note = "use `commands`")]
pub mod table {
    pub use crate::commands::{COMMANDS, ClientCommand as Row};

    pub fn find(name: &[u8]) -> Option<&'static Row> {
        COMMANDS.iter().find(|row| row.name.as_bytes().eq_ignore_ascii_case(name))
    }
}
