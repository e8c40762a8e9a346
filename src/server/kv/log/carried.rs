//! Encodes the reads that travel in the log, between the writes of their client.
//!
//! Such a *carried read* is a transaction with one step, so it needs no format of its own. A
//! client's transaction without writes reaches the log only in ONCE, or with thousands of keys.

use super::extension::{Answer, Step, StepReply};
use crate::{Command, Extension, Query, Reply, Transaction};

/// The first bytes of a transaction that watches nothing, and has one step, which reads.
const ONE_READ: [u8; 4] = [0, 0, 1, 1];

/// The first bytes of the queries that name one key, and of those that name a list of keys.
const WITH_KEY: [u8; 4] = [0, 3, 7, 8];
const WITH_LIST: [u8; 2] = [1, 2];

/// The longest list whose length takes one byte.
const MAX_KEYS: u8 = 127;

impl Query {
    /// Returns whether the query names all its keys, has few, and leaves its connection unchanged.
    pub fn can_be_carried(&self) -> bool {
        !matches!(self, Query::Size | Query::Keys(_) | Query::Scan { .. })
            && self.key_count() <= MAX_KEYS.into()
    }

    /// Returns the command that answers the query at its place in the log.
    pub fn to_carried(&self) -> Command {
        let mut query = self.clone();
        // Only the leader's clock may count.
        query.set_clock(0);
        let steps = vec![Step::Read(query)];
        Extension::Transaction(Transaction { watched: Vec::new(), steps }).at(0)
    }
}

impl Command {
    /// Returns whether this is the command of a query that can be carried. This decodes nothing.
    #[inline]
    pub fn is_carried_read(&self) -> bool {
        let Command::Append { value, max_length: 0, .. } = self else { return false };
        let Some([kind, length, ..]) = value.strip_prefix(&ONE_READ) else { return false };
        WITH_KEY.contains(kind) || WITH_LIST.contains(kind) && *length <= MAX_KEYS
    }
}

impl Reply {
    /// Returns the reply to a carried read, given the reply to its command.
    pub fn of_carried(&self) -> Option<Reply> {
        let Answer::Executed(mut replies) = self.open()? else { return None };
        let StepReply::Plain(reply) = replies.pop()? else { return None };
        Some(reply)
    }

    /// Returns the reply to the [refusal](Command::refusal) with this error.
    pub fn of_refusal(error: &str) -> Reply {
        Answer::error(error).into()
    }
}

#[cfg(test)]
mod tests {
    use crate::{Bytes, Command, Query, Store};

    #[test]
    fn a_carried_read_is_recognised_and_has_the_reply_of_its_query() {
        let key = Bytes::from(vec![b'k'; 200]);
        let mut store = Store::new();
        store.apply(&Command::SetMany(vec![(key.clone(), "value".into())]));

        for (query, can_be_carried) in [
            (Query::Get(key.clone()), true),
            (Query::Get("".into()), true),
            (Query::Length(key.clone()), true),
            (Query::TimeToLive { key: key.clone(), now: 5, in_seconds: true }, true),
            (Query::ExpiryTime { key: key.clone(), in_seconds: false }, true),
            (Query::GetMany(vec![key.clone(); 127]), true),
            (Query::GetMany(vec![key.clone(); 128]), false),
            (Query::Exists(vec![key.clone(); 2]), true),
            (Query::Size, false),
            (Query::Keys("*".into()), false),
            (Query::Scan { cursor: 0, pattern: None, count: 1 }, false),
        ] {
            let command = query.to_carried();
            assert_eq!([query.can_be_carried(), command.is_carried_read()], [can_be_carried; 2]);
            if can_be_carried {
                assert_eq!(store.apply(&command).of_carried(), Some(store.query(&query)));
            }
        }
    }
}
