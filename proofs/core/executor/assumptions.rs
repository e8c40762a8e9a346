//! Checks the reason that the harness gives for a hypothesis.
//!
//! A hypothesis discards each run in which it is false. If the core has run before it, the core can
//! make it false, and so hide a bug. **So an unproved hypothesis must precede the core.**

use super::lower::lists;
use super::machine::Machine;
use super::refusal::Remedy;
use super::term::Name;
use super::value::{Run, refuse};

impl Machine<'_> {
    /// Records an unproved assumption. So far, the harness may have called only the `harmless`
    /// functions of the core, whose names are separated by spaces.
    pub(super) fn note_given(&mut self, name: Name, harmless: Name) -> Run<()> {
        if let Some(function) = self.entered.iter().find(|function| !lists(harmless, function)) {
            let what = format!("the assumption \"{name}\" after `{function}` has run");
            return refuse(what, Remedy::ASSUMPTION);
        }
        self.path.given.insert(name);
        Ok(())
    }

    /// Requires that each word names a step, or the function of a family of steps.
    pub(super) fn require_steps(&self, names: Name) -> Run<()> {
        for name in names.split(' ') {
            if !self.program.steps.iter().any(|step| step.is_named(name)) {
                return refuse(format!("there is no step `{name}`"), Remedy::HARNESS);
            }
        }
        Ok(())
    }
}
