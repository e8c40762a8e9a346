//! Runs steps of the induction, and asks the solver about each of their goals.

use crate::executor::{
    Answer, At, Goal, Machine, Path, Program, Ranges, Run, Script, Settings, Solver, Step, Value,
    explore,
};
use crate::prover::Prover;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::ExitStatus;

/// The most lines of a counterexample.
const MAX_VALUES: usize = 60;

/// Returns the files of the harness in a folder, in a fixed order.
pub fn harness_files(folder: &std::path::Path) -> Result<Vec<PathBuf>, String> {
    let mut files = vec![folder.join("library.rs"), folder.join("prelude.rs")];
    for folder in [folder.join("trusted"), folder.join("checked")] {
        let entries = std::fs::read_dir(&folder)
            .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let entries: BTreeSet<PathBuf> =
            entries.map_err(|error| format!("{}: {error}", folder.display()))?;
        files
            .extend(entries.into_iter().filter(|file| file.extension().is_some_and(|x| x == "rs")));
    }
    Ok(files)
}

/// How to run a step.
pub struct Options {
    /// The solver.
    pub settings: Settings,
    /// Whether a step ends at its first failure.
    pub first: bool,
    /// A folder for the queries of the goals that fail.
    pub keep: Option<PathBuf>,
    /// The number of steps that run at once.
    pub threads: usize,
}

/// A goal without a proof.
pub struct Failure {
    /// The name of the goal.
    pub goal: String,
    /// The name, and whether there is a counterexample.
    pub summary: String,
    /// Lines about the path, with the counterexample.
    pub report: String,
    /// The functions whose source ran on the path.
    pub executed: BTreeSet<&'static str>,
}

/// The result of one step.
#[derive(Default)]
pub struct Outcome {
    /// The number of paths.
    pub paths: usize,
    /// The number of goals that needed the solver.
    pub goals: usize,
    /// Each goal that fails, on the first path on which it does.
    pub failures: Vec<Failure>,
    /// Why the step could not be run to its end.
    pub refusal: Option<String>,
    /// How the solver has ended, if the step has no proof and a crash may be the reason.
    pub crash: Option<ExitStatus>,
    /// The functions whose source ran.
    pub executed: BTreeSet<&'static str>,
    /// The functions whose replacement ran.
    pub replaced: BTreeSet<&'static str>,
    /// The names of the unproved assumptions.
    pub given: BTreeSet<&'static str>,
    prover: Prover,
}

impl Outcome {
    /// Returns whether all paths ran, and all of their goals hold.
    pub fn is_proved(&self) -> bool {
        self.failures.is_empty() && self.refusal.is_none()
    }

    fn check(
        &mut self,
        step: &Step,
        path: &Path,
        solver: &mut Solver,
        options: &Options,
    ) -> Result<bool, String> {
        self.paths += 1;
        self.executed.extend(&path.executed);
        self.replaced.extend(&path.replaced);
        self.given.extend(&path.given);
        for goal in &path.goals {
            self.goals += 1;
            if self.failures.iter().any(|failure| failure.goal == goal.name) {
                continue;
            }
            let answer = self.prover.check(goal, solver)?;
            if options.keep.is_some() && self.prover.answers.len() > 1 {
                println!(
                    "  step {}, path {}: \"{}\" needed {:?}",
                    step.name, self.paths, goal.name, self.prover.answers
                );
            }
            if answer != Answer::Unsat {
                self.failures.push(self.explain(step, path, goal, answer, solver, options)?);
                if options.first {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    fn explain(
        &self,
        step: &Step,
        path: &Path,
        goal: &Goal,
        answer: Answer,
        solver: &mut Solver,
        options: &Options,
    ) -> Result<Failure, String> {
        let verdict =
            if answer == Answer::Sat { "counterexample" } else { "no proof within the limit" };
        let summary = format!("goal \"{}\" ({verdict})", goal.name);
        let mut report = format!("  step {}, path {}: {summary}\n", step.name, self.paths);
        report += &locations(path, goal);
        let mut formulas = vec![!goal.formula];
        formulas.extend(goal.attempts.last().into_iter().flatten().rev());
        // The values that the goal and the last decisions mention come first.
        let leaves = Script::new(&formulas, Ranges::All).leaves;
        formulas.reverse();
        let script = Script::new(&formulas, Ranges::All);
        if let Some(folder) = &options.keep {
            let file = folder.join(format!("{}.{}.{}.smt2", step.name, self.paths, self.goals));
            let text = format!("; {}\n(push)\n{}(check-sat)\n", goal.name, script.text);
            std::fs::write(&file, text).map_err(|error| format!("{}: {error}", file.display()))?;
            _ = writeln!(report, "    query: {}", file.display());
        }
        let leaves: Vec<String> =
            leaves.into_iter().filter(|leaf| !leaf.contains(" d!")).take(MAX_VALUES).collect();
        for attempt in (0..3).filter(|_| answer == Answer::Sat && !leaves.is_empty()) {
            let output =
                solver.ask(&script, attempt, &format!("(get-value ({}))", leaves.join(" ")))?;
            if let Some(values) = output.strip_prefix("sat\n") {
                report += "    values, which satisfy the hypotheses but need not be reachable:\n";
                let values =
                    values.strip_prefix('(').and_then(|x| x.strip_suffix(')')).unwrap_or(values);
                values.lines().for_each(|line| {
                    _ = writeln!(report, "      {}", line.trim().replace('$', ""))
                });
                break;
            }
        }
        Ok(Failure { goal: goal.name.clone(), summary, report, executed: path.executed.clone() })
    }
}

/// Describes where in the core a goal arises, and what the core changes and decides on its path.
fn locations(path: &Path, goal: &Goal) -> String {
    let row = |label: &str, separator: &str, items: Vec<(&At, &str)>| {
        let items = items.iter().filter(|(at, _)| **at != At::default());
        let mut items: Vec<String> = items
            .map(|(at, what)| format!("{at} {what}").trim_end_matches([' ', '.']).into())
            .collect();
        items.dedup();
        if items.is_empty() {
            String::new()
        } else {
            format!("    {label}: {}\n", items.join(separator))
        }
    };
    let calls = goal.callers.iter().chain([&goal.at]).rev().map(|at| (at, ""));
    let changes = path.changes.iter().map(|change| (&change.at, &change.part[..]));
    let decisions = path
        .decisions
        .iter()
        .map(|decision| (&decision.at, if decision.side { "yes" } else { "no" }));
    row("checked at", ", called from ", calls.collect())
        + &row("changes", ", ", changes.collect())
        + &row("decisions", ", ", decisions.collect())
}

/// Runs all paths of a step, with a solver of its own.
pub fn prove(program: &'static Program, step: &Step, options: &Options) -> Outcome {
    prove_counting(program, step, options, &|_| {})
}

/// Does the same as [`prove`], and calls `on_path` with the number of paths so far.
pub fn prove_counting(
    program: &'static Program,
    step: &Step,
    options: &Options,
    on_path: &dyn Fn(usize),
) -> Outcome {
    let (mut outcome, mut error) = (Outcome::default(), None);
    let mut solver = Solver::new(options.settings.clone());
    let run = |machine: &mut Machine<'_>| run_traced(machine, step);
    let explored = explore(program, &mut solver, &run, &mut |path, solver| {
        on_path(outcome.paths + 1);
        outcome
            .check(step, &path, solver, options)
            .unwrap_or_else(|why| error.replace(why).is_some())
    });
    outcome.refusal = explored.err().or(error);
    if !outcome.is_proved() {
        outcome.crash = solver.crash();
    }
    outcome
}

/// What the paths of a step show without any of its goals. It proves nothing.
#[derive(Default)]
pub struct Rehearsal {
    /// The number of goals.
    pub goals: usize,
    /// The functions whose source ran.
    pub executed: BTreeSet<&'static str>,
    /// Whether the executor has refused a path.
    pub is_refused: bool,
}

/// Runs all paths of a step, but asks about no goal. Calls `on_path` as [`prove_counting`] does.
pub fn rehearse(
    program: &'static Program,
    step: &Step,
    options: &Options,
    on_path: &dyn Fn(usize),
) -> Rehearsal {
    let mut rehearsal = Rehearsal::default();
    let mut paths = 0;
    let mut solver = Solver::new(options.settings.clone());
    let run = |machine: &mut Machine<'_>| run_traced(machine, step);
    let explored = explore(program, &mut solver, &run, &mut |path, _| {
        paths += 1;
        on_path(paths);
        rehearsal.goals += path.goals.len();
        rehearsal.executed.extend(&path.executed);
        true
    });
    rehearsal.is_refused = explored.is_err();
    rehearsal
}

fn run_traced(machine: &mut Machine<'_>, step: &Step) -> Run<Value> {
    machine.trace = true;
    machine.run(step)
}
