//! The two modes of a check, and the bounds that the fast one supports.
//!
//! **The fast mode is opt-in.** Its tables and reductions were written for the kinds of actions that
//! this file names. Bounds that allow any other kind are searched in plain mode.

use crate::{ANY, Bounds, BudgetUse};
use quorate_cluster::{ActionKind, Changes};
use std::sync::LazyLock;

/// The kinds of actions with a budget that fast mode supports.
pub(crate) const FAST_BUDGETS: [ActionKind; 9] = [
    ActionKind::ElectionTimeout,
    ActionKind::Crash,
    ActionKind::Propose,
    ActionKind::Read,
    ActionKind::Duplicate,
    ActionKind::HeartbeatTimeout,
    ActionKind::Wipe,
    ActionKind::Change,
    ActionKind::Transfer,
];

/// The other kinds that it supports. It needs no action for the last three, because a message need
/// not arrive.
const FAST_WITHOUT_BUDGET: [ActionKind; 6] = [
    ActionKind::Deliver,
    ActionKind::Sync,
    ActionKind::Compact,
    ActionKind::Drop,
    ActionKind::Cut,
    ActionKind::Heal,
];

/// The smallest limited budget that needs plain mode. Fast mode counts each budget in one byte.
const LEAST_PLAIN_BUDGET: u64 = u8::MAX as u64;

/// The greatest number of commands and reads in fast mode, where each has a slot at each server.
pub(crate) const MAX_FAST_REQUESTS: u64 = 32;

/// The representation of states.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// Whole clusters: simple, and the reference for the fast mode.
    Plain,
    /// Fewer states, and less work for each.
    Fast,
}

impl Mode {
    /// Returns the name of this mode.
    pub const fn name(self) -> &'static str {
        match self {
            Mode::Plain => "plain",
            Mode::Fast => "fast",
        }
    }
}

impl Bounds {
    /// Returns the reason why only plain mode supports these bounds, if there is one.
    pub fn why_plain(&self) -> Option<&'static str> {
        let is_fast = |kind| FAST_BUDGETS.contains(&kind) || FAST_WITHOUT_BUDGET.contains(&kind);
        if let Some(why) = self.why_unsupported(is_fast) {
            return Some(why);
        }

        if self.budgets().any(|(_, _, limit)| limit >= LEAST_PLAIN_BUDGET && limit != ANY) {
            return Some("a budget is 255 or greater");
        }
        if self.changes > 0 && self.requested_changes != Changes::OneVoter && self.servers > 4 {
            return Some("there are too many possible changes of more than four servers");
        }
        let requests = self.commands.saturating_add(self.reads);
        (requests > MAX_FAST_REQUESTS).then_some("there are more than 32 requests")
    }

    /// Returns the flags of the budgets above 0 that belong to faults which an edit has added.
    #[doc(hidden)]
    pub fn added_faults(&self) -> Vec<&'static str> {
        let added =
            self.budgets().filter(|(kind, _, limit)| *limit > 0 && !FAST_BUDGETS.contains(kind));
        added.map(|(_, budget, _)| budget.flag).collect()
    }

    /// Names a kind of action that the plain model offers, and that is not supported.
    fn why_unsupported(&self, is_supported: fn(ActionKind) -> bool) -> Option<&'static str> {
        static REASONS: LazyLock<Vec<String>> = LazyLock::new(|| {
            let reason = |kind: ActionKind| format!("fast mode lacks the action {}", kind.name());
            ActionKind::all().map(reason).collect()
        });

        let choices = self.choices(&BudgetUse::default());
        let kind = ActionKind::all().find(|kind| choices.offers(*kind) && !is_supported(*kind))?;
        Some(&REASONS[kind as usize])
    }

    /// Returns the requested mode if it supports these bounds, and plain mode otherwise.
    pub fn mode(&self, requested: Mode) -> Mode {
        if self.why_plain().is_some() { Mode::Plain } else { requested }
    }
}

#[test]
fn an_unsupported_kind_needs_plain_mode_only_if_it_can_happen() {
    let without_wipes = |kind| kind != ActionKind::Wipe;
    let wiped = Bounds { wipes: 1, ..Bounds::LEAST };
    assert_eq!(wiped.why_unsupported(without_wipes), Some("fast mode lacks the action wipe"));
    assert_eq!(Bounds::LEAST.why_unsupported(without_wipes), None);

    // No budget switches this kind off.
    assert!(Bounds::LEAST.why_unsupported(|kind| kind != ActionKind::Sync).is_some());
}
