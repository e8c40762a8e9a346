//! The rule that a check which leaves a property unchecked is no pass.
//!
//! A property is *unchecked* if the check cannot evaluate it, would have to evaluate it on guessed
//! entries, or is a search that has never tested it. `ModelCheck` and all commands ask
//! [`Properties::must_all_be_checked`], so they give one verdict.

use super::{Defined, Properties};
use crate::properties::END_TO_END;
use crate::refinement::REFINEMENT;
use crate::refinement::extra_check::FORMULAS;
use crate::refinement::message_truth::unknown_messages;
use crate::{Subject, subject_of};
use core::fmt;
use quorate_cluster::{History, Server};

/// The name under which all built-in properties together are listed.
#[doc(hidden)]
pub const BUILT_IN: &str = "built-in properties";

const UNTESTED: &str = "no premise of it was ever true; raise the bound of what it needs, which \
                        `check` lists under `not seen`; if the premise of P => Q need not occur, \
                        write ~P \\/ Q";

const GUESSED: &str = "it reads logs or the history, but the run begins with a snapshot whose \
                       entries are unknown";

/// The reason why a check without a violation is no pass: it has not tested some properties.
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
        if let Some(why) = unknown
            && !self.is_unchecked(property)
        {
            self.give_up(property, &why);
        }
    }

    /// Notes what a finished search has not tested: formulas, and the built-in properties that
    /// `property` selects. The search has `reached` these goals.
    #[doc(hidden)]
    pub fn note_search(&mut self, property: Option<&str>, reached: &[&str]) {
        if let Some(subject) = self.missing_subject(property, reached) {
            self.list_as_unchecked(property.unwrap_or(BUILT_IN), subject.absence);
        }
        self.note_untested_formulas();
    }

    /// Notes that no run of a finished search has reached a bound that the user has asked for.
    #[doc(hidden)]
    pub fn note_unused_bound(&mut self, flag: &str, why: &str) {
        self.list_as_unchecked(&format!("--{flag}"), why);
    }

    /// Returns the subject of the selected built-in properties, if a search has never met it. For a
    /// group of properties, that is a leader.
    #[doc(hidden)]
    pub fn missing_subject(&self, property: Option<&str>, reached: &[&str]) -> Option<Subject> {
        let subject = match property {
            None | Some(END_TO_END) => Subject::LEADER,
            Some(name) if self.contains(name) => return None,
            Some(name) => subject_of(name)?,
        };
        if subject.is_met(reached) { None } else { Some(subject) }
    }

    /// Lists each formula as unchecked that no check so far has tested: each of its conjuncts is an
    /// implication whose premise was never true. Returns their names, each with that reason.
    #[doc(hidden)]
    pub fn note_untested_formulas(&mut self) -> Vec<(String, String)> {
        let untested = self.defined().filter(|one| !one.formula().is_tested_by(one.premises()));
        let untested = with_reason(untested, UNTESTED);
        for (name, why) in &untested {
            self.list_as_unchecked(name, why);
        }
        untested
    }

    /// Returns whether a formula is listed as unchecked because no premise of it was true.
    #[doc(hidden)]
    pub fn has_untested_formula(&self) -> bool {
        self.unchecked.iter().any(|(_, why)| why == UNTESTED)
    }

    /// Gives up the formulas that would read guessed entries in a run that begins with these
    /// servers. Returns their names, each with that reason.
    #[doc(hidden)]
    pub fn note_beginning<'a>(
        &mut self,
        servers: impl IntoIterator<Item = &'a Server>,
    ) -> Vec<(String, String)> {
        if !History::must_guess_entries(&Vec::from_iter(servers)) {
            return Vec::new();
        }

        let reading = self.defined().filter(|defined| {
            let reads = defined.formula().reads();
            reads.logs() || reads.history()
        });
        let reading = with_reason(reading, GUESSED);
        for (name, why) in &reading {
            self.give_up(name, why);
        }
        reading
    }

    /// Lists a property as unchecked, but keeps it, so that reports can show its premises.
    fn list_as_unchecked(&mut self, property: &str, why: &str) {
        if !self.is_unchecked(property) {
            self.unchecked.push((property.to_owned(), why.to_owned()));
        }
    }

    fn is_unchecked(&self, property: &str) -> bool {
        self.unchecked.iter().any(|(name, _)| name == property)
    }
}

fn with_reason<'a>(
    formulas: impl Iterator<Item = &'a Defined>,
    why: &str,
) -> Vec<(String, String)> {
    formulas.map(|defined| (defined.name().to_owned(), why.to_owned())).collect()
}
