//! The conclusion of a command that checks properties. Its JSON and its exit code follow from it.

use crate::cli::shell::exit::Exit;
use quorate_specification::custom::Properties;

/// The verdict of a check that does not know a message of an edited core.
pub(crate) const UNKNOWN_MESSAGES: &str =
    "INCOMPLETE: no violation, but the core has messages or fields that this check does not know";

/// What a check may claim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Conclusion {
    Holds,
    Violated,
    Incomplete,
}

impl Conclusion {
    /// Returns the conclusion of a check that has found no violation. It holds only if it has
    /// finished, and has evaluated all properties.
    pub(crate) fn without_violation(is_finished: bool, custom: &Properties) -> Conclusion {
        if is_finished && custom.must_all_be_checked().is_ok() {
            Conclusion::Holds
        } else {
            Conclusion::Incomplete
        }
    }

    /// Returns the conclusion of a check that has run to its end without a violation.
    pub(crate) fn of_finished(custom: &Properties) -> Conclusion {
        Conclusion::without_violation(true, custom)
    }

    /// Returns the field `verdict` of a report. Each command has its own word for a `pass`.
    pub(crate) const fn word(self, pass: &'static str) -> &'static str {
        match self {
            Conclusion::Holds => pass,
            Conclusion::Violated => "violated",
            Conclusion::Incomplete => "incomplete",
        }
    }

    pub(crate) const fn exit(self) -> Exit {
        match self {
            Conclusion::Holds => Exit::Holds,
            Conclusion::Violated => Exit::Violated,
            Conclusion::Incomplete => Exit::Incomplete,
        }
    }
}

#[test]
fn each_check_knows_the_whole_core() {
    let mut custom = Properties::default();
    custom.note_refinement();
    custom.note_formulas(quorate_proofs::evaluate::unknown_messages());
    assert_eq!(Conclusion::of_finished(&custom), Conclusion::Holds);
    assert_eq!(quorate_models::inductive::unknown_parts(), [""; 0]);
}
