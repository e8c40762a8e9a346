//! Judges an edit of the protocol: runs the [`sweep`], and prints its verdict and the next commands.

use super::context::{Budget, Request};
use super::outcome::{Kind, NotRun, Outcome, VACUOUS};
use super::own_rules;
use super::results::{Results, exit, print_details};
use super::sweep::schedule::searches_at_once;
use super::sweep::{self, End, Sweep};
use super::table::Table;
use crate::cli::report::conclusion::Conclusion;
use crate::cli::report::invariants;
use crate::cli::report::search::next;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::{IN_A_CLONE, QUORATE};
use crate::cli::shell::terminal::{note, print};
use crate::cli::shell::text::{count, seconds};

/// Runs the checks that no client is harmed, and prints their results.
pub(super) fn judge(
    mut sweep: Sweep,
    request: &mut Request,
    budget: &Budget,
    line: &CommandLine,
) -> Result<Results, Failure> {
    if !quorate_models::IS_OPTIMISED {
        let remedy = format!("try {IN_A_CLONE}{}", line.arguments());
        note(&format!("this build is not optimised, so it covers far fewer models; {remedy}"));
    }
    let table = Table::begin(sweep.name_width())?;
    let mut outcomes = Vec::from_iter(Outcome::unchecked(request.custom.unchecked()));
    outcomes.iter().try_for_each(|outcome| table.add(outcome))?;

    let mut early_remark = None;
    let mut ask_own_rules = || print(&early_remark.insert(own_rules::by_induction(budget)).row());
    let end = sweep.run(request, budget, &|outcome| table.add(outcome), &mut ask_own_rules)?;
    let why_not_run = match end {
        End::Violated | End::Unserved(_) => NotRun::Violation,
        End::Finished | End::Vacuous | End::Stopped => {
            budget.why_ended().unwrap_or(NotRun::LaterRound)
        }
    };
    outcomes.extend(sweep.outcomes(why_not_run));
    if end == End::Violated {
        print_details(&outcomes)?;
        return Ok(Results::of(outcomes));
    }

    // Without an early remark, the budget has ended, so these checks only count as cut short.
    let mut remark = early_remark.unwrap_or_else(|| own_rules::by_induction(budget));
    if let End::Unserved(services) = &end {
        outcomes.push(unserved(services));
        print_details(&outcomes)?;
        print(&remark.lines())?;
        return Ok(Results { remark: remark.lines(), ..Results::of(outcomes) });
    }

    if let Some(untested) = Outcome::unchecked(&request.custom.note_untested_formulas()) {
        table.add(&untested)?;
        outcomes.push(untested);
    }

    let conclusion = Conclusion::without_violation(end == End::Finished, &request.custom);
    let is_whole = conclusion == Conclusion::Holds;
    let (verdict, exit) = verdict_of_sweep(sweep.rounds(), is_whole, &outcomes);
    if exit == Exit::Holds {
        match own_rules::by_runs(budget) {
            Ok(found) => remark = found.and(remark),
            Err(harm) => {
                table.add(&harm)?;
                outcomes.push(*harm);
                print_details(&outcomes)?;
                return Ok(Results::of(outcomes));
            }
        }
    }

    let protocol = invariants::checked_protocol(&request.custom);
    let time = seconds(budget.begun.elapsed());
    let verdict = format!("{verdict}: no violation found{protocol} in {time}");
    print(&format!("\n{}", sweep::report::coverage(&sweep, &verdict)))?;
    print(&sweep::report::proof())?;
    let remark = remark.lines();
    print(&remark)?;
    print(&next(&remedies(&sweep, &end, &outcomes, request, budget, line)))?;
    Ok(Results { outcomes, exit, remark })
}

/// Returns the commands that get further than a sweep without a violation, or that ask for less.
fn remedies(
    sweep: &Sweep,
    end: &End,
    outcomes: &[Outcome],
    request: &Request,
    budget: &Budget,
    line: &CommandLine,
) -> Vec<String> {
    let mut lines = Vec::new();
    if *end == End::Stopped && budget.left().is_zero() {
        let minutes = budget.total.as_secs().saturating_mul(4).div_ceil(60).max(1);
        lines.push(line.with("--budget", &format!("{minutes}m")));
    }

    // The searches of fixed rounds run side by side, and share the memory.
    let lacks_memory = outcomes.iter().any(|outcome| outcome.lacks_memory);
    if lacks_memory && sweep.rounds().is_some() && searches_at_once(request.threads) > 1 {
        lines.push(line.with("--threads", "1"));
    }

    // A variant that is too large, or that lacks a feature, can pass the rounds that have ended.
    if *end != End::Finished && sweep.rounds().is_some() && sweep.whole_rounds() > 0 {
        let rounds = sweep.whole_rounds().to_string();
        lines.push(line.without_flag("--exhaust").with("--rounds", &rounds));
    }
    lines.iter().map(CommandLine::to_string).collect()
}

/// Returns the verdict and the exit code of a sweep that has found nothing.
fn verdict_of_sweep(rounds: Option<u32>, is_whole: bool, outcomes: &[Outcome]) -> (String, Exit) {
    match rounds {
        Some(rounds) if is_whole => {
            (format!("PASSED {}", count(rounds as usize, "round")), Exit::Holds)
        }
        None if exit(outcomes) == Exit::Holds => ("EXHAUSTED".to_owned(), Exit::Holds),
        _ => ("INCOMPLETE".to_owned(), Exit::Incomplete),
    }
}

/// Returns the failure of a core that lacks these services.
fn unserved(services: &[&str]) -> Outcome {
    let verdict = sweep::report::unserved(services);
    let details = format!("{verdict}\n  next       {QUORATE} explore\n");
    Outcome { name: "progress".into(), ..Outcome::new(Kind::Failed, VACUOUS, 0, details) }
}
