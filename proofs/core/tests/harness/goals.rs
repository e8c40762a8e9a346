//! Goals that test the rules of proof. Exactly those fail that begin with `not`, or that a comment
//! names. A goal is a hypothesis afterwards, so each of them has a path of its own.

fn assume(formula: bool) {
    know(USUAL_TAGS, formula);
}

#[splits]
fn aside(check: _) {
    if any::<bool>() {
        check();
        stop();
    }
}

#[splits]
fn fails(name: _, formula: bool) {
    aside(|| goal(name, formula));
}

fn if_small(number: u64, f: _) {
    if number < 5 {
        f();
    }
}

#[step]
fn hypotheses() {
    let (a, b, id) = any::<(u64, u64, NonZeroU32)>();
    goal("ranges", 0 <= a && a <= u64::MAX && 0 < id);
    fails("not below the maximum", a < u64::MAX);
    fails("not above zero", 0 < a);
    fails("not the same fresh value", any::<u64>() == any::<u64>());
    fails("not one variant", !matches!(any::<Figure>(), Figure::Frame { .. }));
    if_small(a, || assume(b == 1));
    if_small(a, || goal("under its condition", b == 1));
    fails("not outside its condition", b == 1);
    aside(|| if_small(b, || goal("not in a merged call", b < 4)));
    know("hidden", a == 9);
    fails("not from a hidden hypothesis", a > 8);
    goal_from("from a named hypothesis", a > 8, ["facts", "hidden"]);
    aside(|| vec![1].drain(..b)); // Fails: no panic
}

#[step]
fn quantifiers() {
    let (f, items) = any::<(Map<int, int>, Vec<u64>)>();
    let chosen = map(|i| any::<int>());
    fails("not one value for all keys", chosen(0) == chosen(1));
    fails("not a captured variable", forall(|i| forall(|j| f(i) == f(j))));
    fails("not a captured parameter", map(|i| map(|j| i))(1)(2) == 2);
    fails("not for all", implies(exists(|i| f(i) == 1), f(0) == 1));
    fails("not equal after a push", joined(items, [1]) == items || items == mapped(items, |_| 0));
    assume(each(window(items, 1, items.len() - 1), |item| item == 3) && 1 < items.len());
    goal("the last element", items[items.len() - 1] == 3);
    fails("not the first element", items[0] == 3);
    fails("not after the end", items[items.len()] == 3);
}

enum Case {
    Right,
    FalseAtFirst, // Fails: the invariant holds before the loop in counting
    NotKept,      // Fails: the loop in counting keeps its invariant
    Outside,      // Fails: `y` does not change here
}

#[step(Case)]
fn counting(case: _) {
    let (items, mut pair) = (any::<Vec<u64>>(), Pair { x: 0, y: 0 });
    pair.x = ite(case == "FalseAtFirst", 1, 0);
    for _ in items {
        pair.x = pair.x + ite(case == "NotKept", 2, 1);
        if case == "Outside" {
            pair.y = 1;
        }
    }
    goal("after all rounds", pair.x == items.len());
    if case == "Right" {
        fails("not the state before the loop", pair.x == 0);
    }
}

#[looping("counting")]
fn count_is_k() -> Loop {
    let Some(pair) = local("pair") else { refuse("pair") };
    Loop { changes: |_| [forget(pair, "x", any::<Pair>())], holds: |k| pair.x == k }
}

/// Each path of a merged call must get the same answer from `entails`. Otherwise one would assume
/// `a` and the other `!b`, and neither would cover `!a && b`.
fn ask_and_learn(name: _, fact: bool, learn: _) {
    let a = any::<bool>();
    let b = any::<bool>();
    let condition = if entails(fact) { b } else { a };
    learn();
    if condition { goal(name, a || !b) } else { goal(name, a || !b) }
}

#[step]
fn assuming_in_a_merged_call() {
    let fact = any::<bool>();
    ask_and_learn("not lost after an assumption", fact, || assume(fact));
}

#[step]
fn revealing_in_a_merged_call() {
    let fact = any::<bool>();
    know("hidden", fact);
    ask_and_learn("not lost after a reveal", fact, || reveal("hidden"));
}

#[step]
fn endless() {
    for _ in any::<Vec<u64>>() {} // Fails: a loop without an invariant ends within 16 rounds
}

#[step]
fn protocol() {
    let (a, all) = (named::<Abstract>("a"), |parts| each(parts, |(_, holds)| holds));
    let next = successor(a, "bump_term", [1, 2]);
    goal("an update", next.seen(1, 2) && next.seen(2, 2) == a.seen(2, 2));
    goal("the successor", all(updates(a, next, "bump_term", [1, 2])));
    fails("not a guard", all(guards(a, "bump_term", [1, 2], [])));
    fails("not without the update", all(updates(a, a, "bump_term", [1, 2])));
    let other = Abstract { last: any::<Map<int, int>>(), ..next };
    fails("not with another change", all(updates(a, other, "bump_term", [1, 2])));
    fails("not an invariant of each state", claim(a, "seen_left"));
    assume(initial(a));
    goal("an invariant of the first state", claim(a, "seen_left"));
}
