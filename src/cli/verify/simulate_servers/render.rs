//! Renders the report of a server simulation as text or JSON.

use crate::cli::report::conclusion::UNKNOWN_MESSAGES;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::output_file::is_stream;
use crate::cli::shell::terminal::{Colour, coloured};
use crate::cli::shell::text::{labelled, seconds, wrapped};
use crate::cli::verify::simulate_servers::arguments::SimulateServersArguments;
use crate::cli::verify::simulate_servers::events;
use crate::cli::verify::simulate_servers::numbers::list;
use crate::cli::verify::simulate_servers::progress::{happened, replaced, simulated};
use quorate_simulation::{ALL_CHECKS, Coverage, Failure, Goal, Plan, Total};
use serde_json::{Value, json};
use std::fmt::Write;
use std::time::Duration;

/// A finished simulation.
pub(crate) struct Finished<'a> {
    pub(crate) arguments: &'a SimulateServersArguments,
    pub(crate) line: &'a CommandLine,
    /// The totals of the earlier runs that this one resumes.
    pub(crate) begin: Total,
    pub(crate) total: Total,
    /// The cases of the new runs. A file of progress does not keep those of earlier ones.
    pub(crate) coverage: Coverage,
    pub(crate) failure: Option<Failure>,
    pub(crate) elapsed: Duration,
    pub(crate) is_complete: bool,
}

fn line(label: &str, text: &str) -> String {
    labelled(label, 10, text)
}

/// Returns the command that reproduces a run.
pub(crate) fn repeat(plan: &Plan) -> String {
    let faults = list(plan.faults.iter().map(|fault| fault.number));
    let changes = list(plan.changes.iter().map(|change| change.number));
    let Plan { seed, servers, clients, rate, duration, .. } = plan;
    let audit = if plan.is_audited { "yes" } else { "no" };
    format!(
        "{QUORATE} simulate-servers --seed {seed} --seeds 1 --servers {servers} --clients {clients} --rate {rate} \
         --duration {}ms --faults {faults} --changes {changes} --audit {audit} --log",
        duration.as_millis()
    )
}

impl Finished<'_> {
    /// Returns the report as text.
    pub(crate) fn text(&self) -> String {
        let mut out = String::new();
        let violation = self
            .failure
            .as_ref()
            .and_then(|failure| Some((failure, failure.outcome.violation.as_ref()?)));
        if let Some((Failure { plan, outcome }, violation)) = violation {
            let verdict = wrapped(&format!("VIOLATED {violation}"), 2);
            out.push_str(&coloured(&verdict, Colour::Red));
            if let Some((_, reading)) = ALL_CHECKS.iter().find(|(name, _)| *name == violation.check)
            {
                out.push_str(&line("check", reading));
            }
            let at = simulated(outcome.simulated);
            out.push_str(&line("found", &format!("with seed {}, after {at}", plan.seed)));
            for (at, event) in events::listed(plan, outcome.simulated) {
                out.push_str(&line("", &format!("{}: {event}", simulated(at))));
            }
        } else {
            let promised = self.arguments.promised_properties();
            let unknown = promised.unchecked().first();
            let undecided = self.total.undecided;
            let (verdict, colour) = match self.is_complete {
                true => ("SIMULATED: every check holds in all runs".into(), Colour::Green),
                false if undecided > 0 => (
                    format!(
                        "INCOMPLETE: the search for an order of the requests was too long in \
                         {undecided} runs; use fewer clients or a lower rate"
                    ),
                    Colour::Yellow,
                ),
                false if unknown.is_some() => (UNKNOWN_MESSAGES.into(), Colour::Yellow),
                false => (
                    "INCOMPLETE: stopped before the end; no violation so far".into(),
                    Colour::Yellow,
                ),
            };
            out.push_str(&coloured(&wrapped(&verdict, 2), colour));
            out.extend(unknown.map(|(_, why)| line("unchecked", why)));
        }
        out.push_str(&line("simulated", &happened(&self.total)));
        if self.total.replacements > 0 {
            out.push_str(&line("replaced", &replaced(&self.total)));
        }
        out.extend(self.unjudged());
        let new = self.total.simulated.saturating_sub(self.begin.simulated).as_secs_f64();
        let rate = new / self.elapsed.as_secs_f64().max(0.001);
        out.push_str(&line(
            "took",
            &format!("{}, {rate:.0} times real time", seconds(self.elapsed)),
        ));
        // The command is not wrapped, so that it can be pasted.
        let _ = writeln!(out, "  next       {}", self.next());
        out
    }

    /// Returns the line with the rules that have held only because they have judged no case.
    fn unjudged(&self) -> Option<String> {
        let rules = self.coverage.idle_rules();
        let has_new_runs = self.total.runs > self.begin.runs;
        if rules.is_empty() || !has_new_runs || self.failure.is_some() {
            return None;
        }
        let meaning = "no run had a case for these rules, so this result says nothing about them";
        Some(line("unjudged", &format!("{meaning}: {}", rules.join(", "))))
    }

    /// Returns a command to try next.
    fn next(&self) -> String {
        match &self.failure {
            Some(failure) => repeat(&failure.plan),
            None => self.with_new_seeds().to_string(),
        }
    }

    /// Returns a command that continues with the first seed that has not run to its end.
    fn with_new_seeds(&self) -> CommandLine {
        let total = &self.total;
        let goal = self.arguments.goal();
        let mut line = self.line.clone();
        if !goal.is_reached(total) && total.runs == self.begin.runs {
            // The same limit would stop the same seed again.
            line = line.without("--time-limit");
        }

        let can_resume = self.arguments.progress.as_deref().is_some_and(|path| !is_stream(path));
        if !can_resume {
            return line.without("--progress").with("--seed", &total.next_seed.to_string());
        }
        if !goal.is_reached(total) {
            return line;
        }

        // The goal includes the runs in the file, so only a larger one leaves work to do.
        match goal {
            Goal::Seed(_) => {
                let done = total.next_seed.saturating_sub(self.arguments.seed);
                line.with("--seeds", &done.saturating_add(self.arguments.seeds).to_string())
            }
            Goal::Simulated(time) => {
                let minutes = total.simulated.saturating_add(time).as_secs() / 60 + 1;
                line.with("--total", &format!("{minutes}m"))
            }
            Goal::Replaced(servers) => {
                line.with("--replacements", &total.replacements.saturating_add(servers).to_string())
            }
        }
    }

    /// Returns the report as JSON.
    pub(crate) fn json(&self) -> Value {
        let verdict = match (&self.failure, self.is_complete) {
            (Some(_), _) => "violated",
            (None, true) => "holds",
            (None, false) => "incomplete",
        };
        json!({
            "verdict": verdict,
            "runs": self.total.runs,
            "simulated_seconds": self.total.simulated.as_secs_f64(),
            "requests": self.total.requests,
            "faults": self.total.faults,
            "replacements": self.total.replacements,
            "dead": self.total.dead,
            "undecided": self.total.undecided,
            "next_seed": self.total.next_seed,
            "seconds": self.elapsed.as_secs_f64(),
            "violation": self.failure.as_ref().and_then(violation_json),
        })
    }
}

/// Returns the violation of a failed run as one object.
fn violation_json(Failure { plan, outcome }: &Failure) -> Option<Value> {
    let violation = outcome.violation.as_ref()?;
    Some(json!({
        "property": violation.check,
        "why": violation.why,
        "seed": plan.seed,
        "simulated_seconds": outcome.simulated.as_secs_f64(),
        "again": repeat(plan),
    }))
}

/// `tests/reference/reports.rs` compares the same file with the documented fields.
#[test]
fn violation_is_rendered_like_the_sample() {
    use quorate_simulation::{Choices, Outcome, Violation};

    let mut plan = Plan::new(7, &Choices::default());
    plan.servers = 3;
    plan.clients = 2;
    plan.rate = 100;
    plan.duration = Duration::from_secs(2);
    plan.is_audited = true;
    plan.faults.clear();
    plan.changes.clear();
    let outcome = Outcome {
        violation: Some(Violation {
            check: "AcknowledgedWritesSurvive",
            why: "a write is lost".into(),
        }),
        simulated: Duration::from_millis(1500),
        requests: 0,
        faults: 0,
        replacements: 0,
        dead: 0,
        is_undecided: false,
        events: 0,
        checksum: 0,
        scenario: None,
    };

    let sample = serde_json::from_str(include_str!("violation.json")).expect("JSON");
    assert_eq!(violation_json(&Failure { plan, outcome }), Some(sample));
}
