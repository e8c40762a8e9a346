//! Tells a core that harms no client from one that serves none.
//!
//! A core that never commits violates no safety property. One search without a commit proves
//! nothing, because a variant may need larger bounds. So a service counts as missing only if a
//! search that required it has ended, and no search or simulation at all has shown it.

use super::features::Evidence;
use crate::cli::verify::ci::outcome::Outcome;
use std::collections::BTreeSet;

/// Something that every variant of the protocol must be able to do.
struct Service {
    /// Completes the sentence "No run has ...".
    text: &'static str,
    /// Each of these goals shows it.
    goals: &'static [&'static str],
}

const SERVICES: [Service; 3] = [
    Service { text: "committed an entry", goals: &["noop_committed", "command_committed"] },
    Service { text: "answered a write", goals: &["write_done"] },
    Service { text: "answered a read", goals: &["read_served"] },
];

/// What the checks of a sweep have shown of the services.
#[derive(Default)]
pub(super) struct Services {
    /// The goals that the searches which have ended required.
    required: BTreeSet<&'static str>,
    /// The goals that any check has reached.
    reached: BTreeSet<&'static str>,
}

impl Services {
    /// Records a check, and what had to happen in it.
    pub(super) fn note(&mut self, outcome: &Outcome, required: &[(&str, Evidence)]) {
        self.reached.extend(&outcome.reached);
        if !outcome.has_ended() {
            return;
        }
        for (_, evidence) in required {
            if let Evidence::Goal(goal) = evidence {
                self.required.insert(goal);
            }
        }
    }

    /// Returns the services that are missing.
    pub(super) fn missing(&self) -> Vec<&'static str> {
        let is_missing = |service: &&Service| {
            service.goals.iter().any(|goal| self.required.contains(goal))
                && !service.goals.iter().any(|goal| self.reached.contains(goal))
        };
        SERVICES.iter().filter(is_missing).map(|service| service.text).collect()
    }
}
