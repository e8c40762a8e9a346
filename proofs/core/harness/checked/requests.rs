//! The part of the coupling that ties the rounds and waiting requests of a leader to `clients.epr`.

fn of_requests(w: &World) -> _ {
    let (a, t, commit) = (w.a, w.state.current_term.0, w.state.commit_index.0);
    let leading = |holds| w.state.role.leader().is_none_or(holds);
    let are_known = forall(|i| implies(commit < i, !a.chosen(t, i)));
    let is_echoed = |peer| has_echoed(a, peer.server.0, t, peer.round);
    [
        ("first_index_is_the_no_op", leading(|leader| a.first(t) == leader.first_index.0)),
        ("round_is_the_newest", leading(|leader| a.round(t) == leader.round.0)),
        ("leader_knows_its_commits", leading(|_| are_known)),
        ("rounds_are_echoed", leading(|leader| each(leader.progress, is_echoed))),
        ("reads_wait_for_the_commits", reads_wait_for_the_commits(w)),
        ("reads_wait_for_a_new_round", reads_wait_for_a_new_round(w)),
        ("writes_wait_for_their_entries", each_write(w, |write| has_its_entry(w, write))),
    ]
}

fn has_echoed(a: &Abstract, n: int, t: int, Round(round): Round) -> bool {
    round == 0 || a.echoed(n, t, round)
}

/// Returns whether each waiting read is an abstract read of this term for which `holds` is true.
fn each_read(w: &World, holds: _) -> bool {
    let is_recorded = |waiting| {
        let request = w.request(waiting.request.0);
        w.a.reads(request)
            && w.a.rterm(request) == w.state.current_term.0
            && holds(waiting, request)
    };
    w.state.role.leader().is_none_or(|leader| each(leader.reads, is_recorded))
}

fn reads_wait_for_the_commits(w: &World) -> bool {
    each_read(w, |waiting, request| w.a.rindex(request) <= waiting.read_index.0)
}

fn reads_wait_for_a_new_round(w: &World) -> bool {
    each_read(w, |waiting, request| {
        0 < w.a.rround(request) && w.a.rround(request) <= waiting.round.0
    })
}

fn each_write(w: &World, holds: _) -> bool {
    w.state.role.leader().is_none_or(|leader| each(leader.writes, holds))
}

fn has_its_entry(w: &World, WaitingWrite { index, request, .. }: WaitingWrite) -> bool {
    0 < index.0 && w.a.origin(w.request(request.0), w.state.current_term.0, index.0)
}

/// Returns the action of a read that arrives, with the least index and round that are safe.
fn move_of_read(w: &World, leader: &Leader, request: request) -> Move {
    let index = max(w.state.commit_index, leader.first_index);
    let arguments = [w.state.current_term.0, index.0, leader.round.0 + 1, request];
    Move { action: "begin_read", arguments, witnesses: [], logs: w.a }
}

/// The invariant of the loop in `on_propose`, after `k` of `total` proposals: the first ones have
/// become `entries`, and only the others are refused.
fn has_accepted(start: &Start, w: &World, entries: _, k: int, total: int) -> bool {
    let (a, old) = (w.a, memory(w.state).last);
    let last = old + entries.len();
    let is_its_command = |j| {
        let Entry { term, payload } = entries[j];
        let is_own = is_command(payload) && a.carries(payload, request_at(start, old + 1 + j));
        is_own && term == w.state.current_term && a.conf(payload) == in_force(w)
    };
    let is_new = |WaitingWrite { index: Index(i), request, .. }| {
        old < i && i <= last && start.proposal(i).request == request
    };
    let is_rightly_refused = |i| implies(a.refused(request_at(start, i)), last < i && i <= old + k);
    entries.len() <= k
        && below(entries, entries.len(), is_its_command)
        && each_write(w, |write| has_its_entry(w, write) || is_new(write))
        && throughout(old + 1, old + total, is_rightly_refused)
}

/// Returns the abstract state with the records of the first `count` proposals.
fn with_writes(start: &Start, a: &Abstract, t: int, count: int) -> Abstract {
    let is_new = |r| is_proposed(start, count, r);
    let is_its_entry = |r, u, i| is_new(r) && u == t && i == start.position(r);
    Abstract {
        earlier: map(|r: request, u, i| ite(is_new(r), a.chosen(u, i), a.earlier(r, u, i))),
        writes: map(|r: request| a.writes(r) || is_new(r)),
        origin: map(|r: request, u, i| a.origin(r, u, i) || is_its_entry(r, u, i)),
        ..a
    }
}

fn lemmas_of_written(w: &World, request: request, index: int) {
    let (a, x) = (w.a, memory(w.state));
    lemma("a reply names the entry of its write", a.origin(request, x.term, index), ["facts"]);
    let attempts = ["facts:ground, origin_entry, tlog_fun, old.leader_log_matches"];
    lemma("the entry of a write is in memory", x.term_at(index) == x.term, attempts);
}

fn lemmas_of_readable(w: &World, request: request) {
    let is_own = w.a.reads(request) && w.a.rterm(request) == w.state.current_term.0;
    lemma("a reply is for a read of this term", is_own, ["facts, clients"]);
}
