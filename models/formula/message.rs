//! Messages as formulas see them, with the names of Ongaro's `raft.tla` where it has them.
//!
//! An edit of the core may add a message. Reading its type is then an error, and never a verdict.
#![allow(clippy::unneeded_struct_pattern, reason = "an edit of the core may add a field")]

use crate::datum::Datum;
use crate::types::Type;
use quorate_cluster::Envelope;
use quorate_core::Message;

/// A value of `mtype`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MessageType {
    RequestVoteRequest,
    RequestVoteResponse,
    AppendEntriesRequest,
    AppendEntriesResponse,
    PreVoteRequest,
    PreVoteResponse,
    InstallSnapshotRequest,
    TimeoutNowRequest,
}

/// The names of the [`MessageType`]s, in their order.
pub(crate) const MESSAGE_TYPES: [&str; 8] = [
    "RequestVoteRequest",
    "RequestVoteResponse",
    "AppendEntriesRequest",
    "AppendEntriesResponse",
    "PreVoteRequest",
    "PreVoteResponse",
    "InstallSnapshotRequest",
    "TimeoutNowRequest",
];

pub(crate) const MESSAGE_TYPE: Type = Type::Named("MessageType", &MESSAGE_TYPES);

const UNKNOWN: &str = "formulas do not know this message of an edited core; give it a type and \
                       fields in models/formula/message.rs";

/// Returns the type of a message, unless an edit of the core has added it.
pub(crate) const fn type_of(envelope: &Envelope) -> Option<MessageType> {
    Some(match envelope.message {
        Message::RequestVote { .. } => MessageType::RequestVoteRequest,
        Message::VoteGranted { .. } => MessageType::RequestVoteResponse,
        Message::AppendEntries { .. } => MessageType::AppendEntriesRequest,
        Message::AppendAccepted { .. }
        | Message::AppendRejected { .. }
        | Message::StaleTerm { .. } => MessageType::AppendEntriesResponse,
        Message::RequestPreVote { .. } => MessageType::PreVoteRequest,
        Message::PreVoteGranted { .. } => MessageType::PreVoteResponse,
        Message::InstallSnapshot { .. } => MessageType::InstallSnapshotRequest,
        Message::TimeoutNow { .. } => MessageType::TimeoutNowRequest,
        #[allow(unreachable_patterns, reason = "an edit of the core may add a message")]
        _ => return None,
    })
}

/// Returns the fields of all messages, with their types.
pub(crate) fn fields() -> impl Iterator<Item = (&'static str, Type)> {
    let fields = [
        ("mtype", MESSAGE_TYPE),
        ("msource", Type::Server),
        ("mdest", Type::Server),
        ("mterm", Type::Int),
        ("mlastLogIndex", Type::Int),
        ("mlastLogTerm", Type::Int),
        ("mvoteGranted", Type::Bool),
        ("mprevLogIndex", Type::Int),
        ("mprevLogTerm", Type::Int),
        ("mentries", Type::entry().sequence()),
        ("mcommitIndex", Type::Int),
        ("msuccess", Type::Bool),
        ("mmatchIndex", Type::Int),
        ("mlastIncludedIndex", Type::Int),
        ("mlastIncludedTerm", Type::Int),
    ];
    fields.into_iter()
}

/// Returns a field of a message, or the reason why it has none of that name.
pub(crate) fn field<'a>(message: &Datum<'a>, name: &str) -> Result<Datum<'a>, String> {
    let Datum::Message(envelope) = *message else { unreachable!("the type is a message") };
    let known_type = || type_of(envelope).ok_or(UNKNOWN);

    match (name, &envelope.message) {
        ("mtype", _) => Ok(Datum::Scalar(known_type()? as i64)),
        ("msource", _) => Ok(Datum::server(Some(envelope.from))),
        ("mdest", _) => Ok(Datum::server(Some(envelope.to))),
        // The envelope has the term of the request, but `raft.tla` answers with its own term.
        ("mterm", Message::StaleTerm { current, .. }) => Ok(Datum::number(current.0)),
        ("mterm", _) => Ok(Datum::number(envelope.term.0)),
        _ => {
            let of = MESSAGE_TYPES[known_type()? as usize];
            let missing = || format!("{of} has no field `{name}`; test `mtype` first");
            field_of_type(envelope, name).ok_or_else(missing)
        }
    }
}

/// Returns a field that only some types have.
fn field_of_type<'a>(envelope: &'a Envelope, name: &str) -> Option<Datum<'a>> {
    Some(match &envelope.message {
        Message::RequestVote { last, .. } | Message::RequestPreVote { last, .. } => match name {
            "mlastLogIndex" => Datum::number(last.index.0),
            "mlastLogTerm" => Datum::number(last.term.0),
            _ => return None,
        },
        Message::VoteGranted { .. } | Message::PreVoteGranted { .. } => match name {
            "mvoteGranted" => Datum::truth(true),
            _ => return None,
        },
        Message::AppendEntries { previous, entries, commit_index, .. } => match name {
            "mprevLogIndex" => Datum::number(previous.index.0),
            "mprevLogTerm" => Datum::number(previous.term.0),
            "mentries" => Datum::list(entries.iter().map(Datum::Entry).collect()),
            "mcommitIndex" => Datum::number(commit_index.0),
            _ => return None,
        },
        Message::AppendAccepted { match_index, .. } => match name {
            "msuccess" => Datum::truth(true),
            "mmatchIndex" => Datum::number(match_index.0),
            _ => return None,
        },
        Message::AppendRejected { .. } | Message::StaleTerm { .. } => match name {
            "msuccess" => Datum::truth(false),
            "mmatchIndex" => Datum::number(0),
            _ => return None,
        },
        Message::InstallSnapshot(snapshot) => match name {
            "mlastIncludedIndex" => Datum::number(snapshot.last.index.0),
            "mlastIncludedTerm" => Datum::number(snapshot.last.term.0),
            _ => return None,
        },
        _ => return None,
    })
}
