//! The order in which `--first` tries the steps, so that it answers early.
//!
//! A rehearsal of all steps, which asks about no goal, takes about a quarter of the proof's time.
//! **It decides only the order.** Each verdict comes from the proof of a step.

use crate::blame;
use crate::parallel::{in_parallel, with_progress};
use quorate_core_proof::executor::{Program, Step};
use quorate_core_proof::proof::{Options, rehearse};
use std::path::Path;

/// Returns all of these steps, in groups that run one after the other.
///
/// A step that the executor refuses is a group of its own, so that nothing delays its report.
/// Otherwise, the steps that reach an edited function come first, the smallest of them first.
pub(crate) fn likely_failures_first(
    program: &'static Program,
    steps: &[&'static Step],
    options: &Options,
    core: &Path,
) -> Vec<Vec<&'static Step>> {
    let mut rehearsed = with_progress(|progress| {
        in_parallel(steps, options.threads, &|step| {
            let rehearsal =
                progress.of_step(&step.name, |on_path| rehearse(program, step, options, on_path));
            let goes_on = !rehearsal.is_refused;
            ((*step, rehearsal), goes_on)
        })
    });

    if let Some((refused, _)) = rehearsed.iter().find(|(_, rehearsal)| rehearsal.is_refused) {
        let others = steps.iter().copied().filter(|step| step.name != refused.name);
        return vec![vec![refused], others.collect()];
    }

    let edited = blame::edited_functions(program, core);
    rehearsed.sort_by_key(|(_, rehearsal)| match rehearsal.executed.is_disjoint(&edited) {
        false => rehearsal.goals,
        true => usize::MAX,
    });
    vec![rehearsed.into_iter().map(|(step, _)| step).collect()]
}
