//! The snapshot format of the store, and the policy for when to take a snapshot.
//!
//! Equal stores write equal bytes. `src/replica/wal/FORMAT.md` specifies them.

use super::buckets::Changes;
use super::removals::{Generations, Removals, Rows};
use super::watches::Tracking;
use super::{Store, Stored};
use crate::{Bytes, Thresholds};
use std::io::{self, ErrorKind, Read, Write};

/// The size of a command besides its keys and values, in bytes.
const OVERHEAD: u64 = 16;

/// The size of a deadline, in bytes.
const DEADLINE: u64 = 8;

/// The longest key or value that a snapshot can hold, in bytes. Commands are shorter.
const LONGEST: u64 = 1 << 32;

/// The version of the data that have a table of changes after their keys.
const WITH_CHANGES: u8 = 2;

/// The version of the data that have the removals and the last change of each key after their keys.
const WITH_REMOVALS: u8 = 3;

impl Store {
    /// Counts an executed command. A snapshot is due when the commands since the last one are as
    /// large as the store was then. Snapshots therefore account for about half of all disk writes
    /// [Ongaro14 §5.1.2]. The decision depends only on the commands, so all servers take the same
    /// snapshots.
    pub(super) fn count_command(&mut self, size: usize) {
        let Thresholds { min_snapshot_interval, max_snapshot_interval, .. } = self.thresholds;
        self.changed += size as u64 + OVERHEAD;
        if self.changed >= self.last_size.max(min_snapshot_interval).min(max_snapshot_interval) {
            let deadlines = DEADLINE * self.expiring() as u64;
            (self.changed, self.last_size) = (0, self.size + deadlines);
        }
    }

    /// Returns whether a snapshot is due after the last command.
    pub fn wants_snapshot(&self) -> bool {
        self.changed == 0
    }

    /// Returns the size of the keys in a snapshot in bytes, each with two lengths and a deadline.
    pub fn snapshot_size(&self) -> u64 {
        self.size + (3 * size_of::<u64>() * self.len()) as u64
    }

    /// Writes the data of a snapshot.
    ///
    /// # Errors
    /// If the output fails.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let (now, count) = (self.deadlines.now(), self.values.len() as u64);
        for number in [self.changed, self.last_size, now, count] {
            out.write_all(&number.to_le_bytes())?;
        }
        self.values.iter().try_for_each(|(place, stored)| write_key(&place.key, stored, out))?;
        match &self.tracking {
            Tracking::Off => Ok(()),
            Tracking::Buckets(changes) => write_changes(changes, out),
            Tracking::Keys(removals) => {
                out.write_all(&[WITH_REMOVALS])?;
                out.write_all(&self.last_change.to_le_bytes())?;
                write_removals(removals, out)?;
                self.values
                    .iter()
                    .try_for_each(|(_, stored)| out.write_all(&stored.change.to_le_bytes()))
            }
        }
    }

    /// Writes what clients can read: each key that has not expired, its value and its deadline.
    ///
    /// Unlike a snapshot, these bytes depend only on the meaning of the commands. So they are equal on
    /// servers of different releases and with different settings, and must never change.
    ///
    /// # Errors
    /// If the output fails.
    pub fn write_content(&self, out: &mut dyn Write) -> io::Result<()> {
        let now = self.deadlines.now();
        let mut living = self.values.iter().filter(|(_, stored)| !stored.has_expired(now));
        living.try_for_each(|(place, stored)| write_key(&place.key, stored, out))
    }

    /// Reads the data of a snapshot.
    ///
    /// # Errors
    /// If reading fails, or the input is not a snapshot of a store.
    pub fn read(data: &mut dyn Read) -> io::Result<Store> {
        let (changed, last_size) = (read_number(data)?, read_number(data)?);
        let mut store = Store { changed, last_size, ..Store::new() };
        let (now, mut buffer) = (read_number(data)?, Vec::new());
        for _ in 0..read_number(data)? {
            let key = read_bytes(data, &mut buffer)?;
            let value = read_bytes(data, &mut buffer)?;
            let deadline = read_number(data)?;
            store.put(&key, value, (deadline > 0).then_some(deadline));
        }
        // Advance the time only now, so that the loop keeps the expired keys.
        store.deadlines.advance(now);
        let mut next = read_byte(data)?;
        if next == Some(WITH_CHANGES) {
            store.tracking = Tracking::Buckets(read_changes(data)?);
            next = read_byte(data)?;
        } else if next == Some(WITH_REMOVALS) {
            store.last_change = read_number(data)?;
            store.tracking = Tracking::Keys(read_removals(data)?);
            store
                .values
                .try_for_each_mut(|stored| read_number(data).map(|last| stored.change = last))?;
            next = read_byte(data)?;
        }
        match next {
            None => Ok(store),
            Some(_) => Err(io::Error::new(ErrorKind::InvalidData, "more data than keys")),
        }
    }
}

fn write_key(key: &Bytes, stored: &Stored, out: &mut dyn Write) -> io::Result<()> {
    for bytes in [key, &stored.value] {
        out.write_all(&(bytes.len() as u64).to_le_bytes())?;
        out.write_all(bytes)?;
    }
    out.write_all(&stored.deadline().unwrap_or(0).to_le_bytes())
}

fn write_removals(removals: &Removals, out: &mut dyn Write) -> io::Result<()> {
    let Removals { forgotten, recent, pinned } = removals;
    out.write_all(&forgotten.to_le_bytes())?;
    for rows in [&recent.young, &recent.old, &pinned.young, &pinned.old] {
        out.write_all(&(rows.len() as u64).to_le_bytes())?;
        for (hash, change) in rows {
            out.write_all(&hash.to_le_bytes())?;
            out.write_all(&change.to_le_bytes())?;
        }
    }
    Ok(())
}

fn read_removals(data: &mut dyn Read) -> io::Result<Removals> {
    Ok(Removals {
        forgotten: read_number(data)?,
        recent: Generations { young: read_rows(data)?, old: read_rows(data)? },
        pinned: Generations { young: read_rows(data)?, old: read_rows(data)? },
    })
}

fn read_rows(data: &mut dyn Read) -> io::Result<Rows> {
    let mut rows = Rows::new();
    for _ in 0..read_number(data)? {
        rows.insert(read_number(data)?, read_number(data)?);
    }
    Ok(rows)
}

fn write_changes(changes: &Changes, out: &mut dyn Write) -> io::Result<()> {
    out.write_all(&[WITH_CHANGES])?;
    out.write_all(&changes.count.to_le_bytes())?;
    out.write_all(&(changes.iter().count() as u64).to_le_bytes())?;
    changes.iter().try_for_each(|(bucket, change)| {
        out.write_all(&bucket.to_le_bytes())?;
        out.write_all(&change.to_le_bytes())
    })
}

fn read_changes(data: &mut dyn Read) -> io::Result<Changes> {
    let mut changes = Changes::new();
    changes.count = read_number(data)?;
    for _ in 0..read_number(data)? {
        let mut bucket = [0; 2];
        data.read_exact(&mut bucket)?;
        changes.set(u16::from_le_bytes(bucket), read_number(data)?);
    }
    Ok(changes)
}

/// Reads a byte, or returns `None` at the end of the data.
fn read_byte(data: &mut dyn Read) -> io::Result<Option<u8>> {
    let mut byte = [0];
    Ok((data.read(&mut byte)? > 0).then_some(byte[0]))
}

fn read_number(data: &mut dyn Read) -> io::Result<u64> {
    let mut bytes = [0; 8];
    data.read_exact(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}

/// Reads a key or a value. The buffer keeps its memory for the next one.
fn read_bytes(data: &mut dyn Read, buffer: &mut Vec<u8>) -> io::Result<Bytes> {
    let length = read_number(data)?;
    if length > LONGEST {
        return Err(io::Error::new(ErrorKind::InvalidData, format!("a value of {length} bytes")));
    }
    buffer.clear();
    data.take(length).read_to_end(buffer)?;
    match buffer.len() as u64 == length {
        true => Ok(buffer[..].into()),
        false => Err(ErrorKind::UnexpectedEof.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::{OVERHEAD, Store};
    use crate::{Bytes, Command, Condition};

    fn set(key: String, length: usize) -> Command {
        let (key, value) = (key.into_bytes().into(), vec![7; length].into());
        Command::Set { key, value, condition: Condition::Always, get: false }
    }

    fn written(store: &Store) -> Vec<u8> {
        let mut data = Vec::new();
        store.write(&mut data).expect("memory does not fail");
        data
    }

    #[test]
    fn stores_survive_snapshots() {
        let mut store = Store::new();
        for number in 0..1000 {
            store.apply(&set(format!("key {}", number % 300), number));
        }
        store.apply(&Command::Delete(
            (0..50).map(|number| Bytes::from(&*format!("key {number}"))).collect(),
        ));
        let data = written(&store);
        let read = Store::read(&mut &data[..]).expect("whole");
        assert_eq!((read.len(), &read), (250, &store));
        assert_eq!(written(&read), data);
        assert_eq!(store.snapshot_size(), (data.len() - written(&Store::new()).len()) as u64);
        for end in [0, 7, 15, 16, 20, data.len() - 1] {
            Store::read(&mut &data[..end]).expect_err("cut off");
        }
        Store::read(&mut &[&data[..], &[0]].concat()[..]).expect_err("too long");
    }

    #[test]
    fn snapshot_is_due_after_as_many_bytes_as_the_store_has() {
        let (mut store, mut due) = (Store::new(), Vec::new());
        let length = 1 << 20;
        for number in 0..400_u64 {
            store.apply(&set(format!("{number:08}"), length));
            due.extend(store.wants_snapshot().then_some(number + 1));
        }
        let first = store.thresholds().min_snapshot_interval.div_ceil(length as u64 + 8 + OVERHEAD);
        assert_eq!(due, [first, 2 * first, 4 * first]);
    }
}
