//! The coupling: what the memory of a server knows of the abstract state.

/// A committed entry: the term of the leader that committed it, and its index.
struct Choice {
    term: int,
    index: int,
}

/// The auxiliary variables of the invariant. Each saves the solver a search for a witness.
struct Witness {
    /// The entry with which the entries up to the commit index were committed.
    chooser: Choice,
    /// The same for the applied entries.
    applier: Choice,
    /// The same for the snapshot of each image.
    stored: Map<int, Choice>,
    /// The number of entries of each image that no later write touches.
    kept: Map<int, int>,
    /// The write that removes the other entries of each image, if there are any.
    cutter: Map<int, int>,
    /// The action of each write.
    cause: Map<int, Cause>,
}

impl Image {
    fn term_at(&self, index: int) -> int {
        self.entry(index).term.0
    }

    fn value_at(&self, index: int) -> value {
        self.entry(index).payload
    }
}

/// Returns whether `holds` is true from `first` up to and including `last`.
fn throughout(first: int, last: int, holds: _) -> bool {
    forall(|i| implies(first <= i && i <= last, holds(i)))
}

fn leads(a: &Abstract, n: int, t: int) -> bool {
    a.started(t) && a.lead(t) == n
}

/// Returns whether the leader of `t` has this entry at index `i`.
fn is_led(a: &Abstract, t: int, i: int, entry: &Entry) -> bool {
    a.tlog(t, i, entry.term.0) && a.tval(t, i) == entry.payload
}

/// Returns whether the leader of `t` has the entries of `x` up to `last`.
fn agrees(a: &Abstract, t: int, x: &Image, last: int) -> bool {
    throughout(0, last, |i| is_led(a, t, i, x.entry(i)))
}

/// Returns whether the abstract server `n` has the entries of `x` up to `last`.
fn is_durable(a: &Abstract, n: int, x: &Image, last: int) -> bool {
    throughout(0, last, |i| a.log(n, i, x.term_at(i)) && a.lval(n, i) == x.value_at(i))
}

/// Returns whether the entries of `x` up to `last` were committed with the entry `by`.
/// `is_early` is a condition on its term.
fn is_chosen(a: &Abstract, x: &Image, last: int, by: Choice, is_early: bool) -> bool {
    let covers = a.chosen(by.term, by.index) && 0 <= by.term && last <= by.index;
    last == 0 || covers && is_early && agrees(a, by.term, x, last)
}

fn has_acknowledged(a: &Abstract, n: int, t: int, first: int, last: int) -> bool {
    throughout(first, last, |i| a.acked(n, t, i))
}

/// Returns whether `x` agrees, up to each entry, with the leader of that entry's term.
fn matches_its_leaders(a: &Abstract, x: &Image) -> bool {
    forall(|i, j| implies(0 <= j && j <= i && i <= x.last, is_led(a, x.term_at(i), j, x.entry(j))))
}

/// Returns the predicates on the memory. The proof of one may use those before it.
fn coupling(w: &World) -> _ {
    let mut all = Vec::new();
    for part in
        [of_follower(w), of_candidate(w), of_leader(w), of_server(w), of_log(w), of_requests(w)]
    {
        for predicate in part {
            all.push(predicate);
        }
    }
    all
}

fn of_server(w: &World) -> _ {
    let (a, s, x) = (w.a, w.state, memory(w.state));
    let (n, commit, applied) = (s.id.0, s.commit_index.0, s.last_applied.0);
    let (term, index) = (s.durable.term.0, s.durable.index.0);
    let Witness { chooser, applier, .. } = w.witness;
    let is_in_range = x.snapshot <= commit && commit <= x.last && x.last < LONGEST;
    let has_terms = s.log.snapshot.last.term.0 == x.term_at(x.snapshot) && x.term_at(0) == 0;
    [
        ("log_is_in_range", is_in_range && has_terms),
        ("term_is_durable", term <= x.term && a.seen(n, term) && !a.left(n, x.term)),
        ("vote_is_durable", s.durable.voted_for.is_none_or(|c| a.voted(n, term, c.0))),
        ("confirmed_is_durable", index <= x.last && is_durable(a, n, x, index)),
        ("applied_is_durable", applied <= commit && applied <= index),
        ("commit_is_chosen", is_chosen(a, x, commit, chooser, chooser.term <= x.term)),
        ("applied_is_chosen", is_chosen(a, x, applied, applier, a.seen(n, applier.term))),
        ("log_matches_its_leaders", matches_its_leaders(a, x)),
    ]
}

fn of_follower(w: &World) -> _ {
    let (a, x) = (w.a, memory(w.state));
    let is_verified = |Follower { leader, verified, .. }| match leader {
        Some(n) => {
            leads(a, n.0, x.term) && verified.0 <= x.last && agrees(a, x.term, x, verified.0)
        }
        None => verified.0 == 0,
    };
    [("verified_is_the_leaders", w.state.role.follower().is_none_or(is_verified))]
}

fn of_candidate(w: &World) -> _ {
    let (a, x, n, t) = (w.a, memory(w.state), w.state.id.0, w.state.current_term.0);
    let candidate = |holds| if let Role::Candidate(it) = w.state.role { holds(it) } else { true };
    let were_cast = |Candidate { votes }| forall(|v| implies(has(votes, v), a.voted(v, t, n)));
    let stands = || {
        a.cand(n, t)
            && a.cend(n, t, x.last, x.term_at(x.last))
            && is_log(x, |i| a.cused(n, t, i), |i, u| a.clog(n, t, i, u), |i| a.cval(n, t, i))
    };
    [
        ("candidate_does_not_lead", candidate(|_| x.vote == Some(w.state.id) && !leads(a, n, t))),
        ("counted_votes_were_cast", candidate(were_cast)),
        ("candidate_log_matches", candidate(|_| implies(a.seen(n, t), stands()))),
    ]
}

fn of_leader(w: &World) -> _ {
    let (a, s, x) = (w.a, w.state, memory(w.state));
    let (n, t, commit, configuration) = (s.id.0, x.term, s.commit_index.0, in_force(w));
    let leader = |holds| s.role.leader().is_none_or(holds);
    let log_matches = |_| leads(a, n, t) && a.last(t) == x.last && agrees(a, t, x, x.last);
    let is_constant_reign = |Leader { first_index, reign, .. }| {
        let belongs = |i| x.term_at(i) == t && a.conf(x.value_at(i)) == configuration;
        let is_in_range = 1 <= first_index.0 && first_index <= reign && reign.0 <= x.last;
        is_in_range && throughout(reign.0, x.last, |i| belongs(i) && a.reign(t, i))
    };
    let are_tracked = |Leader { progress, .. }| {
        let is_tracked = |v| !each(progress, |peer| peer.server.0 != v);
        forall(|v| implies(voter(configuration, v) && v != n, is_tracked(v)))
    };
    let are_acknowledged = |Leader { progress, first_index, .. }| {
        each(progress, |peer| has_acknowledged(a, peer.server.0, t, 1, peer.match_index.0))
            && has_acknowledged(a, n, t, first_index.0, s.durable.index.0)
    };
    [
        ("leader_log_matches", leader(log_matches)),
        ("reign_is_constant", leader(is_constant_reign)),
        ("reign_is_chosen", leader(|it| implies(it.reign.0 <= commit, a.chosen(t, commit)))),
        ("voters_are_tracked", leader(are_tracked)),
        ("match_is_acknowledged", leader(are_acknowledged)),
        ("next_is_within_reach", next_is_within_reach(s)),
    ]
}

/// Returns the configuration of the last entry in memory.
fn in_force(w: &World) -> config {
    let x = memory(w.state);
    w.a.conf(x.value_at(x.last))
}

fn next_is_within_reach(state: &State) -> bool {
    let end = memory(state).last + 1;
    let is_within = |peer| peer.match_index < peer.next_index && peer.next_index.0 <= end;
    state.role.leader().is_none_or(|leader| each(leader.progress, is_within))
}

/// Holds between steps, and after a write. So `continue_change` never issues a second write.
fn joint_configuration_is_pending(w: &World) -> bool {
    let is_pending = |leader| implies(in_force(w).is_joint(), w.state.commit_index < leader.reign);
    w.state.role.leader().is_none_or(is_pending)
}

/// Returns the fact that a message states. `chooser` is the entry with which the entries were
/// committed that the message calls committed. `data` are the entries in its snapshot.
fn fact(a: &Abstract, envelope: &Envelope, chooser: Choice, data: _) -> bool {
    let (from, to, t) = (envelope.from.0, envelope.to.0, envelope.term.0);
    let is_early = a.chosen(chooser.term, chooser.index) && 0 <= chooser.term && chooser.term <= t;
    let is_committed = |index| index == 0 || is_early && index <= chooser.index;
    match envelope.message {
        Message::RequestVote { last } => {
            a.cand(from, t) && a.cend(from, t, last.index.0, last.term.0)
        }
        Message::VoteGranted => a.voted(from, t, to),
        Message::AppendEntries { previous, entries, commit_index, round, .. } => {
            let (first, last) = (previous.index.0 + 1, previous.index.0 + entries.len());
            leads(a, from, t)
                && a.tlog(t, previous.index.0, previous.term.0)
                && last <= a.last(t)
                && throughout(first, last, |i| is_led(a, t, i, entries[i - first]))
                && is_committed(commit_index.0)
                && round.0 <= a.round(t)
        }
        Message::InstallSnapshot(snapshot) => {
            let last = snapshot.last;
            leads(a, from, t)
                && has_configuration(a, snapshot, data)
                && throughout(0, last.index.0, |i| is_led(a, t, i, data(i)))
                && data(last.index.0).term == last.term
                && is_committed(last.index.0)
        }
        Message::AppendAccepted { match_index, round, .. } => {
            leads(a, to, t)
                && has_acknowledged(a, from, t, 1, match_index.0)
                && has_echoed(a, from, t, round)
        }
        Message::AppendRejected { round, .. } => leads(a, to, t) && has_echoed(a, from, t, round),
        Message::StaleTerm { .. } => leads(a, to, t),
        Message::RequestPreVote { .. } | Message::PreVoteGranted { .. } => true,
        Message::TimeoutNow => true,
    }
}

/// Returns the world after a leader has appended the first `count` of these commands.
fn appended(start: &Start, w: &World, entries: _, count: int) -> World {
    let (a, x, mut state) = (w.a, memory(w.state), w.state);
    let (t, last, added) = (x.term, x.last + count, |i| entries[i - (x.last + 1)]);
    let is_new = |u, i| u == t && x.last < i && i <= last;
    let entry = map(|i| ite(is_new(t, i), added(i), x.entry(i)));
    state.log.entries.items =
        numbered(entry, x.snapshot + 1, state.log.entries.items.len() + count);
    let a = Abstract {
        last: map(|u| ite(u == t, last, a.last(u))),
        tlog: map(|u, i, v| a.tlog(u, i, v) || is_new(u, i) && v == t),
        tval: map(|u, i| ite(is_new(u, i), added(i).payload, a.tval(u, i))),
        tused: map(|u, i| a.tused(u, i) || is_new(u, i)),
        reign: map(|u, i| a.reign(u, i) || is_new(u, i)),
        ..with_writes(start, a, t, count)
    };
    World { state, a, ..w }
}
