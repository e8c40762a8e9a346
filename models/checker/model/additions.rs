//! Decides whether a model checks the property that was selected for it.

use crate::{Bounds, SYMMETRY};
use quorate_specification::properties::{self, END_TO_END};
use quorate_specification::recovery::Possibility;
use quorate_specification::{ASSERTIONS, FORMULAS};
use stateright::{Model, Property};

/// The name of a property that fails in the initial state of a model that does not check the
/// property that was selected for it: the name is unknown, or the bounds or a missing addition
/// exclude it. Such a model would otherwise pass every search.
///
/// Only a program that gives a model to an engine meets it. [`ModelCheck`](crate::ModelCheck) begins no such
/// search, and reports [`Vacuous`](crate::Verdict::Vacuous).
pub const SELECTION_IS_CHECKED: &str = "SelectionIsChecked";

/// The checks that were added to a model.
#[derive(Clone, Copy)]
pub(crate) struct Additions {
    pub(crate) recovery: bool,
    pub(crate) validation: bool,
    pub(crate) extra_check: bool,
}

impl Additions {
    /// Returns whether a model for one property checks it.
    pub(crate) fn check(self, property: &str, bounds: &Bounds) -> bool {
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
