//! The covering search, beside the depth-first search and stateright's own checker.
//!
//! All three check the same fast model with all properties, one after the other in this process. So
//! the ratios compare searches on the same machine within minutes.

use crate::figure::{Figure, Goal};
use quorate_models::fast::{FastModel, Reductions};
use quorate_models::{BOUNDS, Bounds, ModelCheck, SearchStatus, Stopper, Verdict, find};
use quorate_support::footprint::cpu_seconds;
use stateright::{Checker, Model};
use std::thread;
use std::time::{Duration, Instant};

const BY_DEPTH_FIRST: Goal = Goal::at_most(0.4).aiming_at(0.2).by_median();
const DEEP_BY_DEPTH_FIRST: Goal = Goal::at_most(0.08).aiming_at(0.03);
const SPEEDUP: Goal = Goal::at_least(1.6).aiming_at(1.9).by_median();
const LARGEST_SECONDS: Goal = Goal::at_most(180.0).aiming_at(60.0);
const LARGEST_GIBIBYTES: Goal = Goal::at_most(4.0);
const ROUNDS: usize = 3;
/// The process is idle if it uses no CPU time for this long.
const WAIT: Duration = Duration::from_millis(50);

/// The changes to `standard` that give the largest model. It has 1,520,202,892 states.
const LARGEST: [(&str, &str); 3] = [("max-log", "4"), ("heartbeats", "1"), ("sync", "one-write")];
/// The changes to `deep` that permit any number of duplicates.
const UNLIMITED: [(&str, &str); 2] = [("network", "facts"), ("duplicates", "0")];

#[derive(Clone, Copy, Debug)]
enum Engine {
    Covering,
    DepthFirst,
    Stateright,
}

/// The cost of a complete search.
struct Cost {
    seconds: f64,
    cpu_seconds: f64,
    /// The highest memory of the process in bytes, if the engine reports it.
    memory: Option<u64>,
}

/// Measures the covering search of the largest model.
pub(crate) fn largest_model() -> Result<Vec<Figure>, String> {
    largest(bounds("standard", &LARGEST)?)
}

/// Measures all three engines on the model `standard`.
pub(crate) fn standard() -> Result<Vec<Figure>, String> {
    compare("standard", bounds("standard", &[])?, ROUNDS)
}

/// Returns the bounds of a named model with some other values.
fn bounds(name: &str, changes: &[(&str, &str)]) -> Result<Bounds, String> {
    let mut bounds = find(name).ok_or_else(|| format!("{name}: no such model"))?.bounds;
    for (flag, value) in changes {
        let bound = BOUNDS.iter().find(|bound| bound.flag == *flag);
        let bound = bound.ok_or_else(|| format!("--{flag}: no such bound"))?;
        bound.parse(&mut bounds, value).map_err(|error| error.to_string())?;
    }
    Ok(bounds)
}

/// Runs a search, in which all properties must hold.
fn run(engine: Engine, bounds: Bounds, threads: usize) -> Result<Cost, String> {
    eprintln!("-- {engine:?}, threads {threads}: {}", bounds.in_words());
    let used = || cpu_seconds(std::process::id()).ok_or("the system does not report CPU times");
    let (begun, before) = (Instant::now(), used()?);
    let memory_of = |own: quorate_models::Engine| -> Result<Option<u64>, String> {
        let result = ModelCheck::new(bounds).engine(own).threads(threads).run(&mut |_| ());
        let report = result.map_err(|error| error.to_string())?.report;
        match report.verdict {
            Verdict::Exhausted => Ok(report.memory),
            verdict => Err(format!("{engine:?}: {verdict:?}")),
        }
    };
    let memory = match engine {
        Engine::Covering => memory_of(quorate_models::Engine::Covering)?,
        Engine::DepthFirst => memory_of(quorate_models::Engine::DepthFirst)?,
        Engine::Stateright => {
            let status = SearchStatus::new(Stopper::default());
            let model = FastModel::new(bounds, Reductions::ALL, None, status).with_recovery(true);
            let checker = model.checker().threads(threads).spawn_dfs().join();
            if !checker.discoveries().is_empty() {
                return Err(format!("{engine:?}: a violation"));
            }
            None
        }
    };
    let (seconds, mut after) = (begun.elapsed().as_secs_f64(), used()?);
    // A covering search frees its memory in the background. That counts, and must not disturb the
    // next search.
    while begun.elapsed().as_secs_f64() < 2.0 * seconds {
        thread::sleep(WAIT);
        if std::mem::replace(&mut after, used()?) == after {
            break;
        }
    }
    Ok(Cost { seconds, cpu_seconds: after - before, memory })
}

fn figure(name: String, rounds: Vec<f64>, unit: &'static str, goal: Option<Goal>) -> Figure {
    Figure { name, rounds, unit, goal }
}

/// Compares the engines with one thread, and the covering search with one and two.
fn compare(name: &str, bounds: Bounds, rounds: usize) -> Result<Vec<Figure>, String> {
    let round = |_| -> Result<[Cost; 4], String> {
        let [one, two] = [1, 2].map(|threads| run(Engine::Covering, bounds, threads));
        Ok([one?, two?, run(Engine::DepthFirst, bounds, 1)?, run(Engine::Stateright, bounds, 1)?])
    };
    let rounds = (0..rounds).map(round).collect::<Result<Vec<[Cost; 4]>, String>>()?;
    let each = |what: &str, unit, goal, value: fn(&[Cost; 4]) -> f64| {
        figure(format!("{name}: {what}"), rounds.iter().map(value).collect(), unit, goal)
    };
    Ok(vec![
        each("covering, CPU time", "s", None, |[covering, ..]| covering.cpu_seconds),
        each("depth first, CPU time", "s", None, |[_, _, own, _]| own.cpu_seconds),
        each("stateright's checker, CPU time", "s", None, |[.., other]| other.cpu_seconds),
        each("covering by depth first", "x", Some(BY_DEPTH_FIRST), |[covering, _, own, _]| {
            covering.cpu_seconds / own.cpu_seconds
        }),
        each("covering by stateright's checker", "x", None, |[covering, .., stateright]| {
            covering.cpu_seconds / stateright.cpu_seconds
        }),
        each("covering, speedup of two threads", "x", Some(SPEEDUP), |[one, two, ..]| {
            one.seconds / two.seconds
        }),
    ])
}

/// Compares the covering search of a stronger model with the depth-first search of `deep`.
pub(crate) fn deep() -> Result<Vec<Figure>, String> {
    let covering = run(Engine::Covering, bounds("deep", &UNLIMITED)?, 2)?;
    let ratio =
        covering.cpu_seconds / run(Engine::DepthFirst, bounds("deep", &[])?, 2)?.cpu_seconds;
    let name = "deep: covering of facts by depth first".to_owned();
    Ok(vec![figure(name, vec![ratio], "x", Some(DEEP_BY_DEPTH_FIRST))])
}

fn largest(bounds: Bounds) -> Result<Vec<Figure>, String> {
    let Cost { seconds, memory, .. } = run(Engine::Covering, bounds, 2)?;
    let memory = memory.ok_or("the system does not report the memory of a process")?;
    let name = |what: &str| format!("largest model: covering, {what}");
    Ok(vec![
        figure(name("two threads"), vec![seconds], "s", Some(LARGEST_SECONDS)),
        figure(
            name("memory"),
            vec![memory as f64 / f64::from(1 << 30)],
            "GiB",
            Some(LARGEST_GIBIBYTES),
        ),
    ])
}

#[cfg(test)]
mod tests {
    use super::{Engine, LARGEST, UNLIMITED, bounds, compare, largest, run};
    use quorate_models::Bounds;

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "reads CPU times in /proc")]
    fn all_engines_are_measured_and_a_violation_is_an_error() {
        assert!(bounds("standard", &LARGEST).is_ok() && bounds("deep", &UNLIMITED).is_ok());
        let figures = compare("least", Bounds::LEAST, 1).expect("all properties hold");
        assert!(figures.len() == 6 && figures[5].rounds[0] > 0.0, "{figures:?}");
        let figures = largest(Bounds::LEAST).expect("all properties hold");
        assert!(figures.iter().all(|figure| figure.is_met() == Some(true)), "{figures:?}");
        let wiped = Bounds { elections: 2, wipes: 1, ..Bounds::LEAST };
        for engine in [Engine::Covering, Engine::DepthFirst, Engine::Stateright] {
            assert!(run(engine, wiped, 1).is_err(), "{engine:?}");
        }
    }
}
