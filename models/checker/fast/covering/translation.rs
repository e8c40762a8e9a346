//! Translates supplies from the bits of one core to those of the next.
//!
//! A translation is prepared once for a step between cores, and serves all supplies that allow the
//! step. It renames messages, drops dead ones, and adds those that the step sends.

use super::budgets::Budgets;
use super::cores::{Core, Listed};
use super::supplies::{Supplies, bits_in, has, set, width_for};
use crate::fast::model::FastModel;
use crate::fast::reductions::Lifetime;
use crate::fast::remembered_steps::MAX_MESSAGES;
use crate::fast::state::FastState;
use crate::fast::symmetry::Renamings;

/// Supplies that reach a core.
pub(super) struct Arrival<'a> {
    /// The core, under the names that the servers have in the messages.
    pub(super) state: &'a FastState,
    /// The renamings from these names to the canonical ones.
    pub(super) renamings: &'a [u16],
    /// The message of each bit of the supplies.
    pub(super) messages: &'a [Listed],
    pub(super) supplies: &'a Supplies,
    /// The messages that every supply gains.
    pub(super) sends: &'a [u16],
}

/// Stands for a renamed message that is not known yet.
const UNKNOWN: u16 = u16::MAX;

/// The translation for one arrival. A thread reuses it for the next one.
#[derive(Debug)]
pub(super) struct Translation<'a> {
    model: &'a FastModel,
    budgets: &'a Budgets,
    /// The renamed messages, by renaming and message.
    renamed: Vec<Vec<u16>>,
    /// By message, its index in the list of the target. It is arbitrary if the list lacks it.
    indices: Box<[u16; MAX_MESSAGES]>,
    /// The renamings from the names of the arrival to those of the target.
    renamings: Renamings,
    /// The bits of the live messages that only some supplies have.
    varying: Vec<u64>,
    /// The bits that all supplies have.
    common: Vec<u64>,
    /// By varying bit and renaming, the bit in the target.
    bits: Vec<u16>,
    /// For each renaming, the bits in the target that all supplies have. Each has `room` words.
    fixed: Vec<u64>,
    room: usize,
    /// The bits in the target of the messages that are dead unless a crash can follow.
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
            renamed: vec![Vec::new(); model.steps.parts.symmetry.count()],
            indices: Box::new([0; MAX_MESSAGES]),
            renamings: Renamings::new(),
            varying: Vec::new(),
            common: Vec::new(),
            bits: Vec::new(),
            fixed: Vec::new(),
            room: 0,
            needing_crash: Vec::new(),
            can_crash: false,
            images: Vec::new(),
            width: 0,
        }
    }

    /// Prepares the translation of an arrival, and lists its live messages in the target. Fails if
    /// the model has no room for a renamed message.
    pub(super) fn prepare(&mut self, arrival: &Arrival<'_>, target: &mut Core) -> Option<()> {
        let (symmetry, units) = (&self.model.steps.parts.symmetry, self.budgets.units);
        self.renamings.clear();
        for renaming in arrival.renamings {
            self.renamings.push(symmetry.then_undo(*renaming, target.renaming));
        }
        for (index, listed) in target.messages().enumerate() {
            self.indices[usize::from(listed.message()) % MAX_MESSAGES] = index as u16;
        }
        arrival.supplies.span(&mut self.varying, &mut self.common);
        self.can_crash = self.budgets.can_crash(&self.varying);
        self.varying[0] &= !self.budgets.full;
        let (count, messages) = (self.renamings.len(), arrival.messages.len());
        let most = target.messages().len() + count * (messages + arrival.sends.len());
        self.room = width_for(units + most);
        zero(&mut self.fixed, count * self.room);
        zero(&mut self.needing_crash, self.room);
        if self.bits.len() < count * (units + messages) {
            self.bits.resize(count * (units + messages), 0);
        }
        for word in 0..self.varying.len() {
            for bit in bits_in(word, std::mem::take(&mut self.varying[word])) {
                let varying = (!has(&self.common, bit)).then_some(bit);
                self.add(arrival.messages[bit - units].message(), varying, arrival.state, target)?;
            }
        }
        for sent in arrival.sends {
            self.add(*sent, None, arrival.state, target)?;
        }
        self.width = width_for(units + target.messages().len());
        self.images.resize(count * self.width, 0);
        target.widen(self.width);
        Some(())
    }

    /// Adds a message that all supplies have, or one with a varying bit, unless it is dead.
    #[inline(always)]
    fn add(
        &mut self,
        message: u16,
        varying: Option<usize>,
        state: &FastState,
        target: &mut Core,
    ) -> Option<()> {
        let count = self.renamings.len();
        for place in 0..count {
            let renamed = self.rename(message, self.renamings[place])?;
            let index = &mut self.indices[usize::from(renamed) % MAX_MESSAGES];
            let listed = target.message(usize::from(*index));
            let needs_crash = match listed.filter(|listed| listed.message() == renamed) {
                Some(listed) => listed.needs_crash(),
                None => {
                    let lifetime = self.model.messages.lifetime(&self.model.steps, state, message);
                    if lifetime.is_over(self.can_crash) {
                        return Some(());
                    }
                    let needs_crash = lifetime == Lifetime::UntilLastCrash;
                    *index = target.list(Listed::new(renamed, needs_crash)) as u16;
                    needs_crash
                }
            };
            let bit = self.budgets.units + usize::from(*index);
            if needs_crash {
                set(&mut self.needing_crash, bit);
            }
            match varying {
                Some(old) => self.bits[old * count + place] = bit as u16,
                None => set(&mut self.fixed[place * self.room..], bit),
            }
        }
        varying.into_iter().for_each(|bit| set(&mut self.varying, bit));
        Some(())
    }

    #[inline(always)]
    fn rename(&mut self, message: u16, renaming: u16) -> Option<u16> {
        if renaming == 0 {
            return Some(message);
        }
        match self.renamed[usize::from(renaming)].get(usize::from(message)) {
            Some(&renamed) if renamed != UNKNOWN => Some(renamed),
            _ => self.learn(message, renaming),
        }
    }

    #[cold]
    fn learn(&mut self, message: u16, renaming: u16) -> Option<u16> {
        let renamed = self.model.steps.parts.rename_message(message, renaming)?;
        let known = &mut self.renamed[usize::from(renaming)];
        known.resize(known.len().max(usize::from(message) + 1), UNKNOWN);
        known[usize::from(message)] = renamed;
        Some(renamed)
    }

    /// Returns a supply of the arrival in the bits of the target, once for each renaming.
    #[inline]
    pub(super) fn images(&mut self, supply: &[u64]) -> &[u64] {
        let (count, budgets) = (self.renamings.len(), supply[0] & self.budgets.full);
        let dying = if self.budgets.can_crash(supply) { 0 } else { u64::MAX };
        if let ([word], [image]) = (supply, &mut self.images[..]) {
            // The common case needs no memory for the image.
            let varying = bits_in(0, word & self.varying[0]);
            let messages = varying.fold(self.fixed[0], |all, bit| all | 1 << self.bits[bit]);
            *image = budgets | messages & !(dying & self.needing_crash[0]);
            return &self.images;
        }
        for place in 0..count {
            let image = &mut self.images[place * self.width..][..self.width];
            image.fill(0);
            for (index, (word, varying)) in supply.iter().zip(&self.varying).enumerate() {
                for bit in bits_in(index, word & varying) {
                    set(image, usize::from(self.bits[bit * count + place]));
                }
            }
            let masks = self.fixed[place * self.room..].iter().zip(&self.needing_crash);
            for (word, (fixed, needing_crash)) in image.iter_mut().zip(masks) {
                *word = (*word | fixed) & !(dying & needing_crash);
            }
            image[0] |= budgets;
        }
        &self.images
    }
}

/// Replaces the content of a buffer by zeros.
fn zero(buffer: &mut Vec<u64>, length: usize) {
    buffer.clear();
    (0..length).for_each(|_| buffer.push(0));
}
