//! Encodes and decodes the records in a batch. `src/replica/wal/FORMAT.md` lists their kinds.
//!
//! A kind never changes its content: new content is a new kind. A server refuses a kind that it
//! does not know, because a newer release has written it.

use crate::base::Base;
use quorate_core::{Entry, Founders, Index, LogPosition, ServerId, Snapshot, Term};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The length of the kind and the length field, in bytes.
const HEAD: usize = 5;

const FOUNDING: u8 = 1;
const STARTED: u8 = 2;
const WRITE: u8 = 3;
const SNAPSHOT: u8 = 4;
const BASE: u8 = 5;

/// The fault of an intact write that does not decode. All of it but its commands has a fixed type.
pub(crate) const OTHER_COMMANDS: &str = "commands that cannot be decoded";

/// A record as it is read.
pub(crate) enum Record<C> {
    /// The initial members of the cluster.
    Founding(Founders),
    /// The server takes part in the cluster from here on.
    Started,
    /// A write of the core.
    Write(Write<C>),
    /// The log begins after a snapshot.
    Snapshot(Compaction),
    /// The state after the previous segments.
    Base(Base),
}

/// The beginning of the log after a snapshot.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Compaction {
    /// The snapshot.
    pub(crate) snapshot: Snapshot,
    /// The last entry of the log. An installed snapshot replaces the whole log.
    pub(crate) length: Index,
}

/// A write as it is read: [`quorate_core::Write`] without its abstract action, which does not
/// affect the state.
#[derive(Deserialize)]
pub(crate) struct Write<C> {
    pub(crate) truncate_to: Index,
    pub(crate) entries: Vec<Entry<C>>,
    pub(crate) term: Term,
    pub(crate) voted_for: Option<ServerId>,
}

/// A write as it is written.
#[derive(Serialize)]
struct WriteRef<'a, C> {
    truncate_to: Index,
    entries: &'a [Entry<C>],
    term: Term,
    voted_for: Option<ServerId>,
}

/// The reason why the content of an intact batch is not a list of records.
pub(crate) enum BadRecord {
    /// A newer release has written it.
    Unknown(u8),
    /// A record is malformed.
    Damaged(String),
}

/// Appends the initial members to a batch.
pub(crate) fn put_founding(batch: Vec<u8>, founders: &Founders) -> Result<Vec<u8>, String> {
    put(batch, FOUNDING, founders)
}

/// Appends the start to a batch.
pub(crate) fn put_started(batch: Vec<u8>) -> Result<Vec<u8>, String> {
    put(batch, STARTED, &())
}

/// Appends the base of a segment to a batch.
pub(crate) fn put_base(batch: Vec<u8>, base: &Base) -> Result<Vec<u8>, String> {
    put(batch, BASE, base)
}

/// Appends the record of a snapshot to a batch.
pub(crate) fn put_snapshot(batch: Vec<u8>, compaction: &Compaction) -> Result<Vec<u8>, String> {
    put(batch, SNAPSHOT, compaction)
}

/// Appends a write to a batch. An installed snapshot comes first.
pub(crate) fn put_write<C: Serialize>(
    batch: Vec<u8>,
    write: &quorate_core::Write<C>,
) -> Result<Vec<u8>, String> {
    let quorate_core::Write { snapshot, truncate_to, entries, term, voted_for, action: _ } = write;
    let term = *term;
    let voted_for = *voted_for;
    let (batch, truncate_to) = match snapshot {
        None => (batch, *truncate_to),
        Some(snapshot) => {
            let length = snapshot.last.index;
            (put_snapshot(batch, &Compaction { snapshot: snapshot.clone(), length })?, length)
        }
    };
    put(batch, WRITE, &WriteRef { truncate_to, entries, term, voted_for })
}

/// Appends a record to a batch. Its length is filled in once its content is encoded.
fn put(mut batch: Vec<u8>, kind: u8, content: &impl Serialize) -> Result<Vec<u8>, String> {
    let begin = batch.len();
    batch.extend([kind, 0, 0, 0, 0]);
    // `to_extend` would copy each value byte by byte.
    let mut batch = postcard::to_io(content, batch).map_err(|error| error.to_string())?;

    let (_, record) = batch.split_at_mut(begin);
    let length = u32::try_from(record.len() - HEAD).map_err(|_| "longer than 4 GiB")?;
    record[1..HEAD].copy_from_slice(&length.to_le_bytes());
    Ok(batch)
}

/// Reads the records of a batch.
pub(crate) fn decode<C: DeserializeOwned>(mut batch: &[u8]) -> Result<Vec<Record<C>>, BadRecord> {
    let mut records = Vec::new();
    while !batch.is_empty() {
        let damaged = |error: postcard::Error| {
            let number = records.len() + 1;
            BadRecord::Damaged(format!("record {number} of the batch cannot be decoded: {error}"))
        };
        let end = postcard::Error::DeserializeUnexpectedEnd;
        let (kind, content, rest) = split_record(batch).ok_or(end).map_err(damaged)?;

        let record = match kind {
            FOUNDING => Record::Founding(decode_exact(content).map_err(damaged)?),
            STARTED => decode_exact(content).map(|()| Record::Started).map_err(damaged)?,
            WRITE => Record::Write(
                decode_exact(content)
                    .map_err(|error| BadRecord::Damaged(format!("{OTHER_COMMANDS}: {error}")))?,
            ),
            SNAPSHOT => Record::Snapshot(decode_exact(content).map_err(damaged)?),
            BASE => Record::Base(decode_exact(content).map_err(damaged)?),
            unknown => return Err(BadRecord::Unknown(unknown)),
        };
        records.push(record);
        batch = rest;
    }
    Ok(records)
}

/// Returns the last entries of the snapshots that a batch records. Its commands need not decode.
pub(crate) fn recorded_snapshots(mut batch: &[u8]) -> Vec<LogPosition> {
    let mut found = Vec::new();
    while let Some((kind, content, rest)) = split_record(batch) {
        if kind == SNAPSHOT
            && let Ok(Compaction { snapshot, .. }) = decode_exact(content)
        {
            found.push(snapshot.last);
        }
        batch = rest;
    }
    found
}

/// Returns the kind and the content of the first record, and the bytes after it.
fn split_record(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let (head, rest) = bytes.split_first_chunk::<HEAD>()?;
    let [kind, length @ ..] = *head;
    let (content, rest) = rest.split_at_checked(u32::from_le_bytes(length) as usize)?;
    Some((kind, content, rest))
}

/// Decodes a value that fills its whole record.
fn decode_exact<T: DeserializeOwned>(content: &[u8]) -> postcard::Result<T> {
    match postcard::take_from_bytes(content)? {
        (value, []) => Ok(value),
        _ => Err(postcard::Error::DeserializeBadEncoding),
    }
}
