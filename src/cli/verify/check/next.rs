//! Chooses the commands in the row `next` of a check.
//!
//! **Each one leads somewhere:** to a verdict where this check has none, or to runs that it lacks.
//! If no such command is known, the report has no row.

use crate::cli::report::not_seen::has_seen_second_leader;
use crate::cli::report::page;
use crate::cli::report::search::with_facts;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::invocation::{QUORATE, gate};
use crate::cli::shell::memory::process_limit;
use crate::cli::shell::output_file::COUNTEREXAMPLE;
use crate::cli::verify::check::arguments::QUORUM_WITHOUT_LEADER;
use crate::cli::verify::check::finished::Finished;
use quorate_models::{
    ANY, BOUNDS, Bounds, Engine, Mode, ModelCheck, NAMED, Named, StopReason, Verdict,
};
use std::path::Path;

impl Finished<'_> {
    /// Returns commands to try next.
    pub(super) fn next_commands(&self) -> Vec<String> {
        match (&self.outcome.report.verdict, &self.arguments.save) {
            (Verdict::CountChanged(_), _) => vec![gate()],
            (Verdict::Exhausted, _) => self.after_complete_search(),
            (Verdict::Violated(_), Some(file)) => vec![page::explore_command(file)],
            (Verdict::Violated(_), None) => {
                let save = self.line.with("--save", COUNTEREXAMPLE).to_string();
                vec![save, page::explore_command(Path::new(COUNTEREXAMPLE))]
            }
            (Verdict::Vacuous, _) => vec![format!("{QUORATE} list")],
            (Verdict::Incomplete(reason), _) => self.after_stop(*reason),
        }
    }

    /// Suggests commands that may reach the end of a stopped search.
    fn after_stop(&self, reason: StopReason) -> Vec<String> {
        let with = |option: &str, value: &str| vec![self.line.with(option, value).to_string()];
        let with_higher_limit = match reason {
            StopReason::Interrupted | StopReason::Process(_) => return vec![self.line.to_string()],
            StopReason::Panicked => return with("--threads", "1"),
            StopReason::Time(_) if self.folder.is_some() => vec![self.line.to_string()],
            StopReason::Time(limit) => {
                with("--time-limit", &format!("{}s", limit.as_secs_f64() * 4.0))
            }
            StopReason::States(limit) => {
                with("--state-limit", &limit.saturating_mul(10).to_string())
            }
            StopReason::Memory(limit) => self.with_more_room(limit),
        };

        let mut commands = Vec::new();
        if self.outcome.covering.is_some() && !self.outcome.has_begun_liveness {
            let line = self.line.without_flag("--update-counts");
            let cheaper = with_facts(&line, &self.checked_bounds());
            commands.extend(cheaper.map(|line| line.to_string()));
        }
        commands.extend(with_higher_limit);
        commands
    }

    fn after_complete_search(&self) -> Vec<String> {
        if self.gap().is_some() {
            return self.without_gap();
        }
        // Which bounds would make a premise true is unknown. Many need a second leader.
        if self.custom.has_untested_formula() {
            return Vec::from_iter(self.with_second_leader().map(|line| line.to_string()));
        }
        vec![self.after_pass()]
    }

    /// Suggests a check with runs that this one lacks.
    fn after_pass(&self) -> String {
        if let Some(line) = self.with_second_leader().or_else(|| self.with_another_crash()) {
            return line.to_string();
        }

        let index =
            NAMED.iter().position(|model| model.name == self.resolved.model.name).unwrap_or(0);
        // The product search checks no formulas or added faults, and no exact one finishes its models.
        let needs_exact =
            !self.custom.is_empty() || !self.checked_bounds().added_faults().is_empty();
        let suits = |model: &&Named| !needs_exact || !model.uses_product_by_default();
        let Some(next) = NAMED[index + 1..].iter().find(suits) else {
            return format!("{QUORATE} check {QUORUM_WITHOUT_LEADER}");
        };
        let files = self.arguments.invariants.option();
        let faults = self.arguments.changes.added_faults().words();
        let mut command = format!("{QUORATE} check {}{faults}{files}", next.name);
        // The other formulas of the file may not suit that model.
        if let Some(property) = self.arguments.property.filter(|name| self.custom.contains(name)) {
            command += &format!(" --property {property}");
        }
        if ModelCheck::named(next).properties(self.custom).temporal_reading_snapshots().is_some() {
            command += " --snapshots never";
        }
        command
    }

    /// Returns the same command with room for a second leader, if the bounds have kept liveness or
    /// the user's own properties from meeting one.
    fn with_second_leader(&self) -> Option<CommandLine> {
        // Some deadlocks follow a second election, which a leadership transfer does not replace.
        let needs_one = self.outcome.calm.is_some()
            || !(self.custom.is_empty() || has_seen_second_leader(&self.outcome.report));
        if !needs_one {
            return None;
        }

        // Each leader needs an election, a term, and an entry for its no-op. One command still
        // fits between the no-ops.
        const LEADERS: u64 = 2;
        let bounds = self.checked_bounds();
        let mut raised = Bounds {
            elections: bounds.elections.max(LEADERS),
            max_term: bounds.max_term.max(LEADERS),
            max_log: bounds.max_log.max(LEADERS + bounds.commands.min(1)),
            ..bounds
        };
        // A single voter leads until it crashes.
        if bounds.setup().voters == 1 {
            raised.crashes = bounds.crashes.max(1);
        }
        self.with_bounds(&raised)
    }

    /// Returns the same command with one more crash, if the user has chosen the bounds, and the
    /// same search can take it.
    fn with_another_crash(&self) -> Option<CommandLine> {
        let bounds = self.checked_bounds();
        if self.arguments.changes().is_empty() || bounds.crashes == ANY {
            return None;
        }
        // A calm begins with the states of the servers alone. The first crash adds such states, but
        // later ones soon add none, and one search cannot tell when.
        if self.outcome.calm.is_some() && bounds.crashes > 0 {
            return None;
        }

        let crashes = (bounds.crashes + 1).to_string();
        let mut raised = bounds;
        BOUNDS.iter().find(|bound| bound.flag == "crashes")?.parse(&mut raised, &crashes).ok()?;

        let check = self.resolved.check().properties(self.custom).bounds(raised);
        let is_refused =
            check.chosen_engine() == Engine::Covering && check.why_not_covering().is_some();
        if is_refused || raised.mode(Mode::Fast) != bounds.mode(Mode::Fast) {
            return None;
        }
        self.with_bounds(&raised)
    }

    /// Suggests commands for a search that has reached this memory limit, in bytes.
    fn with_more_room(&self, limit: u64) -> Vec<String> {
        let more = match process_limit(limit) {
            Some(_) => self.line.clone(),
            None => self.line.with("--memory-limit", &format!("{}M", (limit >> 20).max(1) * 2)),
        };
        // An on-disk search needs its own directory, and has a default one.
        let on_disk = self.line.without("--checkpoint").with("--search", "disk");
        match (self.outcome.report.on_disk, &self.folder) {
            _ if self.outcome.calm.is_some() || self.arguments.continues => vec![more.to_string()],
            _ if self.outcome.product.is_some() => vec![more.to_string()],
            (Some(_), _) => vec![more.to_string()],
            (None, None) if self.outcome.engine != Engine::Covering => vec![on_disk.to_string()],
            (None, _) => vec![more.to_string(), on_disk.to_string()],
        }
    }
}
