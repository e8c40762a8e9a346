//! States and actions of the fast model, as ids of parts.

use super::ids::{GhostId, MessageId, ServerPartId, StepId};
use crate::BudgetUse;
use crate::hashing::mix;
use crate::model::FAST_BUDGETS;
use quorate_cluster::ActionKind;
use quorate_core::Configuration;
use quorate_search::Fingerprint;
use smallvec::SmallVec;
use std::hash::{Hash, Hasher};

/// The greatest number of servers.
pub(super) const MAX_SERVERS: usize = Configuration::MAX_VOTERS;

/// The keys of a part, or their sums over the parts of a state. The symmetry method says what each
/// key stands for; unused keys are 0.
pub(super) type Keys = [u64; MAX_SERVERS];

/// An action of the fast model.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FastAction {
    pub(super) kind: ActionKind,
    /// The place of the server that acts.
    pub(super) place: u8,
    /// A number of writes, a request or the id of a message, depending on the kind.
    pub(super) argument: u32,
}

impl FastAction {
    /// Returns the action of this kind in which a message arrives at the server at a place.
    #[inline(always)]
    pub(super) const fn arrival(kind: ActionKind, place: u8, message: MessageId) -> FastAction {
        FastAction { kind, place, argument: message.0 as u32 }
    }

    /// Returns the message that arrives. It has a meaning only if the kind [`is_delivery`].
    #[inline(always)]
    pub(super) const fn message(self) -> MessageId {
        MessageId(self.argument as u16)
    }
}

/// Returns whether a message arrives in actions of this kind. Their argument is its id.
pub(super) const fn is_delivery(kind: ActionKind) -> bool {
    matches!(kind, ActionKind::Deliver | ActionKind::Duplicate)
}

/// A state of the fast model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FastState {
    /// The ids of the servers, then padding.
    pub(super) servers: [ServerPartId; MAX_SERVERS],
    /// The id of the ghost state.
    pub(super) ghost: GhostId,
    pub(super) server_count: u8,
    pub(super) budget_use: PackedBudgetUse,
    /// Whether the step to this state violated a property.
    pub(super) is_violated: bool,
    /// The step to this state, which is no part of its fingerprint.
    pub(super) last_step: LastStep,
    /// The ids of the messages in flight, in ascending order.
    pub(super) messages: SmallVec<MessageId, 16>,
    /// The sums of the keys of all parts.
    pub(super) keys: Keys,
    /// The fingerprint, once the state is complete.
    pub(super) fingerprint: Fingerprint,
}

/// The step that led to a state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct LastStep {
    pub(super) action: Option<FastAction>,
    /// The id of its result.
    pub(super) result: StepId,
    /// The ghost state before the step.
    pub(super) ghost: GhostId,
}

impl LastStep {
    /// Stands for the missing step before the initial state.
    pub(super) const NONE: LastStep =
        LastStep { action: None, result: StepId(0), ghost: GhostId::INITIAL };
}

/// The use of each of the [`FAST_BUDGETS`] in one byte. Plain mode checks bounds with greater budgets.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct PackedBudgetUse(pub(super) [u8; FAST_BUDGETS.len()]);

/// For each kind of action, its index in [`FAST_BUDGETS`]. That of any other kind is out of range.
const BUDGET_INDICES: [usize; ActionKind::COUNT] = {
    let mut indices = [usize::MAX; ActionKind::COUNT];
    let mut index = 0;
    while index < FAST_BUDGETS.len() {
        indices[FAST_BUDGETS[index] as usize] = index;
        index += 1;
    }
    indices
};

impl PackedBudgetUse {
    /// Returns the spent units of a budget.
    #[inline(always)]
    pub(super) const fn of(self, kind: ActionKind) -> u64 {
        self.0[BUDGET_INDICES[kind as usize]] as u64
    }

    /// Spends a unit of a budget.
    #[inline(always)]
    pub(super) const fn spend(&mut self, kind: ActionKind) {
        self.0[BUDGET_INDICES[kind as usize]] += 1;
    }

    /// Returns a key for these counts and for whether a property is violated.
    pub(super) fn key(self, is_violated: bool) -> u64 {
        let mut bytes = [0; size_of::<u128>()];
        bytes[..FAST_BUDGETS.len()].copy_from_slice(&self.0);
        bytes[FAST_BUDGETS.len()] = u8::from(is_violated);
        let number = u128::from_le_bytes(bytes);
        // Mixed twice, because these numbers differ in few bits.
        mix(mix(number as u64).wrapping_add((number >> u64::BITS) as u64))
    }

    /// Returns the same counts as the plain model has them.
    pub(super) fn unpack(self) -> BudgetUse {
        let mut unpacked = BudgetUse::default();
        for (kind, count) in FAST_BUDGETS.into_iter().zip(self.0) {
            unpacked.0[kind as usize] = count.into();
        }
        unpacked
    }
}

impl FastState {
    /// Returns the fingerprint. States that differ only in the names of servers have the same one.
    pub const fn fingerprint(&self) -> Fingerprint {
        self.fingerprint
    }

    /// Returns the ids of the servers.
    pub(super) fn servers(&self) -> &[ServerPartId] {
        &self.servers[..usize::from(self.server_count)]
    }

    /// Returns the id of the server that takes an action.
    #[inline(always)]
    pub(super) const fn acting(&self, action: FastAction) -> ServerPartId {
        self.servers[action.place as usize]
    }

    /// Returns whether this state has the servers and the ghost state of another one, all of its
    /// messages, and at least its budgets.
    pub(super) fn covers(&self, other: &FastState) -> bool {
        let core = |state: &FastState| (state.servers, state.ghost, state.is_violated);
        let mut budgets = self.budget_use.0.into_iter().zip(other.budget_use.0);
        core(self) == core(other)
            && budgets.all(|(used, by_other)| used <= by_other)
            && other.messages.iter().all(|message| self.messages.binary_search(message).is_ok())
    }

    /// Returns a copy with a new budget use and violation.
    pub(super) fn with(&self, budget_use: PackedBudgetUse, is_violated: bool) -> FastState {
        // Copies the ids as one block, which `SmallVec::clone` does not.
        let mut messages = SmallVec::new();
        messages.extend_from_slice_copy(&self.messages);
        FastState { messages, budget_use, is_violated, ..*self }
    }

    /// Adds the keys of a part to the sums.
    pub(super) fn add_keys(&mut self, keys: &Keys) {
        for (sum, key) in self.keys.iter_mut().zip(keys) {
            *sum = sum.wrapping_add(*key);
        }
    }

    /// Subtracts the keys of a part from the sums.
    pub(super) fn subtract_keys(&mut self, keys: &Keys) {
        for (sum, key) in self.keys.iter_mut().zip(keys) {
            *sum = sum.wrapping_sub(*key);
        }
    }
}

impl Hash for FastState {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.fingerprint.hash(state);
    }
}
