//! Shows on standard error how far the gate has come.
//!
//! A terminal gets one line with a bar, which is rewritten. A log gets a line for each phase, and
//! one more whenever a phase has been silent for a while.

use crate::cli::report::minimise::announce;
use crate::cli::shell::terminal::{ProgressLine, note};
use crate::cli::shell::text::{count, grouped, seconds};
use quorate_gate::{Activity, GateProgress, Phase};
use quorate_specification::custom::EVALUATION;
use std::time::{Duration, Instant};

/// The number of characters in the bar.
const BAR_WIDTH: usize = 20;

/// The time between two lines of one phase in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// Ends the line of a check that delays the report of a violation.
const VIOLATION_WAITS: &str = "; a later check has found a violation, which Ctrl-C shows at once";

/// The progress line of the gate.
pub(super) struct GateLine {
    line: ProgressLine,
    begun: Instant,
    rounds: u32,
    phase: Phase,
    share: f64,
}

impl GateLine {
    pub(super) fn new(rounds: u32) -> GateLine {
        let mut line = ProgressLine::at_once();
        if !line.is_on_terminal() {
            line = ProgressLine::waiting().logging_every(LOG_INTERVAL);
        }
        GateLine { line, begun: Instant::now(), rounds, phase: Phase::FirstSimulation, share: 0.0 }
    }

    pub(super) fn begin(&mut self, phase: Phase) {
        self.phase = phase;
        if !self.line.is_on_terminal() {
            note(&self.status());
        }
    }

    pub(super) fn show(&mut self, progress: &GateProgress<'_>) {
        // A search that outgrows its round adds work, but a bar should not run backwards.
        self.share = self.share.max(progress.share);
        let Some(activity) = in_words(progress.activity, &self.line) else { return };

        let is_waiting =
            progress.has_later_violation && matches!(progress.activity, Activity::Working(_));
        let remark = if is_waiting { VIOLATION_WAITS } else { "" };
        let status = self.status();
        self.line.show(self.begun.elapsed(), || {
            format!("{status}; {}: {activity}{remark}", progress.check)
        });
    }

    /// Removes the line from the terminal, until the next progress.
    pub(super) fn end(&self) {
        self.line.end();
    }

    fn status(&self) -> String {
        let elapsed = seconds(self.begun.elapsed());
        let percent = (self.share * 100.0) as u32;
        let phase = phase_in_words(self.phase, self.rounds);
        if self.line.is_on_terminal() {
            format!("{} {percent:3} % after {elapsed}: {phase}", bar(self.share))
        } else {
            format!("{elapsed}: {percent} %, {phase}")
        }
    }
}

/// Returns what a check does, for its progress line. A violation gets lines of its own instead.
pub(in crate::cli::verify) fn in_words(activity: &Activity, line: &ProgressLine) -> Option<String> {
    match activity {
        Activity::Working(work) => Some(grouped(*work)),
        Activity::Minimising(actions) => {
            Some(format!("minimised to {}", count(*actions, "action")))
        }
        Activity::Found(violation, limit) => {
            if violation.property != EVALUATION {
                line.end();
                announce(violation.property, &violation.why, *limit);
            }
            None
        }
    }
}

fn bar(share: f64) -> String {
    let filled = (share * BAR_WIDTH as f64) as usize;
    format!("[{:BAR_WIDTH$}]", "=".repeat(filled))
}

fn phase_in_words(phase: Phase, rounds: u32) -> String {
    match phase {
        Phase::FirstSimulation => "a short simulation".to_owned(),
        Phase::OwnRulesInSteps => "Raft's own rules in single steps".to_owned(),
        Phase::BasicLiveness => "liveness without features".to_owned(),
        Phase::Liveness => "liveness with features".to_owned(),
        Phase::Round(round) => format!("round {round} of {rounds}"),
        Phase::Promised => "small-cluster and the other large models".to_owned(),
        Phase::OwnRulesInRuns => "Raft's own rules in short runs".to_owned(),
        Phase::FurtherRound(round) => format!("round {round}, until the budget ends"),
    }
}

#[test]
fn the_bar_fills_with_the_work() {
    assert_eq!(bar(0.0), "[                    ]");
    assert_eq!(bar(0.26), "[=====               ]");
    assert_eq!(bar(1.0), "[====================]");
}
