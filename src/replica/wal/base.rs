//! The validity rules for a sequence of records.
//!
//! They apply to a record before it is written, and again when it is read. Each record must
//! continue the log, so everything that was written can be read. The rules contain no protocol
//! decisions: every log of the protocol satisfies them.

use crate::identity::Identity;
use quorate_core::{Entry, Founders, Index, ServerId, Snapshot, Term};
use serde::{Deserialize, Serialize};

/// The state after some records, without the entries. The initial members come first, then the
/// start, then the writes of the core.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Base {
    pub(crate) founders: Option<Founders>,
    pub(crate) is_started: bool,
    pub(crate) bounds: Bounds,
}

impl Base {
    /// Adds the initial members.
    pub(crate) fn found(&mut self, founders: Founders, me: &Identity) -> Result<(), String> {
        if let Some(before) = &self.founders {
            return Err(format!(
                "bootstraps the cluster again, after the initial members {before}"
            ));
        }
        if !me.can_follow(&founders) {
            let server = me.owner.server;
            let log = me.log;
            return Err(format!("has the initial member {server} with another log than {log}"));
        }
        self.founders = Some(founders);
        Ok(())
    }

    /// Adds the start.
    pub(crate) fn start(&mut self) -> Result<(), String> {
        match (&self.founders, self.is_started) {
            (None, _) => Err("starts before the initial members are recorded".into()),
            (Some(_), true) => Err("starts a second time".into()),
            (Some(_), false) => {
                self.is_started = true;
                Ok(())
            }
        }
    }

    /// Checks that the server has started, so the core may write.
    pub(crate) fn check_write(&self) -> Result<(), String> {
        if self.is_started { Ok(()) } else { Err("writes before the server has started".into()) }
    }
}

/// The term, vote and length of the log, which the next write must continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Bounds {
    pub(crate) term: Term,
    pub(crate) voted_for: Option<ServerId>,
    pub(crate) length: Index,
}

impl Bounds {
    /// Returns the bounds after the record of a snapshot, or the reason why it does not continue
    /// the log.
    pub(crate) fn compacted(self, snapshot: &Snapshot, length: Index) -> Result<Bounds, String> {
        if !snapshot.last.is_well_formed() {
            return Err(format!("has a snapshot up to {}, which is no entry", snapshot.last));
        }
        let last = snapshot.last.index;
        if let Some((index, _)) = snapshot.membership.as_ref().filter(|(index, _)| *index > last) {
            return Err(format!(
                "has a snapshot up to {last} with the membership of entry {index}"
            ));
        }

        // An installed snapshot replaces the whole log. Any other leaves its length as it is.
        let is_installed = length == last;
        if length != self.length && !is_installed || last > length {
            let held = self.length;
            return Err(format!(
                "has a snapshot up to {last} in a log of {length} entries, which had {held}"
            ));
        }
        Ok(Bounds { length, ..self })
    }

    /// Returns the bounds after a write, or the reason why it does not continue the log.
    pub(crate) fn after<C>(
        self,
        truncate_to: Index,
        entries: &[Entry<C>],
        term: Term,
        voted_for: Option<ServerId>,
    ) -> Result<Bounds, String> {
        if truncate_to > self.length {
            let length = self.length;
            return Err(format!("keeps {truncate_to} entries of a log of {length}"));
        }
        if term < self.term {
            return Err(format!("goes back from term {} to term {term}", self.term));
        }
        if let (true, Some(before)) = (term == self.term, self.voted_for)
            && voted_for != Some(before)
        {
            return Err(format!("changes the vote of term {term}, which was for {before}"));
        }

        let mut previous = Term(1);
        for entry in entries {
            if entry.term < previous || entry.term > term {
                let found = entry.term;
                return Err(format!(
                    "holds an entry of term {found}, not within {previous} to {term}"
                ));
            }
            previous = entry.term;
        }

        let length = truncate_to.plus(entries.len() as u64);
        Ok(Bounds { term, voted_for, length })
    }
}
