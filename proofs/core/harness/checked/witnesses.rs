//! The choices of the proof: which action a server performs, and the next auxiliary variables.

/// An action of `replication.epr` with its arguments. `witnesses` are for a guard that begins with
/// `exists`, and `logs` has the logs after `replicate`.
struct Move {
    action: _,
    arguments: _,
    witnesses: _,
    logs: _,
}

/// Returns the action that an event performs at once. `quorum` is the last majority that the core
/// has found. The step `applying` covers `Apply`.
fn move_of_event(start: &Start, w: &World, event: Event, quorum: quorum) -> Option<Move> {
    let (Event::Performed(performed), x) = (event, memory(w.state)) else { return None };
    let (action, arguments) = match performed {
        AbstractAction::Replicate { server, term, previous: Index(p), last } => {
            lemmas_of_acknowledgement(w, p);
            ("replicate", [server.0, term.0, p, x.term_at(p), last.0])
        }
        AbstractAction::BecomeLeader { server, term, .. } => {
            lemmas_of_election(w);
            let (last, no_op) = (x.last, sealed(w, Payload::NoOp));
            ("become_leader", [server.0, term.0, quorum, last, x.term_at(last), last + 1, no_op])
        }
        AbstractAction::LeaderAppend { term, index } => {
            ("append_write", [term.0, index.0, x.value_at(index.0), request_at(start, index.0)])
        }
        AbstractAction::ChangeConfiguration { term, index } => {
            ("change_configuration", [term.0, w.state.commit_index.0, index.0, x.value_at(index.0)])
        }
        AbstractAction::Commit { term, index, .. } => {
            lemmas_of_commit(w, index.0);
            ("commit", [term.0, index.0, quorum])
        }
        _ => return None,
    };
    Some(Move { action, arguments, witnesses: [], logs: w.a })
}

/// Returns the action that the oldest unfinished write performs.
fn move_of_write(w: &World, cause: Cause) -> Move {
    reveal("all.core, done.core, next.core");
    let (a, n, done) = (w.a, w.state.id.0, w.disk.done);
    let (old, new) = (w.disk.image(done), w.disk.image(done + 1));
    let (t, last, last_term) = (new.term, old.last, old.term_at(old.last));
    let (action, arguments, witnesses) = match cause {
        Cause::BumpTerm => ("bump_term", [n, t], []),
        Cause::BecomeCandidate => ("become_candidate", [n, t, last, last_term], []),
        Cause::GrantVote { index, term } => {
            let candidate = new.vote.map_or(0, |candidate| candidate.0);
            ("grant_vote", [n, candidate, t], [index, term, last, last_term])
        }
        Cause::Replicate { previous } => {
            ("replicate", [n, t, previous, old.term_at(previous), new.last], [])
        }
    };
    let logs = Abstract {
        log: map(|m, i, u| ite(m == n, i <= new.last && u == new.term_at(i), a.log(m, i, u))),
        used: map(|m, i| ite(m == n, i <= new.last, a.used(m, i))),
        lval: map(|m, i| ite(m == n, new.value_at(i), a.lval(m, i))),
        ..a
    };
    Move { action, arguments, witnesses, logs }
}

fn received(start: &Start) -> Option<Message> {
    if let Some(Input::Receive(envelope)) = start.input { Some(envelope.message) } else { None }
}

/// Returns the entry with which the entries up to the commit index were committed. A follower
/// learns it from its leader.
fn chooser(start: &Start, w: &World) -> Choice {
    let new = match received(start) {
        Some(Message::AppendEntries { .. } | Message::InstallSnapshot(_)) => start.chooser,
        _ => Choice { term: w.state.current_term.0, index: w.state.commit_index.0 },
    };
    ite(w.state.commit_index == start.world.state.commit_index, start.world.witness.chooser, new)
}

fn witness_of_memory(start: &Start, w: &World) -> Witness {
    let (old, chooser) = (start.world, chooser(start, w));
    let applier = ite(w.state.last_applied == old.state.last_applied, old.witness.applier, chooser);
    Witness { chooser, applier, ..w.witness }
}

/// Returns the auxiliary variables of a world whose disk has just got this write.
fn witness_of_write(start: &Start, w: &World, write: Write) -> Witness {
    let (old, end, keep) = (w.witness, w.disk.end, write.truncate_to.0);
    let number = start.world.disk.end;
    let cause = match (write.action, received(start)) {
        (AbstractAction::BecomeCandidate { .. }, _) => Cause::BecomeCandidate,
        (AbstractAction::GrantVote { .. }, Some(Message::RequestVote { last })) => {
            Cause::GrantVote { index: last.index.0, term: last.term.0 }
        }
        (AbstractAction::Replicate { previous, .. }, _) => {
            Cause::Replicate { previous: previous.0 }
        }
        _ => Cause::BumpTerm,
    };
    let stored = if write.snapshot.is_some() { start.chooser } else { old.stored(number) };
    lemmas_of_write(start.world, w, write);
    Witness {
        stored: map(|k| ite(k == end, stored, old.stored(k))),
        kept: map(|k| ite(k == end, w.disk.image(end).last, min(old.kept(k), keep))),
        cutter: map(|k| ite(keep < old.kept(k), number, old.cutter(k))),
        cause: map(|k| ite(k == number, cause, old.cause(k))),
        ..old
    }
}

fn witness_of_restart(w: &World, image: &Image, chooser: Choice) -> Witness {
    let (stored, kept) = (map(|_| chooser), map(|_| image.last));
    Witness { chooser, applier: chooser, stored, kept, ..w.witness }
}
