//! Puts the gate's judgement into words. A pass fits on one screen.

use super::arguments::GateArguments;
use super::own_rules;
use crate::cli::report::invariants;
use crate::cli::report::search::{line, next};
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Exit;
use crate::cli::shell::terminal::Colour;
use crate::cli::shell::text::{count, grouped, seconds};
use quorate_gate::checks::Work;
use quorate_gate::searches_at_once;
use quorate_gate::{Duty, Ending, Gap, Gate, GateVerdict, Judgement, NotRun, Record, WeakerGate};
use quorate_models::StopReason;
use quorate_specification::custom::EVALUATION;

/// The greatest number of checks that a row names.
const MAX_NAMES: usize = 5;

/// What no check of the gate can show.
const NOT_SEEN: &str = "a bug that needs more servers, terms, entries or features than these models \
    have, unless a random run hits it; delays; clocks, threads, files and sockets";

/// Why a gate leaves out a model of four servers.
const NO_PRODUCT_SEARCH: &str = "only the product search is fast enough for them, and it does not \
    suit formulas, or a core that favours some servers, skips terms or has far more states";

/// A frequent reason why a promised search does not end.
const COUNTER: &str = "a counter in the core's state can be the cause, because each of its values is \
    another state; statistics belong in events (Effects::events)";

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
            GateVerdict::Violated(_) => Exit::Violated,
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
        if !properties.is_empty() && self.promises_small_cluster() {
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
        let left_out = self.arguments.left_out();
        if !left_out.names().is_empty() {
            parts.push(format!(" without {}", left_out.names().join(", ")));
        }
        if self.arguments.rounds < Gate::ROUNDS {
            parts.push(format!(" with only {} of {} rounds", self.arguments.rounds, Gate::ROUNDS));
        }
        if self.arguments.no_exhaust {
            parts.push(" without small-cluster and the other large models".to_owned());
        } else if !self.promises_small_cluster() {
            parts.push(" without small-cluster".to_owned());
        }
        if !self.without_product_search().is_empty() {
            parts.push(" without the large models of four servers".to_owned());
        }
        parts.join(", and")
    }

    /// Returns the promised models that are left out, because the product search does not apply.
    fn without_product_search(&self) -> Vec<&Record> {
        self.records(|record| {
            matches!(record.outcome.ending, Ending::NotRun(NotRun::NoProductSearch))
        })
    }

    /// Returns the rows that follow a violation of liveness. Any other violation has none.
    pub(super) fn meaning_of_violation(&self) -> String {
        if !self.judgement.is_stuck() {
            return String::new();
        }
        let mut text = "A client can wait forever. This is probably a bug.".to_owned();
        if let Some(WeakerGate { left_out, .. }) = &self.judgement.weaker {
            text += &format!(
                " Only if your variant gives up this progress on purpose, use --leave-out {left_out}."
            );
        }
        line("meaning", &text)
    }

    /// Returns the rows that follow a verdict without a violation.
    pub(super) fn explanation(&self) -> String {
        let Judgement { own_rules, properties, .. } = self.judgement;
        let mut commands = self.remedies();
        commands.extend(own_rules::command(own_rules));

        line("exhausted", &self.exhausted())
            + &line("liveness", &self.liveness())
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
        let searches =
            self.records(|record| record.check.as_search().is_some() && !record.is_liveness);
        let is_safe = |record: &&&Record| matches!(record.outcome.ending, Ending::Safe);
        let models = match (passed(&searches), searches.iter().filter(is_safe).count()) {
            (0, _) => return "no model".to_owned(),
            (all, 0) => format!("{}, in every order of events", count(all, "small model")),
            (all, safe) => format!(
                "{}, in every order of events: {} exactly, and {safe} within a superset of their states",
                count(all, "small model"),
                all - safe,
            ),
        };
        if self.arguments.no_exhaust {
            return models;
        }

        let left_out = self.without_product_search().len();
        let promised = self.records(|record| record.duty == Duty::Promised && !record.is_liveness);
        let has_all_features = self.arguments.left_out().names().is_empty();
        let others = if has_all_features { "" } else { " that is not left out," };
        let mut promise =
            format!("each feature of Raft{others} and each pair of them on three servers");
        if left_out == 0 {
            let and = if self.promises_small_cluster() { "" } else { "and " };
            promise += &format!(", {and}each feature on four");
        }
        if self.promises_small_cluster() {
            promise += ", and small-cluster, the model of the servers in src/thin";
        }
        match (passed(&promised), promised.len() - left_out) {
            (kept, all) if kept == all => format!("{models}. They include {promise}"),
            (kept, all) => {
                format!("{models}, but only {kept} of the {all} that a pass needs: {promise}")
            }
        }
    }

    fn promises_small_cluster(&self) -> bool {
        let is_it =
            |record: &Record| record.name() == "small-cluster" && record.duty == Duty::Promised;
        self.judgement.records.iter().any(is_it)
    }

    fn liveness(&self) -> String {
        let checks = self.records(|record| record.is_liveness);
        let models = match (passed(&checks), checks.len()) {
            (kept, all) if kept == all => count(all, "smaller model"),
            (kept, all) => format!("only {kept} of {all} smaller models"),
        };
        format!("the cluster works again once faults end, from every state of {models}")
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
        let mut out = cut_short(&self.judgement.records);

        let vacuous = self.records(|record| matches!(record.outcome.ending, Ending::Vacuous(_)));
        if !vacuous.is_empty() {
            let text = format!("{}; in each, a feature never happened", names(&vacuous));
            out.push_str(&line("not tested", &text));
        }

        let left_out = self.without_product_search();
        if !left_out.is_empty() {
            let text = format!("{}; {NO_PRODUCT_SEARCH}", names(&left_out));
            out.push_str(&line("left out", &text));
        }

        let undecided = self.judgement.records.iter().find_map(|record| {
            let why = record.outcome.ending.why_undecided()?;
            Some(line("no verdict", &format!("{}: {why}", record.name())))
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

        // A variant may lack a feature, or be too large for the promised models.
        if let Some(WeakerGate { left_out, only_rounds, .. }) = &judgement.weaker {
            let mut line = line.clone();
            if *left_out != arguments.left_out() {
                line = line.with("--leave-out", &left_out.to_string());
            }
            if let Some(rounds) = only_rounds {
                line = line.without_flag("--longer").with_flag("--no-exhaust");
                line = line.with("--rounds", &rounds.to_string());
            }
            lines.push(line);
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

/// Returns the rows about the checks that a limit or an interrupt has stopped.
fn cut_short(records: &[Record]) -> String {
    let stopped = Vec::from_iter(records.iter().filter(|record| match record.outcome.ending {
        // Such a model has only outgrown its round.
        Ending::Stopped(StopReason::States(_)) => record.duty == Duty::Promised,
        Ending::Stopped(_) => true,
        _ => false,
    }));
    if stopped.is_empty() {
        return String::new();
    }

    let mut rows = line("cut short", &names(&stopped));
    if stopped.iter().any(|record| is_promise_beyond_a_limit(record)) {
        rows.push_str(&line("hint", COUNTER));
    }
    rows
}

fn is_promise_beyond_a_limit(record: &Record) -> bool {
    use StopReason::{Memory, States, Time};
    record.duty == Duty::Promised
        && matches!(record.outcome.ending, Ending::Stopped(States(_) | Time(_) | Memory(_)))
}

fn passed(records: &[&Record]) -> usize {
    records.iter().filter(|record| record.outcome.ending.is_pass()).count()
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

#[test]
fn only_a_promised_search_beyond_a_limit_gets_the_hint_about_counters() {
    use std::time::Duration;

    let mut record = Gate::default().models().remove(0);
    for (duty, reason, has_hint) in [
        (Duty::Promised, StopReason::Time(Duration::ZERO), true),
        (Duty::Promised, StopReason::Memory(1), true),
        (Duty::Promised, StopReason::States(1), true),
        (Duty::Promised, StopReason::Interrupted, false),
        (Duty::Optional, StopReason::Time(Duration::ZERO), false),
    ] {
        record.duty = duty;
        record.outcome.ending = Ending::Stopped(reason);
        let rows = cut_short(std::slice::from_ref(&record));
        assert!(rows.starts_with("  cut short "), "{rows}");
        assert_eq!(rows.contains("statistics belong in events"), has_hint, "{rows}");
    }
}
