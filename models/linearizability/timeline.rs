//! One partition of a history as a sequence of events.
//!
//! An operation is *open* from its invocation to its response. An operation of unknown outcome has
//! no response, so it could take effect at any time until the end. Each of them would double the
//! number of configurations if it stayed open. Most of them soon stop mattering.
//!
//! # Retirement
//! An operation of unknown outcome *retires* when every operation that can observe its effect
//! ([`Object::can_observe`]) has completed or retired. From then on the search need not place it.
//!
//! Proof: take an order that explains the rest of the history, and the last retired operation *u*
//! in it.
//!
//! - No operation after *u* can observe *u*. Each operation that can has completed, and so is
//!   already placed, or has retired, and *u* is the last of those in the order.
//! - By the contract of `can_observe`, the operation after *u* has the same response without *u*.
//!   The state after both is the same if *u* is removed, or if *u* comes second.
//! - So *u* can be removed, or moves one position towards the end. At the end it can be removed.
//! - If *u* is equivalent to a sequence of operations, this removes them one by one, the last
//!   first.
//!
//! Repeating this removes all retired operations.
//!
//! An operation that no other can observe has no events at all. Examples are a read of unknown
//! outcome, and a write of a value that no client has read.

use super::history::Operation;
use super::object::Object;
use std::collections::{BTreeSet, BinaryHeap};

/// A recorded operation of an object.
pub(super) type Recorded<O> = Operation<<O as Object>::Op, <O as Object>::Response>;

/// An event of an operation, which is named by its position in the partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Event {
    /// A client sends the request.
    Invoke(u32),
    /// The client receives the response.
    Complete(u32),
    /// The operation has no response, and no later operation can observe its effect.
    Retire(u32),
}

/// One partition of a history.
pub(super) struct Timeline<'a, O: Object> {
    pub(super) operations: Vec<&'a Recorded<O>>,
    pub(super) events: Vec<Event>,
    /// The slot of each operation while it is open. Open operations of known outcome have different
    /// slots, and so have those of unknown outcome.
    pub(super) slots: Vec<usize>,
    /// The numbers of slots for operations of known and of unknown outcome.
    pub(super) widths: (usize, usize),
    /// The keys of each operation, as numbers.
    pub(super) keys: Vec<Vec<usize>>,
    /// Whether the response of each operation says that it changed nothing.
    pub(super) is_read_only: Vec<bool>,
    /// The position of the first event of each operation.
    pub(super) begins: Vec<usize>,
    /// The position of the last event of each operation.
    pub(super) ends: Vec<usize>,
}

impl<'a, O: Object> Timeline<'a, O> {
    /// Orders the events of these operations. `keys` are the sorted keys of the partition.
    pub(super) fn new(keys: &[O::Key], operations: Vec<&'a Recorded<O>>) -> Timeline<'a, O> {
        let keys_of = |operation: &&Recorded<O>| {
            let number = |key: O::Key| keys.binary_search(&key).unwrap_or(keys.len());
            O::keys(&operation.op).into_iter().map(number).collect()
        };
        let is_read_only = |operation: &&Recorded<O>| {
            response::<O>(operation)
                .is_some_and(|response| O::is_read_only(&operation.op, response))
        };
        let mut timeline = Timeline {
            events: with_retirements::<O>(&operations, sorted_events::<O>(&operations)),
            slots: vec![0; operations.len()],
            widths: (0, 0),
            keys: operations.iter().map(keys_of).collect(),
            is_read_only: operations.iter().map(is_read_only).collect(),
            begins: vec![0; operations.len()],
            ends: vec![0; operations.len()],
            operations,
        };
        timeline.assign_slots();
        timeline
    }

    /// Returns the response to an operation, if it is known.
    pub(super) fn response(&self, op: u32) -> Option<&'a O::Response> {
        response::<O>(self.operations[op as usize])
    }

    /// Returns whether an operation has a known outcome.
    pub(super) fn is_known(&self, op: u32) -> bool {
        self.response(op).is_some()
    }

    /// Returns the position of the response to an operation, or `usize::MAX` if there is none.
    pub(super) fn completed_at(&self, op: u32) -> usize {
        if self.is_known(op) { self.ends[op as usize] } else { usize::MAX }
    }

    fn assign_slots(&mut self) {
        let mut free: [BTreeSet<usize>; 2] = [BTreeSet::new(), BTreeSet::new()];
        let mut widths = [0, 0];
        for (position, event) in self.events.iter().enumerate() {
            match *event {
                Event::Invoke(op) => {
                    let kind = usize::from(!self.is_known(op));
                    let slot = free[kind].pop_first().unwrap_or(widths[kind]);
                    widths[kind] = widths[kind].max(slot + 1);
                    self.slots[op as usize] = slot;
                    self.begins[op as usize] = position;
                }
                Event::Complete(op) | Event::Retire(op) => {
                    free[usize::from(!self.is_known(op))].insert(self.slots[op as usize]);
                    self.ends[op as usize] = position;
                }
            }
        }
        self.widths = (widths[0], widths[1]);
    }
}

fn response<O: Object>(operation: &Recorded<O>) -> Option<&O::Response> {
    operation.completed.as_ref().map(|(_, response)| response)
}

/// Returns invocations and responses in the order of time. Invocations come first at equal times,
/// because such operations are concurrent.
fn sorted_events<O: Object>(operations: &[&Recorded<O>]) -> Vec<Event> {
    let mut timed = Vec::with_capacity(2 * operations.len());
    for (op, operation) in (0..).zip(operations) {
        timed.push((operation.invoked, 0, Event::Invoke(op)));
        if let Some((at, _)) = &operation.completed {
            timed.push((*at, 1, Event::Complete(op)));
        }
    }
    in_order(timed)
}

/// Sorts events by their times and ranks. It is not generic, so that its sort is compiled once.
fn in_order(mut timed: Vec<(u64, u8, Event)>) -> Vec<Event> {
    timed.sort_by_key(|(time, rank, _)| (*time, *rank));
    timed.into_iter().map(|(_, _, event)| event).collect()
}

/// Adds retirements to the events, and removes the operations that no other can observe.
fn with_retirements<O: Object>(operations: &[&Recorded<O>], events: Vec<Event>) -> Vec<Event> {
    let retires_after = retirements::<O>(operations, &events);
    let mut retired = vec![Vec::new(); events.len()];
    for (op, after) in (0..).zip(&retires_after) {
        after.iter().for_each(|after| retired[*after].push(Event::Retire(op)));
    }
    let is_observable = |event: &Event| match *event {
        Event::Invoke(op) => {
            operations[op as usize].completed.is_some() || retires_after[op as usize].is_some()
        }
        Event::Complete(_) | Event::Retire(_) => true,
    };
    let mut all = Vec::with_capacity(events.len());
    for (event, retired) in events.into_iter().zip(retired) {
        all.extend(Some(event).filter(is_observable));
        all.extend(retired);
    }
    all
}

/// Returns for each operation the position of the event after which it retires. Operations of known
/// outcome, and those that no other can observe, have none.
fn retirements<O: Object>(operations: &[&Recorded<O>], events: &[Event]) -> Vec<Option<usize>> {
    let can_observe = |op: u32, earlier: u32| {
        let (op, earlier) = (operations[op as usize], operations[earlier as usize]);
        O::can_observe(&op.op, response::<O>(op), &earlier.op)
    };
    let mut retires: Vec<Option<usize>> = vec![None; operations.len()];
    // The operations of unknown outcome, and the positions of their invocations.
    let mut unknown: Vec<(u32, usize)> = Vec::new();
    for (invoked, event) in events.iter().enumerate() {
        let Event::Invoke(op) = *event else { continue };
        if operations[op as usize].completed.is_none() {
            let mut later = events.iter().enumerate().skip(invoked).rev();
            let last_observer = later.find(|(_, event)| match event {
                Event::Complete(observer) => can_observe(*observer, op),
                Event::Invoke(_) | Event::Retire(_) => false,
            });
            retires[op as usize] = last_observer.map(|(position, _)| position);
            unknown.push((op, invoked));
        }
    }
    // An operation retires no earlier than each observer of unknown outcome. The latest are settled
    // first.
    let observable = unknown.iter().filter_map(|(op, _)| Some((retires[*op as usize]?, *op)));
    let mut queue: BinaryHeap<(usize, u32)> = observable.collect();
    let mut is_settled = vec![false; operations.len()];
    while let Some((latest, observer)) = queue.pop() {
        if core::mem::replace(&mut is_settled[observer as usize], true) {
            continue;
        }
        for (op, invoked) in &unknown {
            let retires = &mut retires[*op as usize];
            let is_later = *invoked < latest && *retires < Some(latest);
            if is_later && can_observe(observer, *op) {
                *retires = Some(latest);
                queue.push((latest, *op));
            }
        }
    }
    retires
}

#[cfg(test)]
mod tests {
    use super::{Event, Object, Operation, retirements, sorted_events};
    use core::fmt;

    /// An operation that can observe some others, given as a bit set.
    struct Observer {
        number: usize,
        observes: u64,
    }

    impl fmt::Display for Observer {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{}", self.number)
        }
    }

    /// An object that only defines `can_observe`.
    struct Observed;

    impl Object for Observed {
        type Key = u8;
        type Op = Observer;
        type Response = u8;
        type Value = u8;
        type State = u8;

        fn keys(_op: &Observer) -> Vec<u8> {
            Vec::new()
        }
        fn initial(_keys: &[u8]) -> u8 {
            0
        }
        fn apply(_state: &u8, _op: &Observer) -> (Option<u8>, u8) {
            (None, 0)
        }
        fn can_observe(op: &Observer, _response: Option<&u8>, earlier: &Observer) -> bool {
            op.observes >> earlier.number & 1 == 1
        }
    }

    fn operation(number: usize, random: &mut fastrand::Rng) -> Operation<Observer, u8> {
        let invoked = random.u64(..20);
        let completed = random.bool().then(|| (invoked + random.u64(..8), 0));
        let observes = random.u64(..) & random.u64(..) & random.u64(..);
        Operation { client: 0, op: Observer { number, observes }, invoked, completed }
    }

    /// Applies the definition until nothing changes.
    fn by_definition(
        operations: &[&Operation<Observer, u8>],
        events: &[Event],
    ) -> Vec<Option<usize>> {
        let position = |event| events.iter().position(|other| *other == event);
        let completions = (0..operations.len() as u32).map(Event::Complete);
        let mut last: Vec<Option<usize>> = completions.map(position).collect();
        let is_unknown = |op: &usize| operations[*op].completed.is_none();
        loop {
            let before = last.clone();
            for op in (0..operations.len()).filter(is_unknown) {
                let invoked = position(Event::Invoke(op as u32));
                for (observer, latest) in before.iter().enumerate() {
                    let (observer, earlier) = (&operations[observer].op, &operations[op].op);
                    if Observed::can_observe(observer, None, earlier) && *latest > invoked {
                        last[op] = last[op].max(*latest);
                    }
                }
            }
            if last == before {
                let retires = |(op, last)| if is_unknown(&op) { last } else { None };
                return last.into_iter().enumerate().map(retires).collect();
            }
        }
    }

    #[test]
    fn operation_retires_after_its_last_observer() {
        let (mut early, mut late, mut never) = (0, 0, 0);
        for seed in 0..2_000 {
            let mut random = fastrand::Rng::with_seed(seed);
            let count = random.usize(2..12);
            let operations: Vec<_> = (0..count).map(|op| operation(op, &mut random)).collect();
            let operations: Vec<_> = operations.iter().collect();
            let events = sorted_events::<Observed>(&operations);
            let found = retirements::<Observed>(&operations, &events);
            let expected = by_definition(&operations, &events);
            assert_eq!(found, expected, "seed {seed}: {events:?}");
            for (retires, operation) in found.into_iter().zip(operations) {
                match retires {
                    Some(position) if position + 1 == events.len() => late += 1,
                    Some(_) => early += 1,
                    None => never += usize::from(operation.completed.is_none()),
                }
            }
        }
        assert!(early > 500 && late > 500 && never > 500, "{early} {late} {never}");
    }
}
