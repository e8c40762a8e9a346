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
use super::notation::{Argument, Event, LineError};
use super::operations::{Keys, Kind, key_and_value, must_be_same_key, pair, place_of_keys};
use std::collections::BTreeSet;

/// The argument of an invocation, which stands in the event `source` unless it is missing.
struct Edit {
    invocation: usize,
    source: usize,
    argument: Argument,
}

impl Edit {
    const fn missing(invocation: usize) -> Edit {
        Edit { invocation, source: invocation, argument: Argument::Missing }
    }
}

/// Completes each invocation whose argument is late, or marks it as lacking one.
pub(super) fn fill(events: &mut [Event<'_>], kind: Option<Kind>) -> Result<(), LineError> {
    let history = History::new(events, kind);
    let mut edits = history.edits_of_successes()?;
    edits.extend(history.edits_of_others());

    for Edit { invocation, source, argument } in edits {
        events[invocation].value = events[source].value.clone();
        events[invocation].may_be_cut = events[source].may_be_cut;
        events[invocation].argument = argument;
    }
    Ok(())
}

/// The updates of a history that take an argument.
struct History<'a, 'text> {
    events: &'a [Event<'text>],
    place: Keys,
    /// Those of the functions whose `ok` lines have no results.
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

        let mut history = History { events, place, updates };
        let with_results = history.functions_with_results();
        history
            .updates
            .retain(|update| !with_results.contains(&*events[update.invocation].function));
        history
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
    fn edits_of_successes(&self) -> Result<Vec<Edit>, LineError> {
        let mut edits = Vec::new();
        for (invocation, completion) in self.ending_in("ok") {
            if !self.fills(invocation, completion) {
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
            edits.push(Edit { invocation, source: completion, argument: Argument::Logged });
        }
        Ok(edits)
    }

    /// Returns the edits of the updates without an `ok` line.
    fn edits_of_others(&self) -> Vec<Edit> {
        let filled = self.ending_in("ok").filter(|(first, last)| self.fills(*first, *last));
        let proved_late = BTreeSet::from_iter(filled.map(|(first, _)| self.function(first)));
        let on_info_lines = self.lines_with_arguments("info");
        let late = self.late_functions(&proved_late);

        let mut edits = Vec::new();
        for &Update { invocation, completion } in &self.updates {
            if completion.is_some_and(|last| self.events[last].phase == "ok") {
                continue;
            }

            let function = self.function(invocation);
            match completion.filter(|completion| on_info_lines.contains(completion)) {
                // As on an `ok` line, the two readings of this OLD cannot be told apart.
                Some(_) if has_only_old_nil(self.value(invocation)) => {
                    edits.push(Edit::missing(invocation));
                }
                Some(source) => {
                    let is_proved = proved_late.contains(function);
                    let argument = if is_proved { Argument::Logged } else { Argument::Guessed };
                    edits.push(Edit { invocation, source, argument });
                }
                None if late.contains(function) && self.lacks_written_value(invocation) => {
                    edits.push(Edit::missing(invocation));
                }
                None => {}
            }
        }
        edits
    }

    /// Returns the functions whose nil is no write of nil, given those for which `ok` lines prove it.
    fn late_functions(&self, proved: &BTreeSet<&'a str>) -> BTreeSet<&'a str> {
        let mut late = proved.clone();
        for phase in ["info", "fail"] {
            late.extend(
                self.lines_with_arguments(phase).into_iter().map(|line| self.function(line)),
            );
        }

        // A function that shows nothing by itself, because all its calls lack their values, is late
        // if anything in the history hints at that.
        let has_hint =
            !late.is_empty() || self.ending_in("info").any(|(first, last)| self.fills(first, last));
        if has_hint {
            let invocations = || self.updates.iter().map(|update| update.invocation);
            let whole = invocations().filter(|first| !self.lacks_written_value(*first));
            let early = BTreeSet::from_iter(whole.map(|first| self.function(first)));
            late.extend(
                invocations().map(|first| self.function(first)).filter(|f| !early.contains(f)),
            );
        }
        late
    }

    /// Returns whether an invocation has nil for the value that it writes.
    fn lacks_written_value(&self, invocation: usize) -> bool {
        self.parts(invocation).last() == Some(&&Edn::Nil)
    }

    /// Returns the value of an event, or OLD and NEW if it is the pair of a `cas`.
    fn parts(&self, event: usize) -> Vec<&'a Edn<'a>> {
        let value = self.value(event);
        match pair(value) {
            Some((old, new)) if self.function(event) == "cas" => vec![old, new],
            _ => vec![value],
        }
    }

    /// Returns the indices of the `info` or `fail` lines that have the argument of their invocation.
    ///
    /// Many clients log an error there, such as `:timed-out`. So the value must look like a known
    /// argument or result, and no such line may have a value of that look in place of its argument.
    fn lines_with_arguments(&self, phase: &'static str) -> BTreeSet<usize> {
        let is_known = |index: &usize| matches!(&*self.events[*index].phase, "invoke" | "ok");
        let known = (0..self.events.len()).filter(is_known).flat_map(|index| self.parts(index));
        let looks: BTreeSet<Look<'_>> = known.map(Look::of).collect();
        let is_plausible = |line: usize| {
            let is_whole = self.function(line) != "cas" || pair(self.value(line)).is_some();
            let fits = |part: &&Edn<'_>| **part == Edn::Nil || looks.contains(&Look::of(part));
            is_whole && *self.value(line) != Edn::Nil && self.parts(line).iter().all(fits)
        };
        let plausible =
            Vec::from_iter(self.ending_in(phase).filter(|(_, last)| is_plausible(*last)));

        let errors = plausible.iter().filter(|(first, last)| self.contradicts(*first, *last));
        let with_errors = BTreeSet::from_iter(errors.map(|(first, _)| self.function(*first)));

        let mut lines = BTreeSet::new();
        for (invocation, completion) in plausible {
            if !with_errors.contains(self.function(invocation))
                && self.fills(invocation, completion)
                && self.must_keep_key(invocation, completion).is_ok()
            {
                lines.insert(completion);
            }
        }
        lines
    }
}

/// What the arguments of one client have in common, unlike its errors.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Look<'a> {
    Text,
    Number,
    Collection,
    /// Errors are often keywords or Booleans, so such a value resembles only itself.
    Word(&'a Edn<'a>),
}

impl<'a> Look<'a> {
    fn of(value: &'a Edn<'a>) -> Look<'a> {
        match value {
            Edn::Str(_) => Look::Text,
            Edn::Atom(text) if text.contains(|c: char| c.is_ascii_digit()) => Look::Number,
            Edn::List(_) | Edn::Set(_) | Edn::Map(_) | Edn::Tagged(..) => Look::Collection,
            Edn::Nil | Edn::Key(_) | Edn::Atom(_) => Look::Word(value),
        }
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
