//! A read-only view of a log, for operators.
//!
//! Inspection takes no lock and writes nothing. It shows every batch with a valid checksum, even
//! after damage. Its verdict is the result that opening the log would have. For operators, it
//! includes the snapshot with which the log begins.

use crate::base::{Base, Bounds};
use crate::chain::{Chain, Link};
use crate::directory::{Contents, Directory};
use crate::error::WalError;
use crate::files::Files;
use crate::format::{BatchKind, Place, SegmentHeader};
use crate::identity::Identity;
use crate::record::{Compaction, Record, Write, recorded_snapshots};
use crate::recovery::{check_beginning, check_end, check_numbers, corrupt, records, unreadable};
use crate::replay::Replay;
use crate::scan::{ScannedBatch, scan};
use crate::snapshots::SnapshotFiles;
use quorate_core::{
    Addresses, Entry, Founders, Index, LogPosition, Member, Membership, Payload, ServerId, Snapshot,
};
use serde::de::DeserializeOwned;
use std::cmp;
use std::fmt;
use std::io;
use std::path::Path;

/// A line break, and the indentation of records.
const NEXT_LINE: &str = "\n             ";

/// The result of opening the log.
#[derive(Debug)]
pub enum Verdict {
    /// The log is intact.
    Sound {
        /// The number of valid batches.
        batches: u64,
        /// Whether the last batch is sealed, so that damage to it would be noticed.
        is_sealed: bool,
    },
    /// The last write is torn. Opening the log trims it.
    Torn {
        /// The number of valid batches.
        batches: u64,
    },
    /// The log is refused.
    Refused(WalError),
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Sound { batches, is_sealed: true } => write!(f, "sound: {batches} batches"),
            Verdict::Sound { batches, is_sealed: false } => write!(
                f,
                "sound: {batches} batches, the last one not sealed: damage to it would look like a torn write"
            ),
            Verdict::Torn { batches } => {
                write!(f, "sound: {batches} batches, and a torn write that will be trimmed")
            }
            Verdict::Refused(error) => write!(f, "REFUSED: {error}"),
        }
    }
}

/// Prints a log with a line for each segment, batch and write, and the verdict at the end. `show`
/// formats a command. The first readable segment determines the owner.
///
/// # Errors
/// If the output cannot be written. Errors of the log are part of the verdict.
pub fn inspect<C: DeserializeOwned, F: Files>(
    files: F,
    directory: &Path,
    show: &dyn Fn(&C) -> String,
    out: &mut dyn io::Write,
) -> io::Result<Verdict> {
    let verdict = examine(files, directory, show, out, Scope::OwnLog)?;
    writeln!(out, "{verdict}")?;
    Ok(verdict)
}

/// Prints a log like [`inspect`], but without its verdict, and also verifies the checksums of its
/// snapshot. The log may be that of another program, whose commands do not decode. Of such a log,
/// only the checksums and the order of the batches are verified.
///
/// # Errors
/// As for [`inspect`].
pub fn inspect_any<C: DeserializeOwned, F: Files>(
    files: F,
    directory: &Path,
    show: &dyn Fn(&C) -> String,
    out: &mut dyn io::Write,
) -> io::Result<Verdict> {
    examine(files, directory, show, out, Scope::AnyLogAndItsSnapshot)
}

/// What an inspection judges.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// The segments, whose commands must decode.
    OwnLog,
    /// The segments, whose commands may be those of another program, and the snapshot that they name.
    AnyLogAndItsSnapshot,
}

fn examine<C: DeserializeOwned, F: Files>(
    files: F,
    directory: &Path,
    show: &dyn Fn(&C) -> String,
    out: &mut dyn io::Write,
    scope: Scope,
) -> io::Result<Verdict> {
    let directory = Directory { files, path: directory.into() };
    let contents = match directory.contents() {
        Ok(contents) => contents,
        Err(error) => return Ok(Verdict::Refused(error)),
    };
    let mut inspection = Inspection {
        identity: first_identity(&directory, &contents),
        chain: Chain::new(contents.segments.first().copied().unwrap_or(1)),
        directory,
        replay: Replay::new(),
        is_torn: false,
        snapshot: LogPosition::default(),
        may_be_foreign: scope == Scope::AnyLogAndItsSnapshot,
        is_foreign: false,
        refusal: None,
        show,
    };

    let complete = check_numbers(&inspection.directory, &contents);
    inspection.note_refusal(complete);
    for number in &contents.segments {
        inspection.inspect_segment(*number, out)?;
    }

    // A running server may have created another segment meanwhile.
    let complete = check_end(&inspection.directory, &inspection.chain);
    inspection.note_refusal(complete);
    if inspection.is_foreign {
        writeln!(out, "the commands are those of another program, or of a newer release")?;
        // The replay has ended at the first batch that does not decode.
        inspection.replay.lacks_beginning = inspection.snapshot.index == Index::ZERO;
    }
    let complete = check_beginning(&inspection.directory, &contents, &inspection.replay);
    inspection.note_refusal(complete);
    if scope == Scope::AnyLogAndItsSnapshot && inspection.refusal.is_none() {
        let intact = SnapshotFiles::of(&inspection.directory).verify(inspection.snapshot);
        inspection.note_refusal(intact);
    }

    for name in contents.temporary {
        writeln!(out, "{name}: not finished, will be removed")?;
    }
    Ok(inspection.verdict())
}

fn format_vote(voted_for: Option<ServerId>) -> String {
    voted_for.map_or_else(|| "-".into(), |server| server.to_string())
}

/// Formats a server with its log and its addresses.
fn format_member(kind: &str, Member { id, log, addresses }: &Member) -> String {
    let Addresses { peers, clients, http } = addresses;
    let http = http.as_ref().map_or_else(|| "-".into(), |http| format!("{http:?}"));
    format!("{kind} {id}, log {log}, peers {peers:?}, clients {clients:?}, http {http}")
}

/// Returns the identity in the first readable segment.
fn first_identity<F: Files>(directory: &Directory<F>, contents: &Contents) -> Option<Identity> {
    contents.segments.iter().find_map(|number| {
        let bytes = directory.read(*number).ok()?;
        SegmentHeader::decode(&bytes).ok().map(|header| header.identity)
    })
}

/// The state of an inspection.
struct Inspection<'a, C, F> {
    directory: Directory<F>,
    identity: Option<Identity>,
    chain: Chain,
    replay: Replay<C>,
    is_torn: bool,
    /// The last entry of the newest snapshot that the batches so far have recorded.
    snapshot: LogPosition,
    /// Whether the log may be that of another program, whose commands do not decode.
    may_be_foreign: bool,
    /// Whether such commands have been found.
    is_foreign: bool,
    /// The first reason to refuse the log.
    refusal: Option<WalError>,
    show: &'a dyn Fn(&C) -> String,
}

impl<C: DeserializeOwned, F: Files> Inspection<'_, C, F> {
    fn note_refusal(&mut self, result: Result<(), WalError>) {
        if let (Err(error), None) = (result, &self.refusal) {
            self.refusal = Some(error);
        }
    }

    fn inspect_segment(&mut self, number: u64, out: &mut dyn io::Write) -> io::Result<()> {
        let name = self.directory.segment(number);
        let name = name.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let bytes = match self.directory.read(number) {
            Ok(bytes) => bytes,
            Err(error) => {
                writeln!(out, "{name}: {error}")?;
                self.note_refusal(Err(error));
                return Ok(());
            }
        };

        let (owner, log) = (self.identity.as_ref()).map(|me| (&me.owner, me.log)).unzip();
        match self.directory.check_header(number, &bytes, owner, log) {
            Ok(SegmentHeader { identity: Identity { owner, log }, length, .. }) => {
                writeln!(out, "{name}: {length} bytes, log {log} of {owner}")?;
            }
            Err(error @ WalError::Format { found, .. }) => {
                writeln!(out, "{name}: {} bytes, log format {found}", bytes.len())?;
                self.note_refusal(Err(error));
            }
            Err(error) => {
                writeln!(out, "{name}: {} bytes, DAMAGED: {}", bytes.len(), error.fault())?;
                self.note_refusal(Err(error));
            }
        }

        if let Some(me) = self.identity.clone() {
            for found in scan(&bytes, number, me.log) {
                self.inspect_batch(&found, &me, out)?;
            }
        }
        self.is_torn |= self.chain.is_torn_in(number, &bytes);
        Ok(())
    }

    fn inspect_batch(
        &mut self,
        found: &ScannedBatch<'_>,
        me: &Identity,
        out: &mut dyn io::Write,
    ) -> io::Result<()> {
        let Place { offset, .. } = found.place;
        let number = found.header.number;
        let content = match (found.is_intact, found.header.kind) {
            (false, _) => format!("batch {number}: DAMAGED"),
            (true, BatchKind::Records) => format!("batch {number}: {} bytes", found.header.length),
            (true, BatchKind::Closing) => format!("batch {number}: closes the segment"),
            (true, BatchKind::Seal) => "seal".into(),
        };
        writeln!(out, "  {offset:>10} {content}")?;

        let link = self.chain.add(found);
        // After a refusal or an undecoded batch, the replay has a gap, so records are only printed.
        let counts = matches!(link, Ok(Link::Next)) && self.refusal.is_none() && !self.is_foreign;
        let linked = link.map(|_| ()).map_err(|damage| corrupt(&self.directory, damage));
        self.note_refusal(linked);
        if !found.is_intact {
            return Ok(());
        }

        for last in recorded_snapshots(found.content) {
            self.snapshot = cmp::max_by_key(self.snapshot, last, |last| last.index);
        }

        let records = match records::<C, F>(&self.directory, found) {
            Ok(records) => records,
            Err(error) if self.may_be_foreign && error.is_of_another_program() => {
                self.is_foreign = true;
                return writeln!(out, "             intact, with commands of another program");
            }
            Err(error) => {
                writeln!(out, "             REFUSED: {error}")?;
                self.note_refusal(Err(error));
                return Ok(());
            }
        };

        for record in records {
            writeln!(out, "             {}", self.format_record(&record))?;
            if counts && let Err(why) = self.replay.apply(record, found.place, me) {
                writeln!(out, "             DAMAGED: {why}")?;
                self.note_refusal(Err(unreadable(&self.directory, found, why)));
            }
        }
        Ok(())
    }

    fn format_record(&self, record: &Record<C>) -> String {
        match record {
            Record::Founding(founders) => {
                let founders =
                    founders.members().iter().map(|founder| format_member("founder", founder));
                founders.collect::<Vec<String>>().join(NEXT_LINE)
            }
            Record::Started => "started".into(),
            Record::Snapshot(Compaction { snapshot: Snapshot { last, membership }, length }) => {
                let since = |(index, membership): &(Index, Box<Membership>)| {
                    format!(", servers {} since index {index}", membership.configuration)
                };
                let servers = membership.as_ref().map(since).unwrap_or_default();
                format!("snapshot up to {last}{servers}; the log ends at index {length}")
            }
            Record::Base(Base { founders, is_started, bounds }) => {
                let founders = founders.as_ref().map_or_else(|| "-".into(), Founders::to_string);
                let started = if *is_started { "started" } else { "not started" };
                let Bounds { term, voted_for, length } = bounds;
                let vote = format_vote(*voted_for);
                format!(
                    "base: founders {founders}, {started}, term {term}, vote {vote}, {length} entries"
                )
            }
            Record::Write(Write { truncate_to, entries, term, voted_for }) => {
                let vote = format_vote(*voted_for);
                let shown: Vec<String> =
                    entries.iter().map(|entry| self.format_entry(entry)).collect();
                let shown = shown.join(", ");

                let memberships = entries.iter().filter_map(|entry| entry.payload.membership());
                let members = memberships.flat_map(|membership| &membership.members);
                let members =
                    members.map(|server| format!("{NEXT_LINE}{}", format_member("server", server)));
                let members: String = members.collect();
                format!("keep {truncate_to}, term {term}, vote {vote}, add [{shown}]{members}")
            }
        }
    }

    fn format_entry(&self, entry: &Entry<C>) -> String {
        match &entry.payload {
            Payload::NoOp => format!("{}:noop", entry.term),
            Payload::Command(command) => format!("{}:{}", entry.term, (self.show)(command)),
            Payload::Membership(membership) => {
                format!(
                    "{}:servers {}, version {}",
                    entry.term, membership.configuration, membership.version
                )
            }
        }
    }

    fn verdict(self) -> Verdict {
        let batches = self.chain.next().saturating_sub(1);
        match self.refusal {
            Some(error) => Verdict::Refused(error),
            None if self.is_torn => Verdict::Torn { batches },
            None => Verdict::Sound { batches, is_sealed: self.chain.is_sealed() },
        }
    }
}
