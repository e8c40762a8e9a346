//! Decides whether a search checks the property or the goal that its options select.

use crate::fast::Reductions;
use crate::{Bounds, Counts, Mode, Options, Report, SYMMETRY, Verdict};
use quorate_cluster::ActionKind;
use quorate_specification::properties::{self, END_TO_END};
use quorate_specification::recovery::Possibility;
use quorate_specification::{ASSERTIONS, FORMULAS};
use std::time::Duration;

impl Options {
    /// Returns whether a complete search can miss a reachable goal. The goal may be that a server
    /// ignores a message, which the reductions drop.
    pub(crate) fn can_miss_goal(&self, bounds: &Bounds) -> bool {
        let is_reduced =
            bounds.mode(self.mode) == Mode::Fast && self.reductions != Reductions::NONE;
        self.goal.is_some() && is_reduced
    }

    /// Returns the report of a search that would not check the requested property.
    pub(crate) fn refusal(&self, bounds: &Bounds) -> Option<Report> {
        let unchecked = self.property.filter(|property| !self.checks(property, bounds))?;
        Some(Report {
            verdict: Verdict::Vacuous,
            counts: Counts { distinct: 0, generated: 0 },
            depth: 0,
            fired: [0; ActionKind::COUNT],
            validated: 0,
            recoveries: None,
            exercised: None,
            reached: Vec::new(),
            missing: vec![unchecked],
            elapsed: Duration::ZERO,
            restored: 0,
            memory: None,
            on_disk: None,
        })
    }

    /// Returns whether a search for one property checks it.
    fn checks(&self, property: &str, bounds: &Bounds) -> bool {
        match property {
            ASSERTIONS => true,
            _ if Possibility::named(property).is_some() => self.recovery,
            SYMMETRY => self.validate && bounds.mode(self.mode) == Mode::Fast,
            _ if self.goal.is_some() => false,
            FORMULAS => bounds.refinement && self.extra_check.is_some(),
            END_TO_END => true,
            _ => properties::find(property).is_some() || bounds.compares(Some(property)),
        }
    }
}

/// Panics unless a name selects a property. A model without properties would pass every search.
#[track_caller]
pub(crate) fn assert_is_known(property: Option<&str>) {
    let Some(property) = property else { return };
    let known: Vec<&str> = crate::property_names().chain([END_TO_END, SYMMETRY]).collect();
    let expected = known.join(", ");
    assert!(known.contains(&property), "property: {property:?}; expected one of {expected}");
}
