//! The contract of `Log::replace_after`, and what recovery assumes of a log, with their proofs.

/// Returns the index of the last entry.
fn last_of(log: &Log) -> int {
    log.snapshot.last.index.0 + log.entries.items.len()
}

/// Returns whether a snapshot of these entries has the configuration of the last of them. Without a
/// membership, that must be the initial one.
fn has_configuration(a: &Abstract, snapshot: &Snapshot, entry: _) -> bool {
    let initial = a.conf(entry(0).payload);
    let held = snapshot.membership.map_or(initial, |(_, membership)| membership.configuration);
    held == a.conf(entry(snapshot.last.index.0).payload)
}

/// Returns whether a snapshot has the metadata of these entries. It is proved of each snapshot that
/// a write installs or that `Log::snapshot_at` returns.
fn describes(snapshot: &Snapshot, entry: _) -> bool {
    snapshot.last.term == entry(snapshot.last.index.0).term
        && snapshot.membership_index() <= snapshot.last.index
        && has_configuration(WORLD.a, snapshot, entry)
}

/// Returns the log that the caller recovers from an image, and builds with the methods of `Log`.
///
/// - Assumes that the snapshot describes its entries. `issue` proves this of an installed snapshot,
///   and the step `snapshot_at` of one that the caller takes.
/// - Assumes `is_indexed`, the invariant of `Log`. The steps `log.*` prove it.
#[splits]
fn stored_log(Image { snapshot, last, entry, .. }: &Image) -> Log {
    let mut log = any::<Log>();
    log.snapshot.last.index = Index(snapshot);
    log.entries = Parts { items: numbered(entry, snapshot + 1, last - snapshot) };
    assume(describes(log.snapshot, entry));
    know("indexed", is_indexed(log));
    log
}

/// Proves that a snapshot from `Log::snapshot_at` ends at the index, and describes its entries.
#[step]
fn snapshot_at() {
    let index = named::<Index>("index");
    assume_invariant(true, []);
    lemmas_of_configuration(index);
    if let Some(snapshot) = WORLD.state.log.snapshot_at(index) {
        let holds = snapshot.last.index == index && describes(snapshot, memory(WORLD.state).entry);
        goal_from("a snapshot describes its entries", holds, [FROM_THE_LOG]);
    }
}

/// The functions that make or change a `Log`.
enum LogChange {
    from,
    default,
    from_iter,
    compact,
    push,
    truncate_after,
    begin_with,
    replace_after,
}

/// Proves that each of these functions establishes or preserves `is_indexed`, and the contract of
/// `replace_after`.
///
/// Assumes that logs are shorter than `LONGEST`, that a snapshot has no membership after its end,
/// and that `begin_with` gets no older snapshot. Recovery must respect these conditions.
#[step(LogChange)]
fn log(name: _) {
    let (old, log) = (WORLD.state.log, &mut WORLD.state.log);
    let (index, snapshot) = (named::<Index>("index"), named::<Snapshot>("snapshot"));
    let entries = numbered(named::<Map<int, Entry>>("more"), index.0 + 1, named::<usize>("count"));
    know("facts, indexed", matches!(name, "from" | "default" | "from_iter") || is_indexed(old));
    assume(last_of(old) < LONGEST && snapshot.membership_index() <= snapshot.last.index);
    PROBE = min(max(index.0, old.snapshot.last.index.0), last_of(old)) - K;
    match name {
        "from" => *log = Log::from(snapshot),
        "default" => *log = Log::default(),
        "from_iter" if entries.len() < LONGEST => *log = body("Log::from_iter", entries.iter()),
        "compact" => {
            log.compact(index);
        }
        "push" => log.push(any::<Entry>()),
        "truncate_after" => {
            log.truncate_after(index);
            generalize("last_membership_is_the_last", |i| is_passed_over(*log, i));
        }
        "begin_with" if old.snapshot.last.index <= snapshot.last.index => {
            log.begin_with(snapshot);
        }
        "replace_after" if can_replace(old, index.0, entries) => {
            only(forgettable(log), || body("Log::replace_after", log, index, entries));
            goal("replace_after replaces a suffix", has_replaced(old, index.0, entries, *log));
        }
        // The precondition does not hold, so nothing is claimed.
        "from_iter" | "begin_with" | "replace_after" => stop(),
    }
    goal("it has the snapshot", !matches!(name, "from" | "begin_with") || log.snapshot == snapshot);
    goal("last_membership_is_the_last", is_indexed(*log));
}

/// Proves a formula for `K`, and so for all indices.
fn generalize(name: &str, holds: _) {
    goal_from(name, holds(K), [FROM_THE_LOG]);
    know("facts, indexed", forall(|i| holds(i)));
}

/// Prepares the search for the membership in force at an index.
#[splits]
fn lemmas_of_configuration(Index(index): Index) {
    PROBE = index - K;
    let held = membership_up_to(WORLD, index);
    generalize("no membership follows", |i| has_no_membership(WORLD.state.log, held, index, i));
    lemma_of_inheritance(WORLD, held, index);
    PROBE = last_of(WORLD.state.log) - held;
}

/// Requires `is_indexed`, that `keep` lies between the snapshot and the last entry, and that the
/// log stays shorter than `LONGEST`. Assumes that `entries` replace those after `keep`, that
/// `is_indexed` still holds, and that the snapshot stays.
///
/// The step `log.replace_after` proves this.
#[replaces("Log::replace_after")]
fn replace_after(log: &mut Log, keep: Index, entries: _) {
    let old = *log;
    let is_ready = is_indexed(old) && last_of(old) < LONGEST && can_replace(old, keep.0, entries);
    goal_from("the log can take the entries", is_ready, ["facts, indexed"]);
    forget_entries(log);
    assume(has_replaced(old, keep.0, entries, *log));
    know("indexed", is_indexed(*log));
}

/// Runs the source, and assumes nothing. It renumbers the entries that stay, to help the solver.
#[replaces("Log::begin_with")]
fn begin_with(log: &mut Log, snapshot: Snapshot) -> _ {
    let replaced = body("Log::begin_with", log, snapshot);
    log.entries.items = aligned(log.entries.items, snapshot.last.index.0 + 1, true);
    replaced
}

/// After k rounds, the truncated log has gained the first k entries.
#[looping("Log::replace_after")]
fn pushing() -> Loop {
    let (old, Some(entries)) = (WORLD.state.log, local("entries")) else { out_of_scope("entries") };
    generalize("last_membership_is_the_last", |i| is_passed_over(old, i));
    let holds = move |k| has_pushed(old, *entries, k, WORLD.state.log);
    Loop { changes: |_| forget_entries(&mut WORLD.state.log), holds }
}

/// After k rounds, the new log ends at index k.
#[looping("Log::from_iter")]
fn collecting_entries() -> Loop {
    let Some(log) = local("log") else { out_of_scope("log") };
    let holds = move |k| last_of(*log) == k && is_indexed(*log);
    Loop { changes: move |_| forget_entries(log), holds }
}

/// Returns the places that `Log::replace_after` may change.
fn forgettable(log: &mut Log) -> _ {
    [place(log, "entries"), place(log, "last_membership")]
}

/// Gives the places of `forgettable` arbitrary values, and returns these places.
#[splits]
fn forget_entries(log: &mut Log) -> _ {
    let first = log.snapshot.last.index.0 + 1;
    log.entries.items = numbered(any::<Map<int, Entry>>(), first, any::<usize>());
    log.last_membership = any::<Index>();
    forgettable(log)
}
