//! Checks that the Coq proofs use the names of the specification, and assume nothing.
//!
//! The proofs hold for this protocol only if actions, guards and properties are the same in both.
//! Coq lists the axioms of each theorem when it compiles the proofs. This check refuses the
//! commands that could hide one.

use crate::source::{File, find_word, line_of};
use quorate_core::AbstractAction;
use quorate_proofs::{WITH_CLIENTS, parse};
use quorate_specification::{Abstract, GUARDS};

/// The file with the protocol.
pub(crate) const PROTOCOL: &str = "proofs/coq/Protocol.v";
/// The file with the theorems.
pub(crate) const THEOREMS: &str = "proofs/coq/Theorems.v";
/// The file with the requests of clients.
pub(crate) const CLIENTS: &str = "proofs/coq/Clients.v";

/// Commands that state a claim without proof, or weaken the checks of Coq.
const UNPROVED: &[&str] = &[
    "Admitted",
    "admit",
    "give_up",
    "Axiom",
    "Axioms",
    "Parameter",
    "Parameters",
    "Conjecture",
    "Hypothesis",
    "Hypotheses",
    "Variable",
    "Variables",
    "Unset",
    "bypass_check",
];

/// A guard that the Coq proofs lack. There, the appended value is a parameter of the action.
const ALWAYS_GIVEN: &str = "value_is_given";

/// A guard that `Clients.v` lacks. There, the type of a command excludes a configuration.
const ENSURED_BY_TYPE: (&str, &str) = ("append_write", "configuration_stays");

/// Checks the first line and the commands of one source file.
pub(crate) fn check_source(file: &File) -> Vec<String> {
    let mut complaints = Vec::new();
    if !file.text.starts_with("(**") {
        complaints.push(format!("{}:1: no `(**`; say why this file exists", file.path));
    }
    let code = without_comments(&file.text);
    for word in UNPROVED {
        for at in find_word(&code, word) {
            let line = line_of(&code, at);
            complaints.push(format!("{}:{line}: `{word}`; prove it", file.path));
        }
    }
    // `Context` outside a section declares an axiom.
    let opened = find_word(&code, "Context").into_iter().min();
    let section = find_word(&code, "Section").into_iter().min();
    if let Some(at) = opened.filter(|at| section.is_none_or(|section| *at < section)) {
        let line = line_of(&code, at);
        complaints.push(format!("{}:{line}: `Context` outside a section", file.path));
    }
    complaints
}

/// Checks that the specification has the same actions and guards.
pub(crate) fn check_actions(text: &str) -> Vec<String> {
    let found = actions(text, "step");
    let names: Vec<&str> = found.iter().map(|(name, _)| name.as_str()).collect();
    if names != AbstractAction::NAMES {
        let expected = AbstractAction::NAMES;
        return vec![format!("{PROTOCOL}:1: actions {names:?}; the core has {expected:?}")];
    }
    let mut complaints = Vec::new();
    for (name, guards) in &found {
        let expected = GUARDS.iter().filter(|guard| guard.action == name);
        let expected = expected.map(|guard| guard.name).filter(|guard| *guard != ALWAYS_GIVEN);
        if !expected.clone().eq(guards.iter().map(String::as_str)) {
            let expected: Vec<&str> = expected.collect();
            complaints.push(format!(
                "{PROTOCOL}:1: {name} has the guards {guards:?}; the specification has {expected:?}"
            ));
        }
    }
    complaints
}

/// Checks that `clients.epr` adds the same actions and guards to the protocol.
pub(crate) fn check_clients(text: &str) -> Vec<String> {
    let description = parse(WITH_CLIENTS).unwrap_or_else(|problem| panic!("{problem}"));
    // One constructor stands for all actions of `Protocol.v`.
    let mut expected = vec![("replication", vec!["step", "only_a_write_adds_a_command"])];
    for action in &description.actions[AbstractAction::NAMES.len()..] {
        let name = action.name.as_str();
        let guards = action.guards.iter().map(|guard| guard.name.as_str());
        expected.push((name, guards.filter(|guard| (name, *guard) != ENSURED_BY_TYPE).collect()));
    }

    let found = actions(text, "serve");
    let names: Vec<&str> = found.iter().map(|(name, _)| name.as_str()).collect();
    let expected_names: Vec<&str> = expected.iter().map(|(name, _)| *name).collect();
    if names != expected_names {
        return vec![format!("{CLIENTS}:1: actions {names:?}; expected {expected_names:?}")];
    }

    let mut complaints = Vec::new();
    for ((name, guards), (_, expected)) in found.iter().zip(&expected) {
        if guards != expected {
            complaints.push(format!(
                "{CLIENTS}:1: {name} has the guards {guards:?}; clients.epr needs {expected:?}"
            ));
        }
    }
    complaints
}

/// Checks that each safety property has a definition, a theorem about all reachable states, and a
/// command that prints the axioms of its proof.
pub(crate) fn check_theorems(protocol: &str, theorems: &str) -> Vec<String> {
    let names: Vec<&str> = Abstract::<u8>::SAFETY.iter().map(|(name, _)| *name).collect();
    let code = without_comments(theorems);
    let proved = code.lines().filter_map(|line| line.strip_prefix("Theorem "));
    let proved: Vec<&str> = proved.filter_map(|line| line.split_whitespace().next()).collect();
    if proved != names {
        return vec![format!("{THEOREMS}:1: theorems {proved:?}; the specification has {names:?}")];
    }
    let mut complaints = Vec::new();
    for name in names {
        let defined = format!("\nDefinition {name} (s : state) : Prop :=\n");
        let stated = format!("\nTheorem {name} s : reachable s -> Protocol.{name} s.\n");
        let asked = format!("\nPrint Assumptions {name}.\n");
        for (place, text, line) in
            [(PROTOCOL, protocol, defined), (THEOREMS, &code, stated), (THEOREMS, &code, asked)]
        {
            if !text.contains(&line) {
                complaints.push(format!("{place}:1: no line {:?}", line.trim()));
            }
        }
    }
    complaints
}

/// Returns the actions with their guards: the constructors of a relation and their premises.
fn actions(text: &str, relation: &str) -> Vec<(String, Vec<String>)> {
    let code = without_comments(text);
    let Some(begin) = code.find(&format!("Inductive {relation} ")) else { return Vec::new() };
    let relation = code[begin..].split(".\n").next().unwrap_or_default();
    let constructors = relation.split("\n| ").skip(1);
    let action = |constructor: &str| {
        let (head, premises) = constructor.split_once(':')?;
        let mut premises: Vec<&str> = premises.split("->").collect();
        // The last part is the conclusion.
        premises.pop();
        let first = |text: &str| text.split_whitespace().next().unwrap_or_default().to_string();
        Some((first(head), premises.into_iter().map(first).collect()))
    };
    constructors.filter_map(action).collect()
}

/// Removes nested comments, but keeps their line breaks.
pub(crate) fn without_comments(text: &str) -> String {
    let (mut code, mut depth, mut rest) = (String::new(), 0_usize, text);
    while let Some(character) = rest.chars().next() {
        let length = if rest.starts_with("(*") {
            depth += 1;
            2
        } else if rest.starts_with("*)") && depth > 0 {
            depth -= 1;
            2
        } else {
            if depth == 0 || character == '\n' {
                code.push(character);
            }
            character.len_utf8()
        };
        rest = &rest[length..];
    }
    code
}

#[test]
fn claims_without_proof_are_found() {
    let complaints = |text: &str| check_source(&File::new("proofs/coq/x.v", text)).len();
    let good = "(** Why. (* admit *) Axiom *)\nSection A.\nContext {C : c}.\nLemma admitted : x.\n";
    assert_eq!(complaints(good), 0);
    assert_eq!(complaints("(** *)\nLemma a : b.\nAdmitted.\n"), 1);
    assert_eq!(complaints("(** *)\nAxiom a : b.\nParameter c : d.\n"), 2);
    assert_eq!(complaints("(** *)\nContext {C : c}.\nSection A.\n"), 1);
    assert_eq!(complaints("Lemma a : b.\n"), 1);
}

#[test]
fn renamed_actions_guards_and_theorems_are_found() {
    let protocol = crate::source::read_file(PROTOCOL);
    let theorems = crate::source::read_file(THEOREMS);
    assert!(check_actions(&protocol).is_empty() && check_theorems(&protocol, &theorems).is_empty());
    let without = |what: &str| protocol.replace(what, "");
    assert_eq!(check_actions(&without("is_a_node n -> ")).len(), 5);
    assert_eq!(check_actions(&protocol.replace("| grant_vote", "| cast_vote")).len(), 1);
    assert_eq!(check_actions("").len(), 1);
    let weaker = theorems.replace("reachable s -> Protocol.log_matching s", "log_matching s");
    assert_eq!(check_theorems(&protocol, &weaker).len(), 1);
    let silent = theorems.replace("Print Assumptions applied_kept.\n", "");
    assert_eq!(check_theorems(&protocol, &silent).len(), 1);
    assert_eq!(check_theorems(&protocol, "").len(), 1);
}

#[test]
fn changed_actions_and_guards_of_clients_are_found() {
    let clients = crate::source::read_file(CLIENTS);
    let complaints = |old: &str, new: &str| check_clients(&clients.replace(old, new)).len();
    assert_eq!(check_clients(&clients), Vec::<String>::new());
    assert_eq!(complaints("request_is_new f r ->", ""), 2);
    assert_eq!(complaints("step s s' ->", "step s s' -> False ->"), 1);
    assert_eq!(complaints("round_is_new", "round_is_fresh"), 1);
    assert_eq!(complaints("| echo_round", "| confirm_round"), 1);
    assert_eq!(check_clients("").len(), 1);
}
