//! Shows by exact searches that `small-cluster` is not vacuous.
//!
//! A goal in a group of the product search may be unreachable, and no exact search finishes that
//! model. But two parts of it are small: one term with a crash, and two terms without one. Each of
//! their runs is a run of the whole model. **So if they reach its goals, then a write and a
//! failover fit into its bounds, whichever messages an edited core needs for them.**

use crate::{Bounds, Named, Report, StopReason, Verdict, Witness};
use quorate_cluster::SyncGranularity;
use quorate_core::Payload;
use quorate_specification::Transition;

/// The first limit of states. A search begins again with a higher one until it has shown its goals.
const FIRST_LIMIT: u64 = 4_000;

/// The factor by which that limit grows.
const GROWTH: u64 = 4;

/// The goal that needs a second term. The part with one term must reach all others.
const FAILOVER: &str = "leader_after_leader";

/// The name under which a report misses a failover that follows the write.
const FAILOVER_AFTER_WRITE: &str = "a new leader with the write";

/// An exact search of a part of the model.
pub(super) struct Part<'a> {
    pub(super) bounds: Bounds,
    pub(super) witness: Option<&'a Witness>,
    pub(super) state_limit: u64,
}

/// Runs such a search, and returns its report, unless it has no verdict.
type SearchPart<'a> = &'a mut dyn FnMut(Part<'_>) -> Option<Report>;

/// What the searches have shown.
pub(super) struct Shown {
    pub(super) reached: Vec<&'static str>,
    pub(super) missing: Vec<&'static str>,
}

/// Searches both parts of a model, each until it has shown its goals, or to its end.
///
/// # Errors
/// A limit of time or memory, or an interrupt, has stopped a search.
pub(super) fn search(model: &Named, search_part: SearchPart<'_>) -> Result<Shown, StopReason> {
    let quiet = Bounds { heartbeats: 0, leader_timeouts: false, ..model.bounds };
    let one_term = Bounds { max_term: 1, elections: 1, crashes: 1, ..quiet };
    let two_terms = Bounds { elections: 2, crashes: 0, sync: SyncGranularity::Immediate, ..quiet };

    let has_early_goals = |reached: &[&str]| {
        model.required.iter().all(|goal| *goal == FAILOVER || reached.contains(goal))
    };
    let mut reached = search_until(one_term, None, &has_early_goals, search_part)?;

    let witness = Witness::new(is_elected_with_a_write);
    let has_failover = |reached: &[&str]| reached.contains(&FAILOVER) && witness.has_seen();
    reached.extend(search_until(two_terms, Some(&witness), &has_failover, search_part)?);

    let mut missing = model.required.to_vec();
    missing.retain(|goal| !reached.contains(goal));
    if !witness.has_seen() {
        missing.push(FAILOVER_AFTER_WRITE);
    }
    Ok(Shown { reached, missing })
}

/// Returns the goals of a search that has reached enough of them, or its end.
fn search_until(
    bounds: Bounds,
    witness: Option<&Witness>,
    is_enough: &dyn Fn(&[&str]) -> bool,
    search_part: SearchPart<'_>,
) -> Result<Vec<&'static str>, StopReason> {
    let mut state_limit = FIRST_LIMIT;
    loop {
        // A search without a verdict has shown nothing.
        let Some(report) = search_part(Part { bounds, witness, state_limit }) else {
            return Ok(Vec::new());
        };
        match report.verdict {
            _ if is_enough(&report.reached) => return Ok(report.reached),
            Verdict::Incomplete(StopReason::States(_)) => {
                state_limit = state_limit.saturating_mul(GROWTH);
            }
            Verdict::Incomplete(reason) => return Err(reason),
            _ => return Ok(report.reached),
        }
    }
}

/// Returns whether a server becomes leader with a command in its log.
fn is_elected_with_a_write(step: &Transition<'_>) -> bool {
    let Some(id) = step.acting() else { return false };
    let (Some(before), Some(after)) = (step.before.server(id), step.after.server(id)) else {
        return false;
    };
    let is_elected = after.state.role.is_leader() && !before.state.role.is_leader();
    let log = &after.state.log;
    is_elected && log.entries().iter().any(|entry| matches!(entry.payload, Payload::Command(_)))
}
