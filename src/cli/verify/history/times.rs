//! Compares the order of a file with that of its field `time`.
//!
//! Either may be the real one: times have jitter, and files are concatenated. So if the two orders
//! differ, a verdict counts only if both give it.

use super::notation::{Event, LineError};
use super::search::Outcome;

/// Sorts the events by time. Returns the first line on which the time went back, if there is one.
pub(super) fn sort_by_time(events: &mut [Event<'_>]) -> Option<usize> {
    // An event without a time stays behind all events that precede it in the file.
    let mut latest = None;
    let mut first_decrease = None;
    for event in events.iter_mut() {
        event.time = event.time.or(latest);
        if event.time < latest {
            first_decrease.get_or_insert(event.line);
        }
        latest = latest.max(event.time);
    }

    if first_decrease.is_some() {
        events.sort_by_key(|event| event.time);
    }
    first_decrease
}

/// Returns the outcome of both orders, or refuses the time on this line if their verdicts differ.
pub(super) fn common_outcome<'a>(
    by_file: Outcome<'a>,
    by_time: Outcome<'a>,
    line: usize,
) -> Result<Outcome<'a>, LineError> {
    match (&by_file, &by_time) {
        (Outcome::Linearizable, Outcome::Refuted(_)) => {
            Err(time_goes_back(line, "the history is violated, unlike in that of the file"))
        }
        (Outcome::Refuted(_), Outcome::Linearizable) => {
            Err(time_goes_back(line, "the history holds, unlike in that of the file"))
        }
        (_, Outcome::Undecided(_)) => Ok(by_time),
        _ => Ok(by_file),
    }
}

/// Describes a time that goes back, and what follows from the order of the times.
pub(super) fn time_goes_back(line: usize, consequence: &str) -> LineError {
    let reason = format!(
        "the time goes back, and in the order of the times {consequence}; expected one order, so \
         sort the file by time, or rename the field time if the order of the file is the real one"
    );
    LineError { line, reason }
}
