//! Pins the translation of each construct, and the refusal of those that have none.

use crate::declarations::file;
use crate::formulas::{Printed, expression};
use quorate_proofs::ast::Description;

/// Returns the sample description with more declarations.
fn sample_with(forms: &str) -> Description {
    quorate_proofs::parse(&format!("{}{forms}", include_str!("sample.epr"))).unwrap()
}

/// Prints a formula, which may also use the propositions `p`, `q`, `r` and the terms `a`, `b`, `c`.
fn print(formula: &str) -> Printed {
    let description = sample_with(&format!(
        r#"(static p () Bool "P.") (static q () Bool "Q.") (static r () Bool "R.")
           (update tested ((a node) (b node) (c node)) "The formula." {formula})"#
    ));
    expression(&description, &description.definition("tested").unwrap().body)
}

#[track_caller]
fn assert_prints(formula: &str, expected: &str) {
    assert_eq!(print(formula).as_deref(), Ok(expected));
}

#[test]
fn each_kind_of_declaration_is_printed() {
    assert_eq!(file(&sample_with("")).unwrap(), include_str!("Sample.v"));
}

#[test]
fn connectives_keep_their_order_and_nesting() {
    assert_prints("(=> true false)", "(True -> False)");
    assert_prints("(and p q r)", r"((p) /\ (q) /\ (r))");
    assert_prints("(or p q r)", r"((p) \/ (q) \/ (r))");
    assert_prints("(not (and (or p q) r))", r"(~ (((p) \/ (q)) /\ (r)))");
    assert_prints("(=> (=> p q) r)", "(((p) -> (q)) -> (r))");
}

#[test]
fn empty_lists_are_neutral() {
    assert_prints("(and)", "True");
    assert_prints("(or)", "False");
    assert_prints("(forall () p)", "(p)");
    assert_prints("(exists () p)", "(p)");
}

#[test]
fn quantifiers_end_with_their_bodies() {
    assert_prints("(=> (forall ((n node)) p) q)", "((forall (n : node), (p)) -> (q))");
    assert_prints(
        "(exists ((n node) (i index)) p)",
        "(exists (n : node) (i : Datatypes.nat), (p))",
    );
}

#[test]
fn symbols_and_definitions_get_their_states() {
    assert_prints("(tle (seen a) (seen' b))", "(Peano.le (seen Now a) (seen Next b))");
    assert_prints("(behind a (seen' b))", "(behind Now a (seen Next b))");
    assert_prints("(learn a t0)", "(learn Now Next a (0))");

    let sample = sample_with("");
    let primed = sample.claim("third").unwrap().formula.after();
    assert_eq!(expression(&sample, &primed).unwrap(), "(behind Next (origin) (0))");
}

#[test]
fn terms_are_equal_and_formulas_equivalent() {
    assert_prints("(= a b)", "(a = b)");
    assert_prints("(= (seen a) t0)", "((seen Now a) = (0))");
    assert_prints("(= (up a) p)", "((up Now a) <-> (p))");
    assert_prints("(= (behind a t0) p)", "((behind Now a (0)) <-> (p))");
    assert_prints("(= (= a b) true)", "((a = b) <-> True)");
}

#[test]
fn a_choice_becomes_two_cases() {
    assert_prints("(ite p q r)", r"(((p) /\ (q)) \/ ((~ (p)) /\ (r)))");
    assert_prints("(= (ite p q r) q)", r"((((p) /\ (q)) \/ ((~ (p)) /\ (r))) <-> (q))");
    assert_prints("(= a (ite p b c))", r"(((p) /\ (a = b)) \/ ((~ (p)) /\ (a = c)))");
    assert_prints(
        "(= q (ite p r true))",
        r"(((p) /\ ((q) <-> (r))) \/ ((~ (p)) /\ ((q) <-> True)))",
    );
    assert_prints(
        "(= a (ite p a (ite q b c)))",
        r"(((p) /\ (a = a)) \/ ((~ (p)) /\ (((q) /\ (a = b)) \/ ((~ (q)) /\ (a = c)))))",
    );
}

#[test]
fn a_choice_of_terms_is_refused_elsewhere() {
    for formula in ["(up (ite p a b))", "(= (ite p a b) c)", "(behind (ite p a b) t0)"] {
        assert!(print(formula).unwrap_err().starts_with("ite: "), "{formula}");
    }
}

#[test]
fn nothing_ranges_over_truth_values() {
    for form in [
        r#"(static x (Bool) node "A static symbol.")"#,
        r#"(state x (Bool) node "A state symbol.")"#,
        r#"(define holds ((x Bool)) "A definition." x)"#,
        r#"(action set ((x Bool)) "An action." (modifies done) (update (= done' x)))"#,
        "(init quantified (exists ((x Bool)) x))",
    ] {
        assert!(file(&sample_with(form)).unwrap_err().starts_with("x: ranges over Bool"), "{form}");
    }
}
