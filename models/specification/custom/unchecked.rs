//! The rule that a check which leaves a property unchecked is no pass.
//!
//! `ModelCheck` and all commands ask [`Properties::must_all_be_checked`], so they give one verdict.

use super::Properties;
use crate::refinement::REFINEMENT;
use crate::refinement::extra_check::FORMULAS;
use crate::refinement::message_truth::unknown_messages;
use core::fmt;

/// The reason why a check without a violation is no pass: it has not evaluated some properties.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Unchecked {
    /// The name of each such property, with the reason.
    pub properties: Vec<(String, String)>,
}

impl Unchecked {
    /// Returns whether a built-in property lacks a rule for a message of an edited core.
    #[doc(hidden)]
    pub fn has_unknown_messages(&self) -> bool {
        self.properties.iter().any(|(name, _)| name == REFINEMENT || name == FORMULAS)
    }
}

impl fmt::Display for Unchecked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("no violation")?;
        for (name, why) in &self.properties {
            write!(f, "; but {name} is not checked: {why}")?;
        }
        Ok(())
    }
}

impl core::error::Error for Unchecked {}

impl Properties {
    /// Decides whether a finished check without a violation is a pass.
    ///
    /// # Errors
    /// Some properties are [unchecked](Properties::unchecked).
    pub fn must_all_be_checked(&self) -> Result<(), Unchecked> {
        if self.unchecked.is_empty() {
            return Ok(());
        }
        Err(Unchecked { properties: self.unchecked.clone() })
    }

    /// Notes that a check includes the refinement. That property counts as unchecked if it does not
    /// know each message of an edited core, although it is still checked on the others.
    #[doc(hidden)]
    pub fn note_refinement(&mut self) {
        self.note_unknown_messages(REFINEMENT, unknown_messages());
    }

    /// Notes the same of the formulas of the proofs, given the messages that these do not know.
    #[doc(hidden)]
    pub fn note_formulas(&mut self, unknown: Option<String>) {
        self.note_unknown_messages(FORMULAS, unknown);
    }

    fn note_unknown_messages(&mut self, property: &str, unknown: Option<String>) {
        let is_listed = self.unchecked.iter().any(|(name, _)| name == property);
        if let Some(why) = unknown
            && !is_listed
        {
            self.give_up(property, &why);
        }
    }
}
