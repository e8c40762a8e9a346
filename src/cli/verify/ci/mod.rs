//! `quorate ci`: checks within a time budget that the core is still Raft.
//!
//! The checks that catch known bugs run first. A check that runs out of budget is INCOMPLETE, and
//! later ones are NOT RUN. Neither counts as passed, and a run in which no check has ended fails.

mod end_to_end;
mod job;
#[cfg(feature = "servers")]
mod servers;

use crate::cli::input::invariant_files::Invariants;
use crate::cli::report::invariants;
use crate::cli::report::results::row::{Kind, Row, Status};
use crate::cli::report::results::table::Table;
use crate::cli::report::results::{ResultFiles, github, print_details, summary};
use crate::cli::shell::allocator::request_huge_pages;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::files::Files;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::{ProgressLine, print};
use crate::cli::shell::text::seconds;
use crate::cli::shell::{interrupt, memory, values};
use crate::cli::verify::gate::commands::Formulas;
use crate::cli::verify::gate::progress;
use crate::cli::verify::gate::rows::{self, Reporter};
use job::Job;
use quorate_gate::NotRun;
use quorate_gate::checks::{Budget, Context, OwnProperties};
use quorate_models::StopReason;
use quorate_specification::custom::{EVALUATION, Properties};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Check within a time budget that the core is still Raft
#[derive(clap::Args)]
pub(crate) struct CiArguments {
    /// Total time for all checks
    #[arg(long, value_name = "TIME", value_parser = values::time_limit, default_value = "10m")]
    budget: Duration,
    /// Exit with 0 if some checks have passed, all others only ran out of budget, and each of
    /// your formulas was tested
    #[arg(long)]
    allow_timeout: bool,
    #[command(flatten)]
    invariants: Invariants,
    #[command(flatten)]
    results: ResultFiles,
    /// Number of threads, 1 to 1024 [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = values::threads, default_value_t = values::processors(), hide_default_value = true)]
    threads: usize,
}

impl CiArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        self.results.files().reads(self.invariants.files())
    }
}

pub(crate) fn run(arguments: &CiArguments) -> Result<Exit, Failure> {
    request_huge_pages(true);
    memory::must_suffice(arguments.threads)?;
    memory::warn_without_limit();
    arguments.results.prepare();

    let mut properties = arguments.invariants.load()?;
    properties.note_refinement();
    invariants::warn_of_unchecked(properties.unchecked());

    let mut formulas = Formulas { properties, options: arguments.invariants.option() };
    let budget = Budget::begin(arguments.budget, interrupt::stopper()?);
    let rows = run_jobs(&mut formulas, arguments.threads, &budget)?;
    let custom = &formulas.properties;

    for row in rows.iter().filter(|row| row.has_details()) {
        print("\n")?;
        print_details(row)?;
    }
    let summary = summary(&rows) + &invariants::checked_protocol(custom);
    print(&format!("\n{summary} in {}\n", seconds(budget.begun.elapsed())))?;
    print(&job::left_out())?;
    if has_violation(&rows) {
        print(&invariants::left_out(custom))?;
    } else {
        print(&invariants::rows(custom))?;
    }

    arguments.results.save(&rows, custom)?;
    github::annotate(&rows)?;
    github::summarise(&summary, "", &rows)?;

    let is_excused = arguments.allow_timeout && lack_only_time(&rows);
    Ok(if is_excused { Exit::Holds } else { exit(&rows) })
}

/// Runs the checks, and prints the row of each.
fn run_jobs(formulas: &mut Formulas, threads: usize, budget: &Budget) -> Result<Vec<Row>, Failure> {
    let jobs = Job::all(&formulas.properties);
    let table = Table::begin(jobs.iter().map(|job| job.name().len()).max().unwrap_or(0))?;
    let mut rows = Vec::from_iter(Row::unchecked(formulas.properties.unchecked()));
    rows.iter().try_for_each(|row| table.add(row))?;

    let mut evaluated = Vec::new();
    for job in jobs {
        // After a changed count or a missed goal, a later check may show the bug.
        let row = if has_violation(&rows) {
            Row::not_run(job.name(), NotRun::Violation)
        } else if let Some(why) = budget.why_ended() {
            Row::not_run(job.name(), why)
        } else {
            run_job(&job, formulas, threads, budget)
        };
        table.add(&row)?;
        if row.kind() == Kind::Passed {
            evaluated.push(job.own_properties());
        }
        rows.push(row);
    }

    if !has_violation(&rows)
        && let Some(row) = untested_formulas(&mut formulas.properties, &evaluated)
    {
        table.add(&row)?;
        rows.push(row);
    }
    for row in &mut rows {
        end_to_end::add_verdict(row, threads, budget);
    }
    rows.extend(vacuous_run(&rows));
    Ok(rows)
}

/// Runs one check, and shows its progress.
fn run_job(job: &Job, formulas: &Formulas, threads: usize, budget: &Budget) -> Row {
    let begun = Instant::now();
    let line = Mutex::new(ProgressLine::new());
    let line = || line.lock().unwrap_or_else(PoisonError::into_inner);
    let show = |activity| {
        let mut line = line();
        if let Some(activity) = progress::in_words(&activity, &line) {
            let elapsed = begun.elapsed();
            line.show(elapsed, || format!("{}: {}: {activity}", seconds(elapsed), job.name()));
        }
    };

    let context = &Context::new(budget, threads, &show);
    let row = match job {
        Job::Protocol(check) => {
            rows::row(check, &check.run(&formulas.properties, context), formulas, Reporter::Ci)
        }
        #[cfg(feature = "servers")]
        Job::Servers => servers::run(job.name(), context, &|| line().end()),
    };
    line().end();
    row
}

fn has_violation(rows: &[Row]) -> bool {
    rows.iter().any(|row| row.property().is_some())
}

/// Returns the exit code of the worst row.
fn exit(rows: &[Row]) -> Exit {
    let has = |kind| rows.iter().any(|row| row.kind() == kind);
    if rows.iter().any(|row| row.property() == Some(EVALUATION)) {
        Exit::BadData
    } else if has(Kind::Failed) {
        Exit::Violated
    } else if has(Kind::Incomplete) || has(Kind::NotRun) {
        Exit::Incomplete
    } else {
        Exit::Holds
    }
}

/// Returns whether some checks have passed, and only the budget has kept others from their end.
fn lack_only_time(rows: &[Row]) -> bool {
    let is_excusable = |row: &Row| {
        matches!(
            row.status,
            Status::Passed(_)
                | Status::Stopped(StopReason::Time(_))
                | Status::NotRun(NotRun::Budget)
        )
    };
    rows.iter().any(|row| row.kind() == Kind::Passed) && rows.iter().all(is_excusable)
}

/// Lists each formula as unchecked that no passed check has `evaluated`, or that no check has
/// tested. Returns their row.
fn untested_formulas(custom: &mut Properties, evaluated: &[OwnProperties]) -> Option<Row> {
    const NEVER_RAN: &str = "no check that evaluates it has passed";

    let mut never_ran = Vec::new();
    if evaluated.iter().all(|own| *own == OwnProperties::None) {
        never_ran.extend(custom.formulas().map(|formula| formula.name()));
    }
    if !evaluated.contains(&OwnProperties::All) {
        never_ran.extend(custom.temporal().map(|formula| formula.name()));
    }

    let mut untested = Vec::new();
    for name in never_ran {
        custom.give_up(name, NEVER_RAN);
        untested.push((name.to_owned(), NEVER_RAN.to_owned()));
    }
    untested.extend(custom.note_untested_formulas());
    Row::unchecked(&untested)
}

/// Returns a failure if no check has ended. A job that allows incomplete checks would otherwise
/// pass without any evidence.
fn vacuous_run(rows: &[Row]) -> Option<Row> {
    if rows.iter().any(|row| matches!(row.kind(), Kind::Passed | Kind::Failed)) {
        return None;
    }
    let details = format!("VACUOUS: no check has ended\n  next       {QUORATE} ci --budget 10m\n");
    Some(Row::new("budget", Status::Vacuous { is_failure: true }, details))
}

#[cfg(test)]
mod tests {
    use super::{
        Exit, Job, NotRun, Properties, Row, Status, StopReason, exit, lack_only_time,
        untested_formulas, vacuous_run,
    };
    use std::time::Duration;

    const PASSED: Status = Status::Passed("EXHAUSTED");
    const VIOLATED: Status = Status::Violated("VoteOnce");
    const TIMED_OUT: Status = Status::Stopped(StopReason::Time(Duration::ZERO));
    const NOT_RUN: Status = Status::NotRun(NotRun::Budget);

    fn rows(statuses: &[Status]) -> Vec<Row> {
        statuses.iter().map(|status| Row::new("", *status, String::new())).collect()
    }

    /// Returns the row of the untested formulas after these checks have passed.
    fn untested(custom: &mut Properties, has_passed: impl Fn(&str) -> bool) -> Option<Row> {
        let passed = Job::all(custom).into_iter().filter(|job| has_passed(job.name()));
        untested_formulas(custom, &Vec::from_iter(passed.map(|job| job.own_properties())))
    }

    #[test]
    fn worst_outcome_decides_the_exit_code() {
        assert_eq!(exit(&rows(&[PASSED, VIOLATED, TIMED_OUT, NOT_RUN])), Exit::Violated);
        assert_eq!(exit(&rows(&[PASSED, TIMED_OUT])), Exit::Incomplete);
        assert_eq!(exit(&rows(&[PASSED, NOT_RUN])), Exit::Incomplete);
        assert_eq!(exit(&rows(&[PASSED])), Exit::Holds);
    }

    #[test]
    fn only_the_budget_excuses_a_check() {
        let is_excused = |other| lack_only_time(&rows(&[PASSED, TIMED_OUT, other]));
        assert!(is_excused(NOT_RUN));
        assert!(!lack_only_time(&rows(&[TIMED_OUT])), "no check has passed");
        for other in [
            VIOLATED,
            Status::CountChanged,
            Status::Vacuous { is_failure: true },
            Status::Undecided,
            Status::NotRun(NotRun::Interrupted),
            Status::Stopped(StopReason::Memory(1)),
            Status::Stopped(StopReason::Interrupted),
            Status::Stopped(StopReason::Panicked),
        ] {
            assert!(!is_excused(other), "{other:?}");
        }
    }

    #[test]
    fn a_formula_that_no_passed_check_evaluates_is_unchecked() {
        let unchecked = |passed: &[&str]| {
            let text = "Safe == Len(committed) >= 0\nLive == <>[]FALSE";
            let mut custom = Properties::parse(text).expect("formulas");

            // `--allow-timeout` excuses no formula.
            let mut rows = rows(&[PASSED]);
            rows.extend(untested(&mut custom, |name| passed.contains(&name)));
            assert_eq!(lack_only_time(&rows), custom.must_all_be_checked().is_ok());
            Vec::from_iter(custom.unchecked().iter().map(|(name, _)| name.clone()))
        };
        assert_eq!(unchecked(&["inductive", "servers"]), ["Safe", "Live"]);
        assert_eq!(unchecked(&["small", "simulation"]), ["Live"]);
        assert_eq!(unchecked(&["live-small"]), [""; 0]);
    }

    #[test]
    fn a_formula_without_a_true_premise_is_incomplete_whatever_has_passed() {
        let text = "Idle == Len(committed) > 99 => Len(committed) > 0";
        let mut rows = rows(&[PASSED]);
        rows.extend(untested(&mut Properties::parse(text).expect("a formula"), |_| true));
        assert_eq!(exit(&rows), Exit::Incomplete);
        assert!(!lack_only_time(&rows));
    }

    #[test]
    fn run_fails_unless_a_check_has_ended() {
        let failure = vacuous_run(&rows(&[TIMED_OUT, NOT_RUN])).expect("no check has ended");
        assert_eq!(exit(&[failure]), Exit::Violated);
        assert!(
            vacuous_run(&rows(&[PASSED])).is_none() && vacuous_run(&rows(&[VIOLATED])).is_none()
        );
    }
}
