//! The memoized results of steps, by server and input.
//!
//! The result of a step at its own server depends only on this server and on the input. Each server
//! part therefore has a slot for each input, which holds the number of the result.

use super::interner::Store;
use super::state::FastAction;
use quorate_cluster::ActionKind;
use quorate_specification::reachability::GoalSet;
use smallvec::SmallVec;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

/// The result of an input at a server.
#[derive(Debug)]
pub(super) struct StepResult {
    /// The number of the server before the step.
    pub(super) before: u32,
    /// A number that does not depend on the names of servers. Different steps rarely share it.
    pub(super) rank: u16,
    /// The number of the server after the step.
    pub(super) server: u32,
    /// The numbers of the messages sent.
    pub(super) sends: SmallVec<[u16; 4]>,
    /// Whether the step may change the ghost state, or some check must read the ghost state.
    pub(super) reads_ghost: bool,
    /// Whether the step has an effect that checks observe, besides the change of the server.
    pub(super) is_observable: bool,
    /// Whether the rules for dead messages may decide differently after the step: first while a
    /// server can crash, then when none can.
    pub(super) affects_dead_messages: [bool; 2],
    /// Whether the server restarted.
    pub(super) restarts: bool,
    /// Whether the server started an election.
    pub(super) started_election: bool,
    /// The goals that depend on other servers or on a budget, and that the step may reach.
    pub(super) possible_goals: GoalSet,
    /// The property that the step violates, as far as this depends on the server only.
    pub(super) violated: Option<&'static str>,
}

/// An action with its result. A delivery and a duplicate of a message share one result.
pub(super) struct Step<'a> {
    pub(super) action: FastAction,
    /// The number of the result.
    pub(super) number: u32,
    pub(super) result: &'a StepResult,
}

/// The greatest number of pending writes on a disk.
pub(super) const MAX_PENDING_WRITES: usize = 16;

/// The number of slots for inputs that are not messages.
const INPUTS: usize = 128;

/// The number of messages whose slots share a chunk.
const CHUNK: usize = 256;

/// The number of chunks of a server.
const CHUNKS: usize = 64;

/// The greatest number of distinct messages in a model.
pub(super) const MAX_MESSAGES: usize = CHUNK * CHUNKS;

/// The numbers of the results at one server, by input.
#[derive(Debug)]
pub(super) struct StepSlots {
    inputs: [AtomicU32; INPUTS],
    messages: [OnceLock<Box<[AtomicU32; CHUNK]>>; CHUNKS],
}

/// The slot value of an input that has not been tried.
const UNKNOWN: u32 = 0;

/// The slot value of a step that leaves the bounds, or is a plain refusal.
const OUT_OF_BOUNDS: u32 = 1;

/// The slot value of the first result.
const FIRST: u32 = 2;

/// The content of a slot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Remembered {
    /// The input has not been tried.
    Nothing,
    /// The step leaves the bounds.
    OutOfBounds,
    /// The number of the result.
    Result(u32),
}

impl FastAction {
    /// Returns the slot of this action. The slots of messages begin at [`INPUTS`].
    #[inline(always)]
    pub(super) fn slot(self) -> usize {
        let argument = self.argument as usize;
        match self.kind {
            ActionKind::ElectionTimeout => 0,
            ActionKind::HeartbeatTimeout => 1,
            ActionKind::Sync | ActionKind::Crash => {
                assert!(argument <= MAX_PENDING_WRITES, "at most {MAX_PENDING_WRITES} writes");
                argument + if self.kind == ActionKind::Sync { 2 } else { 20 }
            }
            ActionKind::Compact => 19,
            // There are at most 32 requests, numbered from 1.
            ActionKind::Propose => 36 + argument,
            ActionKind::Read => 68 + argument,
            ActionKind::Wipe => 101,
            ActionKind::Transfer => 102 + argument,
            ActionKind::Change => {
                assert!(argument < INPUTS - 109, "too many possible changes");
                109 + argument
            }
            ActionKind::Deliver | ActionKind::Duplicate => INPUTS + argument,
            ActionKind::Drop | ActionKind::Cut | ActionKind::Heal => {
                unreachable!("the models never take this action")
            }
        }
    }
}

impl StepSlots {
    pub(super) fn new() -> StepSlots {
        StepSlots {
            inputs: [const { AtomicU32::new(UNKNOWN) }; INPUTS],
            messages: [const { OnceLock::new() }; CHUNKS],
        }
    }

    #[inline(always)]
    fn at(&self, slot: usize) -> &AtomicU32 {
        if slot < INPUTS {
            return &self.inputs[slot];
        }
        let message = slot - INPUTS;
        let chunk = self.messages[message / CHUNK]
            .get_or_init(|| Box::new([const { AtomicU32::new(UNKNOWN) }; CHUNK]));
        &chunk[message % CHUNK]
    }

    /// Returns the content of a slot.
    #[inline(always)]
    pub(super) fn get(&self, slot: usize) -> Remembered {
        // Pairs with the release in `set`: a reader of the number sees the result.
        match self.at(slot).load(Ordering::Acquire) {
            UNKNOWN => Remembered::Nothing,
            OUT_OF_BOUNDS => Remembered::OutOfBounds,
            number => Remembered::Result(number - FIRST),
        }
    }

    /// Stores a result, or that the step leaves the bounds. If two threads compute the same result,
    /// either may remain.
    pub(super) fn set(&self, slot: usize, results: &Store<StepResult>, result: Option<StepResult>) {
        let number = result.map_or(OUT_OF_BOUNDS, |result| FIRST + results.add(result));
        self.at(slot).store(number, Ordering::Release);
    }
}
