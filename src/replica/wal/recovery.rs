//! Crash recovery: reads, checks and repairs a log when it is opened.
//!
//! Recovery first reads and checks all segments without any change, so a refused log stays as it
//! was. Then it repairs the directory. The recovered content counts only when this is durable.
//!
//! The order matters, because readable content may not be on the disk. After a killed process or a
//! failed sync, the last batch may exist only in the page cache \[Rebello20\]. Recovery therefore
//! writes the segment with the last batch to a new file, which replaces the old one in one step.
//! This also trims a torn batch, leaves zeros for the next batches, and seals the last batch. A
//! crash leaves either the old file or the new one.
//!
//! If the last batch closes its segment, the log recreates the next segment before it continues,
//! because that one may contain a torn first batch.

use crate::base::Base;
use crate::chain::{Chain, Damage, Link};
use crate::directory::{Contents, Directory, Draft, Segment, SegmentSize};
use crate::error::WalError;
use crate::files::Files;
use crate::format::{BatchHeader, BatchKind, FIRST, HEADER, Place, SECTOR, SegmentHeader};
use crate::identity::{Identity, Owner};
use crate::record::{BadRecord, Record, decode};
use crate::replay::Replay;
use crate::scan::{ScannedBatch, scan};
use quorate_core::{Founders, Log, LogId, ServerId, Term};
use serde::de::DeserializeOwned;
use std::collections::VecDeque;
use std::path::PathBuf;

/// The content of a log when it was opened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recovered<C> {
    /// The identity of the log.
    pub log_id: LogId,
    /// The initial members of the cluster, once they are recorded.
    pub founders: Option<Founders>,
    /// Whether the server takes part in the cluster.
    pub is_started: bool,
    /// The term.
    pub term: Term,
    /// The vote in that term.
    pub voted_for: Option<ServerId>,
    /// The entries.
    pub log: Log<C>,
    /// The condition of the log.
    pub notes: Notes,
}

/// The condition of a log when it was opened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Notes {
    /// The number of valid batches.
    pub batches: u64,
    /// Their size in bytes, in all segments.
    pub bytes: u64,
    /// The torn write that was trimmed, if there was one.
    pub trimmed: Option<Trimmed>,
    /// Removed files. They contained no valid batch.
    pub removed: Vec<PathBuf>,
}

/// A torn write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trimmed {
    /// The file.
    pub file: PathBuf,
    /// The offset of the write in bytes.
    pub offset: u64,
}

/// The result of recovery.
pub(crate) struct Opened<C, File> {
    pub(crate) identity: Identity,
    pub(crate) base: Base,
    pub(crate) recovered: Recovered<C>,
    /// The segment with the last batch.
    pub(crate) current: Segment<File>,
    /// Whether that batch closes it.
    pub(crate) is_closed: bool,
    pub(crate) next_batch: u64,
    pub(crate) segments: VecDeque<SegmentSize>,
}

/// The state after some segments.
pub(crate) struct Recovery<C> {
    pub(crate) chain: Chain,
    pub(crate) replay: Replay<C>,
    /// The segment that contains the last batch.
    last: Option<(SegmentHeader, Vec<u8>)>,
    /// The offset of each batch in it, and the end of its content.
    batches: Vec<(u64, u64)>,
    bytes: u64,
    segments: VecDeque<SegmentSize>,
    trimmed: Option<Trimmed>,
}

/// Reads a log and repairs its directory.
pub(crate) fn recover<C: DeserializeOwned, F: Files>(
    directory: &Directory<F>,
    owner: &Owner,
) -> Result<Opened<C, F::File>, WalError> {
    let contents = directory.contents()?;
    check_numbers(directory, &contents)?;

    let mut recovery = Recovery::<C>::new(&contents);
    let mut log = None;
    for number in &contents.segments {
        let bytes = directory.read(*number)?;
        let header = directory.check_header(*number, &bytes, Some(owner), log)?;
        log = Some(header.identity.log);
        recovery.take_segment(directory, header, bytes)?;
    }

    check_end(directory, &recovery.chain)?;
    check_beginning(directory, &contents, &recovery.replay)?;
    recovery.repair(directory, &contents)
}

/// Checks that a snapshot covers the missing segments.
pub(crate) fn check_beginning<C, F: Files>(
    directory: &Directory<F>,
    contents: &Contents,
    replay: &Replay<C>,
) -> Result<(), WalError> {
    match (contents.segments.first(), contents.segments.last()) {
        (Some(first), Some(newest)) if *first > 1 && replay.lacks_beginning => {
            Err(WalError::MissingSegment { file: directory.segment(first - 1), newest: *newest })
        }
        _ => Ok(()),
    }
}

/// Checks that there is a segment, and that the numbers have no gaps.
pub(crate) fn check_numbers<F: Files>(
    directory: &Directory<F>,
    contents: &Contents,
) -> Result<(), WalError> {
    let Some(newest) = contents.segments.last() else {
        let directory = directory.path.clone();
        return Err(match contents.snapshots.is_empty() {
            true => WalError::NotInitialised { directory },
            false => WalError::Unfinished { directory },
        });
    };

    // A snapshot can replace the first segments.
    let first = contents.segments.first().copied().unwrap_or(1);
    match contents.segments.iter().zip(first..).find(|(number, expected)| *number != expected) {
        None => Ok(()),
        Some((_, missing)) => {
            Err(WalError::MissingSegment { file: directory.segment(missing), newest: *newest })
        }
    }
}

/// Converts damage to an error.
pub(crate) fn corrupt<F: Files>(directory: &Directory<F>, damage: Damage) -> WalError {
    let Damage { at, found, expected } = damage;
    WalError::Corrupt { file: directory.segment(at.segment), offset: at.offset, found, expected }
}

/// Returns the records of an intact batch.
pub(crate) fn records<C: DeserializeOwned, F: Files>(
    directory: &Directory<F>,
    found: &ScannedBatch<'_>,
) -> Result<Vec<Record<C>>, WalError> {
    decode(found.content).map_err(|bad| match bad {
        BadRecord::Damaged(why) => unreadable(directory, found, why),
        BadRecord::Unknown(kind) => {
            let Place { segment, offset } = found.place;
            WalError::UnknownRecord { file: directory.segment(segment), offset, kind }
        }
    })
}

/// Returns the error for a batch with a valid checksum and invalid records.
pub(crate) fn unreadable<F: Files>(
    directory: &Directory<F>,
    found: &ScannedBatch<'_>,
    why: String,
) -> WalError {
    let Place { segment, offset } = found.place;
    let expected = "records that continue the log, of the commands of this program".into();
    WalError::Corrupt { file: directory.segment(segment), offset, found: why, expected }
}

/// Checks that the log has a beginning, and that the segment in which the chain ends exists.
pub(crate) fn check_end<F: Files>(directory: &Directory<F>, chain: &Chain) -> Result<(), WalError> {
    if !chain.has_begun() {
        return Err(no_beginning(directory));
    }
    let current = chain.end().segment;
    if directory.contents()?.segments.contains(&current) {
        return Ok(());
    }
    Err(WalError::MissingSegment { file: directory.segment(current), newest: current })
}

fn no_beginning<F: Files>(directory: &Directory<F>) -> WalError {
    WalError::Corrupt {
        file: directory.segment(1),
        offset: FIRST,
        found: "no batch".into(),
        expected: "batch 1, or the seal with which every log is created".into(),
    }
}

impl<C: DeserializeOwned> Recovery<C> {
    /// Returns the state before the first of these segments.
    pub(crate) fn new(contents: &Contents) -> Recovery<C> {
        Recovery {
            chain: Chain::new(contents.segments.first().copied().unwrap_or(1)),
            replay: Replay::new(),
            last: None,
            batches: Vec::new(),
            bytes: 0,
            segments: VecDeque::new(),
            trimmed: None,
        }
    }

    /// Reads all batches of a segment.
    pub(crate) fn take_segment<F: Files>(
        &mut self,
        directory: &Directory<F>,
        header: SegmentHeader,
        bytes: Vec<u8>,
    ) -> Result<(), WalError> {
        let mut batches = Vec::new();
        let number = header.number;
        let bytes_before = self.bytes;
        let mut after = self.replay.base.bounds.length;

        for found in scan(&bytes, header.number, header.identity.log) {
            let link = self.chain.add(&found).map_err(|damage| corrupt(directory, damage))?;
            if link != Link::Next {
                continue;
            }

            let end = found.place.offset + HEADER as u64 + found.header.length;
            batches.push((found.place.offset, end));
            self.bytes += found.header.extent();
            for record in records(directory, &found)? {
                let applied = self.replay.apply(record, found.place, &header.identity);
                applied.map_err(|why| unreadable(directory, &found, why))?;
            }

            // If the earlier segments are gone, only the base in the first batch tells after which
            // entry this segment begins.
            if batches.len() == 1 && number > 1 {
                after = self.replay.base.bounds.length;
            }
        }

        if self.trimmed.is_none() && self.chain.is_torn_in(header.number, &bytes) {
            let Place { segment, offset } = self.chain.end();
            let offset = if segment == header.number { offset } else { FIRST };
            self.trimmed = Some(Trimmed { file: directory.segment(header.number), offset });
        }

        // The first segment counts even without a batch, because a new log has only a seal.
        if !batches.is_empty() || self.last.is_none() {
            let size = self.bytes - bytes_before;
            self.segments.push_back(SegmentSize { number, after, bytes: size });
            self.batches = batches;
            self.last = Some((header, bytes));
        }
        Ok(())
    }

    /// Repairs the directory.
    fn repair<F: Files>(
        self,
        directory: &Directory<F>,
        contents: &Contents,
    ) -> Result<Opened<C, F::File>, WalError> {
        let Some((header, bytes)) = self.last else {
            return Err(no_beginning(directory));
        };
        let next_batch = self.chain.next();
        let end = self.chain.end();

        let unused = contents.segments.iter().filter(|number| **number > end.segment);
        let removed: Vec<PathBuf> =
            (contents.temporary.iter().map(|name| directory.path.join(name)))
                .chain(unused.map(|number| directory.segment(*number)))
                .collect();
        directory.remove(&removed)?;

        let is_closed = end.segment > header.number;
        let mut kept = keep_only(bytes, &self.batches);
        if !is_closed {
            kept.extend(BatchHeader::empty(BatchKind::Seal, next_batch, end, header.identity.log));
        }
        let file = Draft::begin(directory, &header, &kept)?.finish(directory)?;

        let Replay { base, log, .. } = self.replay;
        Ok(Opened {
            recovered: Recovered {
                log_id: header.identity.log,
                founders: base.founders.clone(),
                is_started: base.is_started,
                term: base.bounds.term,
                voted_for: base.bounds.voted_for,
                log,
                notes: Notes {
                    batches: next_batch - 1,
                    bytes: self.bytes,
                    trimmed: self.trimmed,
                    removed,
                },
            },
            identity: header.identity,
            base,
            current: Segment {
                number: header.number,
                length: header.length,
                file,
                end: end.offset,
            },
            is_closed,
            next_batch,
            segments: self.segments,
        })
    }
}

/// Returns the batches of a segment without its header, with zeros between and after them.
fn keep_only(mut bytes: Vec<u8>, batches: &[(u64, u64)]) -> Vec<u8> {
    let mut kept = FIRST as usize;
    for (begin, end) in batches {
        if let Some(between) = bytes.get_mut(kept..*begin as usize) {
            between.fill(0);
        }
        kept = *end as usize;
    }

    bytes.truncate(kept);
    bytes.resize(kept.next_multiple_of(SECTOR as usize), 0);
    bytes.drain(..FIRST as usize);
    bytes
}
