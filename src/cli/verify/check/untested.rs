//! Says what a finished search has never tested, and names a check that tests it.
//!
//! **Exit code 0 means that all that the user has named was checked.** That includes the subject of
//! a selected property, and each bound on the command line. A bound that comes from the model may
//! stay unused, because the user may have set another bound to leave that feature out.

use crate::cli::shell::invocation::QUORATE;
use crate::cli::verify::check::finished::Finished;
use quorate_models::{BOUNDS, Bounds, NAMED, UnusedBound, Verdict};
use quorate_specification::Subject;

impl Finished<'_> {
    /// Returns what a complete search has not tested, as a clause that can follow "but".
    pub(super) fn gap(&self) -> Option<String> {
        if let Some(subject) = self.missing_subject() {
            return Some(subject.absence.to_owned());
        }
        let in_words = |unused: &UnusedBound| match unused.usable {
            Some(1..) => format!("no run reaches the bound --{}", unused.flag),
            Some(0) | None => format!("--{} went unused", unused.flag),
        };
        let clauses = Vec::from_iter(self.outcome.unused_bounds.iter().map(in_words));
        (!clauses.is_empty()).then(|| clauses.join(", and "))
    }

    /// Returns the warning of a pass without a leader. Only a formula of the user can pass so.
    pub(super) fn warning(&self) -> Option<&'static str> {
        let is_complete = matches!(self.outcome.report.verdict, Verdict::Exhausted);
        let has_leader = Subject::LEADER.is_met(&self.outcome.goals_met());
        (is_complete && !has_leader).then_some(Subject::LEADER.absence)
    }

    /// Returns the subject of the selected built-in properties, if the search has never met it.
    fn missing_subject(&self) -> Option<Subject> {
        self.custom.missing_subject(self.arguments.property, &self.outcome.goals_met())
    }

    /// Returns checks without the [gap](Self::gap) of this one, which must have one.
    pub(super) fn without_gap(&self) -> Vec<String> {
        let subject = self.missing_subject();
        if let Some(subject) = subject.filter(|subject| *subject != Subject::LEADER) {
            // A fault may need as many servers as this check has.
            let has_faults = !self.checked_bounds().added_faults().is_empty();
            let servers = if has_faults { self.checked_bounds().servers } else { 1 };
            let faults = self.arguments.changes.added_faults().words();
            let check = |(model, property)| {
                format!("{QUORATE} check {model}{faults} --property {property}")
            };
            return Vec::from_iter(
                smallest_model_with(subject, servers).zip(self.arguments.property).map(check),
            );
        }

        let unused = &self.outcome.unused_bounds;
        // The command keeps its other options, such as `--refinement yes`, which the property may need.
        let bounds = self.checked_bounds();
        let with_leader = Bounds { elections: bounds.elections.max(1), ..bounds };
        let raised = unused.iter().fold(with_leader, |bounds, unused| unused.make_room(bounds));
        let is_permitted =
            BOUNDS.iter().all(|bound| bound.parse(&mut { raised }, &bound.show(&raised)).is_ok());
        let mut lines = Vec::from_iter(self.with_bounds(&raised).filter(|_| is_permitted));

        // A bound may stand for "no limit". Or an edited core or a new fault needs something else,
        // so that only the rest can be checked.
        let is_partly_used = unused.iter().any(|unused| unused.usable.is_some_and(|most| most > 0));
        if subject.is_none() && (lines.is_empty() || is_partly_used) {
            let mut lowered = self.line.clone();
            for UnusedBound { flag, usable, .. } in unused {
                let option = format!("--{flag}");
                lowered = match usable {
                    Some(most) => lowered.with(&option, &most.to_string()),
                    None => lowered.without(&option),
                };
            }
            lines.push(lowered);
        }
        lines.iter().map(ToString::to_string).collect()
    }
}

/// Returns the name of the smallest model that must reach a subject, with at least these servers.
fn smallest_model_with(subject: Subject, servers: u8) -> Option<&'static str> {
    let models = NAMED.iter().filter(|model| subject.is_met(model.required));
    let models = models.filter(|model| model.bounds.servers >= servers);
    models.min_by_key(|model| model.size()).map(|model| model.name)
}

#[test]
fn a_named_model_meets_the_subject_of_each_property() {
    for property in quorate_models::property_names() {
        if let Some(subject) = quorate_specification::subject_of(property) {
            assert!(smallest_model_with(subject, 1).is_some(), "{property}");
        }
    }
}

#[test]
fn each_named_model_must_elect_a_leader() {
    // Each of these goals needs a leader, so a pass of the model has one.
    let needs_leader = |goal: &&str| {
        let goal = quorate_specification::reachability::find(goal).expect("a goal");
        goal.name.contains("leader") || goal.chapter != "elections"
    };
    for model in quorate_models::NAMED {
        assert!(model.required.iter().any(needs_leader), "{}", model.name);
    }
}
