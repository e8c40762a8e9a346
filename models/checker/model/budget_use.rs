//! Counts the events that the bounds limit, and derives the actions that remain possible.
//!
//! [`ActionKind::budget`] says which budget a kind of action has, and which of its actions spend it.

use crate::model::atomic_step::starts_election;
use crate::{ANY, BOUNDS, Bound, Bounds};
use quorate_cluster::{ActionKind, Budget, Choices, SpentBy};
use quorate_specification::Transition;

/// For each kind of action, the row of [`BOUNDS`] that sets its budget.
const ROWS: [Option<&Bound>; ActionKind::COUNT] = {
    let mut rows = [None; ActionKind::COUNT];
    let mut kind = 0;
    while kind < ActionKind::COUNT {
        if let Some(budget) = ActionKind::ALL[kind].budget() {
            rows[kind] = Some(row_with(budget.flag));
        } else if ActionKind::ALL[kind].loses_durable_data() {
            panic!(
                "an action that loses durable data needs a budget, or every model would have it"
            );
        }
        kind += 1;
    }
    rows
};

const fn row_with(flag: &str) -> &'static Bound {
    let mut rows = BOUNDS;
    while let [row, others @ ..] = rows {
        if is_same(row.flag.as_bytes(), flag.as_bytes()) {
            return row;
        }
        rows = others;
    }
    panic!("the budget of an action needs a row with its flag in BOUNDS, in model/bounds.rs")
}

/// Compares two texts, which `==` cannot do in a constant.
const fn is_same(one: &[u8], other: &[u8]) -> bool {
    match (one, other) {
        ([a, one @ ..], [b, other @ ..]) => *a == *b && is_same(one, other),
        _ => one.is_empty() && other.is_empty(),
    }
}

/// What an action has done at its server.
#[derive(Clone, Copy)]
pub(crate) struct Consequences {
    pub(crate) changes_server: bool,
    pub(crate) started_election: bool,
}

/// Returns whether an action spends a unit of its budget. The plain and the fast model both ask this.
#[inline(always)]
pub(crate) fn spends_unit(kind: ActionKind, consequences: Consequences) -> bool {
    kind.budget().is_some_and(|budget| match budget.spent_by {
        SpentBy::Each | SpentBy::Request => true,
        SpentBy::AcceptedRequest => consequences.changes_server,
        SpentBy::Election => consequences.started_election,
    })
}

/// Returns whether an action is a request that its server has refused. Reports do not count it, so
/// they show whether any request of its kind was accepted.
#[inline(always)]
pub(crate) fn is_refused(kind: ActionKind, changes_server: impl FnOnce() -> bool) -> bool {
    kind.budget().is_some_and(|budget| match budget.spent_by {
        SpentBy::Request | SpentBy::AcceptedRequest => !changes_server(),
        SpentBy::Each | SpentBy::Election => false,
    })
}

/// The spent units of each budget, by kind of action. Unlimited budgets are not counted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct BudgetUse(pub(crate) [u32; ActionKind::COUNT]);

impl BudgetUse {
    /// Returns the spent units of a budget.
    pub(crate) fn of(&self, kind: ActionKind) -> u64 {
        self.0[kind as usize].into()
    }

    /// Returns the use after a transition, unless it exceeds its budget.
    pub(super) fn after(self, transition: &Transition<'_>, bounds: &Bounds) -> Option<BudgetUse> {
        let kind = transition.action.kind();
        if bounds.limit(kind) == ANY {
            return Some(self);
        }

        let consequences = Consequences {
            changes_server: transition.before.servers != transition.after.servers,
            started_election: starts_election(transition),
        };
        if spends_unit(kind, consequences) { self.spending(kind, bounds) } else { Some(self) }
    }

    /// Returns the use after one more unit of a budget, unless none is left.
    pub(crate) fn spending(mut self, kind: ActionKind, bounds: &Bounds) -> Option<BudgetUse> {
        let limit = bounds.limit(kind);
        self.0[kind as usize] += u32::from(limit != ANY);
        (self.of(kind) <= limit).then_some(self)
    }
}

impl Bounds {
    /// Returns the size of the budget of a kind of action. It is [`ANY`] for a kind without a budget.
    #[doc(hidden)]
    pub fn limit(&self, kind: ActionKind) -> u64 {
        ROWS[kind as usize].map_or(ANY, |row| row.value(self))
    }

    /// Returns each kind of action that has a budget, with that budget and its size, in the order of
    /// [`BOUNDS`].
    #[doc(hidden)]
    pub fn budgets(&self) -> impl Iterator<Item = (ActionKind, Budget, u64)> {
        BOUNDS.iter().flat_map(move |row| {
            ActionKind::all().filter_map(move |kind| {
                let budget = kind.budget()?;
                (budget.flag == row.flag).then(|| (kind, budget, row.value(self)))
            })
        })
    }

    /// Returns whether a disk can lose something that it has synced.
    pub(crate) fn can_lose_durable_data(&self) -> bool {
        ActionKind::all().any(|kind| kind.loses_durable_data() && self.limit(kind) > 0)
    }

    /// Returns the actions that the remaining budgets allow.
    pub(crate) fn choices(&self, budget_use: &BudgetUse) -> Choices {
        let mut choices = Choices::all();
        choices.sync = self.sync;
        choices.snapshots = self.snapshots;
        choices.leader_timeouts = self.leader_timeouts;
        // The models add the requests that other servers do not just refuse.
        choices.ask_anyone = false;
        choices.changes = self.requested_changes;

        for kind in ActionKind::all() {
            // A timeout that starts no election needs no unit, so only its result can exceed the budget.
            let may_be_free =
                kind.budget().is_some_and(|budget| budget.spent_by == SpentBy::Election);
            choices.offer(kind, may_be_free || budget_use.of(kind) < self.limit(kind));
        }
        choices
    }
}
