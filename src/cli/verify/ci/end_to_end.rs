//! Checks the end-to-end properties for `quorate ci`, after a local rule has failed.

use crate::cli::verify::ci::model::cost;
use crate::cli::verify::ci::outcome::Outcome;
use crate::cli::verify::end_to_end::{EndToEnd, Resources, is_local, line};
use crate::cli::verify::memory;
use quorate_cluster::cold_sort;
use quorate_models::{Limits, NAMED, Stopper};
use quorate_specification::properties::END_TO_END;
use std::time::{Duration, Instant};

/// Adds the verdict to the details of such a violation. The named models are searched for at most
/// `time`, the cheapest first.
pub(super) fn add_verdict(
    outcome: &mut Outcome,
    time: Duration,
    threads: usize,
    stopper: &Stopper,
) {
    if !outcome.property.is_some_and(is_local) {
        return;
    }
    let memory = memory::default_limit();
    let limits = Limits { time: Some(time), memory, ..Limits::default() };
    let resources = Resources { threads, limits, begun: Instant::now(), stopper: stopper.clone() };
    let mut models: Vec<_> = NAMED.iter().collect();
    cold_sort(&mut models, |model| cost(model));
    let open = models.iter().enumerate().find_map(|(held, model)| {
        let verdict = EndToEnd::search(EndToEnd::check(&model.bounds), &resources, time);
        let (text, name, all) = (verdict.text(), model.name, NAMED.len());
        let next = format!("  next       quorate check {name} --property {END_TO_END}\n");
        let text = format!("{text}, in the model {name}; they hold in {held} of {all} models");
        (!matches!(verdict, EndToEnd::Hold(_))).then(|| line(&text) + &next)
    });
    let verdict = open.unwrap_or_else(|| line("all end-to-end properties hold in all models"));
    // The counterexample follows the first empty line.
    let end = outcome.details.find("\n\n").map_or(outcome.details.len(), |at| at + 1);
    outcome.details.insert_str(end, &verdict);
}

#[cfg(test)]
mod tests {
    use super::{Duration, NAMED, Outcome, Stopper, add_verdict};
    use quorate_specification::Violation;

    #[test]
    fn only_a_local_violation_gets_a_verdict() {
        let details = |property| {
            let violation = Violation { property, why: "why".into() };
            let mut outcome = Outcome::violated(&violation, 1, "again", "steps");
            add_verdict(&mut outcome, Duration::ZERO, 1, &Stopper::default());
            outcome.details.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        let local = details("CommittedDurable");
        assert!(
            local.contains("again end to end INCOMPLETE: stopped by the time limit"),
            "{local}"
        );
        assert!(local.contains(&format!("they hold in 0 of {} models", NAMED.len())), "{local}");
        assert!(local.ends_with("--property end-to-end steps"), "{local}");
        assert!(!details("ElectionSafety").contains("end to end"));
    }
}
