//! Tests that a quantifier over many integers has its plain value, whatever was evaluated before.

use crate::long_logs;
use crate::runs::setup;
use fastrand::Rng;
use quorate_cluster::Cluster;
use quorate_formula::Evaluation;

fn evaluate(text: &str) -> Result<Evaluation, String> {
    long_logs::evaluate(text, &Cluster::new(&setup()))
}

#[track_caller]
fn assert_holds(expression: &str) {
    assert!(evaluate(&format!("P == {expression}")).expect("a value").holds, "{expression}");
}

fn listed(numbers: &[i64]) -> String {
    Vec::from_iter(numbers.iter().map(i64::to_string)).join(", ")
}

#[test]
fn one_quantifier_has_the_plain_value_for_each_of_many_sets() {
    for seed in 0..200 {
        let mut rng = Rng::with_seed(seed);
        let marked = [rng.i64(-2..60), rng.i64(20..60)];
        // The sets begin at different numbers, grow and shrink, and some have a gap.
        let mut sets = Vec::new();
        let mut unmarked = Vec::new();
        for number in 1..=12 {
            let range = rng.i64(-1..=1)..rng.i64(10..50);
            let gap = rng.choice([marked[0], 100]).expect("a choice");
            let set = Vec::from_iter(range.filter(|element| *element != gap));
            if !set.iter().any(|element| marked.contains(element)) {
                unmarked.push(number);
            }
            sets.push(format!("{{{}}}", listed(&set)));
        }

        let set = format!("<<{}>>[k]", sets.join(", "));
        let marked = listed(&marked);
        let unmarked = listed(&unmarked);
        for quantifier in [
            format!(r"\A m \in {set} : m \notin {{{marked}}}"),
            format!(r"~\E m \in {set} : m \in {{{marked}}}"),
        ] {
            assert_holds(&format!(r"{{k \in 1..12 : {quantifier}}} = {{{unmarked}}}"));
        }
    }
}

#[test]
fn every_way_to_read_an_outer_variable_counts() {
    let spellings_of_m_equals_k = [
        "m = k",
        "~(m # k)",
        r"TRUE /\ m = k",
        "TRUE => m = k",
        "IF m = k THEN TRUE ELSE FALSE",
        r"m \in {k}",
        "m = [field |-> k].field",
        r"\E n \in {k} : m = n",
        r"\E n \in {m} : n = k",
        "LET Is(n) == n = k IN Is(m)",
    ];
    // The first value of `k` leaves the quantifier undecided over its whole range.
    for body in spellings_of_m_equals_k {
        assert_holds(&format!(r"{{k \in -25..25 : \E m \in -20..20 : {body}}} = -20..20"));
    }

    // An outer variable need not be a number.
    assert_holds(r"Cardinality({s \in {{-5}, {5}} : \E m \in 1..20 : m \in s}) = 1");
}

#[test]
fn two_quantifiers_over_one_range_are_independent() {
    assert_holds(r"(\A m \in 1..20 : m > 0) /\ ~(\A m \in 1..20 : m > 1)");
}

#[test]
fn a_longer_range_still_has_its_counterexample_and_its_error() {
    let violated = evaluate(r"P == \A n \in 1..40 : \A m \in 1..n : m # 30").expect("a value");
    let values = Vec::from_iter(violated.bindings.iter().map(|(_, value)| value.as_str()));
    assert_eq!(values, ["30", "30"]);

    let error = evaluate(r"P == \A n \in 1..40 : \A m \in 1..n : 20 \div (30 - m) = 0");
    assert!(error.unwrap_err().starts_with("for n = 30, m = 30: the divisor is 0"));
}
