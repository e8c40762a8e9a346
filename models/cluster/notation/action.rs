//! The notation of actions: the kind of action, followed by its arguments.

use super::reader::write_field;
use super::{Notation, NotationError, Reader, Written};
use crate::{Action, ActionKind, InvalidAction};
use core::fmt;
use quorate_core::RequestId;

impl Notation for Action {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        out.write_str(self.name())?;
        match self {
            Action::ElectionTimeout(server)
            | Action::HeartbeatTimeout(server)
            | Action::Wipe(server) => write!(out, " {server}"),
            Action::Deliver(envelope) | Action::Duplicate(envelope) | Action::Drop(envelope) => {
                out.write_str(" ")?;
                envelope.write(out)
            }
            Action::Sync { server, count } => write!(out, " {server} {count}"),
            Action::Crash { server, keep } => {
                write!(out, " {server}")?;
                write_field(out, "keep", keep)
            }
            Action::Propose { server, requests } => {
                write!(out, " {server} ")?;
                for (place, request) in requests.iter().enumerate() {
                    write!(out, "{}{request}", if place == 0 { "" } else { "," })?;
                }
                Ok(())
            }
            Action::Read { server, request } => write!(out, " {server} {request}"),
            Action::Cut { from, to } => write!(out, " {from}>{to}"),
            Action::Heal => Ok(()),
            Action::Change { server, next } => {
                write!(out, " {server} ")?;
                next.write(out)
            }
            Action::Compact { server, index } => write!(out, " {server} {index}"),
            Action::Transfer { server, successor } => {
                write!(out, " {server} ")?;
                successor.write(out)
            }
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Action, NotationError> {
        let kinds: Vec<ActionKind> = ActionKind::all().collect();
        let names: Vec<&str> = ActionKind::all().map(ActionKind::name).collect();
        let kind = kinds[reader.one_of(&names)?];
        if kind != ActionKind::Heal {
            reader.space()?;
        }

        Ok(match kind {
            ActionKind::ElectionTimeout => Action::ElectionTimeout(Notation::read(reader)?),
            ActionKind::HeartbeatTimeout => Action::HeartbeatTimeout(Notation::read(reader)?),
            ActionKind::Deliver => Action::Deliver(Notation::read(reader)?),
            ActionKind::Duplicate => Action::Duplicate(Notation::read(reader)?),
            ActionKind::Drop => Action::Drop(Notation::read(reader)?),
            ActionKind::Sync => {
                Action::Sync { server: Notation::read(reader)?, count: reader.after(" ")? }
            }
            ActionKind::Crash => {
                Action::Crash { server: Notation::read(reader)?, keep: reader.after(" keep=")? }
            }
            ActionKind::Propose => {
                let server = Notation::read(reader)?;
                let mut requests: Vec<RequestId> = vec![reader.after(" ")?];
                while reader.take(",") {
                    requests.push(Notation::read(reader)?);
                }
                Action::Propose { server, requests }
            }
            ActionKind::Read => {
                Action::Read { server: Notation::read(reader)?, request: reader.after(" ")? }
            }
            ActionKind::Cut => {
                Action::Cut { from: Notation::read(reader)?, to: reader.after(">")? }
            }
            ActionKind::Heal => Action::Heal,
            ActionKind::Change => {
                Action::Change { server: Notation::read(reader)?, next: reader.after(" ")? }
            }
            ActionKind::Transfer => {
                Action::Transfer { server: Notation::read(reader)?, successor: reader.after(" ")? }
            }
            ActionKind::Compact => {
                Action::Compact { server: Notation::read(reader)?, index: reader.after(" ")? }
            }
            ActionKind::Wipe => Action::Wipe(Notation::read(reader)?),
        })
    }
}

impl fmt::Display for InvalidAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InvalidAction::NoSuchServer(server) => write!(f, "there is no server {server}"),
            InvalidAction::NotInFlight(envelope) => {
                write!(f, "not in flight: {}", Written(envelope))
            }
            InvalidAction::IsCut(from, to) => write!(f, "nothing arrives from {from} at {to}: cut"),
            InvalidAction::Writes { named, pending_writes } => {
                write!(f, "writes named: {named}; pending: {pending_writes}")
            }
            InvalidAction::Request { named, next } => {
                write!(f, "request {named} named; the next one is {next}")
            }
            InvalidAction::Compaction { named, last_applied, .. } => write!(
                f,
                "the snapshot ends at index {named}, but must end at most at the last applied \
                 index, {last_applied}"
            ),
            InvalidAction::NoRequest => write!(f, "no request named"),
            InvalidAction::WrongNetwork(kind) => {
                write!(f, "a network of kind {kind} has no such action")
            }
        }
    }
}

impl core::error::Error for InvalidAction {}
