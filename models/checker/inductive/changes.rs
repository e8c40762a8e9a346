//! Generates membership changes.
//!
//! A leader may change the configuration only after it has chosen an entry of its reign. So a
//! change comes with the acknowledgements of a majority, and every later choice must respect them:
//! which logs later leaders and candidates can have, and which servers can elect them.
//!
//! An exhaustive listing has no changes. They need logs of two entries and two servers, of which
//! there are too many states.

use super::histories::{Generator, holds, paths};
use quorate_cluster::{Changes, Command, Entry};
use quorate_core::{Configuration, Index, Payload, ServerId, ServerSet, Term};
use quorate_specification::rules;
use quorate_specification::{Leadership, is_near};

/// The lemmas that the beginning of a leader's log can violate.
const LEADER_LEMMAS: [&str; 3] = ["lineage_first", "heirs_first", "lead_keep"];

impl Generator<'_> {
    /// Returns the logs with which a leader can begin a term, if these servers can vote.
    pub(super) fn beginnings(&self, term: Term, voters: ServerSet) -> Vec<Vec<Entry>> {
        let mut state = if self.has_changed { Some(self.state.clone()) } else { None };
        let all = paths(&self.state, Term(term.0 - 1)).into_iter();
        let possible = all.filter(|path| {
            // The leader appends a no-op.
            let has_room = (path.len() as u64) < self.plan.logs;
            if !has_room || !rules::is_quorum(&self.state.last_configuration(path), voters) {
                return false;
            }
            let Some(state) = &mut state else { return true };
            let log = [path, &[Entry { term, payload: Payload::NoOp }][..]].concat();
            let Some(server) = voters.iter().next() else { return false };
            state.leaders.insert(term, Leadership { server, votes: voters, log });
            LEADER_LEMMAS.iter().all(|lemma| holds(state, lemma))
        });
        possible.map(<[Entry]>::to_vec).collect()
    }

    /// Returns a membership change that the leader of a term can append now, and chooses an entry
    /// of its reign. Returns nothing if the leader does not change it.
    pub(super) fn change(&mut self, term: Term) -> Option<Payload<Command>> {
        if self.choices.is_exhaustive() || !self.choices.probably(25) {
            return None;
        }
        let leader = self.state.leaders.get(&term)?;
        let (reign, last) = (leader.reign(term), Index(leader.log.len() as u64));
        let current = self.state.last_configuration(&leader.log);
        let voters = self.reached(term);
        if !rules::is_quorum(&current, voters) {
            return None;
        }
        let next = self.next_configuration(&current)?;
        let by = self.any_majority(&current, voters);
        let index = reign.plus(self.choices.up_to(last.beyond(reign)));
        for server in by.iter() {
            let acked = self.state.acked.entry((term, server)).or_default();
            *acked = index.max(*acked);
        }
        self.state.chosen.entry(term).or_default().insert(index, by);
        self.has_changed = true;
        Some(Payload::Membership(Box::new(next.into())))
    }

    /// Returns a configuration that is near the current one.
    fn next_configuration(&mut self, current: &Configuration) -> Option<Configuration> {
        let servers: Vec<ServerId> = self.state.nodes.keys().copied().collect();
        let changes = Changes::ALL[self.choices.below(Changes::ALL.len())];
        let mut next = changes.after(current, &servers);
        next.push(current.settled());
        next.retain(|next| is_near(current, next));
        let place = self.choices.below(next.len());
        next.get(place).copied()
    }
}
