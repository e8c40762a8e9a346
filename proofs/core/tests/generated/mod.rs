//! Compares the executor with rustc on random programs. Each must agree or be refused.

mod compiled;
mod executed;
mod grammar;

use crate::executor::Program;
use crate::executor::term::{Name, intern};
use crate::sources::{source, with_harness};
use crate::values::solver;
use compiled::{Batch, CASES};
use executed::{Case, Verdict, judge};
use std::collections::{BTreeMap, BTreeSet};

/// The number of programs that rustc gets at once.
const BATCH: usize = 400;

#[derive(Default)]
struct Tally {
    programs: usize,
    /// The number of runs for each kind of input and verdict.
    runs: BTreeMap<(Name, Name), usize>,
    differences: Vec<String>,
    /// The functions of the runs that agree.
    executed: BTreeSet<Name>,
}

/// Loads the programs, without those that the executor refuses before they run.
fn load(batch: &mut Batch, items: &str) -> &'static Program {
    loop {
        let core = |_: &str| Ok(compiled::text(batch, items));
        match with_harness(&core, &["tests/generated/replacements.rs"]) {
            Ok(program) => return program,
            Err(why) => batch.remove(&compiled::blamed(batch, &why).expect(&why)),
        };
    }
}

impl Tally {
    /// Runs each program on each of its inputs, and then on all of them at once.
    fn compare(&mut self, batch: &Batch, items: &str, outputs: &str) {
        let (program, mut z3) = (load(&mut batch.clone(), items), solver(true));
        let lines: Vec<&str> = outputs.lines().collect();
        for ((seed, text), lines) in batch.iter().zip(lines.chunks(CASES)) {
            let cases: Vec<Case> = lines.iter().map(|line| Case::parse(program, line)).collect();
            let (name, mut difference) = (intern(&format!("f{seed}")), None);
            for range in (0..CASES).map(|k| k..k + 1).chain(std::iter::once(0..CASES)) {
                let input = if range.len() == 1 { "constant" } else { "symbolic" };
                let verdict = match judge(program, name, &cases[range.clone()], &mut z3) {
                    Verdict::Agrees(functions) => {
                        self.executed.extend(functions);
                        "agree"
                    }
                    Verdict::Refused => "refused",
                    Verdict::Undecided => "undecided",
                    Verdict::Differs(why) => {
                        let lines = lines[range].join("\n    ");
                        difference.get_or_insert(format!("{text}\n  {input}: {why}\n    {lines}"));
                        "differ"
                    }
                };
                *self.runs.entry((input, verdict)).or_default() += 1;
            }
            self.differences.extend(difference);
            self.programs += 1;
        }
    }
}

/// Compares at least `count` programs. Returns the rules that none of them uses, and the library
/// functions that no agreeing run executes.
fn compare(count: usize) -> Vec<String> {
    let folder = format!("{}/generated-{count}", env!("CARGO_TARGET_TMPDIR"));
    std::fs::create_dir_all(&folder).unwrap();
    let [text, items] =
        ["grammar.txt", "items.rs"].map(|x| source(&format!("tests/generated/{x}")));
    let (rules, mut tally, mut first) = (grammar::rules(&text), Tally::default(), 0);
    let mut unused: BTreeSet<usize> = (0..rules.len()).collect();
    while tally.programs < count {
        let generate = |start, count| -> (Vec<String>, Vec<Vec<usize>>) {
            (first..first + count).map(|seed| grammar::generate(&rules, start, seed)).unzip()
        };
        let ((texts, used), inputs) = (generate("Program", BATCH), generate("Input", 16));
        let named = |(seed, text): (usize, String)| (seed, text.replace("$f", &format!("f{seed}")));
        let mut batch: Batch = (first..).zip(texts).map(named).collect();
        let outputs = compiled::run(folder.as_ref(), &mut batch, &items, &inputs.0.join(", "));
        assert!(batch.len() > BATCH / 2, "rustc rejects most programs of grammar.txt");
        for rule in batch.keys().map(|seed| &used[seed - first]).chain(&inputs.1).flatten() {
            unused.remove(rule);
        }
        tally.compare(&batch, &items, &outputs);
        first += BATCH;
    }
    let Tally { programs, runs, mut differences, executed } = tally;
    println!("rustc accepts {programs} of {first} programs. Their runs: {runs:?}");
    differences.sort_by_key(String::len);
    let shortest = differences[..differences.len().min(5)].join("\n");
    assert!(differences.is_empty(), "{} programs differ, such as\n{shortest}", differences.len());
    let percent = |input, verdict| 100 * runs.get(&(input, verdict)).unwrap_or(&0) / programs;
    assert!(percent("constant", "agree") >= 60 * CASES, "too many constant runs are refused");
    assert!(percent("symbolic", "agree") >= 50, "too many symbolic runs are refused");
    assert!(percent("symbolic", "undecided") < 2, "too many symbolic runs are undecided");
    let library = load(&mut Batch::new(), &items).harness.values().filter(|x| x.public);
    let library = library.map(|function| function.name).filter(|name| !executed.contains(name));
    unused.iter().map(|k| rules[*k].template.into()).chain(library.map(String::from)).collect()
}

#[test]
#[ignore = "needs z3"]
fn some_programs_agree_or_are_refused() {
    compare(250);
}

#[test]
#[ignore = "needs z3, and takes minutes"]
fn many_programs_agree_or_are_refused() {
    assert_eq!(compare(20_000), [""; 0], "grammar.txt needs a rule that exercises each of these");
}
