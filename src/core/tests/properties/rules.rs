//! The invariants of a server's state and of its steps.

use crate::disk::agree;
use quorate_core::{
    AbstractAction, Candidate, Effects, Envelope, Event, Flow, Follower, Index, Input, Leader,
    Message, Outcome, Parameters, Progress, Refusal, Role, State, StepDown,
};
use std::collections::BTreeSet;

/// Checks the rules that hold in every state.
pub(crate) fn check_state(parameters: &Parameters, state: &State<u8>) {
    let last = state.log.last_index();
    assert!(state.log.is_well_formed(state.current_term));
    assert!(state.last_applied <= state.commit_index && state.commit_index <= last);
    assert!(state.last_applied <= state.durable.index && state.durable.index <= last);
    check_pending_writes(state);
    match &state.role {
        Role::Follower(follower) => check_follower(state, follower),
        Role::Candidate(candidate) => check_candidate(state, candidate),
        Role::Leader(leader) => check_leader(parameters, state, leader),
    }
}

/// Checks that the pending writes lead from the durable state to the current one.
fn check_pending_writes(state: &State<u8>) {
    let (mut term, mut voted_for) = (state.durable.term, state.durable.voted_for);
    let mut length = None;
    for write in &state.pending_writes {
        assert!(term <= write.term);
        assert!(term < write.term || voted_for.is_none() || voted_for == write.voted_for);
        assert!(state.durable.index <= write.truncate_to && write.truncate_to <= write.length);
        assert!(length.is_none_or(|length| write.truncate_to <= length));
        (term, voted_for, length) = (write.term, write.voted_for, Some(write.length));
    }
    assert_eq!((term, voted_for), (state.current_term, state.voted_for));
    assert_eq!(length.unwrap_or(state.durable.index), state.log.last_index());
    assert!(!state.disk_lagging || !state.pending_writes.is_empty());
}

fn check_follower(state: &State<u8>, follower: &Follower) {
    assert!(follower.verified <= state.log.last_index());
    assert!(follower.leader.is_some() || follower.verified == Index::ZERO);
    assert_ne!(follower.leader, Some(state.id));
    let pre_votes = follower.pre_votes.unwrap_or_default();
    assert!(pre_votes.is_empty() || pre_votes.contains(state.id));
}

fn check_candidate(state: &State<u8>, candidate: &Candidate) {
    assert_eq!(state.voted_for, Some(state.id));
    assert_eq!(candidate.votes.contains(state.id), state.vote_is_durable());
    assert!(candidate.votes.is_empty() || state.vote_is_durable());
    assert!(!state.configuration().is_quorum(candidate.votes));
    assert_eq!(candidate.votes.intersection(state.configuration().voters()), candidate.votes);
}

fn check_leader(parameters: &Parameters, state: &State<u8>, leader: &Leader) {
    assert!(state.voted_for == Some(state.id) && state.vote_is_durable());
    if leader.first_index > state.log.snapshot().last.index {
        assert_eq!(state.log.term_at(leader.first_index), Some(state.current_term));
        assert!(state.log.term_at(leader.first_index.previous()) < Some(state.current_term));
    }

    assert!(leader.reign >= leader.first_index && leader.reign <= state.log.last_index());
    // A removed server may still receive entries.
    let mut others = state.configuration().members().iter().filter(|member| *member != state.id);
    assert!(others.all(|member| leader.progress_of(member).is_some()));
    assert!(leader.progress.iter().is_sorted_by(|a, b| a.server < b.server));
    assert!(leader.progress_of(state.id).is_none());
    for progress in &leader.progress {
        check_progress(parameters, state.log.last_index(), leader, progress);
    }
    assert!(leader.reads.len() <= parameters.max_reads);
    assert!(leader.reads.iter().all(|read| read.round <= leader.round.next()));
    assert!(leader.reads.iter().all(|read| read.read_index >= leader.first_index));
    assert!(leader.reads.iter().is_sorted_by_key(|read| (read.round, read.read_index)));
    assert!(leader.writes.iter().all(|write| write.index > leader.first_index));
    assert!(leader.writes.iter().all(|write| write.index > state.last_applied));
    assert!(leader.writes.iter().is_sorted_by(|a, b| a.index < b.index));
}

fn check_progress(parameters: &Parameters, last: Index, leader: &Leader, progress: &Progress) {
    assert!(progress.match_index < progress.next_index);
    assert!(progress.match_index <= last && progress.next_index <= last.next());
    assert!(progress.round <= leader.round);
    match &progress.flow {
        // The leader has sent as many batches as the window allows.
        Flow::Streaming { in_flight } => {
            assert!(in_flight.len() <= parameters.window.max(1));
            assert!(progress.next_index > last || in_flight.len() == parameters.window.max(1));
            assert!(in_flight.iter().all(|batch| progress.match_index < *batch));
            assert!(in_flight.iter().is_sorted_by(|a, b| a < b));
            assert!(in_flight.back().is_none_or(|batch| batch.next() <= progress.next_index));
        }
        // A probe is in flight.
        Flow::Probing { waiting } => assert!(*waiting && progress.next_index <= last),
    }
}

/// Checks the rules that hold for every step.
pub(crate) fn check_step(
    before: &State<u8>,
    input: &Input<u8>,
    after: &State<u8>,
    effects: &Effects<u8>,
) {
    assert_eq!((before.id, before.first_configuration), (after.id, after.first_configuration));
    assert!(before.current_term <= after.current_term);
    assert!(before.durable.term <= after.durable.term);
    assert!(before.commit_index <= after.commit_index && before.last_applied <= after.last_applied);
    assert!(agree(&before.log, &after.log, before.commit_index));
    if before.current_term == after.current_term {
        assert!(before.voted_for.is_none() || before.voted_for == after.voted_for);
        check_step_within_term(before, after, effects);
    }
    check_write(before, input, after, effects);
    check_apply(before, after, effects);
    effects.send.iter().for_each(|envelope| check_sent(after, envelope));
    check_number_of_messages(before, after, effects);
    check_refusal(before, after, effects);
}

fn check_step_within_term(before: &State<u8>, after: &State<u8>, effects: &Effects<u8>) {
    let stepped_down = effects.events.iter().any(|event| matches!(event, Event::SteppedDown(_)));
    match (&before.role, &after.role) {
        (Role::Follower(old), Role::Follower(new)) => {
            assert!(old.verified <= new.verified);
            assert!(old.leader.is_none() || old.leader == new.leader);
        }
        (Role::Candidate(old), Role::Candidate(new)) => {
            assert_eq!(old.votes.intersection(new.votes), old.votes);
        }
        (Role::Leader(old), Role::Leader(new)) => {
            assert!(agree(&before.log, &after.log, before.log.last_index()));
            assert!(old.round <= new.round && old.first_index == new.first_index);
            for old in &old.progress {
                let Some(new) = new.progress_of(old.server) else { continue };
                assert!(old.match_index <= new.match_index && old.round <= new.round);
            }
        }
        (Role::Candidate(_), Role::Leader(_) | Role::Follower(_)) => {}
        (Role::Leader(_), Role::Follower(_)) => assert!(stepped_down),
        (Role::Follower(_), Role::Candidate(_) | Role::Leader(_))
        | (Role::Leader(_), Role::Candidate(_)) => {
            panic!("this change of role requires a new term")
        }
    }
}

/// Checks that a step writes all changes of term, vote and log, and nothing else.
fn check_write(before: &State<u8>, input: &Input<u8>, after: &State<u8>, effects: &Effects<u8>) {
    let finished = if let Input::Persisted(count) = input { *count } else { 0 };
    let issued = usize::from(effects.write.is_some());
    assert_eq!(before.pending_writes.len() + issued, after.pending_writes.len() + finished);
    let persistent = |state: &State<u8>| (state.current_term, state.voted_for, state.log.clone());
    let Some(write) = &effects.write else {
        let mut before = before.clone();
        if let Input::Compact(index) = input {
            before.log.compact(*index);
        }
        return assert_eq!(persistent(&before), persistent(after));
    };
    assert_ne!(persistent(before), persistent(after));
    assert_eq!((write.term, write.voted_for), (after.current_term, after.voted_for));
    assert!(agree(&before.log, &after.log, write.truncate_to));
    if let Some(snapshot) = &write.snapshot {
        assert_eq!((snapshot, &write.entries), (after.log.snapshot(), &vec![]));
        return assert!(snapshot.last.index > before.commit_index);
    }
    assert!(after.log.after(write.truncate_to, usize::MAX).eq(&write.entries));
}

/// Checks that entries are applied once, without gaps, and only if they and the term are durable. A
/// snapshot fills a gap.
fn check_apply(before: &State<u8>, after: &State<u8>, effects: &Effects<u8>) {
    let restored = effects.restore.unwrap_or(before.last_applied);
    assert!(before.last_applied <= restored && restored <= after.durable.index);
    assert!(effects.restore.is_none_or(|last| last == after.log.snapshot().last.index));
    match effects.apply {
        None => assert_eq!(restored, after.last_applied),
        Some(range) => {
            assert_eq!((range.first, range.last), (restored.next(), after.last_applied));
            assert!(range.first <= range.last && range.last <= after.durable.index);
            assert!(after.term_is_durable());
        }
    }
}

/// Checks that a message is well formed and true, and promises only durable state.
fn check_sent(state: &State<u8>, envelope: &Envelope<u8>) {
    assert!(envelope.is_well_formed(), "{envelope:?}");
    assert_eq!(envelope.from, state.id);
    assert_ne!(envelope.to, state.id);
    match &envelope.message {
        Message::StaleTerm { current } => {
            assert!(*current == state.current_term && envelope.term < state.current_term);
            return;
        }
        Message::PreVoteGranted { current } => {
            assert!(*current == state.current_term && !hears_leader(state));
            return;
        }
        Message::RequestPreVote { last } => {
            assert!(state.log.matches(last.index, last.term) && !hears_leader(state));
        }
        Message::TimeoutNow => assert!(state.voted_for == Some(state.id)),
        Message::InstallSnapshot(snapshot) => {
            assert!(state.role.is_leader() && snapshot == state.log.snapshot());
        }
        Message::RequestVote { last } => {
            assert!(state.voted_for == Some(state.id) && state.vote_is_durable());
            assert!(state.log.matches(last.index, last.term));
        }
        Message::VoteGranted => {
            assert!(state.voted_for == Some(envelope.to) && state.vote_is_durable());
        }
        Message::AppendEntries { previous, entries, commit_index, .. } => {
            assert!(matches!(state.role, Role::Leader(_)));
            assert!(state.log.matches(previous.index, previous.term));
            assert!(state.log.after(previous.index, entries.len()).eq(entries));
            assert!(*commit_index <= state.commit_index);
        }
        Message::AppendAccepted { match_index, .. } => {
            let Role::Follower(follower) = &state.role else {
                panic!("only a follower acknowledges entries")
            };
            assert_eq!(follower.leader, Some(envelope.to));
            assert!(*match_index <= follower.verified && *match_index <= state.durable.index);
            assert!(*match_index == Index::ZERO || state.durable.term == envelope.term);
        }
        Message::AppendRejected { hint, .. } => {
            assert!(state.log.matches(hint.index, hint.term));
        }
    }
    assert_eq!(envelope.term, state.current_term);
}

fn hears_leader(state: &State<u8>) -> bool {
    state.role.is_leader() || state.role.follower().is_some_and(Follower::hears_leader)
}

/// Checks that a step sends each server at most one message. There are four exceptions:
///
/// - A heartbeat or a read round may follow a snapshot.
/// - A leader may send several batches of entries.
/// - An acknowledgement may follow a vote that became durable with it. In this case the candidate
///   has won without this vote.
/// - A leader that announces the commit of a joint configuration leaves it in the same step. So
///   entries or a snapshot may follow its heartbeat.
fn check_number_of_messages(before: &State<u8>, after: &State<u8>, effects: &Effects<u8>) {
    let leaves_joint = after.role.is_leader()
        && before.configuration().is_joint()
        && !after.configuration().is_joint();
    let has_entries = |envelope: &Envelope<u8>| {
        let Message::AppendEntries { entries, .. } = &envelope.message else { return false };
        !entries.is_empty()
    };
    for (place, envelope) in effects.send.iter().enumerate() {
        let mut others = effects.send.iter().skip(place + 1).filter(|o| o.to == envelope.to);
        let is_granted = matches!(envelope.message, Message::VoteGranted);
        let is_accepted =
            |other: &Envelope<u8>| matches!(other.message, Message::AppendAccepted { .. });
        let may_follow = |other: &Envelope<u8>| {
            if matches!(envelope.message, Message::InstallSnapshot(_)) {
                !has_entries(other)
            } else if is_accepted(other) {
                is_granted
            } else if leaves_joint && !has_entries(envelope) {
                has_entries(other) || matches!(other.message, Message::InstallSnapshot(_))
            } else {
                has_entries(envelope) && has_entries(other)
            }
        };
        assert!(others.all(may_follow), "{:?}", effects.send);
    }
}

/// Checks that a refused message has no effect and no reply. One kind of refusal still accepts the
/// term and the leader of the message.
fn check_refusal(before: &State<u8>, after: &State<u8>, effects: &Effects<u8>) {
    for event in &effects.events {
        let Event::Refused { why, .. } = event else { continue };
        assert!(effects.send.is_empty() && effects.apply.is_none());
        if *why != Refusal::ReplacesCommitted {
            assert_eq!((before, effects.events.len()), (after, 1));
        }
        assert_eq!(before.log, after.log);
    }
}

/// The events that the random runs must reach. Otherwise the checks would be vacuous.
pub(crate) const GOALS: [&str; 31] = [
    "apply",
    "become_leader",
    "commit",
    "commit entries of an older term",
    "Written",
    "Readable",
    "NotLeader",
    "Busy",
    "Unknown",
    "ReadFailed",
    "HigherTerm",
    "MajoritySilent",
    "DiskHung",
    "HandedOver",
    "ChangeRefused",
    "change_configuration",
    "Misaddressed",
    "Malformed",
    "NeverRequested",
    "SecondLeader",
    "ReplacesCommitted",
    "VoteGranted",
    "AppendRejected",
    "RequestPreVote",
    "PreVoteGranted",
    "TimeoutNow",
    "truncate",
    "InstallSnapshot",
    "compact",
    "install",
    "restore",
];

/// Records the events that a step reaches.
pub(crate) fn record_reached(
    before: &State<u8>,
    input: &Input<u8>,
    effects: &Effects<u8>,
    seen: &mut BTreeSet<&'static str>,
) {
    if matches!(input, Input::Compact(index) if *index > before.log.snapshot().last.index) {
        seen.insert("compact");
    }
    for event in &effects.events {
        seen.insert(match event {
            Event::Performed(action) => action.name(),
            Event::SteppedDown(StepDown::HigherTerm) => "HigherTerm",
            Event::SteppedDown(StepDown::MajoritySilent) => "MajoritySilent",
            Event::SteppedDown(StepDown::DiskHung) => "DiskHung",
            Event::SteppedDown(StepDown::HandedOver) => "HandedOver",
            Event::ChangeRefused(_) => "ChangeRefused",
            Event::Refused { why, .. } => match why {
                Refusal::Misaddressed => "Misaddressed",
                Refusal::Malformed => "Malformed",
                Refusal::NeverRequested => "NeverRequested",
                Refusal::SecondLeader => "SecondLeader",
                Refusal::ReplacesCommitted => "ReplacesCommitted",
            },
        });
    }
    for reply in &effects.reply {
        seen.insert(match reply.outcome {
            Outcome::Written(_) => "Written",
            Outcome::Readable(_) => "Readable",
            Outcome::NotLeader(_) => "NotLeader",
            Outcome::Busy => "Busy",
            Outcome::Unknown => "Unknown",
            Outcome::ReadFailed(_) => "ReadFailed",
        });
    }
    for envelope in &effects.send {
        seen.insert(match envelope.message {
            Message::RequestVote { .. } => "RequestVote",
            Message::VoteGranted => "VoteGranted",
            Message::TimeoutNow => "TimeoutNow",
            Message::AppendEntries { .. } => "AppendEntries",
            Message::AppendAccepted { .. } => "AppendAccepted",
            Message::AppendRejected { .. } => "AppendRejected",
            Message::StaleTerm { .. } => "StaleTerm",
            Message::RequestPreVote { .. } => "RequestPreVote",
            Message::PreVoteGranted { .. } => "PreVoteGranted",
            Message::InstallSnapshot(_) => "InstallSnapshot",
        });
    }
    seen.extend(
        effects.write.as_ref().and_then(|write| write.snapshot.as_ref()).map(|_| "install"),
    );
    seen.extend(effects.restore.map(|_| "restore"));
    if effects.write.as_ref().is_some_and(|write| write.truncate_to < before.log.last_index()) {
        seen.insert("truncate");
    }
    for event in &effects.events {
        if let Event::Performed(AbstractAction::Commit { term, .. }) = event
            && before.log.term_at(before.commit_index.next()) < Some(*term)
        {
            seen.insert("commit entries of an older term");
        }
    }
}
