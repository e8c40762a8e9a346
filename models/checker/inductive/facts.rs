//! Generates every message that is true, that is, consistent with a history.

use super::choices::Choices;
use super::histories::paths;
use quorate_cluster::unknown::Known;
use quorate_cluster::{Command, Envelope, Log, message};
use quorate_core::{Index, LogPosition, Message, Round, ServerId, Term};
use quorate_specification::{Abstract, Leadership, last_position};

/// The messages that [`true_messages`] generates. It leaves their other fields blank.
pub(super) const KNOWN: Known = Known { file: "models/checker/inductive/facts.rs", additions: &[] };

/// The limit of round numbers in messages.
const ROUNDS: usize = 3;

/// Returns the index in [`STEPS`](super::STEPS) of the delivery of a message.
pub(super) const fn place(message: &Message<Command>) -> usize {
    match message {
        Message::RequestVote { .. } => 6,
        Message::VoteGranted => 7,
        Message::AppendEntries { .. } => 8,
        Message::AppendAccepted { .. } => 9,
        Message::AppendRejected { .. } => 10,
        Message::StaleTerm { .. } => 11,
        Message::RequestPreVote { .. } => 12,
        Message::PreVoteGranted { .. } => 13,
        Message::TimeoutNow => 14,
        Message::InstallSnapshot(_) => 18,
        #[allow(unreachable_patterns, reason = "an edit of the core may add a message")]
        _ => panic!("a generated message needs a name in `STEPS`, and its index here"),
    }
}

/// Returns every true message, to each possible recipient.
///
/// No fact covers rounds, the hint of a rejection, and the term in `StaleTerm`. Each message has
/// one value for these.
pub(super) fn true_messages(state: &Abstract<Command>, choices: &mut Choices) -> Vec<Envelope> {
    let mut all = Vec::new();
    for ((term, from), log) in &state.candidates {
        let last = last_position(log);
        for to in peers_of(state, *from) {
            all.push(Envelope {
                from: *from,
                to,
                term: *term,
                message: message!(RequestVote { last }),
            });
        }
    }
    for ((term, from), to) in state.voted.iter().filter(|((_, from), to)| from != *to) {
        all.push(Envelope { from: *from, to: *to, term: *term, message: message!(VoteGranted {}) });
    }
    for (term, leader) in &state.leaders {
        for peer in peers_of(state, leader.server) {
            add_entries(state, *term, leader, peer, choices, &mut all);
            add_snapshots(state, *term, leader, peer, &mut all);
            add_replies(state, *term, leader, peer, choices, &mut all);
        }
    }
    add_free_messages(state, choices, &mut all);
    all
}

/// Returns all other servers. Each may be a member of some configuration.
fn peers_of(state: &Abstract<Command>, server: ServerId) -> impl Iterator<Item = ServerId> {
    state.nodes.keys().copied().filter(move |other| *other != server)
}

/// Adds the messages between each two servers that state no facts.
fn add_free_messages(state: &Abstract<Command>, choices: &mut Choices, all: &mut Vec<Envelope>) {
    for (from, sender) in &state.nodes {
        for (to, receiver) in state.nodes.iter().filter(|(to, _)| *to != from) {
            let mut add =
                |term, message| all.push(Envelope { from: *from, to: *to, term, message });
            let last = last_position(&sender.log);
            add(sender.term, message!(RequestPreVote { last }));
            let current = Term(receiver.term.0 + choices.irrelevant(3) as u64);
            add(receiver.term, message!(PreVoteGranted { current }));
            add(sender.term, message!(TimeoutNow {}));
        }
    }
}

/// Adds the `AppendEntries` messages of a leader: every range of its log, each with three commit
/// indices. These are 0, the commit index up to the end of the range, and the full one.
fn add_entries(
    state: &Abstract<Command>,
    term: Term,
    leader: &Leadership<Command>,
    to: ServerId,
    choices: &mut Choices,
    all: &mut Vec<Envelope>,
) {
    let is_chosen =
        |index: &usize| state.chooser_of_prefix(&leader.log, Index(*index as u64), term).is_some();
    let committed = (1..=leader.log.len()).rev().find(is_chosen).unwrap_or(0);
    for begin in 0..=leader.log.len() {
        for end in begin..=leader.log.len() {
            let mut commits = vec![0, committed.min(end), committed];
            commits.dedup();
            for commit in commits {
                let message = Message::AppendEntries {
                    previous: last_position(&leader.log[..begin]),
                    entries: leader.log[begin..end].to_vec(),
                    commit_index: Index(commit as u64),
                    round: Round(choices.irrelevant(ROUNDS) as u64),
                };
                all.push(Envelope { from: leader.server, to, term, message });
            }
        }
    }
}

/// Adds the snapshots of a leader: one for each prefix of its log that is committed.
fn add_snapshots(
    state: &Abstract<Command>,
    term: Term,
    leader: &Leadership<Command>,
    to: ServerId,
    all: &mut Vec<Envelope>,
) {
    let mut log: Log = leader.log.iter().cloned().collect();
    for index in (1..=leader.log.len() as u64).map(Index) {
        if state.chooser_of_prefix(&leader.log, index, term).is_none() {
            return;
        }
        log.compact(index);
        let message = Message::InstallSnapshot(log.snapshot().clone());
        all.push(Envelope { from: leader.server, to, term, message });
    }
}

/// Adds the replies of a follower to `AppendEntries`.
fn add_replies(
    state: &Abstract<Command>,
    term: Term,
    leader: &Leadership<Command>,
    from: ServerId,
    choices: &mut Choices,
    all: &mut Vec<Envelope>,
) {
    let to = leader.server;
    let mut reply = |message| all.push(Envelope { from, to, term, message });
    for match_index in (0..=state.acked_index(term, from).0).map(Index) {
        let round = Round(choices.irrelevant(ROUNDS) as u64);
        reply(message!(AppendAccepted { match_index, round }));
    }
    let hints: Vec<LogPosition> = paths(state, term).into_iter().map(last_position).collect();
    for previous in (1..=leader.log.len() as u64).map(Index) {
        let possible: Vec<_> = hints.iter().filter(|hint| hint.index <= previous).collect();
        let hint = *possible[choices.irrelevant(possible.len())];
        let round = Round(choices.irrelevant(ROUNDS) as u64);
        reply(message!(AppendRejected { previous, hint, round }));
    }
    let current = Term(term.0 + 1 + choices.irrelevant(2) as u64);
    reply(message!(StaleTerm { current }));
}
