//! Compares the evaluator with the naive one on random formulas, and tests what searches rely on.

use crate::generator::{Generator, Term};
use crate::naive::{Naive, Variables, variables};
use crate::runs::{Sample, run};
use quorate_cluster::{Cluster, Permute};
use quorate_core::ServerId;
use quorate_formula::{Formula, Module, View};
use std::collections::BTreeMap;

fn samples() -> Vec<Sample> {
    let samples: Vec<Sample> = (0..8).flat_map(run).collect();
    let states =
        || samples.iter().flat_map(|sample| &sample.after.servers).map(|server| &server.state);
    assert!(states().any(|state| state.log.snapshot().last.index.0 > 1));
    assert!(states().any(|state| state.configuration().is_joint()));
    assert!(samples.iter().any(|sample| sample.restarted));
    samples
}

fn parsed(head: &str, term: &Term) -> Option<Formula> {
    let text = format!("{head} ==\n{}", term.text);
    let module = Module::parse(&text).unwrap_or_else(|error| panic!("{text}\n{error}"));
    module.properties().first().cloned()
}

/// Checks that errors, violations and successes are all frequent.
fn assert_varied(results: &[Option<bool>]) {
    for result in [None, Some(false), Some(true)] {
        let count = results.iter().filter(|other| **other == result).count();
        assert!(count * 20 > results.len(), "{result:?}: {count} of {}", results.len());
    }
}

#[test]
fn invariants_have_the_naive_value_under_all_names() {
    let samples = samples();
    let rotated = |id: ServerId| ServerId::new(id.get() % 3 + 1).expect("not zero");
    let states = samples.iter().map(|sample| &sample.after).step_by(7);
    let mut states: Vec<_> =
        states.map(|state| (state, state.permute(&rotated), variables(state))).collect();
    let (mut rng, mut results) = (fastrand::Rng::with_seed(1), Vec::new());
    for seed in 0..1500 {
        let term = Generator::formula(seed, false);
        let formula = parsed("P", &term).expect("an invariant");
        for _ in 0..6 {
            let place = rng.usize(..states.len());
            let (state, renamed, variables) = &mut states[place];
            let mut scratch = variables.clone();
            let expected = (term.meaning)(&mut scratch).map(|value| value.is_true());
            let evaluate = |state: &Cluster| {
                let evaluation = formula.check_state(&View::of(state)).ok();
                evaluation.map(|evaluation| (evaluation.holds, evaluation.premises))
            };
            let found = evaluate(state);
            assert_eq!(found.map(|found| found.0), expected, "{}\n{variables:?}", term.text);
            assert_eq!(found, evaluate(renamed), "{}\n{variables:?}", term.text);
            results.push(expected);
        }
    }
    assert_varied(&results);
}

/// Returns the variables of a step, and whether it stutters for a formula without `leader`.
fn of_step(sample: &Sample) -> (Variables, bool) {
    let (mut all, after) = (variables(&sample.before), variables(&sample.after));
    let is_same = |(name, value): (&String, &Naive)| {
        name == "leader" || !matches!(value, Naive::Function(_)) || after[name] == *value
    };
    let stutters = !sample.restarted && all.iter().all(is_same);
    all.extend(after.into_iter().map(|(name, value)| (name + "'", value)));
    all.insert("me".to_owned(), Naive::Atom(format!("n{}", sample.acting + 1)));
    all.insert("restarted".to_owned(), Naive::Bool(sample.restarted));
    (all, stutters)
}

#[test]
fn step_properties_have_the_naive_value() {
    let samples = samples();
    let mut steps: Vec<_> = samples.iter().map(|sample| (sample.step(), of_step(sample))).collect();
    let never = Module::parse(r"Never(i) == restarted /\ FALSE").expect("valid");
    for (step, (_, stutters)) in &steps {
        assert_eq!(never.properties()[0].check_step(step).expect("a value").holds, *stutters);
    }
    let (mut rng, mut results) = (fastrand::Rng::with_seed(2), Vec::new());
    for seed in 0..800 {
        let term = Generator::formula(seed, true);
        // Without a prime, the definition is only an operator.
        let Some(formula) = parsed("P(me)", &term) else { continue };
        for _ in 0..6 {
            let place = rng.usize(..steps.len());
            let (step, (variables, stutters)) = &mut steps[place];
            let value = (term.meaning)(variables).map(|value| value.is_true());
            let sees_new_leader =
                term.text.contains("leader") && variables["leader"] != variables["leader'"];
            let expected = if *stutters && !sees_new_leader { Some(true) } else { value };
            let found = formula.check_step(step).ok().map(|evaluation| evaluation.holds);
            assert_eq!(found, expected, "{}\n{variables:?}", term.text);
            results.push(expected);
        }
    }
    assert!(results.len() > 2500, "{}", results.len());
    assert_varied(&results);
}

#[test]
fn equal_encodings_give_equal_evaluations() {
    let (samples, mut repeated) = (samples(), 0);
    for seed in 0..150 {
        let term = Generator::formula(seed, false);
        let formula = parsed("P", &term).expect("an invariant");
        let (reads, mut remembered) = (formula.reads(), BTreeMap::new());
        for Sample { after: state, .. } in samples.iter().skip(seed as usize % 8 * 150).take(200) {
            let mut words = Vec::new();
            state.servers.iter().for_each(|server| reads.encode(server, &mut words));
            let logs =
                state.servers.iter().flat_map(|server| [&server.state.log, &server.disk.log]);
            let compacted = logs.map(|log| log.snapshot().last.index.0 as usize).max().unwrap_or(0);
            let history = &state.history;
            let in_snapshots = reads.logs().then(|| &history.committed[..compacted]);
            let history = reads.history().then_some((&history.committed, &history.leaders));
            let evaluation = formula.check_state(&View::of(state));
            if let Some(earlier) =
                remembered.insert((words, in_snapshots, history), evaluation.clone())
            {
                assert_eq!(earlier, evaluation, "{}", term.text);
                repeated += 1;
            }
        }
    }
    assert!(repeated > 10_000, "{repeated}");
}

#[test]
fn damaged_formulas_are_refused_or_evaluated() {
    let (samples, mut accepted) = (run(3), 0);
    for seed in 0..1500 {
        let (mut rng, is_step) = (fastrand::Rng::with_seed(seed), seed % 2 == 0);
        let [text, other] = [seed, seed + 1].map(|seed| Generator::formula(seed, is_step).text);
        let [mut words, others] =
            [&text, &other].map(|text| text.split_inclusive([' ', '(', '[']).collect::<Vec<_>>());
        let start = rng.usize(..words.len());
        let end = words.len().min(start + rng.usize(..3));
        words.splice(
            start..end,
            others.into_iter().cycle().skip(rng.usize(..50)).take(rng.usize(..3)),
        );
        let text = format!("{} ==\n{}", if is_step { "P(me)" } else { "P" }, words.concat());
        let sample = &samples[rng.usize(..samples.len())];
        match Module::parse(&text) {
            Ok(module) => module.properties().iter().for_each(|formula| {
                let _ = (
                    formula.check_state(&View::of(&sample.after)),
                    formula.check_step(&sample.step()),
                );
                accepted += 1;
            }),
            Err(error) => assert!(error.position.line <= text.lines().count(), "{text}\n{error}"),
        }
    }
    assert!(accepted > 100, "{accepted}");
}
