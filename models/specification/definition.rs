//! The names of all properties, their source files, their subjects, and the bugs that typically
//! violate them.
//!
//! A report of a violation prints the file and the bugs.

use crate::abstract_protocol::INVARIANT;
use crate::assertions::ASSERTIONS;
use crate::client_history::LINEARIZABILITY;
use crate::convergence::CONVERGENCE;
use crate::properties::{PROPERTIES, Property};
use crate::recovery::{RECOVERABILITY, TRANSFER_COMPLETES};
use crate::refinement::REFINEMENT;
use crate::refinement::coupling::COUPLED;
use crate::refinement::extra_check::FORMULAS;
use crate::subject::Subject;

/// Returns the names of all properties. If an action violates several, the first is reported.
pub fn property_names() -> impl Iterator<Item = &'static str> {
    let properties = PROPERTIES.iter().map(|property| property.name);
    let liveness = [RECOVERABILITY, TRANSFER_COMPLETES, CONVERGENCE];
    properties.chain([REFINEMENT, COUPLED, ASSERTIONS]).chain(liveness)
}

/// Returns whether a property is a built-in rule whose violation may leave the guarantees intact.
pub fn is_local(property: &str) -> bool {
    property_names().chain([FORMULAS, INVARIANT]).any(|name| name == property)
        && property != CONVERGENCE
        && !PROPERTIES.iter().any(|known| known.name == property && known.end_to_end)
}

/// The definition of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Definition {
    /// The source file, relative to the root of the project.
    pub file: &'static str,
    /// The bugs that break the property.
    pub broken_by: String,
}

/// The constant form of a [`Definition`].
struct Source {
    property: &'static str,
    file: &'static str,
    broken_by: &'static str,
    subject: Option<Subject>,
}

impl Source {
    const fn of<P: Property>() -> Source {
        Source { property: P::NAME, file: P::FILE, broken_by: P::BROKEN_BY, subject: P::SUBJECT }
    }
}

macro_rules! define_sources {
    ($($property:ty),+ $(,)?) => {
        /// The properties that implement [`Property`].
        const TYPES: &[Source] = &[$(Source::of::<$property>()),+];
    };
}

crate::for_each_property!(define_sources);

/// The properties that have only a name, because they need more than the state of a cluster.
const OTHERS: &[Source] = &[
    Source {
        property: REFINEMENT,
        file: "models/specification/refinement/mod.rs",
        broken_by: "a step that the abstract protocol does not allow, such as a commit without a \
                    majority, or a message that is sent before its write is durable",
        subject: Some(Subject::LEADER),
    },
    Source {
        property: COUPLED,
        file: "models/specification/refinement/coupling/mod.rs",
        broken_by: "a server that changes its state without reporting the abstract action, and by \
                    a server that reports an action without changing its state",
        subject: Some(Subject::LEADER),
    },
    Source {
        property: FORMULAS,
        file: "models/specification/refinement/extra_check.rs",
        broken_by: "every bug that breaks the refinement, and by a formula of the proofs that \
                    differs from the abstract protocol",
        subject: Some(Subject::LEADER),
    },
    Source {
        property: INVARIANT,
        file: "models/specification/abstract_protocol/invariant.rs",
        broken_by: "a step that the abstract protocol does not allow, also from a state that no \
                    run reaches",
        subject: None,
    },
    Source {
        property: ASSERTIONS,
        file: "models/specification/assertions.rs",
        broken_by: "a core that violates one of its own assumptions",
        subject: Some(Subject::LEADER),
    },
    Source {
        property: RECOVERABILITY,
        file: "models/specification/recovery/recoverability.rs",
        broken_by: "a lost message that is never repeated, by votes that are refused to every \
                    candidate, by entries that are never committed or never applied, and by a \
                    leader that waits for a server that is down",
        subject: None,
    },
    Source {
        property: TRANSFER_COMPLETES,
        file: "models/specification/recovery/transfer.rs",
        broken_by: "a leader that hands over too early, never or to another server, and by a \
                    successor that does not start an election at once",
        subject: Some(Subject::FOLLOWER),
    },
    Source {
        property: CONVERGENCE,
        file: "models/specification/convergence/mod.rs",
        broken_by: "a timer that is restarted too often or never, by a leader that stays in office \
                    without a majority, and by a server that blocks or disrupts elections",
        subject: None,
    },
    Source {
        property: LINEARIZABILITY,
        file: "models/specification/client_history.rs",
        broken_by: "reads that a deposed leader answers, by writes that are lost or applied \
                    twice, and by answers to the wrong request",
        subject: Some(Subject::ANSWER),
    },
];

/// Returns the definition of the property with this name.
pub fn definition(property: &str) -> Option<Definition> {
    let source = TYPES.iter().chain(OTHERS).find(|source| source.property == property)?;
    Some(Definition { file: source.file, broken_by: source.broken_by.to_owned() })
}

/// Returns the subject of the built-in property with this name. One that plays its own runs from
/// each state has none, because it can fail within any bounds.
pub fn subject_of(property: &str) -> Option<Subject> {
    TYPES.iter().chain(OTHERS).find(|source| source.property == property)?.subject
}

#[cfg(test)]
mod tests {
    use super::{Definition, PROPERTIES, definition, property_names, subject_of};
    use crate::reachability::{self, WITHOUT_EFFECT};

    #[test]
    fn every_safety_property_has_a_subject_that_no_reduction_hides() {
        for property in PROPERTIES {
            let subject = subject_of(property.name).expect(property.name);
            for goal in subject.goals {
                assert!(reachability::find(goal).is_some(), "{goal}");
                assert!(!WITHOUT_EFFECT.contains(goal), "{goal}");
            }
        }
    }

    #[test]
    fn every_property_has_a_definition() {
        let others = [crate::FORMULAS, crate::INVARIANT, crate::LINEARIZABILITY];
        for property in property_names().chain(others) {
            let found = definition(property).unwrap_or_else(|| panic!("{property}: no definition"));
            assert!(found.broken_by.len() > 20, "{property}: {found:?}");
            // Cargo runs tests in the folder of the package.
            let path = found.file.trim_start_matches("models/specification/");
            let text = std::fs::read_to_string(path).unwrap_or_default();
            assert!(text.contains(&format!(" = \"{property}\";")), "{property}: not in {path:?}");
        }
        assert_eq!(definition("Nonsense"), None);
    }

    #[test]
    fn definition_has_the_constants_of_the_property() {
        let file = "models/specification/properties/logs.rs";
        let Some(Definition { file: found, broken_by }) = definition("LogMatching") else {
            panic!("LogMatching is a property")
        };
        assert_eq!(found, file);
        assert!(broken_by.starts_with("taking entries without "), "{broken_by}");
        assert!(!broken_by.contains("///") && !broken_by.ends_with('.'), "{broken_by}");
    }
}

#[test]
fn guarantees_and_unknown_properties_are_not_local() {
    assert_eq!(["CommittedDurable", "Refinement", "Invariant"].map(is_local), [true; 3]);
    assert_eq!(["ElectionSafety", "Linearizability", "Mine"].map(is_local), [false; 3]);
}
