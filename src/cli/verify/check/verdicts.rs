//! The verdicts of `--continue` on single properties, as text and JSON.

use crate::cli::report::invariants;
use crate::cli::shell::text::{count, labelled};
use quorate_models::{CheckError, CheckOutcome, Verdict};
use quorate_specification::custom::{BUILT_IN, EVALUATION, Properties};
use serde_json::{Value, json};

/// The verdict on one property.
pub(crate) struct PropertyVerdict {
    property: &'static str,
    verdict: &'static str,
    why: Option<String>,
    hints: Vec<String>,
}

/// Returns the name of a verdict in JSON.
pub(super) const fn word(verdict: &Verdict) -> &'static str {
    match verdict {
        Verdict::Exhausted => "exhausted",
        Verdict::Violated(_) => "violated",
        Verdict::Vacuous => "vacuous",
        Verdict::CountChanged(_) => "count changed",
        Verdict::Incomplete(_) => "incomplete",
    }
}

/// Returns why a finished search that has `reached` these goals has not tested a property.
fn why_untested(property: &str, custom: &Properties, reached: &[&str]) -> Option<String> {
    let mut searched = custom.clone();
    let selected = if property == BUILT_IN { None } else { Some(property) };
    searched.note_search(selected, reached);
    let (_, why) = searched.unchecked().iter().find(|(name, _)| name == property)?;
    Some(why.clone())
}

impl PropertyVerdict {
    /// Returns what a search says about one of its properties.
    pub(super) fn of(
        property: &'static str,
        result: &Result<CheckOutcome, CheckError>,
        custom: &Properties,
    ) -> PropertyVerdict {
        let (mut verdict, mut hints) = ("incomplete", Vec::new());
        let why = match result.as_ref().map(|outcome| &outcome.report.verdict) {
            Err(error) => Some(error.to_string()),
            Ok(Verdict::Incomplete(reason)) => Some(format!("stopped by {reason}")),
            Ok(Verdict::Violated(found)) if found.property == property => {
                (verdict, hints) = ("violated", invariants::hints(custom, property, &found.script));
                Some(format!("after {}, {}", count(found.steps.len(), "step"), found.why))
            }
            Ok(Verdict::Violated(found)) => Some(match found.property {
                EVALUATION => invariants::error(&found.why),
                other => format!("stopped by a violation of {other}"),
            }),
            Ok(other) => {
                let vacuous = custom.vacuous().into_iter().filter(|one| one.property == property);
                (verdict, hints) = (word(other), vacuous.map(|one| one.to_string()).collect());
                if custom.contains(property) {
                    let warnings = custom.select(Some(property)).warnings();
                    hints.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
                }
                None
            }
        };

        if let Ok(outcome) = result
            && matches!(outcome.report.verdict, Verdict::Exhausted)
            && let Some(why) = why_untested(property, custom, &outcome.goals_met())
        {
            return PropertyVerdict { property, verdict: "incomplete", why: Some(why), hints };
        }
        PropertyVerdict { property, verdict, why, hints }
    }

    pub(super) fn rows(&self, width: usize) -> String {
        let why = self.why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
        let text = format!("{} {}{why}", self.verdict.to_uppercase(), self.property);
        let hints = self.hints.iter().map(|hint| labelled("", width, hint));
        labelled("verdict", width, &text) + &hints.collect::<String>()
    }

    pub(super) fn json(&self) -> Value {
        let PropertyVerdict { property, verdict, why, hints } = self;
        json!({ "property": property, "verdict": verdict, "why": why, "hints": hints })
    }
}
