//! Why the configuration that the core reads from its log is that of the last entry.
//!
//! In `replication.epr` each entry has a configuration. In the core, only memberships have one, and
//! the log remembers where the last of them is.

/// The hypotheses that show which membership a search in the log finds.
const FROM_THE_LOG: &str = "facts:ground, indexed, probe";

fn is_membership(payload: value) -> bool {
    matches!(payload, Payload::Membership(_))
}

fn entry_of(log: &Log, index: int) -> Entry {
    log.entries.items[index - (log.snapshot.last.index.0 + 1)]
}

/// The invariant of `Log`: `last_membership` is the last entry with a membership, or else not after
/// the snapshot.
fn is_indexed(log: &Log) -> bool {
    let (held, snapshot) = (log.last_membership.0, log.snapshot.last.index.0);
    membership_index_of(&log.snapshot).0 <= snapshot
        && held <= last_of(log)
        && implies(snapshot < held, is_membership(entry_of(log, held).payload))
        && forall(|i| is_passed_over(log, i))
}

fn is_passed_over(log: &Log, i: int) -> bool {
    has_no_membership(log, max(log.last_membership.0, log.snapshot.last.index.0), last_of(log), i)
}

/// Returns whether entry `i` has no membership, if it lies after `held` and not after `last`.
fn has_no_membership(log: &Log, held: int, last: int, i: int) -> bool {
    implies(held < i && i <= last, !is_membership(entry_of(log, i).payload))
}

fn can_replace(log: &Log, keep: int, entries: _) -> bool {
    log.snapshot.last.index.0 <= keep && keep <= last_of(log) && keep + entries.len() < LONGEST
}

/// Returns whether `new` has the entries of `old` up to `keep`, and then `entries`.
fn has_replaced(old: &Log, keep: int, entries: _, new: &Log) -> bool {
    let last = keep + entries.len();
    last_of(new) == last
        && forall(|i| implies(i <= keep, entry_of(new, i) == entry_of(old, i)))
        && throughout(keep + 1, last, |i| entry_of(new, i) == entries[i - (keep + 1)])
}

/// The invariant of the loop in `Log::replace_after`.
fn has_pushed(old: &Log, entries: _, count: int, new: &Log) -> bool {
    let pushed = list(count, base(entries), move |k| entries[k]);
    has_replaced(old, last_of(old), pushed, new) && is_indexed(new)
}

fn inherits(a: &Abstract, previous: value, next: value) -> bool {
    is_membership(next) || a.conf(next) == a.conf(previous)
}

/// A guard that each server proves of its own actions, and may assume of those of the others.
fn guarantees(action: &str, arguments: _) -> _ {
    [("value_is_a_membership", action != "change_configuration" || is_membership(arguments[3]))]
}

fn of_log(w: &World) -> _ {
    let (a, s, x) = (w.a, w.state, memory(w.state));
    let are_inherited = forall(|t, i| {
        implies(0 <= t && 0 < i && a.tlog(t, i, t), inherits(a, a.tval(t, i - 1), a.tval(t, i)))
    });
    [
        ("first_configuration_is_initial", s.first_configuration == a.conf(x.value_at(0))),
        ("snapshot_has_its_configuration", has_configuration(a, s.log.snapshot, x.entry)),
        ("last_membership_is_the_last", is_indexed(s.log)),
        ("configurations_are_inherited", are_inherited),
    ]
}

/// Returns the index of the last membership up to `index`, or else that of the snapshot.
fn membership_up_to(w: &World, index: int) -> int {
    let x = memory(w.state);
    (x.snapshot + 1..index + 1).rev().find(|i| is_membership(x.value_at(i))).unwrap_or(x.snapshot)
}

/// Proves that `State::configuration` returns the configuration of the last entry.
fn lemma_in_force(w: &World) {
    let x = memory(w.state);
    lemma_of_inheritance(w, max(w.state.log.last_membership.0, x.snapshot), x.last);
    let holds = w.state.configuration() == in_force(w);
    lemma("the configuration is that of the last entry", holds, ["facts:ground, indexed"]);
}

/// Proves that the entries from `first` to `last` have one configuration, if no membership follows
/// the first. This is an induction: there is no first entry with another configuration.
fn lemma_of_inheritance(w: &World, first: int, last: int) {
    let (a, x) = (w.a, memory(w.state));
    let is_same = |i| a.conf(x.value_at(i)) == a.conf(x.value_at(first));
    let other = (first..last + 1).find(|i| !is_same(i)).unwrap_or(last);
    let step = inherits(a, x.value_at(other - 1), x.value_at(other));
    let attempts = ["facts:ground, old.log_matches_its_leaders, inherited"];
    lemma("an entry inherits", implies(0 < other && other <= x.last, step), attempts);
    let holds = implies(first <= last && last <= x.last, is_same(last));
    lemma("only a membership changes the configuration", holds, ["facts:ground, indexed, search"]);
}
