//! The notation of servers, terms, logs, settings and abstract actions.

use super::reader::{write_field, write_list};
use super::{Notation, NotationError, Reader};
use crate::{Command, Entry, Log, NetworkKind, Setup};
use core::fmt;
use quorate_core::{
    AbstractAction, CommitNotice, Configuration, Index, LogPosition, Parameters, Payload,
    RequestId, Round, ServerId, ServerSet, Snapshot, Successor, Term,
};

/// The notation of a number: a prefix and decimal digits.
macro_rules! number_notation {
    ($($type:ty, $number:ty, $prefix:literal, $make:expr, $get:expr;)*) => {$(
        impl Notation for $type {
            fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
                let get: fn(&$type) -> $number = $get;
                write!(out, "{}{}", $prefix, get(self))
            }

            fn read(reader: &mut Reader<'_>) -> Result<$type, NotationError> {
                if !reader.take($prefix) {
                    return Err(reader.error(concat!($prefix, " and a number, like ", $prefix, "1")));
                }
                let make: fn(u64) -> $type = $make;
                reader.number().map(make)
            }
        }
    )*};
}

number_notation! {
    u64, u64, "", |n| n, |n| *n;
    Term, u64, "", Term, |term| term.0;
    Index, u64, "", Index, |index| index.0;
    Round, u64, "", Round, |round| round.0;
    RequestId, u64, "r", RequestId, |request| request.0;
    Command, u64, "c", Command, |command| command.0;
}

impl Notation for usize {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{self}")
    }

    fn read(reader: &mut Reader<'_>) -> Result<usize, NotationError> {
        let start = reader.clone();
        usize::try_from(reader.number()?).map_err(|_| start.error("a smaller number"))
    }
}

impl Notation for ServerId {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{self}")
    }

    fn read(reader: &mut Reader<'_>) -> Result<ServerId, NotationError> {
        let start = reader.clone();
        let wrong = || start.error(format!("a server, n1 to n{}", u32::MAX));
        reader.must("n").map_err(|_| wrong())?;
        let number = reader.number().map_err(|_| wrong())?;
        u32::try_from(number).ok().and_then(ServerId::new).ok_or_else(wrong)
    }
}

impl<T: Notation> Notation for Option<T> {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        match self {
            Some(value) => value.write(out),
            None => out.write_str("-"),
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Option<T>, NotationError> {
        if reader.take("-") { Ok(None) } else { T::read(reader).map(Some) }
    }
}

impl<T: Notation> Notation for Vec<T> {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write_list(out, "[", self, "]")
    }

    fn read(reader: &mut Reader<'_>) -> Result<Vec<T>, NotationError> {
        reader.list("[", "]")
    }
}

impl Notation for ServerSet {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        let servers: Vec<ServerId> = self.iter().collect();
        write_list(out, "{", &servers, "}")
    }

    fn read(reader: &mut Reader<'_>) -> Result<ServerSet, NotationError> {
        let start = reader.clone();
        let servers: Vec<ServerId> = reader.list("{", "}")?;
        ServerSet::try_from(servers).map_err(|expected| start.error(expected))
    }
}

/// The voters, for example `{n1,n2}`. In a joint configuration, the outgoing voters follow after
/// `<`, and the learners after `+`: `{n1,n4}<{n1,n2}+{n5}`.
impl Notation for Configuration {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        self.voters().write(out)?;
        if self.is_joint() {
            out.write_str("<")?;
            self.outgoing().write(out)?;
        }
        if !self.learners().is_empty() {
            out.write_str("+")?;
            self.learners().write(out)?;
        }
        Ok(())
    }

    fn read(reader: &mut Reader<'_>) -> Result<Configuration, NotationError> {
        let start = reader.clone();
        let voters = ServerSet::read(reader)?;
        let set_after = |reader: &mut Reader<'_>, sign| match reader.take(sign) {
            true => ServerSet::read(reader),
            false => Ok(ServerSet::EMPTY),
        };
        let outgoing = set_after(reader, "<")?;

        // After a snapshot, `+[` begins the entries of the log.
        let has_learners = !reader.rest().starts_with("+[");
        let learners = if has_learners { set_after(reader, "+")? } else { ServerSet::EMPTY };

        let configuration = Configuration::try_from((voters, outgoing, learners));
        configuration.map_err(|invalid| start.error(invalid.to_string()))
    }
}

impl Notation for Successor {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        match self {
            Successor::Any => out.write_str("any"),
            Successor::Server(server) => server.write(out),
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Successor, NotationError> {
        if reader.take("any") {
            return Ok(Successor::Any);
        }
        ServerId::read(reader).map(Successor::Server)
    }
}

impl Notation for LogPosition {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{self}")
    }

    fn read(reader: &mut Reader<'_>) -> Result<LogPosition, NotationError> {
        let index = Notation::read(reader)?;
        Ok(LogPosition { term: reader.after("@")?, index })
    }
}

impl Notation for Entry {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        match &self.payload {
            Payload::NoOp => write!(out, "{}:noop", self.term),
            Payload::Command(command) => write!(out, "{}:c{}", self.term, command.0),
            Payload::Membership(membership) => {
                write!(out, "{}:", self.term)?;
                membership.configuration.write(out)
            }
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Entry, NotationError> {
        let term = Term::read(reader)?;
        reader.must(":")?;
        let payload = if reader.take("noop") {
            Payload::NoOp
        } else if reader.rest().starts_with('{') {
            Payload::Membership(Box::new(Configuration::read(reader)?.into()))
        } else {
            let start = reader.clone();
            let command = Command::read(reader);
            let expected = "noop, a command like c1, or a configuration like {n1,n2}";
            Payload::Command(command.map_err(|_| start.error(expected))?)
        };
        Ok(Entry { term, payload })
    }
}

/// The last entry. After `/`, the index and the servers of the last change, if there was one:
/// `3@2/1:{n1,n2}`.
impl Notation for Snapshot {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        self.last.write(out)?;
        let Some((index, membership)) = &self.membership else { return Ok(()) };
        write!(out, "/{index}:")?;
        membership.configuration.write(out)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Snapshot, NotationError> {
        let start = reader.clone();
        let last = LogPosition::read(reader)?;
        let membership = match reader.take("/") {
            true => {
                let index = Index::read(reader)?;
                let configuration: Configuration = reader.after(":")?;
                Some((index, Box::new(configuration.into())))
            }
            false => None,
        };

        if membership.as_ref().is_some_and(|(index, _)| *index > last.index) {
            return Err(start.error("a snapshot whose membership change is not after its end"));
        }
        Ok(Snapshot { last, membership })
    }
}

/// The entries, for example `[1:noop,1:c1]`. The snapshot comes first, if there is one:
/// `3@2+[2:c4]`.
impl Notation for Log {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        if *self.snapshot() != Snapshot::default() {
            self.snapshot().write(out)?;
            out.write_str("+")?;
        }
        write_list(out, "[", self.after(Index::ZERO, usize::MAX), "]")
    }

    fn read(reader: &mut Reader<'_>) -> Result<Log, NotationError> {
        let start = reader.clone();
        let mut log = Log::from(read_snapshot(reader)?.unwrap_or_default());
        reader.list("[", "]")?.into_iter().for_each(|entry| log.push(entry));

        // The term of the server is unknown here, so it sets no limit.
        if !log.is_well_formed(Term(u64::MAX)) {
            return Err(start.error("a log whose terms begin at 1 or later and never decrease"));
        }
        Ok(log)
    }
}

/// Reads a snapshot and the `+` after it, unless entries are next.
pub(super) fn read_snapshot(reader: &mut Reader<'_>) -> Result<Option<Snapshot>, NotationError> {
    if reader.rest().starts_with('[') {
        return Ok(None);
    }
    let snapshot = Snapshot::read(reader)?;
    reader.must("+")?;
    Ok(Some(snapshot))
}

impl Notation for NetworkKind {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        out.write_str(self.name())
    }

    fn read(reader: &mut Reader<'_>) -> Result<NetworkKind, NotationError> {
        let names = NetworkKind::ALL.map(NetworkKind::name);
        reader.one_of(&names).map(|place| NetworkKind::ALL[place])
    }
}

impl Notation for CommitNotice {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        out.write_str(match self {
            CommitNotice::Immediate => "at-once",
            CommitNotice::Piggybacked => "with-next-message",
        })
    }

    fn read(reader: &mut Reader<'_>) -> Result<CommitNotice, NotationError> {
        let place = reader.one_of(&["at-once", "with-next-message"])?;
        Ok(if place == 0 { CommitNotice::Immediate } else { CommitNotice::Piggybacked })
    }
}

/// The field for pre-votes. Without it, there are none, so that a scenario needs fewer lines for an
/// election.
const PRE_VOTE: &str = " pre_vote=yes";

/// The field for careful changes. Without it, a leader accepts every safe change.
const CAREFUL_CHANGES: &str = " careful_changes=yes";

impl Notation for Setup {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        let Parameters { batch, window, max_uncommitted, max_reads, .. } = self.parameters;
        let Parameters { commit_notice, careful_changes, pre_vote, .. } = self.parameters;

        write!(out, "setting servers={}", self.servers)?;
        if self.voters != self.servers {
            write!(out, " voters={}", self.voters)?;
        }
        if self.learners > 0 {
            write!(out, " learners={}", self.learners)?;
        }
        write!(out, " network={}", self.network.name())?;

        write!(out, " batch={batch} window={window} max_uncommitted={max_uncommitted}")?;
        write!(out, " max_reads={max_reads}")?;
        write_field(out, "spreading", &commit_notice)?;
        if careful_changes {
            out.write_str(CAREFUL_CHANGES)?;
        }
        if pre_vote { out.write_str(PRE_VOTE) } else { Ok(()) }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Setup, NotationError> {
        reader.must("setting servers=")?;
        let servers = read_servers(reader, Configuration::MAX_VOTERS)?;
        let has_voters = reader.take(" voters=");
        let voters = if has_voters { read_servers(reader, usize::from(servers))? } else { servers };
        let has_learners = voters < servers && reader.take(" learners=");
        let others = usize::from(servers - voters);
        let learners = if has_learners { read_servers(reader, others)? } else { 0 };

        if !reader.take(" network=") {
            return Err(reader.error("network=faulty, network=in-flight or network=facts"));
        }
        let network = NetworkKind::read(reader)?;

        // Each parameter is optional, but those that are given must come in this order.
        let standard = Parameters::default();
        let parameters = Parameters {
            batch: reader.optional("batch")?.unwrap_or(standard.batch),
            window: reader.optional("window")?.unwrap_or(standard.window),
            max_uncommitted: reader
                .optional("max_uncommitted")?
                .unwrap_or(standard.max_uncommitted),
            max_reads: reader.optional("max_reads")?.unwrap_or(standard.max_reads),
            commit_notice: reader.optional("spreading")?.unwrap_or(standard.commit_notice),
            careful_changes: reader.take(CAREFUL_CHANGES),
            pre_vote: reader.take(PRE_VOTE),
        };
        Ok(Setup { servers, voters, learners, network, parameters })
    }
}

/// Reads a number of servers, at least 1.
fn read_servers(reader: &mut Reader<'_>, most: usize) -> Result<u8, NotationError> {
    let start = reader.clone();
    let servers = u8::try_from(reader.number()?).ok();
    let servers = servers.filter(|servers| (1..=most).contains(&usize::from(*servers)));
    servers.ok_or_else(|| start.error(format!("1 to {most} servers")))
}

impl Notation for AbstractAction {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{}(", self.name())?;
        match self {
            AbstractAction::BumpTerm { server, term }
            | AbstractAction::BecomeCandidate { server, term } => write!(out, "{server},{term}")?,
            AbstractAction::GrantVote { server, candidate, term } => {
                write!(out, "{server},{candidate},{term}")?;
            }
            AbstractAction::BecomeLeader { server, term, votes } => {
                write!(out, "{server},{term},")?;
                votes.write(out)?;
            }
            AbstractAction::LeaderAppend { term, index }
            | AbstractAction::ChangeConfiguration { term, index } => write!(out, "{term},{index}")?,
            AbstractAction::Replicate { server, term, previous, last } => {
                write!(out, "{server},{term},{previous},{last}")?;
            }
            AbstractAction::Commit { term, index, acknowledged } => {
                write!(out, "{term},{index},")?;
                acknowledged.write(out)?;
            }
            AbstractAction::Apply { server, index } => write!(out, "{server},{index}")?,
        }
        out.write_str(")")
    }

    fn read(reader: &mut Reader<'_>) -> Result<AbstractAction, NotationError> {
        let kind = reader.one_of(&AbstractAction::NAMES)?;
        reader.must("(")?;

        // The numbers are offsets in `AbstractAction::NAMES`.
        let action = match kind {
            0 => AbstractAction::BumpTerm { server: first(reader)?, term: next(reader)? },
            1 => AbstractAction::BecomeCandidate { server: first(reader)?, term: next(reader)? },
            2 => AbstractAction::GrantVote {
                server: first(reader)?,
                candidate: next(reader)?,
                term: next(reader)?,
            },
            3 => AbstractAction::BecomeLeader {
                server: first(reader)?,
                term: next(reader)?,
                votes: next(reader)?,
            },
            4 => AbstractAction::LeaderAppend { term: first(reader)?, index: next(reader)? },
            5 => AbstractAction::ChangeConfiguration { term: first(reader)?, index: next(reader)? },
            6 => AbstractAction::Replicate {
                server: first(reader)?,
                term: next(reader)?,
                previous: next(reader)?,
                last: next(reader)?,
            },
            7 => AbstractAction::Commit {
                term: first(reader)?,
                index: next(reader)?,
                acknowledged: next(reader)?,
            },
            _ => AbstractAction::Apply { server: first(reader)?, index: next(reader)? },
        };
        reader.must(")")?;
        Ok(action)
    }
}

/// Reads the first argument of an abstract action.
fn first<T: Notation>(reader: &mut Reader<'_>) -> Result<T, NotationError> {
    T::read(reader)
}

/// Reads another argument of an abstract action.
fn next<T: Notation>(reader: &mut Reader<'_>) -> Result<T, NotationError> {
    reader.after(",")
}
