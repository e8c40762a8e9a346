//! Puts the gate's judgement into words. A pass fits on one screen.

use super::arguments::GateArguments;
use super::own_rules;
use crate::cli::report::invariants;
use crate::cli::report::results::row::{Row, Status};
use crate::cli::report::search::{line, next, outdated_story};
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Exit;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::Colour;
use crate::cli::shell::text::{count, grouped, seconds};
use quorate_gate::checks::Work;
use quorate_gate::searches_at_once;
use quorate_gate::{Absence, Duty, Ending, Gap, Gate, GateVerdict, Judgement, Record};
use quorate_models::StopReason;
use quorate_specification::custom::EVALUATION;

/// The greatest number of checks that a row names.
const MAX_NAMES: usize = 5;

/// What no check of the gate can show.
const NOT_SEEN: &str = "a bug that needs more servers, terms, entries or features than these models \
    have, unless a random run hits it; a cluster that is stuck; clocks, threads, files and sockets";

/// The step after a gate without a violation.
const PROOF: &str =
    "`cargo prove-core` needs no bounds, and flags some bugs that no search reaches";

/// A finished gate.
pub(super) struct Report<'a> {
    pub(super) arguments: &'a GateArguments,
    pub(super) line: &'a CommandLine,
    pub(super) judgement: &'a Judgement,
}

impl Report<'_> {
    pub(super) fn exit(&self) -> Exit {
        match self.judgement.verdict {
            GateVerdict::Passed => Exit::Holds,
            GateVerdict::Violated(EVALUATION) => Exit::BadData,
            GateVerdict::Violated(_) | GateVerdict::Unserved(_) => Exit::Violated,
            GateVerdict::Incomplete(_) if self.is_excused() => Exit::Holds,
            GateVerdict::Incomplete(_) => Exit::Incomplete,
        }
    }

    pub(super) const fn is_incomplete(&self) -> bool {
        matches!(self.judgement.verdict, GateVerdict::Incomplete(_))
    }

    /// Returns whether `--allow-timeout` accepts an incomplete gate.
    fn is_excused(&self) -> bool {
        self.arguments.allow_timeout
            && self.judgement.verdict == GateVerdict::Incomplete([Gap::Time].into())
            && self.judgement.records.iter().any(|record| record.outcome.ending.is_pass())
    }

    fn has_gap(&self, gap: Gap) -> bool {
        matches!(&self.judgement.verdict, GateVerdict::Incomplete(gaps) if gaps.contains(&gap))
    }

    /// Returns the verdict in one line, which names all that the gate has left out.
    pub(super) fn verdict(&self) -> (String, Colour) {
        let Judgement { verdict, properties, elapsed, .. } = self.judgement;
        let protocol = invariants::checked_protocol(properties);
        let mut found = format!("no violation found{protocol} in {}", seconds(*elapsed));
        if !properties.is_empty() && !self.arguments.no_exhaust {
            found.push_str("; small-cluster gets only the built-in properties");
        }

        let left_out = self.left_out();
        match verdict {
            GateVerdict::Passed if left_out.is_empty() => {
                (format!("PASSED: {found}"), Colour::Green)
            }
            GateVerdict::Passed => (format!("PASSED{left_out}: {found}"), Colour::Yellow),
            GateVerdict::Violated(property) => {
                (format!("VIOLATED {property}{protocol}"), Colour::Red)
            }
            GateVerdict::Unserved(services) => (unserved(services), Colour::Red),
            GateVerdict::Incomplete(gaps) => {
                let gaps = Vec::from_iter(gaps.iter().map(|gap| gap_in_words(*gap))).join(", and ");
                let excuse = if self.is_excused() { ", which --allow-timeout accepts" } else { "" };
                (format!("INCOMPLETE{left_out}: {found}, but {gaps}{excuse}"), Colour::Yellow)
            }
        }
    }

    /// Returns what the options have left out, after a space. For the whole gate, it is empty.
    fn left_out(&self) -> String {
        let mut parts = Vec::new();
        if self.arguments.rounds < Gate::ROUNDS {
            parts.push(format!(" with only {} of {} rounds", self.arguments.rounds, Gate::ROUNDS));
        }
        if self.arguments.no_exhaust {
            parts.push(" without small-cluster and the large pairs of features".to_owned());
        }
        parts.join(", and")
    }

    /// Returns the failure of a core that serves no client.
    pub(super) fn unserved(&self) -> Option<Row> {
        let GateVerdict::Unserved(services) = &self.judgement.verdict else { return None };
        let details = format!("{}\n{}", unserved(services), next(&[format!("{QUORATE} explore")]));
        Some(Row::new("progress", Status::Vacuous { is_failure: true }, details))
    }

    /// Returns the rows that follow a verdict without a violation.
    pub(super) fn explanation(&self) -> String {
        let Judgement { own_rules, properties, .. } = self.judgement;
        let mut commands = self.remedies();
        commands.extend(own_rules::command(own_rules));

        line("exhausted", &self.exhausted())
            + &line("simulated", &self.simulated())
            + &self.unfinished()
            + &invariants::rows(properties)
            + &line("not seen", NOT_SEEN)
            + &own_rules::row(own_rules)
            + &line("proof", PROOF)
            + &next(&commands)
    }

    fn records(&self, is_wanted: impl Fn(&Record) -> bool) -> Vec<&Record> {
        self.judgement.records.iter().filter(|record| is_wanted(record)).collect()
    }

    fn exhausted(&self) -> String {
        let has_passed = |record: &Record| record.outcome.ending.is_pass();
        let exhausted =
            self.records(|record| record.check.as_search().is_some() && has_passed(record));
        if exhausted.is_empty() {
            return "no model".to_owned();
        }
        let models = format!("{}, in every order of events", count(exhausted.len(), "small model"));

        let promised = self.records(|record| record.duty == Duty::Promised);
        let kept = promised.iter().filter(|record| has_passed(record)).count();
        let promise = "each feature of Raft and each pair of features on three servers, and \
                       small-cluster, the model of the servers in src/thin";
        match promised.len() {
            0 => models,
            all if kept == all => format!("{models}. They include {promise}"),
            all => format!("{models}, but only {kept} of the {all} that a pass needs: {promise}"),
        }
    }

    fn simulated(&self) -> String {
        let simulations = self.records(|record| matches!(record.check.work, Work::Simulation(_)));
        match simulations.iter().map(|record| record.outcome.states).sum() {
            0 => "nothing".to_owned(),
            actions => format!(
                "{} random actions on up to five servers, with all features at once",
                grouped(actions)
            ),
        }
    }

    /// Returns a row for each kind of check that has begun, but has not passed.
    fn unfinished(&self) -> String {
        let mut out = String::new();
        let stopped = self.records(|record| match record.outcome.ending {
            // Such a model has only outgrown its round.
            Ending::Stopped(StopReason::States(_)) => record.duty == Duty::Promised,
            Ending::Stopped(_) => true,
            _ => false,
        });
        if !stopped.is_empty() {
            out.push_str(&line("cut short", &names(&stopped)));
        }

        let vacuous = self.records(|record| matches!(record.outcome.ending, Ending::Vacuous(_)));
        if !vacuous.is_empty() {
            let text = format!("{}; in each, a feature never happened", names(&vacuous));
            out.push_str(&line("not tested", &text));
        }
        for record in vacuous {
            if let Ending::Vacuous(Absence::Story(story, why)) = &record.outcome.ending {
                out.push_str(&line("story", &outdated_story(story, why)));
            }
        }

        let undecided =
            self.judgement.records.iter().find_map(|record| match &record.outcome.ending {
                Ending::Undecided(why) => {
                    Some(line("no verdict", &format!("{}: {why}", record.name())))
                }
                _ => None,
            });
        out + &undecided.unwrap_or_default()
    }

    /// Returns the commands that get further than an incomplete gate, or that ask for less.
    fn remedies(&self) -> Vec<String> {
        let Report { arguments, line, judgement } = *self;
        let mut lines = Vec::new();
        if self.has_gap(Gap::Time) {
            let minutes = arguments.budget.as_secs().saturating_mul(4).div_ceil(60).max(1);
            lines.push(line.with("--budget", &format!("{minutes}m")));
        }

        // Searches that run side by side share the memory.
        if self.has_gap(Gap::Memory) && searches_at_once(arguments.threads) > 1 {
            lines.push(line.with("--threads", "1"));
        }

        // A variant that is too large, or that lacks a feature, can pass the rounds that have ended.
        let can_pass_less = self.is_incomplete() && !self.has_gap(Gap::Unchecked);
        if can_pass_less && judgement.finished_rounds > 0 {
            let rounds = judgement.finished_rounds.to_string();
            let line = line.without_flag("--longer").with_flag("--no-exhaust");
            lines.push(line.with("--rounds", &rounds));
        }
        lines.iter().map(CommandLine::to_string).collect()
    }
}

const fn gap_in_words(gap: Gap) -> &'static str {
    match gap {
        Gap::Time => "the budget has ended",
        Gap::Memory => "a search has run out of memory",
        Gap::Interrupt => "the gate was interrupted",
        Gap::Undecided => "a check has no verdict",
        Gap::Vacuous => "a feature never happened",
        Gap::Unchecked => "a property of yours went unchecked",
    }
}

fn unserved(services: &[&str]) -> String {
    format!("VACUOUS: within these bounds, no run has {}", services.join(", or "))
}

/// Names the first few of some checks.
fn names(records: &[&Record]) -> String {
    let names =
        Vec::from_iter(records.iter().take(MAX_NAMES).map(|record| record.name())).join(", ");
    match records.len().saturating_sub(MAX_NAMES) {
        0 => names,
        others => format!("{names}, and {}", count(others, "other")),
    }
}
