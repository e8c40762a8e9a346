//! The inductive invariant of the abstract protocol.
//!
//! An invariant is inductive if it holds initially and every action preserves it. The safety
//! properties alone are not inductive: some unreachable states satisfy them, and an action from
//! there violates them. The lemmas here exclude these states. The proofs use the same lemmas under
//! the same names (`proofs/coq/Invariant.v`, `proofs/replication.epr`).
//!
//! The lemmas are evaluated in two places:
//! - on states that a run reaches, where they must hold because they are proved
//! - on arbitrary states, from which one step of the real core must preserve them
//!   (`models/checker/inductive`)
//!
//! The five groups build on each other: terms and votes, the shape and matching of logs, membership
//! changes, chosen entries, applied entries.
//!
//! # Choosable entries
//! An entry of a leader's own term is *choosable* while a majority has acknowledged it or can still
//! do so, because it has not left the term ([`Abstract::choosable`]). Every chosen entry is
//! choosable. An entry that is not choosable never becomes so again. Every later leader has all
//! choosable entries. So the argument does not depend on the moment at which an entry was chosen.
//!
//! # Lemmas without a counterpart
//! Some lemmas of the proofs hold for every value of [`Abstract`], because of its types:
//! - `one_vote`: `voted` maps a term and a voter to one candidate.
//! - `cand_once`: `candidates` maps a term and a server to one log.
//! - `tlog_started`: the log of a leader is a part of its [`Leadership`].
//!
//! The description for solvers cannot compute, so it has relations for things that follow from the
//! logs here. The lemmas on these relations have no counterpart either:
//! - the last entries: `cend_last`, `vend_last`, `vend_own`, `vend_keep`, `last_used`, `roots`
//! - the reign: `reign_own`, `reign_same`, `reign_last`
//! - the configurations under which entries were chosen: `between_...`, `beyond_...`,
//!   `chosen_between`, `chosen_beyond`
//!
//! `since_left` follows from `chosen_acked` and `ack_seen`.

use super::configurations::is_near;
use super::{Abstract, Leadership, logs};
use crate::rules;
use quorate_core::{Configuration, Entry, Index, Payload, ServerId, ServerSet, Term};
use std::ops::Bound;

/// The name of the property that the inductive invariant and the safety properties hold.
pub const INVARIANT: &str = "Invariant";

/// One lemma of the inductive invariant.
#[derive(Clone, Copy, Debug)]
pub struct Lemma<C> {
    /// The name, which the proofs share.
    pub name: &'static str,
    /// The lemma in one sentence.
    pub reading: &'static str,
    /// The reason why every action preserves it, or its use.
    pub reason: &'static str,
    /// The evaluation. An error is the reason why the lemma does not hold.
    pub holds: fn(&Abstract<C>) -> Result<(), String>,
}

macro_rules! lemmas {
    ($($name:ident: $reading:literal, $reason:literal;)+) => {
        [$(Lemma {
            name: stringify!($name),
            reading: $reading,
            reason: $reason,
            holds: Abstract::$name,
        },)+]
    };
}

impl<C: PartialEq> Abstract<C> {
    /// All lemmas, in the order in which the proofs need them. One more,
    /// [`applied_kept`](Abstract::applied_kept), is a safety property as well.
    pub const INVARIANT: [Lemma<C>; 21] = lemmas! {
        vote_seen: "A server that voted in a term has reached it, and voted for a candidate of it.",
            "A candidate asks for the vote, and the voter enters the term with it.";
        cand_seen: "A candidate of a term has reached it.",
            "So a server that enters a new term has not been a candidate of it.";
        leader_votes: "The voters of a leader have voted for it, and are a majority of the configuration with which it begins.",
            "Two majorities share a server, which votes once. So a term has one leader.";
        log_term: "Every entry of a log is of a term that has a leader and that the server has reached.",
            "Only leaders create entries, and a server that copies an entry enters the leader's term.";
        clog_term: "Every entry of a candidate's log is of an earlier term that has a leader.",
            "The term was new to the candidate, so its log had no entry of it.";
        tlog_term: "Every entry of a leader's log is of its own term or of an earlier one that has a leader.",
            "A leader begins with its log as a candidate and appends entries of its own term.";
        tlog_mono: "Terms never decrease along a leader's log.",
            "So elections can compare logs by their last entries.";
        log_match: "Up to each entry, a server's log agrees with the log of the leader of that entry's term.",
            "A server copies entries only after a common one, so the earlier entries are equal.";
        clog_match: "Up to each entry, a candidate's log agrees with the log of the leader of that entry's term.",
            "A candidate has the log that the server had.";
        tlog_match: "Up to each entry, a leader's log agrees with the log of the leader of that entry's term.",
            "A leader's log is the candidate's log with entries of the leader's own.";
        first_own: "A leader's entries of its own term begin with a no-op.",
            "It appends the no-op when it becomes the leader.";
        changed_first: "A leader keeps the configuration with which it begins until it has chosen an entry under it.",
            "The guard `configuration_is_chosen` demands it.";
        changed: "Two configurations of a leader are near, or it has chosen an entry in between, under a configuration near the first one.",
            "The leader chooses an entry between two changes.";
        lineage_first: "The configuration with which a leader begins is near each earlier one, or an entry was chosen in between, under a configuration near the earlier one.",
            "The leader's log ends with the configuration, and an entry chosen after it would have cost the leader votes.";
        heirs_first: "After a choosable entry of a reign, each later leader begins with its configuration, or an entry was chosen under it in between.",
            "The leader has the entry, and a change after it needs a chosen entry.";
        ack_seen: "A server that acknowledged an index to a leader has reached its term, and the leader's log has this index.",
            "A server acknowledges only copied entries, and enters the term with them.";
        ack_keep: "A server that acknowledged a choosable entry still has it.",
            "Only a later leader could replace the entry, and that leader has it.";
        vote_keep: "A server that acknowledged a choosable entry later votes only for candidates that have it.",
            "The voter has the entry, so every log that is at least as up to date has it.";
        lead_keep: "Every later leader has every choosable entry.",
            "One of its voters acknowledged the entry before leaving the term.";
        chosen_acked: "A chosen entry is of its leader's own term, and a majority has acknowledged it.",
            "The guards of `commit` demand it, and acknowledgements stay.";
        applied_chosen: "An applied entry equals the leader's entry, at a chosen index or before it.",
            "The guards of `apply` demand it, and chosen entries stay chosen.";
    };

    /// Checks all lemmas except the one with this name.
    ///
    /// # Errors
    /// Returns the name of the first lemma that does not hold, and the reason.
    #[doc(hidden)]
    pub fn check_invariant_but(
        &self,
        left_out: Option<&str>,
    ) -> Result<(), (&'static str, String)> {
        let lemmas = Self::INVARIANT.iter().filter(|lemma| Some(lemma.name) != left_out);
        lemmas
            .into_iter()
            .try_for_each(|lemma| (lemma.holds)(self).map_err(|why| (lemma.name, why)))
    }

    /// Checks all lemmas.
    ///
    /// # Errors
    /// Returns the name of the first lemma that does not hold, and the reason.
    pub fn check_invariant(&self) -> Result<(), (&'static str, String)> {
        self.check_invariant_but(None)
    }

    /// Returns the servers that have acknowledged an index to the leader of a term, or can still do
    /// so because they have not left the term.
    pub fn may_acknowledge(&self, term: Term, index: Index) -> ServerSet {
        let may = |(id, node): (&ServerId, &super::AbstractServer<C>)| {
            (node.term <= term || self.acked_index(term, *id) >= index).then_some(*id)
        };
        self.nodes.iter().filter_map(may).collect()
    }

    /// Returns whether the leader of a term created the entry at an index, and the entry is chosen
    /// or can still become so.
    pub fn choosable(&self, term: Term, index: Index) -> bool {
        let leader = self.leaders.get(&term);
        leader.is_some_and(|leader| {
            let configuration = self.configuration_at(&leader.log, index);
            logs::term_at(&leader.log, index) == Some(term)
                && rules::is_quorum(&configuration, self.may_acknowledge(term, index))
        })
    }

    /// Returns whether a log has the entry that the leader of a term created at an index, or need
    /// not have it because the entry is not choosable.
    fn keeps_choosable(&self, term: Term, index: Index, log: &[Entry<C>]) -> bool {
        logs::term_at(log, index) == Some(term) || !self.choosable(term, index)
    }

    /// Returns the indices up to `last` of the entries that the leader of a term created.
    fn created(&self, term: Term, last: Index) -> impl Iterator<Item = Index> + '_ {
        let log = self.leader_log(term);
        let last = last.min(logs::last_index(log));
        (1..=last.0).map(Index).filter(move |index| logs::term_at(log, *index) == Some(term))
    }
}

/// Lemmas on terms and votes.
impl<C: PartialEq> Abstract<C> {
    fn vote_seen(&self) -> Result<(), String> {
        self.voted.iter().try_for_each(|((term, voter), candidate)| {
            ensure(self.has_reached(*voter, *term), || {
                format!("{voter} voted in term {term}, which it has not reached")
            })?;
            ensure(self.candidates.contains_key(&(*term, *candidate)), || {
                format!("{voter} voted for {candidate}, which is not a candidate of term {term}")
            })
        })
    }

    fn cand_seen(&self) -> Result<(), String> {
        self.candidates.keys().try_for_each(|(term, server)| {
            ensure(self.has_reached(*server, *term), || {
                format!("{server} is a candidate of term {term}, which it has not reached")
            })
        })
    }

    fn leader_votes(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            let server = leader.server;
            let configuration = self.first_configuration(*term, &leader.log);
            ensure(rules::is_quorum(&configuration, leader.votes), || {
                format!("{server} is the leader of term {term} with {} votes", leader.votes.len())
            })?;
            leader.votes.iter().try_for_each(|voter| {
                ensure(self.voted.get(&(*term, voter)) == Some(&server), || {
                    format!("{server} is the leader of term {term} with a vote that {voter} did not cast")
                })
            })
        })
    }

    fn has_reached(&self, server: ServerId, term: Term) -> bool {
        self.nodes.get(&server).is_some_and(|node| node.term >= term)
    }
}

/// Lemmas on logs.
impl<C: PartialEq> Abstract<C> {
    fn log_term(&self) -> Result<(), String> {
        self.nodes.iter().try_for_each(|(id, node)| {
            self.terms_until(&node.log, node.term).map_err(|why| format!("{id} has {why}"))
        })
    }

    fn clog_term(&self) -> Result<(), String> {
        self.candidates.iter().try_for_each(|((term, id), log)| {
            let newest = Term(term.0.saturating_sub(1));
            self.terms_until(log, newest)
                .map_err(|why| format!("candidate {id} of term {term} has {why}"))
        })
    }

    fn tlog_term(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            self.terms_until(&leader.log, *term)
                .map_err(|why| format!("the leader of term {term} has {why}"))
        })
    }

    /// Checks that every entry is of a term that has a leader and is not after `newest`.
    fn terms_until(&self, log: &[Entry<C>], newest: Term) -> Result<(), String> {
        log.iter().try_for_each(|entry| {
            let (term, led) = (entry.term, self.leaders.contains_key(&entry.term));
            ensure(led, || format!("an entry of term {term}, which has no leader"))?;
            ensure(term <= newest, || format!("an entry of term {term}, after term {newest}"))
        })
    }

    fn tlog_mono(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            ensure(leader.log.is_sorted_by_key(|entry| entry.term), || {
                format!("terms decrease along the log of the leader of term {term}")
            })
        })
    }

    fn log_match(&self) -> Result<(), String> {
        self.nodes.iter().try_for_each(|(id, node)| {
            self.matches(&node.log).map_err(|why| format!("the log of {id} {why}"))
        })
    }

    fn clog_match(&self) -> Result<(), String> {
        self.candidates.iter().try_for_each(|((term, id), log)| {
            self.matches(log)
                .map_err(|why| format!("the log of candidate {id} of term {term} {why}"))
        })
    }

    fn tlog_match(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            self.matches(&leader.log)
                .map_err(|why| format!("the log of the leader of term {term} {why}"))
        })
    }

    /// Checks that a log agrees with the log of the leader of each of its entries, up to that
    /// entry.
    fn matches(&self, log: &[Entry<C>]) -> Result<(), String> {
        (1..=log.len() as u64).map(Index).try_for_each(|index| {
            let Some(term) = logs::term_at(log, index) else { return Ok(()) };
            // A later entry of the same term implies the result for this one.
            if logs::term_at(log, index.next()) == Some(term) {
                return Ok(());
            }
            let leader = self.leaders.get(&term);
            let agrees = leader.is_some_and(|leader| logs::agree(log, &leader.log, index));
            ensure(agrees, || {
                format!("differs from that of the leader of term {term} up to index {index}")
            })
        })
    }
}

/// Consecutive entries of a leader's own term with the same configuration.
struct Period {
    configuration: Configuration,
    /// The index of the last of these entries.
    last: Index,
}

/// Lemmas on configurations, and on the history of committed membership changes.
///
/// Leaders of different terms may append different configurations. So the configurations in all
/// logs form a tree, and two of them need not be near. But then an entry was chosen in between,
/// under a configuration that is near the older one. Its majority prevents late elections with the
/// older configuration, and late choices.
///
/// The initial configuration counts as that of term 0.
impl<C: PartialEq> Abstract<C> {
    /// Returns the configurations that a leader used in its own term.
    fn periods(&self, term: Term, leader: &Leadership<C>) -> Vec<Period> {
        let mut periods: Vec<Period> = Vec::new();
        let mut configuration = self.first_configuration(term, &leader.log);
        for (index, entry) in (1..).map(Index).zip(&leader.log) {
            if let Some(next) = entry.payload.membership() {
                configuration = next.configuration;
            }
            match periods.last_mut().filter(|last| last.configuration == configuration) {
                Some(period) => period.last = index,
                None if entry.term == term => periods.push(Period { configuration, last: index }),
                None => {}
            }
        }
        periods
    }

    /// Returns whether the leader of a term has chosen an entry after an index, under a
    /// configuration that passes a test.
    fn chose_after(&self, term: Term, index: Index, test: &dyn Fn(&Configuration) -> bool) -> bool {
        let (Some(leader), Some(chosen)) = (self.leaders.get(&term), self.chosen.get(&term)) else {
            return false;
        };
        let mut later = chosen.range((Bound::Excluded(index), Bound::Unbounded));
        later.any(|(index, _)| test(&self.configuration_at(&leader.log, *index)))
    }

    /// Returns whether the leader of a term between two others has chosen an entry, under a
    /// configuration that passes a test.
    fn chose_between(
        &self,
        first: Term,
        last: Term,
        test: &dyn Fn(&Configuration) -> bool,
    ) -> bool {
        let between = (Bound::Excluded(first), Bound::Excluded(last));
        let mut terms = self.chosen.range(between).map(|(term, _)| *term);
        terms.any(|term| self.chose_after(term, Index::ZERO, test))
    }

    fn first_own(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            let first = leader.log.iter().find(|entry| entry.term == *term);
            ensure(first.is_some_and(|first| matches!(first.payload, Payload::NoOp)), || {
                format!("the leader of term {term} did not begin with a no-op")
            })
        })
    }

    fn changed_first(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            let first = self.first_configuration(*term, &leader.log);
            let has_changed = leader.log.iter().any(|entry| {
                let next = entry.payload.membership().filter(|_| entry.term == *term);
                next.is_some_and(|next| next.configuration != first)
            });
            let is_chosen = || self.chose_after(*term, Index::ZERO, &|other| *other == first);
            ensure(!has_changed || is_chosen(), || {
                format!("the leader of term {term} changed {first} before it chose an entry")
            })
        })
    }

    fn changed(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            let periods = self.periods(*term, leader);
            periods.iter().enumerate().try_for_each(|(place, Period { configuration, last })| {
                let is_far = |later: &&Period| !is_near(configuration, &later.configuration);
                let Some(far) = periods[place + 1..].iter().find(is_far) else { return Ok(()) };
                let is_passed =
                    self.chose_after(*term, *last, &|other| is_near(configuration, other));
                ensure(is_passed, || {
                    let far = far.configuration;
                    format!("the leader of term {term} changed {configuration} to {far} at once")
                })
            })
        })
    }

    fn lineage_first(&self) -> Result<(), String> {
        let founders = Period { configuration: self.founders, last: Index::ZERO };
        self.is_near_later(Term::ZERO, &founders)?;
        self.leaders.iter().try_for_each(|(term, leader)| {
            let periods = self.periods(*term, leader);
            periods.iter().try_for_each(|period| self.is_near_later(*term, period))
        })
    }

    /// Checks that the configurations with which later leaders begin are near this one, or that an
    /// entry was chosen in between, under a configuration that is.
    fn is_near_later(
        &self,
        term: Term,
        Period { configuration, last }: &Period,
    ) -> Result<(), String> {
        let near = |other: &Configuration| is_near(configuration, other);
        let later = (Bound::Excluded(term), Bound::Unbounded);
        self.leaders.range(later).try_for_each(|(of, other)| {
            let first = self.first_configuration(*of, &other.log);
            let holds = near(&first)
                || self.chose_after(term, *last, &near)
                || self.chose_between(term, *of, &near);
            ensure(holds, || {
                format!(
                    "the leader of term {of} begins with {first}, which is not near \
                     {configuration} of term {term}"
                )
            })
        })
    }

    fn heirs_first(&self) -> Result<(), String> {
        // The position before all logs is choosable while a majority of the initial members is in
        // term 0.
        let is_in_no_term =
            |id: ServerId| self.nodes.get(&id).is_some_and(|node| node.term == Term::ZERO);
        if rules::has_majority(&self.founders, is_in_no_term) {
            self.has_heirs(Term::ZERO, &self.founders)?;
        }
        // If a later entry of the reign is choosable, so is the first one.
        let mut reigns = self.leaders.iter();
        reigns.try_for_each(|(term, leader)| match self.choosable(*term, leader.reign(*term)) {
            true => self.has_heirs(*term, &self.last_configuration(&leader.log)),
            false => Ok(()),
        })
    }

    /// Checks that later leaders begin with this configuration, or that an entry was chosen under
    /// it in between.
    fn has_heirs(&self, term: Term, configuration: &Configuration) -> Result<(), String> {
        let same = |other: &Configuration| other == configuration;
        let later = (Bound::Excluded(term), Bound::Unbounded);
        self.leaders.range(later).try_for_each(|(of, other)| {
            let first = self.first_configuration(*of, &other.log);
            ensure(same(&first) || self.chose_between(term, *of, &same), || {
                format!(
                    "the leader of term {of} begins with {first}, but {configuration} of term \
                     {term} is choosable"
                )
            })
        })
    }
}

/// Lemmas on chosen and applied entries.
impl<C: PartialEq> Abstract<C> {
    fn ack_seen(&self) -> Result<(), String> {
        self.acked.iter().try_for_each(|((term, server), index)| {
            let Some(leader) = self.leaders.get(term) else {
                return Err(format!("{server} acknowledged in term {term}, which has no leader"));
            };
            ensure(self.has_reached(*server, *term), || {
                format!("{server} acknowledged in term {term}, which it has not reached")
            })?;
            ensure(*index <= logs::last_index(&leader.log), || {
                format!("{server} acknowledged index {index} of a shorter log in term {term}")
            })
        })
    }

    fn ack_keep(&self) -> Result<(), String> {
        self.acked.iter().try_for_each(|((term, server), last)| {
            let Some(node) = self.nodes.get(server) else { return Ok(()) };
            self.created(*term, *last).try_for_each(|index| {
                ensure(self.keeps_choosable(*term, index, &node.log), || {
                    format!("{server} acknowledged the choosable entry {index}@{term} but lacks it")
                })
            })
        })
    }

    fn vote_keep(&self) -> Result<(), String> {
        self.acked.iter().try_for_each(|((term, server), last)| {
            let later = self.voted.iter().filter(|((of, by), _)| by == server && of > term);
            for ((of, _), candidate) in later {
                let Some(log) = self.candidates.get(&(*of, *candidate)) else { continue };
                self.created(*term, *last).try_for_each(|index| {
                    ensure(self.keeps_choosable(*term, index, log), || {
                        format!(
                            "{server} acknowledged the choosable entry {index}@{term}, but voted in term {of} \
                             for {candidate}, which lacks it"
                        )
                    })
                })?;
            }
            Ok(())
        })
    }

    fn lead_keep(&self) -> Result<(), String> {
        self.leaders.iter().try_for_each(|(term, leader)| {
            let later = || self.leaders.range(term..).skip(1);
            self.created(*term, logs::last_index(&leader.log)).try_for_each(|index| {
                later().try_for_each(|(of, other)| {
                    ensure(self.keeps_choosable(*term, index, &other.log), || {
                        format!("the leader of term {of} lacks the choosable entry {index}@{term}")
                    })
                })
            })
        })
    }

    fn chosen_acked(&self) -> Result<(), String> {
        self.chosen.iter().try_for_each(|(term, indices)| {
            indices.iter().try_for_each(|(index, by)| {
                let created = self.created(*term, *index).any(|created| created == *index);
                ensure(created, || {
                    format!(
                        "term {term} chose index {index}, but its leader did not create the entry"
                    )
                })?;
                let acked = by.iter().all(|server| self.acked_index(*term, server) >= *index);
                let configuration = self.configuration_at(self.leader_log(*term), *index);
                ensure(acked && rules::is_quorum(&configuration, *by), || {
                    format!("term {term} chose index {index}, which no majority acknowledged")
                })
            })
        })
    }

    fn applied_chosen(&self) -> Result<(), String> {
        self.applied.iter().try_for_each(|((server, index), choosers)| {
            choosers.iter().try_for_each(|(chooser, entry)| {
                let chosen = self.chosen.get(&chooser.term);
                let chosen = chosen.is_some_and(|chosen| chosen.contains_key(&chooser.index));
                ensure(chosen && *index <= chooser.index, || {
                    format!("{server} applied index {index} because of {chooser}, which is not chosen or too early")
                })?;
                let leader = self.leaders.get(&chooser.term);
                let led = leader.and_then(|leader| logs::at(&leader.log, *index));
                ensure(led == Some(entry), || {
                    format!(
                        "{server} applied an entry at index {index} that the leader of {chooser} does not have"
                    )
                })
            })
        })
    }
}

/// Returns an error with a reason unless a condition holds.
pub(crate) fn ensure(holds: bool, why: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(why()) }
}
