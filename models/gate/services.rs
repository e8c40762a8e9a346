//! Tells a core that harms no client from one that serves none.
//!
//! A core that never commits violates no safety property. One search without a commit proves
//! nothing, because a variant may need larger bounds. So a service counts as missing only if a
//! search that required it has ended, and no search or simulation at all has shown it.

use crate::Record;
use crate::checks::{Ending, Evidence};

/// Something that every variant of the protocol must be able to do.
struct Service {
    /// Completes the sentence "No run has ...".
    text: &'static str,
    /// Each of these goals shows it.
    goals: &'static [&'static str],
}

const SERVICES: [Service; 3] = [
    Service { text: "committed an entry", goals: &["noop_committed", "command_committed"] },
    Service { text: "answered a write", goals: &["write_done"] },
    Service { text: "answered a read", goals: &["read_served"] },
];

/// Returns the services that are missing.
pub(crate) fn missing(records: &[Record]) -> Vec<&'static str> {
    let is_required = |goal: &&str| records.iter().any(|record| has_required(record, goal));
    let is_reached = |goal| records.iter().any(|record| record.outcome.reached.contains(goal));
    let is_missing = |service: &&Service| {
        service.goals.iter().any(is_required) && !service.goals.iter().any(is_reached)
    };
    SERVICES.iter().filter(is_missing).map(|service| service.text).collect()
}

/// Returns whether a vacuous search had to reach a goal.
fn has_required(record: &Record, goal: &str) -> bool {
    let (Some(search), Ending::Vacuous(_)) = (record.check.as_search(), &record.outcome.ending)
    else {
        return false;
    };
    let mut evidence = search.required.iter().map(|requirement| requirement.evidence);
    evidence.any(|evidence| matches!(evidence, Evidence::Goal(required) if required == goal))
        || search.model_check().required_goals().contains(&goal)
}

#[test]
fn a_service_is_missing_only_if_an_ended_search_required_it_and_none_has_shown_it() {
    use crate::Duty;
    use crate::models::Model;
    use crate::testing::{adapted, outcome_of};

    let record =
        |Model { check, .. }| Record { outcome: outcome_of(&check), check, duty: Duty::Tried };
    let without_elections = record(adapted("2of2/snapshot", |bounds| bounds.elections = 0));
    let without_writes = record(adapted("2of2/command", |bounds| bounds.commands = 0));
    let without_reads = record(adapted("2of2/read", |bounds| bounds.reads = 0));
    let with_a_read = record(adapted("2of2/read", |bounds| bounds.elections = 1));
    let not_run = Record::new(without_reads.check.clone(), Duty::Tried);

    assert_eq!(missing(&[without_elections]), ["committed an entry"]);
    assert_eq!(missing(&[without_writes]), ["answered a write"]);
    assert_eq!(missing(std::slice::from_ref(&without_reads)), ["answered a read"]);
    assert_eq!(missing(&[without_reads, with_a_read]), [""; 0]);
    assert_eq!(missing(&[not_run]), [""; 0]);
}
