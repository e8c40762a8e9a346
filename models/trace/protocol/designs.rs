//! The common safe designs whose steps are no actions of the proved protocol.
//!
//! The proved protocol makes each write one action. Other Rafts split or overlap these writes.
//!
//! | step | accepted if |
//! |---|---|
//! | The own vote follows its term in a second write. | The server has no vote in that term. |
//! | A voter answers a candidate whose vote is not yet durable. | The candidate syncs before it leads. |
//! | A truncation comes without new entries. | The removed entries are not the leader's. |
//! | The stored vote becomes the elected leader. | It counts for no quorum, and is never sent. |
//! | An entry of an older term is committed. | Every member stores it. |
//! | An only voter commits the addition of a second one alone. | It has synced that entry. |
//!
//! No proof covers a trace with such a step. Its safety rests on the direct checks in `changes`,
//! which compare each election and each commit with all others.

use super::{Part, Protocol, Verdict};
use crate::header::place_of;
use crate::logs::Log;
use crate::refusal::{Broken, Refusal, TRUNCATE_ON_CONFLICT, VOTE_IS_KEPT};
use quorate_core::{Configuration, Index, ServerId, Term};
use quorate_specification::GuardFailed;
use quorate_specification::rules;

/// An accepted step outside the proved protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Departure {
    SplitVote,
    EarlyRequest {
        term: Term,
        candidate: ServerId,
        log: Log,
    },
    LoneTruncation,
    LeaderAsVote,
    OlderCommit {
        term: Term,
        index: Index,
    },
    /// Only the quorum of a later configuration in the log has acknowledged the entry.
    EarlyCommit {
        term: Term,
        index: Index,
    },
    /// Only the leader has acknowledged the entry that makes it one of two voters.
    SecondVoter {
        term: Term,
        index: Index,
    },
}

impl Departure {
    /// Returns the stable name of its design, and what the server does.
    pub(crate) fn design(self) -> (&'static str, &'static str) {
        match self {
            Departure::SplitVote => ("split-vote", "stores its own vote after its term"),
            Departure::EarlyRequest { .. } => {
                ("early-request", "votes for a candidate whose own vote is not yet durable")
            }
            Departure::LoneTruncation => ("lone-truncation", "removes entries, and appends none"),
            Departure::LeaderAsVote => ("leader-as-vote", "stores the elected leader as its vote"),
            Departure::OlderCommit { .. } => {
                ("older-commit", "commits an entry of an older term, which every member stores")
            }
            Departure::EarlyCommit { .. } => {
                ("early-commit", "commits with the quorum of a later configuration")
            }
            Departure::SecondVoter { .. } => {
                ("second-voter", "commits the addition of a second voter alone")
            }
        }
    }

    /// Returns whether it may be due only to the order in which several files were read.
    pub(crate) fn may_be_excused(self) -> bool {
        !matches!(self, Departure::SplitVote | Departure::LoneTruncation | Departure::LeaderAsVote)
    }
}

impl Protocol {
    /// Returns whether the step would have been an action, had the other files been read first.
    pub(crate) fn excuses(&self, departure: Departure) -> bool {
        match departure {
            Departure::EarlyRequest { term, candidate, log } => {
                self.part(term, candidate).candidate == Some(log)
            }
            Departure::OlderCommit { term, index } => {
                let (_, earlier) = self.chosen_until(Term(term.0.saturating_sub(1)));
                self.logs.last_index(earlier) >= index
            }
            Departure::EarlyCommit { term, index } | Departure::SecondVoter { term, index } => {
                self.is_acknowledged(term, index, self.logs.prefix(self.leader_log(term), index))
            }
            Departure::SplitVote | Departure::LoneTruncation | Departure::LeaderAsVote => false,
        }
    }

    /// Notes that a server is a candidate in memory. A crash can let it stand twice in one term, and
    /// a voter may then have seen either log.
    pub(super) fn stand(&mut self, server: ServerId, term: Term, log: Log) {
        let rank = |log| {
            let last = self.logs.last_index(log);
            (self.logs.at(log, last).map(|entry| entry.term), last)
        };
        if self.part(term, server).standing.is_none_or(|earlier| rank(earlier) < rank(log)) {
            self.part_mut(term, server).standing = Some(log);
        }
    }

    /// Checks a stored term without a vote. A vote stays for its term, unless another server has won
    /// without it.
    pub(super) fn may_erase_vote(&self, server: ServerId, term: Term) -> Result<(), Broken> {
        let (current, _) = self.servers[place_of(server)];
        let Some(vote) = self.part(term, server).vote else { return Ok(()) };
        let why = format!("that erases its vote for {vote}, so it could vote twice");
        match self.leader(term) {
            _ if term != current => Ok(()),
            None => Err(Broken::so_far(VOTE_IS_KEPT, why)),
            Some((leader, _)) if leader == vote => Err(Broken::finally(VOTE_IS_KEPT, why)),
            Some(_) => Ok(()),
        }
    }

    /// Judges an own vote that `become_candidate` has refused.
    pub(super) fn split_vote(&self, server: ServerId, term: Term, failed: GuardFailed) -> Verdict {
        let (current, _) = self.servers[place_of(server)];
        if term == current && self.part(term, server).vote.is_none() {
            return Ok(Some(Departure::SplitVote));
        }
        Err(failed.into())
    }

    /// Judges a vote that `grant_vote` has refused, given the durable candidacy.
    pub(super) fn other_vote(
        &self,
        server: ServerId,
        term: Term,
        candidate: ServerId,
        mut failed: GuardFailed,
    ) -> Verdict {
        let Part { candidate: durable, standing, .. } = self.part(term, candidate);
        if let Some(log) = standing.filter(|log| durable != Some(*log)) {
            match self.grant_vote(self.voter(server), term, candidate, Some(log)) {
                Ok(()) => return Ok(Some(Departure::EarlyRequest { term, candidate, log })),
                Err(in_memory) => failed = in_memory,
            }
        }

        let (current, _) = self.servers[place_of(server)];
        let leader = self.leader(term).map(|(leader, _)| leader);
        if term >= current && leader == Some(candidate) {
            return Ok(Some(Departure::LeaderAsVote));
        }

        // In another file, the candidate may still win, or stand again.
        let broken = Broken::from(failed);
        let is_decided = term < current || (leader.is_some() && durable.is_some());
        Err(Refusal::Broken(Broken { is_final: broken.is_final && is_decided, ..broken }))
    }

    /// Judges the removal of the entries from an index on, which no abstract action performs alone.
    pub(super) fn lone_truncation(&self, term: Term, log: Log, first: Index) -> Verdict {
        let removes = format!("it removes the entries from index {first} on");
        match self.leader(term) {
            None => {
                let why = format!("{removes}, and term {term} has no leader");
                Err(Broken::so_far(TRUNCATE_ON_CONFLICT, why).into())
            }
            Some((_, led)) if self.logs.common(log, led) >= first => {
                let why = format!("{removes}, although the leader has the same entry there");
                Err(Broken::finally(TRUNCATE_ON_CONFLICT, why).into())
            }
            Some(_) => Ok(Some(Departure::LoneTruncation)),
        }
    }

    /// Returns whether every member has stored a log in a term. Whoever leads later then has it
    /// [OngaroOusterhout14 §5.4.2].
    pub(super) fn is_stored_by_all(&self, term: Term, log: Log, members: Configuration) -> bool {
        self.those(term, members, |part| self.logs.is_prefix(log, part.log))
            == rules::members(&members)
    }
}
