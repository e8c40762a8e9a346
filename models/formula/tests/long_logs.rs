//! Compares the evaluator with the naive one on long logs that differ in part and have snapshots.
//! The random runs have too few entries to reach the common prefixes that the evaluator remembers.

use crate::generator::Generator;
use crate::naive::{Naive, Variables, apply, variables};
use crate::runs::setup;
use fastrand::Rng;
use quorate_cluster::{Cluster, Command, Committed, Entry, Log};
use quorate_core::{Index, Payload, Term};
use quorate_formula::{Evaluation, Module, Step, View};

/// The most entries of a log.
const LENGTH: usize = 24;
/// The logs of the servers `i` and `j` that the tests compare.
const PAIRS: [[&str; 2]; 3] = [["log", "log"], ["log", "durableLog"], ["committed", "log"]];

/// Returns a log that begins with some of these entries, of which a snapshot may replace a part.
/// Single entries differ in their term or only in their value, and the later ones agree again.
fn variant(entries: &[Entry], committed: usize, rng: &mut Rng) -> Log {
    let mut entries = entries[..rng.usize(LENGTH / 4..=LENGTH)].to_vec();
    let mut unchanged = entries.len();
    for _ in 0..rng.usize(..3) {
        let offset = rng.usize(..entries.len());
        match rng.bool() {
            true => entries[offset].term = Term(2),
            false => entries[offset].payload = Payload::NoOp,
        }
        unchanged = unchanged.min(offset);
    }

    let mut log: Log = entries.into_iter().collect();
    log.compact(Index(rng.usize(..=unchanged.min(committed)) as u64));
    log
}

fn cluster(seed: u64) -> Cluster {
    let mut rng = Rng::with_seed(seed);
    let entry = |_| Entry { term: Term(1), payload: Payload::Command(Command(rng.u64(..2))) };
    let entries: Vec<Entry> = (0..LENGTH).map(entry).collect();
    let committed = rng.usize(LENGTH / 4..=LENGTH);

    let mut cluster = Cluster::new(&setup());
    let commit = |entry: &Entry| Committed { entry: entry.clone(), term: Term(1) };
    cluster.history.committed = entries[..committed].iter().map(commit).collect();
    for server in &mut cluster.servers {
        server.state.log = variant(&entries, committed, &mut rng);
        server.disk.log = variant(&entries, committed, &mut rng);
    }
    cluster
}

pub(crate) fn evaluate(text: &str, cluster: &Cluster) -> Result<Evaluation, String> {
    let module = Module::parse(text).unwrap_or_else(|error| panic!("{text}\n{error}"));
    module.properties()[0].check_state(&View::of(cluster)).map_err(|error| error.message)
}

/// A comparison of the entries `first..n` of one log with the entries `first..n + extra` of
/// another, for the servers `i` and `j`.
#[derive(Clone, Copy)]
struct Comparison {
    operator: &'static str,
    logs: [&'static str; 2],
    first: i64,
    extra: i64,
}

/// The values of `i`, `j` and `n`.
#[derive(Clone, Copy)]
struct Point {
    servers: [usize; 2],
    n: i64,
}

impl Comparison {
    fn all() -> Vec<Comparison> {
        let mut all = Vec::new();
        for operator in ["=", "#", "IsPrefix"] {
            for logs in PAIRS {
                for (first, extra) in [(1, 0), (1, 1), (1, -1), (3, 0)] {
                    all.push(Comparison { operator, logs, first, extra });
                }
            }
        }
        all
    }

    /// Returns the text of a formula that is false wherever the logs are too short.
    fn text(self) -> String {
        let Comparison { operator, logs, first, extra } = self;
        let [a, b] = [(logs[0], "i"), (logs[1], "j")].map(|(log, server)| match log {
            "committed" => log.to_owned(),
            _ => format!("{log}[{server}]"),
        });
        let left = format!("SubSeq({a}, {first}, n)");
        let right = format!("SubSeq({b}, {first}, n + ({extra}))");
        let compared = match operator {
            "IsPrefix" => format!("IsPrefix({left}, {right})"),
            _ => format!("{left} {operator} {right}"),
        };
        let guarded = format!(r"n <= Len({a}) /\ n + ({extra}) <= Len({b}) /\ {compared}");
        if first == 1 {
            return guarded;
        }
        // The common prefix is known first, and must not decide about a later part of the logs.
        format!(r"(IsPrefix({a}, {b}) \/ IsPrefix({b}, {a}) \/ TRUE) /\ {guarded}")
    }

    fn is_true(self, variables: &Variables, Point { servers, n }: Point) -> bool {
        let part = |side: usize, last: i64| {
            let log = match &variables[self.logs[side]] {
                Naive::Function(logs) => &logs[&Naive::Atom(format!("n{}", servers[side]))],
                committed => committed,
            };
            let is_within = last <= log.elements().len() as i64;
            apply("SubSeq", &[log.clone(), Naive::Int(self.first), Naive::Int(last)])
                .filter(|_| is_within)
        };
        match (part(0, n), part(1, n + self.extra)) {
            (Some(left), Some(right)) => {
                apply(self.operator, &[left, right]).expect("a value").is_true()
            }
            _ => false,
        }
    }
}

/// Returns the points in the order in which quantifiers visit them.
fn points() -> impl Iterator<Item = Point> {
    let pairs = (1..=3).flat_map(|i| (1..=3).map(move |j| [i, j]));
    pairs.flat_map(|servers| (1..=LENGTH as i64).map(move |n| Point { servers, n }))
}

#[test]
fn comparisons_are_true_as_often_as_the_naive_ones() {
    let clusters: Vec<Cluster> = (0..6).map(cluster).collect();
    let logs = || clusters.iter().flat_map(|cluster| &cluster.servers).map(|one| &one.state.log);
    assert!(logs().any(|log| log.snapshot().last.index.0 > 8));

    for cluster in &clusters {
        let variables = variables(cluster);
        for comparison in Comparison::all() {
            let expected = points().filter(|point| comparison.is_true(&variables, *point)).count();
            // The prefixes grow, shrink, or come in no order.
            for n in
                ["k".to_owned(), format!("{LENGTH} + 1 - k"), format!("(7 * k % {LENGTH}) + 1")]
            {
                let text = format!(
                    r"P == {expected} = Cardinality(UNION {{
                        {{[i |-> i, j |-> j, k |-> k] : k \in {{k \in 1..{LENGTH} :
                            LET n == {n} IN {}}}}} : i, j \in Server}})",
                    comparison.text()
                );
                assert!(evaluate(&text, cluster).expect("a value").holds, "{text}\n{variables:?}");
            }
        }
    }
}

#[test]
fn a_violation_has_the_first_naive_counterexample() {
    let mut violations = 0;
    for cluster in (6..12).map(cluster) {
        let variables = variables(&cluster);
        for comparison in Comparison::all() {
            let text = format!(
                r"P == \A i, j \in Server, n \in 1..{LENGTH} : {} => i = j \/ n < 12",
                comparison.text()
            );
            let premises: Vec<Point> =
                points().filter(|point| comparison.is_true(&variables, *point)).collect();
            let counterexample =
                premises.iter().find(|Point { servers: [i, j], n }| i != j && *n >= 12);
            let expected = counterexample.map_or(Vec::new(), |Point { servers: [i, j], n }| {
                vec![format!("n{i}"), format!("n{j}"), n.to_string()]
            });

            let evaluation = evaluate(&text, &cluster).expect("a value");
            let found: Vec<_> = evaluation.bindings.into_iter().map(|(_, value)| value).collect();
            assert_eq!(found, expected, "{text}\n{variables:?}");
            assert_eq!(evaluation.holds, counterexample.is_none(), "{text}");
            assert_eq!(evaluation.premises, u64::from(!premises.is_empty()), "{text}");
            violations += usize::from(!evaluation.holds);
        }
    }
    assert!((50..200).contains(&violations), "{violations}");
}

#[test]
fn a_comparison_of_each_entry_agrees_with_that_of_the_prefixes() {
    for cluster in (0..60).map(cluster) {
        for [left, right] in PAIRS {
            let left = if left == "committed" { left.to_owned() } else { format!("{left}[i]") };
            let text = format!(
                r"P == \A i, j \in Server : \A n \in DOMAIN {left} \cap DOMAIN {right}[j] :
                    (\A m \in 1..n : {left}[m] = {right}[j][m])
                    <=> SubSeq({left}, 1, n) = SubSeq({right}[j], 1, n)"
            );
            assert!(evaluate(&text, &cluster).expect("a value").holds, "{text}\n{cluster:?}");
        }
    }
}

#[test]
fn random_invariants_have_the_naive_value_or_error() {
    let states: Vec<_> = (0..20).map(cluster).map(|state| (variables(&state), state)).collect();
    for seed in 0..1000 {
        let term = Generator::formula(seed, false);
        // The naive evaluator takes too long for all subsets of a long log.
        if term.text.contains("SUBSET") {
            continue;
        }
        let (variables, state) = &states[seed as usize % states.len()];
        let expected = (term.meaning)(&mut variables.clone()).map(|value| value.is_true());
        let found = evaluate(&format!("P ==\n{}", term.text), state).ok();
        assert_eq!(found.map(|found| found.holds), expected, "{}\n{variables:?}", term.text);
    }
}

#[test]
fn the_logs_before_and_after_a_step_are_different_logs() {
    let text = r"Kept(i) == IsPrefix(log[i], log[i]) /\ IsPrefix(log[i], log'[i])";
    let module = Module::parse(text).expect("valid");
    let mut verdicts = Vec::new();
    for cluster in (0..60).map(cluster) {
        let before = &cluster.servers[0];
        let mut after = before.clone();
        after.state.log = before.disk.log.clone();

        let variables = variables(&cluster);
        let first_server = Naive::Atom("n1".to_owned());
        let logs = ["log", "durableLog"].map(|name| {
            apply("[", &[variables[name].clone(), first_server.clone()]).expect("a log")
        });
        let expected = apply("IsPrefix", &logs).expect("a value").is_true();

        let step = Step::new(before, &after, true, 3, &cluster.history.committed);
        assert_eq!(module.properties()[0].check_step(&step).expect("a value").holds, expected);
        verdicts.push(expected);
    }
    assert!(verdicts.contains(&true) && verdicts.contains(&false));
}
