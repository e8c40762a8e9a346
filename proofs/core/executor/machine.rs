//! Paths: their decisions, hypotheses and goals.
//!
//! The executor never copies its state at a branch. It takes one side, and notes a *trail* for the
//! other: the list of sides that lead there. A later path runs from the start, and replays this
//! trail. Evaluation is deterministic, so it arrives at the same branch in the same state.
//!
//! A side is dropped only if it contradicts the hypotheses. So the paths cover each real run.

use super::program::Program;
use super::refusal::{Refusal, Remedy};
use super::script::{Ranges, Script};
use super::solver::{Answer, Solver};
use super::syntax::{At, Function};
use super::term::{FALSE, Name, TRUE, Term, and, forall, scope};
use super::value::{Binding, Moment, Run, Stop, Value, Variable, refuse};
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::LazyLock;

/// The tag of the hypotheses that most goals see.
pub(super) const FACTS: Name = "facts";

/// A formula that must follow from one of several lists of hypotheses.
#[derive(Debug)]
pub struct Goal {
    /// What a report calls the goal.
    pub name: String,
    /// The line of the core that is running, if any.
    pub at: At,
    /// The lines of the calls that lead there.
    pub callers: Vec<At>,
    /// The claim.
    pub formula: Term,
    /// The lists of hypotheses. Each has some of those that the path had when the goal arose.
    pub attempts: Vec<Vec<Term>>,
}

/// A hypothesis of a path.
#[derive(Debug)]
pub struct Fact {
    /// The names by which a goal selects it.
    pub tags: Vec<Name>,
    /// What holds on the path.
    pub formula: Term,
}

/// The side that a path takes at a symbolic condition.
#[derive(Debug)]
pub struct Decision {
    /// The line of the core that is running, if any.
    pub at: At,
    /// The value of the condition.
    pub side: bool,
}

/// A store of the core to a static of the harness, for the report of a failure.
#[derive(Debug)]
pub struct Change {
    /// The line of the core.
    pub at: At,
    /// The part of the static.
    pub part: String,
}

/// The record of one path.
#[derive(Default, Debug)]
pub struct Path {
    /// It is `None` if the path ends early, for example after one round of a loop.
    pub result: Option<Value>,
    /// The hypotheses, oldest first.
    pub facts: Vec<Fact>,
    /// The goals that no earlier path had.
    pub goals: Vec<Goal>,
    /// The decisions outside of merged computations.
    pub decisions: Vec<Decision>,
    /// What the core has changed.
    pub changes: Vec<Change>,
    /// The statements of the core that ran, with their conditions. This needs [`Machine::trace`].
    pub reached: BTreeMap<At, Vec<Term>>,
    /// The functions whose source ran. This needs [`Machine::trace`].
    pub executed: BTreeSet<Name>,
    /// The functions whose replacement ran.
    pub replaced: BTreeSet<Name>,
    /// The names of the unproved assumptions.
    pub given: BTreeSet<Name>,
}

/// The state of a depth-first search over the sides of branches.
#[derive(Default)]
pub(super) struct Choices {
    /// The sides of the current path.
    trail: Vec<bool>,
    /// The number of those that it has taken so far.
    position: usize,
    /// The trails of the paths that are left.
    postponed: Vec<Vec<bool>>,
}

impl Choices {
    /// Returns the choices at the start of the next path, if one is left.
    pub(super) fn next_path(mut self) -> Option<Choices> {
        let trail = self.postponed.pop()?;
        Some(Choices { trail, position: 0, postponed: self.postponed })
    }

    /// Takes the side `true` of a new branch, and leaves `false` to a later path.
    fn fork(&mut self) {
        self.postponed.push([&self.trail[..], &[false]].concat());
        self.trail.push(true);
    }
}

/// What a computation may do to the variables that are older than it. `stores` enforces this.
pub(super) enum Rule {
    /// It changes none.
    Pure,
    /// It changes only these parts.
    Only(Vec<AllowedPart>),
    /// It may change any. This collects their old values, so that the changes can be undone.
    Undo(Vec<Saved>),
}

/// A rule with the start of its computation.
pub(super) struct ActiveRule {
    pub since: Moment,
    pub rule: Rule,
}

/// A part of a variable that may change.
pub(super) struct AllowedPart {
    pub variable: Rc<Variable>,
    /// A path such as `role.Leader.0.progress.*.`, where `*` stands for each element of a list.
    pub prefix: String,
}

/// A value that a variable has had.
pub(super) struct Saved {
    pub variable: Rc<Variable>,
    pub value: Value,
}

/// A call of `read`, which switches replacements off, or of `unread`, which switches them on.
pub(super) struct Switch {
    /// A name, or a prefix with a `*`.
    pub pattern: Name,
    pub is_read: bool,
}

/// The function and the variables around a loop, which its invariant can read.
pub(super) struct LoopScope {
    pub function: &'static Function,
    pub variables: Vec<Binding>,
}

/// The state of one path.
pub struct Machine<'a> {
    pub(super) program: &'static Program,
    solver: &'a mut Solver,
    /// Whether the path records the statements and functions that run.
    pub trace: bool,

    pub(super) path: Path,
    /// The first position of each hypothesis in `path.facts`.
    pub(super) fact_positions: FxHashMap<Term, usize>,
    /// The choices of the innermost merged computation, or else those of the step.
    pub(super) choices: Choices,
    /// The length of the trail with which the path began.
    replayed_decisions: usize,
    /// The number of fresh values, which makes their names unique.
    pub(super) fresh_values: usize,

    /// The sides taken inside of the active merged computations, and the conditions of `pure`.
    pub(super) merge_conditions: Vec<Term>,
    /// The number of hypotheses before the outermost merged computation, if there is one.
    pub(super) facts_before_merge: Option<usize>,
    /// The hypotheses of each query in that computation, from its first query on.
    pub(super) pinned_facts: Option<Vec<Term>>,
    /// The limits on stores, outermost first.
    pub(super) rules: Vec<ActiveRule>,

    /// The variables of all active functions, oldest first.
    pub(super) variables: Vec<Binding>,
    /// Where those of the current function begin.
    pub(super) frame: usize,
    /// The function whose code runs. For a closure, it is the one in which that is written.
    pub(super) function: &'static Function,
    /// The functions of the core that the harness has called, unless the core had called it.
    pub(super) entered: BTreeSet<Name>,
    /// The statics that the path has used.
    pub(super) statics: Vec<Binding>,
    /// The surroundings of the latest loop with an invariant.
    pub(super) loop_scope: Option<LoopScope>,
    /// The last one that covers a name counts.
    pub(super) switches: Vec<Switch>,

    /// The line that runs.
    pub(super) at: At,
    /// The line of the core that runs, or that has called the harness.
    pub(super) at_in_core: At,
    /// The value of `at_in_core` at each active call.
    pub(super) callers: Vec<At>,
}

/// Runs all paths of `run`, and passes each to `visit` until that returns false.
pub fn explore(
    program: &'static Program,
    solver: &mut Solver,
    run: &dyn Fn(&mut Machine<'_>) -> Run<Value>,
    visit: &mut dyn FnMut(Path, &mut Solver) -> bool,
) -> Result<(), String> {
    let mut next = Some(Choices::default());
    while let Some(choices) = next {
        let mut machine = Machine::new(program, solver, choices);
        match run(&mut machine) {
            Ok(value) => machine.path.result = Some(value),
            Err(Stop::End) => {}
            Err(Stop::Refused(refusal)) => return Err(machine.locate(*refusal).into()),
            Err(other) => {
                let refusal = Refusal::new(None, format!("{other:?}"), Remedy::CONTROL);
                return Err(machine.locate(refusal).into());
            }
        }

        next = machine.choices.next_path();
        if !visit(machine.path, solver) {
            break;
        }
    }
    Ok(())
}

impl<'a> Machine<'a> {
    /// Returns the state at the start of a path.
    fn new(program: &'static Program, solver: &'a mut Solver, choices: Choices) -> Machine<'a> {
        /// The caller of a step. It counts as a private function of the harness.
        static OUTSIDE: LazyLock<Function> = LazyLock::new(Function::default);

        Machine {
            program,
            solver,
            trace: false,
            path: Path::default(),
            fact_positions: FxHashMap::default(),
            replayed_decisions: choices.trail.len(),
            choices,
            fresh_values: 0,
            merge_conditions: Vec::new(),
            facts_before_merge: None,
            pinned_facts: None,
            rules: Vec::new(),
            variables: Vec::new(),
            frame: 0,
            function: &OUTSIDE,
            entered: BTreeSet::new(),
            statics: Vec::new(),
            loop_scope: None,
            switches: Vec::new(),
            at: At::default(),
            at_in_core: At::default(),
            callers: Vec::new(),
        }
    }

    /// Gives a refusal without a cause the line of the core that runs, or else that of the harness.
    fn locate(&self, mut refusal: Refusal) -> Refusal {
        if refusal.at.is_none() {
            let at = if self.at_in_core == At::default() { self.at } else { self.at_in_core };
            if at.file != self.at.file {
                refusal.what += &format!(" (in {})", self.at);
            }
            refusal.at = Some(at);
        }
        refusal
    }

    /// Returns whether the code is that of the core, or a library function that the core can call.
    pub(super) fn is_for_core(&self) -> bool {
        self.function.is_core || self.function.public
    }

    /// Returns whether the code runs inside of a merged computation.
    pub(super) fn is_merging(&self) -> bool {
        self.facts_before_merge.is_some()
    }

    /// Returns the claim that a formula holds whenever a run gets here: under the conditions of the
    /// merged computations, and for all values of the variables of open quantifiers and lists.
    fn closed(&self, formula: Term) -> Term {
        let is_here = and(self.merge_conditions.iter().copied());
        forall(&scope(), is_here.implies(formula))
    }

    /// Adds the hypothesis that a formula holds here.
    pub fn know(&mut self, tags: Vec<Name>, formula: Term) {
        if formula != TRUE {
            let formula = self.closed(formula);
            self.fact_positions.entry(formula).or_insert(self.path.facts.len());
            self.path.facts.push(Fact { tags, formula });
        }
    }

    /// Adds the goal that a formula holds here. Each attempt lists the tags of its hypotheses.
    pub(super) fn goal(&mut self, name: &str, formula: Term, attempts: &[Name]) {
        let formula = self.closed(formula);

        // Until the trail ends, an earlier path had the same goal with the same hypotheses.
        let is_new = self.path.decisions.len() >= self.replayed_decisions;
        let is_trivial = formula == TRUE || self.fact_positions.contains_key(&formula);
        if !is_new || is_trivial {
            return;
        }

        let attempts = attempts.iter().map(|tags| select(&self.path.facts, tags)).collect();
        self.path.goals.push(Goal {
            name: name.into(),
            at: self.at_in_core,
            callers: self.callers.clone(),
            formula,
            attempts,
        });
    }

    /// Adds the goal that no real run gets here.
    pub(super) fn require_unreachable(&mut self, name: &str) {
        self.goal(name, FALSE, &[FACTS]);
    }

    /// Returns the hypotheses on which evaluation may depend. Those from inside of a merged
    /// computation do not count: its later paths would see those of its earlier ones, arrive at
    /// other branches, and misread their trails.
    fn stable_facts(&self) -> &[Fact] {
        &self.path.facts[..self.facts_before_merge.unwrap_or(self.path.facts.len())]
    }

    /// Returns false only if the formula contradicts the hypotheses without quantifiers.
    pub(super) fn is_possible(&mut self, formula: Term) -> Run<bool> {
        let mut formulas = match &self.pinned_facts {
            Some(facts) => facts.clone(),
            None => select(self.stable_facts(), "facts:ground"),
        };
        if self.is_merging() {
            // A `reveal` on one of its paths must not change the answers on the next.
            self.pinned_facts = Some(formulas.clone());
        }

        formulas.extend(&self.merge_conditions);
        formulas.push(formula);

        match self.solver.decide(&Script::new(&formulas, Ranges::Ground), 0) {
            Ok(Answer::Unsat) => Ok(false),
            Ok(Answer::Sat | Answer::Unknown) => Ok(true),
            Err(why) => refuse(why, Remedy::SOLVER),
        }
    }

    /// Returns the value of a condition that is constant, or literally a hypothesis.
    pub(super) fn known(&self, condition: Term) -> Option<bool> {
        if let Term::Bool(value) = condition {
            return Some(value);
        }

        let end = self.stable_facts().len();
        let holds = |fact| {
            self.fact_positions.get(&fact).is_some_and(|position| *position < end)
                || self.merge_conditions.contains(&fact)
        };
        if holds(condition) {
            Some(true)
        } else if holds(!condition) {
            Some(false)
        } else {
            None
        }
    }

    /// Decides a condition for this path, and leaves the other side to another path.
    pub(super) fn branch(&mut self, condition: Term) -> Run<bool> {
        if let Some(value) = self.known(condition) {
            return Ok(value);
        }

        if self.choices.position == self.choices.trail.len() {
            self.extend_trail(condition)?;
        }
        let side = self.choices.trail[self.choices.position];
        self.choices.position += 1;

        let fact = if side { condition } else { !condition };
        if self.is_merging() {
            self.merge_conditions.push(fact);
        } else {
            self.know(vec![FACTS], fact);
            self.path.decisions.push(Decision { at: self.at_in_core, side });
        }
        Ok(side)
    }

    /// Chooses the side of a branch that no earlier path has reached.
    fn extend_trail(&mut self, condition: Term) -> Run<()> {
        if self.is_merging() {
            // An impossible side only adds a case that never applies, so it needs no query.
            self.choices.fork();
        } else if !self.is_possible(condition)? {
            self.choices.trail.push(false);
        } else if !self.is_possible(!condition)? {
            self.choices.trail.push(true);
        } else {
            self.choices.fork();
        }
        Ok(())
    }
}

/// Returns the hypotheses with one of these tags. `tag:ground` omits those with quantifiers.
fn select(facts: &[Fact], tags: &str) -> Vec<Term> {
    let mut always = Vec::new();
    let mut if_ground = Vec::new();
    for tag in tags.split(',') {
        let wanted = if tag.ends_with(":ground") { &mut if_ground } else { &mut always };
        wanted.push(tag.trim().trim_end_matches(":ground"));
    }

    let is_wanted = |fact: &&Fact| {
        let has_one_of = |wanted: &[&str]| wanted.iter().any(|tag| fact.tags.contains(tag));
        has_one_of(&always) || has_one_of(&if_ground) && fact.formula.is_ground()
    };
    facts.iter().filter(is_wanted).map(|fact| fact.formula).collect()
}
