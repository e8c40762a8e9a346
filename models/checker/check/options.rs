//! The settings that a [`ModelCheck`](crate::ModelCheck) passes to its engine.

use crate::fast::Reductions;
use crate::{Limits, Mode, Stopper};
use quorate_search::Checkpoint;
use quorate_specification::recovery::Possibility;
use quorate_specification::{ExtraCheck, Goal};
use std::sync::Arc;
use std::thread;
use std::time::Instant;

/// The order in which a search explores states.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Search {
    /// Breadth first: more memory, short counterexamples.
    Bfs,
    /// Depth first: less memory, long counterexamples.
    Dfs,
}

/// The options of a search.
#[derive(Clone, Debug)]
pub struct Options {
    /// The requested mode. [`Bounds::why_plain`](crate::Bounds::why_plain) says which bounds need
    /// plain mode.
    pub mode: Mode,
    /// Whether the fast model repeats every step under all names of the servers before it remembers
    /// the step. The plain model distinguishes names and has nothing to validate.
    pub validate: bool,
    /// The order of the search.
    pub search: Search,
    /// The number of threads.
    pub threads: usize,
    /// The only property to check, or [`END_TO_END`](quorate_specification::properties::END_TO_END)
    /// for a group of them. Failed assertions of servers are always reported.
    ///
    /// If the name is unknown, or the bounds or other options exclude the property, nothing is
    /// searched. The verdict is [`Vacuous`](crate::Verdict::Vacuous), and
    /// [`missing`](crate::Report::missing) has the name.
    pub property: Option<&'static str>,
    /// Whether the cluster must recover, and complete transfers, from every set of servers. Only a
    /// search for every property or for one of these two tests it.
    pub recovery: bool,
    /// The limits.
    pub limits: Limits,
    /// The beginning of the time limit.
    pub begun: Instant,
    /// Stops the search from outside.
    pub stopper: Stopper,
    /// The goals that the search must reach.
    pub required: &'static [&'static str],
    /// The number of distinct states that the search must find.
    pub recorded: Option<u64>,
    /// An additional check of every abstract action, if steps are compared with the abstract
    /// protocol.
    pub extra_check: Option<Arc<dyn ExtraCheck>>,
    /// The goal of a search that checks no property. A run that reaches it is reported as a
    /// violation. Reductions can hide a goal, so a search that misses it is repeated without them.
    pub goal: Option<&'static Goal>,
    /// The reductions of the fast mode.
    pub reductions: Reductions,
    /// The checkpoint of a depth-first search, from which it resumes.
    pub checkpoint: Option<Arc<Checkpoint>>,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            mode: Mode::Fast,
            validate: false,
            search: Search::Dfs,
            threads: thread::available_parallelism().map_or(1, usize::from),
            property: None,
            recovery: true,
            limits: Limits::default(),
            begun: Instant::now(),
            stopper: Stopper::default(),
            required: &[],
            recorded: None,
            extra_check: None,
            goal: None,
            reductions: Reductions::ALL,
            checkpoint: None,
        }
    }
}

impl Options {
    /// Returns whether this search always finds the same violation, and no other has a shorter
    /// path. In a parallel breadth-first search, any thread can be the first to find one.
    pub(crate) fn finds_shortest(&self) -> bool {
        self.search == Search::Bfs && self.threads <= 1
    }

    /// Returns whether a search of the fast model uses partial-order reduction. One thread takes
    /// every step, so that its numbers and its counterexample never depend on that reduction.
    pub(crate) fn skips_steps(&self) -> bool {
        self.search == Search::Bfs && self.threads > 1
    }

    /// Returns the possibility properties that the search tests.
    pub(crate) fn possibilities(&self) -> Vec<Possibility> {
        let is_asked = |name| self.recovery && self.property.is_none_or(|asked| asked == name);
        Possibility::ALL
            .iter()
            .copied()
            .filter(|possibility| is_asked(possibility.name()))
            .collect()
    }
}
