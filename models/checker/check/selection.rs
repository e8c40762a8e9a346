//! Decides whether a search checks the property or the goal that was selected for it.

use crate::check::protocol_model::beginning_of_notes;
use crate::fast::Reductions;
use crate::{Bounds, Counts, Mode, Options, Report, SYMMETRY, Verdict};
use quorate_cluster::ActionKind;
use quorate_specification::custom::Properties;
use quorate_specification::properties::{self, END_TO_END};
use quorate_specification::recovery::Possibility;
use quorate_specification::{ASSERTIONS, FORMULAS};
use stateright::{Model, Property};
use std::time::Duration;

/// The name of a property that fails in the initial state of a model that does not check the
/// property that was selected for it: the name is unknown, or the bounds or a missing addition
/// exclude it. Such a model would otherwise pass every search.
///
/// Only a program that gives a model to an engine meets it. [`check`](crate::check()) begins no such
/// search, and reports [`Verdict::Vacuous`].
pub const SELECTION_IS_CHECKED: &str = "SelectionIsChecked";

/// What the report of a search [misses](Report::missing) if its checkpoint belongs to a search with
/// other custom properties. Nothing is searched, and the verdict is [`Verdict::Vacuous`].
pub const SAME_PROPERTIES: &str = "the properties of the checkpoint";

impl Options {
    /// Returns whether a complete search can miss a reachable goal. The goal may be that a server
    /// ignores a message, which the reductions drop.
    pub(crate) fn can_miss_goal(&self, bounds: &Bounds) -> bool {
        let is_reduced =
            bounds.mode(self.mode) == Mode::Fast && self.reductions != Reductions::NONE;
        self.goal.is_some() && is_reduced
    }

    /// Returns the options of a search with custom properties, and those that it checks.
    pub(crate) fn adapted_to(&self, custom: &Properties) -> (Options, Properties) {
        let custom = custom.select(self.property);
        // Without a reduction, a search has other states than the recorded ones.
        let is_reduced = custom.is_symmetric() && custom.reading_messages().is_none();
        (Options { recorded: self.recorded.filter(|_| is_reduced), ..self.clone() }, custom)
    }

    /// Returns the report of a search that would not check the requested property, or not in the
    /// states of its checkpoint.
    pub(crate) fn refusal(&self, bounds: &Bounds, custom: &Properties) -> Option<Report> {
        let is_checked = |name: &str| custom.contains(name) || self.checks(name, bounds);
        let mut missing = Vec::from_iter(self.property.filter(|name| !is_checked(name)));
        if let Some(checkpoint) = self.checkpoint.as_ref().filter(|_| missing.is_empty())
            && !checkpoint.has_notes_from(&beginning_of_notes(custom))
        {
            missing.push(SAME_PROPERTIES);
        }
        if missing.is_empty() {
            return None;
        }
        Some(Report {
            verdict: Verdict::Vacuous,
            counts: Counts { distinct: 0, generated: 0 },
            depth: 0,
            fired: [0; ActionKind::COUNT],
            validated: 0,
            recoveries: None,
            exercised: None,
            reached: Vec::new(),
            missing,
            elapsed: Duration::ZERO,
            restored: 0,
            memory: None,
            on_disk: None,
        })
    }

    /// Returns whether a search for one property checks it.
    fn checks(&self, property: &str, bounds: &Bounds) -> bool {
        let additions = Additions {
            recovery: self.recovery,
            validation: self.validate && bounds.mode(self.mode) == Mode::Fast,
            extra_check: self.extra_check.is_some(),
        };
        // A search for a goal has none of the properties of the specification.
        let is_added = [ASSERTIONS, SYMMETRY].contains(&property);
        (self.goal.is_none() || is_added || Possibility::named(property).is_some())
            && additions.check(property, bounds)
    }
}

/// The checks that were added to a model.
#[derive(Clone, Copy)]
pub(crate) struct Additions {
    pub(crate) recovery: bool,
    pub(crate) validation: bool,
    pub(crate) extra_check: bool,
}

impl Additions {
    /// Returns whether a model for one property checks it.
    fn check(self, property: &str, bounds: &Bounds) -> bool {
        match property {
            ASSERTIONS | END_TO_END => true,
            _ if Possibility::named(property).is_some() => self.recovery,
            SYMMETRY => self.validation,
            FORMULAS => bounds.refinement && self.extra_check,
            _ => properties::find(property).is_some() || bounds.compares(Some(property)),
        }
    }

    /// Returns the failing property [`SELECTION_IS_CHECKED`], if a model does not check the
    /// property that was selected for it.
    pub(crate) fn refusal<M: Model>(
        self,
        selected: Option<&str>,
        bounds: &Bounds,
    ) -> Option<Property<M>> {
        let is_unchecked = selected.is_some_and(|property| !self.check(property, bounds));
        is_unchecked.then(|| Property::always(SELECTION_IS_CHECKED, |_, _| false))
    }
}
