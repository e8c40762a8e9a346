//! Translates supplies from the bits of one core to those of the next.
//!
//! A translation is prepared once for a step between cores, and serves all supplies that allow the
//! step. It renames messages, drops dead ones, and adds those that the step sends.

use super::budgets::Budgets;
use super::cores::{Core, Listed};
use super::supplies::{BITS, Supplies, bits_in, set, width_for};
use crate::fast::ids::{MessageId, RenamingId};
use crate::fast::model::FastModel;
use crate::fast::reductions::{Lifetime, RecentLifetimes};
use crate::fast::remembered_steps::MAX_MESSAGES;
use crate::fast::state::FastState;

/// Supplies that reach a core.
pub(super) struct Arrival<'a> {
    /// The core, under the names that the servers have in the messages.
    pub(super) state: &'a FastState,
    /// The renamings from these names to the canonical ones.
    pub(super) renamings: &'a [RenamingId],
    /// The message of each bit of the supplies.
    pub(super) messages: &'a [Listed],
    pub(super) supplies: &'a Supplies,
    /// The messages that every supply gains.
    pub(super) sends: &'a [MessageId],
}

/// Stands for a renamed message that is not known yet.
const UNKNOWN: MessageId = MessageId(u16::MAX);

/// Stands for the bit of a dead message.
const DEAD: u16 = u16::MAX;

/// The translation for one arrival. A thread reuses it for the next one.
#[derive(Debug)]
pub(super) struct Translation<'a> {
    model: &'a FastModel,
    budgets: &'a Budgets,
    lifetimes: RecentLifetimes,
    /// The renamed messages, by renaming and message.
    renamed: Vec<Vec<MessageId>>,
    /// The number of arrivals so far, shifted above the bits of an entry of `listed`.
    stamp: u64,
    /// By message, its bit in the target plus `stamp`. So entries of earlier arrivals are smaller.
    listed: Box<[u64]>,
    /// The messages that the arrival adds to the list of the target, and the bit of the next one.
    new: Vec<Listed>,
    next_bit: usize,
    /// The bits of the live messages that only some supplies have.
    varying: Vec<u64>,
    /// The bits of the live messages that all supplies have.
    common: Vec<u64>,
    /// For each renaming, the bit in the target of each bit of the arrival and then of each sent
    /// message. These are `stride` numbers.
    bits: Vec<u16>,
    stride: usize,
    /// For each renaming, the bits in the target that all supplies have.
    fixed: Vec<u64>,
    /// The bits in the target that a supply loses unless a crash can follow in it.
    needing_crash: Vec<u64>,
    /// Whether a crash can follow in some supply.
    can_crash: bool,
    /// The last supply under each renaming, with `width` words each.
    images: Vec<u64>,
    width: usize,
}

impl<'a> Translation<'a> {
    pub(super) fn new(model: &'a FastModel, budgets: &'a Budgets) -> Translation<'a> {
        Translation {
            model,
            budgets,
            lifetimes: RecentLifetimes::new(),
            renamed: vec![Vec::new(); model.steps.parts.symmetry.count()],
            stamp: 0,
            listed: vec![0; MAX_MESSAGES].into(),
            new: Vec::new(),
            next_bit: 0,
            varying: Vec::new(),
            common: Vec::new(),
            bits: Vec::new(),
            stride: 0,
            fixed: Vec::new(),
            needing_crash: Vec::new(),
            can_crash: false,
            images: Vec::new(),
            width: 0,
        }
    }

    /// Prepares the translation of an arrival, and lists its live messages in the target. Fails if
    /// the model has no room for a renamed message.
    pub(super) fn prepare(&mut self, arrival: &Arrival<'_>, target: &mut Core) -> Option<()> {
        let symmetry = &self.model.steps.parts.symmetry;
        let units = self.budgets.units;

        // Index the messages that the target lists. A new stamp outdates all earlier entries.
        self.stamp += 1 << u16::BITS;
        let listed = &mut self.listed[..MAX_MESSAGES];
        let mut some_need_crash = false;
        for (message, entry) in target.messages().zip(self.stamp + units as u64..) {
            listed[message.message().index() % MAX_MESSAGES] = entry;
            some_need_crash |= message.needs_crash();
        }
        self.new.clear();
        self.next_bit = units + target.messages().len();

        // Until the end of this function, `varying` also has the messages that all supplies have.
        arrival.supplies.span(&mut self.varying, &mut self.common);
        self.can_crash = self.budgets.can_crash(&self.varying);
        self.varying[0] &= !self.budgets.full;

        // Find the bit in the target of each message, under each renaming.
        let count = arrival.renamings.len();
        let first_sent = units + arrival.messages.len();
        self.stride = first_sent + arrival.sends.len();
        let mut bits = std::mem::take(&mut self.bits);
        bits.resize(bits.len().max(count * self.stride), 0);
        for (place, renaming) in arrival.renamings.iter().enumerate() {
            let bits = &mut bits[place * self.stride..];
            match symmetry.then_undo(*renaming, target.renaming) {
                // Most arrivals keep their names, and get a loop of their own.
                RenamingId::IDENTITY => self.find_bits(arrival, RenamingId::IDENTITY, bits)?,
                renaming => self.find_bits(arrival, renaming, bits)?,
            }
        }
        self.bits = bits;

        self.width = width_for(self.next_bit);
        if !self.new.is_empty() {
            target.list(&self.new);
            target.widen(self.width);
            some_need_crash |= self.can_crash;
        }

        // This mask matters only if some supply has spent its last crash.
        zero(&mut self.needing_crash, self.width);
        if some_need_crash && !self.budgets.can_crash(&self.common) {
            for (bit, listed) in (units..).zip(target.messages()) {
                self.needing_crash[bit / BITS] |= u64::from(listed.needs_crash()) << (bit % BITS);
            }
        }

        // Translate once what all supplies share, so that `images` handles only the rest.
        zero(&mut self.fixed, count * self.width);
        self.images.resize(count * self.width, 0);
        for place in 0..count {
            let bits = &self.bits[place * self.stride..][..self.stride];
            let fixed = &mut self.fixed[place * self.width..][..self.width];
            translate(&self.common, &self.varying, bits, fixed);
            let sent = bits[first_sent..].iter().filter(|bit| **bit != DEAD);
            sent.for_each(|bit| set(fixed, usize::from(*bit)));
        }
        self.varying.iter_mut().zip(&self.common).for_each(|(varying, common)| *varying &= !common);
        Some(())
    }

    /// Finds the bit in the target of each message after a renaming, and drops the dead messages.
    #[inline(always)]
    fn find_bits(
        &mut self,
        arrival: &Arrival<'_>,
        renaming: RenamingId,
        bits: &mut [u16],
    ) -> Option<()> {
        let units = self.budgets.units;
        for word in 0..self.varying.len() {
            let mut dead = 0;
            for bit in bits_in(word, self.varying[word]) {
                bits[bit] =
                    self.bit_of(arrival.messages[bit - units].message(), renaming, arrival)?;
                if bits[bit] == DEAD {
                    dead |= 1 << (bit % BITS);
                }
            }
            self.varying[word] &= !dead;
        }

        for (bit, sent) in bits[units + arrival.messages.len()..].iter_mut().zip(arrival.sends) {
            *bit = self.bit_of(*sent, renaming, arrival)?;
        }
        Some(())
    }

    /// Returns the bit in the target of a message after a renaming, and lists it unless it is dead.
    #[inline(always)]
    fn bit_of(
        &mut self,
        message: MessageId,
        renaming: RenamingId,
        arrival: &Arrival<'_>,
    ) -> Option<u16> {
        let renamed = self.rename(message, renaming)?;
        let entry = &mut self.listed[renamed.index()];
        if *entry < self.stamp {
            let FastModel { steps, messages, .. } = self.model;
            let lifetime = self.lifetimes.get(messages, steps, arrival.state, message);
            if lifetime.is_over(self.can_crash) {
                return Some(DEAD);
            }
            *entry = self.stamp + self.next_bit as u64;
            self.next_bit += 1;
            self.new.push(Listed::new(renamed, lifetime == Lifetime::UntilLastCrash));
        }
        Some(*entry as u16)
    }

    #[inline(always)]
    fn rename(&mut self, message: MessageId, renaming: RenamingId) -> Option<MessageId> {
        if renaming == RenamingId::IDENTITY {
            return Some(message);
        }
        match self.renamed[renaming.index()].get(message.index()) {
            Some(&renamed) if renamed != UNKNOWN => Some(renamed),
            _ => self.learn(message, renaming),
        }
    }

    #[cold]
    fn learn(&mut self, message: MessageId, renaming: RenamingId) -> Option<MessageId> {
        let renamed = self.model.steps.parts.rename_message(message, renaming)?;
        let known = &mut self.renamed[renaming.index()];
        known.resize(known.len().max(message.index() + 1), UNKNOWN);
        known[message.index()] = renamed;
        Some(renamed)
    }

    /// Returns a supply of the arrival in the bits of the target, once for each renaming.
    #[inline]
    pub(super) fn images(&mut self, supply: &[u64]) -> &[u64] {
        let budgets = supply[0] & self.budgets.full;
        let dying = if self.budgets.can_crash(supply) { 0 } else { u64::MAX };
        if let ([word], [image]) = (supply, &mut self.images[..]) {
            // The common case needs no memory for the image.
            let varying = bits_in(0, word & self.varying[0]);
            let messages = varying.fold(self.fixed[0], |all, bit| all | 1 << self.bits[bit]);
            *image = budgets | messages & !(dying & self.needing_crash[0]);
            return &self.images;
        }

        for (place, image) in self.images.chunks_mut(self.width).enumerate() {
            translate(supply, &self.varying, &self.bits[place * self.stride..], image);
            let masks = self.fixed[place * self.width..].iter().zip(&self.needing_crash);
            for (word, (fixed, needing_crash)) in image.iter_mut().zip(masks) {
                *word = (*word | fixed) & !(dying & needing_crash);
            }
            image[0] |= budgets;
        }
        &self.images
    }
}

/// Replaces an image by the new `bits` of those bits of a supply that are in a mask.
#[inline(always)]
fn translate(supply: &[u64], mask: &[u64], bits: &[u16], image: &mut [u64]) {
    let new = |index: usize| bits_in(index, supply[index] & mask[index]).map(|bit| bits[bit]);
    let words = 0..supply.len();
    // The common widths fit into registers.
    match image {
        [only] => *only = words.fold(0, |all, word| new(word).fold(all, |all, bit| all | 1 << bit)),
        [low, high] => {
            let all =
                words.fold(0_u128, |all, word| new(word).fold(all, |all, bit| all | 1 << bit));
            *low = all as u64;
            *high = (all >> BITS) as u64;
        }
        _ => {
            image.fill(0);
            words.flat_map(new).for_each(|bit| set(image, usize::from(bit)));
        }
    }
}

/// Replaces the content of a buffer by zeros.
fn zero(buffer: &mut Vec<u64>, length: usize) {
    buffer.clear();
    (0..length).for_each(|_| buffer.push(0));
}
