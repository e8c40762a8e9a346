//! Reads the `Debug` text of compiled values as values of the executor, and compares results.

use crate::executor::term::{FALSE, Operator, TRUE, ZERO, and, intern, node, or};
use crate::executor::{Answer, Machine, Path, Program, Run, Settings, Solver, Term, Type, Value};
use std::fmt::Debug;

/// Reads one text. Words and square brackets are enough, because the type is known.
pub(crate) struct Reader<'a> {
    program: &'static Program,
    text: &'a str,
    /// If present, numbers and the lengths of logs become symbols, and this has their equations.
    pins: Option<&'a mut Vec<Term>>,
}

pub(crate) fn read(program: &'static Program, ty: &Type, value: &dyn Debug) -> Value {
    Reader { program, text: &format!("{value:?}"), pins: None }.value(ty)
}

/// Reads a value as symbols, and adds the equations that pin them.
pub(crate) fn pinned(p: &'static Program, ty: &Type, x: &dyn Debug, pins: &mut Vec<Term>) -> Value {
    Reader { program: p, text: &format!("{x:?}"), pins: Some(pins) }.value(ty)
}

impl<'a> Reader<'a> {
    fn peek(&mut self) -> &'a str {
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
        self.text = self.text.trim_start_matches(|c| !is_word(c) && c != '[' && c != ']');
        &self.text[..self.text.find(|c| !is_word(c)).unwrap_or(self.text.len()).max(1)]
    }

    fn word(&mut self) -> &'a str {
        let word = self.peek();
        self.text = &self.text[word.len()..];
        word
    }

    fn number(&mut self) -> Term {
        while !self.peek().starts_with(|c: char| c.is_ascii_digit()) {
            self.word();
        }
        Term::Int(self.word().parse().expect("a number"))
    }

    fn pin(&mut self, constant: Term) -> Term {
        let Some(pins) = &mut self.pins else { return constant };
        let name = intern(&format!("pin{}", pins.len()));
        let symbol = node(Operator::Symbol(name, None), vec![], constant.sort());
        pins.push(symbol.equals(constant));
        symbol
    }

    fn list(&mut self, element: &Type) -> Value {
        assert_eq!(self.word(), "[");
        let mut items = Vec::new();
        while self.peek() != "]" {
            items.push(self.value(element));
        }
        self.word();
        // A list of symbolic length has values after its end, which must not matter.
        let beyond = match element.name {
            "Entry" if self.pins.is_some() => {
                "E term T 77 payload Membership M configuration C voters {(1)} outgoing {} \
                 learners {} members [] greatest_id None version 0"
            }
            "PendingWrite" if self.pins.is_some() => "W cut I 0 length I 77 term T 77 vote None",
            _ => return Value::items(items),
        };
        let len = self.pin(Term::Int(items.len() as i128));
        items.push(Reader { program: self.program, text: beyond, pins: None }.value(element));
        let items = Value::items(items);
        Value::list(len, ZERO, |k| items.at(k)).expect("elements of one type")
    }

    fn value(&mut self, ty: &Type) -> Value {
        let program = self.program;
        let wrap = |name: &str, inner| Value::Data {
            shape: program.shapes[name],
            tag: ZERO,
            fields: [inner].into(),
        };
        match (ty.name, &ty.arguments[..]) {
            ("u64" | "usize", _) => {
                let number = self.number();
                self.pin(number).into()
            }
            ("NonZeroU32" | "u16" | "C", _) => Value::narrow(self.number()),
            ("bool", _) => {
                let truth = Term::Bool(self.word() == "true");
                self.pin(truth).into()
            }
            ("Box", [inner]) => self.value(inner),
            ("Vec" | "VecDeque" | "[;]", [element]) => self.list(element),
            ("()", parts) => Value::tuple(parts.iter().map(|part| self.value(part)).collect()),
            ("LogParts", [entry, ..]) => {
                self.text = self.text.split_once("earlier: [], last: ").expect("one part").1;
                wrap("Parts", self.list(entry))
            }
            ("ServerSet", _) => {
                let (set, rest) = self.text.split_once('{').unwrap().1.split_once('}').unwrap();
                let ids = set.split(['(', ')']).filter_map(|word| word.parse().ok());
                let slots: Vec<i128> = [0; 8].into_iter().chain(ids).collect();
                let slots = slots[slots.len() - 8..].iter();
                self.text = rest;
                let slots = slots.map(|id| Value::narrow(Term::Int(*id)));
                wrap("ServerSet", Value::items(slots.collect()))
            }
            (name, arguments) => {
                let (shape, word) = (program.shapes[name], self.word());
                let variant = shape.variants.iter().position(|x| x.is_empty() || *x == word);
                let variant = variant.unwrap_or_else(|| panic!("{name} has no variant {word}"));
                let mut fields = vec![Value::Absent; shape.fields.len()];
                for field in shape.fields_of(variant) {
                    if field.name.starts_with(char::is_alphabetic) {
                        self.word();
                    }
                    let ty = if name == "Option" { &arguments[0] } else { &field.ty };
                    fields[field.index] = self.value(ty);
                }
                Value::Data { shape, tag: variant.into(), fields: fields.into() }
            }
        }
    }
}

/// Returns whether a value equals a constant one. It does not use the executor's own comparison.
pub(crate) fn equals(value: &Value, constant: &Value) -> Term {
    match (value, constant) {
        (_, Value::Absent) => TRUE,
        (Value::Scalar { term: a, .. }, Value::Scalar { term: b, .. }) => a.equals(*b),
        (
            Value::Data { shape, tag: a, fields: ours },
            Value::Data { shape: same, tag: b, fields: theirs },
        ) if shape == same => {
            // The model of `LogParts` returns anything for `replaced`, which the caller only frees.
            let fields = shape.fields.iter().filter(|field| field.name != "replaced");
            let fields = fields.map(|field| equals(&ours[field.index], &theirs[field.index]));
            and(fields.chain([a.equals(*b)]))
        }
        (Value::Items(_) | Value::List(_), Value::Items(items)) => {
            let len = value.length().unwrap().equals(Term::Int(items.len() as i128));
            let at = |k: i128| value.at(Term::Int(k)).unwrap();
            and((0..).zip(items.iter()).map(|(k, item)| equals(&at(k), item)).chain([len]))
        }
        _ => FALSE,
    }
}

/// Returns a solver. Runs on constants get one that cannot start, because they must need none.
pub(crate) fn solver(is_symbolic: bool) -> Solver {
    let program = if is_symbolic { "z3" } else { "a run on constants asked the solver" };
    Solver::new(Settings { program: program.into(), seed: 0, cache: None })
}

/// Checks that `run`, which returns its input and its output, has exactly the output of each case.
/// Returns its paths.
pub(crate) fn compare(
    program: &'static Program,
    solver: &mut Solver,
    run: &dyn Fn(&mut Machine<'_>) -> Run<Value>,
    cases: &[(Value, Value)],
) -> Result<Vec<Path>, String> {
    let mut paths = Vec::new();
    crate::executor::explore(program, solver, run, &mut |path, _| {
        paths.push(path);
        true
    })?;
    let mut open: Vec<usize> = (0..cases.len()).collect();
    for path in &paths {
        if let Some(goal) = path.goals.iter().find(|x| x.check(solver) != Ok(Answer::Unsat)) {
            return Err(format!("{}: the goal \"{}\" fails", goal.at, goal.name));
        }
        let Some(Value::Data { fields: result, .. }) = &path.result else { continue };
        let facts: Vec<Term> = path.facts.iter().map(|fact| fact.formula).collect();
        let mut is_refuted = |formula: Term| match formula {
            Term::Bool(holds) if facts.is_empty() => !holds,
            _ => solver.check(&[&facts[..], &[formula]].concat(), 0).unwrap() == Answer::Unsat,
        };
        let applies = |k: usize| equals(&result[0], &cases[k].0);
        let differs = |k: usize| and([applies(k), !equals(&result[1], &cases[k].1)]);
        if !is_refuted(or((0..cases.len()).map(differs)))
            && let Some(k) = (0..cases.len()).find(|k| !is_refuted(differs(*k)))
        {
            return Err(format!("case {k} may have another output after {:?}", path.decisions));
        }
        open.retain(|k| is_refuted(applies(*k)));
    }
    open.first().map_or(Ok(paths), |k| Err(format!("no path has case {k}")))
}
