//! The nine actions of the abstract protocol.
//!
//! Each method first checks the guards of its action, in the order of [`GUARDS`](super::GUARDS). If
//! one fails, the state does not change.

use super::conditions::configuration_stays;
use super::guards::GuardFailed;
use super::{Abstract, Leadership, logs};
use quorate_core::{Entry, Index, LogPosition, Membership, Payload, ServerId, ServerSet, Term};

impl<C> Abstract<C> {
    /// Moves a server to a term, unless it is in a later one.
    fn set_term(&mut self, server: ServerId, term: Term) {
        if let Some(node) = self.nodes.get_mut(&server) {
            node.term = node.term.max(term);
        }
    }

    /// `bump_term(n, t)`: a server enters a term without a vote [Ongaro14 §3.3].
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn bump_term(&mut self, server: ServerId, term: Term) -> Result<(), GuardFailed> {
        let action = "bump_term";
        self.is_a_node(action, server)?;
        self.term_not_left(action, server, term)?;
        self.set_term(server, term);
        Ok(())
    }
}

impl<C: Clone> Abstract<C> {
    /// `become_candidate(n, t)`: a server enters a new term, votes for itself and starts an
    /// election with its current log [Ongaro14 §3.4].
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn become_candidate(&mut self, server: ServerId, term: Term) -> Result<(), GuardFailed> {
        let action = "become_candidate";
        let node = self.is_a_node(action, server)?;
        self.term_not_seen(action, server, term)?;
        let log = node.log.clone();
        self.set_term(server, term);
        self.voted.insert((term, server), server);
        self.candidates.insert((term, server), log);
        Ok(())
    }

    /// `grant_vote(n, c, t)`: a server votes for a candidate whose log is at least as up to date as
    /// its own [Ongaro14 §3.6.1]. It enters the term if necessary.
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn grant_vote(
        &mut self,
        server: ServerId,
        candidate: ServerId,
        term: Term,
    ) -> Result<(), GuardFailed> {
        let action = "grant_vote";
        let node = self.is_a_node(action, server)?;
        let standing = self.is_candidate(action, candidate, term)?;
        self.term_not_left(action, server, term)?;
        self.vote_is_free(server, candidate, term)?;
        Abstract::log_is_up_to_date(candidate, standing, server, &node.log)?;
        self.set_term(server, term);
        self.voted.insert((term, server), candidate);
        Ok(())
    }

    /// `become_leader(n, t, q)`: a candidate with the votes of a majority becomes leader of its
    /// term [Ongaro14 §3.4]. It appends the first entry of the term to the log of the election.
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn become_leader(
        &mut self,
        server: ServerId,
        term: Term,
        votes: ServerSet,
    ) -> Result<(), GuardFailed> {
        let mut log = self.is_candidate("become_leader", server, term)?.to_vec();
        self.not_leader_yet(server, term)?;
        self.votes_are_a_quorum(votes, &log)?;
        self.votes_were_cast(server, term, votes)?;
        log.push(Entry { term, payload: Payload::NoOp });
        self.leaders.insert(term, Leadership { server, votes, log });
        Ok(())
    }

    /// `leader_append(t, i, v)`: the leader of a term appends one entry to its log [Ongaro14 §3.5].
    /// The configuration stays.
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn leader_append(
        &mut self,
        term: Term,
        index: Index,
        payload: Payload<C>,
    ) -> Result<(), GuardFailed> {
        let action = "leader_append";
        let leader = self.term_has_leader(action, term)?;
        Abstract::index_is_next(action, leader, index)?;
        configuration_stays(&payload)?;
        self.extend(term, payload);
        Ok(())
    }

    /// `change_configuration(t, i, v)`: the leader of a term appends an entry with another
    /// configuration, which takes effect at once [Ongaro14 §4.1]. It must have committed an entry
    /// of its reign.
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn change_configuration(
        &mut self,
        term: Term,
        index: Index,
        next: Membership,
    ) -> Result<(), GuardFailed> {
        let action = "change_configuration";
        let leader = self.term_has_leader(action, term)?;
        Abstract::index_is_next(action, leader, index)?;
        self.configuration_is_chosen(term, leader)?;
        self.configuration_is_near(leader, &next.configuration)?;
        self.extend(term, Payload::Membership(Box::new(next)));
        Ok(())
    }

    /// Appends an entry to the log of the leader of a term.
    fn extend(&mut self, term: Term, payload: Payload<C>) {
        if let Some(leader) = self.leaders.get_mut(&term) {
            leader.log.push(Entry { term, payload });
        }
    }

    /// `replicate(n, t, p, k)`: a server copies the entries after `previous` up to `last` from the
    /// leader of a term, and acknowledges its log up to `last` [Ongaro14 §3.5].
    ///
    /// If the server has these entries already, its log does not change. Otherwise its log ends at
    /// `last`.
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn replicate(
        &mut self,
        server: ServerId,
        term: Term,
        previous: Index,
        last: Index,
    ) -> Result<(), GuardFailed> {
        let action = "replicate";
        let node = self.is_a_node(action, server)?;
        let leader = self.term_has_leader(action, term)?;
        self.term_not_left(action, server, term)?;
        Abstract::leader_holds_last(leader, term, last)?;
        Abstract::<C>::previous_not_after_last(previous, last)?;
        Abstract::previous_matches(server, &node.log, term, &leader.log, previous)?;

        let segment = logs::segment(&leader.log, previous, last).unwrap_or_default();
        let held = logs::segment(&node.log, previous, last);
        let has_segment = held.is_some_and(|held| {
            held.iter().map(|entry| entry.term).eq(segment.iter().map(|entry| entry.term))
        });
        if !has_segment {
            let segment = segment.to_vec();
            if let Some(node) = self.nodes.get_mut(&server) {
                node.log.truncate(previous.0 as usize);
                node.log.extend(segment);
            }
        }
        self.set_term(server, term);
        let acked = self.acked.entry((term, server)).or_default();
        *acked = last.max(*acked);
        Ok(())
    }

    /// `commit(t, i, q)`: a leader commits an entry of its own term that a majority has
    /// acknowledged, and all entries before it [Ongaro14 §3.6.2].
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn commit(
        &mut self,
        term: Term,
        index: Index,
        acknowledged: ServerSet,
    ) -> Result<(), GuardFailed> {
        let leader = self.term_has_leader("commit", term)?;
        Abstract::entry_is_of_term(leader, term, index)?;
        self.acknowledgers_are_a_quorum(acknowledged, leader, index)?;
        self.all_acknowledged(term, index, acknowledged)?;
        self.chosen.entry(term).or_default().insert(index, acknowledged);
        Ok(())
    }

    /// `apply(n, j, t, i)`: a server applies an entry of its log that the leader of a term has
    /// chosen, directly or with a later entry [Ongaro14 §3.5]. The server must have reached that
    /// term.
    ///
    /// # Errors
    /// Returns the guard that does not hold.
    pub fn apply(
        &mut self,
        server: ServerId,
        index: Index,
        chooser: LogPosition,
    ) -> Result<(), GuardFailed> {
        let node = self.is_a_node("apply", server)?;
        self.is_chosen(chooser)?;
        self.chosen_term_seen(server, chooser.term)?;
        Abstract::<C>::index_not_after_chosen(index, chooser)?;
        let entry = self.holds_chosen_entry(server, node, index, chooser.term)?.clone();
        self.applied.entry((server, index)).or_default().insert(chooser, entry);
        Ok(())
    }
}
