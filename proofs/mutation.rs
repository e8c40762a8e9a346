//! Mutations of the protocol, which show that the proof can fail.
//!
//! A proof that also succeeds for a broken protocol is worthless. `mutants.epr` lists known bugs.
//! Each consists of changes to the protocol, and the queries that must fail because of them:
//!
//! | form | meaning |
//! |---|---|
//! | `(mutation NAME "READING" (fails QUERY ...) CHANGE ...)` | these queries must fail |
//! | `(unneeded NAME "READING" CHANGE ...)` | the proof must still succeed, because safety does not need the removed part |
//!
//! | change | effect |
//! |---|---|
//! | `(without ACTION GUARD)` | removes the guard |
//! | `(weaker ACTION GUARD FORMULA)` | replaces the formula of the guard |
//! | `(instead FORM)` | replaces the form of the same kind and name |
//! | `(also FORM)` | adds the form after the last action |
//! | `(no-axiom NAME)` | removes the axiom |

use crate::ast::Description;
use crate::forms::{REPLICATION, WITH_CLIENTS, describe};
use crate::reader::{Kind, Node, Problem, read};

/// The path of the list of mutations.
pub const FILE: &str = "proofs/mutants.epr";

const MUTANTS: &str = include_str!("mutants.epr");

/// A mutation, and its expected result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mutation {
    /// Its name.
    pub name: String,
    /// The bug in one sentence.
    pub reading: String,
    /// The queries that must fail. If empty, all queries must hold.
    pub fails: Vec<String>,
    changes: Vec<Node>,
}

/// Returns the mutations in `mutants.epr`.
///
/// # Errors
/// Returns the first syntax error and its position.
pub fn own() -> Result<Vec<Mutation>, Problem> {
    mutations(MUTANTS)
}

/// Reads a list of mutations.
///
/// # Errors
/// Returns the first syntax error and its position.
pub fn mutations(text: &str) -> Result<Vec<Mutation>, Problem> {
    read(text)?.iter().map(mutation).collect()
}

fn mutation(form: &Node) -> Result<Mutation, Problem> {
    let wrong = || {
        let expected = "expected (mutation NAME \"READING\" (fails QUERY ...) CHANGE ...) or (unneeded NAME \"READING\" CHANGE ...)";
        Problem::new(form.at, format_args!("mutation: {}; {expected}", form.in_words()))
    };
    let [head, name, reading, rest @ ..] = form.items().unwrap_or_default() else {
        return Err(wrong());
    };
    let (fails, changes) = match (head.word(), rest) {
        (Some("mutation"), [fails, changes @ ..]) if fails.head() == Some("fails") => {
            let queries = fails.items().unwrap_or_default().iter().skip(1);
            let queries: Option<Vec<String>> =
                queries.map(|query| query.word().map(str::to_owned)).collect();
            (queries.filter(|queries| !queries.is_empty()).ok_or_else(wrong)?, changes)
        }
        (Some("unneeded"), changes) => (Vec::new(), changes),
        _ => return Err(wrong()),
    };
    match (name.word(), reading.text()) {
        (Some(name), Some(reading)) if !changes.is_empty() => Ok(Mutation {
            name: name.to_owned(),
            reading: reading.to_owned(),
            fails,
            changes: changes.to_vec(),
        }),
        _ => Err(wrong()),
    }
}

impl Mutation {
    /// Returns whether the proof must still succeed.
    pub fn is_unneeded(&self) -> bool {
        self.fails.is_empty()
    }

    /// Returns the protocol with this mutation. It includes `clients.epr` only if a change needs
    /// it, because counterexamples are smaller without it.
    ///
    /// # Errors
    /// Fails if a change does not apply, or if the result is not a valid description.
    pub fn apply(&self) -> Result<Description, Problem> {
        self.apply_to(REPLICATION).or_else(|_| self.apply_to(WITH_CLIENTS))
    }

    fn apply_to(&self, protocol: &str) -> Result<Description, Problem> {
        let mut forms = read(protocol)?;
        for change in &self.changes {
            apply(&mut forms, change).ok_or_else(|| {
                let expected = "expected one of something that is there";
                Problem::new(change.at, format_args!("change: {}; {expected}", change.in_words()))
            })?;
        }
        describe(&forms)
    }
}

/// Applies one change. Returns `None` if its target does not exist.
fn apply(forms: &mut Vec<Node>, change: &Node) -> Option<()> {
    match change.items()? {
        [head, action, guard] if head.word() == Some("without") => {
            let (parts, at) = find_guard(forms, action.word()?, guard.word()?)?;
            parts.remove(at);
        }
        [head, action, guard, formula] if head.word() == Some("weaker") => {
            let (parts, at) = find_guard(forms, action.word()?, guard.word()?)?;
            let Kind::List(items) = &mut parts.get_mut(at)?.kind else { return None };
            items.pop()?;
            items.push(formula.clone());
        }
        [head, form] if head.word() == Some("instead") => {
            let is_same = |other: &Node| other.head() == form.head() && name(other) == name(form);
            let place = forms.iter_mut().find(|other| is_same(other))?;
            *place = form.clone();
        }
        [head, form] if head.word() == Some("also") => {
            let last = forms.iter().rposition(|form| form.head() == Some("action"))?;
            forms.insert(last + 1, form.clone());
        }
        [head, axiom] if head.word() == Some("no-axiom") => {
            let is_it = |form: &Node| form.head() == Some("axiom") && name(form) == axiom.word();
            let at = forms.iter().position(is_it)?;
            forms.remove(at);
        }
        _ => return None,
    }
    Some(())
}

/// Returns the name that a form declares.
fn name(form: &Node) -> Option<&str> {
    form.items()?.get(1)?.word()
}

/// Returns the parts of an action, and the position of a guard in them.
fn find_guard<'a>(
    forms: &'a mut [Node],
    action: &str,
    guard: &str,
) -> Option<(&'a mut Vec<Node>, usize)> {
    let is_it = |form: &&mut Node| form.head() == Some("action") && name(form) == Some(action);
    let Kind::List(parts) = &mut forms.iter_mut().find(is_it)?.kind else { return None };
    let is_guard = |part: &Node| part.head() == Some("guard") && name(part) == Some(guard);
    let at = parts.iter().position(is_guard)?;
    Some((parts, at))
}
