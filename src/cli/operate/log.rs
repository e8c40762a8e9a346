//! `quorate log`: prints a write-ahead log and verifies that it is intact. It never modifies the
//! log.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::LongReport;
use quorate_kv::versions;
use quorate_kv::{Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Extension};
use quorate_peers::sessions::{RequestId, SessionOperation};
use quorate_server::{LogCommand, with_options};
use quorate_wal::{RealFiles, Verdict, inspect_any};
use std::io::{self, Write};
use std::path::PathBuf;

/// The number of bytes shown of each key or value.
const SHOWN: usize = 64;

/// Print a server's log and verify that it is intact
#[derive(clap::Args)]
pub(crate) struct LogArguments {
    /// The server's data directory (--data)
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

pub(crate) fn run(arguments: &LogArguments) -> Result<Exit, Failure> {
    let directory = &arguments.directory;
    if !directory.is_dir() {
        let what = if directory.exists() { "a file" } else { "no such directory" };
        let message = format!(
            "{}: {what}; expected the --data of a server; try quorate help log",
            directory.display()
        );
        return Err(Failure::new(Exit::NoInput, message));
    }
    let mut out = LongReport::default();
    let verdict = inspect_any::<LogCommand, _>(RealFiles, directory, &numbered, &mut out).and_then(
        |verdict| {
            writeln!(out, "{}", with_options(&verdict))?;
            out.flush().map(|()| verdict)
        },
    );
    match verdict {
        Ok(Verdict::Sound { .. } | Verdict::Torn { .. }) => Ok(Exit::Holds),
        Ok(Verdict::Refused(_)) => Ok(Exit::BadData),
        // A closed pipe is not an error.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(Exit::Holds),
        Err(error) => {
            Err(Failure::new(Exit::CannotWrite, format_args!("standard output: {error}")))
        }
    }
}

/// Formats a command and its sequence number within a session, in client syntax.
fn numbered(entry: &LogCommand) -> String {
    match entry.operation() {
        SessionOperation::LimitReplies(None) => "default limit of kept replies".into(),
        SessionOperation::LimitReplies(Some(bytes)) => {
            format!("limit of kept replies: {bytes} bytes")
        }
        SessionOperation::SetSecret(_) => "secret of the sessions".into(),
        SessionOperation::Register { .. } => "SESSION".into(),
        SessionOperation::Execute(None, command) => text_of(command),
        SessionOperation::Execute(Some(RequestId { session, number, received }), command) => {
            format!("ONCE {session} {number} {received} {}", text_of(command))
        }
    }
}

/// Formats a command in client syntax.
fn text_of(command: &Command) -> String {
    if let Some(extension) = command.extension() {
        return extension_text(&extension);
    }
    match command {
        Command::Set { key, value, condition, get } => set(key, value, condition, *get),
        Command::SetIfAbsent { key, value } => format!("SETNX {} {}", text(key), text(value)),
        Command::SetMany(pairs) => {
            let pairs = pairs.iter().map(|(key, value)| format!(" {} {}", text(key), text(value)));
            format!("MSET{}", pairs.collect::<String>())
        }
        Command::Delete(keys) => {
            format!("DEL{}", keys.iter().map(|key| format!(" {}", text(key))).collect::<String>())
        }
        Command::Add { key, amount } => format!("INCRBY {} {amount}", text(key)),
        Command::Append { .. } if command.version() > versions::PLAIN => {
            format!("refused at version {}", command.version() - 1)
        }
        Command::Append { key, value, .. } => format!("APPEND {} {}", text(key), text(value)),
        Command::SetExpiring { key, value, condition, get, deadline } => {
            let option = deadline.map_or_else(|| "KEEPTTL".into(), expiry_option);
            format!("{} {option}", set(key, value, condition, *get))
        }
        Command::SetDeadline { key, deadline: None, .. } => format!("PERSIST {}", text(key)),
        Command::SetDeadline { key, deadline: Some(deadline), condition, .. } => {
            let (name, time) = match deadline.expiry {
                Expiry::After(time) => ("PEXPIRE", time),
                Expiry::At(time) => ("PEXPIREAT", time),
            };
            format!("{name} {} {time}{}", text(key), deadline_option(*condition))
        }
        Command::Expire { now } => format!("time {now}"),
        Command::DeleteIfEqual { key, value } => {
            format!("DELEX {} IFEQ {}", text(key), text(value))
        }
    }
}

/// Formats a command of version 2 or later. A transaction shows its writes.
fn extension_text(extension: &Extension) -> String {
    match extension {
        Extension::Transaction(transaction) | Extension::Guarded(_, transaction) => {
            let writes = transaction.commands().map(|command| format!("{}; ", text_of(command)));
            let flush = if transaction.flushes() { " with FLUSHDB" } else { "" };
            format!("MULTI; {}EXEC{flush}", writes.collect::<String>())
        }
        Extension::Flush => "FLUSHDB".into(),
        Extension::ResetTime => "RESETTIME".into(),
        Extension::TrackChanges | Extension::TrackKeys => "first WATCH".into(),
        Extension::Refusal(error) => format!("refused with {error:?}"),
        other => format!("{other:?}"),
    }
}

fn set(key: &Bytes, value: &Bytes, condition: &Condition, get: bool) -> String {
    let condition = match condition {
        Condition::Always => String::new(),
        Condition::IfAbsent => " NX".into(),
        Condition::IfPresent => " XX".into(),
        Condition::IfEqual(expected) => format!(" IFEQ {}", text(expected)),
    };
    let get = if get { " GET" } else { "" };
    format!("SET {} {}{condition}{get}", text(key), text(value))
}

/// Formats a deadline as an option of SET or GETEX.
fn expiry_option(deadline: Deadline) -> String {
    match deadline.expiry {
        Expiry::After(time) => format!("PX {time}"),
        Expiry::At(time) => format!("PXAT {time}"),
    }
}

/// Formats the condition of a deadline as options of EXPIRE.
fn deadline_option(condition: DeadlineCondition) -> &'static str {
    match condition {
        DeadlineCondition::Always => "",
        DeadlineCondition::IfNone => " NX",
        DeadlineCondition::IfSome => " XX",
        DeadlineCondition::IfLater => " GT",
        DeadlineCondition::IfEarlier => " LT",
        DeadlineCondition::IfSomeAndEarlier => " XX LT",
    }
}

/// Formats bytes as text. Long values are truncated and followed by their length.
fn text(bytes: &Bytes) -> String {
    match bytes.get(..SHOWN) {
        Some(first) if bytes.len() > SHOWN => {
            format!("\"{}\"...({} bytes)", first.escape_ascii(), bytes.len())
        }
        _ => format!("\"{}\"", bytes.escape_ascii()),
    }
}
