//! Small models and gates for the tests of this crate.

use crate::checks::{Budget, Check, Context, Outcome};
use crate::models::{self, Model};
use quorate_models::{Bounds, Stopper};
use quorate_specification::custom::Properties;
use std::time::Duration;

/// Returns a budget that no test uses up.
pub(crate) fn budget() -> Budget {
    Budget::begin(Duration::from_secs(3_600), Stopper::default())
}

/// Returns a generated model.
pub(crate) fn model(name: &str) -> Model {
    models::generated().into_iter().find(|model| model.check.name == name).expect(name)
}

pub(crate) fn bounds_of(name: &str) -> Bounds {
    model(name).check.as_search().expect("a search").bounds
}

/// Returns a generated model with other bounds.
pub(crate) fn adapted(name: &str, change: impl FnOnce(&mut Bounds)) -> Model {
    let mut model = model(name);
    model.check.adapt_search(|search| change(&mut search.bounds));
    model
}

/// Returns a model in which a lost disk leads to two leaders in a term.
pub(crate) fn wiped(name: &str) -> Model {
    adapted(name, |bounds| bounds.wipes = 1)
}

pub(crate) fn outcome_of(check: &Check) -> Outcome {
    check.run(&Properties::default(), &Context::new(&budget(), 1, &|_| {}))
}
