//! The covering search, beside the depth-first search and stateright's own checker.
//!
//! All three check the same fast model with all properties, one after the other in this process. So
//! the ratios compare searches on the same machine within minutes.

use crate::figure::{Figure, Goal};
use quorate_models::{Bounds, Engine, ModelCheck, Verdict, find};
use quorate_support::footprint::cpu_seconds;
use std::thread;
use std::time::{Duration, Instant};

const BY_DEPTH_FIRST: Goal = Goal::at_most(0.4).aiming_at(0.2).by_median();
const SPEEDUP: Goal = Goal::at_least(1.6).aiming_at(1.9).by_median();
const ROUNDS: usize = 3;
/// The process is idle if it uses no CPU time for this long.
const WAIT: Duration = Duration::from_millis(50);

/// The cost of a complete search.
struct Cost {
    seconds: f64,
    cpu_seconds: f64,
}

/// Measures all three engines on the model `standard`.
pub(crate) fn measure() -> Result<Vec<Figure>, String> {
    compare("standard", find("standard").ok_or("no model standard")?.bounds, ROUNDS)
}

/// Runs a search, in which all properties must hold.
fn run(engine: Engine, bounds: Bounds, threads: usize) -> Result<Cost, String> {
    eprintln!("-- {engine:?}, threads {threads}: {}", bounds.in_words());
    let used = || cpu_seconds(std::process::id()).ok_or("the system does not report CPU times");
    let (begun, before) = (Instant::now(), used()?);
    let check = ModelCheck::new(bounds).asking_for(Vec::new());
    let result = check.engine(engine).threads(threads).run(&mut |_| ());
    let verdict = result.map_err(|error| error.to_string())?.report.verdict;
    if !matches!(verdict, Verdict::Exhausted) {
        return Err(format!("{engine:?}: {verdict:?}"));
    }

    let (seconds, mut after) = (begun.elapsed().as_secs_f64(), used()?);
    // A covering search frees its memory in the background. That counts, and must not disturb the
    // next search.
    while begun.elapsed().as_secs_f64() < 2.0 * seconds {
        thread::sleep(WAIT);
        if std::mem::replace(&mut after, used()?) == after {
            break;
        }
    }
    Ok(Cost { seconds, cpu_seconds: after - before })
}

/// Compares the engines with one thread, and the covering search with one and two.
fn compare(name: &str, bounds: Bounds, rounds: usize) -> Result<Vec<Figure>, String> {
    let round = |_| -> Result<[Cost; 4], String> {
        let [one, two] = [1, 2].map(|threads| run(Engine::Covering, bounds, threads));
        Ok([one?, two?, run(Engine::DepthFirst, bounds, 1)?, run(Engine::Stateright, bounds, 1)?])
    };
    let rounds = (0..rounds).map(round).collect::<Result<Vec<[Cost; 4]>, String>>()?;
    let each = |what: &str, unit, goal, value: fn(&[Cost; 4]) -> f64| Figure {
        name: format!("{name}: {what}"),
        rounds: rounds.iter().map(value).collect(),
        unit,
        goal,
    };
    Ok(vec![
        each("covering, CPU time", "s", None, |[covering, ..]| covering.cpu_seconds),
        each("depth first, CPU time", "s", None, |[_, _, own, _]| own.cpu_seconds),
        each("stateright's checker, CPU time", "s", None, |[.., other]| other.cpu_seconds),
        each(
            "covering, relative to depth first",
            "x",
            Some(BY_DEPTH_FIRST),
            |[covering, _, own, _]| covering.cpu_seconds / own.cpu_seconds,
        ),
        each("covering, relative to stateright", "x", None, |[covering, .., stateright]| {
            covering.cpu_seconds / stateright.cpu_seconds
        }),
        each("covering, speedup of two threads", "x", Some(SPEEDUP), |[one, two, ..]| {
            one.seconds / two.seconds
        }),
    ])
}

#[cfg(test)]
mod tests {
    use super::{compare, run};
    use quorate_models::{Bounds, Engine};

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "reads CPU times in /proc")]
    fn all_engines_are_measured_and_a_violation_is_an_error() {
        let figures = compare("least", Bounds::LEAST, 1).expect("all properties hold");
        assert!(figures.len() == 6 && figures[5].rounds[0] > 0.0, "{figures:?}");
        let wiped = Bounds { elections: 2, wipes: 1, ..Bounds::LEAST };
        for engine in [Engine::Covering, Engine::DepthFirst, Engine::Stateright] {
            assert!(run(engine, wiped, 1).is_err(), "{engine:?}");
        }
    }
}
