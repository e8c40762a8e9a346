//! Reads a log of format 1, which release 833d06f wrote, in order to migrate its data.
//!
//! `src/replica/wal/FORMAT.md` specifies the bytes. The rule of recovery is that of
//! [`crate::chain`]: batches count while their numbers and places continue each other. A damaged
//! batch is a torn write, unless the header of a later batch proves that it was durable.
//!
//! Such a log records neither the members nor an identity, so it cannot continue as a member.

use crate::base::Bounds;
use crate::directory::{Contents, Directory};
use crate::error::WalError;
use crate::files::Files;
use crate::format::{FIRST, Place, SECTOR, SEGMENT_MAGIC, aligned, part};
use crate::record::Write;
use crc32c::{crc32c, crc32c_append};
use quorate_core::{Log, ServerId, Term};
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::path::Path;

/// The length of a batch's header, in bytes.
const HEADER: usize = 32;

/// The log of a stopped server of release 833d06f. It has no snapshots and no membership.
#[derive(Debug)]
#[non_exhaustive]
pub struct Format1Log<C> {
    /// The server.
    pub server: ServerId,
    /// The id of the cluster. That release derives it from the name, which it does not store.
    pub cluster: u128,
    /// The entries, committed or not.
    pub log: Log<C>,
    /// The servers for which this one has ever voted.
    pub candidates: BTreeSet<ServerId>,
    /// The reason why the log cannot be read to its end. The entries then end before the damage.
    pub damage: Option<WalError>,
}

impl<C: DeserializeOwned> Format1Log<C> {
    /// Reads the log in a directory, and changes nothing in it. A torn write is left out.
    ///
    /// # Errors
    /// If the server runs, or the first segment is missing, unreadable or of another format.
    pub fn read<F: Files>(files: F, directory: &Path) -> Result<Format1Log<C>, WalError> {
        let directory = Directory { files, path: directory.into() };
        let _lock = directory.lock_shared()?;
        let contents = directory.contents()?;
        let Some(&newest) = contents.segments.last() else {
            return Err(WalError::NotInitialised { directory: directory.path });
        };

        let (identity, first) = read_segment(&directory, &contents, 1)?;
        let mut reader = Reader {
            directory: &directory,
            identity,
            next: 1,
            end: Place { segment: 1, offset: FIRST },
            is_torn: false,
            bounds: Bounds::default(),
            log: Log::default(),
            candidates: BTreeSet::new(),
        };
        let damage = reader.read_all(first, &contents, newest).err();

        let Reader { log, candidates, .. } = reader;
        let Identity { cluster, server } = identity;
        Ok(Format1Log { server, cluster, log, candidates, damage })
    }
}

/// The owner of a log, which every checksum of a batch covers.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Identity {
    cluster: u128,
    server: ServerId,
}

impl Identity {
    /// Returns the checksum of some bytes, this identity and some numbers.
    fn sum(self, bytes: &[u8], numbers: &[u64]) -> u32 {
        let sum = crc32c_append(crc32c(bytes), &self.cluster.to_le_bytes());
        let sum = crc32c_append(sum, &self.server.get().to_le_bytes()[..1]);
        numbers.iter().fold(sum, |sum, number| crc32c_append(sum, &number.to_le_bytes()))
    }
}

fn corrupt<F: Files>(directory: &Directory<F>, at: Place, found: &str, expected: &str) -> WalError {
    let file = directory.segment(at.segment);
    let offset = at.offset;
    WalError::Corrupt { file, offset, found: found.into(), expected: expected.into() }
}

/// Reads a segment, and checks its header. Returns its owner and its bytes.
fn read_segment<F: Files>(
    directory: &Directory<F>,
    contents: &Contents,
    segment: u64,
) -> Result<(Identity, Vec<u8>), WalError> {
    if contents.segments.binary_search(&segment).is_err() {
        let newest = contents.segments.last().copied().unwrap_or(segment);
        return Err(WalError::MissingSegment { file: directory.segment(segment), newest });
    }
    let bytes = directory.read(segment)?;
    let wrong = |offset, found: &str, expected: &str| {
        Err(corrupt(directory, Place { segment, offset }, found, expected))
    };

    let is_intact = part(&bytes, 0) == SEGMENT_MAGIC
        && u32::from_le_bytes(part(&bytes, 8)) == 1
        && u32::from_le_bytes(part(&bytes, 48)) == crc32c(&part::<48>(&bytes, 0));
    let server = ServerId::new(u32::from_le_bytes(part(&bytes, 12)));
    let Some(server) = server.filter(|_| is_intact) else {
        return wrong(0, "another header", "that of a segment of log format 1");
    };

    let number = u64::from_le_bytes(part(&bytes, 32));
    let length = bytes.len() as u64;
    if number != segment {
        return wrong(32, &format!("segment {number}"), &format!("segment {segment}"));
    }
    let stated = u64::from_le_bytes(part(&bytes, 40));
    if stated != length {
        return wrong(length.min(stated), &format!("{length} bytes"), &format!("{stated} bytes"));
    }
    Ok((Identity { cluster: u128::from_le_bytes(part(&bytes, 16)), server }, bytes))
}

/// A batch with a valid header.
struct Batch<'a> {
    place: Place,
    number: u64,
    /// The number of writes in the content. A seal has none.
    writes: u32,
    content: &'a [u8],
    /// Whether the content is also valid.
    is_intact: bool,
}

impl Batch<'_> {
    /// Returns the batch that begins at a place in the bytes of its segment.
    fn at(segment: &[u8], place: Place, identity: Identity) -> Option<Batch<'_>> {
        let bytes = segment.get(usize::try_from(place.offset).ok()?..)?;
        let (header, rest) = bytes.split_first_chunk::<HEADER>()?;
        let is_valid = header.starts_with(b"QBAT")
            && u32::from_le_bytes(part(header, 28))
                == identity.sum(&header[..28], &[place.segment, place.offset]);
        let length = usize::try_from(u64::from_le_bytes(part(header, 16))).ok()?;
        let content = rest.get(..length).filter(|_| is_valid)?;

        let number = u64::from_le_bytes(part(header, 8));
        let is_intact = u32::from_le_bytes(part(header, 4)) == identity.sum(content, &[number]);
        let writes = u32::from_le_bytes(part(header, 24));
        Some(Batch { place, number, writes, content, is_intact })
    }

    /// Returns the offset of the next batch, if it is in the same segment.
    fn end(&self) -> u64 {
        self.place.offset + aligned((HEADER + self.content.len()) as u64)
    }
}

/// The state after the batches read so far.
struct Reader<'a, C, F> {
    directory: &'a Directory<F>,
    identity: Identity,
    /// The number of the next batch.
    next: u64,
    /// The end of the last batch that counts.
    end: Place,
    /// Whether the next batch has been found with a damaged content.
    is_torn: bool,
    bounds: Bounds,
    log: Log<C>,
    candidates: BTreeSet<ServerId>,
}

impl<C: DeserializeOwned, F: Files> Reader<'_, C, F> {
    /// Reads the segments up to the first damage.
    fn read_all(
        &mut self,
        first: Vec<u8>,
        contents: &Contents,
        newest: u64,
    ) -> Result<(), WalError> {
        self.scan(1, first)?;
        for segment in 2..=newest {
            let (identity, bytes) = read_segment(self.directory, contents, segment)?;
            if identity != self.identity {
                let at = Place { segment, offset: 12 };
                let expected = "the owner of segment 1";
                return Err(corrupt(self.directory, at, "another server or cluster", expected));
            }
            self.scan(segment, bytes)?;
        }

        if self.next == 1 {
            let expected = "batch 1, with which every log is created";
            return Err(corrupt(self.directory, self.end, "no intact batch", expected));
        }
        Ok(())
    }

    /// Looks for batches in every sector, so that it also finds those after a damaged one.
    fn scan(&mut self, segment: u64, bytes: Vec<u8>) -> Result<(), WalError> {
        let mut offset = FIRST;
        while offset < bytes.len() as u64 {
            let batch = Batch::at(&bytes, Place { segment, offset }, self.identity);
            offset = batch.as_ref().map_or(offset + SECTOR, Batch::end);
            batch.map_or(Ok(()), |batch| self.add(&batch))?;
        }
        Ok(())
    }

    fn add(&mut self, batch: &Batch<'_>) -> Result<(), WalError> {
        let Batch { place, number, .. } = *batch;
        // No batch closes a segment, so the log may continue in the next one at any time.
        let next_segment = Place { segment: self.end.segment + 1, offset: FIRST };
        let is_in_place = place == self.end || (place == next_segment && self.next > 1);
        if number != self.next || !is_in_place || self.is_torn {
            let Place { segment, offset } = place;
            let found = format!(
                "no intact batch, but batch {number} follows at offset {offset} of segment {segment}"
            );
            return Err(corrupt(self.directory, self.end, &found, &format!("batch {}", self.next)));
        }
        if !batch.is_intact {
            self.is_torn = true;
            return Ok(());
        }

        let expected = "writes that continue the log";
        self.replay(batch).map_err(|why| corrupt(self.directory, place, &why, expected))?;
        self.next += 1;
        self.end = Place { offset: batch.end(), ..place };
        Ok(())
    }

    /// Applies the writes of a batch. Their encoding is the same as in format 2.
    fn replay(&mut self, batch: &Batch<'_>) -> Result<(), String> {
        let mut rest = batch.content;
        for number in 1..=batch.writes {
            let (write, after) = postcard::take_from_bytes::<Write<C>>(rest)
                .map_err(|error| format!("write {number} cannot be decoded: {error}"))?;
            rest = after;

            let Write { truncate_to, entries, term, voted_for } = write;
            self.bounds = self.bounds.after(truncate_to, &entries, term, voted_for)?;
            let before = self.log.term_at(truncate_to).unwrap_or(Term::ZERO);
            if entries.first().is_some_and(|first| first.term < before) {
                return Err(format!("an entry of an earlier term behind one of term {before}"));
            }

            self.log.truncate_after(truncate_to);
            entries.into_iter().for_each(|entry| self.log.push(entry));
            self.candidates.extend(voted_for);
        }
        if rest.is_empty() { Ok(()) } else { Err(format!("{} bytes too many", rest.len())) }
    }
}
