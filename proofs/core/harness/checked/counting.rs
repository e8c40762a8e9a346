//! What the contracts of sets and configurations promise, and the lemmas that count servers.

/// Returns whether a set has zeros, and then servers in increasing order.
fn is_sorted(set: ServerSet) -> bool {
    below(set.0, set.0.len() - 1, |k| set.0[k] == 0 || set.0[k] < set.0[k + 1])
}

/// The invariant of each configuration.
fn validity(Configuration { voters, outgoing, learners }: _) -> _ {
    let all_voters = size(voters) + count(outgoing, |v| !has(voters, v));
    [
        ("sizes", 0 < size(voters) && voters.0[0] == 0 && outgoing.0[0] == 0),
        ("sorted", is_sorted(voters) && is_sorted(outgoing)),
        ("union", all_voters <= voters.0.len()),
        ("learners", is_sorted(learners) && all_voters + size(learners) <= voters.0.len()),
    ]
}

/// A valid configuration has a free slot for a voter, and one for a learner.
fn lemma_of_room(c: _) {
    goal_from(
        "one server",
        has_room(c.voters) && has_room(c.learners),
        ["sizes, sorted, learners"],
    );
}

fn has_room(set: ServerSet) -> bool {
    is_sorted(set) && set.0[0] == 0
}

/// Restates the contract of `insert` for one server, which spares the solver all pairs of slots.
fn lemma_of_inserted(old: ServerSet, added: int, new: ServerSet, server: int) {
    let holds = has(new, server) == (has(old, server) || server == added);
    goal_from("one server", implies(has_room(old), holds), ["path"]);
}

/// Does the same for the contract of `from_iter`.
fn lemmas_of_collected(slots: _, end: int, set: ServerSet, server: int) {
    let is_listed = !each(slots, |slot| slot != Some(ServerId(server)));
    let attempts = ["origins, the bound is exact, the used slots are a bound"];
    for held in set.0 {
        goal_from("one server", implies(held != 0 && held == server, is_listed), attempts);
    }
    if same(slots.len(), end) {
        let attempts = [
            "collected, the bound is exact, all voters fit",
            "collected, the used slots are a bound, all members fit",
            "facts",
        ];
        goal_from("one server", implies(is_listed, has(set, server)), attempts);
    }
}

/// Restates for voters that a set has the first of two chained sets. This spares the solver the
/// cases of all pairs of slots.
fn lemma_of_chain(slots: _, set: ServerSet) {
    if slots.len() > ServerSet::CAPACITY && !is_read("Configuration::members") {
        let is_first = |v| !below(slots, ServerSet::CAPACITY, |k| slots[k] != Some(ServerId(v)));
        let holds = forall(|c: config, v| implies(voter(c, v) && is_first(v), has(set, v)));
        lemma("the first servers fit", holds, ["collected"]);
    }
}

/// Most callers need only that no other server appears.
fn after_insert(old: ServerSet, server: int, new: ServerSet, is_exact: bool) -> bool {
    let adds = is_sorted(new)
        && each(old.0, |v| v == 0 || has(new, v))
        && (has(new, server) || size(old) == old.0.len())
        && size(new) <= size(old) + ite(has(old, server), 0, 1);
    each(new.0, |v| v == 0 || v == server || has(old, v)) && (!is_exact || !is_sorted(old) || adds)
}

/// Returns whether `bound(k)` is at least the number of different servers in the first k slots.
fn is_bound(slots: _, bound: _, end: int) -> bool {
    let is_old = |k| slots[k].is_none() || !below(slots, k, |j| slots[j] != slots[k]);
    let grows = |k| bound(k) < bound(k + 1) || bound(k) == bound(k + 1) && is_old(k);
    end <= slots.len() && 0 <= bound(0) && below(slots, end, grows)
}

/// Returns whether a set has the servers of the first slots, if they fit.
fn has_first(slots: _, bound: _, end: int, set: ServerSet) -> bool {
    let is_held = |k| slots[k].is_none_or(|server| has(set, server.0));
    implies(bound(end) <= set.0.len(), below(slots, end, is_held))
}

/// Returns whether a bound that covers all slots also bounds the size of their set.
fn is_within(slots: _, bound: _, end: int, set: ServerSet) -> bool {
    implies(end == slots.len(), size(set) <= bound(end))
}

/// The invariant of the loop in `from_iter`, after k rounds.
fn has_collected(slots: _, bound: _, end: int, k: int, set: ServerSet) -> bool {
    let is_bounded = implies(k <= end, size(set) <= bound(k));
    let has_servers = has_first(slots, bound, min(k, end), set) && has_only(slots, set);
    is_sorted(set) && is_bounded && has_servers
}

/// Returns whether each server of a set is in some slot.
fn has_only(slots: _, set: ServerSet) -> bool {
    each(set.0, |v| v == 0 || !below(slots, slots.len(), |k| slots[k] != Some(ServerId(v))))
}

/// Returns a bound for `is_bound`, and its end. It is exact for these voters and another set.
fn bound_of(slots: _, voters: ServerSet) -> _ {
    let half = ServerSet::CAPACITY;
    let begins_with_voters = same(field(slots[0], "Some.0"), ServerId(voters.0[0]));
    let is_chain = same(slots.len(), half + half) || same(slots.len(), half + 1);
    let adds_members = is_read("Configuration") && is_chain;
    if !begins_with_voters && !adds_members {
        return (|k| k, min(half, slots.len()));
    }

    let first = move |end| ServerSet(numbers_in(slots, 0, min(end, half)));
    let second = move |end| ServerSet(numbers_in(slots, half, max(end - half, 0)));
    if !begins_with_voters {
        let used = move |end| size(first(end)) + size(second(end));
        lemma("the used slots are a bound", is_bound(slots, used, slots.len()), [""]);
        let attempts = ["the bound is exact, bounded, learners", "one server"];
        lemma("all members fit", used(slots.len()) <= half, attempts);
        return (used, slots.len());
    }

    let exact = move |end| size(first(end)) + count(second(end), |v| !has(first(half), v));
    lemma("the bound is exact", is_bound(slots, exact, slots.len()), [""]);
    lemma("all voters fit", exact(slots.len()) <= half, ["union"]);
    (exact, slots.len())
}

fn numbers_in(slots: _, from: int, len: int) -> _ {
    mapped(window(slots, from, len), |slot| field(slot, "Some.0").0)
}

fn lemmas_of_members(c: _, members: ServerSet) {
    for v in joined(c.voters.0, c.outgoing.0) {
        lemma("each voter is a member", v == 0 || has(members, v), ["facts"]);
    }
}

fn lemmas_of_learners(c: _, members: ServerSet) {
    for v in c.learners.0 {
        lemma("each learner is a member", v == 0 || has(members, v), ["facts"]);
    }
}

fn has_all(set: ServerSet, is_wanted: _) -> bool {
    forall(|v| implies(is_wanted(v), has(set, v)))
}

fn has_exactly(set: ServerSet, is_wanted: _) -> bool {
    has_all(set, is_wanted) && each(set.0, |v| v == 0 || is_wanted(v))
}

fn has_quorum(a: _, set: ServerSet, c: _, q: _) -> bool {
    a.of(q, c) && has_all(set, |v| a.member(v, q))
}

fn has_reached(a: _, c: _, q: _, reached: _) -> bool {
    let all = forall(|v| implies(a.member(v, q), reached(v)));
    a.of(q, c) && exists(|v| a.member(v, q)) && all
}

fn lemmas_of_index(c: _, reached: _, index: Index) {
    for set in [c.voters, c.outgoing] {
        let holds = are_most(set, |v| reached(v) >= index);
        for k in 1..set.0.len() {
            let has_size = below(set.0, set.0.len(), |j| (set.0[j] == 0) == (j < k));
            // The largest sets need cases: which of the first voters have reached the index.
            let mut cases = vec![has_size];
            for server in window(set.0, k, max(4 - k, 0)) {
                let with = |side| mapped(cases, |case| case && (reached(server) >= index) == side);
                cases = joined(with(true), with(false));
            }
            for case in cases {
                goal_from("most have reached the index", implies(case, holds), [""]);
            }
        }
        lemma("most", size(set) == 0 || holds, ["most have reached the index, sorted, sizes"]);
    }
}

/// Divides two sets into their parts, so that only linear arithmetic remains.
fn lemmas_of_majorities(p: _, q: _, x: ServerSet, y: ServerSet) {
    let meet = exists(|v| p(v) && q(v));
    for (ours, other, r) in [(x, y, p), (y, x, q)] {
        let slots = other.0;
        let differs = |j| below(slots, j, |i| slots[i] == 0 || slots[i] != slots[j]);
        goal_from("distinct", below(slots, slots.len(), differs), ["sorted"]);
        for server in ours.0 {
            let one = |f| count(ServerSet([server]), f);
            let (alone, both) = (one(|v| !has(other, v)), one(|v| has(other, v)));
            let shared = |f| one(|v| has(other, v) && f(v));
            let divides = one(|_| true) == both + alone && one(r) <= shared(r) + alone;
            lemma(
                "a server is in one part",
                divides && (meet || shared(p) + shared(q) <= both),
                [""],
            );
            // Both sets count the pairs of equal slots: one by rows, and one by columns.
            let is_pair = |v| if same(ours, x) { server == v } else { v == server };
            let pairs = |f| {
                sum_of(slots, |v| {
                    ite(is_pair(v) && f(if same(ours, x) { server } else { v }), 1, 0)
                })
            };
            let counts = |f| shared(f) == pairs(|v| v != 0 && f(v));
            lemma("a shared server is one pair", counts(q) && counts(|_| true), ["distinct"]);
        }
    }
}

fn sum_of(items: _, f: _) -> int {
    let mut total = 0;
    items.iter().for_each(|item| total = total + f(item));
    total
}
