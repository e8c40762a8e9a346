//! Finds out whether a violation of a local rule also breaks a guarantee to clients.
//!
//! A variant of the protocol may break a rule that says "majority", and still be safe. So a second
//! search checks the end-to-end properties alone.

use crate::cli::report::stale_read::Harm;
use crate::cli::shell::text::{grouped, labelled};
use crate::cli::shell::values::one_of;
use quorate_models::{
    Bounds, Counterexample, Engine, Limits, ModelCheck, StopReason, Stopper, Verdict,
};
use quorate_specification::ASSERTIONS;
use quorate_specification::properties::END_TO_END;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

// The option of `simulate` that selects these properties.
#[derive(clap::Args, Clone, Copy, Debug)]
pub(crate) struct PropertyOption {
    /// Check only what clients rely on, to judge an edit of the protocol
    #[arg(long, value_name = "GROUP", value_parser = one_of([(END_TO_END, END_TO_END)]))]
    property: Option<&'static str>,
}

impl PropertyOption {
    /// Returns the name of the selected group, unless all properties are checked.
    pub(crate) const fn name(self) -> Option<&'static str> {
        self.property
    }

    pub(crate) const fn is_end_to_end(self) -> bool {
        self.property.is_some()
    }
}

/// What a first search shares with the search for the end-to-end properties.
pub(crate) struct Resources {
    pub(crate) threads: usize,
    pub(crate) limits: Limits,
    /// The beginning of the time limit.
    pub(crate) begun: Instant,
    pub(crate) stopper: Stopper,
}

/// The verdict on the end-to-end properties.
pub(crate) enum EndToEnd {
    /// They hold in so many states.
    Hold(u64),
    Violated(Box<Counterexample>),
    /// The search was stopped, for this reason.
    Incomplete(String),
}

impl EndToEnd {
    /// Returns the check of these properties within some bounds.
    pub(crate) fn check(bounds: &Bounds) -> ModelCheck {
        let check = ModelCheck::new(Bounds { refinement: false, ..*bounds });
        // The first search has had these bounds, and its report is about them.
        check.engine(Engine::Fastest).property(Some(END_TO_END)).asking_for(Vec::new())
    }

    /// Runs such a check for at most `time`, and within the limits of the first search.
    pub(crate) fn search(check: ModelCheck, first: &Resources, time: Duration) -> EndToEnd {
        let limit =
            first.limits.time.map(|limit| (limit, limit.saturating_sub(first.begun.elapsed())));
        let (limit, left) = limit.filter(|(_, left)| *left < time).unwrap_or((time, time));
        let stopped = |reason| {
            let reason =
                if let StopReason::Time(_) = reason { StopReason::Time(limit) } else { reason };
            EndToEnd::Incomplete(reason.to_string())
        };
        if first.stopper.is_interrupted() {
            return stopped(StopReason::Interrupted);
        }
        if left.is_zero() {
            return stopped(StopReason::Time(limit));
        }
        let check = check
            .threads(first.threads)
            .limits(Limits { time: Some(left), ..first.limits })
            .stopper(first.stopper.follow_up());
        let report = match check.run(&mut |_| {}) {
            Ok(outcome) => outcome.report,
            Err(error) => return EndToEnd::Incomplete(format!("an error: {error}")),
        };
        match report.verdict {
            Verdict::Exhausted => EndToEnd::Hold(report.counts.distinct),
            // A server that has failed takes no further step, so the states after it are unknown.
            Verdict::Violated(found) if found.property == ASSERTIONS => {
                EndToEnd::Incomplete("a failed assertion of a server".to_owned())
            }
            Verdict::Violated(found) => EndToEnd::Violated(found),
            Verdict::Incomplete(reason) => stopped(reason),
            Verdict::Vacuous | Verdict::CountChanged(_) => {
                unreachable!("the search has no goals and no recorded count")
            }
        }
    }

    /// Returns the verdict in words.
    pub(crate) fn text(&self) -> String {
        match self {
            EndToEnd::Hold(states) => {
                format!(
                    "all end-to-end properties hold within these bounds ({} states)",
                    grouped(*states)
                )
            }
            EndToEnd::Violated(found) => {
                let verdict = format!("VIOLATED {}: {}", found.property, found.why);
                match Harm::of(found.property, &found.script) {
                    Some(harm) => format!("{verdict}. {}", harm.text()),
                    None => verdict,
                }
            }
            EndToEnd::Incomplete(why) => format!("INCOMPLETE: stopped by {why}"),
        }
    }

    /// Returns the verdict as an object.
    pub(crate) fn json(&self) -> Value {
        let (verdict, found, stopped_by) = match self {
            EndToEnd::Hold(_) => ("exhausted", None, None),
            EndToEnd::Violated(found) => ("violated", Some(found), None),
            EndToEnd::Incomplete(why) => ("incomplete", None, Some(why)),
        };
        let harm = found.and_then(|found| Harm::of(found.property, &found.script));
        json!({
            "verdict": verdict,
            "property": found.map(|found| found.property),
            "why": found.map(|found| &found.why),
            "script": found.map(|found| &found.script),
            "client_saw_harm": harm.map(Harm::is_seen),
            "stopped_by": stopped_by,
        })
    }
}

/// Returns the line of a report that has this verdict.
pub(crate) fn line(verdict: &str) -> String {
    labelled("end to end", 10, verdict)
}

#[cfg(test)]
mod tests {
    use super::{Bounds, Duration, EndToEnd, Instant, Limits, Resources, Stopper};

    #[test]
    fn only_a_complete_search_says_that_they_hold() {
        let bounds = |name| quorate_models::find(name).expect("a model").bounds;
        let options = || Resources {
            threads: 1,
            limits: Limits::default(),
            begun: Instant::now(),
            stopper: Stopper::default(),
        };
        let (long, short) = (Duration::from_secs(600), Duration::from_millis(1));
        let text = |bounds: Bounds, first, time| {
            EndToEnd::search(EndToEnd::check(&bounds), &first, time).text()
        };
        assert!(
            text(bounds("pair"), options(), long).starts_with("all end-to-end properties hold")
        );
        let too_late = "INCOMPLETE: stopped by the time limit of 0.001 s";
        assert_eq!(text(bounds("standard"), options(), short), too_late);
        let limits = Limits { time: Some(short), ..Limits::default() };
        assert_eq!(text(bounds("standard"), Resources { limits, ..options() }, long), too_late);
        let interrupted = options();
        interrupted.stopper.interrupt();
        assert_eq!(text(bounds("pair"), interrupted, long), "INCOMPLETE: stopped by an interrupt");
    }
}
