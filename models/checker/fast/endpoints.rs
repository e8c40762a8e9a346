//! The sender and the receiver of each message, in a table that is small enough for the CPU cache.

use super::ids::MessageId;
use super::remembered_steps::MAX_MESSAGES;
use super::summary::place_of;
use quorate_cluster::Envelope;
use std::sync::atomic::{AtomicU16, Ordering};

/// The high byte of an entry holds the place of the receiver.
const RECEIVER_SHIFT: u32 = u8::BITS;

/// The low byte of an entry holds the set of both places, with one bit for each server.
const BOTH_PLACES: u16 = (1 << RECEIVER_SHIFT) - 1;

/// The places of the sender and the receiver of each message, by its id. They are all that most
/// queries about a message need, in two bytes.
#[derive(Debug)]
pub(super) struct Endpoints(Box<[AtomicU16]>);

impl Endpoints {
    pub(super) fn new() -> Endpoints {
        Endpoints((0..MAX_MESSAGES).map(|_| AtomicU16::new(0)).collect())
    }

    /// Stores the endpoints of a message before any other thread knows its id.
    pub(super) fn set(&self, message: MessageId, envelope: &Envelope) {
        let [sender, receiver] = [envelope.from, envelope.to].map(place_of);
        let packed = receiver << RECEIVER_SHIFT | 1 << sender | 1 << receiver;
        self.0[message.index()].store(packed as u16, Ordering::Relaxed);
    }

    /// Returns the place of the receiver.
    pub(super) fn receiver(&self, message: MessageId) -> u8 {
        (self.0[message.index()].load(Ordering::Relaxed) >> RECEIVER_SHIFT) as u8
    }

    /// Returns the places of the sender and the receiver.
    pub(super) fn of(&self, message: MessageId) -> [usize; 2] {
        let packed = self.0[message.index()].load(Ordering::Relaxed);
        let receiver = packed >> RECEIVER_SHIFT;
        let others = packed & BOTH_PLACES & !(1 << receiver);
        let sender = if others == 0 { receiver.into() } else { others.trailing_zeros() };
        [sender as usize, usize::from(receiver)]
    }

    /// Returns whether the server at a place is the sender or the receiver.
    pub(super) fn include(&self, message: MessageId, place: usize) -> bool {
        self.0[message.index()].load(Ordering::Relaxed) & 1 << place != 0
    }
}
