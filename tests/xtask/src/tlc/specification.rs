//! Checks the finite models of `Raft.tla`, and ties that module to the proof.

use super::exporter::Exporter;
use super::file_stems;
use super::runner::{MODULES, Report, Search, Tlc, Verdict, source};
use crate::numbers::grouped;
use crate::workspace_root;

/// The model that consists of scripted runs. It has a module of its own.
pub(super) const SCRIPTS: &str = "Counterexamples";

/// The models that take seconds.
pub(super) const QUICK_MODELS: [&str; 3] = [SCRIPTS, "MCJoint", "MCReads"];

/// The model that must have as many states as the abstract protocol in Rust.
const COUNTED_MODEL: &str = "MCCount";

/// Its bounds for the exporter: servers, initial voters, terms and entries.
const COUNTED_BOUNDS: [&str; 4] = ["2", "1", "2", "2"];

/// Returns the names of all models, including those that a user has added.
pub(super) fn models() -> Result<Vec<String>, String> {
    let mut names = file_stems(&workspace_root().join(MODULES), ".cfg")?;
    names.retain(|name| name.starts_with("MC") || name == SCRIPTS);
    Ok(names)
}

/// The configuration of a model, which ends with its invariants.
pub(super) struct Config {
    /// The text before the invariants.
    pub(super) bounds: String,
    pub(super) invariants: Vec<String>,
}

impl Config {
    pub(super) fn read(model: &str) -> Result<Config, String> {
        Config::parse(&source(&format!("{model}.cfg"))?).ok_or_else(|| {
            format!(
                "{model}.cfg does not end with its invariants; expected all of them on the last \
                 line, such as: INVARIANTS ElectionSafety LogMatching"
            )
        })
    }

    fn parse(text: &str) -> Option<Config> {
        let (bounds, last_line) = text.trim_end().rsplit_once('\n')?;
        let mut words = last_line.split_whitespace();
        if !matches!(words.next(), Some("INVARIANT" | "INVARIANTS")) {
            return None;
        }

        // A report must not call the words of a comment satisfied.
        let names = words.take_while(|word| !word.starts_with(['\\', '(']));
        let invariants = Vec::from_iter(names.map(String::from));
        if invariants.is_empty() {
            return None;
        }
        Some(Config { bounds: format!("{bounds}\n"), invariants })
    }
}

/// Returns the search of a model with the unchanged specification.
pub(super) fn search(model: &str) -> Result<Search<'_>, String> {
    Ok(Search {
        name: model,
        module: if model == SCRIPTS { SCRIPTS } else { "MCRaft" },
        config: source(&format!("{model}.cfg"))?,
        other_module: None,
        is_long: !QUICK_MODELS.contains(&model),
    })
}

/// Returns the number of states of a search that has found no error.
pub(super) fn states(Report { verdict, log, .. }: Report) -> Result<u64, String> {
    match verdict {
        Verdict::Holds { states } => Ok(states),
        Verdict::Violated { property } => Err(format!("VIOLATED {property}; see {log}")),
        Verdict::Deadlock => Err(format!("a state has no successor; see {log}")),
    }
}

/// Checks a model. Returns its number of states, and a description of what holds in them.
pub(super) fn check(tlc: &Tlc, model: &str) -> Result<(u64, String), String> {
    let invariants = Config::read(model)?.invariants.join(", ");
    let states = states(tlc.run(&search(model)?)?)?;
    Ok((states, format!("{} states satisfy {invariants}", grouped(states as f64))))
}

/// Tests a model. One model must also have as many states as the abstract protocol in Rust.
pub(super) fn must_hold(tlc: &Tlc, model: &str) -> Result<String, String> {
    let (states, finding) = check(tlc, model)?;
    if model != COUNTED_MODEL {
        return Ok(finding);
    }

    let in_rust = Exporter::build()?.count(COUNTED_BOUNDS)?;
    if in_rust != states {
        return Err(format!("Raft.tla has {states} states, but the Rust version has {in_rust}"));
    }
    Ok(format!("{finding}; the Rust version has as many"))
}

/// Tests that TLC's refutation of each kind of formula is a verdict, and that `TypeOK` can fail.
pub(super) fn false_formulas_must_be_violated(tlc: &Tlc) -> Result<String, String> {
    const MODEL: &str = "MCJoint";
    const FALSE_FORMULAS: &str = "NoVote == [][votes' = votes]_vars\nSomeVote == <>(votes # {})";

    let raft = source("Raft.tla")?.replace("Spec ==", &format!("{FALSE_FORMULAS}\nSpec =="));
    // A negative term has the wrong type.
    let raft = raft.replace("Max({@, t})", "0 - t");
    let bounds = Config::read(MODEL)?.bounds.replace("MaxLog = 3", "MaxLog = 0");

    for (keyword, name) in
        [("INVARIANT", "TypeOK"), ("PROPERTY", "NoVote"), ("PROPERTY", "SomeVote")]
    {
        let report = tlc.run(&Search {
            name: &format!("{MODEL}-false-{name}"),
            config: format!("{bounds}{keyword} {name}\n"),
            other_module: Some(("Raft", &raft)),
            ..search(MODEL)?
        })?;
        if !matches!(report.verdict, Verdict::Violated { .. }) {
            return Err(format!("expected a violation of {name}; see {}", report.log));
        }
    }
    Ok("violated, as expected".to_owned())
}

/// Returns the definition of an action in the text of `Raft.tla`. It ends at an empty line.
pub(super) fn definition<'a>(raft: &'a str, action: &str) -> Option<&'a str> {
    let start = raft.find(&format!("\n{action}("))?;
    raft[start + 1..].split("\n\n").next()
}

/// Returns the name of the guard in a line of a definition, if it has one.
pub(super) fn guard_name(line: &str) -> Option<&str> {
    line.split_once(" \\* ").map(|(_, name)| name)
}

/// Returns the disjuncts of `Next`, each as its quantifiers and the name of its operator.
#[cfg(test)]
fn disjuncts(raft: &str) -> Vec<(&str, &str)> {
    let (_, rest) = raft.split_once("\nNext ==").unwrap();
    let (next, _) = rest.split_once("\n\n").unwrap();
    next.split("\\/").skip(1).map(split_at_operator).collect()
}

/// Splits a formula such as `\E x \in S : Operator(x)` into its quantifiers and the operator's name.
#[cfg(test)]
fn split_at_operator(formula: &str) -> (&str, &str) {
    let (quantifiers, call) = formula.rsplit_once(':').unwrap_or(("", formula));
    (quantifiers, call.split('(').next().unwrap().trim())
}

/// Returns the actions of `Next`, each with the names of its guards.
#[cfg(test)]
pub(super) fn actions(raft: &str) -> Vec<(&str, Vec<&str>)> {
    let mut actions = Vec::new();
    for (_, mut action) in disjuncts(raft) {
        // Such an operator only chooses the remaining arguments of an action.
        if action.ends_with("Step") {
            let (_, rest) = raft.split_once(&format!("\n{action}")).unwrap();
            let (body, _) = rest.split_once("\n\n").unwrap();
            (_, action) = split_at_operator(body);
        }
        let guards = definition(raft, action).unwrap().lines().filter_map(guard_name);
        actions.push((action, guards.collect()));
    }
    actions
}

#[cfg(test)]
mod tests {
    use super::{Config, actions, disjuncts, source};
    use crate::workspace_root;
    use std::fs;

    /// The guards of the proof that `Raft.tla` satisfies by construction, or within another guard.
    const IMPLIED_GUARDS: [&str; 7] = [
        "log_ends",
        "index_is_next",
        "configuration_stays",
        "votes_were_cast",
        "all_acknowledged",
        "index_not_after_chosen",
        "all_echoed",
    ];

    /// The actions of the proof that only record write requests and their replies.
    const OMITTED_ACTIONS: [&str; 3] = ["append_write", "answer_write", "refuse_request"];

    fn first_word(text: &str) -> &str {
        text.split_whitespace().next().unwrap()
    }

    fn camel_case(name: &str) -> String {
        name.split('_').map(|word| word[..1].to_uppercase() + &word[1..]).collect()
    }

    #[test]
    fn actions_and_guards_have_the_names_of_the_proof() {
        let files = ["proofs/replication.epr", "proofs/clients.epr"];
        let proof = files.map(|file| fs::read_to_string(workspace_root().join(file)).unwrap());
        let mut proved = Vec::new();
        for rest in proof.iter().flat_map(|text| text.split("\n(action ").skip(1)) {
            let action = rest.split("\n\n").next().unwrap();
            if OMITTED_ACTIONS.contains(&first_word(action)) {
                continue;
            }
            let mut guards = Vec::from_iter(action.split("(guard ").skip(1).map(first_word));
            guards.retain(|guard| !IMPLIED_GUARDS.contains(guard));
            proved.push((camel_case(first_word(action)), guards));
        }

        let raft = source("Raft.tla").unwrap();
        let stated = actions(&raft).into_iter().map(|(name, guards)| (name.to_owned(), guards));
        assert_eq!(Vec::from_iter(stated), proved);
        assert!(!proved.is_empty());
    }

    /// TLC calls a step just `Next` if a quantifier of its disjunct ranges over a variable.
    #[test]
    fn the_quantifiers_of_next_range_over_constants() {
        let raft = source("Raft.tla").unwrap();
        for (quantifiers, operator) in disjuncts(&raft) {
            for rest in quantifiers.split("\\in ").skip(1) {
                let set = first_word(rest).trim_end_matches(',');
                let constants = ["Server", "Term", "Command", "Config", "Read", "Round"];
                assert!(constants.contains(&set), "{operator} ranges over {set}");
            }
        }
    }

    #[test]
    fn only_the_invariants_of_a_configuration_are_reported() {
        let invariants = |end: &str| {
            let config = Config::parse(&format!("SPECIFICATION Spec\n{end}\n"))?;
            Some(config.invariants.join(" "))
        };
        for end in ["INVARIANTS A B", "INVARIANT A B\r\n", r"INVARIANTS A B \* not C"] {
            assert_eq!(invariants(end).as_deref(), Some("A B"), "{end}");
        }
        for end in ["", "INVARIANTS", "INVARIANTS A\nSYMMETRY Servers", r"\* INVARIANTS A"] {
            assert_eq!(invariants(end), None, "{end}");
        }
    }
}
