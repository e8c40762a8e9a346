//! Renders the report of a product search.
//!
//! Its groups include states that no run reaches. So the report has no number of states and no goals,
//! and takes what was not seen from the bounds.

use crate::cli::report::invariants;
use crate::cli::report::not_seen::excluded_by;
use crate::cli::report::search::{self, WIDTH, line};
use crate::cli::shell::invocation::{QUORATE, gate};
use crate::cli::shell::terminal::{Colour, coloured};
use crate::cli::shell::text::{grouped, memory, seconds, wrapped};
use crate::cli::verify::check::finished::Finished;
use quorate_models::{Engine, ProductCounts, ProductOutcome, StopReason, Verdict};
use quorate_specification::PROPERTIES;
use quorate_specification::properties::END_TO_END;
use serde_json::{Value, json};

impl Finished<'_> {
    /// Returns the report of a product search, unless an exact search has given the verdict.
    pub(super) fn product_text(&self) -> Option<String> {
        let product = self.outcome.product.as_ref()?;
        let verdict = &self.outcome.report.verdict;
        let is_decided = matches!(verdict, Verdict::Violated(_) | Verdict::Exhausted);
        if product.suspicion.is_some() && is_decided {
            return None;
        }

        let (heading, colour) = self.product_verdict(product);
        let mut out = coloured(&wrapped(&heading, 2), colour);
        if let Verdict::CountChanged(_) = verdict {
            out.push_str(&search::meaning_of_changed_count());
        }
        let subject = search::subject(
            self.resolved.model.name,
            &self.arguments.changes(),
            &self.checked_bounds(),
        );
        out.push_str(&line("model", &subject));
        out.push_str(&line("checked", &self.checked()));
        out.push_str(&self.assumptions(WIDTH));
        out.push_str(&invariants::rows(self.custom));
        out.push_str(&self.suspicion());
        if product.suspicion.is_none() {
            out.push_str(&self.groups(product));
        }

        let report = &self.outcome.report;
        let used = report.memory.map_or_else(String::new, |bytes| format!(", {}", memory(bytes)));
        out.push_str(&line("took", &format!("{}{used}; product search", seconds(report.elapsed))));
        out.push_str(&self.process_limit());
        if self.arguments.verbose {
            out.push_str(&line("bounds", &self.checked_bounds().in_words()));
            out.push_str(&line("members", &grouped(product.counts.members)));
        }
        out.push_str(&search::next(&self.after_product(product)));
        Some(out)
    }

    fn product_verdict(&self, product: &ProductOutcome) -> (String, Colour) {
        match (&self.outcome.report.verdict, product.suspicion) {
            (Verdict::Incomplete(reason), Some(property)) => {
                let end = match reason {
                    StopReason::Time(_) | StopReason::States(_) | StopReason::Memory(_) => "within",
                    _ => "before",
                };
                let text = format!("{property} may be violated; no run was found {end} {reason}");
                (format!("INCOMPLETE: {text}"), Colour::Yellow)
            }
            (Verdict::Incomplete(reason), None) => {
                let groups = grouped(product.counts.groups);
                let text =
                    format!("INCOMPLETE: stopped by {reason}; no violation in {groups} groups");
                (text, Colour::Yellow)
            }
            (Verdict::Vacuous, _) if product.story_error.is_none() => {
                let missing = self.outcome.report.missing.join(", ");
                (
                    format!("VACUOUS: no violation, but the model never reached {missing}"),
                    Colour::Red,
                )
            }
            (Verdict::Vacuous, _) => {
                let story = self.outcome.report.missing.join(", ");
                let text =
                    format!("VACUOUS: no violation, but the story {story} no longer replays");
                (text, Colour::Red)
            }
            (Verdict::CountChanged(_), _) => {
                let change = product.changed_from.map(|recorded| changed(recorded, product.counts));
                (format!("COUNT CHANGED: {}", change.unwrap_or_default()), Colour::Red)
            }
            (Verdict::Exhausted | Verdict::Violated(_), _) => match self.gap() {
                Some(gap) => {
                    let text = format!("INCOMPLETE: no violation, but in the runs searched, {gap}");
                    (text, Colour::Yellow)
                }
                None => {
                    let holds = self.safety_holds();
                    (
                        format!("SAFE: {holds} in every reachable state within the bounds"),
                        Colour::Green,
                    )
                }
            },
        }
    }

    pub(super) fn safety_holds(&self) -> String {
        let selection = self.arguments.property;
        let count = PROPERTIES.iter().filter(|property| property.is_selected(selection)).count();
        match selection {
            None => format!("{count} safety properties hold"),
            Some(END_TO_END) => format!("{count} end-to-end safety properties hold"),
            Some(property) => format!("{property} holds"),
        }
    }

    /// Returns the rows about the groups of a search without a suspicion.
    fn groups(&self, product: &ProductOutcome) -> String {
        let groups = grouped(product.counts.groups);
        if let Verdict::Incomplete(_) = self.outcome.report.verdict {
            return line("groups", &format!("{groups} so far"));
        }

        let reach = "they include all reachable states, and some that no run reaches";
        let goals = match (product.story, &product.story_error) {
            (Some(story), _) => {
                format!("none are searched; the story {story} stays within these bounds")
            }
            (None, Some(why)) => outdated_story(self.outcome.report.missing[0], why),
            (None, None) if product.has_searched_goals => {
                "exact searches reach all that are required, within these bounds".to_owned()
            }
            (None, None) => "none are searched".to_owned(),
        };
        line("groups", &format!("{groups}; {reach}"))
            + &line("goals", &goals)
            + &line("not seen", &excluded_by(&self.checked_bounds()).join(", "))
    }

    /// Returns the row about the suspicion of a product search, if there is one.
    pub(super) fn suspicion(&self) -> String {
        let Some(ProductOutcome { suspicion: Some(property), counts, .. }) = &self.outcome.product
        else {
            return String::new();
        };
        let groups = grouped(counts.groups);
        line(
            "suspicion",
            &format!("{property} fails in one of {groups} groups of the product search"),
        )
    }

    fn after_product(&self, product: &ProductOutcome) -> Vec<String> {
        let report = &self.outcome.report;
        let covering = self.line.with("--search", "covering").to_string();
        match report.verdict {
            Verdict::Vacuous if product.story_error.is_some() => {
                vec![format!("{QUORATE} replay {}", report.missing.join(" "))]
            }
            Verdict::Vacuous => vec![gate()],
            // The lifted bounds can have infinitely many groups. A model that is made for this
            // search has them already.
            Verdict::Incomplete(
                StopReason::Time(_) | StopReason::States(_) | StopReason::Memory(_),
            ) if product.suspicion.is_none() && !self.resolved.model.uses_product_by_default() => {
                self.next_commands().into_iter().take(1).chain([covering]).collect()
            }
            _ => self.next_commands().into_iter().take(1).collect(),
        }
    }

    /// Replaces those fields of a JSON report that have no meaning after a product search.
    pub(super) fn adapt_json_to_product(&self, report: &mut Value) {
        let Some(product) = &self.outcome.product else { return };
        report["product"] = json!({
            "groups": product.counts.groups,
            "members": product.counts.members,
            "suspicion": product.suspicion,
            "story": product.story,
        });
        if self.outcome.engine != Engine::Product {
            return;
        }

        if report["verdict"] == "exhausted" {
            report["verdict"] = json!("safe");
        }
        let of_states = ["distinct", "generated", "depth", "fingerprint_bits", "collision_one_in"];
        for field in of_states.into_iter().chain(["actions", "never_fired", "unseen"]) {
            report[field] = Value::Null;
        }
    }
}

/// Says which count of a product search differs from the recorded one.
fn changed(recorded: ProductCounts, found: ProductCounts) -> String {
    if recorded.groups != found.groups {
        return format!(
            "{} groups are recorded, not {}",
            grouped(recorded.groups),
            grouped(found.groups)
        );
    }
    let [recorded, found] = [recorded.members, found.members].map(grouped);
    format!("{recorded} members of groups are recorded, not {found}")
}

/// Says `why` the story of a model no longer replays, and how to update it.
fn outdated_story(story: &str, why: &str) -> String {
    format!(
        "tests/scenarios/{story}.txt must show that the model is not vacuous, and fails: {why}. Edit it \
         until it is a run of your core. You may delete its lines that begin with `|`, which only \
         record states. If your variant cannot reach a goal, remove that goal from the model in \
         models/checker/named/list.rs."
    )
}
