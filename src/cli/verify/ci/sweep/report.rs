//! Says what a sweep has covered, and what it has not.

use super::models::{Origin, SERVERS};
use super::{End, Search, Sweep};
use crate::cli::report::end_to_end;
use crate::cli::report::stale_read::Harm;
use crate::cli::shell::invocation::gate;
use crate::cli::shell::text::{count, grouped, labelled, wrapped};
use crate::cli::verify::ci::outcome::{Outcome, VACUOUS};

/// The width of labels.
const WIDTH: usize = 10;

/// The greatest number of models that a line names.
const MAX_NAMES: usize = 5;

/// How far a search without a violation has come.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    Exhausted,
    /// It has ended, but one of its features never happened.
    Vacuous,
    CutShort,
    NeverRan,
}

impl Search {
    fn extent(&self) -> Extent {
        match &self.outcome {
            None => Extent::NeverRan,
            Some(_) if self.has_passed() => Extent::Exhausted,
            Some(outcome) if outcome.verdict == VACUOUS => Extent::Vacuous,
            Some(_) => Extent::CutShort,
        }
    }
}

/// Returns the last lines of a sweep without a violation, which begin with `verdict`.
pub(in crate::cli::verify::ci) fn coverage(sweep: &Sweep, verdict: &str) -> String {
    let headline = format!("{verdict}; larger bounds or other combinations may show one");
    let mut out = wrapped(&headline, 2);
    out.push_str(&promise(sweep));
    out.push_str(&labelled("exhausted", WIDTH, &counted(sweep, Extent::Exhausted)));
    out.push_str(&labelled("cut short", WIDTH, &listed(sweep, Extent::CutShort)));
    if with_extent(sweep, Extent::Vacuous).next().is_some() {
        let text = listed(sweep, Extent::Vacuous) + "; in each, a feature never happened";
        out.push_str(&labelled("vacuous", WIDTH, &text));
    }
    out.push_str(&labelled("never ran", WIDTH, &listed(sweep, Extent::NeverRan)));

    let actions = sweep.simulations.iter().map(|simulation| simulation.states).sum();
    out + &labelled("simulated", WIDTH, &format!("{} random actions", grouped(actions)))
}

/// Returns the lines that say how much of the promise of `--exhaust` is kept, if there is one.
fn promise(sweep: &Sweep) -> String {
    if !sweep.exhausts {
        return String::new();
    }
    let names = |extent| {
        let searches = sweep.promised().filter(|search| search.extent() == extent);
        Vec::from_iter(searches.map(|search| search.model.name.as_str()))
    };

    let text = format!(
        "{} of {} are exhausted: small-cluster, and each feature and each pair on three servers",
        names(Extent::Exhausted).len(),
        sweep.promised().count()
    );
    let mut out = labelled("promised", WIDTH, &text);

    let vacuous = names(Extent::Vacuous);
    if !vacuous.is_empty() {
        let text = format!("{}; a vacuous model is no pass", vacuous.join(", "));
        out.push_str(&labelled("not tested", WIDTH, &text));
    }
    if let Some(advice) = &sweep.outdated_story {
        out.push_str(&labelled("story", WIDTH, advice));
    }
    out
}

/// Returns the verdict on a core that lacks these services.
pub(in crate::cli::verify::ci) fn unserved(services: &[&str]) -> String {
    format!("{VACUOUS}: within these bounds, no run has {}", services.join(", or "))
}

/// Returns the lines that name the proof as the step after a sweep without a violation.
pub(in crate::cli::verify::ci) fn proof() -> String {
    let text = "`cargo prove-core` needs no bounds, and flags some bugs that no search reaches. Its \
                NOT PROVED may also mean a correct edit that needs a new invariant.";
    labelled("proof", WIDTH, text)
}

/// Returns the lines that a sweep adds to the violation of one of Raft's own rules.
pub(in crate::cli::verify::ci) fn addendum(sweep: &Sweep, end: &End) -> String {
    let verdict = match (sweep.violation(), end) {
        (Some(Outcome { name, property, script, .. }), _) => {
            let property = property.unwrap_or_default();
            match Harm::of(property, script) {
                Some(harm) => format!("VIOLATED {property}, in {name}. {}", harm.text()),
                None => format!("VIOLATED {property}, in {name}"),
            }
        }
        (None, End::Unserved(services)) => unserved(services),
        (None, _) => {
            let exhausted = with_extent(sweep, Extent::Exhausted).count();
            let all = sweep.searches.len();
            let verdict = if exhausted == all { "EXHAUSTED" } else { "INCOMPLETE" };
            format!("{verdict}: no violation found; {exhausted} of {all} models are exhausted")
        }
    };
    end_to_end::line(&verdict) + &format!("  next       {}\n", gate())
}

fn with_extent(sweep: &Sweep, extent: Extent) -> impl Iterator<Item = &Search> {
    sweep.searches.iter().filter(move |search| search.extent() == extent)
}

/// Counts the models whose search has come equally far, and names the smallest.
fn listed(sweep: &Sweep, extent: Extent) -> String {
    let names = Vec::from_iter(with_extent(sweep, extent).map(|search| search.model.name.as_str()));
    let counts = counted(sweep, extent);
    match names.len() {
        0 => counts,
        1..=MAX_NAMES => format!("{counts} ({})", names.join(", ")),
        _ => format!("{counts} ({}, ...)", names[..MAX_NAMES].join(", ")),
    }
}

/// Counts the models whose search has come equally far, by their origin.
fn counted(sweep: &Sweep, extent: Extent) -> String {
    let origins = SERVERS.map(|servers| Origin::Generated { servers }).chain([Origin::Named]);
    let mut parts = Vec::new();
    for origin in origins {
        let number = with_extent(sweep, extent).filter(|search| search.model.origin == origin);
        match (number.count(), origin) {
            (0, _) => {}
            (number, Origin::Generated { servers }) => {
                parts.push(format!("{number} with {servers} servers"));
            }
            (number, Origin::Named) => parts.push(format!("{number} named")),
        }
    }
    match with_extent(sweep, extent).count() {
        0 => "no model".to_owned(),
        all => format!("{}: {}", count(all, "model"), parts.join(", ")),
    }
}
