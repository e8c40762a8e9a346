//! The rule that a bound which the caller asks for, and which no run reaches, is no pass.
//!
//! **It names a bound only if that is certain.** A budget is unused if none of its actions has
//! happened. A few other bounds are compared with a value that no run exceeds. Spare room in a log
//! is allowed, and so are more elections than terms: some bugs need both.

use crate::{BOUNDS, Bounds, Report, SeenTerms};
use quorate_cluster::{ActionKind, NetworkKind};

const NEVER_TAKEN: &str = "within the other bounds, no server has taken or accepted this action";

/// A bound that was asked for, but that no run of a complete search has reached.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct UnusedBound {
    /// Its option, without dashes.
    pub flag: &'static str,
    /// The reason.
    pub why: String,
    /// The greatest value that runs may reach, if it is a number.
    pub usable: Option<u64>,
}

/// The bounds that a check must use.
pub(super) struct AskedBounds {
    pub(super) flags: Vec<&'static str>,
    /// The bounds that the caller has given.
    pub(super) given: Bounds,
    /// The bounds of the search. The product search lifts the given ones.
    pub(super) bounds: Bounds,
    /// The bounds that the caller has begun with.
    pub(super) original: Bounds,
    pub(super) term_step: u64,
}

/// Returns the flags of the bounds that differ.
pub(super) fn changed(original: &Bounds, bounds: &Bounds) -> Vec<&'static str> {
    let changed = BOUNDS.iter().filter(|bound| bound.value(original) != bound.value(bounds));
    changed.map(|bound| bound.flag).collect()
}

impl AskedBounds {
    /// Returns the kinds of actions of which the search must say whether they can happen.
    pub(super) fn actions(&self) -> Vec<ActionKind> {
        let mut kinds = Vec::from_iter(self.budgets().map(|(_, kind)| kind));
        if kinds.contains(&ActionKind::HeartbeatTimeout) {
            kinds.push(ActionKind::Deliver);
        }
        kinds
    }

    /// Returns each asked budget above 0, with the kind under which the search counts its actions.
    fn budgets(&self) -> impl Iterator<Item = (&'static str, ActionKind)> {
        // The product search has a network of facts, in which each delivery leaves a copy.
        let has_facts = self.bounds.network == NetworkKind::Facts;
        self.given.budgets().filter_map(move |(kind, budget, limit)| {
            let is_implied = has_facts && kind == ActionKind::Duplicate;
            let counted_as = if is_implied { ActionKind::Deliver } else { kind };
            (limit > 0 && self.flags.contains(&budget.flag)).then_some((budget.flag, counted_as))
        })
    }

    /// Returns those that a complete search has not reached. It may have found a larger term step.
    pub(super) fn unused(
        &self,
        report: &Report,
        terms: Option<SeenTerms>,
        found_step: Option<u64>,
    ) -> Vec<UnusedBound> {
        let mut unused = Vec::new();
        for (flag, kind) in self.budgets() {
            if report.fired[kind as usize] == 0 {
                unused.push(UnusedBound { flag, why: NEVER_TAKEN.to_owned(), usable: Some(0) });
            }
        }

        // An option may repeat a bound that the model itself cannot reach, such as that of a command
        // which is meant to be refused.
        let differing = changed(&self.original, &self.given);
        let term_step = found_step.unwrap_or(self.term_step);
        let of_model = Reach::of(self.original, term_step);
        let of_search = Reach::of(self.bounds, term_step).within(report, terms);

        for &flag in &self.flags {
            let is_inherited = !differing.contains(&flag) && of_model.gap(flag).is_some();
            if !is_inherited && unused.iter().all(|known| known.flag != flag) {
                unused.extend(of_search.gap(flag));
            }
        }
        unused
    }
}

/// What no run within some bounds exceeds.
struct Reach {
    bounds: Bounds,
    greatest_term: u64,
    /// The number of terms with a leader.
    leaders: u64,
    has_followers: bool,
}

impl Reach {
    /// Calculates it from the bounds alone.
    fn of(bounds: Bounds, term_step: u64) -> Reach {
        let leaders = most_terms(&bounds, term_step);
        let greatest_term = leaders.saturating_mul(term_step);
        Reach { bounds, greatest_term, leaders, has_followers: bounds.servers > 1 }
    }

    /// Narrows it to what a complete search has seen.
    fn within(self, report: &Report, terms: Option<SeenTerms>) -> Reach {
        let greatest_term = terms.map_or(self.greatest_term, |seen| seen.greatest);
        let has_followers = report.fired[ActionKind::Deliver as usize] > 0;
        Reach { greatest_term, leaders: self.leaders.min(greatest_term), has_followers, ..self }
    }

    /// Returns a bound if it is out of reach.
    fn gap(&self, flag: &'static str) -> Option<UnusedBound> {
        let Reach { bounds, greatest_term, leaders, has_followers } = *self;
        // The log of each leader also has its no-op.
        let commands = leaders.saturating_mul(bounds.max_log - 1);
        // A change follows a committed no-op, which all later leaders have too.
        let changes = (1..=leaders.min(bounds.max_log)).map(|no_ops| bounds.max_log - no_ops).sum();
        let no_room = |room: u64| (format!("the logs have room for only {room}"), Some(room));

        let (why, usable) = match flag {
            "voters" if bounds.voters > bounds.servers => {
                ("there are fewer servers".to_owned(), Some(bounds.servers.into()))
            }
            "max-term" if bounds.max_term > greatest_term => {
                (format!("the elections reach only term {greatest_term}"), Some(greatest_term))
            }
            "commands" if bounds.commands > commands => no_room(commands),
            "changes" if bounds.changes > changes => no_room(changes),
            "requested-changes" if bounds.changes == 0 => {
                ("no change is requested".to_owned(), None)
            }
            "heartbeats" if bounds.heartbeats > 0 && !has_followers => {
                ("there is no follower for a heartbeat".to_owned(), Some(0))
            }
            _ => return None,
        };
        Some(UnusedBound { flag, why, usable })
    }
}

impl UnusedBound {
    /// Raises the bounds that are in the way of this one.
    pub fn make_room(&self, mut bounds: Bounds) -> Bounds {
        let mut needed_voters = 1;
        match self.flag {
            "max-term" => {
                bounds.elections = bounds.elections.max(bounds.max_term);
                // The leader of each term adds a no-op.
                bounds.max_log = bounds.max_log.max(bounds.max_term);
                // A single voter leads until it crashes.
                if bounds.setup().voters == 1 {
                    bounds.crashes = bounds.crashes.max(bounds.max_term - 1);
                }
            }
            "commands" => bounds.max_log = bounds.max_log.max(bounds.commands + 1),
            "changes" | "requested-changes" => {
                bounds.changes = bounds.changes.max(1);
                bounds.max_log = bounds.max_log.max(bounds.changes + 1);
                bounds.servers = bounds.servers.max(2);
            }
            "transfers" | "duplicates" | "heartbeats" => needed_voters = 2,
            _ => {}
        }

        if bounds.setup().voters < needed_voters {
            bounds.voters = needed_voters;
            bounds.servers = bounds.servers.max(needed_voters + bounds.learners);
        }
        bounds
    }
}

/// Returns a number of terms that no run exceeds within the bounds.
fn most_terms(bounds: &Bounds, term_step: u64) -> u64 {
    let allowed = bounds.max_term.saturating_mul(term_step);
    // A request for a pre-vote can make its receiver stand, without an election of the budget.
    if bounds.pre_vote {
        return allowed;
    }
    // A transfer starts an election, and so does a leader that removes itself.
    let elections = bounds.elections.saturating_add(bounds.transfers + bounds.changes);
    allowed.min(elections)
}
