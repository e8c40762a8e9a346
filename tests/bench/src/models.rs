//! The cost of the default check in plain mode.

use crate::figure::{Figure, Goal};
use quorate_models::{Engine, Mode, ModelCheck, Named, Verdict, find};

const ROUNDS: usize = 3;
/// The maximum duration of the check in seconds.
const TARGET: f64 = 20.0;

/// Checks the model `small` with all cores. Measures the seconds of the check and the
/// microseconds of a distinct state.
pub(crate) fn measure() -> Result<Vec<Figure>, String> {
    let small = find("small").ok_or("no model \"small\"")?;
    figures(small, ROUNDS)
}

fn figures(named: &Named, rounds: usize) -> Result<Vec<Figure>, String> {
    let mut seconds = Vec::new();
    let mut per_state = Vec::new();
    for _ in 0..rounds {
        let check = ModelCheck::named(named).engine(Engine::DepthFirst).mode(Mode::Plain);
        let report = check.run(&mut |_| ()).map_err(|error| error.to_string())?.report;
        if !matches!(report.verdict, Verdict::Exhausted) {
            return Err(format!("{}: {:?}", named.name, report.verdict));
        }
        let elapsed = report.elapsed.as_secs_f64();
        seconds.push(elapsed);
        per_state.push(elapsed * 1e6 / report.counts.distinct as f64);
    }
    let goal = Some(Goal::at_most(TARGET));
    let name = |what: &str| format!("{}: {what}", named.name);
    Ok(vec![
        Figure { name: name("whole check"), rounds: seconds, unit: "s", goal },
        Figure { name: name("one distinct state"), rounds: per_state, unit: "us", goal: None },
    ])
}

#[cfg(test)]
mod tests {
    use super::figures;
    use quorate_models::{Bounds, NAMED, Named};

    #[test]
    fn a_model_with_unexpected_counts_is_an_error() {
        let tiny = Named {
            name: "tiny",
            bounds: Bounds { servers: 1, crashes: 0, ..Bounds::LEAST },
            required: &[],
            ..NAMED[0]
        };
        assert_eq!(figures(&tiny, 1).map(|figures| figures.len()), Ok(2));
        // The model `small` has more recorded states.
        assert!(figures(&Named { name: "small", ..tiny }, 1).is_err());
    }
}
