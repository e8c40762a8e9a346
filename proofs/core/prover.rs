//! The order in which the solver is asked about a goal.
//!
//! Each query has some of the goal's hypotheses and the negated goal. Only `unsat` counts. So the
//! choice of hypotheses and seeds decides whether a proof is found, but cannot prove a false goal.

use crate::executor::{Answer, Goal, Ranges, Script, Solver, Term};
use rustc_hash::FxHashMap;

/// The number of seeds after which a goal has no proof.
const SEEDS: u32 = 3;

/// Proves the goals of one step. Most of them occur on many paths, and hold for the same reasons.
#[derive(Default)]
pub struct Prover {
    /// For each formula, the hypotheses from which it has followed.
    reasons: FxHashMap<Term, Vec<Vec<Term>>>,
    /// The answers about the last goal.
    pub answers: Vec<Answer>,
}

impl Prover {
    /// Returns `Unsat` if the goal holds, and else the answer for its last list of hypotheses.
    pub fn check(&mut self, goal: &Goal, solver: &mut Solver) -> Result<Answer, String> {
        self.answers.clear();

        // An earlier proof only suggests the hypotheses. The solver still has to confirm it.
        if let Some(facts) = self.earlier_reason(goal) {
            let answer = solver.check(&refutation(facts, goal), 0)?;
            if answer == Answer::Unsat {
                return Ok(Answer::Unsat);
            }
        }

        let mut latest = vec![Answer::Unknown; goal.attempts.len()];
        for seed in 0..SEEDS {
            for (facts, answer) in goal.attempts.iter().zip(&mut latest) {
                // These hypotheses are too weak, whatever the seed is.
                if *answer == Answer::Sat {
                    continue;
                }
                *answer = self.attempt(goal, facts, seed, solver)?;
                if *answer == Answer::Unsat {
                    return Ok(Answer::Unsat);
                }
            }
        }
        Ok(latest.pop().unwrap_or(Answer::Unknown))
    }

    /// Returns hypotheses from which the formula has followed before, and which this goal has too.
    fn earlier_reason(&self, goal: &Goal) -> Option<&[Term]> {
        let is_given = |fact: &Term| goal.attempts.iter().any(|facts| facts.contains(fact));
        let reasons = self.reasons.get(&goal.formula)?;
        reasons.iter().map(Vec::as_slice).find(|facts| facts.iter().all(is_given))
    }

    /// Asks whether a goal follows from some hypotheses, and remembers those that a proof needs.
    fn attempt(
        &mut self,
        goal: &Goal,
        facts: &[Term],
        seed: u32,
        solver: &mut Solver,
    ) -> Result<Answer, String> {
        // Names change the search of z3, so the later seeds go without them.
        let has_names = seed == 0;
        let named = if has_names { facts.len() } else { 0 };
        let script = Script::with_names(&refutation(facts, goal), Ranges::All, named);

        let output = solver.ask(&script, seed, "(get-unsat-core)")?;
        let (first_line, unsat_core) = output.split_once('\n').unwrap_or((&output, ""));
        let answer = Answer::parse(first_line)?;
        self.answers.push(answer);

        if answer == Answer::Unsat {
            let reason = if has_names { named_in(unsat_core, facts) } else { facts.to_vec() };
            self.reasons.entry(goal.formula).or_default().push(reason);
        }
        Ok(answer)
    }
}

/// Returns formulas that contradict each other exactly if the goal follows from the hypotheses.
fn refutation(facts: &[Term], goal: &Goal) -> Vec<Term> {
    [facts, &[!goal.formula]].concat()
}

/// Returns the hypotheses in an unsat core such as `(h0 h3)`.
fn named_in(unsat_core: &str, facts: &[Term]) -> Vec<Term> {
    let names: Vec<&str> = unsat_core.split(['(', ')', ' ', '\n']).collect();
    let used = (0..facts.len()).filter(|k| names.contains(&format!("h{k}").as_str()));
    used.map(|k| facts[k]).collect()
}

impl Goal {
    /// Checks a single goal, as [`Prover::check`] does.
    pub fn check(&self, solver: &mut Solver) -> Result<Answer, String> {
        Prover::default().check(self, solver)
    }
}
