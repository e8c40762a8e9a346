//! Client sessions: a state machine wrapper that executes a retried command only once.
//!
//! A client without a reply does not know whether its command took effect. In a session, it can
//! send the same command again, with the same number: [`Sessions`] has kept the reply
//! [Ongaro14 §6.3].
//!
//! - A client can have many commands in flight. Each command acknowledges the replies up to some
//!   number, which the session then discards [Lee15 §3].
//! - The log gives a session its id, so no id is used twice. If clients chose their ids, a late
//!   copy of a command could begin a forgotten session anew, and take effect again.
//! - The number of sessions is limited. A new session evicts the least recently used one. Eviction
//!   depends only on the log, so all servers agree on it.
//! - Once the log has a [secret](SessionCommand::with_secret), the ids of clients cannot be
//!   guessed.
//!
//! # Parts
//! - `replies`: the replies that one session keeps.
//! - `eviction`: finds the least recently used session.
//! - `ids`: derives the ids of clients' sessions from the secret.
//! - `last_id`: shows the routers which sessions have been registered.
//! - `encoding`: the commands that set the secret and the limit of replies.
//! - `snapshot`: the sessions in a snapshot.

mod encoding;
mod eviction;
mod ids;
mod last_id;
mod replies;
mod snapshot;

use crate::replicated::Replicated;
use crate::weight::weigh;
use eviction::EvictionQueue;
use ids::Secret;
use imbl::OrdMap;
use last_id::LastIdGauge;
use quorate_core::Index;
use quorate_runtime::sync::Gauge;
use quorate_runtime::{Frozen, QuerySlices, SnapshotRule, StateMachine, StateSize};
use replies::Replies;
use serde::{Deserialize, Deserializer, Serialize};
use snapshot::{decode, size_of_reply, write};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read, Write};
use std::sync::Arc;

/// The maximum number of sessions.
pub(crate) const MAX_SESSIONS: usize = 10_000;

/// The maximum number of replies in a session. If a client does not acknowledge them, the oldest
/// are discarded.
const MAX_REPLIES: usize = 100_000;

/// The maximum size of all replies in bytes, unless the log has set a limit. Above it, the least
/// recently used session loses its replies.
const MAX_REPLY_BYTES: u64 = 256 << 20;

/// The greatest size of all sessions in a snapshot, in bytes.
const MAX_SIZE: u64 = 1 << 40;

/// The memory of a kept reply besides its weight, in bytes. It is a part of the meaning of the log.
const KEPT: u64 = 96;

/// The number of a command in a session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RequestId {
    /// The id of the session.
    pub session: u64,
    /// The number of the command. It is greater than 0.
    pub number: u64,
    /// The client has the replies to all commands up to this number.
    pub received: u64,
}

/// A session that keeps replies. Each use of the session changes this value.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Unconfirmed {
    /// A command with this id executes nothing, and makes the session forget these replies.
    pub confirmation: RequestId,
    last_use: u64,
}

/// A command for [`Sessions`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum SessionCommand<C> {
    /// Executes a command in a session, unless it was executed before.
    Once(RequestId, C),
    /// Executes a command without deduplication.
    Always(C),
    /// Opens a session for a server. Its id is even.
    Register,
    /// Opens a session for a client. Its id is odd, so no client can use a server's session.
    RegisterClient,
}

/// What a [`SessionCommand`] means. `encoding` converts between the two.
#[doc(hidden)]
#[derive(PartialEq, Eq, Debug)]
pub enum SessionOperation<'a, C> {
    /// Executes a command. With an id, it does so only once.
    Execute(Option<&'a RequestId>, &'a C),
    /// Opens a session for a client, or for a server.
    Register { is_client: bool },
    /// Sets the secret from which the ids of clients' sessions derive, unless there is one.
    SetSecret([u64; 2]),
    /// Limits the memory of all kept replies, in bytes, or removes that limit.
    LimitReplies(Option<u64>),
}

/// The reply to a [`SessionCommand`] or to a query.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum SessionReply<R> {
    /// The reply of the state machine.
    Reply(R),
    /// The id of the new session.
    Registered(u64),
    /// This copy of the command had no effect, because there is no such session. It is not known
    /// whether an earlier copy had one.
    UnknownSession,
    /// This copy of the command had no effect, because its reply is no longer kept: the client has
    /// confirmed it, it was over a limit, or its type has changed. An earlier copy may have had an effect.
    Outdated,
}

/// A state machine with sessions. Log, disk and followers share its commands, so a long log is
/// quick to copy.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Sessions<M: StateMachine> {
    machine: M,
    table: Table<M::Reply>,
    /// Whether the last command has reached the state machine.
    is_executed: bool,
    reply_limits: ReplyLimits,
    last_id: LastIdGauge,
}

/// The limits of the replies that sessions keep. They are not part of a snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct ReplyLimits {
    /// The maximum number in one session.
    count: usize,
    /// The maximum size in all sessions, in bytes.
    bytes: u64,
}

/// All sessions. Copies share their memory.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(bound(deserialize = "R: Clone + Deserialize<'de>"))]
struct Table<R> {
    #[serde(deserialize_with = "read_map")]
    sessions: OrdMap<u64, Session<R>>,
    /// The maximum number of sessions.
    limit: usize,
    /// The greatest id so far, before encryption.
    last_id: u64,
    /// The number of uses of all sessions. It serves as a clock.
    uses: u64,
    /// The size of all replies in bytes.
    size: u64,
    /// The part of it in the sessions of servers. A snapshot does not store it.
    #[serde(skip)]
    size_of_servers: u64,
    /// In a snapshot it follows the other fields, if there is one.
    #[serde(skip)]
    secret: Option<Secret>,
    /// The limit of `size` that the log has set. With one, a reply counts with its memory instead of
    /// its encoded size. In a snapshot it follows the secret.
    #[serde(skip)]
    reply_limit: Option<u64>,
    #[serde(skip)]
    queue: EvictionQueue,
    /// The sessions that had replies at the last search for them.
    #[serde(skip)]
    with_replies: EvictionQueue,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(bound(deserialize = "R: Clone + Deserialize<'de>"))]
struct Session<R> {
    /// The replies that the client may not have.
    replies: Replies<R>,
    /// The client has the replies to all commands up to this number.
    received: u64,
    last_use: u64,
}

/// Reads a map. `OrdMap` itself would reserve memory for as many items as the input announces.
fn read_map<'de, D: Deserializer<'de>, V: Clone + Deserialize<'de>>(
    input: D,
) -> Result<OrdMap<u64, V>, D::Error> {
    Ok(BTreeMap::<u64, V>::deserialize(input)?.into_iter().collect())
}

impl<R: Clone> Table<R> {
    fn new(limit: usize) -> Table<R> {
        let (sessions, queue) = (OrdMap::new(), EvictionQueue::default());
        Table {
            sessions,
            limit,
            last_id: 0,
            uses: 0,
            size: 0,
            size_of_servers: 0,
            secret: None,
            reply_limit: None,
            queue,
            with_replies: EvictionQueue::default(),
        }
    }

    /// Begins a session, and returns its id.
    fn register(&mut self, is_client: bool) -> u64 {
        if self.sessions.len() >= self.limit {
            let unused = self.queue.pop(|id| Some(self.sessions.get(&id)?.last_use));
            if let Some((id, session)) = unused.and_then(|id| self.sessions.remove_with_key(&id)) {
                self.account(id, 0, session.replies.size());
            }
        }
        let id = self.next_id(is_client);
        self.uses += 1;
        let session = Session { replies: Replies::new(), received: 0, last_use: self.uses };
        self.sessions.insert(id, session);
        self.queue.push(id, self.uses);
        id
    }

    fn next_id(&mut self, is_client: bool) -> u64 {
        loop {
            let next = self.last_id + 1;
            self.last_id = if next % 2 == u64::from(is_client) { next } else { next + 1 };
            let secret = self.secret.filter(|_| is_client);
            let id = secret.map_or(self.last_id, |secret| secret.encrypt(self.last_id / 2));
            // A restored snapshot has sessions whose ids derive from another secret.
            if !self.sessions.contains_key(&id) {
                return id;
            }
        }
    }

    /// Returns whether a command would be executed now.
    fn is_new(&self, id: &RequestId) -> bool {
        self.sessions.get(&id.session).is_some_and(|session| {
            id.number > session.received.max(id.received)
                && session.replies.get(id.number).is_none()
        })
    }

    /// Returns the reply to a command that must not be executed now.
    fn reply(&mut self, id: &RequestId) -> Option<SessionReply<R>> {
        let Some(session) = self.sessions.get_mut(&id.session) else {
            return Some(SessionReply::UnknownSession);
        };
        self.uses += 1;
        session.last_use = self.uses;
        let freed = session.forget(id.received);
        let reply = if id.number <= session.received {
            Some(SessionReply::Outdated)
        } else {
            let kept = session.replies.get(id.number);
            kept.map(|kept| kept.cloned().map_or(SessionReply::Outdated, SessionReply::Reply))
        };
        self.account(id.session, 0, freed);
        reply
    }

    /// Keeps the reply to a command, which has this size in bytes.
    fn keep(&mut self, id: &RequestId, reply: R, size: u64, limits: ReplyLimits) {
        let Some(session) = self.sessions.get_mut(&id.session) else { return };
        session.replies.insert(id.number, size, Ok(reply));
        let mut freed = 0;
        if session.replies.count() > limits.count
            && let Some(oldest) = session.replies.first_number()
        {
            freed = session.forget(oldest);
        }
        self.account(id.session, size, freed);

        while self.size > self.reply_limit.unwrap_or(limits.bytes) {
            let Some(unused) = self.least_recently_used_with_replies() else { return };
            let Some(session) = self.sessions.get_mut(&unused) else { return };
            let last = session.replies.last_number().unwrap_or(0);
            let freed = session.forget(last);
            self.account(unused, 0, freed);
        }
    }

    /// Returns the session that loses its replies next.
    ///
    /// One search lists all sessions with replies, for many evictions. A session gets a reply only
    /// when it is used, so one that is missing from the list was used more recently than every
    /// valid entry.
    fn least_recently_used_with_replies(&mut self) -> Option<u64> {
        let last_use_of = |id| {
            let session = self.sessions.get(&id)?;
            (session.replies.count() > 0).then_some(session.last_use)
        };
        if let Some(id) = self.with_replies.pop_unused(last_use_of) {
            return Some(id);
        }

        for (id, session) in &self.sessions {
            if session.replies.count() > 0 {
                self.with_replies.push(*id, session.last_use);
            }
        }
        self.with_replies.pop_unused(last_use_of)
    }

    /// Counts the bytes of replies that a session has added, and those that it has freed.
    fn account(&mut self, session: u64, added: u64, freed: u64) {
        self.size = self.size + added - freed;
        if is_of_server(session) {
            self.size_of_servers = self.size_of_servers + added - freed;
        }
    }
}

/// Returns whether a session belongs to a server, and not to a client.
fn is_of_server(session: u64) -> bool {
    session.is_multiple_of(2)
}

impl<R: Clone> Session<R> {
    /// Forgets the replies to all commands up to this number. Returns their size.
    fn forget(&mut self, received: u64) -> u64 {
        self.received = self.received.max(received);
        self.replies.remove_until(self.received)
    }
}

impl<M: Replicated> Sessions<M> {
    /// Adds sessions to a state machine, 10,000 at most.
    pub fn new(machine: M) -> Sessions<M> {
        Sessions::with_limit(machine, MAX_SESSIONS)
    }

    /// Adds sessions to a state machine, up to a limit that is equal on all servers.
    #[doc(hidden)]
    pub fn with_limit(machine: M, limit: usize) -> Sessions<M> {
        let reply_limits = ReplyLimits { count: MAX_REPLIES, bytes: MAX_REPLY_BYTES };
        let last_id = LastIdGauge::default();
        Sessions { machine, table: Table::new(limit), is_executed: false, reply_limits, last_id }
    }

    /// Keeps a gauge at the greatest session id, before encryption.
    #[must_use]
    #[doc(hidden)]
    pub fn publishing_last_id(self, gauge: Arc<Gauge>) -> Sessions<M> {
        gauge.set(self.table.last_id);
        Sessions { last_id: LastIdGauge(Some(gauge)), ..self }
    }

    /// Keeps at most `count` replies in a session, and `bytes` in all sessions, instead of 100,000
    /// and 256 MiB. The limits must be equal on all servers.
    #[must_use]
    #[doc(hidden)]
    pub fn with_reply_limits(self, count: usize, bytes: u64) -> Sessions<M> {
        Sessions { reply_limits: ReplyLimits { count, bytes }, ..self }
    }

    /// Returns the state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Returns whether another state machine has equal sessions, with equal replies.
    #[doc(hidden)]
    pub fn has_sessions_of<N>(&self, other: &Sessions<N>) -> bool
    where
        N: StateMachine<Reply = M::Reply>,
        M::Reply: PartialEq,
    {
        self.table == other.table
    }

    /// Returns whether the ids of clients' sessions derive from a secret.
    #[doc(hidden)]
    pub fn has_secret(&self) -> bool {
        self.table.secret.is_some()
    }

    /// Returns the limit of the kept replies that the log has set, in bytes.
    #[doc(hidden)]
    pub fn reply_limit(&self) -> Option<u64> {
        self.table.reply_limit
    }

    /// Returns the reply that a copy of a command would get.
    #[doc(hidden)]
    pub fn kept_reply(&self, id: &RequestId) -> Option<&M::Reply> {
        self.table.sessions.get(&id.session)?.replies.get(id.number)?
    }

    /// Returns the size of all kept replies, and the size above which some are evicted, in bytes.
    #[doc(hidden)]
    pub fn reply_bytes(&self) -> (u64, u64) {
        (self.table.size, self.table.reply_limit.unwrap_or(self.reply_limits.bytes))
    }

    /// Returns the size of the replies in the sessions of servers, in bytes.
    #[doc(hidden)]
    pub fn reply_bytes_of_servers(&self) -> u64 {
        self.table.size_of_servers
    }

    /// Returns the number of replies in a session, and the number above which some are evicted.
    #[doc(hidden)]
    pub fn reply_count(&self, session: u64) -> (u64, u64) {
        let count = self.table.sessions.get(&session).map_or(0, |session| session.replies.count());
        (count as u64, self.reply_limits.count as u64)
    }

    /// Returns the sessions of servers that keep replies.
    #[doc(hidden)]
    pub fn unconfirmed(&self) -> impl Iterator<Item = Unconfirmed> {
        let of_servers = self.table.sessions.iter().filter(|(id, _)| is_of_server(**id));
        of_servers.filter_map(|(id, session)| {
            let number = session.replies.last_number()?;
            let confirmation = RequestId { session: *id, number, received: number };
            Some(Unconfirmed { confirmation, last_use: session.last_use })
        })
    }

    /// Returns the replies that a session keeps. One that does not decode is `None`.
    #[doc(hidden)]
    pub fn kept_replies(&self, session: u64) -> impl Iterator<Item = Option<&M::Reply>> {
        self.table.sessions.get(&session).into_iter().flat_map(|session| session.replies.iter())
    }

    /// Returns whether the session of a server has been registered, even if it was evicted since.
    #[doc(hidden)]
    pub fn has_registered(&self, session: u64) -> bool {
        session <= self.table.last_id
    }

    /// Returns these sessions for a new cluster, which chooses its own secret, around another
    /// state.
    #[must_use]
    #[doc(hidden)]
    pub fn for_new_cluster(&self, machine: M) -> Sessions<M> {
        let table = Table { secret: None, reply_limit: None, ..self.table.clone() };
        Sessions { table, ..Sessions::new(machine) }
    }

    /// Writes the snapshot of a state machine without sessions, for a new cluster. Their ids begin
    /// after `last_id`. If it is random, no session of another cluster is valid in the new one.
    ///
    /// # Errors
    /// If the output fails.
    #[doc(hidden)]
    pub fn write_without_sessions(
        last_id: u64,
        machine: &mut Frozen,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        write(&Table::<M::Reply> { last_id, ..Table::new(MAX_SESSIONS) }, machine, out)
    }
}

impl<M: Replicated> StateMachine for Sessions<M> {
    type Command = Arc<SessionCommand<M::Command>>;
    type Query = M::Query;
    type Reply = SessionReply<M::Reply>;

    fn apply(&mut self, index: Index, command: &Self::Command) -> Self::Reply {
        self.is_executed = false;
        let (id, command) = match command.operation() {
            SessionOperation::Execute(id, command) => (id, command),
            SessionOperation::Register { is_client } => {
                let id = self.table.register(is_client);
                self.last_id.publish(self.table.last_id);
                return SessionReply::Registered(id);
            }
            SessionOperation::SetSecret([first, second]) => {
                self.table.secret.get_or_insert(Secret(first, second));
                return SessionReply::Registered(0);
            }
            SessionOperation::LimitReplies(limit) => {
                self.table.reply_limit = limit;
                return SessionReply::Registered(0);
            }
        };

        if let Some(reply) = id.and_then(|id| self.table.reply(id)) {
            return reply;
        }
        self.is_executed = true;
        let reply = self.machine.apply(index, command);
        if let Some(id) = id {
            let size = match self.table.reply_limit {
                Some(_) => KEPT + weigh(&reply),
                None => size_of_reply(&reply),
            };
            self.table.keep(id, reply.clone(), size, self.reply_limits);
        }
        SessionReply::Reply(reply)
    }

    fn has_checked_types() -> bool {
        M::has_checked_types()
    }

    fn may_be_long(command: &Self::Command) -> bool {
        matches!(&**command, SessionCommand::Once(_, command) | SessionCommand::Always(command)
            if M::may_be_long(command))
    }

    fn work_ahead(&mut self, index: Index, command: &Self::Command) -> bool {
        match &**command {
            SessionCommand::Always(command) => self.machine.work_ahead(index, command),
            SessionCommand::Once(id, command) => {
                self.table.is_new(id) && self.machine.work_ahead(index, command)
            }
            SessionCommand::Register | SessionCommand::RegisterClient => false,
        }
    }

    fn query(&self, query: &Self::Query) -> Self::Reply {
        SessionReply::Reply(self.machine.query(query))
    }

    fn query_keys(query: &Self::Query) -> usize {
        M::query_keys(query)
    }

    fn query_in_slices(&self, query: &Self::Query) -> Option<QuerySlices<Self::Reply>> {
        let mut slice = self.machine.query_in_slices(query)?;
        Some(Box::new(move || slice().map(SessionReply::Reply)))
    }

    fn is_carried_read(command: &Self::Command) -> bool {
        // What a client sends in a session of its own is a write, whatever it contains.
        matches!(&**command, SessionCommand::Once(id, command)
            if M::is_carried_read(command) && is_of_server(id.session))
    }

    fn weigh_command(command: &Self::Command) -> u64 {
        weigh(command).max(size_of::<(SessionCommand<M::Command>, [usize; 4])>() as u64)
    }

    fn weigh_reply(reply: &Self::Reply) -> u64 {
        weigh(reply)
    }

    fn state_size(&self) -> Option<StateSize> {
        self.machine.state_size()
    }

    fn snapshot_rule() -> SnapshotRule {
        M::snapshot_rule()
    }

    fn verifies_snapshots() -> bool {
        M::verifies_snapshots()
    }

    fn wants_snapshot(&self) -> bool {
        self.is_executed && self.machine.wants_snapshot()
    }

    fn freeze(&self) -> Option<Frozen> {
        let (table, mut machine) = (self.table.clone(), self.machine.freeze()?);
        Some(Box::new(move |out| write(&table, &mut machine, out)))
    }

    fn read(data: &mut dyn Read) -> io::Result<Sessions<M>> {
        let mut length = [0; 8];
        data.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        let mut table = Vec::new();
        if length > MAX_SIZE || data.take(length).read_to_end(&mut table)? as u64 != length {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        // The memory budget has no room for spare capacity beside the decoded replies.
        table.shrink_to_fit();
        let table = decode(&table, M::has_checked_types()).map_err(io::Error::other)?;
        Ok(Sessions { table, ..Sessions::new(M::read(data)?) })
    }

    fn replace(&mut self, state: Sessions<M>) -> Sessions<M> {
        let Sessions { machine, table, is_executed, reply_limits, last_id } = state;
        self.last_id.publish(table.last_id);
        Sessions {
            machine: self.machine.replace(machine),
            table: std::mem::replace(&mut self.table, table),
            is_executed: std::mem::replace(&mut self.is_executed, is_executed),
            reply_limits,
            last_id,
        }
    }

    fn note_restored(&mut self, index: Index) {
        self.machine.note_restored(index);
    }
}

#[cfg(test)]
mod tests {
    use super::{ReplyLimits, RequestId, SessionCommand, SessionReply, Sessions, Table};
    use quorate_core::Index;
    use quorate_runtime::{Frozen, StateMachine};
    use std::collections::BTreeSet;
    use std::io::{self, Read};
    use std::sync::Arc;

    /// Replies with 4 MiB to each command.
    struct Large(Arc<str>);

    impl StateMachine for Large {
        type Command = ();
        type Query = ();
        type Reply = Arc<str>;

        fn apply(&mut self, _: Index, (): &()) -> Arc<str> {
            Arc::clone(&self.0)
        }

        fn query(&self, (): &()) -> Arc<str> {
            Arc::clone(&self.0)
        }
    }

    /// A state machine without a state.
    #[derive(Clone, PartialEq, Debug)]
    struct Empty;

    impl StateMachine for Empty {
        type Command = ();
        type Query = ();
        type Reply = ();

        fn apply(&mut self, _: Index, (): &()) {}

        fn has_checked_types() -> bool {
            true
        }

        fn work_ahead(&mut self, _: Index, (): &()) -> bool {
            true
        }

        fn query(&self, (): &()) {}

        fn freeze(&self) -> Option<Frozen> {
            Some(Box::new(|_| Ok(())))
        }

        fn read(_: &mut dyn Read) -> io::Result<Empty> {
            Ok(Empty)
        }
    }

    fn register(sessions: &mut Sessions<Empty>) -> u64 {
        match sessions.apply(Index(1), &Arc::new(SessionCommand::RegisterClient)) {
            SessionReply::Registered(id) => id,
            other => panic!("{other:?}"),
        }
    }

    fn is_known(sessions: &mut Sessions<Empty>, session: u64) -> bool {
        let command = SessionCommand::Once(RequestId { session, number: 1, received: 0 }, ());
        sessions.apply(Index(1), &Arc::new(command)) != SessionReply::UnknownSession
    }

    fn through_snapshot(sessions: &Sessions<Empty>) -> Sessions<Empty> {
        let mut data = Vec::new();
        sessions.freeze().expect("a snapshot")(&mut data).expect("memory does not fail");
        Sessions::read(&mut &data[..]).expect("whole")
    }

    #[test]
    fn ids_derive_from_the_first_secret_and_never_repeat() {
        let secret = |random| Arc::new(SessionCommand::with_secret([random, 0], ()));
        let mut first = Sessions::new(Empty);
        assert_eq!(register(&mut first), 1);
        first.apply(Index(1), &secret(1));
        let mut second = first.for_new_cluster(Empty);
        let mut copy = through_snapshot(&first);
        second.apply(Index(1), &secret(2));
        copy.apply(Index(1), &secret(2));
        let mut ids = BTreeSet::new();
        for _ in 0..2000 {
            let id = register(&mut first);
            assert_eq!((id, id % 2, id >> 52), (register(&mut copy), 1, 1));
            assert!(ids.insert(id) && ids.insert(register(&mut second)));
        }
        assert!(ids.iter().all(|id| !ids.contains(&(id + 2))), "an id reveals no other");
        assert!(is_known(&mut first, 1), "earlier sessions stay valid");
    }

    #[test]
    fn the_least_recently_used_session_is_evicted_also_after_a_snapshot() {
        let (mut sessions, mut by_use) = (Sessions::with_limit(Empty, 8), Vec::new());
        let mut random = fastrand::Rng::with_seed(1);
        for step in 0..2000 {
            if by_use.is_empty() || random.u8(..4) == 0 {
                by_use.push(register(&mut sessions));
                assert!(by_use.len() <= 8 || !is_known(&mut sessions, by_use.remove(0)));
            } else {
                let used = by_use.remove(random.usize(..by_use.len()));
                assert!(is_known(&mut sessions, used));
                by_use.push(used);
            }
            if step % 100 == 0 {
                sessions = through_snapshot(&sessions);
            }
        }
    }

    #[test]
    fn the_gauge_follows_registrations_and_snapshots() {
        let gauge = Arc::default();
        let mut sessions = Sessions::new(Empty).publishing_last_id(Arc::clone(&gauge));
        assert_eq!(register(&mut sessions), gauge.get());

        let mut ahead = through_snapshot(&sessions);
        let last_id = register(&mut ahead);
        sessions.replace(ahead);
        assert_eq!(last_id, gauge.get());
        assert_eq!(register(&mut sessions), gauge.get());
    }

    #[test]
    fn the_log_limits_the_memory_of_replies_also_after_a_snapshot() {
        let once =
            |session, number| SessionCommand::Once(RequestId { session, number, received: 0 }, ());
        for (has_secret, limit) in [(false, Some(1000)), (true, Some(1000)), (true, None)] {
            let mut sessions = Sessions::new(Empty);
            let secret = has_secret.then(|| SessionCommand::with_secret([1, 2], ()));
            let limits = [Some(1), limit].map(|bytes| SessionCommand::with_reply_limit(bytes, ()));
            for command in secret.into_iter().chain(limits) {
                sessions.apply(Index(1), &Arc::new(command));
            }
            let mut sessions = through_snapshot(&sessions);
            assert_eq!((sessions.has_secret(), sessions.reply_limit()), (has_secret, limit));
            let session = register(&mut sessions);
            let mut ask = |number| sessions.apply(Index(1), &Arc::new(once(session, number)));
            // An empty reply has no encoded size, but takes memory.
            (1..=11).for_each(|number| assert_eq!(ask(number), SessionReply::Reply(())));
            assert_eq!(ask(1) == SessionReply::Outdated, limit.is_some());
            assert_eq!(sessions.for_new_cluster(Empty).reply_limit(), None);
        }
    }

    #[test]
    fn the_replies_of_servers_have_the_same_size_after_a_snapshot() {
        let mut sessions = Sessions::with_limit(Empty, 4).with_reply_limits(5, u64::MAX);
        sessions.apply(Index(1), &Arc::new(SessionCommand::with_reply_limit(Some(1000), ())));
        let mut random = fastrand::Rng::with_seed(1);
        let mut steps_with_both_kinds = 0;

        for number in 1..500 {
            let session = sessions.table.last_id.saturating_sub(random.u64(..6));
            let received = if random.u8(..10) == 0 { number - 1 } else { 0 };
            let command = match random.u8(..20) {
                0 => SessionCommand::Register,
                1 => SessionCommand::RegisterClient,
                _ => SessionCommand::Once(RequestId { session, number, received }, ()),
            };
            sessions.apply(Index(1), &Arc::new(command));

            let mut counted = 0;
            for (id, session) in &sessions.table.sessions {
                counted += if id % 2 == 0 { session.replies.size() } else { 0 };
            }
            assert_eq!(sessions.reply_bytes_of_servers(), counted);
            assert_eq!(through_snapshot(&sessions).reply_bytes_of_servers(), counted);
            steps_with_both_kinds += usize::from((1..sessions.table.size).contains(&counted));
        }
        assert!(steps_with_both_kinds > 100, "{steps_with_both_kinds}");
    }

    #[test]
    fn only_commands_that_will_be_executed_get_slices() {
        let (mut sessions, mut random) = (Sessions::new(Empty), fastrand::Rng::with_seed(1));
        let known = register(&mut sessions);
        for step in 0..500 {
            let [number, received] = [8, 3].map(|spread| step / 4 + random.u64(..spread));
            let id = RequestId { session: known + random.u64(..2), number, received };
            let command = Arc::new(SessionCommand::Once(id, ()));
            let has_worked = sessions.work_ahead(Index(1), &command);
            sessions.apply(Index(1), &command);
            assert_eq!(has_worked, sessions.is_executed, "{id:?}");
        }
    }

    #[test]
    fn announced_numbers_of_sessions_and_replies_reserve_no_memory() {
        let many = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];
        for table in [many.to_vec(), [&[1, 2][..], &many].concat()] {
            assert!(postcard::from_bytes::<super::Table<u8>>(&table).is_err());
        }
    }

    /// The order is a part of the meaning of the log, so it must equal that of a plain search.
    #[test]
    fn the_least_recently_used_session_always_loses_its_replies_first() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut table = Table::<()>::new(30);
        let limits = ReplyLimits { count: 5, bytes: 100 };
        let mut ids = vec![table.register(true)];

        for number in 1..20_000 {
            if random.u8(..20) == 0 {
                ids.push(table.register(true));
            }
            let session = ids[ids.len().saturating_sub(1 + random.usize(..35))];
            let received = if random.u8(..4) == 0 { number - 1 } else { 0 };
            let id = RequestId { session, number, received };
            if table.reply(&id).is_some() || random.u8(..8) == 0 {
                continue;
            }

            let size = if random.u8(..50) == 0 { 80 } else { random.u64(..6) };
            let mut expected = table.clone();
            expected.keep(&id, (), size, ReplyLimits { bytes: u64::MAX, ..limits });
            while expected.size > limits.bytes {
                let full = expected.sessions.iter().filter(|(_, kept)| kept.replies.count() > 0);
                let (&unused, _) = full.min_by_key(|(_, kept)| kept.last_use).expect("replies");
                let kept = expected.sessions.get_mut(&unused).expect("it was found");
                let freed = kept.forget(kept.replies.last_number().expect("replies"));
                expected.account(unused, 0, freed);
            }
            table.keep(&id, (), size, limits);
            assert_eq!(table, expected, "after command {number}");
        }
    }

    #[test]
    fn large_replies_of_an_unused_session_are_forgotten_first() {
        let mut sessions = Sessions::new(Large("x".repeat(4 << 20).into()));
        let mut apply = |command| sessions.apply(Index(1), &Arc::new(command));
        let [old, new] = [(); 2].map(|()| match apply(SessionCommand::RegisterClient) {
            SessionReply::Registered(id) => id,
            other => panic!("{other:?}"),
        });
        let mut ask = |session, number| {
            let reply = apply(SessionCommand::Once(RequestId { session, number, received: 0 }, ()));
            matches!(reply, SessionReply::Reply(_))
        };
        assert!(ask(old, 1) && ask(old, 2));
        assert!((1..=62).all(|number| ask(new, number)));
        assert!(!ask(old, 2), "its reply is forgotten, and it is not executed again");
        assert!(ask(old, 3) && ask(new, 1));
    }
}
