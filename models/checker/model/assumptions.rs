//! What a search assumes, and what it does if the core contradicts that.
//!
//! Each reduction rests on a fact about the core, which an edit can falsify. **A search relies on
//! such a fact only while it tests it against the core.** After a contradiction, its result counts
//! for nothing, and the check searches again without that reduction.
//!
//! The tests are in `quorate_specification::assumptions`, `fast::step_tests`,
//! `fast::dropped_messages` and `term_bound`. `models/ASSUMPTIONS.md` lists the assumptions of all
//! engines.

use crate::model::atomic_step::AtomicStep;
use crate::model::term_bound::{Skip, TermBound};
use crate::{Bounds, InitialState, Witness};
use core::fmt;
use quorate_cluster::State;
use quorate_specification::assumptions::SymmetryTest;
use std::sync::{Arc, OnceLock};

/// The property that a model reports in the place of a contradicted assumption.
pub(crate) const CONTRADICTED: &str = "AssumptionsOfTheSearch";

/// A fact about the core on which a reduction or a bound rests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Assumption {
    /// No step depends on the names of the servers.
    Symmetry,
    /// Only the election timeout of a leader reads which servers it has recently heard from.
    DeadFields,
    /// An outdated message that has no effect now never has one.
    DeadMessages,
    /// No step raises a term by more than the [term step](crate::ModelCheck::term_step), which is
    /// 1 in Raft. A search without this assumption has no bound on terms.
    TermStep,
}

impl Assumption {
    /// The assumptions of all reductions. A search without them has the same runs.
    pub const ALL: &[Assumption] =
        &[Assumption::Symmetry, Assumption::DeadFields, Assumption::DeadMessages];

    /// Returns the name by which the command line knows it.
    pub const fn name(self) -> &'static str {
        match self {
            Assumption::Symmetry => "symmetry",
            Assumption::DeadFields => "dead-fields",
            Assumption::DeadMessages => "dead-messages",
            Assumption::TermStep => "term-step",
        }
    }
}

/// An assumption that the core does not meet.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Contradiction {
    /// The assumption.
    pub assumption: Assumption,
    /// The step that contradicts it, in words.
    pub why: String,
    /// The kinds of messages that a search must keep, as bits.
    pub(crate) messages: u8,
    /// The term step that a search must allow, or 0 for another assumption.
    pub(crate) term_step: u64,
}

impl Contradiction {
    pub(crate) fn new(assumption: Assumption, why: impl Into<String>) -> Contradiction {
        let messages = if assumption == Assumption::DeadMessages { u8::MAX } else { 0 };
        let term_step = if assumption == Assumption::TermStep { u64::MAX } else { 0 };
        Contradiction { assumption, why: why.into(), messages, term_step }
    }

    /// Returns the [term step](crate::ModelCheck::term_step) that a new search needs, if the
    /// assumed one was too small.
    pub fn term_step(&self) -> Option<u64> {
        (self.assumption == Assumption::TermStep).then_some(self.term_step)
    }

    /// Returns how a repeated search differs from the first one, in words.
    #[doc(hidden)]
    pub const fn fallback(&self) -> &'static str {
        match self.assumption {
            Assumption::TermStep => "with a higher bound on terms",
            _ => "without a reduction",
        }
    }
}

impl fmt::Display for Contradiction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the core contradicts the assumption {}: {}", self.assumption.name(), self.why)
    }
}

/// The bounds and the assumptions of a search. Clones share the results of their tests.
#[derive(Clone, Debug)]
pub(crate) struct Scope {
    pub(crate) bounds: Bounds,
    pub(crate) initial: Arc<InitialState>,
    /// Whether timers expire in the order that `periods` describes. The user asks for this
    /// assumption, and no test can confirm it.
    pub(crate) has_ordered_timers: bool,
    /// The test of symmetry, if the search assumes symmetry.
    pub(crate) symmetry: Option<Arc<SymmetryTest>>,
    pub(crate) has_dead_fields: bool,
    /// The kinds of messages that are never dropped, as bits.
    pub(crate) kept_messages: u8,
    pub(crate) terms: TermBound,
    pub(crate) witnesses: Vec<Witness>,
    contradiction: Arc<OnceLock<Contradiction>>,
}

impl Scope {
    /// Returns the scope of a search that uses every reduction.
    pub(crate) fn new(bounds: Bounds) -> Scope {
        Scope {
            bounds,
            initial: Arc::new(InitialState::of_new_cluster(&bounds)),
            has_ordered_timers: false,
            symmetry: Some(Arc::new(SymmetryTest::new(&bounds.setup()))),
            has_dead_fields: true,
            kept_messages: 0,
            terms: TermBound::new(bounds.max_term, 1),
            witnesses: Vec::new(),
            contradiction: Arc::default(),
        }
    }

    /// Lets the search of a new scope begin at the end of a scenario.
    pub(crate) fn beginning_in(self, initial: Arc<InitialState>) -> Scope {
        Scope { initial, symmetry: None, ..self }
    }

    /// Returns whether a leader needs every reply, even if it knows the content: its election timer
    /// can expire, or it can transfer its leadership. A scenario may end during a transfer.
    pub(crate) fn every_reply_counts(&self) -> bool {
        let Bounds { leader_timeouts, changes, transfers, .. } = self.bounds;
        leader_timeouts || changes > 0 || transfers > 0 || self.initial.is_given()
    }

    /// Replaces the assumed term step of a new scope.
    pub(crate) fn with_term_step(self, term_step: u64) -> Scope {
        Scope { terms: TermBound::new(self.bounds.max_term, term_step), ..self }
    }

    /// Returns the scope of a new search, which does not make a contradicted assumption.
    pub(crate) fn without(self, contradiction: &Contradiction) -> Scope {
        let Contradiction { assumption, messages, term_step, .. } = *contradiction;
        let keeps_symmetry = self.symmetry.is_some() && assumption != Assumption::Symmetry;
        let fresh = Scope::new(self.bounds).with_term_step(self.terms.step().max(term_step));
        Scope {
            initial: self.initial,
            has_ordered_timers: self.has_ordered_timers,
            symmetry: fresh.symmetry.filter(|_| keeps_symmetry),
            has_dead_fields: self.has_dead_fields && assumption != Assumption::DeadFields,
            kept_messages: self.kept_messages | messages,
            ..fresh
        }
    }

    /// Returns a new test of symmetry for steps of reachable states, if the search assumes symmetry.
    pub(crate) fn test_of_reachable_states(&self) -> Option<Arc<SymmetryTest>> {
        Some(self.symmetry.as_ref()?.fork_for_reachable_states(&self.initial.setup))
    }

    /// Records a contradiction, unless there is an earlier one.
    pub(crate) fn contradict(&self, contradiction: Contradiction) {
        self.contradiction.get_or_init(|| contradiction);
    }

    /// Returns whether a step meets the assumed term step, and records the contradiction if not.
    pub(crate) fn meets_term_step(&self, step: &AtomicStep) -> bool {
        let Some(skip) = self.terms.skip_in(step) else { return true };
        self.contradict_term_step(skip);
        false
    }

    /// Records that an action has raised a term by more than the assumed term step.
    pub(crate) fn contradict_term_step(&self, Skip { term_step, why }: Skip) {
        let contradiction = Contradiction::new(Assumption::TermStep, why);
        self.contradict(Contradiction { term_step, ..contradiction });
    }

    /// Returns whether a server is within the bounds on terms and logs.
    pub(crate) fn allows(&self, server: &State) -> bool {
        self.terms.allows(server.current_term) && server.log.last_index().0 <= self.bounds.max_log
    }

    /// Returns the contradiction that some test has found.
    pub(crate) fn contradiction(&self) -> Option<Contradiction> {
        let asymmetry = self.symmetry.as_ref().and_then(|test| test.asymmetry());
        let asymmetry = asymmetry.map(|why| Contradiction::new(Assumption::Symmetry, why));
        asymmetry.or_else(|| self.contradiction.get().cloned())
    }
}
