//! Creates a plain model, and selects what it checks.

use super::PlainModel;
use crate::model::assumptions::Scope;
use crate::model::recoveries::RecoveryCheck;
use crate::model::start_hook::Hook;
use crate::{Bounds, SearchStatus, Stopper};
use quorate_specification::custom::Properties;
use quorate_specification::recovery::Possibility;
use quorate_specification::{ExtraCheck, Goal, properties};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// The names that a model can report besides the built-in ones: one for all custom properties, one
/// for a contradicted assumption, and one for its goal.
const EXTRA_NAMES: usize = 3;

impl PlainModel {
    /// Creates a model that checks all safety properties within these bounds.
    pub fn within(bounds: Bounds) -> PlainModel {
        let status = SearchStatus::new(Stopper::default());
        PlainModel { reported: Vec::new(), ..PlainModel::new(bounds, None, status) }
    }

    /// Sets the most by which a step may raise a term, like
    /// [`ModelCheck::term_step`](crate::ModelCheck::term_step).
    #[must_use]
    pub fn term_step(self, term_step: u64) -> PlainModel {
        PlainModel { scope: self.scope.with_term_step(term_step), ..self }
    }

    /// Gives a new model the scope of a check with the same bounds.
    #[must_use]
    pub(crate) fn in_scope(self, scope: &Scope) -> PlainModel {
        PlainModel { scope: scope.clone(), ..self }
    }

    /// Creates a model that checks one property, the end-to-end properties, or all.
    ///
    /// If the model cannot check a property of this name, it violates
    /// [`SELECTION_IS_CHECKED`](crate::SELECTION_IS_CHECKED).
    #[doc(hidden)]
    pub fn new(bounds: Bounds, property: Option<&str>, status: SearchStatus) -> PlainModel {
        let names = crate::property_names().count() + EXTRA_NAMES;
        let checked = properties::PROPERTIES.iter().filter(|info| info.is_selected(property));
        PlainModel {
            bounds,
            scope: Scope::new(bounds),
            status,
            selected: property.map(str::to_owned),
            checked: checked.collect(),
            custom: Properties::default(),
            goal: None,
            checks_refinement: bounds.compares(property),
            extra_check: None,
            recoveries: None,
            reported: (0..names).map(|_| AtomicBool::new(false)).collect(),
        }
    }

    /// Creates a model in which a run that reaches a goal is a violation.
    pub(crate) fn with_goal(bounds: Bounds, goal: &'static Goal, status: SearchStatus) -> Self {
        PlainModel {
            checked: vec![&goal.never],
            goal: Some(goal.name),
            checks_refinement: false,
            ..PlainModel::new(bounds, None, status)
        }
    }

    /// Adds properties besides the built-in ones.
    #[must_use]
    pub(crate) fn with_custom(self, custom: &Properties) -> PlainModel {
        let selected = self.selected.filter(|name| !custom.contains(name));
        PlainModel { selected, custom: custom.clone(), ..self }
    }

    /// Adds a check of every abstract action, if there is one.
    #[doc(hidden)]
    #[must_use]
    pub fn with_extra_check(self, extra_check: Option<Arc<dyn ExtraCheck>>) -> PlainModel {
        PlainModel { extra_check, ..self }
    }

    /// Adds a recovery test for every set of servers, if `is_tested`.
    #[doc(hidden)]
    #[must_use]
    pub fn with_recovery(self, is_tested: bool) -> PlainModel {
        let scope = Scope::new(self.bounds);
        self.with_possibilities(if is_tested { Possibility::ALL } else { &[] }, &scope, None)
    }

    /// Tests these properties for every set of servers, and shows it to the hook.
    #[must_use]
    pub(crate) fn with_possibilities(
        self,
        possibilities: &[Possibility],
        scope: &Scope,
        hook: Hook<'_>,
    ) -> PlainModel {
        PlainModel { recoveries: RecoveryCheck::new(scope, possibilities, hook), ..self }
    }
}
