//! `quorate ci`: runs all checks for a pull request within a time budget.
//!
//! The checks that catch known bugs run first. A check that runs out of budget is INCOMPLETE, and
//! later ones are NOT RUN. Neither counts as passed, and a run in which no check has ended fails.
//!
//! With `--property end-to-end`, the [`sweep`] takes the place of these checks.

mod context;
mod edit;
mod github;
mod job;
mod junit;
mod model;
mod outcome;
mod own_rules;
mod page;
mod results;
#[cfg(feature = "servers")]
mod servers;
mod simulation;
mod sweep;
mod table;

use crate::cli::input::invariant_files::Invariants;
use crate::cli::report::end_to_end::{PropertyOption, is_local};
use crate::cli::report::invariants;
use crate::cli::shell::allocator::request_huge_pages;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::files::Files;
use crate::cli::shell::interrupt;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::memory;
use crate::cli::shell::output_file::write;
use crate::cli::shell::terminal::print;
use crate::cli::shell::text::{seconds, shown, use_fixed_width};
use crate::cli::shell::values;
use context::{Budget, Request};
use github::Warnings;
use job::Job;
use outcome::{Kind, NotRun, Outcome, VACUOUS};
use quorate_specification::custom::Properties;
use quorate_specification::properties::END_TO_END;
use results::{Results, print_details, summary};
use std::path::PathBuf;
use std::time::Duration;
use sweep::Sweep;
use table::Table;

/// Run the checks within a time budget, for pull requests
#[derive(clap::Args)]
pub(crate) struct CiArguments {
    /// Total time for all checks
    #[arg(long, value_name = "TIME", value_parser = values::time_limit, default_value = "10m")]
    budget: Duration,
    #[command(flatten)]
    property: PropertyOption,
    /// With --property end-to-end: run this many rounds, and exit with 0 if they find nothing
    #[arg(long, value_name = "N", value_parser = values::number::<u32>(1..=MAX_ROUNDS, 7))]
    rounds: Option<u32>,
    /// After the rounds, search small-cluster and each pair of features on three servers to the end
    #[arg(long)]
    exhaust: bool,
    /// Exit with 0 if some checks have passed, all others only ran out of budget, and each of
    /// your formulas was tested
    #[arg(long, conflicts_with = "rounds")]
    allow_timeout: bool,
    #[command(flatten)]
    invariants: Invariants,
    /// Write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Save the first counterexample as an HTML page
    #[arg(long, value_name = "FILE", default_value = "counterexample.html")]
    html: PathBuf,
    /// Number of threads, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    threads: usize,
}

impl CiArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        Files::default()
            .reads(self.invariants.files())
            .writes("--html", Some(&self.html))
            .writes("--junit", self.junit.as_deref())
    }

    /// Refuses options of the sweep that lack another option, or that exclude one.
    fn must_fit_together(&self, line: &CommandLine) -> Result<(), Failure> {
        let message = if self.exhaust && self.invariants.is_given() {
            let remedy = line.without_flag("--exhaust");
            format!(
                "--invariant with --exhaust; the search of small-cluster takes no formulas; try \
                 {remedy}"
            )
        } else if self.exhaust && self.rounds.is_none() {
            let line = line.without_flag("--allow-timeout");
            let remedy = line.with("--property", END_TO_END).with("--rounds", "7");
            format!("--exhaust; expected --rounds too; try {remedy}")
        } else if self.rounds.is_some() && !self.property.is_end_to_end() {
            let remedy = line.with("--property", END_TO_END);
            format!("--rounds; expected --property {END_TO_END} too; try {remedy}")
        } else {
            return Ok(());
        };
        Err(Failure::usage(message))
    }

    /// Returns the sweep that `--property end-to-end` runs.
    fn sweep(&self) -> Sweep {
        match self.rounds {
            Some(rounds) if self.exhaust => Sweep::exhausting(rounds),
            rounds => Sweep::new(rounds),
        }
    }
}

/// The greatest number of rounds. Each doubles the size of the models, so no machine gets further.
const MAX_ROUNDS: u64 = 40;

pub(crate) fn run(arguments: &CiArguments, line: &CommandLine) -> Result<Exit, Failure> {
    request_huge_pages(true);
    memory::must_suffice(arguments.threads)?;
    if arguments.junit.is_some() {
        use_fixed_width();
    }

    let is_end_to_end = arguments.property.is_end_to_end();
    arguments.must_fit_together(line)?;
    let files = &arguments.invariants;
    let mut custom = if is_end_to_end { files.load_safety()? } else { files.load()? };
    if !is_end_to_end {
        custom.note_refinement();
    }
    invariants::warn_of_unchecked(custom.unchecked());

    let mut request = Request { threads: arguments.threads, custom, option: files.option() };
    let budget = Budget::begin(arguments.budget, interrupt::stopper()?);
    let Results { outcomes, exit, remark } = if is_end_to_end {
        edit::judge(arguments.sweep(), &mut request, &budget, line)?
    } else {
        Results::of(run_all_checks(&mut request, &budget)?)
    };

    let violated = outcomes.iter().find(|outcome| outcome.is_violated());
    match violated {
        Some(_) => print(&invariants::left_out(&request.custom))?,
        None => print(&invariants::rows(&request.custom))?,
    }
    if let Some(file) = &arguments.junit {
        write(file, &junit::xml(&outcomes))?;
    }
    let summary = summary(&outcomes) + &invariants::checked_protocol(&request.custom);
    let warnings = match exit {
        _ if !is_end_to_end => Warnings::ForEachCheck,
        Exit::Holds => Warnings::OnlyVacuous,
        _ => Warnings::OneForAll,
    };
    github::report(&outcomes, &summary, &remark, warnings)?;
    if let Some(violated) = violated {
        write(&arguments.html, &page::html(violated, &request.custom))?;
        print(&format!("the counterexample is in {}\n", shown(&arguments.html)))?;
    }

    // An interrupt between two rounds leaves no trace in the outcomes.
    let is_excused = arguments.allow_timeout
        && exit == Exit::Incomplete
        && !budget.stopper.is_interrupted()
        && lack_only_time(&outcomes);
    Ok(if is_excused { Exit::Holds } else { exit })
}

/// Returns whether some checks have passed, and only the budget has kept others from their end.
fn lack_only_time(outcomes: &[Outcome]) -> bool {
    outcomes.iter().any(|outcome| outcome.kind == Kind::Passed)
        && outcomes.iter().all(|outcome| outcome.has_ended() || outcome.lacks_time)
}

/// Runs the checks that the core is still Raft, and prints their results.
fn run_all_checks(request: &mut Request, budget: &Budget) -> Result<Vec<Outcome>, Failure> {
    let jobs = Job::all();
    let table = Table::begin(jobs.iter().map(|job| job.name.len()).max().unwrap_or(0))?;
    let mut outcomes = Vec::from_iter(Outcome::unchecked(request.custom.unchecked()));
    outcomes.iter().try_for_each(|outcome| table.add(outcome))?;

    let mut passed = Vec::new();
    for job in jobs {
        // After a changed count or a missed goal, a later check may show the bug.
        let outcome = if outcomes.iter().any(Outcome::is_violated) {
            Outcome::not_run(job.name, NotRun::Violation)
        } else if let Some(why) = budget.why_ended() {
            Outcome::not_run(job.name, why)
        } else {
            job.run(budget.left(), request, &budget.stopper)
        };
        table.add(&outcome)?;
        if outcome.kind == Kind::Passed {
            passed.push(job);
        }
        outcomes.push(outcome);
    }
    if !outcomes.iter().any(Outcome::is_violated)
        && let Some(outcome) = untested_formulas(&mut request.custom, &passed)
    {
        table.add(&outcome)?;
        outcomes.push(outcome);
    }
    for outcome in &mut outcomes {
        add_end_to_end_verdict(outcome, request.threads, budget)?;
    }
    outcomes.extend(vacuous_run(&outcomes));

    print_details(&outcomes)?;
    let summary = summary(&outcomes) + &invariants::checked_protocol(&request.custom);
    print(&format!("\n{summary} in {}\n", seconds(budget.begun.elapsed())))?;
    print(&job::left_out())?;
    Ok(outcomes)
}

/// Lists each formula as unchecked that none of the `passed` jobs evaluates, or that no job has
/// tested. Returns their outcome.
fn untested_formulas(custom: &mut Properties, passed: &[Job]) -> Option<Outcome> {
    const NEVER_RAN: &str = "no check that evaluates it has passed";

    let mut never_ran = Vec::new();
    if !passed.iter().any(Job::checks_formulas) {
        never_ran.extend(custom.formulas().map(|formula| formula.name()));
    }
    if !passed.iter().any(Job::checks_temporal_formulas) {
        never_ran.extend(custom.temporal().map(|formula| formula.name()));
    }

    let mut untested = Vec::new();
    for name in never_ran {
        custom.give_up(name, NEVER_RAN);
        untested.push((name.to_owned(), NEVER_RAN.to_owned()));
    }
    untested.extend(custom.note_untested_formulas());
    Outcome::unchecked(&untested)
}

/// If one of Raft's own rules is violated, spends a tenth of the budget on whether that harms clients.
fn add_end_to_end_verdict(
    outcome: &mut Outcome,
    threads: usize,
    budget: &Budget,
) -> Result<(), Failure> {
    if !outcome.property.is_some_and(is_local) {
        return Ok(());
    }
    let request = Request { threads, custom: Properties::default(), option: String::new() };
    let share = Budget::begin(budget.left().min(budget.total / 10), budget.stopper.clone());
    let mut sweep = Sweep::new(None);
    let ended = sweep.run(&request, &share, &|_| Ok(()), &mut || Ok(()))?;

    // The counterexample follows the first empty line.
    let end = outcome.details.find("\n\n").map_or(outcome.details.len(), |at| at + 1);
    outcome.details.insert_str(end, &sweep::report::addendum(&sweep, &ended));
    Ok(())
}

/// Returns a failure if no check has ended. A job that allows incomplete checks would otherwise
/// pass without any evidence.
fn vacuous_run(outcomes: &[Outcome]) -> Option<Outcome> {
    let has_ended = |outcome: &Outcome| matches!(outcome.kind, Kind::Passed | Kind::Failed);
    let details = format!("VACUOUS: no check has ended\n  next       {QUORATE} ci --budget 10m\n");
    let failure = Outcome::new(Kind::Failed, VACUOUS, 0, details);
    (!outcomes.iter().any(has_ended)).then(|| Outcome { name: "budget".into(), ..failure })
}

#[cfg(test)]
mod tests {
    use super::results::exit;
    use super::{
        Budget, Exit, Job, Kind, NotRun, Outcome, add_end_to_end_verdict, github, junit,
        lack_only_time, page, summary, vacuous_run,
    };
    use quorate_models::{NAMED, StopReason, Stopper};
    use quorate_specification::Violation;
    use std::time::Duration;

    fn outcome(name: &str, kind: Kind, verdict: &'static str) -> Outcome {
        let details = format!("{verdict} <{name}>\nsecond line");
        let elapsed = Duration::from_millis(1_500);
        let property = (kind == Kind::Failed).then_some("VoteOnce");
        Outcome { name: name.into(), elapsed, property, ..Outcome::new(kind, verdict, 7, details) }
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
    fn only_the_budget_excuses_a_check() {
        let passed = Outcome::passed("EXHAUSTED", 7);
        let timed_out = Outcome::stopped(7, StopReason::Time(Duration::from_secs(1)));
        let is_excused = |other| lack_only_time(&[passed.clone(), timed_out.clone(), other]);

        assert!(is_excused(Outcome::not_run("deep", NotRun::Budget)));
        assert!(!lack_only_time(std::slice::from_ref(&timed_out)), "no check has passed");
        assert!(!is_excused(Outcome::not_run("deep", NotRun::Interrupted)));
        assert!(!is_excused(Outcome::incomplete(0, "a server does not restart an expired timer")));
        for reason in [StopReason::Memory(1), StopReason::Interrupted, StopReason::Panicked] {
            assert!(!is_excused(Outcome::stopped(7, reason)), "{reason}");
        }
    }

    #[test]
    fn a_formula_that_no_passed_check_evaluates_is_unchecked() {
        let unchecked = |passed: &[&str]| {
            let text = "Safe == Len(committed) >= 0\nLive == <>[]FALSE";
            let mut custom = super::Properties::parse(text).expect("formulas");
            let mut jobs = Job::all();
            jobs.retain(|job| passed.contains(&job.name));
            let outcome = super::untested_formulas(&mut custom, &jobs);

            // `--allow-timeout` excuses no formula.
            let outcomes = Vec::from_iter([Outcome::passed("KEPT", 1)].into_iter().chain(outcome));
            assert_eq!(lack_only_time(&outcomes), custom.must_all_be_checked().is_ok());
            Vec::from_iter(custom.unchecked().iter().map(|(name, _)| name.clone()))
        };
        assert_eq!(unchecked(&["inductive", "servers"]), ["Safe", "Live"]);
        assert_eq!(unchecked(&["small", "simulation"]), ["Live"]);
        assert_eq!(unchecked(&["live-small"]), [""; 0]);
    }

    #[test]
    fn a_formula_without_a_true_premise_is_incomplete_whatever_has_passed() {
        let text = "Idle == Len(committed) > 99 => Len(committed) > 0";
        let mut custom = super::Properties::parse(text).expect("a formula");
        let untested = super::untested_formulas(&mut custom, &Job::all()).expect("an outcome");

        let outcomes = [Outcome::passed("EXHAUSTED", 1), untested];
        assert_eq!(exit(&outcomes), Exit::Incomplete);
        assert!(!lack_only_time(&outcomes));
    }

    #[test]
    fn run_fails_unless_a_check_has_ended() {
        let outcomes = outcomes();
        let failure = vacuous_run(&outcomes[2..]).expect("incomplete, and not run");
        assert_eq!(exit(&[failure]), Exit::Violated);
        assert!(vacuous_run(&outcomes[..1]).is_none() && vacuous_run(&outcomes[1..]).is_none());
    }

    #[test]
    fn every_model_runs_or_is_named_and_inductive_checks_come_early() {
        let names: Vec<&str> = Job::all().iter().map(|job| job.name).collect();
        let left_out = super::job::left_out();
        for model in NAMED {
            let is_left_out = left_out.split([' ', ',', ';', '\n']).any(|word| word == model.name);
            assert_ne!(names.contains(&model.name), is_left_out, "{}", model.name);
        }
        let early: Vec<_> = names.iter().take_while(|name| **name != "smoke").collect();
        assert!(early.contains(&&"inductive") && early.contains(&&"inductive-4"), "{names:?}");
        assert_eq!(names.contains(&"servers"), cfg!(feature = "servers"));
    }

    #[test]
    fn every_counterexample_has_a_page() {
        let mut violated = outcome("smoke", Kind::Failed, "VIOLATED");
        let custom = super::Properties::default();
        let text = page::html(&violated, &custom);
        assert!(text.contains("VIOLATED &lt;smoke&gt;\nsecond line</pre>"), "{text}");
        violated.script = quorate_explorer::NEW_RUN.into();
        assert!(page::html(&violated, &custom).contains("\"frames\":"));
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
        let html = page::html(&failed[0], &super::Properties::default());
        for text in [junit::xml(&failed), github::annotations(&failed), html] {
            assert!(text.contains(r"a\u001b[2J\r"), "{text}");
            assert!(text.contains(r"\u003a:error::b \u0023#[error]"), "{text}");
        }
    }

    #[test]
    fn the_violation_is_the_first_annotation() {
        let mut outcomes = outcomes();
        outcomes.push(Outcome { property: None, ..outcome("pair", Kind::Failed, "COUNT CHANGED") });
        outcomes.reverse();
        let annotations = github::annotations(&outcomes);
        let lines: Vec<&str> = annotations.lines().collect();
        assert!(lines[0].contains("VIOLATED") && lines[1].contains("COUNT CHANGED"), "{lines:?}");
    }

    #[test]
    fn only_a_local_violation_gets_an_end_to_end_verdict() {
        let details = |property| {
            let violation = Violation { property, why: "why".into() };
            let mut outcome = Outcome::violated(&violation, 1, "again", "steps");
            let budget = Budget::begin(Duration::ZERO, Stopper::default());
            assert!(add_end_to_end_verdict(&mut outcome, 1, &budget).is_ok());
            outcome.details.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let local = details("CommittedDurable");
        assert!(local.contains("again end to end INCOMPLETE: no violation found; 0 of"), "{local}");
        assert!(local.ends_with("end-to-end --rounds 7 --exhaust --budget 30m steps"), "{local}");
        assert!(!details("ElectionSafety").contains("end to end"));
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
