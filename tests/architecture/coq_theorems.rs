//! Pins the statements of the Coq theorems.
//!
//! Coq also accepts a theorem with a weaker conclusion or another premise, and `Print Assumptions`
//! shows neither. So each statement must equal its copy in [`PINNED`]. The copy includes the
//! variables and notations of the enclosing sections, because a variable can be a premise.

use crate::names_coq::without_comments;
use crate::source::File;

/// The expected statements, with one paragraph for each source file.
pub(crate) const PINNED: &str = "tests/architecture/coq_theorems.txt";

/// Checks that the sources have exactly the pinned theorems.
pub(crate) fn check(sources: &[File], pinned: &str) -> Vec<String> {
    let mut expected: Vec<String> = pinned.split("\n\n").map(on_one_line).collect();
    let mut complaints = Vec::new();
    for file in sources {
        let statements = statements(&file.text);
        if statements.is_empty() {
            continue;
        }
        let path = &file.path;
        let paragraph = format!("{path}\n{}", statements.join("\n"));
        if !expected.contains(&on_one_line(&paragraph)) {
            complaints.push(format!(
                "{path}:1: the theorems differ from {PINNED}; to change them, pin\n{paragraph}"
            ));
        }
        expected.retain(|paragraph| first_word(paragraph) != path);
    }

    for paragraph in &expected {
        let path = first_word(paragraph);
        complaints.push(format!("{path}:1: no theorems; {PINNED} has some"));
    }
    complaints
}

/// Returns the theorems, the declarations in their scope, and the commands that print their axioms.
fn statements(text: &str) -> Vec<String> {
    let code = on_one_line(&without_comments(text)) + " ";
    let mut statements = Vec::new();
    // Declarations that no theorem has followed yet, with the depth of their section.
    let mut declarations: Vec<(usize, &str)> = Vec::new();
    let mut depth = 0_usize;

    for sentence in code.split_inclusive(". ").map(str::trim) {
        match first_word(sentence.trim_start_matches("#[local] ").trim_start_matches("Local ")) {
            "Section" | "Module" => depth += 1,
            "End" => {
                depth = depth.saturating_sub(1);
                declarations.retain(|(declared_at, _)| *declared_at <= depth);
            }
            "Context" | "Let" | "Notation" => declarations.push((depth, sentence)),
            "Theorem" => {
                statements.extend(declarations.drain(..).map(|(_, declaration)| declaration));
                statements.push(sentence);
            }
            "Print" => statements.push(sentence),
            _ => {}
        }
    }
    statements.into_iter().map(String::from).collect()
}

fn on_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn first_word(text: &str) -> &str {
    text.split_whitespace().next().unwrap_or_default()
}

#[test]
fn only_changes_of_a_statement_are_found() {
    let source = "Section A. Context (n : nat).\nSection B. Context (m : nat). End B.\n\
                  Theorem t : p n -> q n.\nProof. auto. Qed.\nEnd A.\nPrint Assumptions t.\n";
    let pinned = "A.v\nContext (n : nat).\nTheorem t :\n  p n -> q n.\nPrint Assumptions t.\n";
    let complaints = |old: &str, new: &str| {
        assert!(source.contains(old), "{old}");
        check(&[File::new("A.v", &source.replace(old, new))], pinned).len()
    };

    assert_eq!(complaints("auto", "tauto"), 0);
    assert_eq!(complaints("-> ", "->\n  (* Why. *) "), 0);
    assert_eq!(complaints("(m : nat)", "(m : False)"), 0);

    assert_eq!(complaints("q n", "True"), 1);
    assert_eq!(complaints("p n", "False -> p n"), 1);
    assert_eq!(complaints("End B.", "End B. Context (absurd : False)."), 1);
    assert_eq!(complaints("End B.", "End B. Local Notation q := p."), 1);
    assert_eq!(complaints("Theorem", "Lemma"), 1);
    assert_eq!(complaints("Print Assumptions t.", ""), 1);
    assert_eq!(complaints(source, ""), 1);
}
