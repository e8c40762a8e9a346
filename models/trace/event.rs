//! The lines after the header: the events of servers, and the end mark.

use crate::header::{Changes, Header};
use crate::ignored::Origin;
use crate::json::{Field, Fields};
use crate::logs::Entry;
use crate::refusal::Refusal;
use quorate_core::{Configuration, Index, LogPosition, ServerId, Term};

/// A line after the header.
pub(crate) enum Line {
    Event(ServerId, Event),
    /// The header again, from a process that has restarted.
    RepeatedHeader,
    /// The end mark. It may name a server, which then needs no other line.
    End(Option<ServerId>),
}

/// What a server reports.
pub(crate) enum Event {
    /// Its memory after an input.
    State(State),
    /// Its memory after a start, as read from the disk.
    Restart(State),
    /// Its states up to a number are durable, or all of them.
    Sync(Option<u64>),
    Apply(Index, Entry),
    SendVote {
        term: Term,
        candidate: ServerId,
    },
    SendAck {
        term: Term,
        index: Index,
    },
}

impl Event {
    /// Returns the end of the snapshot with which its log begins.
    pub(crate) fn snapshot(&self) -> Option<LogPosition> {
        let (Event::State(state) | Event::Restart(state)) = self else { return None };
        if let Base::Snapshot(last) = state.base { Some(last) } else { None }
    }

    /// Returns the configuration of that snapshot, if the log can say whether it is right.
    pub(crate) fn snapshot_configuration(&self) -> Option<Option<&Configuration>> {
        let (Event::State(state) | Event::Restart(state)) = self else { return None };
        state.in_snapshot.as_ref().map(Option::as_deref)
    }
}

/// The memory of a server.
pub(crate) struct State {
    pub(crate) seq: Option<u64>,
    pub(crate) term: Term,
    pub(crate) vote: Option<ServerId>,
    pub(crate) role: Role,
    pub(crate) commit: Index,
    /// The configuration that it declares, which is `Some(None)` if it knows no voters.
    pub(crate) declared: Option<Option<Box<Configuration>>>,
    /// The same for the configuration of its snapshot, if changes take effect when they are appended.
    pub(crate) in_snapshot: Option<Option<Box<Configuration>>>,
    /// The log up to `entries`.
    pub(crate) base: Base,
    pub(crate) entries: Vec<Entry>,
}

/// The beginning of a log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Base {
    /// The whole log of the previous state.
    Unchanged,
    /// The log of the previous state, up to an index.
    Kept(Index),
    /// The committed entries up to a position.
    Snapshot(LogPosition),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Role {
    Follower,
    Candidate,
    Leader,
}

const ROLES: [(&str, Role); 3] =
    [("follower", Role::Follower), ("candidate", Role::Candidate), ("leader", Role::Leader)];

impl Role {
    pub(crate) fn name(self) -> &'static str {
        ROLES[self as usize].0
    }
}

const DUMMY: &str = r#"entries: the first has term 0, like a dummy; if its index is 0, leave it out; if it is 1, add "entries":[{"term":0}] to the header"#;

/// Reads the fields of one kind of event.
type Reader = fn(&Fields<'_>, &mut Header) -> Result<Event, Refusal>;

/// The values of `event`. The end mark has no fields.
const EVENTS: [(&str, Option<Reader>); 7] = [
    ("state", Some(|fields, header| state(fields, header).map(Event::State))),
    ("sync", Some(|fields, _| fields.seq.optional_number("seq").map(Event::Sync))),
    ("send", Some(send)),
    ("apply", Some(apply)),
    ("restart", Some(restart)),
    ("membership", Some(membership)),
    ("end", None),
];

impl Line {
    pub(crate) fn parse(line: &str, header: &mut Header) -> Result<Line, Refusal> {
        let fields = Fields::parse(line)?;
        if fields.event.is_empty() && !fields.format.is_empty() {
            header.check_repetition(line)?;
            return Ok(Line::RepeatedHeader);
        }
        let mut server = || header.server(&fields.server, "server");
        match fields.event.word("event", &EVENTS)? {
            Some(read) => Ok(Line::Event(server()?, read(&fields, header)?)),
            None => Ok(Line::End((!fields.server.is_empty()).then(server).transpose()?)),
        }
    }
}

fn state(fields: &Fields<'_>, header: &mut Header) -> Result<State, Refusal> {
    let declares = header.has_configuration(&fields.configuration, Changes::OnApply)?;
    let declared = declares.then(|| header.members(&fields.configuration)).transpose()?;
    header.expect_initial_voters(&fields.configuration);

    let seq = fields.seq.optional_number("seq")?;
    let term = Term(fields.term.number("term")?);
    let vote = vote(&fields.vote, header)?;
    let role = fields.role.word("role", &ROLES)?;
    let commit = index(&fields.commit, "commit")?;
    let base = base(fields)?;
    let entries = entries(fields, base, header)?;
    let declared = declared.map(|declared| declared.map(Box::new));
    let in_snapshot = match &fields.snapshot {
        Some(snapshot)
            if header.changes == Changes::OnAppend && !snapshot.configuration.is_empty() =>
        {
            Some(header.members_in_snapshot(&snapshot.configuration)?.map(Box::new))
        }
        _ => None,
    };
    Ok(State { seq, term, vote, role, commit, declared, in_snapshot, base, entries })
}

/// Reads an index, which is 0 before the first entry.
fn index(field: &Field<'_>, name: &str) -> Result<Index, Refusal> {
    if matches!(field, Field::Other(number) if number.as_i64() == Some(-1)) {
        return Err(field.refused(name, "0; if your first entry has index 0, add 1 to each index"));
    }
    field.number(name).map(Index)
}

fn entries(fields: &Fields<'_>, base: Base, header: &mut Header) -> Result<Vec<Entry>, Refusal> {
    let after = match base {
        Base::Unchanged => return Ok(Vec::new()),
        Base::Kept(keep) => keep,
        Base::Snapshot(last) => last.index,
    };
    if let (Base::Snapshot(last), Some(snapshot)) = (base, &fields.snapshot) {
        header.ignored.note_snapshot(last.index, last.term, snapshot);
        if header.is_after_bootstrap(last.index) {
            header.expect_initial_voters(&snapshot.configuration);
        }
    }

    // No leader has term 0. A wrong guess at the index of a dummy would shift all others.
    let entries = header.entries(fields, after)?;
    let is_first = after == Index::ZERO && header.entries.is_empty();
    if is_first && entries.first().is_some_and(|entry| entry.term == Term::ZERO) {
        return Err(Refusal::Malformed(DUMMY.into()));
    }
    Ok(entries)
}

fn vote(field: &Field<'_>, header: &mut Header) -> Result<Option<ServerId>, Refusal> {
    if *field == Field::Null {
        return Ok(None);
    }
    let means_nobody = |name: &str| ["", "0", "-1"].contains(&name) && header.find(name).is_none();
    if field.name().as_deref().is_none_or(means_nobody) {
        return Err(field.refused("vote", "the name of a server, or null"));
    }
    header.server(field, "vote").map(Some)
}

fn base(fields: &Fields<'_>) -> Result<Base, Refusal> {
    let malformed = |why: &str| Err(Refusal::Malformed(why.to_owned()));
    let has_entries = fields.entries.as_ref().is_some_and(Option::is_some);
    match (fields.keep.optional_number("keep")?, &fields.snapshot) {
        (Some(_), Some(_)) => malformed("keep: together with snapshot; expected one of them"),
        (None, None) if has_entries => {
            malformed("keep: none; expected the index after which the entries follow")
        }
        (None, None) => Ok(Base::Unchanged),
        _ if fields.entries.is_none() => malformed("entries: none; expected a list, such as []"),
        (Some(keep), None) => Ok(Base::Kept(Index(keep))),
        (None, Some(snapshot)) => Ok(Base::Snapshot(LogPosition {
            term: Term(snapshot.term.number("term of the snapshot")?),
            index: Index(snapshot.index.number("index of the snapshot")?),
        })),
    }
}

fn restart(fields: &Fields<'_>, header: &mut Header) -> Result<Event, Refusal> {
    let state = state(fields, header)?;
    if state.base == Base::Unchanged {
        return Err(fields.keep.refused("keep", "0, and the entries that the server has read"));
    }
    if header.changes == Changes::OnApply && state.declared.is_none() {
        return Err(fields.configuration.refused(
            "configuration",
            r#"the one that the server starts with, like {"voters":["a","b"]}"#,
        ));
    }
    Ok(Event::Restart(state))
}

fn send(fields: &Fields<'_>, header: &mut Header) -> Result<Event, Refusal> {
    let is_vote = fields.kind.word("type", &[("vote", true), ("ack", false)])?;
    let term = Term(fields.term.number("term")?);
    Ok(match is_vote {
        true => Event::SendVote { term, candidate: header.server(&fields.to, "to")? },
        false => Event::SendAck { term, index: index(&fields.index, "index")? },
    })
}

fn apply(fields: &Fields<'_>, header: &mut Header) -> Result<Event, Refusal> {
    let index = Index(fields.index.number("index")?);
    if index == Index::ZERO {
        return Err(fields
            .index
            .refused("index", "1 for the first entry; if yours has 0, add 1 to each index"));
    }
    let missing = || Field::Absent.refused("entry", r#"an object like {"term":1,"value":"x"}"#);
    let entry = fields.entry.as_ref().ok_or_else(missing)?;
    Ok(Event::Apply(index, header.entry(Origin::Apply, entry, index)?))
}

fn membership(fields: &Fields<'_>, header: &mut Header) -> Result<Event, Refusal> {
    Err(match header.changes {
        Changes::Never => Refusal::Unsupported(
            "membership changes are not supported in version 1; use version 2".into(),
        ),
        _ => fields.event.refused("event", "the field configuration instead, in version 2"),
    })
}
