//! The contract of `LogParts`: it is a list. `parts_proof.rs` proves this.
//!
//! Each replacement assumes that the function acts like this operation on a list. The step with the
//! name of the function proves it: `log_parts.push` for `LogParts::push`, and so on. These steps
//! cover lists of at most `LONGEST` elements.

/// The entries of the snapshot stay at negative positions of the list, which the core cannot read.
struct Parts {
    items: Vec<Entry>,
}

#[replaces("LogParts")]
type PartsModel = Parts;

/// Returns an empty list. Its negative positions hold `START.data`, the entries of the new
/// snapshot.
#[replaces(PARTS_STARTING_AT)]
fn parts_starting_at(place: u64) -> Parts {
    Parts { items: numbered(START.data, place + 1, 0) }
}

#[replaces(PARTS_LEN)]
fn parts_len(Parts { items }: &Parts) -> usize {
    items.len()
}

#[replaces(PARTS_LAST)]
fn parts_last(Parts { items }: &Parts) -> _ {
    items.last()
}

#[replaces(PARTS_GET)]
fn parts_get(Parts { items }: &Parts, position: usize) -> _ {
    items.get(position)
}

#[replaces(PARTS_RANGE)]
fn parts_range(Parts { items }: &Parts, from: usize, to: usize) -> _ {
    let len = max(min(to, items.len()) - from, 0);
    list(len, base(items) + from, move |k| items[k + from]).iter()
}

#[replaces(PARTS_PUSH)]
fn parts_push(parts: &mut Parts, entry: Entry) {
    let items = parts.items;
    let element = move |k| ite(k == items.len(), entry, items[k]);
    parts.items = list(items.len() + 1, base(items), element);
}

#[replaces(PARTS_TRUNCATE)]
fn parts_truncate(parts: &mut Parts, len: usize) {
    let items = parts.items;
    parts.items = list(min(len, items.len()), base(items), move |k| items[k]);
}

/// Moves the first entries to negative positions. Assumes nothing about the parts that it returns.
#[replaces(PARTS_REMOVE_FIRST)]
fn parts_remove_first(parts: &mut Parts, count: usize) -> _ {
    let items = parts.items;
    let count = if count <= items.len() { count } else { items.len() };
    parts.items = list(items.len() - count, base(items) + count, move |k| items[k + count]);
    any::<Vec<Vec<Entry>>>()
}

/// Assumes nothing about the result, and so needs no step.
#[replaces("LogParts::into_parts")]
fn any_parts() -> _ {
    any::<Vec<Vec<Entry>>>()
}
