//! `quorate ci`: runs all checks for a pull request within a time budget.
//!
//! The checks that catch known bugs run first. A check that runs out of budget is INCOMPLETE, and
//! later ones are NOT RUN. Neither counts as passed, and a run in which no check has ended fails.

mod context;
mod end_to_end;
mod github;
mod job;
mod junit;
mod model;
mod outcome;
mod page;
#[cfg(feature = "servers")]
mod servers;

use crate::cli::shell::allocator::request_huge_pages;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::output_file::{must_be_writable, write};
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{grouped, seconds, shown};
use crate::cli::shell::values;
use crate::cli::verify::invariants::{self, Invariants};
use crate::cli::verify::memory;
use context::Request;
use job::Job;
use outcome::{Kind, Outcome};
use quorate_specification::custom::EVALUATION;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Run every check within a time budget, for pull requests
#[derive(clap::Args)]
pub(crate) struct CiArguments {
    /// Total time for all checks
    #[arg(long, value_name = "TIME", value_parser = values::time_limit, default_value = "10m")]
    budget: Duration,
    #[command(flatten)]
    invariants: Invariants,
    /// Write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Save the first counterexample as an HTML page
    #[arg(long, value_name = "FILE", default_value = "counterexample.html")]
    html: PathBuf,
    /// Number of threads [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    threads: usize,
}

pub(crate) fn run(arguments: &CiArguments) -> Result<Exit, Failure> {
    request_huge_pages(true);
    memory::must_suffice(arguments.threads)?;
    must_be_writable("--junit", arguments.junit.as_deref())?;
    must_be_writable("--html", Some(&arguments.html))?;
    let (custom, option) = (arguments.invariants.load()?, arguments.invariants.option());
    invariants::warn_of_unchecked(custom.unchecked());
    let request = Request { threads: arguments.threads, custom, option };
    let (begun, stopper) = (Instant::now(), interrupt::stopper()?);
    let jobs = Job::all();
    let width = jobs.iter().map(|job| job.name.len()).max().unwrap_or(0);
    print(&format!("{:width$}  {:13}  {:>11}  {:>8}\n", "check", "verdict", "states", "time"))?;
    let print_row = |Outcome { name, verdict, states, elapsed, .. }: &Outcome| {
        let (states, time) = (grouped(*states), seconds(*elapsed));
        print(&format!("{name:width$}  {verdict:13}  {states:>11}  {time:>8}\n"))
    };
    let mut outcomes = Vec::from_iter(Outcome::unchecked(&request.custom));
    outcomes.iter().try_for_each(print_row)?;
    for job in jobs {
        let left = arguments.budget.saturating_sub(begun.elapsed());
        // After a violation, more results would only delay the report. After a changed count or a
        // missed goal, a later check may show the bug.
        let outcome = match () {
            () if outcomes.iter().any(Outcome::is_violated) => {
                Outcome::not_run(job.name, "an earlier check has failed")
            }
            () if stopper.is_interrupted() => Outcome::not_run(job.name, "interrupted"),
            () if left.is_zero() => Outcome::not_run(job.name, "the budget is used up"),
            () => job.run(left, &request, &stopper),
        };
        print_row(&outcome)?;
        outcomes.push(outcome);
    }
    if let Some(violated) = outcomes.iter_mut().find(|outcome| outcome.is_violated()) {
        let time = arguments.budget.saturating_sub(begun.elapsed()).min(arguments.budget / 10);
        let time = Duration::from_millis(time.as_millis() as u64);
        end_to_end::add_verdict(violated, time, arguments.threads, &stopper);
    }
    outcomes.extend(vacuous_run(&outcomes));
    for outcome in outcomes.iter().filter(|outcome| outcome.has_details()) {
        print(&format!("\n{}:\n{}", outcome.name, outcome.details))?;
    }
    let summary = summary(&outcomes) + &invariants::checked_protocol(&request.custom);
    print(&format!("\n{summary} in {}\n", seconds(begun.elapsed())))?;
    match outcomes.iter().any(Outcome::is_violated) {
        true => print(&invariants::left_out(&request.custom))?,
        false => print(&invariants::rows(&request.custom))?,
    }
    if let Some(file) = &arguments.junit {
        write(file, &junit::xml(&outcomes))?;
    }
    github::report(&outcomes, &summary)?;
    if let Some(violated) = outcomes.iter().find(|outcome| outcome.is_violated()) {
        write(&arguments.html, &page::html(violated))?;
        print(&format!("the counterexample is in {}\n", shown(&arguments.html)))?;
    }
    Ok(exit(&outcomes))
}

/// Returns a failure if no check has ended. A job that allows incomplete checks would otherwise
/// pass without any evidence.
fn vacuous_run(outcomes: &[Outcome]) -> Option<Outcome> {
    let has_ended = |outcome: &Outcome| matches!(outcome.kind, Kind::Passed | Kind::Failed);
    let details = "VACUOUS: no check has ended\n  next       quorate ci --budget 10m\n";
    let failure = Outcome::new(Kind::Failed, "VACUOUS", 0, details.to_owned());
    (!outcomes.iter().any(has_ended)).then(|| Outcome { name: "budget".into(), ..failure })
}

/// Returns the numbers of outcomes of each kind.
fn summary(outcomes: &[Outcome]) -> String {
    let count = |kind| outcomes.iter().filter(|outcome| outcome.kind == kind).count();
    let kinds = [
        (count(Kind::Passed), "passed"),
        (count(Kind::Failed), "failed"),
        (count(Kind::Incomplete), "incomplete"),
        (count(Kind::NotRun), "not run"),
    ];
    let kinds = kinds.iter().filter(|(count, _)| *count > 0);
    kinds.map(|(count, kind)| format!("{count} {kind}")).collect::<Vec<String>>().join(", ")
}

/// Returns the exit code of the worst outcome.
fn exit(outcomes: &[Outcome]) -> Exit {
    let has = |kind| outcomes.iter().any(|outcome| outcome.kind == kind);
    match () {
        () if outcomes.iter().any(|outcome| outcome.property == Some(EVALUATION)) => Exit::BadData,
        () if has(Kind::Failed) => Exit::Violated,
        () if has(Kind::Incomplete) || has(Kind::NotRun) => Exit::Incomplete,
        () => Exit::Holds,
    }
}

#[cfg(test)]
mod tests {
    use super::{Exit, Job, Kind, Outcome, exit, github, junit, page, summary, vacuous_run};
    use quorate_models::NAMED;
    use std::time::Duration;

    fn outcome(name: &str, kind: Kind, verdict: &'static str) -> Outcome {
        let details = format!("{verdict} <{name}>\nsecond line");
        let elapsed = Duration::from_millis(1_500);
        let property = (kind == Kind::Failed).then_some("VoteOnce");
        let script = String::new();
        Outcome { name: name.into(), kind, verdict, states: 7, elapsed, details, property, script }
    }

    fn outcomes() -> Vec<Outcome> {
        vec![
            outcome("small", Kind::Passed, "EXHAUSTED"),
            outcome("smoke", Kind::Failed, "VIOLATED"),
            outcome("deep", Kind::Incomplete, "INCOMPLETE"),
            outcome("five", Kind::NotRun, "NOT RUN"),
        ]
    }

    #[test]
    fn worst_outcome_decides_the_exit_code() {
        let mut outcomes = outcomes();
        assert_eq!(summary(&outcomes), "1 passed, 1 failed, 1 incomplete, 1 not run");
        assert_eq!(exit(&outcomes), Exit::Violated);
        outcomes.remove(1);
        assert_eq!(exit(&outcomes), Exit::Incomplete);
        outcomes.remove(1);
        assert_eq!(exit(&outcomes), Exit::Incomplete, "a check was not run");
        outcomes.remove(1);
        assert_eq!(exit(&outcomes), Exit::Holds);
    }

    #[test]
    fn run_fails_unless_a_check_has_ended() {
        let outcomes = outcomes();
        let failure = vacuous_run(&outcomes[2..]).expect("incomplete, and not run");
        assert_eq!(exit(&[failure]), Exit::Violated);
        assert!(vacuous_run(&outcomes[..1]).is_none() && vacuous_run(&outcomes[1..]).is_none());
    }

    #[test]
    fn every_model_runs_and_inductive_checks_come_early() {
        let names: Vec<&str> = Job::all().iter().map(|job| job.name).collect();
        assert!(NAMED.iter().all(|model| names.contains(&model.name)), "{names:?}");
        let early: Vec<_> = names.iter().take_while(|name| **name != "smoke").collect();
        assert!(early.contains(&&"inductive") && early.contains(&&"inductive-4"), "{names:?}");
        assert_eq!(names.contains(&"servers"), cfg!(feature = "servers"));
    }

    #[test]
    fn every_counterexample_has_a_page() {
        let mut violated = outcome("smoke", Kind::Failed, "VIOLATED");
        let text = page::html(&violated);
        assert!(text.contains("VIOLATED &lt;smoke&gt;\nsecond line</pre>"), "{text}");
        violated.script = quorate_explorer::NEW_RUN.into();
        assert!(page::html(&violated).contains("\"frames\":"));
    }

    #[test]
    fn junit_counts_only_passed_checks_as_passed() {
        let xml = junit::xml(&outcomes());
        assert!(xml.contains(r#"tests="4" failures="1" skipped="2""#), "{xml}");
        assert!(xml.contains("VIOLATED &lt;smoke&gt;\nsecond line</failure>"), "{xml}");
        assert_eq!(xml.matches("<skipped").count(), 2);
    }

    #[test]
    fn details_stay_text() {
        let mut failed = outcome("smoke", Kind::Failed, "VIOLATED");
        failed.details = "a\x1b[2J\r\n::error::b ##[error]\n".into();
        let failed = [failed];
        for text in [junit::xml(&failed), github::annotations(&failed), page::html(&failed[0])] {
            assert!(text.contains(r"a\u001b[2J\r"), "{text}");
            assert!(text.contains(r"\u003a:error::b \u0023#[error]"), "{text}");
        }
    }

    #[test]
    fn annotations_fit_into_one_line() {
        let annotations = github::annotations(&outcomes());
        let expected = "::error file=models/specification/properties/elections.rs,title=quorate smoke%3A \
                        VIOLATED::VIOLATED <smoke>%0Asecond line\n";
        assert!(annotations.starts_with(expected), "{annotations}");
        assert_eq!(annotations.lines().count(), 3, "{annotations}");
    }
}
