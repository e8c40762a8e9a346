//! Checks that the store keeps the quota of whichever server leads.
//!
//! The servers of a run have different quotas. The other promises need no check of their own here:
//! the stores must equal a reference that has no quota, and the history omits refused writes.

use crate::committed::CommittedLog;
use crate::coverage::{Coverage, Rule};
use crate::excuse::Excuse;
use crate::thresholds::Thresholds;
use crate::violation::{QUOTA_HOLDS, Violation};
use quorate_core::{Index, Term};
use quorate_kv::{Query, Reply, Store};
use quorate_runtime::versions;

/// The number of bytes by which a store may exceed its quota. A write passes as an overwrite while
/// the removal of its key is not applied yet, and clients remove about a dozen keys at a time.
const EXCESS: u64 = 4096;

/// Follows the size of the reference store.
pub(crate) struct QuotaCheck {
    thresholds: Thresholds,
    term: Term,
    /// The greatest size so far.
    peak: u64,
    /// The greatest size before the quota of the current leader has applied.
    inherited: u64,
    pub(crate) coverage: Coverage,
    pub(crate) violation: Option<Violation>,
}

impl QuotaCheck {
    pub(crate) fn new(thresholds: Thresholds) -> QuotaCheck {
        QuotaCheck {
            thresholds,
            term: Term::ZERO,
            peak: 0,
            inherited: 0,
            coverage: Coverage::default(),
            violation: None,
        }
    }

    /// Checks the size of the store after the entry at this index.
    pub(crate) fn note(&mut self, log: &CommittedLog, index: Index, term: Term, size: u64) {
        if term != self.term {
            (self.term, self.inherited) = (term, self.peak);
        }
        self.peak = self.peak.max(size);
        if log.leaders.get(&term).is_some_and(|leader| self.thresholds.quota_of(*leader).is_some())
        {
            let excuse = Excuse::first([(
                log.version_at(index) < versions::QUOTA_REFUSALS,
                Excuse::OldVersion,
            )]);
            self.coverage.count(Rule::Quota, excuse);
        }
        if log.version_at(index) < versions::QUOTA_REFUSALS {
            self.inherited = self.peak;
        } else if let Some(leader) = log.leaders.get(&term)
            && let Some(quota) = self.thresholds.quota_of(*leader)
            && size > quota.max(self.inherited) + EXCESS
        {
            let why = format!("{size} bytes at index {index}; {leader} has a quota of {quota}");
            self.violation.get_or_insert(Violation::new(QUOTA_HOLDS, why));
        }
    }
}

/// Checks that a store has none of the keys whose only write was refused.
pub(crate) fn check_refused_keys(store: &Store, keys: &[String]) -> Result<(), Violation> {
    match keys.iter().find(|key| store.query(&Query::Get(key.as_str().into())) != Reply::Nothing) {
        Some(key) => Err(Violation::new(QUOTA_HOLDS, format!("{key} exists despite its OOM"))),
        None => Ok(()),
    }
}
