//! The keys that commands and queries name.

use crate::{Bytes, Command, Query};

/// Returns the keys of a plain command.
pub fn written_keys(command: &Command) -> Vec<&Bytes> {
    match command {
        Command::Set { key, .. }
        | Command::SetIfAbsent { key, .. }
        | Command::SetExpiring { key, .. }
        | Command::SetDeadline { key, .. }
        | Command::Add { key, .. }
        | Command::Append { key, .. }
        | Command::DeleteIfEqual { key, .. } => vec![key],
        Command::SetMany(pairs) => pairs.iter().map(|(key, _)| key).collect(),
        Command::Delete(keys) => keys.iter().collect(),
        Command::Expire { .. } => Vec::new(),
    }
}

/// Returns no key for a query that reads all.
pub(super) fn read_keys(query: &Query) -> Vec<&Bytes> {
    match query {
        Query::Get(key)
        | Query::Length(key)
        | Query::TimeToLive { key, .. }
        | Query::ExpiryTime { key, .. } => vec![key],
        Query::GetMany(keys) | Query::Exists(keys) => keys.iter().collect(),
        Query::Size | Query::Keys(_) | Query::Scan { .. } => Vec::new(),
    }
}
