//! What a product search adds to the outcome of a check: its counts, phases and errors.

use crate::{Contradiction, CoveringError, StopReason};
use core::fmt;

/// The counts of a product search. After a complete search, they do not depend on its order.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct ProductCounts {
    /// The groups. Each has the disks of all servers, and a set of states for each server.
    pub groups: u64,
    /// The sum of the sizes of all these sets. The limit of states refers to this number.
    pub members: u64,
}

/// What a product search has found.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct ProductOutcome {
    /// The counts at its end.
    pub counts: ProductCounts,
    /// The property that fails in some group. The verdict is then that of an exact search.
    pub suspicion: Option<&'static str>,
    /// The story of a named model, if it has replayed within the bounds.
    pub story: Option<&'static str>,
    /// Why that story does not replay. The report then names it as `missing`.
    pub story_error: Option<String>,
    /// Whether exact searches within the bounds have reached the goals of a model without a story.
    pub has_searched_goals: bool,
    /// The recorded counts, if they differ from the found ones.
    pub changed_from: Option<ProductCounts>,
    /// Some goals that real runs reach. They show that the properties could have failed.
    pub(crate) witnessed: Vec<&'static str>,
}

/// The end of a product search that only [tries](crate::ModelCheck::try_product) to spare an exact one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ProductAttempt {
    /// No state within the bounds violates a property.
    Safe(ProductCounts),
    /// A property fails in a group, so only an exact search can tell.
    Suspicion,
    /// The core contradicts an assumption.
    Contradicted(Contradiction),
    /// The search does not support the check, or its superset is too large.
    Unsuitable,
    /// A limit or an interrupt has stopped the search.
    Stopped(StopReason),
}

/// A part of a check with the product search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ProductPhase {
    /// The search of the groups.
    Groups(ProductCounts),
    /// The test that no step leaves the groups.
    Closure {
        /// The groups that have passed it.
        tested: u64,
        /// All groups.
        groups: u64,
    },
    /// An exact search for a run that violates this suspected property.
    Deciding(&'static str),
}

/// The reason why a product search has no verdict. Its text ends with a remedy.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ProductError {
    /// The check asks for this, and the product search cannot do it.
    Unsupported(&'static str),
    /// The search has run out of numbers for messages or pending writes.
    TooLarge,
    /// This property fails in a group, and the exact search has no verdict.
    Undecided(&'static str, CoveringError),
    /// A step leaves the groups of the finished search, which is a bug in the checker.
    NotClosed,
}

impl fmt::Display for ProductError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SEARCH: &str = "the product search";
        const OTHER: &str = "use --search covering";
        match self {
            ProductError::Unsupported(what) => {
                write!(f, "{SEARCH} does not support {what}; {OTHER}")
            }
            ProductError::TooLarge => write!(
                f,
                "with any number of elections, crashes and duplicates, the model has more distinct \
                 messages or pending writes than {SEARCH} can number; {OTHER}"
            ),
            ProductError::Undecided(property, why) => {
                write!(f, "{property} may be violated, but {why}")
            }
            ProductError::NotClosed => {
                write!(
                    f,
                    "a step leaves the groups of {SEARCH}, which is a bug in the checker; {OTHER}"
                )
            }
        }
    }
}

impl core::error::Error for ProductError {}
