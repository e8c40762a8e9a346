//! Looks for harm in the rest of a trace, after a rule is broken.
//!
//! The rules forbid steps that *can* lead to harm. This search ignores them, and only compares what
//! the servers claim: who leads a term, and which entries they commit and apply. No such comparison
//! depends on the order of the files.

use crate::applied::Fates;
use crate::logs::{Entry, Log, Logs};
use crate::refusal::Broken;
use crate::step::Step;
use quorate_core::{Index, LogPosition, ServerId, Term};
use std::collections::BTreeMap;

/// The claims of all servers so far.
pub(crate) struct Claims {
    leaders: BTreeMap<Term, ServerId>,
    /// The longest log that a server has committed.
    committed: Log,
    /// The entries beyond it that servers have applied.
    applied_early: BTreeMap<Index, Entry>,
    fates: Fates,
}

fn differ(server: ServerId, verb: &str, index: Index) -> String {
    format!("{server} {verb} another entry at index {index} than was committed or applied there")
}

impl Claims {
    /// Begins with the claims that have passed the check.
    pub(crate) fn new(leaders: BTreeMap<Term, ServerId>, committed: Log, fates: Fates) -> Claims {
        Claims { leaders, committed, applied_early: BTreeMap::new(), fates }
    }

    /// Returns the entries of a snapshot, if a server has committed them.
    pub(crate) fn snapshot(&self, last: LogPosition, logs: &Logs) -> Option<Log> {
        let term = logs.at(self.committed, last.index).map(|entry| entry.term);
        let is_known = last.index == Index::ZERO || term == Some(last.term);
        is_known.then(|| logs.prefix(self.committed, last.index))
    }

    /// Adds the claim of a step. Describes the harm, if it contradicts an earlier one.
    pub(crate) fn add(&mut self, server: ServerId, step: &Step, logs: &Logs) -> Result<(), String> {
        match *step {
            Step::Lead { term, .. } => match *self.leaders.entry(term).or_insert(server) {
                other if other == server => Ok(()),
                other => Err(format!("{other} and {server} both lead term {term}")),
            },
            Step::Commit { log, index, .. }
            | Step::Learn { log, index }
            | Step::Rewrite { log, index } => self.commit(server, logs.prefix(log, index), logs),
            Step::Apply { index, ref entry, after } => {
                self.apply(server, index, entry, after, logs)
            }
            Step::Stand { .. }
            | Step::Store { .. }
            | Step::Replicate { .. }
            | Step::SendVote { .. }
            | Step::SendAck { .. } => Ok(()),
        }
    }

    fn commit(&mut self, server: ServerId, log: Log, logs: &Logs) -> Result<(), String> {
        if logs.is_prefix(log, self.committed) {
            return Ok(());
        }
        if !logs.is_prefix(self.committed, log) {
            return Err(differ(server, "commits", logs.common(log, self.committed).next()));
        }

        self.committed = log;
        for (index, entry) in self.applied_early.extract_if(..=logs.last_index(log), |_, _| true) {
            if logs.at(log, index) != Some(&entry) {
                return Err(differ(server, "commits", index));
            }
        }
        Ok(())
    }

    fn apply(
        &mut self,
        server: ServerId,
        index: Index,
        entry: &Entry,
        after: Index,
        logs: &Logs,
    ) -> Result<(), String> {
        let Some(committed) = logs.at(self.committed, index) else {
            let first = self.applied_early.entry(index).or_insert_with(|| entry.clone());
            return if first == entry { Ok(()) } else { Err(differ(server, "applies", index)) };
        };
        if committed != entry {
            return Err(differ(server, "applies", index));
        }
        let describe = |Broken { why, .. }| format!("{server} applies index {index}, but {why}");
        self.fates.note(server, after, index).map_err(describe)
    }
}
