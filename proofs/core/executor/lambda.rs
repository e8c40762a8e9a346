//! Functions from terms to values, which represent symbolic lists and maps.
//!
//! A function is evaluated once, for variables. An application substitutes its arguments in that
//! result, so no code runs later, when the state may have changed.

use super::refusal::Remedy;
use super::term::{Name, Operator, Substitution, Term, node, scoped, substitution};
use super::value::{Lambda, Part, Place, Run, SymbolicList, Value, refuse};

impl Lambda {
    /// Returns the function that `body` computes from arguments of these sorts.
    pub(super) fn new(sorts: &[Name], body: impl FnOnce(&[Term]) -> Run<Value>) -> Run<Lambda> {
        let (variables, body) = scoped(sorts, body);
        let body = body?;

        // The numbers exceed those of the lambdas inside, so these capture no parameter.
        let parameters: Vec<Term> = (body.rank()..)
            .zip(sorts)
            .map(|(number, sort)| node(Operator::Parameter(number), vec![], sort))
            .collect();
        let body = body.substitute(&mut substitution(&variables, &parameters))?;
        Ok(Lambda { parameters, body })
    }

    /// Returns the sorts of the parameters.
    pub(super) fn sorts(&self) -> Vec<Name> {
        self.parameters.iter().map(|parameter| parameter.sort()).collect()
    }

    /// Returns the value of the function for these arguments.
    pub(super) fn apply(&self, arguments: &[Term]) -> Run<Value> {
        if !arguments.iter().map(|argument| argument.sort()).eq(self.sorts()) {
            let what = format!("the arguments of this map have the sorts {:?}", self.sorts());
            return refuse(what, Remedy::HARNESS);
        }
        self.body.substitute(&mut substitution(&self.parameters, arguments))
    }

    fn rank(&self) -> usize {
        self.body.rank() + self.parameters.len()
    }

    fn substitute(&self, table: &mut Substitution) -> Run<Lambda> {
        Ok(Lambda { parameters: self.parameters.clone(), body: self.body.substitute(table)? })
    }
}

impl Value {
    /// Returns a number that exceeds those of all parameters in the value.
    fn rank(&self) -> usize {
        match self {
            Value::Data { fields, .. } => fields.iter().map(Value::rank).fold(0, usize::max),
            Value::Items(items) => items.iter().map(Value::rank).fold(0, usize::max),
            Value::List(list) => list.element.rank(),
            Value::Map(lambda) => lambda.rank(),
            _ => 0,
        }
    }

    /// Replaces variables or parameters in all terms of the value.
    fn substitute(&self, table: &mut Substitution) -> Run<Value> {
        let mut all = |parts: &[Value]| -> Run<Vec<Value>> {
            parts.iter().map(|part| part.substitute(table)).collect()
        };

        Ok(match self {
            Value::Absent | Value::Text(_) => self.clone(),
            Value::Scalar { term, width } => {
                Value::Scalar { term: term.substitute(table), width: *width }
            }
            Value::Data { shape, tag, fields } => {
                let fields = all(fields)?.into();
                Value::Data { shape, tag: tag.substitute(table), fields }
            }
            Value::Items(items) => Value::items(all(items)?),
            Value::List(list) => {
                let len = list.len.substitute(table);
                let base = list.base.substitute(table);
                let element = list.element.substitute(table)?;
                Value::List(SymbolicList { len, base, element }.into())
            }
            Value::Map(lambda) => Value::Map(lambda.substitute(table)?.into()),
            Value::Ref(place) => {
                let path = place.path.iter().map(|part| match part {
                    Part::Element(k) => Part::Element(k.substitute(table)),
                    Part::Field(_) => *part,
                });
                Value::Ref(Place { variable: place.variable.clone(), path: path.collect() })
            }

            // These stand for code that has not run yet.
            Value::Closure(_) | Value::Item { .. } | Value::Pending { .. } => {
                return refuse(format!("{} in a list or map", self.type_name()), Remedy::LOOP);
            }
        })
    }
}
