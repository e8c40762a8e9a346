//! The names that release 833d06f has for the items of this crate.

#![expect(
    missing_docs,
    non_upper_case_globals,
    reason = "each note names the item that an alias stands for"
)]

use crate::{Action, ActionResult, Choices, Cluster, InvalidAction, Setup, SyncGranularity};

#[deprecated(note = "use `ActionResult`")]
pub type Happening = ActionResult;
#[deprecated(note = "use `InvalidAction`")]
pub type Impossible = InvalidAction;
#[deprecated(note = "use `Setup`")]
pub type Setting = Setup;

#[doc(hidden)]
impl Cluster {
    #[deprecated(note = "use `enabled_actions`")]
    pub fn possible_actions(&self, choices: &Choices, out: &mut Vec<Action>) {
        self.enabled_actions(choices, out);
    }
}

#[doc(hidden)]
impl SyncGranularity {
    #[deprecated(note = "use `SyncGranularity::Immediate`")]
    pub const AtOnce: Self = Self::Immediate;
}
