//! The exhaustive check: its speed, its memory, and the states that the fast mode avoids.
//!
//! One run measures all figures, so the ratios compare searches on the same machine within minutes.
//! Each check is a process, except those of the module `covering`.

use crate::checker::{Checked, Checker, all_flags};
use crate::covering;
use crate::figure::{Figure, Goal, HEADER};
use crate::summary::Summary;
use quorate_models::{BOUNDS, Bounds, find};
use std::time::{Duration, Instant};

/// The models with targets.
const MODELS: [&str; 2] = ["standard", "deep"];
/// Bounds of medium size, whose search ends. They show the speed of the engine.
const MEDIUM_BOUNDS: [(&str, &str); 8] = [
    ("servers", "3"),
    ("network", "in-flight"),
    ("max-term", "2"),
    ("max-log", "3"),
    ("elections", "2"),
    ("crashes", "1"),
    ("commands", "1"),
    ("duplicates", "0"),
];
/// The model that both modes can exhaust.
const REDUCED: &str = "elections";
const SEARCH: [&str; 4] = ["--search", "dfs", "--threads", "2"];
/// A search that reaches this limit is measured up to there.
const TIME_LIMIT: [&str; 2] = ["--time-limit", "75s"];
const MAX_ROUNDS: usize = 3;
/// No round begins later than this.
const LAST_START: Duration = Duration::from_secs(12);
/// The memory of a process without states, in bytes.
const BASE_MEMORY: u64 = 64 << 20;

const DISTINCT: Goal = Goal::at_least(1.0).aiming_at(1.4);
const GENERATED: Goal = Goal::at_least(5.0).aiming_at(7.0);
const BYTES: Goal = Goal::at_most(24.0);
const REDUCTION: Goal = Goal::at_least(50.0);
const INVARIANTS_RATIO: Goal = Goal::at_most(2.0);

/// Seven typical invariants.
const INVARIANTS: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../models/formula/examples/typical.tla");

/// The exit code for an unknown part.
const USAGE_ERROR: u8 = 64;

/// The name of a part of the benchmark, and the function that measures it.
type Part = (&'static str, fn(&mut Summary));

/// The largest model comes first, so that the process holds no memory of other searches.
const PARTS: [Part; 5] = [
    ("largest", |summary| summary.add("largest model", covering::largest_model())),
    ("searches", |summary| summary.add("searches of standard", covering::standard())),
    ("deep", |summary| summary.add("searches of deep", covering::deep())),
    ("rates", measure_rates),
    ("invariants", |summary| summary.add("invariants", measure_invariants())),
];

/// Measures and prints the figures of some parts, or of all. Returns the exit code: 3 if a
/// measurement failed.
pub(crate) fn run(wanted: &[String]) -> u8 {
    let names = PARTS.map(|(name, _)| name);
    if let Some(unknown) = wanted.iter().find(|name| !names.contains(&name.as_str())) {
        eprintln!("part: {unknown:?}; expected one of {}", names.join(", "));
        return USAGE_ERROR;
    }
    let mut summary = Summary::default();
    println!("{HEADER}");
    for (name, measure) in PARTS {
        if wanted.is_empty() || wanted.iter().any(|wanted| wanted == name) {
            measure(&mut summary);
        }
    }
    summary.finish()
}

/// Measures the depth-first search of the command.
fn measure_rates(summary: &mut Summary) {
    let checker = match Checker::build() {
        Ok(checker) => checker,
        Err(error) => return summary.add("quorate check", Err(error)),
    };
    for name in MODELS {
        let rounds = measure_model(&checker, name);
        summary.add(name, rounds.as_ref().map(|rounds| speed(name, rounds, true)));
        if let Ok(rounds) = rounds {
            summary.add(&format!("{name}: memory"), memory(name, &rounds));
        }
    }
    summary.add("medium bounds", measure_medium_bounds(&checker));
    summary.add("reduction", measure_reduction(&checker));
}

/// Compares the time of `standard` with and without invariants from a file.
fn measure_invariants() -> Result<Vec<Figure>, String> {
    let checker = Checker::build()?;
    let seconds = |more: &[&str]| {
        let checked = checker.check(&arguments([&[MODELS[0]][..], &SEARCH, more]))?;
        checked.complete().map(|checked| checked.seconds)
    };
    let ratio = |_| Ok(seconds(&["--invariant", INVARIANTS])? / seconds(&[])?);
    let rounds = (0..MAX_ROUNDS).map(ratio).collect::<Result<Vec<f64>, String>>()?;
    let name = format!("{}: slowdown with seven invariants", MODELS[0]);
    Ok(vec![Figure { name, rounds, unit: "x", goal: Some(INVARIANTS_RATIO) }])
}

/// Joins the arguments of a check.
fn arguments<'a>(parts: impl IntoIterator<Item = &'a [&'a str]>) -> Vec<String> {
    parts.into_iter().flatten().map(|argument| (*argument).to_owned()).collect()
}

fn measure_model(checker: &Checker, name: &str) -> Result<Vec<Checked>, String> {
    find(name).ok_or("no such model")?;
    rounds(checker, &arguments([&[name][..], &SEARCH, &TIME_LIMIT]))
}

/// Runs a check several times, unless it takes long.
fn rounds(checker: &Checker, arguments: &[String]) -> Result<Vec<Checked>, String> {
    let start = Instant::now();
    let mut rounds = vec![checker.check(arguments)?];
    while rounds.len() < MAX_ROUNDS && start.elapsed() < LAST_START {
        rounds.push(checker.check(arguments)?);
    }
    Ok(rounds)
}

/// Returns distinct and generated states per second.
fn speed(name: &str, rounds: &[Checked], has_target: bool) -> Vec<Figure> {
    let part = if rounds.iter().all(|round| round.is_complete) { "" } else { " (part)" };
    let figure = |what: &str, count: fn(&Checked) -> u64, goal: Goal| Figure {
        name: format!("{name}{part}: {what}"),
        rounds: rounds.iter().map(|round| millions(count(round), round.seconds)).collect(),
        unit: "M/s",
        goal: Some(if has_target { goal } else { Goal::more() }),
    };
    vec![
        figure("distinct states", |round| round.counts.distinct, DISTINCT),
        figure("generated states", |round| round.counts.generated, GENERATED),
    ]
}

/// Returns the memory of a distinct state.
fn memory(name: &str, rounds: &[Checked]) -> Result<Vec<Figure>, String> {
    let bytes = |round: &Checked| {
        let peak = round.peak_memory.ok_or("the system does not report the memory of a process")?;
        Ok(peak.saturating_sub(BASE_MEMORY) as f64 / round.counts.distinct.max(1) as f64)
    };
    let rounds = rounds.iter().map(bytes).collect::<Result<Vec<f64>, String>>()?;
    let name = format!("{name}: memory of a distinct state");
    Ok(vec![Figure { name, rounds, unit: "B", goal: Some(BYTES) }])
}

fn measure_medium_bounds(checker: &Checker) -> Result<Vec<Figure>, String> {
    let mut arguments = arguments([&["smoke"][..], &SEARCH, &TIME_LIMIT]);
    arguments.extend(all_flags(&medium_bounds()?));
    let rounds = rounds(checker, &arguments)?;
    let counts = rounds.iter().map(|round| round.counts.distinct as f64).collect();
    let name = "2 elections, 1 crash, 1 command";
    let mut figures = speed(name, &rounds, false);
    let name = format!("{name}: states");
    figures.push(Figure { name, rounds: counts, unit: "", goal: None });
    Ok(figures)
}

fn medium_bounds() -> Result<Bounds, String> {
    let mut bounds = Bounds::LEAST;
    for (flag, value) in MEDIUM_BOUNDS {
        let bound = BOUNDS.iter().find(|bound| bound.flag == flag);
        let bound = bound.ok_or_else(|| format!("--{flag}: no such bound"))?;
        bound.parse(&mut bounds, value).map_err(|error| error.to_string())?;
    }
    Ok(bounds)
}

/// Compares the states of both modes, which must have the same verdict.
fn measure_reduction(checker: &Checker) -> Result<Vec<Figure>, String> {
    let fast = checker.check(&arguments([&[REDUCED][..], &SEARCH])).and_then(Checked::complete)?;
    let plain = checker.check(&arguments([&[REDUCED, "--plain"][..], &SEARCH]));
    Ok(reduction(&fast, &plain.and_then(Checked::complete)?))
}

fn reduction(fast: &Checked, plain: &Checked) -> Vec<Figure> {
    let figure = |what: &str, value: f64, unit, goal| Figure {
        name: format!("{REDUCED}: {what}"),
        rounds: vec![value],
        unit,
        goal,
    };
    let ratio = plain.counts.distinct as f64 / fast.counts.distinct.max(1) as f64;
    vec![
        figure("distinct states, plain", plain.counts.distinct as f64, "", None),
        figure("distinct states, fast", fast.counts.distinct as f64, "", None),
        figure("plain relative to fast, with equal verdicts", ratio, "x", Some(REDUCTION)),
        figure("seconds, plain relative to fast", plain.seconds / fast.seconds, "x", None),
    ]
}

/// Returns a rate in millions per second.
fn millions(count: u64, seconds: f64) -> f64 {
    count as f64 / 1e6 / seconds
}

#[cfg(test)]
mod tests {
    use super::{BASE_MEMORY, medium_bounds, memory, reduction, speed};
    use crate::checker::Checked;
    use quorate_models::{Bounds, Counts};

    fn checked(distinct: u64, seconds: f64) -> Checked {
        Checked {
            counts: Counts { distinct, generated: 6 * distinct },
            depth: 3,
            seconds,
            peak_memory: Some(BASE_MEMORY + 20 * distinct),
            cpu_seconds: Some(2.0 * seconds),
            sent_bytes: None,
            is_complete: true,
        }
    }

    #[test]
    fn models_have_targets_for_speed_and_memory() {
        let rounds = [checked(2_000_000, 2.0), checked(2_000_000, 1.0)];
        let mut figures = speed("standard", &rounds, true);
        figures.extend(memory("standard", &rounds).expect("reported"));
        let last: Vec<f64> = figures.iter().filter_map(|f| f.rounds.last().copied()).collect();
        assert_eq!(last, [2.0, 12.0, 20.0]);
        assert!(figures.iter().all(|figure| figure.is_met() == Some(true)));
    }

    #[test]
    fn stopped_searches_are_marked_as_partial() {
        let slow = [Checked { is_complete: false, ..checked(1_000, 1.0) }];
        let figures = speed("standard", &slow, true);
        assert!(figures.iter().all(|figure| figure.is_met() == Some(false)));
        assert!(figures[0].name.starts_with("standard (part): "));
        let unreported = [Checked { peak_memory: None, ..checked(1_000, 1.0) }];
        assert!(memory("standard", &unreported).is_err());
    }

    #[test]
    fn the_reduction_compares_the_states_of_both_modes() {
        let figures = reduction(&checked(1_000, 1.0), &checked(60_000, 30.0));
        assert_eq!((&figures[2].rounds[..], figures[2].is_met()), (&[60.0][..], Some(true)));
    }

    #[test]
    fn unknown_parts_are_usage_errors() {
        assert_eq!(super::run(&["searches".to_owned(), "serches".to_owned()]), super::USAGE_ERROR);
    }

    #[test]
    fn medium_bounds_are_valid() {
        let expected = Bounds {
            max_term: 2,
            max_log: 3,
            elections: 2,
            crashes: 1,
            commands: 1,
            ..Bounds::LEAST
        };
        assert_eq!(medium_bounds(), Ok(expected));
    }
}
