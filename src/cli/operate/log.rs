//! `quorate log`: prints a write-ahead log and verifies the files that a start needs. It never
//! modifies them.
//!
//! The command takes no lock, so a running server can remove or extend a file while it is read. That
//! looks like damage. But damage stays where it is, so a fault counts only if the next reading finds
//! it again.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{LongReport, unwritable_output};
use quorate_kv::versions;
use quorate_kv::{Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Extension};
use quorate_peers::sessions::{RequestId, SessionOperation};
use quorate_replica::address_history::AddressHistory;
use quorate_server::{LogCommand, with_options};
use quorate_wal::{RealFiles, Verdict, WalError, inspect_any};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The number of bytes shown of each key or value.
const SHOWN: usize = 64;

/// How often a log is read again before the command gives up.
const MAX_REREADINGS: usize = 5;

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
    let exit = report(&mut out, |listing| read(directory, listing)).map_err(unwritable_output)?;
    out.flush().map_err(unwritable_output)?;
    Ok(exit)
}

/// Lists a log, and judges it together with its snapshot and its address history.
fn read(directory: &Path, listing: &mut dyn Write) -> io::Result<Verdict> {
    let verdict = inspect_any::<LogCommand, _>(RealFiles, directory, &numbered, listing)?;
    if matches!(verdict, Verdict::Refused(_)) {
        return Ok(verdict);
    }
    Ok(AddressHistory::read(&RealFiles, directory).map_or_else(Verdict::Refused, |_| verdict))
}

/// Writes the listing of the first reading, and the first verdict that counts.
fn report(
    out: &mut dyn Write,
    mut read: impl FnMut(&mut dyn Write) -> io::Result<Verdict>,
) -> io::Result<Exit> {
    let mut verdict = read(out)?;
    let mut rereadings = 0;
    while let Some(fault) = unconfirmed_fault(&verdict) {
        if rereadings == MAX_REREADINGS {
            writeln!(out, "INCOMPLETE: the log keeps changing; try again when its server is idle")?;
            return Ok(Exit::Incomplete);
        }

        rereadings += 1;
        verdict = read(&mut io::sink())?;
        if unconfirmed_fault(&verdict) == Some(fault) {
            break;
        }
        writeln!(out, "the log has changed while it was read, so it was verified again")?;
    }

    writeln!(out, "{}", with_options(&verdict))?;
    Ok(match verdict {
        Verdict::Sound { .. } | Verdict::Torn { .. } => Exit::Holds,
        Verdict::Refused(_) => Exit::BadData,
    })
}

/// Returns the fault of a refused log, if a running server could explain it.
fn unconfirmed_fault(verdict: &Verdict) -> Option<String> {
    let Verdict::Refused(error) = verdict else { return None };
    match error {
        // An error of the disk counts, even if the next reading would succeed.
        WalError::Io { source, .. } if source.kind() != io::ErrorKind::NotFound => None,
        _ => Some(error.fault()),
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

#[test]
fn a_fault_counts_if_it_stays_or_comes_from_the_disk() {
    let exit_after = |verdicts: Vec<Verdict>| {
        let mut verdicts = verdicts.into_iter();
        report(&mut io::sink(), |_| Ok(verdicts.next().expect("a reading"))).expect("written")
    };
    let unreadable = |file: usize, kind: io::ErrorKind| {
        let path = file.to_string().into();
        Verdict::Refused(WalError::Io { doing: "read", path, source: kind.into() })
    };
    let missing = |file| unreadable(file, io::ErrorKind::NotFound);
    let sound = || Verdict::Sound { batches: 1, is_sealed: true };

    assert_eq!(exit_after(vec![missing(1), missing(2), sound()]), Exit::Holds);
    assert_eq!(exit_after(vec![missing(1), missing(2), missing(2)]), Exit::BadData);
    assert_eq!(exit_after(vec![unreadable(1, io::ErrorKind::Other), sound()]), Exit::BadData);
    assert_eq!(exit_after((0..=MAX_REREADINGS).map(missing).collect()), Exit::Incomplete);
}
