//! Paths: their decisions, hypotheses and goals, and the merging of paths into one value.
//!
//! Each path runs from the start. A trail holds the decisions that it repeats.

use super::program::Program;
use super::refusal::{Refusal, Remedy};
use super::solver::{Answer, Script, Solver};
use super::syntax::{At, Function, Kind};
use super::term::{FALSE, Name, TRUE, Term, and, forall, scope};
use super::value::{Part, Place, Run, Stop, Value, Variable, now, refuse};
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::rc::Rc;

/// A formula that must follow from one of several lists of hypotheses.
#[derive(Debug)]
pub struct Goal {
    pub name: String,
    /// The line of the core that is running, if any, and those of the calls that lead to it.
    pub at: At,
    pub callers: Vec<At>,
    pub formula: Term,
    pub attempts: Vec<Vec<Term>>,
}

#[derive(Default, Debug)]
pub struct Path {
    /// It is `None` if the path ends early, for example after one round of a loop.
    pub result: Option<Value>,
    /// The hypotheses with their tags. Those with the tag `facts` are visible to most goals.
    pub facts: Vec<(Vec<Name>, Term)>,
    /// The goals that no earlier path had.
    pub goals: Vec<Goal>,
    pub decisions: Vec<(At, bool)>,
    /// The lines of the core that changed a part of a static, with that part.
    pub changes: Vec<(At, String)>,
    /// The statements of the core that ran, with their conditions. This needs `Machine::trace`.
    pub reached: BTreeMap<At, Vec<Term>>,
    pub executed: BTreeSet<Name>,
    pub replaced: BTreeSet<Name>,
    pub forms: Vec<mem::Discriminant<Kind>>,
}

/// What a computation may do to the variables that are older than it.
pub enum Rule {
    Pure,
    /// It changes only these parts. A `*` stands for each element of a list.
    Only(Vec<(Rc<Variable>, String)>),
    /// Its changes are undone after each path. These are the old values.
    Undo(Vec<(Rc<Variable>, Value)>),
}

/// The decisions of the current path, and the trails of the paths that are left.
#[derive(Default)]
struct Choices {
    trail: Vec<bool>,
    position: usize,
    others: Vec<Vec<bool>>,
}

type Variables = Vec<(Name, Rc<Variable>)>;

/// The state of one path.
pub struct Machine<'a> {
    pub program: &'static Program,
    pub path: Path,
    pub trace: bool,
    pub(super) solver: &'a mut Solver,
    choices: Choices,
    /// The number of decisions whose goals an earlier path had.
    repeated: usize,
    /// The decisions inside of merged computations.
    pub(super) local: Vec<Term>,
    /// The number of hypotheses before the outermost merged computation, if there is one.
    pub(super) merging: Option<usize>,
    rules: Vec<(u64, Rule)>,
    /// The first position of each hypothesis.
    positions: FxHashMap<Term, usize>,
    /// The number of fresh values.
    pub(super) count: usize,
    /// The variables of all active functions. Those of the current one begin at `frame`.
    pub(super) variables: Variables,
    pub(super) frame: usize,
    pub(super) function: Option<&'static Function>,
    pub(super) statics: Variables,
    /// The function and the variables around the loop that begins.
    pub(super) locals: Option<(&'static Function, Variables)>,
    /// The replacements that `read` has switched off, or `unread` on. The last one counts.
    pub(super) switches: Vec<(Name, bool)>,
    pub(super) at: At,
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
    let mut trails = vec![Vec::new()];
    while let Some(trail) = trails.pop() {
        let (path, local, rules, positions, variables, statics, locals, switches) =
            Default::default();
        let (repeated, at) = (trail.len(), At::default());
        let choices = Choices { trail, position: 0, others: trails };
        let mut m = Machine {
            program,
            path,
            trace: false,
            solver,
            choices,
            repeated,
            local,
            merging: None,
            rules,
            positions,
            count: 0,
            variables,
            frame: 0,
            function: None,
            statics,
            locals,
            switches,
            at,
            at_in_core: at,
            callers: Vec::new(),
        };
        let why = match run(&mut m) {
            Ok(value) => m.path.result.replace(value).and(None),
            Err(Stop::End) => None,
            Err(Stop::Refused(why)) => Some(*why),
            Err(other) => Some(Refusal::new(None, format!("{other:?}"), Remedy::CONTROL)),
        };
        match why {
            Some(why) => return Err(m.locate(why).into()),
            None => trails = m.choices.others,
        }
        if !visit(m.path, solver) {
            break;
        }
    }
    Ok(())
}

impl Machine<'_> {
    /// Gives a refusal without a cause the line of the core that runs, or else that of the harness.
    fn locate(&self, mut refusal: Refusal) -> Refusal {
        let at = if self.at_in_core == At::default() { self.at } else { self.at_in_core };
        if refusal.at.is_none() && at.file != self.at.file {
            refusal.what += &format!(" (in {})", self.at);
        }
        refusal.at.get_or_insert(at);
        refusal
    }

    /// Returns the claim that a formula holds here, for all values of the open variables.
    fn closed(&self, formula: Term) -> Term {
        forall(&scope(), and(self.local.iter().copied()).implies(formula))
    }

    pub fn know(&mut self, tags: Vec<Name>, formula: Term) {
        if formula != TRUE {
            let fact = self.closed(formula);
            self.positions.entry(fact).or_insert(self.path.facts.len());
            self.path.facts.push((tags, fact));
        }
    }

    /// Returns the hypotheses with one of these tags. `tag:ground` omits those with quantifiers.
    fn select(&self, tags: &str) -> Vec<Term> {
        let wanted: Vec<_> = tags
            .split(',')
            .map(|tag| (tag.trim().trim_end_matches(":ground"), tag.ends_with(":ground")))
            .collect();
        let is_wanted = |(tags, fact): &&(Vec<Name>, Term)| {
            wanted.iter().any(|(tag, ground)| tags.contains(tag) && (!ground || fact.height() == 0))
        };
        self.path.facts.iter().filter(is_wanted).map(|(_, fact)| *fact).collect()
    }

    pub fn goal(&mut self, name: &str, formula: Term, attempts: &[Name]) {
        let formula = self.closed(formula);
        let is_new = self.path.decisions.len() >= self.repeated;
        if is_new && formula != TRUE && !self.positions.contains_key(&formula) {
            let attempts = attempts.iter().map(|tags| self.select(tags)).collect();
            self.path.goals.push(Goal {
                name: name.into(),
                at: self.at_in_core,
                callers: self.callers.clone(),
                formula,
                attempts,
            });
        }
    }

    /// Returns false only if the formula contradicts the hypotheses without quantifiers.
    pub(super) fn is_possible(&mut self, formula: Term) -> Run<bool> {
        let formulas = [self.select("facts:ground"), self.local.clone(), vec![formula]].concat();
        let answer = self.solver.decide(&Script::new(&formulas, true), 0);
        Ok(answer.or_else(|why| refuse(why, Remedy::SOLVER))? != Answer::Unsat)
    }

    /// Returns the value of a condition that is constant, or literally a hypothesis. Hypotheses
    /// from inside of a merged computation do not count, because its paths must repeat each other.
    pub(super) fn known(&self, condition: Term) -> Option<bool> {
        if let Term::Bool(value) = condition {
            return Some(value);
        }
        let end = self.merging.unwrap_or(usize::MAX);
        let holds = |fact| {
            self.positions.get(&fact).is_some_and(|at| *at < end) || self.local.contains(&fact)
        };
        if holds(condition) { Some(true) } else { holds(!condition).then_some(false) }
    }

    /// Decides a condition for this path, and leaves the other side to another path.
    pub fn branch(&mut self, condition: Term) -> Run<bool> {
        if let Some(value) = self.known(condition) {
            return Ok(value);
        }
        if self.choices.position == self.choices.trail.len() {
            let side = self.merging.is_some() || self.is_possible(condition)?;
            if side && (self.merging.is_some() || self.is_possible(!condition)?) {
                self.choices.others.push([&self.choices.trail[..], &[false]].concat());
            }
            self.choices.trail.push(side);
        }
        let side = self.choices.trail[self.choices.position];
        let fact = if side { condition } else { !condition };
        self.choices.position += 1;
        if self.merging.is_some() {
            self.local.push(fact);
        } else {
            self.know(vec!["facts"], fact);
            self.path.decisions.push((self.at_in_core, side));
        }
        Ok(side)
    }

    pub(super) fn under<T>(&mut self, rule: Rule, run: impl FnOnce(&mut Self) -> T) -> (T, Rule) {
        self.rules.push((now(), rule));
        (run(self), self.rules.pop().map_or(Rule::Pure, |(_, rule)| rule))
    }

    /// Takes all paths of a computation, and merges their results. With `may_store`, it also merges
    /// their changes.
    pub(super) fn merged(
        &mut self,
        may_store: bool,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Value> {
        let outer = (mem::take(&mut self.choices), self.merging);
        let (depth, first, size) = (self.local.len(), self.count, self.variables.len());
        let (mut paths, mut count) = (Vec::new(), first);
        self.merging.get_or_insert(self.path.facts.len());
        let (last, changes) = loop {
            // The paths exclude each other, so they can share the names of fresh values.
            self.count = first;
            let (result, rule) =
                self.under(if may_store { Rule::Undo(Vec::new()) } else { Rule::Pure }, &mut *run);
            let mut changes = if let Rule::Undo(changes) = rule { changes } else { Vec::new() };
            changes
                .iter_mut()
                .for_each(|(variable, value)| mem::swap(value, &mut variable.value.borrow_mut()));
            let condition = and(self.local.drain(depth..));
            self.variables.truncate(size);
            count = count.max(self.count);
            match (result, self.choices.others.pop()) {
                (Ok(value), Some(trail)) => {
                    paths.push((condition, value, changes));
                    (self.choices.trail, self.choices.position) = (trail, 0);
                }
                (result, _) => break (result, (condition, changes)),
            }
        };
        (self.choices, self.merging, self.count) = (outer.0, outer.1, count);
        let last = last.map_err(|stop| match stop {
            Stop::Refused(_) | Stop::Impure(_) => stop,
            _ => Stop::Impure("a jump"),
        })?;
        let result = paths
            .iter()
            .try_rfold(last, |rest, (condition, value, _)| value.merge(*condition, &rest))?;
        for (condition, changes) in
            paths.into_iter().map(|(c, _, changes)| (c, changes)).chain([changes])
        {
            for (variable, new) in changes {
                let merged = new.merge(condition, &variable.value.borrow());
                variable.value.replace(
                    merged.or_else(|_| refuse("changes that cannot be merged", Remedy::DECLARE))?,
                );
            }
        }
        Ok(result)
    }

    /// Merges the paths of a computation if that is possible, and else runs it again with split paths.
    pub(super) fn merged_or_split(
        &mut self,
        may_store: bool,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Value> {
        let (facts, goals, count) = (self.path.facts.len(), self.path.goals.len(), self.count);
        let result = self.merged(may_store, run);
        let Err(Stop::Impure(_)) = result else { return result };
        self.path.facts.truncate(facts);
        self.positions.retain(|_, at| *at < facts);
        self.path.goals.truncate(goals);
        self.count = count;
        run(self)
    }

    /// Evaluates a computation that has no effects, under a condition.
    pub(super) fn pure(
        &mut self,
        condition: Term,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Value> {
        self.local.push(condition);
        let result = self.merged(false, run);
        self.local.pop();
        let Err(Stop::Impure(why)) = result else { return result };
        refuse(format!("{why} in an iterator, a formula or a list"), Remedy::LOOP)
    }

    /// Checks that the part `rest` of a place may be changed.
    pub(super) fn prepare_store(&mut self, place: &Place, rest: &str) -> Run<()> {
        let (variable, mut forbidden) = (&place.variable, None);
        for (_, rule) in self.rules.iter_mut().filter(|(since, _)| variable.created < *since) {
            match rule {
                Rule::Pure => return Err(Stop::Impure("a change")),
                Rule::Undo(old) if old.iter().any(|(other, _)| other == variable) => {}
                Rule::Undo(old) => old.push((variable.clone(), variable.value.borrow().clone())),
                Rule::Only(parts) => {
                    let path = describe(&place.path, rest);
                    if !parts
                        .iter()
                        .any(|(other, part)| other == variable && path.starts_with(part))
                    {
                        forbidden =
                            Some(format!("`{}` does not change here", path.trim_end_matches('.')));
                    }
                }
            }
        }
        forbidden.inspect(|name| self.goal(name, FALSE, &["facts"]));
        variable.written.set(now());
        if variable.is_read_only {
            refuse("a `move` closure changes its copy", Remedy::CLOSURE)
        } else {
            Ok(())
        }
    }

    pub(super) fn store(&mut self, place: &Place, new: &Value) -> Run<Value> {
        self.prepare_store(place, "")?;
        if self.is_for_core() {
            let old = place.get()?;
            if self.overwrites_reference(place, &old) || !old.yields_to(new) {
                return refuse(
                    "an assignment that replaces a reference, or a list of effects",
                    Remedy::BORROW,
                );
            } else if matches!(old, Value::Pending(..)) && new.type_name() == "Option" {
                return refuse("an `Option` that may be boxed", Remedy::DECLARE);
            } else if place.variable.created == 0 {
                self.path.changes.push((self.at_in_core, describe(&place.path, "")));
            }
        }
        let whole = place.variable.value.borrow().updated(&place.path, TRUE, new)?;
        place.variable.value.replace(whole);
        Ok(Value::unit())
    }
}

/// Returns a path and its continuation in the form `role.Leader.0.progress.*.`.
pub(super) fn describe(path: &[Part], rest: &str) -> String {
    let words = path.iter().flat_map(|part| match part {
        Part::Field(field) => [field.variant, field.name],
        Part::Element(_) => ["", "*"],
    });
    words.chain([rest]).filter(|word| !word.is_empty()).flat_map(|word| [word, "."]).collect()
}
