//! Describes the properties, for `quorate list` and for violation reports.

use crate::cli::shell::text::{labelled, wrapped};
use quorate_models::{ASSERTIONS, SYMMETRY};
use quorate_specification::convergence::CONVERGENCE;
use quorate_specification::properties::{END_TO_END, PROPERTIES};
use quorate_specification::recovery::{RECOVERABILITY, TRANSFER_COMPLETES};
use quorate_specification::{COUPLED, Definition, FORMULAS, REFINEMENT, definition};

/// The properties that cannot be decided from a cluster state alone.
const OTHERS: [(&str, &str); 9] = [
    (
        REFINEMENT,
        "Every step is a sequence of actions of the abstract protocol (--refinement yes).",
    ),
    (COUPLED, "Servers and abstract protocol agree in every state (--refinement yes)."),
    (FORMULAS, "Every abstract action satisfies the formulas of the proofs (--formulas)."),
    (ASSERTIONS, "No assertion of a server fails (always checked)."),
    (
        RECOVERABILITY,
        "Once faults end, the cluster applies a new command, even with a minority down.",
    ),
    (
        TRANSFER_COMPLETES,
        "Without faults, a transfer ends at the named server, with no election timeout.",
    ),
    (
        CONVERGENCE,
        "Once a quorum stays connected, every schedule ends with a working leader (--convergence).",
    ),
    (SYMMETRY, "The names of servers have no meaning (--validate)."),
    (END_TO_END, "All properties that state the purpose of the protocol, without the local ones."),
];

/// Returns every property with its description and citation.
pub(crate) fn described() -> impl Iterator<Item = (&'static str, String)> {
    let text = |reading: &str, citation: &str| format!("{reading} {citation}");
    let cluster = PROPERTIES
        .iter()
        .map(move |property| (property.name, text(property.reading, property.citation)));
    cluster.chain(OTHERS.map(|(name, reading)| (name, reading.to_owned())))
}

/// Returns the end of a violation report: the reason, the property's description, the bugs that are
/// known to break it, and its source file.
pub(crate) fn violation(property: &str, why: &str, width: usize) -> String {
    let mut out = wrapped(&format!("VIOLATED {property}: {why}"), 2);
    if let Some((_, reading)) = described().find(|(name, _)| *name == property) {
        out.push_str(&labelled("property", width, &reading));
    }
    if let Some(Definition { file, broken_by }) = definition(property) {
        out.push_str(&labelled("broken by", width, &broken_by));
        out.push_str(&labelled("source", width, file));
    }
    out
}
