//! The safety properties of the abstract protocol.
//!
//! They follow from the guards for any number of servers, as `proofs` shows. Their evaluation here
//! finds a guard that is too weak, and a reconstructed history that is impossible.

use super::{Abstract, logs};
use crate::rules;
use quorate_core::{Entry, Index, ServerId, ServerSet, Term};
use std::collections::BTreeMap;

/// The name and the evaluation of a safety property.
type Safety<C> = (&'static str, fn(&Abstract<C>) -> Result<(), String>);

impl<C: PartialEq> Abstract<C> {
    /// All safety properties.
    pub const SAFETY: [Safety<C>; 5] = [
        ("election_safety", Abstract::election_safety),
        ("log_matching", Abstract::log_matching),
        ("leader_completeness", Abstract::leader_completeness),
        ("state_machine_safety", Abstract::state_machine_safety),
        ("applied_kept", Abstract::applied_kept),
    ];

    /// Evaluates all properties of [`Abstract::SAFETY`].
    ///
    /// # Errors
    /// Returns the name of the first property that does not hold, and the reason.
    pub fn check_safety(&self) -> Result<(), String> {
        Self::SAFETY.iter().try_for_each(|(name, holds)| {
            holds(self).map_err(|why| format!("{name} does not hold: {why}"))
        })
    }

    /// Only the leader of a term has the votes of a majority in it [Ongaro14 §3.4].
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn election_safety(&self) -> Result<(), String> {
        let mut votes: BTreeMap<(Term, ServerId), ServerSet> = BTreeMap::new();
        for ((term, voter), candidate) in &self.voted {
            votes.entry((*term, *candidate)).or_default().insert(*voter);
        }
        for ((term, candidate), voters) in &votes {
            let leader = self.leaders.get(term).filter(|leader| leader.server != *candidate);
            let configuration = self.last_configuration(self.candidate_log(*term, *candidate));
            if let Some(leader) = leader
                && rules::is_quorum(&configuration, *voters)
            {
                let leader = leader.server;
                return Err(format!(
                    "{leader} is the leader of term {term}, but a majority voted for {candidate}"
                ));
            }
        }
        Ok(())
    }

    /// Two logs with an entry of the same term at the same index are equal up to it [Ongaro14
    /// §3.5].
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn log_matching(&self) -> Result<(), String> {
        for (first, a) in &self.nodes {
            for (second, b) in self.nodes.range(first..).skip(1) {
                let common = last_common(&a.log, &b.log);
                if !logs::agree(&a.log, &b.log, common) {
                    return Err(format!(
                        "the logs of {first} and {second} have the same term at index {common} but differ before it"
                    ));
                }
            }
        }
        Ok(())
    }

    /// The leaders of later terms have every chosen entry in their logs [Ongaro14 §3.6].
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn leader_completeness(&self) -> Result<(), String> {
        for (term, indices) in &self.chosen {
            let Some((index, _)) = indices.last_key_value() else { continue };
            let Some(leader) = self.leaders.get(term) else {
                return Err(format!("index {index} is chosen in term {term}, which has no leader"));
            };
            for (later, other) in self.leaders.range(term..) {
                if !logs::agree(&leader.log, &other.log, *index) {
                    return Err(format!(
                        "the leader of term {later} lacks entries up to index {index}, chosen in term {term}"
                    ));
                }
            }
        }
        Ok(())
    }

    /// All servers apply the same entry at an index, even after a restart [Ongaro14 §3.2].
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn state_machine_safety(&self) -> Result<(), String> {
        let mut known: BTreeMap<Index, (ServerId, &Entry<C>)> = BTreeMap::new();
        for ((server, index), entries) in &self.applied {
            for entry in entries.values() {
                let (first, applied) = *known.entry(*index).or_insert((*server, entry));
                if applied != entry {
                    return Err(format!(
                        "{first} and {server} applied different entries at index {index}"
                    ));
                }
            }
        }
        Ok(())
    }

    /// An applied entry stays in the server's durable log, and the server stays in the term that
    /// chose the entry or in a later one.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn applied_kept(&self) -> Result<(), String> {
        for ((server, index), entries) in &self.applied {
            let node = self.nodes.get(server);
            for (chooser, entry) in entries {
                let kept = node.is_some_and(|node| {
                    node.term >= chooser.term && logs::at(&node.log, *index) == Some(entry)
                });
                if !kept {
                    return Err(format!(
                        "{server} has lost the entry that it applied at index {index}"
                    ));
                }
            }
        }
        Ok(())
    }
}

/// Returns the last index at which both logs have an entry of the same term.
fn last_common<C>(a: &[Entry<C>], b: &[Entry<C>]) -> Index {
    let common = a.iter().zip(b).rposition(|(a, b)| a.term == b.term);
    Index(common.map_or(0, |position| position as u64 + 1))
}
