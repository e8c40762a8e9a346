//! Parses a description, which is a list of forms. Each form can use the names declared before it.
//!
//! | form | declares |
//! |---|---|
//! | `(sort NAME "READING")` | a sort |
//! | `(static NAME (SORT ...) SORT "READING")` | a symbol with the same value in all states |
//! | `(state NAME (SORT ...) SORT "READING")` | a symbol that actions can change |
//! | `(axiom NAME "READING" FORMULA)` | an assumption about static symbols |
//! | `(define NAME ((VARIABLE SORT) ...) "READING" FORMULA)` | a named formula about one state |
//! | `(update NAME ((VARIABLE SORT) ...) "READING" FORMULA)` | a named formula about two states |
//! | `(init NAME FORMULA)` | a condition on the initial state |
//! | `(action NAME ((VARIABLE SORT) ...) "READING" (modifies NAME ...) (guard NAME FORMULA) ... (update FORMULA) ...)` | an action |
//! | `(group NAME "READING")` | the group of the claims that follow |
//! | `(invariant NAME "READING" "REASON" FORMULA)` | a part of the inductive invariant |
//! | `(hidden-invariant NAME "READING" "REASON" FORMULA)` | the same, but only lemmas may assume it |
//! | `(lemma NAME "READING" "REASON" FORMULA)` | a consequence of the invariant, which later proofs assume |
//! | `(property NAME "READING" "REASON" FORMULA)` | a property that follows from the invariant |
//! | `(inductive-property NAME "READING" "REASON" FORMULA)` | a property that is part of the invariant |

use crate::ast::{
    Action, Claim, ClaimKind, Definition, Description, Expression, Group, Named, SortName, Symbol,
    When,
};
use crate::reader::{Node, Position, Problem, read};
use crate::terms::{Primes, Scope, new_name, sort, variables};

/// The description of the abstract protocol, `proofs/replication.epr`.
pub const REPLICATION: &str = include_str!("replication.epr");

/// [`REPLICATION`] and its continuation `proofs/clients.epr`, which adds requests and replies.
#[doc(hidden)]
pub const WITH_CLIENTS: &str =
    concat!(include_str!("replication.epr"), include_str!("clients.epr"));

/// The names of the forms.
const FORMS: [&str; 14] = [
    "sort",
    "static",
    "state",
    "axiom",
    "define",
    "update",
    "init",
    "action",
    "group",
    "invariant",
    "hidden-invariant",
    "lemma",
    "property",
    "inductive-property",
];

/// Returns the kind of claim that a form declares.
fn claim_kind(form: &str) -> Option<ClaimKind> {
    Some(match form {
        "invariant" => ClaimKind::Invariant,
        "hidden-invariant" => ClaimKind::HiddenInvariant,
        "lemma" => ClaimKind::Lemma,
        "property" => ClaimKind::Property,
        "inductive-property" => ClaimKind::InductiveProperty,
        _ => return None,
    })
}

/// Parses and checks a description.
///
/// # Errors
/// Returns the first error and its position, such as:
/// - an unknown name, or a wrong sort
/// - a prime in a formula about one state
/// - an action without an update for a symbol that it modifies
pub fn parse(text: &str) -> Result<Description, Problem> {
    describe(&read(text)?)
}

/// Checks a description that has been read as lists.
///
/// # Errors
/// The same as for [`parse`].
pub fn describe(forms: &[Node]) -> Result<Description, Problem> {
    crate::limits::check(forms)?;
    let mut description = Description {
        sorts: Vec::new(),
        symbols: Vec::new(),
        axioms: Vec::new(),
        definitions: Vec::new(),
        initial: Vec::new(),
        actions: Vec::new(),
        groups: Vec::new(),
        claims: Vec::new(),
    };
    for form in forms {
        add(&mut description, form)?;
    }
    let missing = [
        ("init", description.initial.is_empty()),
        ("action", description.actions.is_empty()),
        ("property", description.properties().next().is_none()),
    ];
    match missing.into_iter().find(|(_, is_missing)| *is_missing) {
        Some((what, _)) => {
            let at = Position { line: 1, column: 1 };
            Err(Problem::new(at, format_args!("description: no {what}; expected at least one")))
        }
        None => Ok(description),
    }
}

/// Returns the expected arguments of a form, for messages.
fn shape(form: &str) -> &'static str {
    match form {
        "sort" | "group" => "(NAME \"READING\")",
        "static" | "state" => "(NAME (SORT ...) SORT \"READING\")",
        "axiom" => "(NAME \"READING\" FORMULA)",
        "init" => "(NAME FORMULA)",
        "define" | "update" => "(NAME ((VARIABLE SORT) ...) \"READING\" FORMULA)",
        "action" => {
            "(NAME ((VARIABLE SORT) ...) \"READING\" (modifies NAME ...) (guard NAME FORMULA) ... (update FORMULA) ...)"
        }
        _ => "(NAME \"READING\" \"REASON\" FORMULA)",
    }
}

fn wrong_shape(node: &Node, form: &str) -> Problem {
    let shape = shape(form).trim_start_matches('(');
    Problem::new(node.at, format_args!("{form}: not of its shape; expected ({form} {shape}"))
}

fn reading(node: &Node) -> Result<String, Problem> {
    match node.text() {
        Some(text) if !text.trim().is_empty() => Ok(text.to_owned()),
        _ => {
            let found = node.in_words();
            Err(Problem::new(
                node.at,
                format_args!("reading: {found}; expected a sentence in quotes"),
            ))
        }
    }
}

/// Reads a name that is not taken yet.
fn unused<'a>(node: &Node, mut taken: impl Iterator<Item = &'a str>) -> Result<String, Problem> {
    let name = new_name(node)?;
    if taken.any(|other| other == name) {
        let message = format_args!("name: {name:?} is taken; expected another");
        return Err(Problem::new(node.at, message));
    }
    Ok(name)
}

/// Reads a name for a symbol or a definition. They share a namespace.
fn vocabulary(description: &Description, node: &Node) -> Result<String, Problem> {
    let symbols = description.symbols.iter().map(|symbol| symbol.name.as_str());
    let definitions = description.definitions.iter().map(|definition| definition.name.as_str());
    unused(node, symbols.chain(definitions))
}

fn add(description: &mut Description, form: &Node) -> Result<(), Problem> {
    let Some((head, parts)) = form.head().zip(form.items().map(|items| &items[1..])) else {
        let found = form.in_words();
        let message = format_args!("form: {found}; expected a list like (sort ...)");
        return Err(Problem::new(form.at, message));
    };
    match (head, parts) {
        ("sort", [name, text]) => {
            let sorts = description.sorts.iter().map(|sort| sort.name.as_str());
            let name = unused(name, sorts)?;
            description.sorts.push(SortName { name, reading: reading(text)? });
        }
        ("static" | "state", [name, arguments, result, text]) => {
            let name = vocabulary(description, name)?;
            let items = arguments.items().ok_or_else(|| wrong_shape(form, head))?;
            let sorts = items.iter().map(|item| sort(description, item));
            let arguments = sorts.collect::<Result<_, _>>()?;
            let result = sort(description, result)?;
            let (is_state, reading) = (head == "state", reading(text)?);
            description.symbols.push(Symbol { name, arguments, result, is_state, reading });
        }
        ("axiom", [name, text, formula]) => {
            let name = unused(name, names(&description.axioms))?;
            reading(text)?;
            let assumed = one_state(description, formula)?;
            if description.mentions(&assumed, &state_symbols(description)) {
                let message =
                    format_args!("axiom: {name} is about the state; expected static symbols alone");
                return Err(Problem::new(formula.at, message));
            }
            description.axioms.push(Named { name, formula: assumed });
        }
        ("define" | "update", [name, parameters, text, formula]) => {
            let parts = [name, parameters, text, formula];
            description.definitions.push(definition(description, head, parts)?);
        }
        ("init", [name, formula]) => {
            let name = unused(name, names(&description.initial))?;
            let formula = one_state(description, formula)?;
            description.initial.push(Named { name, formula });
        }
        ("action", [name, parameters, text, modifies, parts @ ..]) => {
            let head = [name, parameters, text, modifies];
            description.actions.push(action(description, form, head, parts)?);
        }
        ("group", [name, text]) => {
            let groups = description.groups.iter().map(|group| group.name.as_str());
            let name = unused(name, groups)?;
            description.groups.push(Group { name, reading: reading(text)? });
        }
        _ if FORMS.contains(&head) => match (claim_kind(head), parts) {
            (Some(kind), [name, text, reason, formula]) => {
                let parts = [name, text, reason, formula];
                description.claims.push(claim(description, form, kind, parts)?);
            }
            _ => return Err(wrong_shape(form, head)),
        },
        _ => {
            let expected = FORMS.join(", ");
            let message = format_args!("form: {head:?}; expected one of {expected}");
            return Err(Problem::new(form.at, message));
        }
    }
    Ok(())
}

fn names(named: &[Named]) -> impl Iterator<Item = &str> {
    named.iter().map(|named| named.name.as_str())
}

fn state_symbols(description: &Description) -> Vec<String> {
    let state = description.symbols.iter().filter(|symbol| symbol.is_state);
    state.map(|symbol| symbol.name.clone()).collect()
}

/// Reads a formula about one state, without free variables.
fn one_state(description: &Description, formula: &Node) -> Result<Expression, Problem> {
    Scope { description, variables: Vec::new(), primes: Primes::None }.formula(formula)
}

/// Returns the symbols that a formula primes, directly or through definitions, in the order of
/// their declaration.
fn primed(description: &Description, formula: &Expression) -> Vec<String> {
    let mut found = Vec::new();
    formula.visit(&mut |part| match part {
        Expression::Apply { symbol, when: When::After, .. } => found.push(symbol.clone()),
        Expression::Call { definition, .. } => {
            let definition = description.definition(definition);
            found.extend(definition.into_iter().flat_map(|known| known.modifies.clone()));
        }
        _ => {}
    });
    state_symbols(description).into_iter().filter(|name| found.contains(name)).collect()
}

/// Reads a definition.
fn definition(
    description: &Description,
    head: &str,
    [name, parameters, text, formula]: [&Node; 4],
) -> Result<Definition, Problem> {
    let name = vocabulary(description, name)?;
    let reading = reading(text)?;
    let primes = if head == "define" { Primes::None } else { Primes::Any };
    let mut scope = Scope { description, variables: Vec::new(), primes };
    scope.variables = variables(&scope, parameters)?;
    let body = scope.formula(formula)?;
    let modifies = primed(description, &body);
    Ok(Definition { name, parameters: scope.variables, reading, modifies, body })
}

/// Reads a claim.
fn claim(
    description: &Description,
    form: &Node,
    kind: ClaimKind,
    [name, text, reason, formula]: [&Node; 4],
) -> Result<Claim, Problem> {
    let name = unused(name, description.claims.iter().map(|claim| claim.name.as_str()))?;
    let Some(group) = description.groups.last() else {
        let head = form.head().unwrap_or_default();
        let message =
            format_args!("{head}: {name} is in no group; expected a (group ...) before it");
        return Err(Problem::new(form.at, message));
    };
    Ok(Claim {
        name,
        group: group.name.clone(),
        reading: reading(text)?,
        reason: reading(reason)?,
        kind,
        formula: one_state(description, formula)?,
    })
}

/// Reads an action.
fn action(
    description: &Description,
    form: &Node,
    [name, parameters, text, modifies]: [&Node; 4],
    parts: &[Node],
) -> Result<Action, Problem> {
    let name = unused(name, description.actions.iter().map(|action| action.name.as_str()))?;
    let reading = reading(text)?;
    let mut scope = Scope { description, variables: Vec::new(), primes: Primes::None };
    let parameters = variables(&scope, parameters)?;
    scope.variables.clone_from(&parameters);
    let modifies = modified(description, modifies)?;
    let (mut guards, mut updates) = (Vec::new(), Vec::new());
    for part in parts {
        match part.items() {
            Some([head, name, formula]) if head.word() == Some("guard") => {
                let name = unused(name, names(&guards))?;
                scope.primes = Primes::None;
                guards.push(Named { name, formula: scope.formula(formula)? });
            }
            Some([head, formula]) if head.word() == Some("update") => {
                scope.primes = Primes::Of(&modifies);
                updates.push(scope.formula(formula)?);
            }
            _ => {
                let found = part.in_words();
                let expected = "expected (guard NAME FORMULA) or (update FORMULA)";
                return Err(Problem::new(part.at, format_args!("action: {found}; {expected}")));
            }
        }
    }
    // Without an update, a modified symbol could take any value.
    let defined: Vec<String> =
        updates.iter().flat_map(|update: &Expression| primed(description, update)).collect();
    if let Some(missing) = modifies.iter().find(|name| !defined.contains(name)) {
        let message =
            format_args!("action: {name} modifies {missing}; expected an update that says how");
        return Err(Problem::new(form.at, message));
    }
    Ok(Action { name, parameters, reading, modifies, guards, updates })
}

/// Reads `(modifies NAME ...)`.
fn modified(description: &Description, node: &Node) -> Result<Vec<String>, Problem> {
    let Some([_, items @ ..]) = node.items().filter(|_| node.head() == Some("modifies")) else {
        let found = node.in_words();
        return Err(Problem::new(
            node.at,
            format_args!("action: {found}; expected (modifies NAME ...)"),
        ));
    };
    let mut found: Vec<String> = Vec::new();
    for item in items {
        let name = unused(item, found.iter().map(String::as_str))?;
        if !description.symbol(&name).is_some_and(|symbol| symbol.is_state) {
            let message = format_args!("modifies: {name:?}; expected a state symbol");
            return Err(Problem::new(item.at, message));
        }
        found.push(name);
    }
    Ok(found)
}
