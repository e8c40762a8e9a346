//! Reports the progress of a check on standard error.

use crate::cli::shell::terminal::{ProgressLine, note};
use crate::cli::shell::text::{grouped, memory, seconds};
use quorate_models::{CheckProgress, CoveringCounts, CoveringPhase, ProductPhase, Progress};
use std::time::Duration;

pub(super) struct ProgressPrinter {
    line: ProgressLine,
    /// The expected number of states or groups, if it is known.
    recorded: Option<u64>,
    has_begun: bool,
    has_warned: bool,
    /// The time at which the latest calm search began.
    calm_since: Duration,
    has_suspicion: bool,
}

impl ProgressPrinter {
    pub(super) fn new(recorded: Option<u64>) -> ProgressPrinter {
        ProgressPrinter {
            line: ProgressLine::new(),
            recorded,
            has_begun: false,
            has_warned: false,
            calm_since: Duration::ZERO,
            has_suspicion: false,
        }
    }

    pub(super) fn show(&mut self, progress: &CheckProgress) {
        let CheckProgress { search, phase, covering, calm_states, product, .. } = progress;
        match *product {
            Some(ProductPhase::Deciding(property)) => self.note_suspicion(property),
            Some(phase) => {
                return self
                    .line
                    .show(search.elapsed, || describe_product(search, phase, self.recorded));
            }
            None => {}
        }
        if let Some(states) = *calm_states {
            if states == 0 {
                self.calm_since = search.elapsed;
            }
            let time = search.elapsed.saturating_sub(self.calm_since);
            return self.line.show(search.elapsed, || describe_calm(search, states, time));
        }
        let Some(phase) = phase else { return self.show_all_states(search) };
        self.line.show(search.elapsed, || match (phase, covering) {
            (CoveringPhase::Shortening, _) | (_, None) => describe(search, None),
            (CoveringPhase::DroppedMessages, Some(counts)) => {
                let states = grouped(counts.greatest);
                format!(
                    "{}: {states} states; testing the dropped messages",
                    seconds(search.elapsed)
                )
            }
            // The record counts the states without old votes.
            (CoveringPhase::AllVotes, Some(counts)) => describe_covering(search, counts, None),
            (_, Some(counts)) => describe_covering(search, counts, self.recorded),
        });
    }

    fn note_suspicion(&mut self, property: &str) {
        if !self.has_suspicion {
            self.has_suspicion = true;
            self.recorded = None;
            self.line.end();
            self.line = ProgressLine::new();
            note(&format!("{property} fails in a group; an exact search now looks for a run"));
        }
    }

    fn show_all_states(&mut self, progress: &Progress) {
        if !self.has_begun && progress.restored > 0 {
            note(&format!("resuming with {} states", grouped(progress.restored)));
        }
        self.has_begun = true;
        if let Some(why) = progress.unsaved.filter(|_| !self.has_warned) {
            self.has_warned = true;
            note(&format!("--checkpoint: {why}; the search continues without new checkpoints"));
        }
        self.line.show(progress.elapsed, || describe(progress, self.recorded));
    }
}

impl Drop for ProgressPrinter {
    fn drop(&mut self) {
        self.line.end();
    }
}

/// Describes the progress of a search, with an estimate if the number of states is recorded.
fn describe(progress: &Progress, recorded: Option<u64>) -> String {
    let distinct = progress.counts.distinct;
    let found = distinct.saturating_sub(progress.restored);
    let rate = found as f64 / progress.elapsed.as_secs_f64().max(0.001);
    let left = match recorded {
        _ if progress.is_shortening => ", shortening the counterexample".to_owned(),
        Some(recorded) => {
            let share = distinct * 100 / recorded.max(1);
            let left = recorded.saturating_sub(distinct) as f64 / rate.max(1.0);
            format!(" ({share} %), {left:.0} s left")
        }
        None => String::new(),
    };
    let used = progress.memory.map_or_else(String::new, |bytes| format!(", {}", memory(bytes)));
    let (elapsed, rate, depth) = (seconds(progress.elapsed), grouped(rate as u64), progress.depth);
    let disk = progress.on_disk.map_or_else(String::new, |totals| {
        format!("; {} pending, {} on disk", grouped(totals.pending), memory(totals.disk_bytes))
    });
    let distinct = grouped(distinct);
    format!("{elapsed}: {distinct} states{left}, {rate} a second, depth {depth}{used}{disk}")
}

/// Describes the progress of a covering search. It has no estimate of the remaining time, because
/// the number of stored states can fall.
fn describe_covering(
    progress: &Progress,
    counts: &CoveringCounts,
    recorded: Option<u64>,
) -> String {
    let rate = counts.greatest as f64 / progress.elapsed.as_secs_f64().max(0.001);
    let of = recorded.map_or_else(String::new, |recorded| format!(" of {}", grouped(recorded)));
    let used = progress.memory.map_or_else(String::new, |bytes| format!(", {}", memory(bytes)));
    let kept = grouped(counts.greatest);
    let rate = grouped(rate as u64);
    let elapsed = seconds(progress.elapsed);
    format!("{elapsed}: {kept}{of} states, {rate} a second{used}")
}

/// Describes the progress of a calm search that has run for some time.
fn describe_calm(progress: &Progress, states: u64, time: Duration) -> String {
    let rate = grouped((states as f64 / time.as_secs_f64().max(0.001)) as u64);
    let used = progress.memory.map_or_else(String::new, |bytes| format!(", {}", memory(bytes)));
    format!("{}: {} calm states, {rate} a second{used}", seconds(progress.elapsed), grouped(states))
}

/// Describes the progress of a product search.
fn describe_product(progress: &Progress, phase: ProductPhase, recorded: Option<u64>) -> String {
    let groups = match phase {
        ProductPhase::Closure { tested, groups } => {
            format!("{} of {} groups tested for closure", grouped(tested), grouped(groups))
        }
        ProductPhase::Groups(counts) => {
            let of = recorded.map_or_else(String::new, |all| format!(" of {}", grouped(all)));
            format!("{}{of} groups", grouped(counts.groups))
        }
        _ => String::new(),
    };
    let used = progress.memory.map_or_else(String::new, |bytes| format!(", {}", memory(bytes)));
    format!("{}: {groups}{used}", seconds(progress.elapsed))
}
