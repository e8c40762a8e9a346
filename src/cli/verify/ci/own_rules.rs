//! Ends a pass of the sweep with a short search for a violation of Raft's own rules.
//!
//! An unsafe edit often breaks such a rule within a few steps, but harms a client only beyond the
//! bounds of the sweep. Safe variants break these rules too. **So a broken rule is only a remark:
//! it changes neither the verdict nor the exit code.**

use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::text::{count, labelled};
use crate::cli::verify::ci::context::{Budget, Context, Request};
use crate::cli::verify::ci::job::Job;
use crate::cli::verify::ci::outcome::{Kind, Outcome};
use crate::cli::verify::end_to_end::is_local;
use quorate_specification::custom::Properties;

/// The limit of each search. No model reaches it with the unchanged core.
const MAX_STATES: u64 = 100_000;

/// The result of the search.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Remark {
    /// A check has found a violation of this rule, which the command `again` repeats.
    Broken { rule: &'static str, again: String },
    /// None of the checks has found one.
    Unbroken { checks: usize, cut_short: usize },
}

/// Runs checks until one finds a violation.
///
/// # Errors
/// A run violates an end-to-end property, so the edit has not passed after all.
pub(super) fn search(jobs: &[Job], budget: &Budget) -> Result<Remark, Box<Outcome>> {
    // With several threads, chance would decide which states fit into the limit.
    let request = Request { threads: 1, custom: Properties::default(), option: String::new() };

    let mut ended = 0;
    for job in jobs {
        if budget.why_ended().is_some() {
            break;
        }
        let mut context = Context::new(job.name, budget.left(), &request, &budget.stopper);
        context.max_states = Some(MAX_STATES);
        let outcome = job.run_in(&context);

        match outcome.property {
            Some(rule) if is_local(rule) || job.is_inductive() => {
                return Ok(Remark::Broken { rule, again: outcome.again });
            }
            Some(_) => return Err(Box::new(outcome)),
            // A changed count or a missed goal is to be expected after an edit.
            None => ended += usize::from(outcome.kind != Kind::Incomplete),
        }
    }
    Ok(Remark::Unbroken { checks: jobs.len(), cut_short: jobs.len() - ended })
}

impl Remark {
    /// Returns the lines for the report.
    pub(super) fn lines(&self) -> String {
        let line = |text: String| labelled("own rules", 10, &text);
        match self {
            Remark::Broken { rule, again } => {
                let text = format!(
                    "The edit is no longer Raft: it breaks {rule}. No harm to a client was found \
                     within these bounds, but the edit needs an argument of its own."
                );
                format!("{}  next       {again}\n", line(text))
            }
            Remark::Unbroken { checks, cut_short: 0 } => line(format!(
                "{} found no violation of Raft's own rules; `{QUORATE} ci` runs more",
                count(*checks, "short check")
            )),
            Remark::Unbroken { checks, cut_short } => line(format!(
                "INCOMPLETE: no violation of Raft's own rules was found, but {cut_short} of {} \
                 did not end",
                count(*checks, "short check")
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Budget, Job, Remark, search};
    use quorate_models::Stopper;
    use std::time::Duration;

    fn search_for(seconds: u64, checks: &[&'static str]) -> Result<Remark, Option<&'static str>> {
        let budget = Budget::begin(Duration::from_secs(seconds), Stopper::default());
        let jobs = Vec::from_iter(checks.iter().map(|words| Job::adapted(words)));
        search(&jobs, &budget).map_err(|outcome| outcome.property)
    }

    #[test]
    fn a_broken_rule_is_named_with_its_command() {
        let wiped = "pair --wipes 1 --property CommittedDurable";
        let lines = search_for(3_600, &["small --servers 1", wiped]).expect("a remark").lines();
        assert!(lines.contains("no longer Raft: it breaks CommittedDurable."), "{lines}");
        assert!(lines.ends_with(&format!("check {wiped}\n")), "{lines}");
    }

    #[test]
    fn harm_to_a_client_is_no_mere_remark() {
        let wiped = "small --elections 2 --wipes 1 --property ElectionSafety";
        assert_eq!(search_for(3_600, &[wiped]), Err(Some("ElectionSafety")));
    }

    #[test]
    fn a_check_without_time_is_cut_short() {
        for (seconds, cut_short) in [(3_600, 0), (0, 1)] {
            let remark = search_for(seconds, &["small --servers 1"]);
            assert_eq!(remark, Ok(Remark::Unbroken { checks: 1, cut_short }));
        }
    }
}
