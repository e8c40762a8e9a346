//! A contract judges the result of a function, and not the way in which it is computed.

use crate::command::run_edited;

/// Harmless edits: the step that judges it, the file, and its old and new text.
const REWRITES: [[&str; 4]; 6] = [
    [
        "input.ElectionTimeout",
        "election.rs",
        "let is_alive =",
        "let _old = crate::Configuration::new(self.state.configuration().outgoing());\n\
         let is_alive =",
    ],
    [
        "api_of_configuration",
        "configuration.rs",
        "self.voters.contains(server) || self.outgoing.contains(server)",
        "self.all_voters().contains(server)",
    ],
    [
        "api_of_configuration",
        "configuration.rs",
        "self.has_voter(server) || self.learners.contains(server)",
        "self.members().contains(server)",
    ],
    [
        "api_of_change.with_voter",
        "configuration.rs",
        "voters.insert(voter);",
        "voters = voters.iter().chain([voter]).collect::<ServerSet>();",
    ],
    ["api_of_set", "types.rs", "*self == ServerSet::EMPTY", "self.0.last() == Some(&0)"],
    [
        "input.Read",
        "types.rs",
        "Round(self.0.saturating_add(1))",
        "Round(self.0.saturating_add(2))",
    ],
];

#[test]
#[ignore = "needs z3, and the unchanged core"]
fn a_harmless_rewrite_keeps_its_contract() {
    for [step, file, old, new] in REWRITES {
        let (code, output) = run_edited(step, file, old, new);
        assert_eq!(code, 0, "{new}\n{output}");
    }
}
