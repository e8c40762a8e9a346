//! The search engines.

use crate::FINGERPRINT_BITS;

/// A way to search the states of a model. All engines reach the same verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Engine {
    /// The product search for a named model that [needs it](crate::Named::uses_product_by_default), if it
    /// can do the check within the given bounds. Otherwise `Fastest`.
    Default,
    /// The fastest exact search: the covering search, unless it cannot do the check or
    /// [gains nothing](crate::Named::covers_by_default) on a named model. Then depth first.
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
    /// Checks the built-in safety properties in a superset of the states within the
    /// [lifted bounds](crate::Bounds::lifted). It keeps a set of states for each server instead of their
    /// product. The covering search decides whether a failure in that superset is real.
    Product,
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
}
