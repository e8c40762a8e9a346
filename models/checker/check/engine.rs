//! The search engines, and the rules that choose one.

use crate::{FINGERPRINT_BITS, Mode, Named};

/// The number of states up to which the covering search gains nothing.
const FEW_STATES: u64 = 100_000;

/// A way to search the states of a model. All engines reach the same verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Engine {
    /// The engine that `quorate check` uses for a named model, and otherwise depth first.
    Default,
    /// The covering search, unless it cannot do the check or gains nothing on the named model.
    Fastest,
    /// Visits all states, in little memory.
    DepthFirst,
    /// Visits all states, the nearest ones first.
    BreadthFirst,
    /// Skips each state that differs from another one only by fewer messages or smaller remaining
    /// budgets. Counts and limits refer to the states that it keeps.
    Covering,
    /// Breadth first, with the states on disk. It needs [`ModelCheck::on_disk`](crate::ModelCheck::on_disk).
    OnDisk,
    /// Visits all states with stateright's own checker, depth first. It has fingerprints of 64 bits,
    /// and no checkpoints. This crate still shortens counterexamples and checks liveness.
    Stateright,
}

impl Engine {
    /// Returns the number of bits by which this engine distinguishes states.
    #[doc(hidden)]
    pub const fn fingerprint_bits(self) -> u32 {
        match self {
            Engine::Stateright => u64::BITS,
            _ => FINGERPRINT_BITS,
        }
    }

    /// Replaces `Default` and `Fastest` by the engine that they stand for.
    pub(super) fn choose(self, model: Option<&Named>, can_cover: bool) -> Engine {
        match self {
            Engine::Default if model.is_some_and(Named::covers_by_default) => Engine::Covering,
            Engine::Fastest if can_cover && model.is_none_or(gains_by_covering) => Engine::Covering,
            Engine::Default | Engine::Fastest => Engine::DepthFirst,
            engine => engine,
        }
    }
}

/// Returns whether the covering search is faster. A single server has no messages to skip.
fn gains_by_covering(model: &Named) -> bool {
    let is_large = model.recorded(Mode::Fast).is_some_and(|states| states > FEW_STATES);
    let gains = is_large && model.bounds.servers > 1;
    model.covers_by_default() || (gains && model.recorded_covering().is_some())
}
