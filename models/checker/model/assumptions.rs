//! What a search assumes, and what it does if the core contradicts that.
//!
//! Each reduction rests on a fact about the core, which an edit can falsify. **A search relies on
//! such a fact only while it tests it against the core.** After a contradiction, its result counts
//! for nothing, and the check searches again without that reduction.
//!
//! The tests are in `quorate_specification::assumptions`, `fast::step_tests` and
//! `fast::dropped_messages`. `models/ASSUMPTIONS.md` lists the assumptions of all engines.

use crate::{Bounds, Witness};
use core::fmt;
use quorate_specification::assumptions::SymmetryTest;
use std::sync::{Arc, OnceLock};

/// The property that a model reports in the place of a contradicted assumption.
pub(crate) const CONTRADICTED: &str = "AssumptionsOfTheSearch";

/// A fact about the core on which a reduction rests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Assumption {
    /// No step depends on the names of the servers.
    Symmetry,
    /// Only the election timeout of a leader reads which servers it has recently heard from.
    DeadFields,
    /// An outdated message that has no effect now never has one.
    DeadMessages,
}

impl Assumption {
    /// All assumptions.
    pub const ALL: &[Assumption] =
        &[Assumption::Symmetry, Assumption::DeadFields, Assumption::DeadMessages];

    /// Returns the name by which the command line knows it.
    pub const fn name(self) -> &'static str {
        match self {
            Assumption::Symmetry => "symmetry",
            Assumption::DeadFields => "dead-fields",
            Assumption::DeadMessages => "dead-messages",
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
}

impl Contradiction {
    pub(crate) fn new(assumption: Assumption, why: impl Into<String>) -> Contradiction {
        let messages = if assumption == Assumption::DeadMessages { u8::MAX } else { 0 };
        Contradiction { assumption, why: why.into(), messages }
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
    /// Whether timers expire in the order that `periods` describes. The user asks for this
    /// assumption, and no test can confirm it.
    pub(crate) has_ordered_timers: bool,
    /// The test of symmetry, if the search assumes symmetry.
    pub(crate) symmetry: Option<Arc<SymmetryTest>>,
    pub(crate) has_dead_fields: bool,
    /// The kinds of messages that are never dropped, as bits.
    pub(crate) kept_messages: u8,
    pub(crate) witnesses: Vec<Witness>,
    contradiction: Arc<OnceLock<Contradiction>>,
}

impl Scope {
    /// Returns the scope of a search that uses every reduction.
    pub(crate) fn new(bounds: Bounds) -> Scope {
        Scope {
            bounds,
            has_ordered_timers: false,
            symmetry: Some(Arc::new(SymmetryTest::new(&bounds.setup()))),
            has_dead_fields: true,
            kept_messages: 0,
            witnesses: Vec::new(),
            contradiction: Arc::default(),
        }
    }

    /// Returns the scope of a new search, which does not make a contradicted assumption.
    pub(crate) fn without(self, contradiction: &Contradiction) -> Scope {
        let Contradiction { assumption, messages, .. } = *contradiction;
        let keeps_symmetry = self.symmetry.is_some() && assumption != Assumption::Symmetry;
        let fresh = Scope::new(self.bounds);
        Scope {
            has_ordered_timers: self.has_ordered_timers,
            symmetry: fresh.symmetry.filter(|_| keeps_symmetry),
            has_dead_fields: self.has_dead_fields && assumption != Assumption::DeadFields,
            kept_messages: self.kept_messages | messages,
            ..fresh
        }
    }

    /// Records a contradiction, unless there is an earlier one.
    pub(crate) fn contradict(&self, contradiction: Contradiction) {
        self.contradiction.get_or_init(|| contradiction);
    }

    /// Returns the contradiction that some test has found.
    pub(crate) fn contradiction(&self) -> Option<Contradiction> {
        let asymmetry = self.symmetry.as_ref().and_then(|test| test.asymmetry());
        let asymmetry = asymmetry.map(|why| Contradiction::new(Assumption::Symmetry, why));
        asymmetry.or_else(|| self.contradiction.get().cloned())
    }
}
