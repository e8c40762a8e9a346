//! Lists a built-in property as unchecked if it does not know each message of an edited core.
//!
//! The property is still checked on the other messages. But without a violation, the verdict is
//! INCOMPLETE, and the report names the file to extend.

use quorate_specification::custom::Properties;
use quorate_specification::{FORMULAS, REFINEMENT};

/// The verdict of such a check.
pub(crate) const VERDICT: &str =
    "INCOMPLETE: no violation, but the core has messages or fields that this check does not know";

/// Prepares the report of a command that checks refinement.
pub(crate) fn note_for_refinement(custom: &mut Properties) {
    if let Some(why) = quorate_specification::unknown_messages() {
        custom.give_up(REFINEMENT, &why);
    }
}

/// Prepares the report of a command that evaluates the formulas of the proofs.
pub(crate) fn note_for_formulas(custom: &mut Properties) {
    if let Some(why) = quorate_proofs::evaluate::unknown_messages() {
        custom.give_up(FORMULAS, &why);
    }
}

/// Returns whether a built-in property is listed as unchecked.
pub(crate) fn are_noted(custom: &Properties) -> bool {
    custom.unchecked().iter().any(|(name, _)| name == REFINEMENT || name == FORMULAS)
}

#[test]
fn each_check_knows_the_whole_core() {
    let mut custom = Properties::default();
    note_for_refinement(&mut custom);
    note_for_formulas(&mut custom);
    assert_eq!(custom.unchecked(), []);
    assert_eq!(quorate_models::inductive::unknown_parts(), [""; 0]);
}
