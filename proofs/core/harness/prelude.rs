//! Trusted: abbreviations for the other files of the harness.

/// The rule for a loop. `changes(k)` makes the state after k rounds arbitrary, and returns the
/// places that a round may change. `holds(k)` is the invariant.
struct Loop {
    changes: _,
    holds: _,
}

/// Refuses a loop whose rule needs a variable that is not in scope.
fn out_of_scope(name: _) -> _ {
    refuse(text("a loop without the variable `", name, "`"), "Write its `let` before the loop")
}

/// The tags of a hypothesis that most goals see.
const USUAL_TAGS: &str = "facts, path";

/// Gives fresh symbols their meaning. Some values of them must satisfy the formula in each state.
fn defined(formula: bool) {
    defined_as(USUAL_TAGS, formula);
}
fn defined_as(tags: &str, formula: bool) {
    know(tags, formula);
}
fn goal(name: _, formula: bool) {
    goal_from(name, formula, ["facts"]);
}
fn lemma(name: _, formula: bool, attempts: _) {
    goal_from(name, formula, attempts);
    know(USUAL_TAGS, formula);
}
fn place(whole: &mut _, part: _) -> _ {
    (whole, part)
}
fn implies(a: bool, b: bool) -> bool {
    !a || b
}
fn min(a: _, b: _) -> _ {
    ite(a <= b, a, b)
}
fn max(a: _, b: _) -> _ {
    ite(a <= b, b, a)
}

/// Returns whether `holds(k)` for each position k of a list before `end`.
fn below(items: &_, end: _, holds: _) -> bool {
    let first = base(items);
    if !is_constant(end) {
        return forall(|i| implies(first <= i && i < first + end, holds(i - first)));
    }
    let mut all = true;
    for holds in list(end, 0, holds) {
        all = all && holds;
    }
    all
}

fn each(items: &_, holds: _) -> bool {
    below(items, length(items), |k| holds(items[k]))
}

/// Returns the same list with another base.
fn rebase(items: &_, to: _) -> _ {
    list(length(items), to, |k| items[k])
}

/// Returns a list that is the same if `is_read` holds. If its base provably equals `to`, it gets
/// that term as its base, so that formulas about two lists have no offsets.
fn aligned(items: &_, to: _, is_read: bool) -> _ {
    if entails(implies(is_read, to == base(items))) {
        window(items, to - base(items), length(items))
    } else {
        items
    }
}
