//! The bound on terms, for a core that may skip terms.
//!
//! In Raft, each election enters the next term, so the number of a term also counts the terms of
//! its run. A variant may skip terms, as Paxos does with the ballots of other servers. A bound on
//! the number would then drop most runs with that many terms.
//!
//! **A search covers every run with at most `max_term` terms.** It assumes that no step raises a
//! term by more than some *term step*, and allows the terms up to `max_term` times that step. It
//! tests each step before the bounds drop it. By induction, the nth term of a run is then at most n
//! times the term step. If a step is larger, the check searches again with that one.

use crate::model::atomic_step::{AtomicStep, PerformedAction, ServerAction};
use quorate_cluster::{Action, Envelope, State};
use quorate_core::{Message, Term};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The terms that a search allows, and those that it has seen. Clones share the latter.
#[derive(Clone, Debug)]
pub(crate) struct TermBound {
    /// The number of terms of the runs that the search must cover.
    terms: u64,
    /// The most by which a step is assumed to raise a term.
    step: u64,
    greatest_entered: Arc<AtomicU64>,
    greatest_led: Arc<AtomicU64>,
}

/// The terms that a search has seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SeenTerms {
    /// The greatest term of any server.
    pub greatest: u64,
    /// Some run has at least this many terms, and a leader in the last of them.
    pub until_leader: u64,
}

/// An action that raises a term by more than a search has assumed.
pub(crate) struct Skip {
    /// The term step that a search must allow.
    pub(crate) term_step: u64,
    /// The action and its terms, in words.
    pub(crate) why: String,
}

impl TermBound {
    pub(crate) fn new(terms: u64, step: u64) -> TermBound {
        TermBound { terms, step, greatest_entered: Arc::default(), greatest_led: Arc::default() }
    }

    /// Returns the term step that the search assumes.
    pub(crate) const fn step(&self) -> u64 {
        self.step
    }

    /// Returns whether a term is within the bound.
    pub(crate) const fn allows(&self, term: Term) -> bool {
        term.0 <= self.terms.saturating_mul(self.step)
    }

    /// Returns the first action of a step that raises a term by more than the assumed term step.
    pub(crate) fn skip_in(&self, step: &AtomicStep) -> Option<Skip> {
        let mut actions = step.performed.iter().map(PerformedAction::transition);
        actions.find_map(|transition| self.skip_by(&ServerAction::of(&transition)?))
    }

    /// Returns the same for one action.
    pub(crate) fn skip_by(&self, done: &ServerAction<'_>) -> Option<Skip> {
        let (known, new) = known_and_new_term(done);
        let term_step = new.0.saturating_sub(known.0);
        (term_step > self.step).then(|| self.skip(done.action, known, new))
    }

    #[cold]
    fn skip(&self, action: &Action, Term(known): Term, Term(new): Term) -> Skip {
        let term_step = new - known;
        let why = format!(
            "the step `{action}` goes from term {known} to term {new}, so the bound on terms must \
             be {}",
            self.terms.saturating_mul(term_step),
        );
        Skip { term_step, why }
    }

    /// Notes the term of a server in a state within all bounds.
    pub(crate) fn note(&self, server: &State) {
        let raise = |greatest: &AtomicU64| {
            // Most calls only read, so that the threads do not contend for the cache line.
            if server.current_term.0 > greatest.load(Ordering::Relaxed) {
                greatest.fetch_max(server.current_term.0, Ordering::Relaxed);
            }
        };

        raise(&self.greatest_entered);
        if server.role.is_leader() {
            raise(&self.greatest_led);
        }
    }

    /// Returns what this process has noted, for a checkpoint or for another process.
    pub(crate) fn notes(&self) -> [u64; 2] {
        [&self.greatest_entered, &self.greatest_led].map(|term| term.load(Ordering::Relaxed))
    }

    /// Adds the notes of another process.
    pub(crate) fn add_notes(&self, [entered, led]: [u64; 2]) {
        self.greatest_entered.fetch_max(entered, Ordering::Relaxed);
        self.greatest_led.fetch_max(led, Ordering::Relaxed);
    }

    /// Returns the terms that were noted.
    pub(crate) fn seen(&self) -> SeenTerms {
        SeenTerms {
            greatest: self.greatest_entered.load(Ordering::Relaxed),
            until_leader: self.greatest_led.load(Ordering::Relaxed).div_ceil(self.step.max(1)),
        }
    }
}

/// Returns the greatest term that the acting server has or receives, and the greatest one that it
/// enters or sends. A sent term counts because its receiver would take it as a known one.
fn known_and_new_term(done: &ServerAction<'_>) -> (Term, Term) {
    let mut known = done.before.state.current_term;
    if let Some(envelope) = done.action.received() {
        known = known.max(term_in(&envelope));
    }

    let entered = done.after.state.current_term;
    (known, done.effects.send.iter().map(term_in).fold(entered, Term::max))
}

/// Returns the term that a message tells its receiver. If a new kind of message has a term in a
/// field and is missing here, its receiver seems to skip terms, and searches only become larger.
fn term_in(envelope: &Envelope) -> Term {
    match envelope.message {
        // These replies have the term of their request, and name that of their sender.
        Message::StaleTerm { current } | Message::PreVoteGranted { current } => {
            envelope.term.max(current)
        }
        _ => envelope.term,
    }
}

#[cfg(test)]
mod tests;
