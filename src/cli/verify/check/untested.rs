//! Says what a finished search has never tested, and names a check that tests it.
//!
//! **Exit code 0 means that all that the user has named was checked.** That includes the subject of
//! a selected property, and each budget on the command line. A budget that comes from the model may
//! stay unused, because the user may have set another bound to leave that feature out.

use crate::cli::shell::invocation::QUORATE;
use crate::cli::verify::check::finished::Finished;
use quorate_cluster::ActionKind;
use quorate_models::{Bounds, NAMED};
use quorate_specification::Subject;

/// The length of a log with the no-op of its leader, and one more entry.
const NO_OP_AND_ENTRY: u64 = 2;

impl Finished<'_> {
    /// Returns what a complete search has not tested, as a clause that can follow "but".
    pub(super) fn gap(&self) -> Option<String> {
        if let Some(subject) = self.missing_subject() {
            return Some(subject.absence.to_owned());
        }
        let unused = self.resolved.unused_budgets(&self.outcome.report);
        let flags = Vec::from_iter(unused.iter().map(|(_, budget)| format!("--{}", budget.flag)));
        (!flags.is_empty()).then(|| format!("{} went unused", flags.join(" and ")))
    }

    /// Returns the subject of the selected built-in properties, if the search has never met it.
    fn missing_subject(&self) -> Option<Subject> {
        self.custom.missing_subject(self.arguments.property, &self.outcome.goals_met())
    }

    /// Returns a check that closes the [gap](Self::gap) of this one, which must have one.
    pub(super) fn without_gap(&self) -> Option<String> {
        let subject = self.missing_subject();
        if let Some(subject) = subject.filter(|subject| *subject != Subject::LEADER) {
            let property = self.arguments.property?;
            let model = smallest_model_with(subject)?;
            return Some(format!("{QUORATE} check {model} --property {property}"));
        }

        let unused = self.resolved.unused_budgets(&self.outcome.report);
        // The command keeps its other options, such as `--refinement yes`, which the property may need.
        let bounds = self.checked_bounds();
        let with_leader = Bounds { elections: bounds.elections.max(1), ..bounds };
        let raised = unused.iter().fold(with_leader, |bounds, (kind, _)| with_room(bounds, *kind));
        if let Some(line) = self.with_bounds(&raised) {
            return Some(line.to_string());
        }

        if subject.is_some() {
            return None;
        }

        // An edited core or a new fault needs something else, so only the rest can be checked.
        let flags = unused.iter().map(|(_, budget)| format!("--{}", budget.flag));
        Some(flags.fold(self.line.clone(), |line, flag| line.with(&flag, "0")).to_string())
    }
}

/// Raises the bounds of a cluster with a leader, so that an action of this kind can take effect.
fn with_room(mut bounds: Bounds, kind: ActionKind) -> Bounds {
    let appends_entry = [ActionKind::Propose, ActionKind::Change].contains(&kind);
    let needs_other_voter = [ActionKind::Transfer, ActionKind::Duplicate].contains(&kind);

    if appends_entry {
        bounds.max_log = bounds.max_log.max(NO_OP_AND_ENTRY);
    }
    if needs_other_voter || kind == ActionKind::Change {
        bounds.servers = bounds.servers.max(2);
    }
    if needs_other_voter && bounds.setup().voters == 1 {
        bounds.voters = 2;
        bounds.servers = bounds.servers.max(2 + bounds.learners);
    }
    bounds
}

/// Returns the name of the smallest model that must reach a subject.
fn smallest_model_with(subject: Subject) -> Option<&'static str> {
    let models = NAMED.iter().filter(|model| subject.is_met(model.required));
    models.min_by_key(|model| model.size()).map(|model| model.name)
}

#[test]
fn a_named_model_meets_the_subject_of_each_property() {
    for property in quorate_models::property_names() {
        if let Some(subject) = quorate_specification::subject_of(property) {
            assert!(smallest_model_with(subject).is_some(), "{property}");
        }
    }
}
