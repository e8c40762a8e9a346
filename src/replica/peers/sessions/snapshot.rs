//! The sessions in a snapshot.
//!
//! They contain the last replies, whose type the application may change. Each reply follows its
//! size, so one that no longer decodes is kept as bytes. A retry of its command is then outdated.

use super::ids::Secret;
use super::replies::Replies;
use super::{Session, Table, is_of_server};
use crate::encoding::{decode_whole, size_of_encoding};
use crate::replicated::Wire;
use quorate_runtime::Frozen;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, Write};

/// What a snapshot with a limit has in place of a missing secret. A real one has a bit set.
const NO_SECRET: Secret = Secret(0, 0);

/// A [`Table`] whose replies are not decoded yet.
#[derive(Deserialize)]
struct EncodedTable {
    sessions: BTreeMap<u64, EncodedSession>,
    limit: usize,
    last_id: u64,
    uses: u64,
    size: u64,
}

#[derive(Deserialize)]
struct EncodedSession {
    /// A size followed by that many bytes is also the encoding of a vector.
    replies: BTreeMap<u64, Vec<u8>>,
    received: u64,
    last_use: u64,
}

impl EncodedTable {
    fn decode<R: Wire>(self) -> Table<R> {
        let EncodedTable { sessions, limit, last_id, uses, size } = self;
        let sessions = sessions.into_iter().map(|(id, session)| (id, session.decode())).collect();
        Table { sessions, last_id, uses, size, ..Table::new(limit) }
    }
}

impl EncodedSession {
    fn decode<R: Wire>(self) -> Session<R> {
        let mut replies = Replies::new();
        for (number, bytes) in self.replies {
            let size = bytes.len() as u64;
            // The next snapshot writes the reply after the same size.
            let reply = decode_whole(&bytes).ok().filter(|reply| size_of_reply(reply) == size);
            replies.insert(number, size, reply.ok_or_else(|| bytes.into()));
        }
        Session { replies, received: self.received, last_use: self.last_use }
    }
}

/// Returns the size of a reply in a snapshot. One without an encoding has no bytes there.
pub(super) fn size_of_reply<R: Serialize>(reply: &R) -> u64 {
    size_of_encoding(reply).map_or(0, |size| size as u64)
}

/// Decodes the sessions of a snapshot. A machine with checked types may have a limit of replies,
/// under which their sizes are not those of their encodings.
pub(super) fn decode<R: Wire>(bytes: &[u8], has_checked_types: bool) -> postcard::Result<Table<R>> {
    let (mut table, rest) = if has_checked_types {
        postcard::take_from_bytes::<Table<R>>(bytes)?
    } else {
        let (table, rest) = postcard::take_from_bytes::<EncodedTable>(bytes)?;
        (table.decode(), rest)
    };
    if !rest.is_empty() {
        let (secret, rest) = postcard::take_from_bytes(rest)?;
        table.secret = Some(secret).filter(|secret| *secret != NO_SECRET);
        table.reply_limit = (!rest.is_empty()).then(|| postcard::from_bytes(rest)).transpose()?;
    }
    for (&id, session) in &table.sessions {
        table.queue.push(id, session.last_use);
        if is_of_server(id) {
            table.size_of_servers = table.size_of_servers.saturating_add(session.replies.size());
        }
    }
    Ok(table)
}

/// Writes a snapshot: the length of the sessions (8 bytes, little-endian), the sessions with
/// their secret and their limit in `postcard`, and the data of the state machine.
pub(super) fn write<R: Serialize>(
    table: &Table<R>,
    machine: &mut Frozen,
    out: &mut dyn Write,
) -> io::Result<()> {
    let table = match (table.secret, table.reply_limit) {
        (secret, Some(limit)) => {
            // The memory budget has no room for a buffer that grows by doubling.
            let content = (table, secret.unwrap_or(NO_SECRET), limit);
            let size = size_of_encoding(&content).unwrap_or(0);
            postcard::to_extend(&content, Vec::with_capacity(size))
        }
        (Some(secret), None) => postcard::to_allocvec(&(table, secret)),
        (None, None) => postcard::to_allocvec(table),
    };
    let table = table.map_err(io::Error::other)?;
    out.write_all(&(table.len() as u64).to_le_bytes())?;
    out.write_all(&table)?;
    machine(out)
}

#[cfg(test)]
mod tests {
    use crate::replicated::Wire;
    use crate::sessions::{RequestId, SessionCommand, SessionReply, Sessions};
    use proptest::prelude::*;
    use quorate_core::Index;
    use quorate_runtime::{Frozen, StateMachine};
    use std::io::{self, Read};
    use std::marker::PhantomData;
    use std::sync::Arc;

    /// Replies with each command.
    struct Echo<R>(PhantomData<R>);

    impl<R: Wire> StateMachine for Echo<R> {
        type Command = R;
        type Query = R;
        type Reply = R;

        fn apply(&mut self, _: Index, command: &R) -> R {
            command.clone()
        }

        fn query(&self, query: &R) -> R {
            query.clone()
        }

        fn freeze(&self) -> Option<Frozen> {
            Some(Box::new(|_| Ok(())))
        }

        fn read(_: &mut dyn Read) -> io::Result<Self> {
            Ok(Echo(PhantomData))
        }
    }

    fn save<R: Wire>(sessions: &Sessions<Echo<R>>) -> Vec<u8> {
        let mut data = Vec::new();
        sessions.freeze().expect("a snapshot")(&mut data).expect("any reply can be saved");
        data
    }

    fn apply<R: Wire>(sessions: &mut Sessions<Echo<R>>, number: u64, reply: R) -> SessionReply<R> {
        let id = RequestId { session: 2, number, received: 0 };
        sessions.apply(Index(number), &Arc::new(SessionCommand::Once(id, reply)))
    }

    /// Saves replies of one type, and retries their commands with another one.
    fn retry<A: Wire, B: Wire>(replies: &[A], other: &B) -> Vec<SessionReply<B>> {
        let mut old = Sessions::new(Echo(PhantomData));
        old.apply(Index(1), &Arc::new(SessionCommand::Register));
        (1..).zip(replies).for_each(|(number, reply)| drop(apply(&mut old, number, reply.clone())));
        let mut new = Sessions::<Echo<B>>::read(&mut &save(&old)[..]).expect("any type reads it");
        assert_eq!(save(&new), save(&old));
        (1..=replies.len() as u64).map(|number| apply(&mut new, number, other.clone())).collect()
    }

    /// A reply without an encoding.
    #[derive(Clone, serde::Serialize, serde::Deserialize)]
    struct Flat {
        #[serde(flatten)]
        rest: (),
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 100, ..crate::fixed() })]

        #[test]
        fn a_snapshot_outlasts_any_change_of_the_replies(replies: Vec<(u16, Option<bool>)>) {
            let same = Vec::from_iter(replies.iter().copied().map(SessionReply::Reply));
            assert_eq!(retry(&replies, &(7, None)), same);
            let count = replies.len();
            assert_eq!(retry(&replies, &(0_u16, None::<bool>, 0_u8)), vec![SessionReply::Outdated; count]);
            assert_eq!(retry(&replies, &0_u16), vec![SessionReply::Outdated; count]);
            assert_eq!(retry(&vec![Flat { rest: () }; count], &0_u8), vec![SessionReply::Outdated; count]);
        }
    }
}
