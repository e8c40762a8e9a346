//! The meaning of loops: by induction if the harness has an invariant, and else by unrolling.
//!
//! Neither way drops a run. If unrolling gives up, it adds the goal that no run gets that far.

use super::machine::{FACTS, LoopScope, Machine};
use super::merging::Stores;
use super::refusal::Remedy;
use super::syntax::{Code, Function, NO_VARIANT, Pattern, Type};
use super::term::{TRUE, Term, ZERO};
use super::value::{Run, Stop, Value, refuse};

/// The number of rounds with symbolic decisions after which a loop without an invariant must end.
const ROUNDS: usize = 16;

/// The number of rounds of any kind after which it must end.
const CONSTANT_ROUNDS: usize = 1 << 20;

/// The number of `Some` among the variants of `Option` in the library.
const SOME: usize = 1;
const OPTION_VARIANTS: usize = 2;

/// What follows a round.
#[derive(PartialEq)]
enum Next {
    Round,
    Exit,
}

/// Runs round k of a loop, including the test before it.
type Round<'a, M> = &'a mut dyn FnMut(&mut M, Term) -> Run<Next>;

/// What a `for` runs over.
enum Sequence {
    /// A list. The body runs for each element.
    Elements(Value),
    /// The slots of an iterator: a list of `Option`s. The body runs for each `Some`.
    Slots(Value),
}

impl Sequence {
    fn list(&self) -> &Value {
        let (Sequence::Elements(list) | Sequence::Slots(list)) = self;
        list
    }

    /// Returns whether it depends on symbols if the body runs for an entry of the list.
    fn may_skip(&self, entry: &Value) -> bool {
        matches!((self, entry), (Sequence::Slots(_), Value::Data { tag: Term::Node(_), .. }))
    }

    /// Returns whether the number of items is a constant, so that no invariant is needed.
    fn is_certain(&self) -> bool {
        match self.list() {
            Value::Items(entries) => !entries.iter().any(|entry| self.may_skip(entry)),
            list => matches!(list.length(), Ok(ZERO)),
        }
    }
}

impl Machine<'_> {
    /// Runs a `while`. Rust evaluates its conditions before each round.
    pub(super) fn while_loop(&mut self, conditions: &[Code], body: Code) -> Run<()> {
        let scope_start = self.variables.len();
        self.repeat(None, &mut |machine, _| {
            if !machine.decide_all(conditions, scope_start)? {
                return Ok(Next::Exit);
            }
            machine.finish_scope(scope_start, body)?;
            Ok(Next::Round)
        })
    }

    /// Runs a `for`. Rust evaluates its source once, and calls `into_iter` on it.
    pub(super) fn for_loop(
        &mut self,
        pattern: &'static Pattern,
        source: Code,
        body: Code,
    ) -> Run<()> {
        let source = self.evaluate(source)?;
        let sequence = if source.is_list() {
            Sequence::Elements(source)
        } else {
            Sequence::Slots(self.call_library("slots_of", vec![source])?)
        };
        let len = sequence.list().length()?;

        self.repeat(Some(&sequence), &mut |machine, k| {
            if !machine.branch(k.below(len))? {
                return Ok(Next::Exit);
            }

            let entry = sequence.list().at(k)?;
            let mut visit = |machine: &mut Self| {
                machine.visit_entry(&sequence, &entry, pattern, body)?;
                Ok(Value::unit())
            };
            // With a constant number of slots, those that may be empty do not multiply the paths.
            if len.is_constant() && k.is_constant() && sequence.may_skip(&entry) {
                machine.merged_or_split(Stores::Merged, &mut visit)?;
            } else {
                visit(machine)?;
            }
            Ok(Next::Round)
        })
    }

    /// Runs the body of a `for` for one entry of its list, unless that is an empty slot.
    fn visit_entry(
        &mut self,
        sequence: &Sequence,
        entry: &Value,
        pattern: &'static Pattern,
        body: Code,
    ) -> Run<()> {
        let item = match sequence {
            Sequence::Elements(_) => entry,
            Sequence::Slots(_) => {
                let Value::Data { tag, fields, .. } = entry else { return Ok(()) };
                if !self.decide_variant(*tag, SOME, OPTION_VARIANTS)? {
                    return Ok(());
                }
                &fields[0]
            }
        };

        let scope_start = self.variables.len();
        if !self.bind(pattern, item.clone())? {
            return refuse("this pattern", Remedy::PATTERN);
        }
        self.finish_scope(scope_start, body)?;
        Ok(())
    }

    /// Runs a loop. A `while` has no sequence.
    fn repeat(&mut self, sequence: Option<&Sequence>, round: Round<'_, Self>) -> Run<()> {
        // There are no labels, so `continue` and `break` belong to the innermost loop.
        let scope_start = self.variables.len();
        let mut round = |machine: &mut Self, k: Term| {
            let result = round(machine, k);
            machine.variables.truncate(scope_start);
            match result {
                Err(Stop::Continue) => Ok(Next::Round),
                Err(Stop::Break) => Ok(Next::Exit),
                other => other,
            }
        };

        let list = sequence.map(Sequence::list);
        if let Some(hook) = self.program.loops.get(self.function.name)
            && !sequence.is_some_and(Sequence::is_certain)
            && !self.is_read(hook.name)
        {
            let contract = self.loop_contract(hook, list)?;
            return self.induct(&contract, list, &mut round);
        }
        self.unroll(list, &mut round)
    }

    /// Runs one round after the other.
    fn unroll(&mut self, list: Option<&Value>, round: Round<'_, Self>) -> Run<()> {
        let is_bounded = matches!(list, Some(Value::Items(_)));
        let decisions =
            |machine: &Self| machine.path.decisions.len() + machine.merge_conditions.len();

        let mut symbolic_rounds = 0;
        for k in 0..=CONSTANT_ROUNDS {
            let decisions_before = decisions(self);
            if round(self, k.into())? == Next::Exit {
                return Ok(());
            }
            if !is_bounded && decisions(self) > decisions_before {
                symbolic_rounds += 1;
            }
            if symbolic_rounds > ROUNDS {
                break;
            }
        }

        let name = format!("a loop without an invariant ends within {ROUNDS} rounds");
        self.require_unreachable(&name);
        Ok(())
    }

    /// Asks the harness for the `Loop` of the loop that begins. The hook may take the list.
    fn loop_contract(&mut self, hook: &'static Function, list: Option<&Value>) -> Run<Value> {
        let variables = self.variables[self.frame..].to_vec();
        self.loop_scope = Some(LoopScope { function: self.function, variables });

        let arguments = match list {
            Some(list) if !hook.parameters.is_empty() => vec![list.clone()],
            _ => Vec::new(),
        };
        self.invoke(hook, arguments)
    }

    /// Proves an invariant by induction on the number of rounds. Only the paths that leave the loop
    /// continue after it.
    fn induct(
        &mut self,
        contract: &Value,
        list: Option<&Value>,
        round: Round<'_, Self>,
    ) -> Run<()> {
        if self.is_merging() {
            return Err(Stop::Impure("a loop with an invariant"));
        }
        let name = self.function.name;
        let changes = self.field(contract.clone(), NO_VARIANT, "changes")?;
        let holds = self.field(contract.clone(), NO_VARIANT, "holds")?;
        let invariant = |machine: &mut Self, k: Term| {
            machine.pure(TRUE, &mut |machine| machine.apply(&holds, vec![k.into()]))?.formula()
        };

        // The base case.
        let at_start = invariant(self, ZERO)?;
        self.goal(&format!("the invariant holds before the loop in {name}"), at_start, &[FACTS]);

        // Any number k of rounds has run, but at most one for each entry of the list.
        let mut k = self.fresh(&Type::named("nat"))?.integer()?;
        if let Some(list) = list {
            let len = list.length()?;
            if !self.branch(k.below(len))? {
                k = len;
            }
        }

        // Only the invariant is known about the parts that these rounds may have changed.
        let forgotten = self.apply(&changes, vec![k.into()])?;
        let before = invariant(self, k)?;
        self.know(vec![FACTS], before);

        // The next round must change nothing else.
        let next = self.changing_only(&forgotten, |machine| round(machine, k))?;
        if next == Next::Exit {
            return Ok(());
        }

        // The inductive step. The path ends here, because k also stands for k + 1.
        let after = invariant(self, k + Term::Int(1))?;
        self.goal(&format!("the loop in {name} keeps its invariant"), after, &[FACTS]);
        Err(Stop::End)
    }
}
