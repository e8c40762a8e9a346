//! The interface between a check and its models, plain and fast.

use crate::SearchStatus;
use crate::model::atomic_step::PerformedAction;
use crate::model::recoveries::TestedServers;
use crate::model::status::Notes;
use crate::model::term_bound::TermBound;
use quorate_cluster::Action;
use quorate_search::{Fingerprint, Resumable};
use quorate_specification::Violation;
use quorate_specification::custom::{Defined, Properties};
use stateright::{Model, Path};
use std::hash::Hash;

/// A violation, and the actions that lead to it.
pub(crate) type ViolatingPath = (Violation, Vec<Action>);

/// A model of the protocol that a check can search.
pub(crate) trait ProtocolModel: Resumable + Model<State: Hash> {
    /// Returns the status of the search.
    fn status(&self) -> &SearchStatus;

    /// Returns the bound on terms, which notes the terms of the search.
    fn terms(&self) -> &TermBound;

    /// Returns the sets of servers from which recovery was tested, if it was.
    fn recoveries(&self) -> Option<&TestedServers>;

    /// Returns the properties besides the built-in ones.
    fn custom(&self) -> &Properties;

    /// Performs an enabled action on whole clusters, with the rest of its atomic step.
    fn unfold(&self, state: &Self::State, action: &Self::Action) -> Vec<PerformedAction>;

    /// Returns a fingerprint of an action and the servers before it, under their own names.
    fn step_key(&self, state: &Self::State, action: &Self::Action) -> Fingerprint;

    /// Runs the tests of assumptions that follow the search. They are incomplete if `may_continue`
    /// has said no.
    fn test_after_search(&self, _threads: usize, _may_continue: &mut dyn FnMut() -> bool) {}

    /// Explains a violation that the search reported under the name `discovered`.
    fn explain(
        &self,
        discovered: &'static str,
        path: Path<Self::State, Self::Action>,
    ) -> ViolatingPath;
}

/// Encodes the custom properties of a search, with their text. Its notes begin with them.
pub(crate) fn beginning_of_notes(custom: &Properties) -> Vec<u8> {
    postcard::to_allocvec(&custom.identity()).expect("a text can be encoded")
}

/// Encodes the notes of a search. The tested sets of servers follow, which can be millions.
pub(crate) fn notes(model: &impl ProtocolModel) -> Vec<u8> {
    let of_formula = |formula: &Defined| (formula.premises(), formula.seen());
    let of_formulas: Vec<(u64, u64)> = model.custom().formulas().map(of_formula).collect();
    let mut bytes = beginning_of_notes(model.custom());
    let numbers =
        postcard::to_allocvec(&(model.status().notes(), model.terms().notes(), of_formulas));
    bytes.extend(numbers.expect("numbers can be encoded"));

    if let Some(recoveries) = model.recoveries() {
        bytes.reserve_exact(recoveries.count() as usize * Fingerprint::BYTES);
        recoveries.reached().for_each(|servers| bytes.extend_from_slice(&servers.bytes()));
    }
    bytes
}

/// Adds the notes of another process. Returns whether they are valid.
pub(crate) fn restore_notes(model: &impl ProtocolModel, bytes: &[u8]) -> bool {
    let numbers = bytes.strip_prefix(&beginning_of_notes(model.custom())[..]);
    let decoded = numbers.map(postcard::take_from_bytes::<(Notes, [u64; 2], Vec<(u64, u64)>)>);
    let Some(Ok(((notes, terms, of_formulas), rest))) = decoded else { return false };
    let (reached, []) = rest.as_chunks() else { return false };

    model.status().add_notes(&notes);
    model.terms().add_notes(terms);
    for (formula, (premises, seen)) in model.custom().formulas().zip(of_formulas) {
        formula.note_premises(premises);
        formula.note_seen(seen);
    }
    if let Some(recoveries) = model.recoveries() {
        for servers in reached {
            recoveries.insert(Fingerprint::from_bytes(*servers));
        }
    }
    true
}
