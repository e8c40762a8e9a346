//! Applies the user's properties to each run that a page opens.
//!
//! They become lines of the run's scenario, so its continuations, links and files keep them.

use quorate_specification::custom::Properties;
use quorate_specification::{Scenario, carrying};
use std::borrow::Cow;

/// The properties that a page checks in every run, besides the built-in ones.
#[derive(Clone, Debug)]
pub enum UserProperties {
    /// The properties for each scenario that carries none.
    Fallback(Properties),
    /// The properties that also replace those that a scenario carries.
    Override(Properties),
}

impl UserProperties {
    /// Returns the text of a scenario with these properties. Its instructions keep their line
    /// numbers, and a scenario that already carries them stays as it is.
    pub fn apply<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let (UserProperties::Fallback(properties) | UserProperties::Override(properties)) = self;
        let Some(formulas) = properties.text() else { return text.into() };

        // An invalid scenario is reported when it runs.
        let scenario = Scenario::parse(text).ok();
        match (self, scenario.as_ref().and_then(|scenario| scenario.properties().text())) {
            (UserProperties::Fallback(_), Some(_)) => text.into(),
            (_, Some(carried)) if carried.lines().eq(formulas.lines()) => text.into(),
            _ => carrying(text, properties).into(),
        }
    }
}

impl Default for UserProperties {
    fn default() -> UserProperties {
        UserProperties::Fallback(Properties::default())
    }
}
