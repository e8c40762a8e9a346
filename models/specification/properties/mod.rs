//! The safety properties that every correct cluster satisfies.
//!
//! A property is a type that implements [`Property`]: a name, a citation, one sentence, and the
//! [checks](Check) that decide it. The macro [`for_each_property!`](crate::for_each_property) lists
//! all of them. The exhaustive check, the simulation and the scenarios use this list.
//!
//! There are two kinds:
//! - The [end-to-end](Property::END_TO_END) properties are the guarantees of the protocol: the five
//!   of Figure 3.2 of the thesis, that no entry is skipped or applied twice, and the correct
//!   treatment of clients. A check can select them with the name [`END_TO_END`].
//! - The local properties are rules for single servers. A bug violates them long before two state
//!   machines differ, which makes counterexamples shorter.
//!
//! The type of a [`Check`] says what it reads. No property may depend on the names of servers;
//! `--validate` finds such a property. Checks run on every transition of an exhaustive check, so
//! they allocate only to explain a violation.

mod application;
mod check;
mod clause;
mod commitment;
mod elections;
mod logs;
mod messages;
mod monotonic;
mod reads;
mod requests;
mod text;
mod waiting;

pub use application::{AppliedKept, ApplyInOrder, StateMachineSafety};
pub use check::{Check, ClusterState, Facts, Past, ServerChange, Verdict, Votes};
pub use clause::{Clause, MatchIndices, Replica, Replicas};
pub use commitment::{
    CommitKnown, CommittedDurable, LeaderCompleteness, MatchDurable, SnapshotCommitted,
};
pub use elections::{ElectionSafety, LeaderVotes, VoteOnce};
pub use logs::{LeaderAppendOnly, LogMatching, LogTerms};
pub use messages::NoRefusal;
pub use monotonic::{CommitMonotonic, MatchMonotonic, NextGtMatch, TermMonotonic};
pub use quorate_cluster::Requests;
pub use reads::ReadNeverStale;
pub use requests::{Integrity, OneOutcome};
#[doc(hidden)]
pub use text::committed_prefix;
pub use waiting::RequestsKept;

use crate::subject::Subject;
use crate::transition::{Transition, Violation};
use quorate_cluster::Cluster;

/// A property.
pub trait Property {
    /// The name, which is the name of the type.
    const NAME: &'static str;
    /// The source, as `[Source §section]`.
    const CITATION: &'static str;
    /// The property in one sentence.
    const READING: &'static str;
    /// The bugs that typically violate the property, as a phrase that completes "broken by".
    const BROKEN_BY: &'static str = "";
    /// The source file that a report of a violation names, relative to the root of the project.
    const FILE: &'static str = "";
    /// Whether the property is an end-to-end guarantee, and not only a rule for servers.
    const END_TO_END: bool = false;
    /// The situation without which the property cannot fail. Each built-in property names one.
    #[doc(hidden)]
    const SUBJECT: Option<Subject> = None;
    /// A check of states that costs a search less than [`Check::State`]. If there is one, the first
    /// of the checks must be [`Check::clause`].
    const CLAUSE: Option<Clause> = None;
    /// The checks that decide it. All of them must hold.
    const CHECKS: &'static [Check];
}

/// A property as a value.
#[derive(Clone, Copy, Debug)]
pub struct PropertyInfo {
    /// The name.
    pub name: &'static str,
    /// Where it comes from.
    pub citation: &'static str,
    /// The property in one sentence.
    pub reading: &'static str,
    /// Whether the property is an end-to-end guarantee.
    pub end_to_end: bool,
    /// The checks that decide it.
    pub checks: &'static [Check],
}

impl PropertyInfo {
    /// Converts a property type to a value.
    pub const fn of<P: Property>() -> PropertyInfo {
        PropertyInfo {
            name: P::NAME,
            citation: P::CITATION,
            reading: P::READING,
            end_to_end: P::END_TO_END,
            checks: P::CHECKS,
        }
    }

    /// Returns whether a selection includes this property. It is the name of a property,
    /// [`END_TO_END`], or `None` for all properties.
    #[doc(hidden)]
    pub fn is_selected(&self, selection: Option<&str>) -> bool {
        selection.is_none_or(|name| name == self.name || (name == END_TO_END && self.end_to_end))
    }

    /// Checks a state.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn state(&self, cluster: &Cluster) -> Verdict {
        self.checks.iter().try_for_each(|check| check.state(cluster))
    }

    /// Checks an action, but not the state after it.
    ///
    /// # Errors
    /// Returns the reason if the property does not hold.
    pub fn step(&self, transition: &Transition<'_>) -> Verdict {
        let change = transition.server_change();
        self.checks.iter().try_for_each(|check| check.step(transition, change.as_ref()))
    }
}

/// The name that selects the end-to-end properties.
pub const END_TO_END: &str = "end-to-end";

/// Passes the list of all property types to a macro: `for_each_property!(callback)` expands to
/// `callback! { path::to::First, path::to::Second, ... }`.
///
/// If one action violates several properties, the first in this order is reported.
#[macro_export]
macro_rules! for_each_property {
    ($($callback:tt)+) => {
        $($callback)+! {
            $crate::properties::VoteOnce,
            $crate::properties::TermMonotonic,
            $crate::properties::LeaderVotes,
            $crate::properties::ElectionSafety,
            $crate::properties::LogTerms,
            $crate::properties::LeaderAppendOnly,
            $crate::properties::LogMatching,
            $crate::properties::NextGtMatch,
            $crate::properties::MatchMonotonic,
            $crate::properties::MatchDurable,
            $crate::properties::CommitMonotonic,
            $crate::properties::SnapshotCommitted,
            $crate::properties::CommittedDurable,
            $crate::properties::LeaderCompleteness,
            $crate::properties::CommitKnown,
            $crate::properties::ApplyInOrder,
            $crate::properties::AppliedKept,
            $crate::properties::StateMachineSafety,
            $crate::properties::ReadNeverStale,
            $crate::properties::OneOutcome,
            $crate::properties::RequestsKept,
            $crate::properties::Integrity,
            $crate::properties::NoRefusal,
        }
    };
}

macro_rules! define_list {
    ($($property:ty),+ $(,)?) => {
        /// All properties.
        pub const PROPERTIES: &[PropertyInfo] = &[$(PropertyInfo::of::<$property>()),+];
    };
}

for_each_property!(define_list);

/// Checks all properties of a state.
///
/// # Errors
/// Returns the first violation, in the order of [`PROPERTIES`].
pub fn check_state(cluster: &Cluster) -> Result<(), Violation> {
    first_violation(PROPERTIES, |check| check.state(cluster)).map_or(Ok(()), Err)
}

/// Checks all properties of an action, but not of the state after it.
///
/// # Errors
/// Returns the first violation, in the order of [`PROPERTIES`].
pub fn check_step(transition: &Transition<'_>) -> Result<(), Violation> {
    let change = transition.server_change();
    let ask = |check: &Check| check.step(transition, change.as_ref());
    first_violation(PROPERTIES, ask).map_or(Ok(()), Err)
}

/// Returns the first violation among some properties.
#[doc(hidden)]
pub fn first_violation<'a>(
    properties: impl IntoIterator<Item = &'a PropertyInfo>,
    ask: impl Fn(&Check) -> Verdict,
) -> Option<Violation> {
    properties.into_iter().find_map(|property| {
        let why = property.checks.iter().find_map(|check| ask(check).err())?;
        Some(Violation { property: property.name, why })
    })
}

/// Returns the property with this name.
pub fn find(name: &str) -> Option<&'static PropertyInfo> {
    PROPERTIES.iter().find(|property| property.name == name)
}
