//! The result of the gate, and the rule that decides its verdict.
//!
//! **The gate passes only if each check has done its [duty](crate::Duty), and each property was tested.**

use crate::checks::{Finding, NotRun};
use crate::duty::{Gap, gap_of, gap_of_halt};
use crate::liveness::is_about_progress;
use crate::{LeftOut, OwnRules, Record};
use quorate_specification::custom::Properties;
use std::collections::BTreeSet;
use std::time::Duration;

/// The result of the gate.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Judgement {
    /// The verdict.
    pub verdict: GateVerdict,
    /// The last search of each model, including those that never ran, and then the other checks.
    pub records: Vec<Record>,
    /// What the gate has seen of Raft's own rules.
    pub own_rules: OwnRules,
    /// The properties of your own, which list those that went [unchecked](Properties::unchecked).
    pub properties: Properties,
    /// A weaker gate that excuses an incomplete verdict, or the violation of liveness, if the gate
    /// knows one.
    pub weaker: Option<WeakerGate>,
    /// The duration of the gate.
    pub elapsed: Duration,
}

impl Judgement {
    /// Returns whether the violation is one of liveness: a cluster is stuck, or a request is never
    /// answered.
    pub fn is_stuck(&self) -> bool {
        matches!(self.verdict, GateVerdict::Violated(property) if is_about_progress(property))
    }

    /// Returns the check that has found a violation, and that violation.
    pub fn violation(&self) -> Option<(&Record, &Finding)> {
        violation_in(&self.records)
    }
}

/// The settings of a gate that demands less.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct WeakerGate {
    /// All that it leaves out.
    pub left_out: LeftOut,
    /// Its number of rounds, if it must also do without [`exhaust`](crate::Gate::exhaust).
    pub only_rounds: Option<u32>,
}

impl WeakerGate {
    /// Returns a gate that these records would have passed, after so many rounds have finished.
    pub(crate) fn passing(
        records: &[Record],
        left_out: &LeftOut,
        finished_rounds: u32,
        halt: Option<NotRun>,
    ) -> Option<WeakerGate> {
        let left_out = left_out.excusing(records);
        let mut open = records.iter().filter(|record| !left_out.excuses(record)).peekable();
        if open.peek().is_none() && halt.is_none() {
            return Some(WeakerGate { left_out, only_rounds: None });
        }

        // Fewer rounds still demand liveness.
        if finished_rounds == 0 || open.any(|record| record.is_liveness) {
            return None;
        }
        Some(WeakerGate { left_out, only_rounds: Some(finished_rounds) })
    }
}

/// The verdict of the gate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GateVerdict {
    /// Each check has done its duty, and none has found a violation.
    Passed,
    /// A run violates this property.
    Violated(&'static str),
    /// No violation was found, but the gate has not checked all that it should, for these reasons.
    Incomplete(BTreeSet<Gap>),
}

/// Decides the verdict. `halt` is the reason why a check that was due did not begin, if there is
/// one.
pub(crate) fn decide(
    records: &[Record],
    halt: Option<NotRun>,
    properties: &Properties,
) -> GateVerdict {
    if let Some((_, finding)) = violation_in(records) {
        return GateVerdict::Violated(finding.violation.property);
    }

    let mut gaps = BTreeSet::from_iter(halt.map(gap_of_halt));
    for Record { duty, outcome, .. } in records {
        gaps.extend(gap_of(*duty, &outcome.ending, halt));
    }
    if properties.must_all_be_checked().is_err() {
        gaps.insert(Gap::Unchecked);
    }
    if gaps.is_empty() { GateVerdict::Passed } else { GateVerdict::Incomplete(gaps) }
}

fn violation_in(records: &[Record]) -> Option<(&Record, &Finding)> {
    records.iter().find_map(|record| Some((record, record.outcome.ending.finding()?)))
}

#[cfg(test)]
mod tests {
    use super::{Gap, GateVerdict, LeftOut, NotRun, Properties, Record, WeakerGate, decide};
    use crate::Duty;
    use crate::checks::{Absence, Ending, Outcome};
    use crate::testing::{model, outcome_of, wiped};
    use quorate_models::{CheckError, StopReason};
    use std::time::Duration;

    fn record(duty: Duty, ending: Ending) -> Record {
        Record::new(model("2of2/read").check, duty, Outcome::new(ending, 0))
    }

    fn verdict(gaps: &[Gap]) -> GateVerdict {
        match gaps {
            [] => GateVerdict::Passed,
            _ => GateVerdict::Incomplete(gaps.iter().copied().collect()),
        }
    }

    #[test]
    fn each_ending_counts_by_its_duty() {
        use Gap::{Interrupt, Memory, Time, Undecided, Vacuous};
        let stopped = Ending::Stopped;

        // The gap of a promised, a tried and an optional check.
        let cases = [
            (Ending::Exhausted, [None; 3]),
            (Ending::Safe, [None; 3]),
            (Ending::Simulated, [None; 3]),
            (Ending::Kept, [None; 3]),
            (Ending::Vacuous(Absence::Events(vec!["read"])), [Some(Vacuous), None, None]),
            (stopped(StopReason::States(1)), [Some(Undecided), None, None]),
            (stopped(StopReason::Time(Duration::ZERO)), [Some(Time), Some(Time), None]),
            (stopped(StopReason::Memory(1)), [Some(Memory), Some(Memory), None]),
            (stopped(StopReason::Interrupted), [Some(Interrupt); 3]),
            (stopped(StopReason::Panicked), [Some(Undecided); 3]),
            (Ending::Undecided(CheckError::NoStorage), [Some(Undecided); 3]),
            (Ending::UnknownParts(Vec::new()), [Some(Undecided); 3]),
            (Ending::NotRun(NotRun::Budget), [Some(Time), Some(Time), None]),
            (Ending::NotRun(NotRun::Interrupted), [Some(Interrupt), Some(Interrupt), None]),
            (Ending::NotRun(NotRun::NoProductSearch), [None; 3]),
            (Ending::NotRun(NotRun::LaterRound), [Some(Undecided), Some(Undecided), None]),
        ];
        let passed = record(Duty::Promised, Ending::Exhausted);
        for (ending, gaps) in cases {
            for (duty, gap) in [Duty::Promised, Duty::Tried, Duty::Optional].into_iter().zip(gaps) {
                let other =
                    Record { duty, outcome: Outcome::new(ending.clone(), 0), ..passed.clone() };
                let decided = decide(&[passed.clone(), other], None, &Properties::default());
                assert_eq!(decided, verdict(gap.as_slice()), "{ending:?}, {duty:?}");
            }
        }
    }

    #[test]
    fn a_check_that_was_due_but_did_not_begin_prevents_a_pass() {
        for ending in [Ending::Exhausted, Ending::Stopped(StopReason::States(1))] {
            let records = [record(Duty::Promised, ending)];
            let after = |halt| decide(&records, Some(halt), &Properties::default());
            assert_eq!(after(NotRun::Budget), verdict(&[Gap::Time]));
            assert_eq!(after(NotRun::Interrupted), verdict(&[Gap::Interrupt]));
        }
    }

    #[test]
    fn an_unchecked_property_prevents_a_pass_and_hides_no_other_gap() {
        let mut properties = Properties::default();
        properties.give_up("Mine", "why");
        assert_eq!(decide(&[], None, &properties), verdict(&[Gap::Unchecked]));
        let both = verdict(&[Gap::Time, Gap::Unchecked]);
        assert_eq!(decide(&[], Some(NotRun::Budget), &properties), both);
    }

    #[test]
    fn a_weaker_gate_is_offered_only_if_it_would_pass() {
        let promised = |ending| Record { features: vec!["read"], ..record(Duty::Promised, ending) };
        let missing = |name| promised(Ending::Vacuous(Absence::Events(vec![name])));
        let too_large = promised(Ending::Stopped(StopReason::Memory(1)));
        let weaker = |record: &Record, rounds, halt| {
            let weaker = WeakerGate::passing(
                std::slice::from_ref(record),
                &LeftOut::default(),
                rounds,
                halt,
            )?;
            Some((weaker.left_out.to_string(), weaker.only_rounds))
        };

        assert_eq!(weaker(&missing("read"), 7, None), Some(("read".into(), None)));
        assert_eq!(
            weaker(&missing("read"), 3, Some(NotRun::Budget)),
            Some(("read".into(), Some(3)))
        );
        assert_eq!(weaker(&too_large, 7, None), Some((String::new(), Some(7))));
        assert_eq!(weaker(&too_large, 0, None), None);
        assert_eq!(weaker(&missing("noop_committed"), 7, None), Some((String::new(), Some(7))));
        assert_eq!(weaker(&Record { is_liveness: true, ..too_large }, 7, None), None);
    }

    #[test]
    fn a_violation_outweighs_each_gap_even_in_an_optional_check() {
        let violated = outcome_of(&wiped("2of2/split-vote").check).ending;
        let property = violated.finding().expect("a violation").violation.property;
        let stopped = Ending::Stopped(StopReason::Interrupted);
        let records = [record(Duty::Promised, stopped), record(Duty::Optional, violated)];
        let decided = decide(&records, Some(NotRun::Budget), &Properties::default());
        assert_eq!(decided, GateVerdict::Violated(property));
    }
}
