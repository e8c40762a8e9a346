//! Merges the paths of a computation, so that its branches do not multiply the paths of the step.
//!
//! The computation runs once for each of its own paths, always from the same state. Each run gives
//! a *case*. If `x` is `old` at first, `if a { x = 1; 10 } else if b { 20 } else { 30 }` has three:
//!
//! | condition | result | changes |
//! |---|---|---|
//! | `a` | 10 | `x` is 1 |
//! | `!a && b` | 20 | |
//! | `!a && !b` | 30 | |
//!
//! The merged result is `ite(a, 10, ite(!a && b, 20, 30))`, and `x` becomes `ite(a, 1, old)`. This
//! is exact, because exactly one condition holds: both sides of each branch are taken, and any two
//! cases differ at some branch. A hypothesis or goal that arises in a case stays on the path of the
//! step, as an implication from the sides taken so far.

use super::machine::{Choices, Machine, Rule, Saved};
use super::refusal::Remedy;
use super::term::{FALSE, TRUE, Term, ZERO, and};
use super::value::{Lambda, Run, Stop, Value, refuse};
use std::mem;

/// What happens if a merged computation changes a variable that is older than it.
#[derive(Clone, Copy)]
pub(super) enum Stores {
    /// The attempt to merge ends before the change.
    Forbidden,
    /// The changes are merged like the results.
    Merged,
}

/// One path of a merged computation.
struct Case {
    /// The conjunction of the sides that it has taken.
    condition: Term,
    result: Value,
    /// The new values of the older variables that it has changed.
    changes: Vec<Saved>,
}

impl Machine<'_> {
    /// Merges the paths of a computation if that is possible, and else runs it with split paths.
    pub(super) fn merged_or_split(
        &mut self,
        stores: Stores,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Value> {
        let facts_before = self.path.facts.len();
        let goals_before = self.path.goals.len();
        let fresh_before = self.fresh_values;

        let result = self.merged(stores, run);
        let Err(Stop::Impure(_)) = result else { return result };

        // The attempt has changed no variable. Its hypotheses and goals will arise again.
        self.path.facts.truncate(facts_before);
        self.fact_positions.retain(|_, position| *position < facts_before);
        self.path.goals.truncate(goals_before);
        self.fresh_values = fresh_before;
        run(self)
    }

    /// Evaluates a computation under a condition, and refuses it if it has effects. It may stand
    /// for any number of calls, such as one for each element of a list, so it cannot split a path.
    pub(super) fn pure(
        &mut self,
        condition: Term,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Value> {
        self.merge_conditions.push(condition);
        let result = self.merged(Stores::Forbidden, run);
        self.merge_conditions.pop();

        let Err(Stop::Impure(why)) = result else { return result };
        refuse(format!("{why} in an iterator, a formula or a list"), Remedy::LOOP)
    }

    /// Takes all paths of a computation, and merges their results and changes. After
    /// `Stop::Impure`, each variable has its old value.
    fn merged(
        &mut self,
        stores: Stores,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Value> {
        // The computation gets a search of its own, and leaves the caller's trail alone.
        let outer_choices = mem::take(&mut self.choices);
        let outer_merge = self.facts_before_merge;
        self.facts_before_merge = outer_merge.or(Some(self.path.facts.len()));
        let cases = self.run_cases(stores, run);
        self.choices = outer_choices;
        self.facts_before_merge = outer_merge;
        if !self.is_merging() {
            self.pinned_facts = None;
        }

        // The results come first, because the caller can still split if they do not merge.
        let cases = cases?;
        let result = merge_results(&cases)?;
        merge_changes(&cases)?;
        Ok(result)
    }

    /// Runs each path of a computation.
    fn run_cases(
        &mut self,
        stores: Stores,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Vec<Case>> {
        let fresh_before = self.fresh_values;
        let mut fresh_after = fresh_before;
        let mut cases = Vec::new();

        let mut next = Some(Choices::default());
        while let Some(choices) = next {
            self.choices = choices;
            // The cases exclude each other, so they can share the names of fresh values. Their
            // hypotheses are guarded, except for the range of a symbol. That is printed with its
            // declaration, so two ranges for one name are two declarations, which z3 refuses.
            self.fresh_values = fresh_before;
            let case = self.run_case(stores, run);
            fresh_after = fresh_after.max(self.fresh_values);
            self.fresh_values = fresh_after;

            cases.push(case?);
            next = mem::take(&mut self.choices).next_path();
        }
        Ok(cases)
    }

    /// Runs one path of a computation, and then restores the variables, even if it has failed.
    fn run_case(
        &mut self,
        stores: Stores,
        run: &mut dyn FnMut(&mut Self) -> Run<Value>,
    ) -> Run<Case> {
        let outer_conditions = self.merge_conditions.len();
        let scope_start = self.variables.len();

        self.begin_rule(match stores {
            Stores::Forbidden => Rule::Pure,
            Stores::Merged => Rule::Undo(Vec::new()),
        });
        let result = run(self);
        let rule = self.end_rule();

        let mut changes = Vec::new();
        if let Rule::Undo(old_values) = rule {
            for Saved { variable, value: old } in old_values {
                let new = variable.value.replace(old);
                changes.push(Saved { variable, value: new });
            }
        }
        let condition = and(self.merge_conditions.drain(outer_conditions..));
        self.variables.truncate(scope_start);

        match result {
            Ok(result) => Ok(Case { condition, result, changes }),
            Err(stop @ (Stop::Refused(_) | Stop::Impure(_))) => Err(stop),
            // All cases must continue at the same point.
            Err(Stop::End | Stop::Return(_) | Stop::Continue | Stop::Break) => {
                Err(Stop::Impure("a jump"))
            }
        }
    }
}

/// Returns the result of the case whose condition holds. The last one applies if no other does.
fn merge_results(cases: &[Case]) -> Run<Value> {
    let (last, earlier) = cases.split_last().expect("each computation has a path");
    let mut result = last.result.clone();
    for case in earlier.iter().rev() {
        result = case.result.merge(case.condition, &result)?;
    }
    Ok(result)
}

/// Applies the changes of each case under its condition. The outer rules have seen each store.
fn merge_changes(cases: &[Case]) -> Run<()> {
    for case in cases {
        for Saved { variable, value } in &case.changes {
            let Ok(merged) = value.merge(case.condition, &variable.get()) else {
                // Other variables may have changed already, so it is too late to split.
                return refuse("changes that cannot be merged", Remedy::DECLARE);
            };
            variable.value.replace(merged);
        }
    }
    Ok(())
}

impl Value {
    /// Returns `if condition { self } else { other }`, with the choice moved down to the scalars.
    pub fn merge(&self, condition: Term, other: &Value) -> Run<Value> {
        Ok(match (self, other) {
            _ if condition == TRUE => self.clone(),
            _ if condition == FALSE => other.clone(),
            // No run reads an absent value, so any other can take its place.
            (Value::Absent, only) | (only, Value::Absent) => only.clone(),

            (
                Value::Scalar { term, width },
                Value::Scalar { term: other_term, width: other_width },
            ) if term.sort() == other_term.sort() => {
                let term = condition.choose(*term, *other_term);
                Value::Scalar { term, width: width.unify(*other_width) }
            }
            (
                Value::Data { shape, tag, fields },
                Value::Data { shape: other_shape, tag: other_tag, fields: other_fields },
            ) if shape == other_shape => {
                let tag = condition.choose(*tag, *other_tag);
                let pairs = fields.iter().zip(other_fields.iter());
                let fields = pairs.map(|(field, other)| field.merge(condition, other));
                Value::Data { shape, tag, fields: fields.collect::<Run<_>>()? }
            }

            _ if self == other => self.clone(),
            _ if self.is_list() && other.is_list() => {
                let len = condition.choose(self.length()?, other.length()?);
                // Any base gives the same list.
                let base = if self.base()? == ZERO { other.base()? } else { self.base()? };
                Value::list(len, base, |k| self.at(k)?.merge(condition, &other.at(k)?))?
            }
            (Value::Map(map), Value::Map(other)) => {
                let merged = |keys: &[Term]| map.apply(keys)?.merge(condition, &other.apply(keys)?);
                Value::Map(Lambda::new(&map.sorts(), merged)?.into())
            }

            // No term chooses between two places, closures or strings.
            _ => return Err(Stop::Impure("values that cannot be merged")),
        })
    }
}
