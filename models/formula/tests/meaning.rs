//! The meaning of chosen formulas, and what an evaluation reports.

use crate::runs::{run, setup};
use quorate_cluster::{Cluster, Entry};
use quorate_core::{Follower, Index, Payload, Role, Term};
use quorate_formula::{Error, Evaluation, Module, Step, View};

/// Returns a cluster in which n2 has term 2 and two entries.
pub(crate) fn cluster() -> Cluster {
    let mut cluster = Cluster::new(&setup());
    let state = &mut cluster.servers[1].state;
    state.current_term = Term(2);
    state.log =
        [1, 2].map(|term| Entry { term: Term(term), payload: Payload::NoOp }).into_iter().collect();
    cluster
}

/// Evaluates the only property of a text.
pub(crate) fn evaluate(text: &str) -> Result<Evaluation, Error> {
    let module = Module::parse(text)?;
    let [formula] = module.properties() else { panic!("not one property: {text}") };
    formula.check_state(&View::of(&cluster()))
}

fn holds(text: &str) -> bool {
    evaluate(text).unwrap_or_else(|error| panic!("{text}\n{error}")).holds
}

#[test]
fn operators_have_the_values_of_tla() {
    for fact in [
        r"1 + 2 * 3 = 7 /\ 5 - 2 - 1 = 2 /\ 5 - 2 + 1 = 4 /\ 2 * 3 % 4 = 2",
        r"-7 \div 2 = -3 /\ (-7) \div 2 = -4 /\ -7 % 2 = 1",
        r"~ 1 = 2 /\ TRUE",
        r"FALSE /\ FALSE => FALSE",
        r"1..1+2 = {3, 2, 1, 1} /\ 2..1 = {}",
        r"{x + y : x \in 1..2, y \in {10, 20}} = {11, 12, 21, 22}",
        r"{x * y : x, y \in 1..2} = {1, 2, 4}",
        r"\A x \in {1} : {x \in {1}} = {TRUE}",
        r"(CHOOSE x \in 1..9 : x * x > 10) = 4",
        r"(CASE 1 > 2 -> 1 [] 2 > 1 -> 2) = 2",
        r"0 \in Nat /\ ~(-1 \in Nat) /\ -1 \in Int /\ BOOLEAN = {TRUE, FALSE}",
        r"SubSeq(<<1>>, 7, 6) = <<>> /\ SUBSET {} = {{}}",
        r"DOMAIN log = Server /\ currentTerm # durableTerm /\ commitIndex = [i \in Server |-> 0]",
        r"\E i \in Server : log[i] = <<[term |-> 1, value |-> NoOp], [value |-> NoOp, term |-> 2]>>",
        r"LET e == <<>>[1] Second(a, b) == b IN Second(e, TRUE)",
        r"LET Max(S) == 0 committed == 1 IN Max({1}) < committed",
        r"VotersOf(NoOp) = {}",
    ] {
        assert!(holds(&format!("P == {fact}")), "{fact}");
        assert!(!holds(&format!("P == ~({fact})")), "{fact}");
    }
}

#[test]
fn alignment_decides_where_an_item_ends() {
    assert!(!holds("P == /\\ \\/ TRUE\n        \\/ TRUE\n     /\\ FALSE"));
    assert!(holds("P == \\/ /\\ FALSE\n        /\\ TRUE\n     \\/ TRUE"));
    assert!(holds("P == /\\ FALSE\n     /\\ TRUE\n     => FALSE"));
    assert!(!holds("P == /\\ FALSE\n     /\\ TRUE\n      => FALSE"));
    assert!(!holds("P == /\\ \\A x \\in {} : TRUE\n     /\\ FALSE"));
    assert!(holds("P == /\\ \\A x \\in {} : TRUE\n        /\\ FALSE"));
}

#[test]
fn files_mean_the_same_as_people_save_them() {
    let plain = "P ==\n    /\\ \\A i \\in Server :\n        currentTerm[i] <= 1\n    /\\ TRUE\n";
    let expected = evaluate(plain).expect("valid");
    assert!(!expected.holds);
    let module = format!(
        "Notes, with \"quotes\".\n---- MODULE m ----\nEXTENDS Naturals,\n  raft\nVARIABLES log, state\n\
         CONSTANT Server\n(* a (* nested *) é\nQ == FALSE *)\n-----\n{plain}=====\n\\* History\nQ = 1"
    );
    for text in [
        module,
        format!("\u{feff}{}", plain.replace('\n', "\r\n")),
        plain.replace("    ", "\t"),
        plain.replace(' ', "\u{a0}"),
        plain
            .replace("==", "≜")
            .replace("/\\", "∧")
            .replace("\\A", "∀")
            .replace("\\in", "∈")
            .replace("<=", "≤"),
    ] {
        let Evaluation { holds, bindings, .. } = evaluate(&text).expect(&text);
        assert_eq!((holds, &bindings), (false, &expected.bindings), "{text}");
    }
}

#[test]
fn only_conditions_without_parameters_and_steps_are_properties() {
    let text = "N == 1\nLOCAL L == FALSE\nHelper(i) == log[i] = <<>>\nGrows(x) == x' >= x\n\
                Inv == L \\/ N = 1 \\* why\n Step(i) == Grows(commitIndex[i])";
    let module = Module::parse(text).expect("valid");
    let found = module
        .properties()
        .iter()
        .map(|one| (one.name(), one.is_step(), one.position().line, one.text()));
    let expected = [
        ("Inv", false, 5, r"Inv == L \/ N = 1"),
        ("Step", true, 6, "Step(i) == Grows(commitIndex[i])"),
    ];
    assert_eq!(found.collect::<Vec<_>>(), expected);
    assert!(Module::parse("").expect("valid").properties().is_empty());
}

fn bindings(evaluation: &Evaluation) -> String {
    let all = evaluation.bindings.iter().map(|(name, value)| format!("{name} = {value}"));
    all.collect::<Vec<_>>().join("; ")
}

#[test]
fn violations_name_their_values() {
    for (formula, expected) in [
        (r"\A i \in Server : \A n \in DOMAIN log[i] : log[i][n].term < 2", "i = n2; n = 2"),
        (
            r"TRUE /\ \A i \in Server : currentTerm[i] > 0 => \A e \in Range(log[i]) : FALSE",
            "i = n2; e = [term |-> 1, value |-> NoOp]",
        ),
        (
            r"~\E S \in SUBSET Server, r \in {Leader} : Cardinality(S) = 2",
            "S = {n1, n2}; r = Leader",
        ),
        (
            r"\A f \in {votedFor}, s \in {<<TRUE>>} : FALSE",
            "f = (n1 :> Nil @@ n2 :> Nil @@ n3 :> Nil); s = <<TRUE>>",
        ),
        (r"\E i \in Server : \A j \in Server : FALSE", ""),
    ] {
        assert_eq!(bindings(&evaluate(&format!("P == {formula}")).expect("a value")), expected);
    }
    let module =
        Module::parse("Same(me) == UNCHANGED <<currentTerm[me], state[me]>>").expect("valid");
    let samples = run(0);
    let mut evaluations = samples.iter().map(|sample| {
        (sample.acting + 1, module.properties()[0].check_step(&sample.step()).expect("a value"))
    });
    let (acting, violated) =
        evaluations.find(|(_, evaluation)| !evaluation.holds).expect("an election");
    assert_eq!(bindings(&violated), format!("me = n{acting}"));
}

#[test]
fn violations_name_the_innermost_conjunct() {
    for (text, expected) in [
        (r"P == 1 > 2 /\ FALSE", Some("`1 > 2` in line 1")),
        (
            "F(x) == /\\ TRUE\n        /\\ x (* why *) > 2\nP == TRUE /\\ F(1)",
            Some("`x > 2` in line 2"),
        ),
        (r"P == \A x \in {1} : TRUE => x = 1 /\ (x = 2)", Some("`(x = 2)` in line 1")),
        (r"P == FALSE \/ (TRUE /\ FALSE)", None),
    ] {
        assert_eq!(evaluate(text).expect(text).conjunct.as_deref(), expected);
    }
}

#[test]
fn until_fails_where_its_condition_is_true() {
    let module =
        Module::parse("\n\nLong(i) == Len(log[i]) > 1\nThird(i) == log[i][3]").expect("valid");
    let check = |text| module.until(text)?.check_state(&View::of(&cluster()));
    assert_eq!(bindings(&check(r"\E i \in Server : Long(i)").expect("a value")), "i = n2");
    assert!(check(r"\A i \in Server : Long(i)").expect("a value").holds);
    for (text, column) in [
        (r"\E i \in Server : Third(i).term = 1", 19),
        ("Long(1)", 1),
        ("1 + 1", 3),
        ("restarted", 1),
        ("TRUE TRUE", 6),
        ("", 1),
    ] {
        let position = check(text).expect_err(text).position;
        assert_eq!((position.line, position.column), (1, column), "{text}");
    }
}

#[test]
fn premises_are_recorded_for_each_implication() {
    let text = "Rule(t) == t > 1 => TRUE\nUnused(x) == x\n\
                P == \\A i \\in Server : LET U == TRUE => TRUE IN\n\
                (state[i] = Leader => TRUE) /\\ Rule(0) /\\ Rule(currentTerm[i])";
    let module = Module::parse(text).expect("valid");
    let places = module.properties()[0].implications().iter().map(|at| (at.line, at.column));
    assert_eq!(places.collect::<Vec<_>>(), [(4, 20), (1, 18)]);
    assert_eq!(evaluate(text).expect("a value").premises, 0b10);
}

#[test]
fn a_file_may_have_its_own_leader() {
    for text in [
        "leader == 1\nP == leader = 1",
        "leader(i) == state[i] = Leader\nP == \\A i \\in Server : ~leader(i)",
        "Twice(leader) == 2 * leader\nP == Twice(1) = 2",
        r"P == \A leader \in Server : state[leader] = Follower",
        "P == LET leader == 1 IN leader = 1",
        "P == [leader |-> 1].leader = 1",
    ] {
        assert!(holds(text), "{text}");
    }
}

#[test]
fn only_a_formula_that_reads_leader_judges_a_step_that_changes_nothing_else() {
    let servers = cluster().servers;
    let before = &servers[1];
    let mut after = before.clone();
    let leader = Some(servers[0].state.id);
    after.state.role = Role::Follower(Follower { leader, ..Follower::default() });

    let step = Step::new(before, &after, false, servers.len(), &[]);
    let passes = |text| {
        let module = Module::parse(text).expect("valid");
        module.properties()[0].check_step(&step).expect("a value").holds
    };
    assert!(!passes("P(i) == leader'[i] = leader[i]"));
    assert!(passes("P(i) == currentTerm'[i] > currentTerm[i]"));
    assert!(passes("P(leader) == currentTerm'[leader] > currentTerm[leader]"));
}

#[test]
fn a_snapshot_beyond_the_committed_entries_is_an_error() {
    let mut cluster = cluster();
    cluster.servers[1].state.log.compact(Index(1));
    let module = Module::parse(r"P == \A i \in Server : Len(log[i]) < 9").expect("valid");
    let error = module.properties()[0].check_state(&View::of(&cluster)).expect_err("unknown");
    assert!(error.message.starts_with("for i = n2: the log of n2 is unknown"), "{error}");
    let variables = View::of(&cluster).variables();
    let shown =
        |wanted| variables.iter().find(|(name, _)| *name == wanted).expect("known").1.to_string();
    assert_eq!(shown("log"), "(n1 :> <<>> @@ n3 :> <<>>)");
    assert_eq!(shown("currentTerm"), "(n1 :> 0 @@ n2 :> 2 @@ n3 :> 0)");
}

#[test]
fn the_examples_hold_in_random_runs() {
    let safety = Module::parse(include_str!("../examples/safety.tla")).expect("valid");
    let typical = Module::parse(include_str!("../examples/typical.tla")).expect("valid");
    assert_eq!((safety.properties().len(), typical.properties().len()), (16, 7));
    for sample in (0..8).flat_map(run) {
        let has_changed =
            sample.after.servers.iter().any(|server| server.state.log.last_membership().is_some());
        let typical = typical.properties().iter().filter(|_| !has_changed);
        for formula in safety.properties().iter().chain(typical) {
            let state = formula.check_state(&View::of(&sample.after)).expect("a value");
            let step = formula.check_step(&sample.step()).expect("a value");
            assert!(state.holds && step.holds, "{}: {state:?} {step:?}", formula.name());
        }
    }
}
