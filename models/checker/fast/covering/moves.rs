//! The moves of a core: the actions that some of its supplies allow, with their effects.
//!
//! A move that changes the core leads to another one. A move that *stays* only sends messages. If it
//! is free, its result covers the supply, and replaces it at once. So the subsets of such moves
//! never become states.

use super::budgets::{Budgets, Price};
use super::cores::Listed;
use super::index::SupplyIndex;
use super::supplies::{BITS, Supplies, bits_in, has, set, width_for};
use crate::SearchStatus;
use crate::fast::ids::MessageId;
use crate::fast::model::{Effect, FastModel};
use crate::fast::reductions::{Lifetime, RecentLifetimes};
use crate::fast::remembered_steps::Step;
use crate::fast::state::{FastAction, FastState};
use crate::model::budget_use::is_refused;
use quorate_cluster::ActionKind;
use stateright::Model;
use std::ops::Range;

/// A move that changes the core or violates a property.
pub(super) struct Move<'a> {
    pub(super) action: FastAction,
    pub(super) effect: Effect<'a>,
    pub(super) price: Price,
}

/// A move that stays in the core.
struct Stay {
    price: Price,
    /// Its part of [`Moves::sent`].
    sends: Range<usize>,
}

/// The moves of the core that a thread visits.
pub(super) struct Moves<'a> {
    model: &'a FastModel,
    budgets: &'a Budgets,
    lifetimes: RecentLifetimes,
    /// The message of each bit: those of the core, and then those that only a stay sends.
    pub(super) messages: Vec<Listed>,
    pub(super) leaving: Vec<Move<'a>>,
    free: Vec<Stay>,
    paid: Vec<Stay>,
    /// The bits of the live messages that the stays send.
    sent: Vec<u16>,
    /// The bits that some supply has, or gains by stays.
    offered: Vec<u64>,
    /// The offered bits of messages whose arrival has not been tried.
    untried: Vec<usize>,
    /// The number of moves of each kind so far.
    pub(super) fired: [u64; ActionKind::COUNT],
    actions: Vec<FastAction>,
    /// Steps whose effects are not known yet, each with the bit of its message if it has one.
    found: Vec<(Step<'a>, usize)>,
    buffer: Vec<u64>,
}

impl<'a> Moves<'a> {
    pub(super) fn new(model: &'a FastModel, budgets: &'a Budgets) -> Moves<'a> {
        Moves {
            model,
            budgets,
            lifetimes: RecentLifetimes::new(),
            messages: Vec::new(),
            leaving: Vec::new(),
            free: Vec::new(),
            paid: Vec::new(),
            sent: Vec::new(),
            offered: Vec::new(),
            untried: Vec::new(),
            fired: [0; ActionKind::COUNT],
            actions: Vec::new(),
            found: Vec::new(),
            buffer: Vec::new(),
        }
    }

    /// Finds the moves that some supplies allow, now or after stays, and widens the supplies for
    /// the messages of the stays.
    ///
    /// A move needs one unit of a budget, or one message. So each move that the union of the
    /// supplies allows is a step of a reachable state, and its goals count.
    pub(super) fn find(&mut self, state: &mut FastState, supplies: &mut Supplies) {
        let model = self.model;
        let steps = &self.model.steps;
        self.leaving.clear();
        self.free.clear();
        self.paid.clear();
        self.sent.clear();

        supplies.span(&mut self.offered, &mut self.buffer);
        for (index, word) in self.offered.iter().enumerate() {
            let budgets = if index == 0 { self.budgets.full } else { 0 };
            self.untried.extend(bits_in(index, word & !budgets));
        }
        state.budget_use = self.budgets.used(&self.offered);
        model.actions(state, &mut self.actions);

        // Short loops find the results, so that their cache misses overlap.
        let mut found = std::mem::take(&mut self.found);
        for mut action in self.actions.drain(..) {
            if matches!(action.kind, ActionKind::Propose | ActionKind::Read) {
                // The supplies may differ in how many of the requests were reads.
                let issued = steps.parts.ghost(state.ghost).clients.issued;
                action.argument = (issued - steps.parts.earlier_requests) as u32 + 1;
            }
            steps.step(state, action).into_iter().for_each(|step| found.push((step, 0)));
        }
        for (step, _) in found.drain(..) {
            let action = step.action;
            let Some(effect) = model.effect_of::<false>(state, step) else { continue };
            let price = self.budgets.price(action.kind, effect.budget_use != state.budget_use);
            self.add(state, Move { action, effect, price });
        }

        // A stay can send a message that no supply has, whose arrival is then tried too. An
        // edited core may answer each message with a new one, so the loop obeys the limits.
        while !self.untried.is_empty() && steps.status.may_continue() {
            for bit in self.untried.drain(..) {
                let message = self.messages[bit - self.budgets.units].message();
                let step = steps.step(state, steps.deliver(message));
                step.into_iter().for_each(|step| found.push((step, bit)));
            }
            for (step, bit) in found.drain(..) {
                // With a constant kind, the compiler removes the work on budgets.
                let action = FastAction { kind: ActionKind::Deliver, ..step.action };
                let Some(effect) = model.effect_of::<false>(state, Step { action, ..step }) else {
                    continue;
                };
                let price = Price::of_arrival(bit, effect.takes_message);
                self.add(state, Move { action, effect, price });
            }
        }

        self.found = found;
        supplies.widen(width_for(self.budgets.units + self.messages.len()));
    }

    /// Counts a move, and records it as leaving or staying. A stay that sends no live message is
    /// left out, because the supply before it covers its result.
    #[inline(always)]
    fn add(&mut self, state: &FastState, found: Move<'a>) {
        let Move { action, effect, price } = &found;
        let duplicate =
            self.budgets.duplicate(price).filter(|price| price.is_met_by(&self.offered));
        let changes_server = || effect.result.server != state.acting(*action);
        self.fired[action.kind as usize] += u64::from(!is_refused(action.kind, changes_server));
        self.fired[ActionKind::Duplicate as usize] += u64::from(duplicate.is_some());

        if effect.changes_core(state, *action) {
            self.leaving.push(found);
        } else if !effect.result.sends.is_empty() {
            let first = self.sent.len();
            for sent in &effect.result.sends {
                let bit = self.offer(state, *sent);
                self.sent.extend(bit);
            }

            let sends = first..self.sent.len();
            for price in [*price].into_iter().chain(duplicate).filter(|_| !sends.is_empty()) {
                let stays = if price.is_free() { &mut self.free } else { &mut self.paid };
                stays.push(Stay { price, sends: sends.clone() });
            }
        }
    }

    /// Returns the bit of a message that a stay sends, unless the message is dead.
    fn offer(&mut self, state: &FastState, message: MessageId) -> Option<u16> {
        let can_crash = self.budgets.can_crash(&self.offered);
        let known = self.messages.iter().position(|listed| listed.message() == message);
        let index = known.unwrap_or(self.messages.len());
        if known.is_none() {
            let lifetime =
                self.lifetimes.get(&self.model.messages, &self.model.steps, state, message);
            if lifetime.is_over(can_crash) {
                return None;
            }
            self.messages.push(Listed::new(message, lifetime == Lifetime::UntilLastCrash));
        } else if self.messages[index].needs_crash() && !can_crash {
            return None;
        }

        let bit = self.budgets.units + index;
        if bit / BITS == self.offered.len() {
            self.offered.push(0);
        }
        if !has(&self.offered, bit) {
            set(&mut self.offered, bit);
            self.untried.push(bit);
        }
        Some(bit as u16)
    }

    /// Computes the supplies that stays make of some supplies, unless the search is stopped. It may
    /// leave out covered ones.
    pub(super) fn stay(
        &mut self,
        from: &Supplies,
        to: &mut Supplies,
        known: &mut SupplyIndex,
        status: &SearchStatus,
    ) {
        to.reset(from.width());
        if self.free.is_empty() && self.paid.is_empty() {
            return;
        }

        let mut supply = std::mem::take(&mut self.buffer);
        // Only a paid stay that adds a message needs the index, so it is filled on demand.
        known.reset(from.width());

        // The work list is `from` followed by `to`, which grows meanwhile.
        let mut index = 0;
        while index < from.len() + to.len() && status.may_continue() {
            let later = index.checked_sub(from.len());
            let (list, place) = later.map_or((from, index), |place| (&*to, place));
            let origin = list.origins[place];
            supply.clear();
            supply.extend(list.get(place));
            index += 1;

            // The supplies in `to` are already saturated. One that grows here gets its turn there.
            if later.is_none() && self.saturate(&mut supply) {
                to.push(supply.iter().copied(), origin);
                continue;
            }
            if self.paid.is_empty() {
                continue;
            }

            // The second half of the buffer holds the supply after each paid stay.
            supply.extend_from_within(..);
            let (before, after) = supply.split_at_mut(from.width());
            for stay in self.paid.iter().filter(|stay| stay.price.is_met_by(before)) {
                after.copy_from_slice(before);
                stay.price.pay(after);
                if self.send(stay, after) {
                    self.saturate(after);
                    for number in known.len()..from.len() + to.len() {
                        let later = number.checked_sub(from.len());
                        let supply = later.map_or_else(|| from.get(number), |place| to.get(place));
                        known.push(supply.iter().copied());
                    }
                    if !known.covers(after) {
                        to.push(after.iter().copied(), origin);
                    }
                }
            }
        }
        self.buffer = supply;
    }

    /// Takes free stays until none adds a message. Returns whether the supply has grown.
    fn saturate(&self, supply: &mut [u64]) -> bool {
        let mut has_grown = false;
        loop {
            let mut grows = false;
            for stay in &self.free {
                grows |= stay.price.is_met_by(supply) && self.send(stay, supply);
            }
            if !grows {
                return has_grown;
            }
            has_grown = true;
        }
    }

    /// Adds the messages of a stay to a supply. Returns whether one of them is new.
    #[inline(always)]
    fn send(&self, stay: &Stay, supply: &mut [u64]) -> bool {
        let mut grows = false;
        for bit in self.sent[stay.sends.clone()].iter().map(|bit| usize::from(*bit)) {
            if !has(supply, bit)
                && (self.budgets.can_crash(supply)
                    || !self.messages[bit - self.budgets.units].needs_crash())
            {
                set(supply, bit);
                grows = true;
            }
        }
        grows
    }
}
