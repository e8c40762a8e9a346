//! The observable parts of an action, for the definitions.

use quorate_cluster::{Action, Command, Entry, Envelope, Log, Server, WaitingKind};
use quorate_core::{
    Configuration, Event, Index, Message, Outcome, Payload, Progress, Role, ServerId,
};
use quorate_specification::Transition;

/// Returns whether a leader appended another configuration. The test receives the leader, and the
/// configurations before and after.
pub(crate) fn reconfigured(
    t: &Transition<'_>,
    test: impl Fn(ServerId, &Configuration, &Configuration) -> bool,
) -> bool {
    stepped(t, |[was, is]| {
        let (old, new) = (whole(t, &was.state.log), whole(t, &is.state.log));
        let added = new.get(old.len()..).unwrap_or_default();
        leads(was)
            && added.iter().any(|entry| entry.payload.membership().is_some())
            && test(is.state.id, was.state.configuration(), is.state.configuration())
    })
}

/// Returns whether a server has outgoing voters before and after its step.
pub(crate) fn has_outgoing_voters(t: &Transition<'_>) -> bool {
    stepped(t, |both| both.iter().all(|server| !server.state.configuration().outgoing().is_empty()))
}

/// Returns all entries of a log. Those in its snapshot are in the history.
pub(crate) fn whole(t: &Transition<'_>, log: &Log) -> Vec<Entry> {
    let committed = t.after.history.committed.iter().map(|known| &known.entry);
    let in_snapshot = committed.take(log.snapshot().last.index.0 as usize);
    in_snapshot.chain(log.after(Index::ZERO, usize::MAX)).cloned().collect()
}

/// Returns the end of the snapshot in memory.
pub(crate) fn snapshot(server: &Server) -> Index {
    server.state.log.snapshot().last.index
}

/// Returns whether the log of a server began after a later snapshot.
pub(crate) fn grows(t: &Transition<'_>) -> bool {
    stepped(t, |[was, is]| snapshot(was) < snapshot(is))
}

/// Returns whether a server got a later snapshot that its disk does not have yet.
pub(crate) fn installs(t: &Transition<'_>) -> bool {
    grows(t) && stepped(t, |[was, is]| was.disk.log.snapshot() == is.disk.log.snapshot())
}

/// Returns the acting server before and after a step or crash.
pub(crate) fn acting<'a>(t: &Transition<'a>) -> [&'a Server; 2] {
    let who = t.acting().expect("an acting server");
    [t.before, t.after].map(|cluster| cluster.server(who).expect("a server of this cluster"))
}

pub(crate) fn others<'a>(t: &Transition<'a>) -> impl Iterator<Item = &'a Server> {
    let me = acting(t)[1].state.id;
    t.after.servers.iter().filter(move |server| server.state.id != me)
}

pub(crate) fn term(server: &Server) -> u64 {
    server.state.current_term.0
}

pub(crate) fn leads(server: &Server) -> bool {
    matches!(server.state.role, Role::Leader(_))
}

pub(crate) fn stands(server: &Server) -> bool {
    matches!(server.state.role, Role::Candidate(_))
}

pub(crate) fn follows(server: &Server) -> bool {
    !leads(server) && !stands(server)
}

pub(crate) fn has_leader(server: &Server) -> bool {
    follows(server) && server.state.leader_of_term().is_some()
}

pub(crate) fn has_no_leader(server: &Server) -> bool {
    follows(server) && server.state.leader_of_term().is_none()
}

/// Returns whether a server took a step that passes a test.
pub(crate) fn stepped(t: &Transition<'_>, test: impl Fn([&Server; 2]) -> bool) -> bool {
    t.result.step.is_some() && test(acting(t))
}

/// Returns whether a server crashed. The test also receives the number of kept writes.
pub(crate) fn crashed(t: &Transition<'_>, test: impl Fn([&Server; 2], usize) -> bool) -> bool {
    match t.action {
        Action::Crash { keep, .. } => test(acting(t), *keep),
        _ => false,
    }
}

pub(crate) fn elected(t: &Transition<'_>) -> bool {
    stepped(t, |[was, is]| leads(is) && !(leads(was) && term(was) == term(is)))
}

pub(crate) fn stood(t: &Transition<'_>) -> bool {
    stepped(t, |[was, is]| stands(is) && term(was) != term(is))
}

/// Returns the terms with a leader before the acting server's term.
pub(crate) fn older_leaders(t: &Transition<'_>) -> Vec<u64> {
    let terms = t.before.history.leaders.keys().map(|leader| leader.0);
    terms.filter(|led| *led < term(acting(t)[1])).collect()
}

/// Returns whether the acting server is leader, and a later term has had a leader.
pub(crate) fn led_before(t: &Transition<'_>) -> bool {
    let mut terms = t.before.history.leaders.keys();
    stepped(t, |[was, _]| leads(was)) && terms.any(|led| led.0 > term(acting(t)[0]))
}

/// Returns whether a message that passes a test arrived.
pub(crate) fn came(t: &Transition<'_>, test: impl Fn([&Server; 2], &Envelope) -> bool) -> bool {
    match t.action {
        Action::Deliver(envelope) | Action::Duplicate(envelope) => test(acting(t), envelope),
        _ => false,
    }
}

pub(crate) fn asked_for_vote(
    t: &Transition<'_>,
    test: impl Fn([&Server; 2], &Envelope) -> bool,
) -> bool {
    came(t, |[was, is], envelope| {
        let is_asked = matches!(envelope.message, Message::RequestVote { .. });
        is_asked && envelope.term.0 == term(is) && test([was, is], envelope)
    })
}

pub(crate) fn vote_came(
    t: &Transition<'_>,
    test: impl Fn([&Server; 2], &Envelope) -> bool,
) -> bool {
    came(t, |servers, envelope| {
        matches!(envelope.message, Message::VoteGranted) && test(servers, envelope)
    })
}

pub(crate) fn pre_vote_came(t: &Transition<'_>) -> bool {
    came(t, |_, envelope| matches!(envelope.message, Message::PreVoteGranted { .. }))
}

/// Returns whether a leader received a reply of its term. The test receives the progress of the
/// sender before and after.
pub(crate) fn answer(
    t: &Transition<'_>,
    test: impl Fn(&Message<Command>, [&Progress; 2]) -> bool,
) -> bool {
    came(t, |servers, envelope| {
        let progress = servers.map(|server| match &server.state.role {
            Role::Leader(leader) => leader.progress.iter().find(|p| p.server == envelope.from),
            _ => None,
        });
        let [Some(was), Some(is)] = progress else { return false };
        servers.iter().all(|s| term(s) == envelope.term.0) && test(&envelope.message, [was, is])
    })
}

/// Returns whether a follower received only entries that it had already. The test receives the
/// index of the last of them.
pub(crate) fn nothing_new(t: &Transition<'_>, test: impl Fn(usize, &Server) -> bool) -> bool {
    came(t, |[was, is], envelope| {
        let Message::AppendEntries { previous, entries, .. } = &envelope.message else {
            return false;
        };
        let (log, start) = (whole(t, &is.state.log), previous.index.0 as usize);
        let end = start + entries.len();
        let matches_before =
            start == 0 || log.get(start - 1).map(|e| e.term) == Some(previous.term);
        let are_held = log.get(start..end).is_some_and(|held| held == &entries[..]);
        let is_current = envelope.term.0 == term(is) && follows(is);
        let is_new = entries.is_empty() || was.state.log != is.state.log;
        is_current && matches_before && are_held && !is_new && test(end, is)
    })
}

pub(crate) fn learned(t: &Transition<'_>) -> bool {
    stepped(t, |[was, is]| follows(is) && was.state.commit_index != is.state.commit_index)
}

/// Returns the newly committed entries: the payload, the term of the entry, and the term of the
/// commit.
pub(crate) fn newly_committed(
    t: &Transition<'_>,
) -> impl Iterator<Item = (Payload<Command>, u64, u64)> {
    let known = t.before.history.committed.len();
    let new = t.after.history.committed[known..].iter();
    new.map(|new| (new.entry.payload.clone(), new.entry.term.0, new.term.0))
}

pub(crate) fn sends(t: &Transition<'_>, test: impl Fn(&Message<Command>) -> bool) -> bool {
    let step = t.result.step.as_ref();
    step.is_some_and(|step| step.effects.send.iter().any(|envelope| test(&envelope.message)))
}

pub(crate) fn says(t: &Transition<'_>, event: &Event) -> bool {
    t.result.step.as_ref().is_some_and(|step| step.effects.events.contains(event))
}

/// Returns the positions in the acting server's durable log, from zero, whose entries were replaced
/// or removed.
pub(crate) fn overwritten(t: &Transition<'_>) -> Vec<usize> {
    if !matches!(t.action, Action::Sync { .. } | Action::Crash { .. }) {
        return Vec::new();
    }
    let [old, new] = acting(t).map(|server| whole(t, &server.disk.log));
    (0..old.len()).filter(|place| old.get(*place) != new.get(*place)).collect()
}

/// Returns whether a request was answered in a way that passes a test.
pub(crate) fn ended(
    t: &Transition<'_>,
    test: impl Fn(Option<WaitingKind>, &Outcome) -> bool,
) -> bool {
    let replies = t.result.step.iter().flat_map(|step| &step.effects.reply);
    replies.into_iter().any(|reply| {
        let waited = t.before.clients.waiting.get(&reply.request).map(|waiting| waiting.kind);
        test(waited.or(proposes(t).then_some(WaitingKind::Write)), &reply.outcome)
    })
}

pub(crate) fn is_write(kind: Option<WaitingKind>) -> bool {
    kind == Some(WaitingKind::Write)
}

pub(crate) fn proposes(t: &Transition<'_>) -> bool {
    matches!(t.action, Action::Propose { .. })
}

pub(crate) fn reads(t: &Transition<'_>) -> bool {
    matches!(t.action, Action::Read { .. })
}

/// Returns whether no request was refused.
pub(crate) fn takes(t: &Transition<'_>) -> bool {
    !ended(t, |_, outcome| {
        matches!(outcome, Outcome::Busy | Outcome::NotLeader(_) | Outcome::ReadFailed(_))
    })
}

/// Returns whether a leader received a reply that confirms a read.
pub(crate) fn confirmed(t: &Transition<'_>) -> bool {
    came(t, |[was, _], envelope| {
        let (Message::AppendAccepted { round, .. } | Message::AppendRejected { round, .. }) =
            &envelope.message
        else {
            return false;
        };
        match &was.state.role {
            Role::Leader(leader) => leader.reads.iter().any(|read| *round >= read.round),
            _ => false,
        }
    })
}
