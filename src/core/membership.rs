//! Membership changes: servers are added, removed and replaced while the cluster runs
//! [Ongaro14 §4].
//!
//! The log holds the configuration. An entry with a new one takes effect as soon as it is appended,
//! and loses its effect if it is truncated.
//!
//! A leader's *reign* begins with the first entry of its term. It begins anew with every
//! configuration that the leader appends. So term and configuration are constant within a reign.
//! There are two rules:
//!
//! 1. A leader counts majorities only for entries of its reign.
//! 2. A leader appends a new configuration only if an entry of its reign is committed, and only if
//!    the new configuration is near the current one
//!    ([`is_near`](crate::Configuration::is_near)).
//!
//! The second rule implies three others: there is one change at a time, a leader first commits an
//! entry of its own term [Ongaro15], and a replacement needs joint consensus, with a joint
//! configuration in between. A leader leaves a joint configuration by itself, as soon as it is
//! committed.
//!
//! [Ongaro15]: <https://groups.google.com/g/raft-dev/c/t4xj6dJTP6E>

use crate::configuration::{Configuration, most_agree};
use crate::effects::{ChangeRefusal, Event};
use crate::log::{Entry, Payload};
use crate::members::Membership;
use crate::progress::Progress;
use crate::state::Successor;
use crate::step::Step;
use crate::types::{Index, LogPosition, ServerId, ServerSet};
use alloc::boxed::Box;
use alloc::vec;

impl<C: Clone> Step<'_, C> {
    /// Handles a request for a membership change.
    pub(crate) fn on_change(&mut self, next: Membership) {
        if !self.state.role.is_leader() {
            return;
        }
        match self.check_change(&next.configuration) {
            Ok(()) => self.begin_reign(next),
            Err(why) => self.effects.events.push(Event::ChangeRefused(why)),
        }
    }

    fn check_change(&self, next: &Configuration) -> Result<(), ChangeRefusal> {
        let configuration = self.state.configuration();
        // One change at a time [Ongaro14 §4.1], and none before the leader has committed an entry
        // of its own term [Ongaro15].
        if !self.reign_is_committed() {
            return Err(ChangeRefusal::Pending);
        }
        // Overlapping majorities: the old and the new configuration must not be able to decide
        // independently [Ongaro14 §4.1].
        if !configuration.is_near(next) {
            return Err(ChangeRefusal::TooDifferent);
        }
        if !self.parameters.careful_changes {
            return Ok(());
        }
        next.voter_sets().try_for_each(|voters| self.check_voters(voters))
    }

    /// Checks that the cluster would not depend on a server that has not caught up.
    ///
    /// New voters must have caught up [Ongaro14 §4.2.1]. In addition, the other voters must have a
    /// majority without them: if a new server fails at once, the cluster stays available. Sets of
    /// one or two servers need every server in any case, so there new voters count.
    fn check_voters(&self, voters: ServerSet) -> Result<(), ChangeRefusal> {
        let configuration = self.state.configuration();
        let is_new = |voter: &ServerId| !configuration.has_voter(*voter);
        let late = |voter: &ServerId| !self.is_caught_up(*voter);
        if let Some(newcomer) = voters.iter().find(|voter| is_new(voter) && late(voter)) {
            return Err(ChangeRefusal::NotInStep(newcomer));
        }
        let counts = |voter: &ServerId| !late(voter) && (voters.len() <= 2 || !is_new(voter));
        if most_agree(voters, |voter| counts(&voter)) {
            return Ok(());
        }
        // Other servers that do not count are new.
        let missing =
            voters.iter().find(late).or_else(|| voters.iter().find(|voter| !counts(voter)));
        missing.map_or(Ok(()), |server| Err(ChangeRefusal::NotInStep(server)))
    }

    /// Returns whether a server has replied since the last election timeout, and is at most one
    /// window behind.
    fn is_caught_up(&self, server: ServerId) -> bool {
        let Some(leader) = self.state.role.leader() else { return false };
        let window = self.parameters.window.saturating_mul(self.parameters.batch);
        let window = u64::try_from(window).unwrap_or(u64::MAX);
        let last_index = self.state.log.last_index();
        // A new server counts as heard at first, even if it does not run.
        let is_close = |progress: &Progress| {
            progress.match_index > Index::ZERO && last_index.beyond(progress.match_index) <= window
        };
        server == self.state.id
            || leader.recently_heard.contains(server)
                && leader.progress_of(server).is_some_and(is_close)
    }

    /// Returns whether this server is a learner that must stand for election, because it may block
    /// a candidate whose log ends at `last`.
    ///
    /// That log is older, so it gets no vote here. But it has entries that this server lacks, which
    /// can include the promotion of this server. Then the candidate may need the vote, while the
    /// other voters need that of the candidate. So the learner stands, like a leader that has
    /// removed itself [Ongaro14 §4.2.2]: its own vote does not count, and it hands over as soon as
    /// its no-op is committed.
    ///
    /// A removed server need not stand. Its removal follows a committed entry, so it blocks only
    /// candidates that must lose anyway.
    pub(crate) fn blocks_as_learner(&self, last: LogPosition) -> bool {
        let state = &*self.state;
        last < state.log.last_position()
            && !state.log.matches(last.index, last.term)
            && state.configuration().has_member(state.id)
            && !state.may_lead()
    }

    /// Returns whether this server leads and an entry of its reign is committed.
    fn reign_is_committed(&self) -> bool {
        let leader = self.state.role.leader();
        leader.is_some_and(|leader| self.state.commit_index >= leader.reign)
    }

    /// Appends a membership, which takes effect at once.
    fn begin_reign(&mut self, next: Membership) {
        let old = *self.state.configuration();
        let new = next.configuration;
        let (id, term) = (self.state.id, self.state.current_term);
        let last_index = self.state.log.last_index();
        let Some(leader) = self.state.role.leader_mut() else { return };
        leader.reign = last_index.next();
        // A removed server gets entries until the next change, so that it learns of its removal.
        // The new members come first, because a full set ignores further servers.
        let followers: ServerSet = new.members().iter().chain(old.members().iter()).collect();
        let others = followers.iter().filter(|server| *server != id);
        let progress = others.map(|server| match leader.progress_of(server) {
            Some(progress) => progress.clone(),
            None => Progress::new(server, last_index.next()),
        });
        leader.progress = progress.collect();
        // New servers count as heard until the next election timeout, like the voters of a new
        // leader.
        let is_heard =
            |member: &ServerId| !old.has_member(*member) || leader.recently_heard.contains(*member);
        leader.recently_heard = new.members().iter().filter(is_heard).collect();

        let payload = Payload::Membership(Box::new(next));
        self.append_as_leader(vec![Entry { term, payload }]);
        self.check_successor();
        self.replicate_to_all();
    }

    /// Continues a change whose last step is committed. A leader leaves a joint configuration, and
    /// hands over if it has no vote.
    pub(crate) fn continue_change(&mut self) {
        if !self.reign_is_committed() {
            return;
        }
        let configuration = self.state.configuration();
        // Joint consensus: the new voters decide alone only after the joint configuration is
        // committed [Ongaro14 §4.3].
        if configuration.is_joint() {
            let configuration = configuration.settled();
            let held = self.state.log.last_membership();
            let next = held.map(|held| held.with_configuration(configuration));
            self.begin_reign(next.unwrap_or_else(|| configuration.into()));
        } else if !configuration.has_voter(self.state.id) && !self.hands_over() {
            self.on_transfer(Successor::Any);
        }
    }
}
