//! Selects the faults and changes that the report of a failed run lists.

use crate::cli::shell::text::count;
use quorate_cluster::cold_sort;
use quorate_simulation::Plan;
use std::time::Duration;

/// The most events that a report names. The log of the run also has the earlier ones.
const MAX_LISTED: usize = 10;

/// Returns the faults and changes of a plan with their times, in order. Of a long list, only the
/// last ones before the violation remain, and the others are counted.
pub(crate) fn listed(plan: &Plan, violated_at: Duration) -> Vec<(Duration, String)> {
    let faults = plan.faults.iter().map(|fault| (fault.at(), fault.to_string()));
    let changes = plan.changes.iter().map(|change| (change.at(), change.to_string()));
    let mut events: Vec<_> = faults.chain(changes).collect();
    cold_sort(&mut events, Clone::clone);
    folded(&events, violated_at)
}

fn folded(events: &[(Duration, String)], violated_at: Duration) -> Vec<(Duration, String)> {
    if events.len() <= MAX_LISTED {
        return events.to_vec();
    }
    let (begun, later) = events.split_at(events.partition_point(|(at, _)| *at <= violated_at));
    let (earlier, latest) = begun.split_at(begun.len().saturating_sub(MAX_LISTED));

    let mut rows = Vec::new();
    if let Some((at, _)) = earlier.first() {
        rows.push((*at, format!("{}, which --log shows", count(earlier.len(), "earlier event"))));
    }
    rows.extend_from_slice(latest);
    if let Some((at, _)) = later.first() {
        rows.push((*at, format!("{} planned after the violation", count(later.len(), "event"))));
    }
    rows
}

#[test]
fn a_long_list_keeps_the_last_events_before_the_violation() {
    let event = |second: u64| (Duration::from_secs(second), format!("fault {second}"));
    let events: Vec<_> = (0..346).map(event).collect();
    let rows = folded(&events, Duration::from_secs(299));
    assert_eq!(rows.len(), 12);
    assert_eq!(rows[0].1, "290 earlier events, which --log shows");
    assert_eq!(rows[1..11], events[290..300]);
    assert_eq!(rows[11].1, "46 events planned after the violation");

    assert_eq!(folded(&events[..10], Duration::ZERO), events[..10]);
}
