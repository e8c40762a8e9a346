//! Generates server states that satisfy the coupling predicates for a history.

use super::choices::Choices;
use super::histories::paths;
use super::plan::Plan;
use quorate_cluster::fields::Blank;
use quorate_cluster::unknown::Known;
use quorate_cluster::{Command, Disk, Entry, Server, State, Write};
use quorate_core::{
    AbstractAction, Candidate, Flow, Follower, Index, Leader, Payload, Progress, RequestId, Role,
    Round, ServerId, ServerSet, Successor, Term, WaitingRead, WaitingWrite,
};
use quorate_specification::Abstract;

/// The fields of roles for which [`generate_server`] tries values. It leaves the others blank.
pub(super) const KNOWN: Known =
    Known { file: "models/checker/inductive/servers.rs", additions: &[] };

/// Generates a server in a state that the history allows.
pub(super) fn generate_server(
    plan: &Plan,
    state: &Abstract<Command>,
    id: ServerId,
    choices: &mut Choices,
) -> Option<Server> {
    let node = state.nodes.get(&id)?;
    let mut disk = Disk {
        term: node.term,
        voted_for: state.voted.get(&(node.term, id)).copied(),
        log: node.log.iter().cloned().collect(),
        ..Disk::default()
    };
    let mut later = state.clone();
    let most = if choices.is_exhaustive() { 1 } else { WRITES };
    while disk.pending_writes.len() < most {
        let mut possible = writes(&later, id, Term(plan.terms));
        if possible.is_empty() || !choices.probably(35) {
            break;
        }
        let (write, then) = possible.swap_remove(choices.below(possible.len()));
        disk.pending_writes.push_back(write);
        later = then;
    }
    let Disk { term, voted_for, log, .. } = disk.settled();
    let durable = disk.confirmed();
    let history = History { state, later: &later, id, term, log: &log.entries() };
    let role = history.role(&disk, choices);
    let commit_index = history.commit_index(role.leader(), choices);
    let last_applied = history.last_applied(commit_index.min(durable.index), choices);
    let role = match role {
        Role::Leader(leader) => Role::Leader(history.with_requests(leader, last_applied, choices)),
        other => other,
    };
    let server = State {
        id,
        first_configuration: state.founders,
        current_term: term,
        voted_for,
        durable,
        pending_writes: disk.remembered(),
        disk_lagging: !disk.pending_writes.is_empty() && choices.irrelevant(3) == 1,
        commit_index,
        last_applied,
        role,
        log,
    };
    Some(Server { state: server, disk })
}

/// The greatest number of pending writes of a server.
///
/// Three are needed for a state in which one write has finished and the second still hides entries
/// that the third keeps.
const WRITES: usize = 3;

/// The greatest number of entries in a write.
const BATCH: u64 = 3;

/// Returns every possible next write of a server, each with the history after it.
fn writes(
    later: &Abstract<Command>,
    id: ServerId,
    newest: Term,
) -> Vec<(Write, Abstract<Command>)> {
    let issue = |action| {
        let mut then = later.clone();
        Some((issue(&mut then, id, action)?, then))
    };
    possible_actions(later, id, newest).into_iter().filter_map(issue).collect()
}

/// Returns the abstract actions that a write of this server may perform. Some guards may not hold.
fn possible_actions(later: &Abstract<Command>, id: ServerId, newest: Term) -> Vec<AbstractAction> {
    let Some(node) = later.nodes.get(&id) else { return Vec::new() };
    let mut all = Vec::new();
    for term in (node.term.0 + 1..=newest.0).map(Term) {
        all.push(AbstractAction::BumpTerm { server: id, term });
        all.push(AbstractAction::BecomeCandidate { server: id, term });
    }
    for (term, candidate) in later.candidates.keys().copied() {
        let can_vote = !later.voted.contains_key(&(term, id));
        if can_vote && candidate != id && term >= node.term {
            all.push(AbstractAction::GrantVote { server: id, candidate, term });
        }
    }
    for (term, leader) in later.leaders.range(node.term..) {
        let agreeing = node.log.iter().zip(&leader.log).take_while(|(a, b)| a == b).count() as u64;
        // A leader appends to its log. A follower writes from the first difference on.
        let can_write = leader.server != id || agreeing == node.log.len() as u64;
        let previous = Index(agreeing);
        let most = (leader.log.len() as u64).min(agreeing + BATCH);
        for last in (agreeing + 1..=most).map(Index).filter(|_| can_write) {
            all.push(AbstractAction::Replicate { server: id, term: *term, previous, last });
        }
    }
    all
}

/// Performs an action on the history and returns its write, if the guards hold.
fn issue(later: &mut Abstract<Command>, id: ServerId, action: AbstractAction) -> Option<Write> {
    later.perform(&action, None).ok()?;
    let node = later.nodes.get(&id)?;
    let truncate_to = match action {
        AbstractAction::Replicate { previous, .. } => previous,
        _ => Index(node.log.len() as u64),
    };
    let entries = node.log.get(usize::try_from(truncate_to.0).ok()?..)?.to_vec();
    let voted_for = later.voted.get(&(node.term, id)).copied();
    Some(Write { snapshot: None, truncate_to, entries, term: node.term, voted_for, action })
}

/// The history from the view of a server. It limits the volatile state of the server.
struct History<'a> {
    state: &'a Abstract<Command>,
    /// The history after all pending writes of the server.
    later: &'a Abstract<Command>,
    id: ServerId,
    /// The term and the log after all pending writes.
    term: Term,
    log: &'a [Entry],
}

#[allow(clippy::needless_update, reason = "an edit of the core may add a field")]
impl History<'_> {
    /// Returns a possible role of the server. Random choices favour leaders, then candidates.
    fn role(&self, disk: &Disk, choices: &mut Choices) -> Role {
        if let Some(first_index) = self.leads_from(disk)
            && choices.probably(75)
        {
            return self.leader(first_index, choices);
        }
        if self.can_be_candidate() && choices.probably(75) {
            return self.candidate(choices);
        }
        self.follower(choices)
    }

    fn follower(&self, choices: &mut Choices) -> Role {
        let pre_votes = self.pre_votes(choices);
        let without_leader = Role::Follower(Follower { pre_votes, ..Follower::default() });
        let Some(leadership) = self.state.leaders.get(&self.term) else { return without_leader };
        let percent = if leadership.server == self.id { 10 } else { 80 };
        if !choices.probably(percent) {
            return without_leader;
        }
        let agreeing = self.log.iter().zip(&leadership.log).take_while(|(a, b)| a == b).count();
        let verified = Index(choices.favouring(agreeing, 50, agreeing + 1) as u64);
        Role::Follower(Follower {
            leader: Some(leadership.server),
            verified,
            pre_votes,
            ..Follower::default()
        })
    }

    /// Returns the pre-votes of a follower. Safety does not depend on them.
    fn pre_votes(&self, choices: &mut Choices) -> Option<ServerSet> {
        let voters = self.state.nodes.keys().copied();
        match choices.irrelevant(4) {
            0 => None,
            1 => Some(ServerSet::EMPTY),
            _ => Some(
                voters.filter(|voter| *voter == self.id || choices.irrelevant(3) == 0).collect(),
            ),
        }
    }

    /// Returns whether the server can be a candidate.
    fn can_be_candidate(&self) -> bool {
        let candidate_log = self.later.candidates.get(&(self.term, self.id));
        let leads = self.state.leaders.get(&self.term).is_some_and(|l| l.server == self.id);
        !leads && candidate_log.is_some_and(|log| log == self.log)
    }

    fn candidate(&self, choices: &mut Choices) -> Role {
        let mut votes = ServerSet::EMPTY;
        for ((term, voter), candidate) in &self.state.voted {
            if (*term, *candidate) == (self.term, self.id) && choices.probably(60) {
                votes.insert(*voter);
            }
        }
        Role::Candidate(Candidate { votes, ..Candidate::default() })
    }

    /// Returns the first index of its term if the server can be the leader.
    fn leads_from(&self, disk: &Disk) -> Option<Index> {
        let leadership = self.state.leaders.get(&self.term)?;
        let first = self.log.iter().position(|entry| entry.term == self.term)?;
        let (first, last) = (Index(first as u64 + 1), Index(self.log.len() as u64));
        let (durable, acked) = (disk.confirmed().index, self.state.acked_index(self.term, self.id));
        let counts_itself = durable < first || durable <= acked;
        let will_count =
            disk.pending_writes.is_empty() || self.later.acked_index(self.term, self.id) == last;
        let leads = leadership.server == self.id && leadership.log == self.log;
        (leads && counts_itself && will_count).then_some(first)
    }

    fn leader(&self, first_index: Index, choices: &mut Choices) -> Role {
        let last = Index(self.log.len() as u64);
        let round = Round(choices.irrelevant(3) as u64);
        let members = self.state.last_configuration(self.log).members();
        let others = self.state.nodes.keys().copied().filter(|other| *other != self.id);
        // A leader also tracks servers that it has just removed.
        let followers: Vec<ServerId> =
            others.filter(|voter| members.contains(*voter) || choices.irrelevant(2) == 1).collect();
        let progress = followers.iter().map(|peer| self.progress(*peer, last, round, choices));
        let progress = progress.collect();
        let recently_heard = members.iter().filter(|_| choices.irrelevant(2) == 1).collect();
        let successor = match choices.irrelevant(8) {
            1 => Some(Successor::Any),
            2 => followers.first().map(|follower| Successor::Server(*follower)),
            _ => None,
        };
        let reign = self.state.leaders.get(&self.term).map(|leader| leader.reign(self.term));
        let leader = Leader {
            first_index,
            reign: reign.unwrap_or(first_index),
            progress,
            recently_heard,
            round,
            successor,
            ..Leader::blank()
        };
        Role::Leader(leader)
    }

    fn progress(
        &self,
        server: ServerId,
        last: Index,
        round: Round,
        choices: &mut Choices,
    ) -> Progress {
        let acked = self.state.acked_index(self.term, server).min(last).0;
        let match_index = Index(choices.favouring(acked as usize, 50, acked as usize + 1) as u64);
        // The number of entries that are sent but not acknowledged.
        let sent =
            choices.irrelevant(usize::try_from(last.beyond(match_index)).unwrap_or(0) + 1) as u64;
        let next_index = match_index.plus(sent).next();
        let flow = match choices.irrelevant(4) {
            0 | 1 => {
                let in_flight =
                    (sent > 0 && choices.irrelevant(2) == 1).then(|| next_index.previous());
                Flow::Streaming { in_flight: in_flight.into_iter().collect() }
            }
            probing => Flow::Probing { waiting: probing == 3 },
        };
        let round = Round(choices.irrelevant(usize::try_from(round.0).unwrap_or(0) + 1) as u64);
        Progress { server, next_index, match_index, round, flow }
    }

    /// Returns a possible commit index of the server.
    fn commit_index(&self, leader: Option<&Leader>, choices: &mut Choices) -> Index {
        // A leader leaves a joint configuration as soon as it is committed.
        let is_joint = self.state.last_configuration(self.log).is_joint();
        let reign = leader.filter(|_| is_joint).map(|leader| leader.reign.previous());
        let last = reign.unwrap_or(Index(self.log.len() as u64));
        let is_chosen = |index: &u64| {
            self.state.chooser_of_prefix(self.log, Index(*index), self.term).is_some()
        };
        let most = (1..=last.0).rev().find(is_chosen).unwrap_or(0) as usize;
        Index(choices.favouring(most, 40, most + 1) as u64)
    }

    /// Returns a possible index of the last applied entry.
    fn last_applied(&self, ready: Index, choices: &mut Choices) -> Index {
        let applied = |index: &u64| {
            let known = self.state.applied.get(&(self.id, Index(*index)));
            let entry = self.log.get(*index as usize - 1);
            known.is_some_and(|known| known.values().any(|known| Some(known) == entry))
        };
        let most = (1..=ready.0).take_while(applied).count();
        Index(choices.favouring(most, 60, most + 1) as u64)
    }

    /// Adds waiting requests to a leader: for commands of its own term, and for a read.
    fn with_requests(&self, mut leader: Leader, applied: Index, choices: &mut Choices) -> Leader {
        for (index, entry) in (1..).map(Index).zip(self.log) {
            if let Payload::Command(Command(number)) = entry.payload
                && entry.term == self.term
                && index > applied
                && choices.irrelevant(2) == 1
            {
                leader.writes.push_back(WaitingWrite { index, request: RequestId(number) });
            }
        }
        if choices.irrelevant(3) == 1 {
            let read_index = Index(choices.irrelevant(self.log.len()) as u64 + 1);
            let round =
                Round(choices.irrelevant(usize::try_from(leader.round.0).unwrap_or(0) + 1) as u64)
                    .next();
            leader.reads.push_back(WaitingRead { request: RequestId(READ), read_index, round });
        }
        leader
    }
}

/// The request number of the waiting read. No command has it.
const READ: u64 = 1_000;

/// Returns the greatest number of a command in a history.
pub(super) fn greatest_command(state: &Abstract<Command>) -> u64 {
    let newest = state.leaders.keys().max().copied().unwrap_or_default();
    let entries = paths(state, newest).into_iter().flatten();
    let numbers = entries.filter_map(|entry| match entry.payload {
        Payload::Command(Command(number)) => Some(number),
        Payload::NoOp | Payload::Membership(_) => None,
    });
    numbers.max().unwrap_or(0)
}
