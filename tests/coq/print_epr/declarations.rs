//! Prints the declarations of a description in Coq.
//!
//! | in the description | in Coq |
//! |---|---|
//! | sorts and static symbols | the class `vocabulary` |
//! | state symbols | the record `state` |
//! | axioms and initial conditions | the record `init` |
//! | an action | a record `does_NAME`, and a case of `action` and of `step` |
//! | invariants, lemmas and properties | the record `claims` |
//!
//! The output only defines, and assumes nothing. In these terms, the solvers prove
//! `forall s, reachable s -> claims s`.

use crate::formulas::{
    Printed, argument_sort, binders, builtin_sort, builtin_symbol, expression, sort,
};
use quorate_proofs::ast::{Action, Definition, Description, Symbol};

const REACHABLE: &str = "Inductive reachable : state -> Prop :=
| at_first Now : init Now -> reachable Now
| after Now Next A : reachable Now -> step Now Next A -> reachable Next.";

/// Prints a whole description.
pub(crate) fn file(description: &Description) -> Printed {
    let mut parts = vec![
        "(** Printed from the [.epr] files. Do not edit. *)".to_owned(),
        vocabulary(description)?,
        "Section Epr.\nContext {V : vocabulary}.".to_owned(),
        state(description)?,
    ];
    for named in &description.definitions {
        parts.push(definition(description, named)?);
    }
    parts.push(init(description)?);
    for action in &description.actions {
        parts.push(transition(description, action)?);
    }
    parts.push(step(&description.actions)?);
    parts.push(REACHABLE.to_owned());
    parts.push(claims(description)?);
    parts.push("End Epr.\n".to_owned());
    Ok(parts.join("\n\n"))
}

fn vocabulary(description: &Description) -> Printed {
    let mut fields = Vec::new();
    for sort in &description.sorts {
        if builtin_sort(&sort.name).is_none() {
            fields.push(format!("{} : Type", sort.name));
        }
    }
    for symbol in &description.symbols {
        if !symbol.is_state && builtin_symbol(&symbol.name).is_none() {
            fields.push(signature(symbol)?);
        }
    }
    Ok(record("Class vocabulary", &fields))
}

fn state(description: &Description) -> Printed {
    let symbols = description.symbols.iter().filter(|symbol| symbol.is_state);
    let fields = symbols.map(signature).collect::<Result<Vec<_>, _>>()?;
    Ok(record("Record state", &fields))
}

fn signature(symbol: &Symbol) -> Printed {
    let mut text = format!("{} : ", symbol.name);
    for argument in &symbol.arguments {
        text += &format!("{} -> ", argument_sort(&symbol.name, argument)?);
    }
    Ok(text + sort(&symbol.result))
}

fn definition(description: &Description, definition: &Definition) -> Printed {
    let states = if definition.modifies.is_empty() { "Now" } else { "Now Next" };
    let parameters = binders(&definition.parameters)?;
    let body = expression(description, &definition.body)?;
    Ok(format!("Definition {} ({states} : state){parameters} := {body}.", definition.name))
}

/// Prints the initial conditions. The axioms are among them, because they mention no state.
fn init(description: &Description) -> Printed {
    let mut fields = Vec::new();
    for named in description.axioms.iter().chain(&description.initial) {
        fields.push(format!("{} : {}", named.name, expression(description, &named.formula)?));
    }
    Ok(record("Record init (Now : state) : Prop", &fields))
}

/// Prints the guards and updates of an action, and that it leaves all other symbols unchanged. The
/// fields have no names, because several actions may have a guard of the same name.
fn transition(description: &Description, action: &Action) -> Printed {
    let guards = action.guards.iter().map(|guard| &guard.formula);
    let mut fields = Vec::new();
    for formula in guards.chain(&action.updates) {
        fields.push(format!("_ : {}", expression(description, formula)?));
    }
    for Symbol { name, is_state, .. } in &description.symbols {
        if *is_state && !action.modifies.contains(name) {
            fields.push(format!("_ : {name} Next = {name} Now"));
        }
    }

    let parameters = binders(&action.parameters)?;
    let head = format!("Record does_{} (Now Next : state){parameters} : Prop", action.name);
    Ok(record(&head, &fields))
}

/// Prints the type of all actions, and the relation that each one stands for.
fn step(actions: &[Action]) -> Printed {
    let mut constructors = String::new();
    let mut cases = String::new();
    for Action { name, parameters, .. } in actions {
        let arguments: String =
            parameters.iter().map(|parameter| format!(" {}", parameter.name)).collect();
        constructors += &format!("\n| {name}{}", binders(parameters)?);
        cases += &format!("\n| {name}{arguments} => does_{name} Now Next{arguments}");
    }
    Ok(format!(
        "Inductive action :={constructors}.\n\n\
         Definition step Now Next (A : action) := match A with{cases}\nend."
    ))
}

fn claims(description: &Description) -> Printed {
    let mut fields = Vec::new();
    for claim in &description.claims {
        fields.push(format!("{} : {}", claim.name, expression(description, &claim.formula)?));
    }
    Ok(record("Record claims (Now : state) : Prop", &fields))
}

fn record(head: &str, fields: &[String]) -> String {
    format!("{head} := {{\n  {}\n}}.", fields.join(";\n  "))
}
