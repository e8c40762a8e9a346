//! The meaning of blocks, branches and jumps.
//!
//! The variables form a stack. A *scope start* is its height before a block, a condition or an arm.
//! The end of the scope truncates the stack to that height, which uncovers shadowed variables.

use super::machine::Machine;
use super::merging::Stores;
use super::refusal::Remedy;
use super::syntax::{Arm, At, Code, Connective, Kind};
use super::term::{FALSE, TRUE, Term, and};
use super::value::{Run, Stop, Value, refuse};

/// What a `match` reads: the matched value, and its target if it is a `&mut`.
#[derive(PartialEq)]
struct Scrutinee {
    value: Value,
    target: Value,
}

impl Machine<'_> {
    /// Evaluates an expression that binds variables, or decides what runs next.
    pub(super) fn control(&mut self, code: Code) -> Run<Value> {
        let scope_start = self.variables.len();
        match &code.kind {
            // A block has the value of its last expression.
            Kind::Block(list) => {
                let result = list.iter().try_fold(Value::unit(), |_, code| self.evaluate(code));
                self.variables.truncate(scope_start);
                result
            }
            Kind::Statement(inner) => {
                if self.trace {
                    let condition = and(self.merge_conditions.clone());
                    self.path.reached.entry(code.at).or_default().push(condition);
                }
                self.evaluate(inner)
            }

            Kind::Let { pattern, source } => {
                let value = self.evaluate(source)?;
                let matches = self.bind(pattern, value)?;
                self.declare_like(pattern, source);
                Ok(Term::Bool(matches).into())
            }
            Kind::LetElse { binding, otherwise } => {
                if self.decide_all(&[binding], scope_start)? {
                    return Ok(Value::unit());
                }
                // Rust demands that the `else` jumps, and that a `let` without one always matches.
                self.evaluate(otherwise)?;
                refuse("a pattern that does not match", Remedy::PATTERN)
            }

            Kind::Lazy { operator, left, right } => self.short_circuit(*operator, left, right),
            Kind::If { conditions, then, otherwise } => {
                let holds = self.decide_all(conditions, scope_start)?;
                self.finish_scope(scope_start, if holds { then } else { otherwise })
            }
            Kind::Match { source, arms } => self.match_arms(code.at, source, arms),

            Kind::For { pattern, source, body } => {
                self.for_loop(pattern, source, body)?;
                Ok(Value::unit())
            }
            Kind::While { conditions, body } => {
                self.while_loop(conditions, body)?;
                Ok(Value::unit())
            }

            Kind::Return(value) => Err(Stop::Return(self.evaluate(value)?)),
            Kind::Continue => Err(Stop::Continue),
            Kind::Break => Err(Stop::Break),
            _ => refuse("this expression", Remedy::CONTROL),
        }
    }

    /// Evaluates the last code of a scope, and ends the scope, also after a jump.
    pub(super) fn finish_scope(&mut self, scope_start: usize, code: Code) -> Run<Value> {
        let result = self.evaluate(code);
        self.variables.truncate(scope_start);
        result
    }

    /// Decides a chain of conditions in order. If one fails, the scope ends, because an `else` does
    /// not see the variables of an `if let`.
    pub(super) fn decide_all(&mut self, conditions: &[Code], scope_start: usize) -> Run<bool> {
        for condition in conditions {
            let formula = self.evaluate(condition)?.formula()?;
            if !self.branch(formula)? {
                self.variables.truncate(scope_start);
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Evaluates `&&` or `||`. Rust evaluates the right operand only if the left does not decide.
    fn short_circuit(&mut self, operator: Connective, left: Code, right: Code) -> Run<Value> {
        let left = self.evaluate(left)?.formula()?;
        let mut run = |machine: &mut Self| match (operator, machine.branch(left)?) {
            (Connective::And, false) => Ok(FALSE.into()),
            (Connective::Or, true) => Ok(TRUE.into()),
            (Connective::And, true) | (Connective::Or, false) => machine.evaluate(right),
        };

        if self.known(left).is_some() {
            run(self)
        } else {
            self.merged_or_split(Stores::Forbidden, &mut run)
        }
    }

    /// Evaluates a `match`. Rust takes the first arm whose pattern matches and whose guard holds.
    fn match_arms(&mut self, at: At, source: Code, arms: &'static [Arm]) -> Run<Value> {
        let scope_start = self.variables.len();
        let value = self.evaluate(source)?;
        for arm in arms {
            if self.bind(&arm.pattern, value.clone())? {
                let holds = self.decide_guard(&arm.guard, source, scope_start)?;
                if holds {
                    return self.finish_scope(scope_start, arm.body);
                }
            }
            self.variables.truncate(scope_start);
        }

        // No compiler checks that a `match` of the harness is exhaustive.
        let case = if let Value::Text(text) = value { text } else { value.type_name() };
        self.require_unreachable(&format!("the `match` at {at} covers {case}"));
        Err(Stop::End)
    }

    /// Decides a guard. Rust reads a matched place again afterwards, whereas the executor keeps the
    /// first value. So the guard must not change it.
    fn decide_guard(&mut self, guard: &[Code], source: Code, scope_start: usize) -> Run<bool> {
        if guard.is_empty() || !self.function.is_core || !source.is_plain() {
            return self.decide_all(guard, scope_start);
        }

        let before = self.read_scrutinee(source, scope_start)?;
        let holds = self.decide_all(guard, scope_start)?;
        let after = self.read_scrutinee(source, scope_start)?;
        if before != after {
            return refuse("a guard changes the matched value", Remedy::GUARD);
        }
        Ok(holds)
    }

    /// Reads a matched place without the variables of the arm, which may shadow it.
    fn read_scrutinee(&mut self, source: Code, scope_start: usize) -> Run<Scrutinee> {
        let of_arm = self.variables.split_off(scope_start);
        let value = self.evaluate(source)?;
        self.variables.extend(of_arm);
        Ok(Scrutinee { target: value.clone().load()?, value })
    }
}
