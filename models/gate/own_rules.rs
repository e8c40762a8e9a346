//! A short search for a violation of Raft's own rules.
//!
//! An unsafe edit often breaks such a rule within a few steps, but harms a client only beyond the
//! bounds of the gate. Safe variants break these rules too. **So a broken rule is only a remark: it
//! does not change the verdict.**
//!
//! The inductive checks need no long run to reach a rare situation, so they precede the rounds. The
//! other checks follow a pass.

use crate::checks::{Check, Ending, Induction, OwnProperties, Search, Simulation, Work};
use crate::left_out::{CONVERGENCE, MINORITY_DOWN, NO_PRE_VOTE, REQUESTS_KEPT};
use crate::{LeftOut, Record};
use quorate_specification::is_local;
use quorate_specification::properties::{Property, RequestsKept};
use quorate_specification::recovery::RECOVERABILITY;

/// The cheap named models that find the most violations of these rules, each with the features that
/// it has.
const MODELS: [(&str, &[&str]); 5] = [
    ("small", &["command", "crash"]),
    ("pair", &["command", "crash"]),
    ("pre-vote-4", &["pre-vote", "snapshot"]),
    ("shipped-small", &["change", "command", "read", "crash", "pre-vote", "transfer", "snapshot"]),
    ("learners", &["change", "two-changes", "learner", "snapshot"]),
];

/// The limit of each search. No model reaches it with the unchanged core.
const MAX_STATES: u64 = 100_000;

/// What short checks have shown about Raft's own rules, such as "a committed entry is on a majority
/// of the disks". A safe variant may break them, so this is no part of the verdict.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct OwnRules {
    /// The check that has found a violation of such a rule, if there is one. A real run takes
    /// precedence over a step from a generated state, which need not be reachable.
    pub broken: Option<Record>,
    /// The number of checks that were due.
    pub checks: usize,
    /// The number of checks that have run to their end.
    pub ended: usize,
    /// The reason of the first check that has ended without a verdict, such as an unknown message.
    pub undecided: Option<String>,
}

/// Returns the inductive checks.
pub(crate) fn in_steps() -> Vec<Check> {
    vec![
        Check::induction("inductive", Induction { servers: 3, states: 500 }),
        // Only an even number of servers tells half of them from a majority.
        Check::induction("inductive-4", Induction { servers: 4, states: 500 }),
    ]
}

/// Returns the checks whose violations are real runs.
pub(crate) fn in_runs(left_out: &LeftOut) -> Vec<Check> {
    let mut checks = Vec::new();
    for (model, _) in MODELS {
        let search = Search {
            state_limit: Some(MAX_STATES),
            minority_down: !left_out.contains(MINORITY_DOWN),
            ..Search::named(model)
        };
        checks.push(Check::search(model, search));
    }
    for servers in [3, 5] {
        let simulation = Simulation::new(servers, 1, 50_000).with_rare_inputs();
        checks.push(Check::simulation(&format!("rare-inputs-{servers}"), simulation));
    }
    checks.into_iter().map(|check| check.with(OwnProperties::None)).collect()
}

/// Returns whether one of these checks has found a run that violates more than Raft's own rules.
/// The edit has not passed then.
pub(crate) fn shows_harm(record: &Record, left_out: &LeftOut) -> bool {
    if matches!(record.check.work, Work::Induction(_)) {
        return false;
    }
    let Some(finding) = record.outcome.ending.finding() else { return false };
    match finding.violation.property {
        RECOVERABILITY => !uses_what_is_left_out(&record.check, left_out),
        RequestsKept::NAME => !left_out.contains(REQUESTS_KEPT),
        property => !is_local(property),
    }
}

/// Returns whether something that the user has left out can be the cause of a stuck run in a check.
fn uses_what_is_left_out(check: &Check, left_out: &LeftOut) -> bool {
    let Some(search) = check.as_search() else {
        // A simulation has all features, and demands progress with a minority down and without
        // Pre-Vote.
        return left_out.names().iter().any(|name| ![CONVERGENCE, REQUESTS_KEPT].contains(name));
    };
    let has_such_a_feature = MODELS
        .iter()
        .any(|(model, features)| *model == search.model.name && left_out.includes_any(features));
    has_such_a_feature || (left_out.contains(NO_PRE_VOTE) && !search.bounds.pre_vote)
}

impl OwnRules {
    /// Adds a check that [shows no harm](shows_harm).
    pub(crate) fn note(&mut self, record: Record) {
        match &record.outcome.ending {
            Ending::Stopped(_) | Ending::NotRun(_) => return,
            Ending::Violated(_) => self.broken = Some(record),
            ending @ (Ending::Undecided(_) | Ending::UnknownParts(_)) => {
                self.undecided = self.undecided.take().or(ending.why_undecided());
            }
            // A changed count or a missed goal is to be expected after an edit.
            Ending::CountChanged(..) | Ending::Vacuous(_) => {}
            Ending::Exhausted | Ending::Safe | Ending::Simulated | Ending::Kept => {}
        }
        self.ended += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::{Check, Ending, LeftOut, MODELS, OwnRules, Record, Search, in_runs, shows_harm};
    use crate::Duty;
    use crate::checks::Outcome;
    use crate::testing::outcome_of;
    use quorate_models::StopReason;

    /// Returns a search for one property, in which a disk is lost.
    fn wiped(property: &'static str) -> Record {
        let search = Search::named("small").adapted(|bounds| {
            bounds.elections = 2;
            bounds.wipes = 1;
        });
        let check = Check::search(property, Search { property: Some(property), ..search });
        let outcome = outcome_of(&check);
        Record::new(check, Duty::Optional, outcome)
    }

    fn ended(ending: Ending) -> Record {
        let check = Check::search("small", Search::named("small"));
        Record::new(check, Duty::Optional, Outcome::new(ending, 0))
    }

    #[test]
    fn harm_to_a_client_is_no_mere_remark() {
        assert!(shows_harm(&wiped("ElectionSafety"), &LeftOut::default()));
        assert!(!shows_harm(&ended(Ending::Exhausted), &LeftOut::default()));
    }

    /// Returns whether a violation of a property in one of the checks fails a gate without `name`.
    fn is_harm(property: &'static str, check: &str, name: &str) -> bool {
        let left_out = LeftOut::default().with(name).unwrap();
        let mut record = wiped("CommittedDurable");
        record.check = in_runs(&left_out).into_iter().find(|own| own.name == check).unwrap();
        let Ending::Violated(finding) = &mut record.outcome.ending else { panic!("no violation") };
        finding.violation.property = property;
        shows_harm(&record, &left_out)
    }

    #[test]
    fn a_stuck_cluster_is_a_mere_remark_only_if_its_check_uses_what_is_left_out() {
        let is_harm = |check, name| is_harm("Recoverability", check, name);
        assert!(is_harm("learners", "transfer"));
        assert!(!is_harm("learners", "change"));

        assert!(is_harm("pre-vote-4", "no-pre-vote"));
        assert!(!is_harm("learners", "no-pre-vote"));

        assert!(is_harm("rare-inputs-3", "convergence"));
        assert!(!is_harm("rare-inputs-3", "transfer"));
    }

    #[test]
    fn no_search_keeps_a_minority_down_if_that_is_left_out() {
        let checks = in_runs(&LeftOut::default().with("minority-down").unwrap());
        assert!(checks.iter().filter_map(Check::as_search).all(|search| !search.minority_down));
        assert!(is_harm("Recoverability", "learners", "minority-down"));
    }

    #[test]
    fn a_forgotten_request_is_harm_unless_that_is_left_out() {
        assert!(is_harm("RequestsKept", "pair", "minority-down"));
        assert!(!is_harm("RequestsKept", "pair", "requests-kept"));
    }

    #[test]
    fn each_listed_feature_exists() {
        for feature in MODELS.iter().flat_map(|(_, features)| *features) {
            assert!(LeftOut::default().with(feature).is_some(), "{feature}");
        }
    }

    #[test]
    fn a_broken_rule_outlasts_checks_that_find_nothing() {
        let broken = wiped("CommittedDurable");
        assert!(!shows_harm(&broken, &LeftOut::default()));

        let mut rules = OwnRules::default();
        rules.note(broken);
        rules.note(ended(Ending::Exhausted));
        assert_eq!(rules.broken.as_ref().map(Record::name), Some("CommittedDurable"));
    }

    #[test]
    fn a_stopped_check_has_not_ended_and_an_undecided_one_gives_its_reason() {
        let mut rules = OwnRules::default();
        rules.note(ended(Ending::Stopped(StopReason::States(1))));
        rules.note(ended(Ending::UnknownParts(vec!["first".into()])));
        rules.note(ended(Ending::UnknownParts(vec!["second".into()])));
        assert_eq!((rules.ended, rules.undecided.as_deref()), (2, Some("first")));
    }
}
