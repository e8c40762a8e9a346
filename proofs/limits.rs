//! Limits the size of a description, before anything else visits its formulas.
//!
//! The reader bounds the lists as they are written. But a definition stands for its body, so forty
//! lines can mean a trillion terms, or a formula that overflows the stack. And each query repeats
//! the claims.

use crate::reader::{Kind, Node, Problem};
use std::collections::BTreeMap;

/// The maximum number of forms, and of items in a list. Names are found by linear search.
const MAX_ITEMS: usize = 10_000;
/// The maximum number of sorts.
const MAX_SORTS: u64 = 100;
/// The maximum depth of a formula with its definitions expanded.
const MAX_DEPTH: u64 = 500;
/// The maximum number of terms in all formulas with their definitions expanded.
const MAX_EXPANDED: u64 = 2_000_000;
/// The maximum number of queries times the terms of the description.
const MAX_IN_QUERIES: u64 = 30_000_000;
/// The number of bytes of a word or a string that count as one more term.
const BYTES_OF_TERM: usize = 64;

/// The forms of claims.
const CLAIMS: [&str; 5] =
    ["invariant", "hidden-invariant", "lemma", "property", "inductive-property"];
/// The other lists whose parts are not used in both ways.
const ONE_WAY: [&str; 12] = [
    "and", "or", "not", "=>", "forall", "exists", "axiom", "define", "update", "init", "action",
    "guard",
];

/// The size of a formula.
#[derive(Clone, Copy, Default)]
struct Size {
    /// The terms as they are written.
    written: u64,
    /// The depth with all definitions expanded.
    depth: u64,
    /// The terms that the stratification visits if the formula is asserted or negated.
    one_way: u64,
    /// The same if it is used in both ways. A quantifier then doubles its body.
    both_ways: u64,
}

/// Checks the limits.
pub(crate) fn check(forms: &[Node]) -> Result<(), Problem> {
    check_length(forms)?;
    let mut definitions = BTreeMap::new();
    let (mut sorts, mut actions, mut claims, mut written, mut expanded) = (0, 0, 0, 0, 0_u64);
    for form in forms {
        let size = measure(form, &definitions)?;
        match (form.head(), form.items().and_then(|items| items.get(1)?.word())) {
            (Some("define" | "update"), Some(name)) => drop(definitions.insert(name, size)),
            (Some("sort"), _) => sorts += 1,
            (Some("action"), _) => actions += 1,
            (Some(head), _) if CLAIMS.contains(&head) => claims += 1,
            _ => {}
        }
        written += size.written;
        expanded = expanded.saturating_add(size.one_way);
        let in_queries = written.saturating_mul((actions + 1) * (claims + 1));
        for (found, limit, what) in [
            (sorts, MAX_SORTS, "sorts"),
            (size.depth, MAX_DEPTH, "nested lists with the definitions expanded"),
            (expanded, MAX_EXPANDED, "terms with the definitions and equivalences expanded"),
            (in_queries, MAX_IN_QUERIES, "terms in the queries for each action and claim"),
        ] {
            if found > limit {
                let message = format_args!("description: more than {limit} {what}; expected fewer");
                return Err(Problem::new(form.at, message));
            }
        }
    }
    Ok(())
}

fn check_length(items: &[Node]) -> Result<(), Problem> {
    let message = || format!("list: more than {MAX_ITEMS} items; expected fewer");
    items.get(MAX_ITEMS).map_or(Ok(()), |item| Err(Problem::new(item.at, message())))
}

fn measure(node: &Node, definitions: &BTreeMap<&str, Size>) -> Result<Size, Problem> {
    let items = match &node.kind {
        Kind::List(items) => items,
        Kind::Word(text) | Kind::Text(text) => {
            let written = 1 + (text.len() / BYTES_OF_TERM) as u64;
            let body = node.word().and_then(|word| definitions.get(word));
            let alone = Size { written, depth: 0, one_way: 1, both_ways: 1 };
            return Ok(body.map_or(alone, |body| Size { written, ..*body }));
        }
    };
    check_length(items)?;
    let head = node.head().unwrap_or_default();
    let keeps_polarity = ONE_WAY.contains(&head) || CLAIMS.contains(&head);
    let mut size = Size::default();
    for (place, item) in items.iter().enumerate() {
        let part = measure(item, definitions)?;
        // The head of a call stands for the body of the definition.
        let is_one_way = keeps_polarity || place == 0 || (head == "ite" && place > 1);
        let one_way = if is_one_way { part.one_way } else { part.both_ways };
        size.written += part.written;
        size.depth = size.depth.max(part.depth + 1);
        size.one_way = size.one_way.saturating_add(one_way);
        size.both_ways = size.both_ways.saturating_add(part.both_ways);
    }
    if ["forall", "exists"].contains(&head) {
        size.both_ways = size.one_way.saturating_mul(2);
    }
    Ok(size)
}
