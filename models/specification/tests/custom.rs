//! Scenarios that carry properties.

use quorate_specification::custom::Properties;
use quorate_specification::{CheckedCluster, Scenario, carrying, frames, replay};

const NO_LEADER: &str = "\\* No election ends.\n\nP == \\A i \\in Server :\n  state[i] # Leader";

const PLAIN: &str = "scenario version=1\nsetting servers=3 network=faulty\nelect n2 {n3}\nend\n";

fn parse(text: &str) -> Properties {
    Properties::parse(text).expect("properties")
}

fn violated(text: &str) -> Option<(&'static str, String)> {
    let run = Scenario::parse(text).and_then(|scenario| replay(&scenario));
    let run = run.unwrap_or_else(|error| panic!("{error}\n{text}"));
    run.violation.map(|violation| (violation.property, violation.why))
}

#[test]
fn carried_formula_is_checked_and_stays_in_the_heading() {
    let text = carrying(PLAIN, &parse(NO_LEADER));
    let expected = ("P", "the formula is false for i = n2".to_owned());
    assert_eq!(violated(&text), Some(expected.clone()));
    let scenario = Scenario::parse(&text).expect("a scenario");
    assert_eq!(frames(&scenario).expect("a run").pop().expect("a frame").violated, [expected]);
    let again = Scenario::parse(&(scenario.heading().join("\n") + "\nend")).expect("a scenario");
    assert_eq!(again.properties(), scenario.properties());
}

#[test]
fn other_properties_replace_the_carried_ones_and_their_expectation() {
    let expecting = PLAIN.replace("end\n", "expect violated P\nend\n");
    assert!(Scenario::parse(&expecting).is_err());
    let text = carrying(&expecting, &parse(&format!("Earlier == FALSE\n{NO_LEADER}")));
    assert_eq!(violated(&text).expect("a violation").0, "P");
    assert_eq!(violated(&carrying(&text, &parse("Q == TRUE"))), None);
    assert!(carrying(&text, &Properties::default()).starts_with("scenario version=1\n"));
}

#[test]
fn errors_name_the_line_and_the_column_of_the_scenario() {
    let error = |text: &str| Scenario::parse(text).expect_err("an error").to_string();
    let text = carrying(PLAIN, &parse(NO_LEADER));
    let misspelt = error(&text.replace("state[", "stat["));
    assert!(misspelt.starts_with("line 7: column 5: "), "{misspelt}");
    let old = "line 4: a property; expected scenario version=2 in line 1";
    assert_eq!(error(&text.replace("version=2", "version=1")), old);
    assert!(error(&PLAIN.replace("version=1", "version=2")).starts_with("line 1: "));
}

#[test]
fn condition_that_is_never_checked_is_refused() {
    let text = "P == TRUE\nNoLeader(i) == state[i] # Leader";
    let refused = Properties::parse(text).expect_err("an error").to_string();
    assert!(refused.starts_with("line 2, column 1: `NoLeader` has parameters"), "{refused}");
    parse(&text.replace("NoLeader", "LOCAL NoLeader"));
    parse(&format!("{text}\nQ == \\A j \\in Server : NoLeader(j)"));
}

#[test]
fn formula_sees_the_true_indices_of_a_long_run() {
    let writes: String =
        (1..=150).map(|number| format!("propose n2 r{number}\nsettle\n")).collect();
    let long = PLAIN.replace("end\n", &format!("settle\n{writes}end\n"));
    let text = carrying(&long, &parse(r"P == \A i \in Server : commitIndex[i] < 150"));
    assert_eq!(violated(&text).expect("a violation").1, "the formula is false for i = n2");
}

#[test]
fn skipped_evaluations_hide_no_violation() {
    let actions = "settle\npropose n2 r1\nsettle\ncrash n3 keep=0\npropose n2 r2\nsettle\nend\n";
    let script = PLAIN.replace("end\n", actions);
    // Each formula fails for several actions in a row, and holds before and after them.
    for formula in [
        r"P == \A i, j \in Server : log[i] = log[j]",
        r"P == \A i \in Server : IsPrefix(committed, durableLog[i]) /\ log[i] = durableLog[i]",
        r"P == \A i \in Server : commitIndex[i] = Len(committed)",
    ] {
        let properties = parse(formula);
        let scenario = Scenario::parse(&carrying(&script, &properties)).expect("a scenario");
        let plain = replay(&Scenario::parse(&script).expect("a scenario")).expect("a run");

        let mut cluster = CheckedCluster::begin(&scenario).cluster().clone();
        let mut expected = vec![false];
        for performed in &plain.performed {
            cluster.perform(&performed.parameters, &performed.action).expect("possible");
            expected.push(properties.check_state(&cluster).is_err());
        }
        assert!(expected.windows(2).any(|pair| pair == [true, true]), "{formula}");
        assert!(expected.windows(2).any(|pair| pair == [true, false]), "{formula}");

        let frames = frames(&scenario).expect("a run");
        let found: Vec<bool> = frames.iter().map(|frame| !frame.violated.is_empty()).collect();
        assert_eq!(found, expected, "{formula}");
    }
}
