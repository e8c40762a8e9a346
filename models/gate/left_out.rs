//! The features and assumptions that a variant of the protocol gives up on purpose.
//!
//! **Each feature must happen, and the cluster must keep working, unless the user names an
//! exception.** An accident has no such name in its CI file.

use crate::duty::gap_of;
use crate::features::FEATURES;
use crate::{Absence, Duty, Ending, Record};
use core::fmt;
use quorate_models::CheckError;

/// The assumption that the cluster makes progress despite lasting faults of a minority.
pub(crate) const MINORITY_DOWN: &str = "minority-down";

/// The assumption that it makes progress without Pre-Vote too.
pub(crate) const NO_PRE_VOTE: &str = "no-pre-vote";

/// The assumption that every fair schedule makes progress, and not only one of them.
pub(crate) const CONVERGENCE: &str = "convergence";

/// The assumption that a leader answers its requests before it leaves office.
pub(crate) const REQUESTS_KEPT: &str = "requests-kept";

/// All assumptions. Giving up an earlier one weakens the gate less.
pub(crate) const ASSUMPTIONS: [&str; 4] = [NO_PRE_VOTE, MINORITY_DOWN, CONVERGENCE, REQUESTS_KEPT];

/// Names of features and assumptions that the gate does not demand. The default has none.
///
/// A model with such a feature need not be exhausted, and is not checked for liveness. The rounds
/// still search it as far as it fits, and the simulations keep the feature.
///
/// It formats as the names with commas between them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LeftOut(Vec<&'static str>);

impl LeftOut {
    /// Returns each name that can be left out: the features, and then the assumptions.
    pub fn choices() -> impl Iterator<Item = &'static str> {
        FEATURES.iter().map(|feature| feature.name).chain(ASSUMPTIONS)
    }

    /// Adds a name. Returns `None` if it is none of the [choices](Self::choices).
    pub fn with(&self, name: &str) -> Option<LeftOut> {
        let names = LeftOut::choices().filter(|known| *known == name || self.contains(known));
        let more = LeftOut(names.collect());
        more.contains(name).then_some(more)
    }

    /// Returns the names, in the order of the choices.
    pub fn names(&self) -> &[&'static str] {
        &self.0
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.contains(&name)
    }

    /// Returns whether any of these features is left out.
    pub(crate) fn includes_any(&self, features: &[&str]) -> bool {
        features.iter().any(|feature| self.contains(feature))
    }

    /// Demands each other feature, also of a gate that promises no model: if one has happened in no
    /// search, the first search that has missed it counts as promised.
    pub(crate) fn demand_other_features(&self, records: &mut [Record]) {
        for feature in FEATURES.iter().map(|feature| feature.name) {
            let has_ended_with_it = |record: &&mut Record| {
                let ending = &record.outcome.ending;
                let has_ended =
                    matches!(ending, Ending::Exhausted | Ending::Safe | Ending::Vacuous(_));
                let is_demanded = !record.is_liveness && !self.includes_any(&record.features);
                has_ended && is_demanded && record.features.contains(&feature)
            };
            let mut ended = Vec::from_iter(records.iter_mut().filter(has_ended_with_it));
            if ended.iter().all(|record| excuses_of(record).contains(&feature))
                && let Some(first) = ended.first_mut()
            {
                first.duty = Duty::Promised;
            }
        }
    }

    /// Adds few names that excuse the checks which are vacuous or have no verdict, as far as a name
    /// can.
    pub(crate) fn excusing(&self, records: &[Record]) -> LeftOut {
        let mut left_out = self.clone();
        loop {
            let open = records.iter().filter(|record| !left_out.excuses(record));
            let candidates = Vec::from_iter(open.flat_map(excuses_of));
            let count = |name: &&str| candidates.iter().filter(|other| *other == name).count();

            // Of equally useful names, the one that comes first among the choices wins.
            let choices = Vec::from_iter(LeftOut::choices().filter(|name| count(name) > 0));
            let best = choices.into_iter().rev().max_by_key(count);
            match best.and_then(|name| left_out.with(name)) {
                Some(more) => left_out = more,
                None => return left_out,
            }
        }
    }

    /// Returns whether a check would no longer keep the gate from a pass.
    pub(crate) fn excuses(&self, record: &Record) -> bool {
        let ending = &record.outcome.ending;
        let lacks_convergence = matches!(ending, Ending::Undecided(CheckError::Liveness(..)));
        gap_of(record.duty, ending, None).is_none()
            || self.includes_any(&record.features)
            || (lacks_convergence && self.contains(CONVERGENCE))
    }
}

/// Returns the names that explain why a check has not done its duty.
fn excuses_of(record: &Record) -> Vec<&'static str> {
    match &record.outcome.ending {
        Ending::Vacuous(Absence::Events(missing)) => {
            record.features.iter().copied().filter(|feature| missing.contains(feature)).collect()
        }
        // The core contradicts a premise of the search of calm schedules, or these never end.
        Ending::Undecided(CheckError::Liveness(..)) => vec![CONVERGENCE],
        _ => Vec::new(),
    }
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::{Absence, Ending, LeftOut, Record};
    use crate::testing::model;
    use crate::{Duty, Outcome};
    use quorate_models::{CheckError, LivenessError};

    fn record(name: &str, duty: Duty, ending: Ending) -> Record {
        Record { outcome: Outcome::new(ending, 0), ..Record::of(&model(name), duty) }
    }

    fn vacuous(name: &str, missing: &[&'static str]) -> Record {
        record(name, Duty::Promised, Ending::Vacuous(Absence::Events(missing.to_vec())))
    }

    #[test]
    fn only_known_names_are_left_out_and_each_once() {
        let two = LeftOut::default().with("read").and_then(|one| one.with("change")).unwrap();
        assert_eq!(two.with("read").unwrap().to_string(), "change,read");
        assert_eq!(two.with("raed"), None);
    }

    #[test]
    fn the_excuse_names_the_features_that_never_happened_and_not_their_victims() {
        let records = [
            vacuous("3of3/change", &["change"]),
            vacuous("3of3/change+read", &["change"]),
            vacuous("3of3/change+transfer", &["change", "transfer"]),
            vacuous("3of3/two-changes", &["two-changes"]),
            Record { duty: Duty::Tried, ..vacuous("2of2/heartbeat", &["heartbeat"]) },
        ];
        let excuse = LeftOut::default().excusing(&records);
        assert_eq!(excuse.to_string(), "change,two-changes");
        assert!(records.iter().all(|record| excuse.excuses(record)));
    }

    #[test]
    fn a_feature_is_demanded_unless_some_search_has_shown_it_or_it_is_left_out() {
        let tried = |name, missing| Record { duty: Duty::Tried, ..vacuous(name, missing) };
        let is_demanded = |left_out: &LeftOut, other_misses| {
            let mut records = [tried("2of2/read", &["read"]), tried("3of3/read", other_misses)];
            left_out.demand_other_features(&mut records);
            records[0].duty == Duty::Promised
        };
        let nothing = &LeftOut::default();
        assert!(is_demanded(nothing, &["read"]));
        assert!(!is_demanded(nothing, &["leader_after_leader"]));
        assert!(!is_demanded(&nothing.with("read").unwrap(), &["read"]));
    }

    #[test]
    fn no_name_excuses_a_model_without_a_commit() {
        let record = vacuous("3of3/read", &["noop_committed"]);
        assert_eq!(LeftOut::default().excusing(&[record]), LeftOut::default());
    }

    #[test]
    fn convergence_without_a_verdict_can_be_left_out() {
        let error = CheckError::Liveness("Convergence", LivenessError::ServingFollower);
        let undecided = record("2of2/read", Duty::Promised, Ending::Undecided(error));
        let records = [Record { is_liveness: true, ..undecided }];
        assert_eq!(LeftOut::default().excusing(&records).to_string(), "convergence");
    }
}
