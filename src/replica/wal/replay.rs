//! Replays the records of a log to rebuild its state.

use crate::base::Base;
use crate::format::{FIRST, Place};
use crate::identity::Identity;
use crate::record::{Compaction, Record, Write};
use quorate_core::{Index, Log, LogPosition, Snapshot, Term};

/// The state after the records read so far.
pub(crate) struct Replay<C> {
    pub(crate) base: Base,
    pub(crate) log: Log<C>,
    /// Whether the beginning of the log is missing. Until the record of a snapshot takes its place,
    /// the log begins with an entry of unknown term.
    pub(crate) lacks_beginning: bool,
}

impl<C> Replay<C> {
    pub(crate) fn new() -> Replay<C> {
        Replay { base: Base::default(), log: Log::default(), lacks_beginning: false }
    }

    /// Begins with a later segment, because a snapshot has replaced the ones before.
    fn begin_at(&mut self, base: Base) {
        self.lacks_beginning = base.bounds.length > Index::ZERO;
        self.log = log_after(base.bounds.length);
        self.base = base;
    }

    /// Applies a record of the log with this identity, from the batch at this place.
    pub(crate) fn apply(
        &mut self,
        record: Record<C>,
        place: Place,
        me: &Identity,
    ) -> Result<(), String> {
        let begins_segment = place.segment > 1 && place.offset == FIRST;
        match record {
            Record::Base(base) if begins_segment && base == self.base => Ok(()),
            Record::Base(base) if begins_segment && self.base == Base::default() => {
                self.begin_at(base);
                Ok(())
            }
            Record::Base(_) => {
                Err("has a base that does not agree with the records before it".into())
            }
            _ if begins_segment => Err("begins a segment without its base".into()),
            Record::Founding(founders) => self.base.found(founders, me),
            Record::Started => self.base.start(),
            Record::Write(write) => self.write(write),
            Record::Snapshot(compaction) => self.compact(compaction),
        }
    }

    fn compact(&mut self, Compaction { snapshot, length }: Compaction) -> Result<(), String> {
        let last = snapshot.last;
        let is_restored = self.base == Base::default();
        if !is_restored {
            self.base.check_write()?;
        }
        self.base.bounds = self.base.bounds.compacted(&snapshot, length)?;
        if is_restored {
            // The log begins with a backup. The server has entered the term of its last entry.
            self.base.bounds.term = last.term;
        }

        if last.index == length {
            self.log = Log::from(snapshot);
        } else if last.index >= self.log.snapshot().last.index {
            let held = self.log.term_at(last.index).filter(|term| *term > Term::ZERO);
            if let Some(term) = held.filter(|term| *term != last.term) {
                return Err(format!(
                    "has a snapshot up to {last}, but the entry there has term {term}"
                ));
            }
            self.log.begin_with(snapshot);
        } else {
            // The log already begins after this snapshot, so a missing beginning stays missing.
            return Ok(());
        }
        self.lacks_beginning = false;
        Ok(())
    }

    fn write(&mut self, write: Write<C>) -> Result<(), String> {
        self.base.check_write()?;
        let Write { truncate_to, entries, term, voted_for } = write;
        let bounds = self.base.bounds.after(truncate_to, &entries, term, voted_for)?;

        let begin = self.log.snapshot().last.index;
        if truncate_to < begin {
            if !self.lacks_beginning {
                return Err(format!("keeps {truncate_to} entries, but a snapshot has {begin}"));
            }
            // The write replaces entries of a segment that is gone.
            self.log = log_after(truncate_to);
        }

        // This is the only rule that needs the entries.
        let before = self.log.term_at(truncate_to).unwrap_or(Term::ZERO);
        if let Some(first) = entries.first().filter(|first| first.term < before) {
            return Err(format!(
                "puts an entry of term {} behind one of term {before}",
                first.term
            ));
        }
        self.log.truncate_after(truncate_to);
        entries.into_iter().for_each(|entry| self.log.push(entry));
        self.base.bounds = bounds;
        Ok(())
    }
}

/// Returns an empty log that begins after an entry of unknown term.
fn log_after<C>(index: Index) -> Log<C> {
    Log::from(Snapshot { last: LogPosition { term: Term::ZERO, index }, membership: None })
}
