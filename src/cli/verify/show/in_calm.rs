//! Searches all calm schedules from the end of a scenario that has a line `calm`.
//!
//! A calm schedule begins without messages. So the search covers all runs only if nothing is
//! *outstanding*: no message can still arrive, and no write can still finish.
//!
//! Otherwise it tries two beginnings, which often lead to a run: all messages are lost, or all
//! arrive in one order. **That is a sample, so it never rules the target out.**

use super::question::{Answer, Continuation, Question};
use super::start::Start;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::memory;
use crate::cli::shell::terminal::ProgressLine;
use crate::cli::shell::text::{grouped, seconds};
use quorate_cluster::{Action, ActionKind, Cluster, NetworkKind};
use quorate_models::StopReason;
use quorate_specification::LastingFaults;
use quorate_specification::convergence::{CalmLine, Claim, Failure as CalmFailure};
use quorate_specification::custom::Defined;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

/// The number of steps after which the outstanding messages count as endless.
const MAX_SETTLING: usize = 10_000;

pub(super) fn search(
    question: &Question<'_>,
    start: &Start,
    calm: &CalmLine,
    invariant: &Defined,
) -> Result<Answer, Failure> {
    question.announce(&format!("all calm schedules after {}", start.name));
    if let Err(ending) = invariant.check_state(&start.cluster) {
        return Ok(Answer::after(start, &[], ending, Continuation::Calm));
    }

    let after_loss = search_after(question, start, calm, invariant, &start.cluster, &[])?;
    let Answer::NotInCalm { states } = after_loss else { return Ok(after_loss) };

    // In a network of facts, a delivered message would stay forever.
    let mut cluster = start.cluster.clone();
    if cluster.network.kind == NetworkKind::Facts {
        cluster.network.kind = NetworkKind::Faulty;
    }
    let faults = LastingFaults { down: calm.down, hung: calm.hung };
    let mut opening = Vec::new();
    while let Some(action) = faults.next_to_settle(&cluster) {
        if opening.len() == MAX_SETTLING {
            return Err(unfinished(question));
        }
        let ending = question.perform(&start.setup, &mut cluster, &action);
        opening.push(action);
        if let Some(ending) = ending {
            return Ok(Answer::after(start, &opening, ending, Continuation::Calm));
        }
    }
    if opening.is_empty() {
        return Ok(after_loss);
    }

    Ok(match search_after(question, start, calm, invariant, &cluster, &opening)? {
        Answer::NotInCalm { states: more } => {
            Answer::Unsettled { states: states + more, settling: opening }
        }
        answer => answer,
    })
}

/// Searches from the `cluster` to which the `opening` leads after the scenario.
fn search_after(
    question: &Question<'_>,
    start: &Start,
    calm: &CalmLine,
    invariant: &Defined,
    cluster: &Cluster,
    opening: &[Action],
) -> Result<Answer, Failure> {
    let progress_line = Mutex::new(ProgressLine::new());
    let searched = AtomicU64::new(0);
    let must_stop = |states| {
        searched.store(states, Ordering::Relaxed);
        let elapsed = question.begun.elapsed();
        let mut progress_line = progress_line.lock().unwrap_or_else(PoisonError::into_inner);
        progress_line
            .show(elapsed, || format!("{}: {} calm states", seconds(elapsed), grouped(states)));
        must_stop(question)
    };
    let claim = Claim::Invariant(invariant);
    let result = calm.search(&start.setup, cluster, claim, false, &must_stop);
    progress_line.into_inner().unwrap_or_else(PoisonError::into_inner).end();

    match (result, question.stopper.reason()) {
        (Ok(totals), _) if totals.networks > 0 => Ok(Answer::NotInCalm { states: totals.states }),
        (Err(CalmFailure::Violated(schedule)), _) => {
            // The scenario has already crashed the servers that are down.
            let mut actions = schedule.continuation(&start.setup, cluster);
            actions.retain(|action| action.kind() != ActionKind::Crash);

            // Whole clusters give the reason, because they have the commands of the saved run.
            let ending = question.follow(&start.setup, cluster.clone(), &actions);
            let ending = ending.unwrap_or(schedule.violation);
            Ok(Answer::after(start, &[opening, &actions].concat(), ending, Continuation::Calm))
        }
        (Err(_), Some(reason)) => {
            let effort = format!("{} calm states", grouped(searched.into_inner()));
            Ok(Answer::Incomplete { reason, effort })
        }
        _ => Err(unfinished(question)),
    }
}

fn unfinished(question: &Question<'_>) -> Failure {
    let bounded = question.line.with("--model", question.arguments.model().name);
    let why = "INCOMPLETE: the calm schedules never end, are too many, or have no connected quorum";
    Failure::new(Exit::Incomplete, format!("{why}; try {bounded}"))
}

/// Returns whether the user or a limit has stopped the search.
fn must_stop(question: &Question<'_>) -> bool {
    let elapsed = question.begun.elapsed();
    if let Some(limit) = question.arguments.time_limit.filter(|limit| elapsed >= *limit) {
        question.stopper.stop(StopReason::Time(limit));
    }
    if let Some(bytes) = memory::reached_limit(memory::default_limit()) {
        question.stopper.stop(StopReason::Memory(bytes));
    }
    question.stopper.is_stopped()
}
