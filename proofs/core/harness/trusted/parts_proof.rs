//! Proves that `LogParts` behaves like the list in `parts.rs`, which the other steps use instead.

/// The parameter of `LogParts`. The executor checks that the core gives it no other value.
#[parameter_of("LogParts")]
pub const SIZE: usize = PART;

/// The real `LogParts` on which a step runs. The type is generic, so integers stand for entries.
static mut STORED: _ = named::<LogParts<int>>("stored");

/// The invariant: each part but the last is full, and the last is empty only if the list is.
fn is_in_parts(LogParts { missing, earlier, last }: _) -> bool {
    let room = |part| SIZE - ite(part == 0, missing, 0);
    missing < SIZE
        && below(earlier, earlier.len(), |part| earlier[part].len() == room(part))
        && last.len() <= room(earlier.len())
        && (earlier.is_empty() || !last.is_empty())
}

/// Returns an equal list that a formula can read beyond its end. It cannot read a literal `[]`.
fn with_any_padding(items: _, padding: _) -> _ {
    if same(items, []) { window(padding, 0, 0) } else { items }
}

/// Returns the list that the parts stand for.
fn concatenated(LogParts { missing, earlier, last }: _) -> _ {
    let last = with_any_padding(last, named::<Vec<int>>("padding"));
    let start = move |part| max(product(part, SIZE) - missing, 0);
    list(start(earlier.len()) + last.len(), 0, move |k| {
        let part = (missing + k) / SIZE;
        ite(part < earlier.len(), earlier[part][k - start(part)], last[k - start(part)])
    })
}

/// Returns whether a list begins with another, as far as position `K` shows.
fn begins_with_list(whole: _, front: _) -> bool {
    front.len() <= whole.len() && implies(0 <= K && K < front.len(), front[K] == whole[K])
}

fn are_equal_lists(a: _, b: _) -> bool {
    a.len() == b.len() && begins_with_list(a, b)
}

/// Runs a function and its replacement on the same list, and proves that they agree. Assumes
/// `is_in_parts`, and proves it again after each change.
#[step(PARTS_STARTING_AT)]
#[step(PARTS_LEN)]
#[step(PARTS_LAST)]
#[step(PARTS_GET)]
#[step(PARTS_RANGE)]
#[step(PARTS_PUSH)]
#[step(PARTS_TRUNCATE)]
#[step(PARTS_REMOVE_FIRST)]
fn log_parts(name: _) {
    read("LogParts*");
    let (at, to) = (named::<usize>("at"), named::<usize>("to"));
    let mut model = Parts { items: concatenated(STORED) };
    proved_by("log_parts", is_in_parts(STORED));
    given("short logs", model.items.len() <= LONGEST);
    let agrees = |holds| goal("the parts behave like a list", holds);
    if name == PARTS_STARTING_AT {
        STORED = body(name, at);
        goal("the parts keep their sizes", STORED.missing < SIZE);
        return agrees(STORED.earlier.is_empty() && STORED.last.is_empty());
    } else if name == PARTS_LEN {
        return agrees(body(name, &STORED) == parts_len(model));
    } else if name == PARTS_LAST {
        return agrees(body(name, &STORED) == parts_last(model));
    } else if name == PARTS_GET {
        return agrees(body(name, &STORED, at) == parts_get(model, at));
    } else if name == PARTS_RANGE {
        let real = body(name, &STORED, at, to);
        let expected = parts_range(model, at, to);
        return agrees(are_equal_lists(slots_of(real), slots_of(expected)));
    }

    body(name, &mut STORED, at);
    if name == PARTS_PUSH {
        parts_push(&mut model, at);
    } else if name == PARTS_TRUNCATE {
        parts_truncate(&mut model, at);
    } else {
        parts_remove_first(&mut model, at);
    }
    goal("the parts keep their sizes", is_in_parts(STORED));
    agrees(are_equal_lists(concatenated(STORED), model.items));
}

/// The list remains a prefix of the old one, with all elements that `truncate` must keep.
#[looping(PARTS_TRUNCATE)]
fn dropping_parts() -> Loop {
    let old = concatenated(STORED);
    let holds = move |_| {
        let (new, kept) = (concatenated(STORED), min(named::<usize>("at"), old.len()));
        is_in_parts(STORED) && kept <= new.len() && begins_with_list(old, new)
    };
    Loop { changes: |_| [forget(&mut STORED, "", any::<LogParts<int>>())], holds }
}
