//! Partial-order reduction for breadth-first search: skips a step if another step reaches the same
//! state.
//!
//! The steps of different servers mostly lead to the same state in either order, and so do many
//! messages that arrive at one server. Without this filter, the search takes all orders. One is
//! enough.
//!
//! The method is similar to sleep sets \[Godefroid96\]. There, a rule says which steps are
//! independent. Here, the filter looks up both orders in the remembered steps. So it makes no
//! assumption about the protocol, which the checked core may violate.
//!
//! # Rule
//! Let step *x* lead from a state *p* to *u*, where the search first reached *u*. Step *a* leads
//! from *u* to *v*. The search skips *a* in *u* under three conditions:
//!
//! - *a* is possible in *p*, and leads to a state *r*,
//! - *x* then leads from *r* to *v* as well, and
//! - *x* in *r* has a higher rank than *a* in *u*.
//!
//! The rank of a step is a number that depends on its server and its input, but not on names. Any
//! such number is correct, but it decides how many steps are skipped. The filter looks back one
//! step, so successive steps of one server should have similar ranks. Therefore the role of the
//! server has the most weight.
//!
//! # Every state is still reached, on a shortest path
//! Let *v* be a state at distance *d* + 1 from the initial state. Of all steps that lead to *v*
//! from a distance of *d*, take one with the highest rank: step *a* in state *u*. Suppose that the
//! search skips it. Then *u* was reached from a state *p* at distance *d* - 1. So *r* is at
//! distance *d*, and step *x* in *r* leads to *v* with a higher rank. This contradicts the choice
//! of *a*.
//!
//! The argument needs a breadth-first search. Depth first, the distance of *r* could be greater.
//!
//! # Which steps the filter can exchange
//! - Both orders need the same actions. So *x* must not send the message that *a* delivers.
//!   Requests of clients are numbered in their order, so two of them are not exchanged. Neither
//!   are two of operators, because one may need a unit of a budget that the other spends. At one
//!   server, only deliveries are exchanged, because other actions depend on its role and its disk.
//! - If *x* duplicates a message, this message must still be in flight in *r*. A dead message
//!   changes no server, but its duplicate uses a budget, and so *v* differs from *r*.
//! - Both orders must end with the same servers, messages and ghost state. Which messages are
//!   dropped as dead follows from the state (`dead_messages`), and budgets are sums.
//!
//! # Every check still runs
//! - The search visits each state, so checks of states lose nothing.
//! - Checks of steps read the acting server, the input and the ghost state. The search takes the
//!   first step with these parts, because *a* in *p* has the same parts or is compared in full.
//! - Goals can depend on other servers. A step that may reach a new one is never skipped.
//! - Checks that read whole clusters need every step, so they switch the filter off. So do
//!   ordered timers, with which the timeout of one server can hold back a read at another.

use super::ids::{GhostId, MessageId, ServerPartId};
use super::lossy_cache::{Question, RecentAnswers};
use super::remembered_steps::Step;
use super::state::{FastAction, FastState, MAX_SERVERS, is_delivery};
use super::steps::{GhostStep, Steps};
use quorate_cluster::ActionKind;
use std::collections::BTreeMap;

/// The binary logarithm of the number of remembered decisions.
const CACHE_BITS: u32 = 16;

/// Finds the steps that a breadth-first search can skip.
#[derive(Debug)]
pub(super) struct StepFilter {
    pub(super) rule: SkipRule,
    /// Whether recent pairs of steps led to skipping the second one.
    pub(super) recent: RecentAnswers,
}

/// A rule that decides whether a step can be skipped, because the same steps in another order make
/// it unnecessary.
pub(super) type SkipRule = fn(taken: &TwoSteps, other: &TwoSteps) -> bool;

/// Two steps, one after the other.
#[derive(Clone, Debug)]
pub(super) struct TwoSteps {
    /// The servers and the ghost state after both steps.
    pub(super) servers: [ServerPartId; MAX_SERVERS],
    pub(super) ghost: GhostId,
    /// Whether a step reads the ghost state.
    pub(super) reads_ghost: bool,
    /// The messages that the steps deliver or send, and whether each is in flight after them.
    pub(super) messages: BTreeMap<MessageId, bool>,
    /// The rank of the second step.
    pub(super) rank: u16,
}

/// Returns whether the other order leads to the same state, by a step of higher rank.
pub(super) fn is_unnecessary(taken: &TwoSteps, other: &TwoSteps) -> bool {
    (taken.servers, taken.ghost, &taken.messages) == (other.servers, other.ghost, &other.messages)
        && taken.reads_ghost == other.reads_ghost
        && other.rank > taken.rank
}

impl StepFilter {
    pub(super) fn new() -> StepFilter {
        StepFilter { rule: is_unnecessary, recent: RecentAnswers::new(CACHE_BITS) }
    }

    /// Returns whether the search can skip a step in a state.
    pub(super) fn skips(&self, steps: &Steps, state: &FastState, next: &Step<'_>) -> bool {
        let Some(last) = &steps.last_step(state) else { return false };
        if !can_exchange(last, next) {
            return false;
        }
        if let Some(skips) = skips_at_once(steps, last, next) {
            return skips;
        }

        // A pair of steps that ignores the ghost state shares one answer among all ghost states.
        let reads_ghost = last.result.reads_ghost || next.result.reads_ghost;
        let ghost = if reads_ghost { state.last_step.ghost } else { GhostId::INITIAL };
        let is_duplicate = |step: &Step<'_>| u32::from(step.action.kind == ActionKind::Duplicate);
        let duplicates = is_duplicate(last) << 1 | is_duplicate(next);
        let question = Question::about_numbers(&[last.id.0, next.id.0, ghost.0, duplicates]);
        self.recent.get(question).unwrap_or_else(|| {
            let skips = self.compare(steps, state, last, next).unwrap_or(false);
            self.recent.set(question, skips);
            skips
        })
    }

    /// Applies the rule to the last step before a state and the next one, in both orders. Returns
    /// `None` if a step leaves the bounds or violates a property.
    #[cold]
    pub(super) fn compare(
        &self,
        steps: &Steps,
        state: &FastState,
        last: &Step<'_>,
        next: &Step<'_>,
    ) -> Option<bool> {
        let mut before = state.clone();
        before.servers[usize::from(last.action.place)] = last.result.before;
        before.ghost = state.last_step.ghost;

        let taken = TwoSteps::from(steps, before.clone(), [last.action, next.action])?;
        let other = TwoSteps::from(steps, before, [next.action, last.action])?;
        Some((self.rule)(&taken, &other))
    }
}

impl TwoSteps {
    /// Takes two steps from a state. Returns `None` if one leaves the bounds or violates a
    /// property.
    fn from(steps: &Steps, mut state: FastState, actions: [FastAction; 2]) -> Option<TwoSteps> {
        let mut reads_ghost = false;
        let mut messages = BTreeMap::new();
        let mut rank = 0;
        for action in actions {
            let (id, result) = steps.result(&state, action)?;
            let GhostStep { ghost, violated } = match result.reads_ghost {
                true => steps.ghost_step(&state, action, id),
                false => GhostStep { ghost: state.ghost, violated: None },
            };
            if result.violated.or(violated).is_some() {
                return None;
            }

            state.ghost = ghost;
            state.servers[usize::from(action.place)] = result.server;
            if steps.takes_message(action) {
                messages.insert(action.message(), false);
            }
            messages.extend(result.sends.iter().map(|sent| (*sent, true)));
            reads_ghost |= result.reads_ghost;
            rank = result.rank;
        }

        let FastState { servers, ghost, .. } = state;
        Some(TwoSteps { servers, ghost, reads_ghost, messages, rank })
    }
}

/// Returns whether a step that follows the last one was possible before it, and the last step after
/// it.
pub(super) fn can_exchange(last: &Step<'_>, next: &Step<'_>) -> bool {
    let both = |holds: fn(ActionKind) -> bool| holds(last.action.kind) && holds(next.action.kind);
    if last.action.kind == ActionKind::Duplicate && may_remove_message(last, next) {
        return false;
    }

    let message = next.action.message();
    let is_answer = is_delivery(next.action.kind) && last.result.sends.contains(&message);
    let are_requests = both(|kind| matches!(kind, ActionKind::Propose | ActionKind::Read))
        || both(|kind| matches!(kind, ActionKind::Change | ActionKind::Transfer));
    let is_one_server = last.action.place == next.action.place;
    !is_answer && if is_one_server { both(is_delivery) } else { !are_requests }
}

/// Returns whether the next step, if it came first, could take the message of the last one or make
/// it dead.
fn may_remove_message(last: &Step<'_>, next: &Step<'_>) -> bool {
    last.action.place == next.action.place
        || next.action.kind == ActionKind::Crash
        || next.result.affects_dead_messages.contains(&true)
}

/// Returns the answer of [`is_unnecessary`] if it follows from the results in this order. Each of
/// two servers has the same result in both orders. The exception is two steps that read the ghost
/// state.
pub(super) fn skips_at_once(steps: &Steps, last: &Step<'_>, next: &Step<'_>) -> Option<bool> {
    if last.action.place == next.action.place {
        return None;
    }
    if last.result.rank <= next.result.rank {
        return Some(false);
    }

    // If the next step sends the message that the last one took, the other order ends without it.
    let is_sent_again =
        steps.takes_message(last.action) && next.result.sends.contains(&last.action.message());
    (!(last.result.reads_ghost && next.result.reads_ghost)).then_some(!is_sent_again)
}
