//! Completes the invocations of clients that choose an argument during the operation.
//!
//! Such a client logs nil in the invocation, or as the new value of a `cas`, and the argument in
//! the completion. Other clients log a status or a result there, and their nil is a real write of
//! nil. So only a nil is replaced, and only if nothing in the history shows that the completions of
//! its function have another meaning.
//!
//! An operation with an unknown outcome may lack its argument altogether. It is then left out.
//! That cannot hide a violation, because such an operation need not have taken effect.

use super::completions::{Update, is_nil_or_status, updates};
use super::edn::Edn;
use super::notation::{Event, LineError};
use super::operations::{Keys, Kind, key_and_value, must_be_same_key, pair, place_of_keys};
use std::collections::BTreeSet;
use std::mem::discriminant;

/// What becomes of an invocation.
enum Edit {
    /// It gets the value of the event with this index.
    Fill(usize),
    /// Its argument is unknown.
    LeaveOut,
}

/// Completes each invocation whose argument is late, or marks it as lacking one.
pub(super) fn fill(events: &mut [Event<'_>], kind: Option<Kind>) -> Result<(), LineError> {
    let history = History::new(events, kind);
    let mut edits = history.edits_of_successes()?;
    let has_late_client = !edits.is_empty();
    edits.extend(history.edits_of_others(has_late_client));

    for (invocation, edit) in edits {
        match edit {
            Edit::Fill(completion) => {
                events[invocation].value = events[completion].value.clone();
                events[invocation].may_be_cut = events[completion].may_be_cut;
            }
            Edit::LeaveOut => events[invocation].lacks_argument = true,
        }
    }
    Ok(())
}

/// The updates of a history that take an argument.
struct History<'a, 'text> {
    events: &'a [Event<'text>],
    place: Keys,
    updates: Vec<Update>,
}

impl<'a, 'text> History<'a, 'text> {
    fn new(events: &'a [Event<'text>], kind: Option<Kind>) -> History<'a, 'text> {
        let place = place_of_keys(events, kind);
        let mut updates = updates(events);
        updates.retain(|update| {
            let invocation = &events[update.invocation];
            let has_key = matches!(key_and_value(invocation, place), Ok((Some(_), _)));
            has_key && invocation.function != "delete"
        });
        History { events, place, updates }
    }

    /// Returns the value of an event without its key. A missing one is nil.
    fn value(&self, event: usize) -> &'a Edn<'a> {
        let (_, value) = key_and_value(&self.events[event], self.place).unwrap_or_default();
        value.unwrap_or(&Edn::Nil)
    }

    fn function(&self, event: usize) -> &'a str {
        &self.events[event].function
    }

    /// Returns the indices of the invocation and the completion of each update that ends in a phase.
    fn ending_in(&self, phase: &'static str) -> impl Iterator<Item = (usize, usize)> {
        let pairs = self.updates.iter().filter_map(|one| Some((one.invocation, one.completion?)));
        pairs.filter(move |(_, completion)| self.events[*completion].phase == phase)
    }

    /// Returns whether a completion differs from its invocation only by filling a nil.
    fn fills(&self, invocation: usize, completion: usize) -> bool {
        let argument = self.value(invocation);
        let value = self.value(completion);
        if *argument == Edn::Nil {
            return !is_nil_or_status(value);
        }
        self.function(invocation) == "cas" && argument != value && fills_pair(argument, value)
    }

    /// Returns whether a completion neither repeats nor fills an argument that is not nil.
    fn contradicts(&self, invocation: usize, completion: usize) -> bool {
        let argument = self.value(invocation);
        *argument != Edn::Nil
            && argument != self.value(completion)
            && !self.fills(invocation, completion)
    }

    /// Returns the functions whose `ok` lines have a result, such as a revision or the old value.
    fn functions_with_results(&self) -> BTreeSet<&'a str> {
        let results = self.ending_in("ok").filter(|(first, last)| self.contradicts(*first, *last));
        results.map(|(invocation, _)| self.function(invocation)).collect()
    }

    fn must_keep_key(&self, invocation: usize, completion: usize) -> Result<(), LineError> {
        let key =
            |event: usize| key_and_value(&self.events[event], self.place).unwrap_or_default().0;
        let Some(invoked) = key(invocation) else { return Ok(()) };
        must_be_same_key(key(completion), &invoked, self.events[invocation].line)
            .map_err(|reason| LineError { line: self.events[completion].line, reason })
    }

    /// Returns the edits of the successful updates whose argument stands only on the `ok` line.
    fn edits_of_successes(&self) -> Result<Vec<(usize, Edit)>, LineError> {
        let with_results = self.functions_with_results();
        let mut edits = Vec::new();
        for (invocation, completion) in self.ending_in("ok") {
            if with_results.contains(self.function(invocation))
                || !self.fills(invocation, completion)
            {
                continue;
            }
            self.must_keep_key(invocation, completion)?;

            // The `cas` may require that the key has no value, as when it takes a lock. Its `ok`
            // line then shows a violation, which filling the nil would erase.
            if has_only_old_nil(self.value(invocation)) {
                let invoked = self.events[invocation].line;
                let reason = format!(
                    "another OLD than the nil on line {invoked}; expected the same in both lines, \
                     so write nil here if the key had to be absent, or else this OLD there"
                );
                return Err(LineError { line: self.events[completion].line, reason });
            }
            edits.push((invocation, Edit::Fill(completion)));
        }
        Ok(edits)
    }

    /// Returns the edits of the updates without an `ok` line.
    fn edits_of_others(&self, has_late_client: bool) -> Vec<(usize, Edit)> {
        let with_results = self.functions_with_results();
        let on_info_lines = self.arguments_on_info_lines(&with_results);
        let has_late_client = has_late_client || !on_info_lines.is_empty();

        let mut edits = Vec::new();
        for &Update { invocation, completion } in &self.updates {
            let is_success = completion.is_some_and(|last| self.events[last].phase == "ok");
            if is_success || with_results.contains(self.function(invocation)) {
                continue;
            }

            let argument = self.value(invocation);
            match completion.filter(|completion| on_info_lines.contains(completion)) {
                // As on an `ok` line, the two readings of this OLD cannot be told apart.
                Some(_) if has_only_old_nil(argument) => edits.push((invocation, Edit::LeaveOut)),
                Some(completion) => edits.push((invocation, Edit::Fill(completion))),
                None if has_late_client && self.may_be_late(invocation) => {
                    edits.push((invocation, Edit::LeaveOut));
                }
                None => {}
            }
        }
        edits
    }

    /// Returns whether an invocation lacks the value that it writes.
    fn may_be_late(&self, invocation: usize) -> bool {
        let argument = self.value(invocation);
        let lacks_new = matches!(pair(argument), Some((_, Edn::Nil)));
        *argument == Edn::Nil || (self.function(invocation) == "cas" && lacks_new)
    }

    /// Returns the indices of the `info` lines that have the argument of their invocation.
    ///
    /// Many clients log an error there, such as `:timed-out`. So the value must have the type of a
    /// known argument or result, and no `info` line may have such a value in place of its argument.
    fn arguments_on_info_lines(&self, with_results: &BTreeSet<&str>) -> BTreeSet<usize> {
        let mut types = Vec::new();
        for (index, event) in self.events.iter().enumerate() {
            let value = self.value(index);
            if matches!(&*event.phase, "invoke" | "ok") && !is_nil_or_status(value) {
                let parts = pair(value).filter(|_| event.function == "cas");
                for part in parts.map_or(vec![value], |(old, new)| vec![old, new]) {
                    if *part != Edn::Nil && !types.contains(&discriminant(part)) {
                        types.push(discriminant(part));
                    }
                }
            }
        }
        let has_fitting_type = |completion: usize| {
            let value = self.value(completion);
            match self.function(completion) {
                "cas" => pair(value).is_some(),
                _ => types.contains(&discriminant(value)),
            }
        };

        let fitting = Vec::from_iter(self.ending_in("info").filter(|one| has_fitting_type(one.1)));
        let errors = fitting.iter().filter(|(first, last)| self.contradicts(*first, *last));
        let with_errors = BTreeSet::from_iter(errors.map(|(first, _)| self.function(*first)));

        let mut lines = BTreeSet::new();
        for (invocation, completion) in fitting {
            let function = self.function(invocation);
            if !with_results.contains(function)
                && !with_errors.contains(function)
                && self.fills(invocation, completion)
                && self.must_keep_key(invocation, completion).is_ok()
            {
                lines.insert(completion);
            }
        }
        lines
    }
}

/// Returns whether the pair of a `cas` has a NEW, but nil as its OLD.
fn has_only_old_nil(argument: &Edn<'_>) -> bool {
    pair(argument).is_some_and(|(old, new)| *old == Edn::Nil && *new != Edn::Nil)
}

/// Returns whether each part of a pair repeats that of an argument, or fills its nil.
fn fills_pair(argument: &Edn<'_>, value: &Edn<'_>) -> bool {
    let Some(((old, new), (ok_old, ok_new))) = pair(argument).zip(pair(value)) else {
        return false;
    };
    let fits = |invoked: &Edn<'_>, completed: &Edn<'_>| {
        invoked == completed || (*invoked == Edn::Nil && !is_nil_or_status(completed))
    };
    fits(old, ok_old) && fits(new, ok_new)
}
