//! The connections of one thread that wait for the memory of a request, in order of arrival.
//!
//! Only the first of them may take the turn of the [`Share`](quorate_runtime::Share), so each one
//! gets it in the end, even if newer requests keep the share full.

use crate::clients::budget::ClientBudget;
use quorate_runtime::Charge;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The interval at which a thread looks whether other threads have freed memory.
pub(super) const POLL: Duration = Duration::from_millis(5);

/// The gate of the requests in progress.
pub(crate) struct Gate {
    budget: Arc<ClientBudget>,
    /// The slots of the waiting connections.
    queue: VecDeque<usize>,
    /// The memory that each has, and the memory that it needs.
    needs: BTreeMap<usize, (u64, u64)>,
}

impl Gate {
    pub(super) fn new(budget: Arc<ClientBudget>) -> Gate {
        Gate { budget, queue: VecDeque::new(), needs: BTreeMap::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Lets a connection hold `more` bytes, in the share or with the turn. Otherwise, it must wait
    /// until [`Gate::next`] names it.
    pub(super) fn admit(&mut self, slot: usize, charge: &mut Charge, held: u64, more: u64) -> bool {
        let is_first = self.queue.front().is_none_or(|first| *first == slot);
        if charge.try_set(held + more) || is_first && charge.take_turn() {
            self.leave(slot);
            return true;
        }
        charge.set(held);
        if self.needs.insert(slot, (charge.bytes(), held + more)).is_none() {
            self.queue.push_back(slot);
            self.budget.waiting.fetch_add(1, Ordering::Relaxed);
        }
        false
    }

    /// Returns the first waiting connection, if it can continue.
    pub(super) fn next(&self) -> Option<usize> {
        let (slot, share) = (*self.queue.front()?, &self.budget.requests);
        let &(from, to) = self.needs.get(&slot)?;
        (!share.is_turn_taken() || share.has_room(from, to)).then_some(slot)
    }

    /// Forgets a connection that no longer waits.
    pub(super) fn leave(&mut self, slot: usize) {
        if !self.is_empty() && self.needs.remove(&slot).is_some() {
            self.queue.retain(|waiting| *waiting != slot);
            self.budget.waiting.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

#[test]
fn waiting_connections_get_the_turn_in_order() {
    let budget = Arc::new(ClientBudget::new(Arc::default()));
    budget.requests.set_limit(100_000);
    let (mut gate, mut charges) =
        (Gate::new(budget.clone()), [(); 4].map(|()| Charge::new(&budget.requests)));
    let admitted = [0, 1, 3, 2].map(|slot| gate.admit(slot, &mut charges[slot], 0, 50_000));
    assert_eq!(
        (admitted, gate.next(), budget.has_waiting()),
        ([true, true, false, false], None, true)
    );
    charges[1].end_turn(0);
    assert!(!gate.admit(2, &mut charges[2], 0, 50_000) && gate.next() == Some(3));
    assert!(gate.admit(3, &mut charges[3], 0, 50_000) && gate.next().is_none());
    charges[0].set(0);
    assert!(gate.next() == Some(2) && gate.admit(2, &mut charges[2], 0, 50_000));
    assert!(gate.is_empty() && !budget.has_waiting());
}
