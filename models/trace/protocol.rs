//! Performs steps with the guards of [`Abstract`], in a time that does not depend on their logs.
//!
//! `Abstract` copies and scans whole logs, and keeps one for each term. So the facts are kept here,
//! with logs in a tree. Each action runs on an `Abstract` that has only the facts of its term, and
//! only the entries at the one or two indices that it names. Guards compare indices and never
//! calculate with them, so this [`Projection`] changes no verdict.

mod changes;
mod designs;

pub(crate) use designs::Departure;

use crate::applied::Fates;
use crate::harm::Claims;
use crate::header::{Changes, Header, ids, place_of, quorum_sets};
use crate::logs::{Entry, Log, Logs};
use crate::refusal::{
    ACK_IS_DURABLE, Broken, ENTRIES_ARE_THE_LEADERS, Refusal, SNAPSHOT_IS_CHOSEN,
    STATE_MACHINE_SAFETY, VOTE_IS_DURABLE,
};
use crate::step::Step;
use quorate_cluster::CollectMap;
use quorate_core::{
    AbstractAction, Configuration, Index, LogPosition, Payload, ServerId, ServerSet, Term,
};
use quorate_specification::rules;
use quorate_specification::{Abstract, AbstractServer, GuardFailed, Leadership};
use std::collections::BTreeMap;
use std::iter;

/// The verdict on a step. It may pass although it is no action of the proved protocol.
pub(crate) type Verdict = Result<Option<Departure>, Refusal>;

/// The entries that guards see.
#[derive(Clone, Copy)]
enum Projection {
    /// Those at two indices, in order, numbered from 1.
    Onto([Index; 2]),
    /// All entries.
    Whole,
}

impl Projection {
    /// Returns the distinct indices of entries among two.
    fn kept([low, high]: [Index; 2]) -> impl Iterator<Item = Index> {
        let low = (low != high).then_some(low);
        low.into_iter().chain([high]).filter(|index| *index > Index::ZERO)
    }

    fn index(self, index: Index) -> Index {
        let Projection::Onto(indices) = self else { return index };
        Index(Projection::kept(indices).filter(|kept| *kept <= index).count() as u64)
    }

    fn log(self, logs: &Logs, log: Log) -> Vec<quorate_core::Entry<()>> {
        let bare = |entry: &Entry| {
            let membership = entry.configuration.as_deref().map(|next| Box::new((*next).into()));
            quorate_core::Entry {
                term: entry.term,
                payload: membership.map_or(Payload::NoOp, Payload::Membership),
            }
        };
        match self {
            Projection::Onto(indices) => {
                Projection::kept(indices).filter_map(|at| logs.at(log, at)).map(bare).collect()
            }
            Projection::Whole => logs.after(log, Index::ZERO).into_iter().map(bare).collect(),
        }
    }
}

/// What one server has made durable in one term.
#[derive(Clone, Copy, Default)]
struct Part {
    vote: Option<ServerId>,
    /// Its log at the start of its election.
    candidate: Option<Log>,
    /// The same, even if the candidacy is only in memory.
    standing: Option<Log>,
    /// Its log when it has stored the elected leader as its vote, although it could not vote for it.
    recorded_leader_with: Option<Log>,
    acked: Index,
    /// Its last log in this term.
    log: Log,
}

/// A server with its durable term and log at the time of a vote.
#[derive(Clone, Copy)]
struct Voter {
    id: ServerId,
    term: Term,
    log: Log,
}

/// The facts of one term. They stay true, so the order of other servers' steps does not matter.
#[derive(Clone, Default)]
struct Facts {
    /// The parts of the servers, up to the last one that has entered the term.
    parts: Vec<Part>,
    leader: Option<(ServerId, Log)>,
}

/// The state of the abstract protocol.
#[derive(Clone)]
pub(crate) struct Protocol {
    pub(crate) logs: Logs,
    changes: Changes,
    /// The initial configuration.
    configuration: Configuration,
    /// The last index of the entries of the header.
    bootstrap: Index,
    /// The durable term and log of each server.
    servers: Vec<(Term, Log)>,
    terms: BTreeMap<Term, Facts>,
    /// The log that the leader of each term has committed. That of a later term is longer.
    chosen: BTreeMap<Term, Log>,
    fates: Fates,
    /// The number of terms with a leader.
    pub(crate) leaders: u64,
    /// Whether guards see whole logs. That is slow, but their reasons then have the true indices.
    pub(crate) explains: bool,
}

impl Protocol {
    pub(crate) fn new(header: &Header) -> Protocol {
        let mut logs = Logs::new();
        let log = logs.extend(Log::default(), &header.entries);
        let term = header.entries.last().map_or(Term::ZERO, |entry| entry.term);
        Protocol {
            bootstrap: logs.last_index(log),
            fates: Fates::new(logs.last_index(log)),
            logs,
            changes: header.changes,
            configuration: header.configuration,
            servers: vec![(term, log); rules::members(&header.configuration).len()],
            terms: BTreeMap::new(),
            chosen: iter::once((term, log)).collect_map(),
            leaders: 0,
            explains: false,
        }
    }

    /// Adds a server with an empty disk.
    pub(crate) fn join(&mut self) {
        self.servers.push((Term::ZERO, Log::default()));
    }

    /// Returns the last term up to `term` that has committed entries, and these entries.
    fn chosen_until(&self, term: Term) -> (Term, Log) {
        let last = self.chosen.range(..=term).next_back();
        last.map(|(term, log)| (*term, *log)).unwrap_or_default()
    }

    /// Returns the last term that has committed entries, and all committed entries.
    pub(crate) fn chosen(&self) -> (Term, Log) {
        self.chosen_until(Term(u64::MAX))
    }

    /// Returns the entries of a snapshot.
    pub(crate) fn snapshot(&self, server: ServerId, last: LogPosition) -> Result<Log, Broken> {
        let (LogPosition { term, index }, (_, chosen)) = (last, self.chosen());
        let fault = match self.logs.at(chosen, index) {
            Some(entry) if entry.term != term => format!("has term {}", entry.term),
            None if index > Index::ZERO => "is not committed".into(),
            _ => return Ok(self.logs.prefix(chosen, index)),
        };
        let has = format!("{server} has a snapshot up to index {index} of term {term}");
        Err(Broken::so_far(SNAPSHOT_IS_CHOSEN, format!("{has}, but that index {fault}")))
    }

    /// Checks that a snapshot with these committed entries declares their last voters, or else those
    /// of the header.
    pub(crate) fn must_have_voters(
        &self,
        server: ServerId,
        entries: Log,
        declared: Option<&Configuration>,
    ) -> Result<(), Broken> {
        let index = self.logs.last_index(entries);
        let committed = self.logs.configuration(entries).unwrap_or(self.configuration);
        let is_right = |declared: &Configuration| {
            let equals = |other| quorum_sets(declared) == quorum_sets(other);
            // All servers begin with the whole bootstrap, so its end is right for each part of it.
            equals(&committed) || (index <= self.bootstrap && equals(&self.configuration))
        };
        let has = match declared {
            Some(declared) if is_right(declared) => return Ok(()),
            // A new server knows no voters yet.
            None if index == Index::ZERO => return Ok(()),
            Some(declared) => format!("the configuration {declared}"),
            None => "no voters".to_owned(),
        };

        let why = format!(
            "{server} has a snapshot up to index {index} with {has}, but the committed entries \
             have {committed} there"
        );
        Err(Broken::finally(SNAPSHOT_IS_CHOSEN, why))
    }

    /// Returns what the servers have claimed in the steps so far.
    pub(crate) fn claims(&self) -> Claims {
        let leader = |(term, facts): (&Term, &Facts)| Some((*term, facts.leader?.0));
        let leaders = self.terms.iter().filter_map(leader).collect_map();
        Claims::new(leaders, self.chosen().1, self.fates.clone())
    }

    /// Performs a step of a server.
    pub(crate) fn perform(&mut self, server: ServerId, step: &Step) -> Verdict {
        match *step {
            Step::Store { term, vote } => return self.store(server, term, vote),
            Step::Replicate { term, log } => return self.replicate(server, term, log),
            Step::Commit { term, log, index, declared } => {
                return self.commit(server, term, log, index, declared);
            }
            Step::Stand { term, log } => self.stand(server, term, log),
            Step::Lead { term, log, declared } => self.lead(server, term, log, declared)?,
            Step::Learn { log, index } | Step::Rewrite { log, index } => {
                self.is_chosen(server, log, index, self.chosen())?;
            }
            Step::Apply { index, ref entry, after } => {
                self.apply(server, index, entry)?;
                self.fates.note(server, after, index)?;
            }
            Step::SendVote { term, candidate } => self.has_voted(server, term, candidate)?,
            Step::SendAck { term, index } => self.is_durable(server, term, index)?,
        }
        Ok(None)
    }

    fn apply(&mut self, server: ServerId, index: Index, entry: &Entry) -> Result<(), Refusal> {
        let (term, chosen) = self.chosen();
        let log = match index <= self.logs.last_index(chosen) {
            true => self.logs.push(self.logs.prefix(chosen, index.previous()), entry),
            false => Log::default(),
        };
        if self.changes == Changes::OnApply && log != Log::default() {
            self.is_copied(log, chosen, index)
                .map_err(|broken| Broken { rule: STATE_MACHINE_SAFETY.into(), ..broken })?;
        }
        self.is_chosen(server, log, index, (term, chosen))
    }

    /// Checks that a server has a durable vote for a candidate.
    fn has_voted(&self, server: ServerId, term: Term, candidate: ServerId) -> Result<(), Broken> {
        let part = self.part(term, server);
        if part.vote == Some(candidate) {
            return Ok(());
        }

        // Sending makes the record of a leader a real vote, which the guards have refused.
        if let Some(log) = part.recorded_leader_with {
            let voter = Voter { id: server, term, log };
            let theirs = self.part(term, candidate).candidate;
            let refused = |failed: GuardFailed| Broken { is_final: true, ..failed.into() };
            self.grant_vote(voter, term, candidate, theirs).map_err(refused)?;
        }
        Err(Broken::finally(VOTE_IS_DURABLE, "it has synced no such vote".into()))
    }

    fn projection(&self, a: Index, b: Index) -> Projection {
        if self.explains { Projection::Whole } else { Projection::Onto([a.min(b), a.max(b)]) }
    }

    /// Returns the abstract state with one server and the facts of one term.
    fn view(&self, seen: Projection, server: ServerId, term: Term) -> Abstract<()> {
        let mut view = Abstract::new(self.configuration, ServerSet::EMPTY);
        let (current, log) = self.servers[place_of(server)];
        view.nodes.insert(server, AbstractServer { term: current, log: seen.log(&self.logs, log) });
        let Some(Facts { parts, leader }) = self.terms.get(&term) else { return view };
        for (id, part) in ids(parts.len()).zip(parts) {
            view.voted.extend(part.vote.map(|vote| ((term, id), vote)));
            view.candidates
                .extend(part.candidate.map(|log| ((term, id), seen.log(&self.logs, log))));
            view.acked.insert((term, id), seen.index(part.acked));
        }
        view.leaders.extend(leader.map(|(server, log)| (term, self.leadership(seen, server, log))));
        view
    }

    fn leadership(&self, seen: Projection, server: ServerId, log: Log) -> Leadership<()> {
        Leadership { server, votes: ServerSet::EMPTY, log: seen.log(&self.logs, log) }
    }

    fn facts(&mut self, term: Term) -> &mut Facts {
        self.terms.entry(term).or_default()
    }

    fn part(&self, term: Term, server: ServerId) -> Part {
        self.terms
            .get(&term)
            .and_then(|facts| facts.parts.get(place_of(server)).copied())
            .unwrap_or_default()
    }

    fn leader(&self, term: Term) -> Option<(ServerId, Log)> {
        self.terms.get(&term)?.leader
    }

    /// Returns whether a server has been a candidate in a term, or in an earlier one.
    pub(crate) fn has_election_until(&self, term: Term) -> bool {
        let mut parts = self.terms.range(..=term).flat_map(|(_, facts)| &facts.parts);
        parts.any(|part| part.standing.is_some())
    }

    pub(crate) fn leader_log(&self, term: Term) -> Log {
        self.leader(term).map(|(_, log)| log).unwrap_or_default()
    }

    /// Returns the members whose part in a term passes a test.
    fn those(&self, term: Term, among: Configuration, test: impl Fn(Part) -> bool) -> ServerSet {
        rules::members(&among).iter().filter(|id| test(self.part(term, *id))).collect()
    }

    fn part_mut(&mut self, term: Term, server: ServerId) -> &mut Part {
        let parts = &mut self.facts(term).parts;
        parts.resize(parts.len().max(place_of(server) + 1), Part::default());
        &mut parts[place_of(server)]
    }

    /// Sets the durable term and log of a server, and returns its part in that term.
    fn enter(&mut self, server: ServerId, term: Term, log: Log) -> &mut Part {
        self.servers[place_of(server)] = (term, log);
        let part = self.part_mut(term, server);
        part.log = log;
        part
    }

    fn store(&mut self, server: ServerId, term: Term, vote: Option<ServerId>) -> Verdict {
        let no_entries = self.projection(Index::ZERO, Index::ZERO);
        let departure = match vote {
            None => {
                self.view(no_entries, server, term).bump_term(server, term)?;
                self.may_erase_vote(server, term)?;
                None
            }
            Some(vote) if vote == server => {
                match self.view(no_entries, server, term).become_candidate(server, term) {
                    Ok(()) => None,
                    Err(failed) => self.split_vote(server, term, failed)?,
                }
            }
            Some(candidate) => {
                let theirs = self.part(term, candidate).candidate;
                match self.grant_vote(self.voter(server), term, candidate, theirs) {
                    Ok(()) => None,
                    Err(failed) => self.other_vote(server, term, candidate, failed)?,
                }
            }
        };

        let (_, log) = self.servers[place_of(server)];
        let part = self.enter(server, term, log);
        if departure == Some(Departure::LeaderAsVote) {
            part.recorded_leader_with.get_or_insert(log);
        } else if vote.is_some() {
            part.vote = vote;
        }
        if vote == Some(server) {
            part.candidate = Some(log);
        }
        Ok(departure)
    }

    fn voter(&self, id: ServerId) -> Voter {
        let (term, log) = self.servers[place_of(id)];
        Voter { id, term, log }
    }

    /// Checks the guards of a vote for a candidate that stands with the log `theirs`.
    fn grant_vote(
        &self,
        voter: Voter,
        term: Term,
        candidate: ServerId,
        theirs: Option<Log>,
    ) -> Result<(), GuardFailed> {
        let their_end = self.logs.last_index(theirs.unwrap_or_default());
        let seen = self.projection(self.logs.last_index(voter.log), their_end);
        let entries = |log| seen.log(&self.logs, log);

        let mut view = self.view(seen, voter.id, term);
        view.nodes.insert(voter.id, AbstractServer { term: voter.term, log: entries(voter.log) });
        view.candidates.extend(theirs.map(|log| ((term, candidate), entries(log))));
        view.grant_vote(voter.id, candidate, term)
    }

    /// Makes a server the leader of a term unless it is, and appends its new entries.
    ///
    /// `become_leader` appends an entry at once. Here, that entry exists only from the moment at
    /// which the leader creates its first one, so a leader needs no no-op.
    fn lead(
        &mut self,
        server: ServerId,
        term: Term,
        log: Log,
        declared: Option<Configuration>,
    ) -> Result<(), Refusal> {
        if self.leader(term).is_none_or(|(leader, _)| leader != server) {
            let elected = self.part(term, server).candidate.unwrap_or_default();
            let founders = self.deciding(elected, declared)?;
            let votes = self.those(term, founders, |part| part.vote == Some(server));
            let seen = self.projection(Index::ZERO, Index::ZERO);
            let mut view = Abstract { founders, ..self.view(seen, server, term) };
            if let Err(mut failed) = view.become_leader(server, term, votes) {
                // The trace shows a candidate, but the guard sees only the disk.
                if failed.guard == "is_candidate" && self.part(term, server).standing.is_some() {
                    failed.why = "its own vote is not durable".into();
                }
                return Err(self.refusal(failed));
            }
            self.election_is_safe(term, elected)?;
            self.facts(term).leader = Some((server, elected));
            self.leaders += 1;
        }
        let known = self.leader_log(term);
        let common = self.logs.common(known, log);
        if common == self.logs.last_index(log) {
            return Ok(());
        }
        // The other new entries follow the first one, so their guards hold if its guards do.
        let seen = self.projection(self.logs.last_index(known), common.next());
        let index = seen.index(common.next());
        self.view(seen, server, term).leader_append(term, index, Payload::Command(()))?;
        if let Some(entry) = self.logs.after(log, common).iter().find(|entry| entry.term != term) {
            let why = format!("it appends an entry of term {}", entry.term);
            return Err(Broken::finally(ENTRIES_ARE_THE_LEADERS, why).into());
        }
        self.may_append_changes(server, term, log)?;
        self.facts(term).leader = Some((server, log));
        Ok(())
    }

    fn replicate(&mut self, server: ServerId, term: Term, log: Log) -> Verdict {
        let (_, old) = self.servers[place_of(server)];
        let (previous, last) = (self.logs.common(old, log), self.logs.last_index(log));
        if previous == last {
            let departure = self.lone_truncation(term, old, last.next())?;
            self.enter(server, term, log);
            return Ok(departure);
        }

        let seen = self.projection(previous, last);
        let mut view = self.view(seen, server, term);
        view.replicate(server, term, seen.index(previous), seen.index(last))?;
        self.is_copied(log, self.leader_log(term), last)?;
        let part = self.enter(server, term, log);
        part.acked = last.max(part.acked);
        Ok(None)
    }

    /// Checks that a log equals a leader's up to an index. Guards compare only terms.
    fn is_copied(&self, log: Log, original: Log, last: Index) -> Result<(), Broken> {
        let index = self.logs.common(log, original).next();
        if index > last {
            return Ok(());
        }
        let show = |log| match self.logs.at(log, index) {
            Some(Entry { term, value, is_json: true, .. }) => format!("{value} of term {term}"),
            Some(Entry { term, value, .. }) => format!("{value:?} of term {term}"),
            None => "none".to_owned(),
        };
        let members = |log| self.logs.at(log, index).and_then(|entry| entry.configuration.as_ref());
        if members(log) != members(original) {
            let [own, led] = [log, original]
                .map(|log| members(log).map_or("none".into(), |members| format!("{{{members}}}")));
            let why = format!("its configuration at index {index} is {own} instead of {led}");
            return Err(Broken::finally(ENTRIES_ARE_THE_LEADERS, why));
        }
        let why = format!("its entry at index {index} is not the leader's");
        let quoted = format!(": {} instead of {}", show(log), show(original));
        Err(Broken { quoted, ..Broken::finally(ENTRIES_ARE_THE_LEADERS, why) })
    }

    fn commit(
        &mut self,
        server: ServerId,
        term: Term,
        log: Log,
        index: Index,
        declared: Option<Configuration>,
    ) -> Verdict {
        // A leader may also learn what an earlier leader has committed.
        let is_older = self.logs.at(log, index).is_some_and(|entry| entry.term < term);
        if is_older && self.is_chosen(server, log, index, self.chosen_until(term)).is_ok() {
            return Ok(None);
        }

        let committed = self.logs.prefix(self.leader_log(term), index);
        let seen = self.projection(index, index);
        let founders = self.deciding(committed, declared)?;
        let acknowledged = self.those(term, founders, |part| part.acked >= index);
        let mut view = Abstract { founders, ..self.view(seen, server, term) };
        let departure = match view.commit(term, seen.index(index), acknowledged) {
            Ok(()) => None,
            Err(failed) if self.is_early_commit(&failed, term, index) => {
                Some(Departure::EarlyCommit { term, index })
            }
            Err(failed) if self.adds_second_voter(&failed, server, term, index) => {
                Some(Departure::SecondVoter { term, index })
            }
            Err(GuardFailed { guard: "entry_is_of_term", .. })
                if is_older && self.is_stored_by_all(term, committed, founders) =>
            {
                Some(Departure::OlderCommit { term, index })
            }
            Err(failed) => return Err(self.refusal(failed)),
        };

        self.commit_is_safe(term, committed)?;
        self.choose(term, committed);
        Ok(departure)
    }

    /// Records that the leader of a term has committed a log.
    fn choose(&mut self, term: Term, committed: Log) {
        let length = self.logs.last_index(committed);
        let chosen = self.chosen.entry(term).or_default();
        if self.logs.last_index(*chosen) >= length {
            return;
        }
        *chosen = committed;

        // A later leader that has committed only older entries may now add nothing.
        while let Some((&later, &log)) = self.chosen.range(term..).nth(1)
            && self.logs.last_index(log) <= length
        {
            self.chosen.remove(&later);
        }
    }

    /// Checks the guards of `apply` for a log in memory, against the entries chosen in a term.
    ///
    /// The server need not have stored the entry or that term: etcd applies entries before its own
    /// copy is durable. So the view gives it both.
    fn is_chosen(
        &self,
        server: ServerId,
        log: Log,
        index: Index,
        (term, chosen): (Term, Log),
    ) -> Result<(), Refusal> {
        let seen = self.projection(index, index);
        let mut view = Abstract::new(self.configuration, ServerSet::EMPTY);
        view.nodes.insert(server, AbstractServer { term, log: seen.log(&self.logs, log) });
        view.leaders.insert(term, self.leadership(seen, server, chosen));
        let last = seen.index(self.logs.last_index(chosen));
        view.chosen.insert(term, iter::once((last, ServerSet::EMPTY)).collect_map());
        view.perform(&AbstractAction::Apply { server, index: seen.index(index) }, None)?;
        Ok(self.is_copied(log, chosen, index)?)
    }

    /// Checks that a server has had the leader's entries up to an index on its disk in a term.
    fn is_durable(&self, server: ServerId, term: Term, index: Index) -> Result<(), Refusal> {
        let log = self.part(term, server).log;
        let durable = self.logs.common(log, self.leader_log(term));
        if durable >= index {
            return Ok(());
        }

        let term_at = |log| self.logs.at(log, index).map(|entry| entry.term);
        let why = match (term_at(log), term_at(self.leader_log(term))) {
            (None, _) => {
                format!("in that term it has synced the leader's entries only up to {durable}")
            }
            (Some(_), None) => {
                format!("no leader of that term is known to have an entry at index {index}")
            }
            (Some(own), Some(led)) => format!(
                "its durable entry at index {index} is not the leader's: it has term {own}, and \
                 the leader's has term {led}"
            ),
        };
        let is_final = self.logs.last_index(log) < index || self.leader(term).is_some();
        Err(Broken { is_final, ..Broken::finally(ACK_IS_DURABLE, why) }.into())
    }
}

#[cfg(test)]
mod tests;
