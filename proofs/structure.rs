//! Reads and prints counterexamples.
//!
//! Solvers choose their own names for elements, and define relations as programs. This module
//! evaluates these programs for all elements. It names each element by the first letter of its sort
//! and a number, ordered by the static order of the sort if there is one.

use crate::ast::{Description, Sort, Symbol};
use crate::queries::{About, GOAL, Query};
use crate::reader::{Kind, Node};
use crate::solver;
use quorate_cluster::{CollectMap, cold_sort};
use std::collections::BTreeMap;

/// A finite structure: one state, or the states before and after a step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Structure {
    /// The elements of each sort, in the order of the description.
    pub elements: Vec<(String, Vec<String>)>,
    /// The values of all symbols. Those of the state after the step have a prime.
    pub tables: BTreeMap<String, Table>,
    /// The parameters of the action, and the elements that violate the claim.
    pub constants: BTreeMap<String, String>,
}

/// The value of a symbol for each combination of arguments. Relations have the values `true` and
/// `false`.
pub type Table = Vec<(Vec<String>, String)>;

/// The maximum number of rows in a table. Larger structures are unreadable.
const MAX_CELLS: usize = 200_000;

/// The maximum depth of function calls in the output of a solver.
const MAX_CALL_DEPTH: usize = 50;

/// The definitions in the output of a solver.
struct Model<'a> {
    /// The elements of each sort, in the order of the description.
    elements: Vec<(String, Vec<String>)>,
    functions: BTreeMap<&'a str, Function<'a>>,
}

struct Function<'a> {
    parameters: Vec<&'a str>,
    body: &'a Node,
}

/// Reads the structure in the output of a solver. Returns `None` if the output is invalid.
pub fn structure(description: &Description, output: &str) -> Option<Structure> {
    let lists = solver::model(output)?;
    let model = Model::new(description, output, &lists)?;
    let (mut tables, mut constants) = (BTreeMap::new(), BTreeMap::new());
    for (name, function) in &model.functions {
        if let Some(symbol) = description.symbol(name.trim_end_matches('\'')) {
            tables.insert((*name).to_owned(), model.table(symbol, function)?);
        } else if function.parameters.is_empty() {
            let value = model.value(function.body, &BTreeMap::new(), 0)?;
            constants.insert((*name).to_owned(), value);
        }
    }
    let structure = Structure { elements: model.elements, tables, constants };
    Some(structure.with_readable_names(description))
}

/// Returns the elements of a sort. z3 declares them, and cvc5 lists them in comments.
fn elements(sort: &str, output: &str, lists: &[Node]) -> Vec<String> {
    let declared = lists.iter().filter_map(|list| match list.items()? {
        [head, name, _, of] if head.word() == Some("declare-fun") && of.word() == Some(sort) => {
            name.word().map(str::to_owned)
        }
        _ => None,
    });
    let commented = output.lines().filter_map(|line| {
        let element = line.trim().strip_prefix("; rep: ")?;
        let (name, of) = element.trim_matches(['(', ')']).strip_prefix("as ")?.split_once(' ')?;
        (of == sort).then(|| name.trim_matches('|').to_owned())
    });
    declared.chain(commented).collect()
}

impl<'a> Model<'a> {
    fn new(description: &Description, output: &str, lists: &'a [Node]) -> Option<Model<'a>> {
        let mut functions = BTreeMap::new();
        for list in lists {
            let [head, name, parameters, _, body] = list.items()? else { continue };
            if head.word() == Some("define-fun") {
                let parameters = parameters.items()?.iter().map(Node::head);
                let parameters = parameters.collect::<Option<_>>()?;
                functions.insert(name.word()?, Function { parameters, body });
            }
        }
        let sorts = description.sorts.iter().map(|sort| &sort.name);
        let elements = sorts.map(|sort| (sort.clone(), elements(sort, output, lists))).collect();
        Some(Model { elements, functions })
    }

    /// Evaluates a symbol for all elements.
    fn table(&self, symbol: &Symbol, function: &Function<'_>) -> Option<Table> {
        if function.parameters.len() != symbol.arguments.len() {
            return None;
        }
        let mut rows: Vec<Vec<String>> = vec![Vec::new()];
        for sort in &symbol.arguments {
            let choices = match sort {
                Sort::Bool => vec!["false".to_owned(), "true".to_owned()],
                Sort::Named(name) => self.elements.iter().find(|(sort, _)| sort == name)?.1.clone(),
            };
            if rows.len() * choices.len() > MAX_CELLS {
                return None;
            }
            let longer = |row: &Vec<String>| -> Vec<Vec<String>> {
                choices.iter().map(|choice| [row.clone(), vec![choice.clone()]].concat()).collect()
            };
            rows = rows.iter().flat_map(longer).collect();
        }
        let value = |row: Vec<String>| {
            let variables =
                function.parameters.iter().copied().zip(row.iter().cloned()).collect_map();
            let value = self.value(function.body, &variables, 0)?;
            Some((row, value))
        };
        rows.into_iter().map(value).collect()
    }

    /// Evaluates a term. Returns `None` if it is invalid, or calls functions too deeply.
    fn value(
        &self,
        term: &Node,
        variables: &BTreeMap<&str, String>,
        depth: usize,
    ) -> Option<String> {
        let truth = |value: bool| Some(value.to_string());
        let one = |part: &Node| self.value(part, variables, depth);
        let call = |function: &Function<'_>, arguments: Vec<String>| {
            let variables = function.parameters.iter().copied().zip(arguments).collect_map();
            if depth < MAX_CALL_DEPTH {
                self.value(function.body, &variables, depth + 1)
            } else {
                None
            }
        };
        let items = match &term.kind {
            Kind::Text(_) => return None,
            Kind::List(items) => items.as_slice(),
            Kind::Word(word) => {
                let variable = variables.get(word.as_str()).cloned();
                return variable.or_else(|| match self.functions.get(word.as_str()) {
                    Some(function) => call(function, Vec::new()),
                    None => Some(word.clone()),
                });
            }
        };
        match (items.first()?.word()?, &items[1..]) {
            ("as", [element, _]) => element.word().map(str::to_owned),
            ("not", [part]) => truth(one(part)? != "true"),
            ("=", [a, b]) => truth(one(a)? == one(b)?),
            ("=>", [a, b]) => truth(one(a)? != "true" || one(b)? == "true"),
            ("ite", [condition, yes, no]) => one(if one(condition)? == "true" { yes } else { no }),
            (word @ ("and" | "or"), parts) => {
                for part in parts {
                    if (one(part)? == "true") == (word == "or") {
                        return truth(word == "or");
                    }
                }
                truth(word == "and")
            }
            ("let", [bindings, body]) => {
                let mut inner = variables.clone();
                for binding in bindings.items()? {
                    let [name, value] = binding.items()? else { return None };
                    inner.insert(name.word()?, one(value)?);
                }
                self.value(body, &inner, depth)
            }
            (name, arguments) => {
                let function = self.functions.get(name)?;
                call(function, arguments.iter().map(one).collect::<Option<_>>()?)
            }
        }
    }
}

impl Structure {
    /// Returns the rows in which a relation holds.
    fn rows(&self, name: &str) -> Vec<&[String]> {
        let table = self.tables.get(name).map(Vec::as_slice).unwrap_or_default();
        table.iter().filter(|(_, value)| value == "true").map(|(row, _)| row.as_slice()).collect()
    }

    /// Sorts the elements of each sort, and renames them.
    fn with_readable_names(self, description: &Description) -> Structure {
        let mut names: BTreeMap<String, String> = BTreeMap::new();
        let mut elements = Vec::new();
        for (sort, raw) in &self.elements {
            let of_sort = Sort::Named(sort.clone());
            let order = description.symbols.iter().find(|symbol| is_order(symbol, &of_sort));
            let mut ordered = raw.clone();
            if let Some(order) = order {
                let pairs = self.rows(&order.name);
                let before = |a: &String| pairs.iter().filter(|pair| pair[1] == *a).count();
                cold_sort(&mut ordered, before);
            }
            // Numbers start at 0 if a constant names the first element.
            let is_first =
                |symbol: &Symbol| symbol.arguments.is_empty() && symbol.result == of_sort;
            let from = usize::from(!description.symbols.iter().any(is_first));
            let letter = sort.chars().next().unwrap_or('x');
            let readable: Vec<String> =
                (from..).take(ordered.len()).map(|number| format!("{letter}{number}")).collect();
            names.extend(ordered.into_iter().zip(readable.iter().cloned()));
            elements.push((sort.clone(), readable));
        }
        let name = |raw: &String| names.get(raw).unwrap_or(raw).clone();
        let rename = |table: &Table| -> Table {
            let mut rows: Table = table
                .iter()
                .map(|(row, value)| (row.iter().map(name).collect(), name(value)))
                .collect();
            cold_sort(&mut rows, Clone::clone);
            rows
        };
        Structure {
            elements,
            tables: self
                .tables
                .iter()
                .map(|(symbol, table)| (symbol.clone(), rename(table)))
                .collect_map(),
            constants: self
                .constants
                .iter()
                .map(|(known, raw)| (known.clone(), name(raw)))
                .collect_map(),
        }
    }

    /// Prints the counterexample to a query as pairs of a label and a text.
    pub fn render(&self, description: &Description, query: &Query) -> Vec<(String, String)> {
        let mut out: Vec<(String, String)> = Vec::new();
        for (sort, elements) in &self.elements {
            out.push((sort.clone(), elements.join(" ")));
        }
        out.extend(self.facts(description));
        if let About::Step { action, .. } = &query.about {
            let parameters = description.action(action).map(|known| known.parameters.as_slice());
            let names = parameters.unwrap_or_default().iter().map(|known| &known.name);
            let assigned = self.assigned(names.map(|name| (name.clone(), name.clone())));
            out.push(("then".to_owned(), format!("{action} with {assigned}")));
            out.extend(self.changes(description));
        }
        if let Some(claim) = query.claim() {
            let reading = description.claim(claim).map(|known| known.reading.as_str());
            out.push(("violates".to_owned(), format!("{claim}: {}", reading.unwrap_or_default())));
            let goal = self.constants.keys().filter_map(|known| known.strip_prefix(GOAL));
            let assigned =
                self.assigned(goal.map(|name| (name.to_owned(), format!("{GOAL}{name}"))));
            out.push(("for".to_owned(), assigned));
        }
        out
    }

    /// Prints the values of constants with display names: `n = n1, t = t2`.
    fn assigned(&self, names: impl Iterator<Item = (String, String)>) -> String {
        let one = |(name, constant): (String, String)| {
            let value = self.constants.get(&constant).map_or("anything", String::as_str);
            format!("{name} = {value}")
        };
        names.map(one).collect::<Vec<_>>().join(", ")
    }

    /// Returns whether the value of a symbol is informative. That of a function is not if its sort
    /// has one element.
    fn tells(&self, symbol: &Symbol) -> bool {
        match &symbol.result {
            Sort::Bool => true,
            Sort::Named(name) => {
                self.elements.iter().any(|(sort, elements)| sort == name && elements.len() > 1)
            }
        }
    }

    /// Prints the state, or the state before the step.
    fn facts(&self, description: &Description) -> Vec<(String, String)> {
        let mut out = Vec::new();
        for symbol in &description.symbols {
            let is_order = matches!(symbol.arguments.first(), Some(sort) if is_order(symbol, sort));
            let is_constant = symbol.arguments.is_empty();
            let Some(table) = self.tables.get(&symbol.name).filter(|_| !is_order && !is_constant)
            else {
                continue;
            };
            let rows: Vec<String> = table.iter().filter_map(fact).collect();
            if !rows.is_empty() && self.tells(symbol) {
                out.push((symbol.name.clone(), rows.join(", ")));
            }
        }
        out
    }

    /// Prints the changes of a step.
    fn changes(&self, description: &Description) -> Vec<(String, String)> {
        let mut out = Vec::new();
        for symbol in description.symbols.iter().filter(|symbol| symbol.is_state) {
            let after = format!("{}'", symbol.name);
            let (Some(old), Some(new)) = (self.tables.get(&symbol.name), self.tables.get(&after))
            else {
                continue;
            };
            let old: Vec<String> = old.iter().filter_map(fact).collect();
            let new: Vec<String> = new.iter().filter_map(fact).collect();
            let gained =
                new.iter().filter(|fact| !old.contains(fact)).map(|fact| format!("+ {fact}"));
            let lost =
                old.iter().filter(|fact| !new.contains(fact)).map(|fact| format!("- {fact}"));
            let changes: Vec<String> = lost.chain(gained).collect();
            if !changes.is_empty() && self.tells(symbol) {
                out.push((after, changes.join(", ")));
            }
        }
        out
    }
}

/// Prints a row, unless it says that a relation does not hold.
fn fact((row, value): &(Vec<String>, String)) -> Option<String> {
    match value.as_str() {
        "false" => None,
        "true" => Some(row.join(" ")),
        value => Some(format!("{} -> {value}", row.join(" "))),
    }
}

/// Returns whether a symbol is a static binary relation on this sort.
fn is_order(symbol: &Symbol, sort: &Sort) -> bool {
    !symbol.is_state
        && symbol.result == Sort::Bool
        && matches!(symbol.arguments.as_slice(), [a, b] if a == sort && b == sort)
}
