//! A hook for a second check of each step, in addition to the refinement check.
//!
//! The proofs use their own description of the abstract protocol, in first-order logic. An
//! [`ExtraCheck`] compares the two: it receives every abstract action with the states before and
//! after it, and every sent message. The crate of the proofs implements it, so that this crate and
//! the model checker do not depend on logic.

use crate::abstract_protocol::Abstract;
use core::fmt::Debug;
use quorate_cluster::{Command, Envelope};
use quorate_core::{AbstractAction, Payload};

/// The name of the property that an [`ExtraCheck`] accepts every step.
pub const FORMULAS: &str = "Formulas";

/// An action of the abstract protocol with the states before and after it.
#[derive(Clone, Copy, Debug)]
pub struct AbstractStep<'a> {
    /// The state before the action.
    pub before: &'a Abstract<Command>,
    /// The action.
    pub action: &'a AbstractAction,
    /// The payload that [`AbstractAction::LeaderAppend`] appends.
    pub payload: Option<&'a Payload<Command>>,
    /// The state after the action.
    pub after: &'a Abstract<Command>,
}

/// A second check of each step of the abstract protocol. Threads share it.
pub trait ExtraCheck: Debug + Send + Sync {
    /// Checks that a step is one of the protocol.
    ///
    /// # Errors
    /// Returns the reason if it is not.
    fn check_step(&self, step: &AbstractStep<'_>) -> Result<(), String>;

    /// Checks that a sent message states a fact.
    ///
    /// # Errors
    /// Returns the reason if it does not.
    fn check_message(&self, state: &Abstract<Command>, envelope: &Envelope) -> Result<(), String>;

    /// Describes the messages of an edited core for which the check has no rule, if there are any.
    #[doc(hidden)]
    fn unknown_messages(&self) -> Option<String> {
        None
    }
}
