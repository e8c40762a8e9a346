//! Tests what the executor must refuse, and the rules by which it proves a goal.

use crate::executor::{Machine, Settings, Type, explore};
use crate::programs::sample;
use crate::proof::{Options, prove};
use crate::sources::{rows, source, with_harness};
use crate::values::{read, solver};

/// Appends a function `f` and more items to the types of the samples, in one line, and runs `f`.
fn run(samples: &str, body: &str, items: &str) -> Result<(), String> {
    let core = format!("{samples}fn f(s: &mut Sample) {{ {body} }} {items}");
    let program = with_harness(&|_| Ok(core.clone()), &["tests/harness/refused.rs"])?;
    let input = read(program, &Type::named("Sample"), &sample(0));
    let run = |m: &mut Machine<'_>| m.call("call_f", vec![input.clone()]);
    explore(program, &mut solver(false), &run, &mut |_, _| true)
}

#[test]
fn unknown_and_misleading_forms_are_refused_with_their_line() {
    let (samples, table) = (source("tests/samples.rs"), source("tests/refused.txt"));
    let samples = &samples[..samples.find("pub(crate) fn ").unwrap()];
    let at = format!("lib.rs:{}: ", samples.lines().count() + 1);
    assert_eq!(run(samples, "s.a = 1;", ""), Ok(()));
    let problems = rows(&table).filter_map(|row| {
        let result = run(samples, row[1], row.get(2).unwrap_or(&""));
        let is_refused = result.as_ref().is_err_and(|x| x.starts_with(&at) && x.contains(row[0]));
        (!is_refused).then(|| format!("{row:?}\n    {result:?}\n"))
    });
    let problems: String = problems.collect();
    assert!(problems.is_empty(), "expected a refusal at {at}\n{problems}");
}

#[test]
#[ignore = "needs z3"]
fn only_true_goals_are_proved() {
    let program = with_harness(&|_| Ok(source("tests/samples.rs")), &["tests/harness/goals.rs"]);
    let program = program.unwrap();
    let mut failures = Vec::new();
    for step in &program.steps {
        let outcome = prove(program, step, &options());
        assert_eq!(outcome.refusal, None, "{}", step.name);
        failures.extend(outcome.failures.into_iter().map(|failure| failure.goal));
    }
    failures.sort();
    let text = source("tests/harness/goals.rs");
    let named = text.split('"').filter(|name| name.starts_with("not "));
    let implicit = text.lines().filter_map(|line| Some(line.split_once("// Fails: ")?.1));
    let mut expected: Vec<&str> = named.chain(implicit).collect();
    expected.sort_unstable();
    assert_eq!(failures, expected);
}

#[test]
#[ignore = "needs z3"]
fn a_hypothesis_needs_its_reason() {
    let core = "fn double(number: u64) -> u64 { number.saturating_mul(2) }";
    let harness = ["harness/trusted/assumptions.rs", "tests/harness/reasons.rs"];
    let program = with_harness(&|_| Ok(core.into()), &harness).unwrap();
    let [early, refused @ ..] = &program.steps[..] else { panic!("no steps") };

    let outcome = prove(program, early, &options());
    assert!(outcome.is_proved(), "{:?}", outcome.refusal);
    assert_eq!(outcome.given, ["small"].into());

    let reasons = ["after `double` has run", "no step `missing`", "already declared"];
    assert_eq!(refused.len(), reasons.len());
    for (step, reason) in refused.iter().zip(reasons) {
        let refusal = prove(program, step, &options()).refusal.unwrap_or_default();
        assert!(refusal.contains(reason), "{}: {refusal}", step.name);
    }
}

fn options() -> Options {
    let settings = Settings { program: "z3".into(), seed: 0, cache: None };
    Options { settings, first: false, keep: None, threads: 1 }
}
