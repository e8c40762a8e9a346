//! The key of a group: what all its states share.

use super::halt::Halt;
use super::members::View;
use super::names::{IDENTITY, Id, MAX_SERVERS, Renaming};
use super::parts::Parts;
use crate::BudgetUse;
use crate::fast::place_of;
use quorate_cluster::ActionKind;
use quorate_core::Term;

/// The number of terms whose votes a key records. In later terms, there may be more false suspicions.
const RECORDED_TERMS: usize = 4;

/// For each term from 1 on, the place of the candidate for which one server has voted, or [`NO_VOTE`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Votes([u8; RECORDED_TERMS]);

const NO_VOTE: u8 = u8::MAX;

impl Default for Votes {
    fn default() -> Votes {
        Votes([NO_VOTE; RECORDED_TERMS])
    }
}

/// Numbers that most steps increase, the most significant one first.
pub(super) type Rank = [u8; 13];

/// What all states of a group share. The last four fields only keep different pasts apart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Key {
    /// The view of each server, then padding.
    pub(super) views: [Id; MAX_SERVERS],
    pub(super) ghost: Id,
    reigns: Id,
    /// For each server, the votes that its disk has left behind, and that their candidates may still
    /// count. Without them, two votes of one server in one term would meet.
    open_votes: [Votes; MAX_SERVERS],
    /// How many of the requests were writes.
    writes: u8,
    /// The number of lost disks. After such a loss, the views could equal those of another past.
    lost_disks: u8,
}

/// All that a step can do to the key and the budgets of a group.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Label {
    /// The view of its server afterwards.
    pub(super) view: Id,
    /// What the ghost state learns.
    pub(super) observed: Id,
    /// What a leader newly shows of its reign.
    pub(super) reign: Id,
    /// The budget of which it spends a unit.
    pub(super) spends: Option<ActionKind>,
}

impl Key {
    /// Returns the key after a step of the server at a place.
    pub(super) fn after(
        &self,
        place: usize,
        label: &Label,
        parts: &mut Parts,
    ) -> Result<Key, Halt> {
        let mut next = *self;
        next.views[place] = label.view;
        next.ghost = parts.ghosts.after(&parts.names, self.ghost, label.observed)?;
        next.reigns = parts.members.reigns.merge(&parts.names, self.reigns, label.reign);
        next.writes += u8::from(label.spends == Some(ActionKind::Propose));
        next.lost_disks += u8::from(label.spends.is_some_and(ActionKind::loses_durable_data));
        if next == *self {
            return Ok(next);
        }

        // The disk forgets its vote when it enters a later term.
        let old = parts.members.view(self.views[place]);
        if let Some(candidate) = old.voted_for.map(place_of)
            && candidate < parts.names.servers()
            && parts.members.view(label.view).term > old.term
            && let Some(slot) = old.term.0.checked_sub(1)
            && let Some(vote) = next.open_votes[place].0.get_mut(slot as usize)
        {
            *vote = candidate as u8;
        }

        next.close_votes(parts);
        Ok(next)
    }

    /// Forgets each vote whose candidate has won, or has left the term.
    fn close_votes(&mut self, parts: &Parts) {
        for Votes(votes) in &mut self.open_votes[..parts.names.servers()] {
            for (term, vote) in (1..).map(Term).zip(votes) {
                if *vote == NO_VOTE {
                    continue;
                }
                let candidate = parts.members.view(self.views[usize::from(*vote)]);
                let (history, _) = parts.ghosts.get(self.ghost);
                let leaders = history.leaders.get(&term);
                if candidate.term != term || leaders.is_some_and(|all| all.contains(candidate.id)) {
                    *vote = NO_VOTE;
                }
            }
        }
    }

    /// Returns the least one among the renamed versions of this key, and a renaming that leads to it.
    pub(super) fn canonical(&self, parts: &Parts) -> (Key, Renaming) {
        let mut least = (*self, IDENTITY);
        for renaming in parts.names.all().skip(1) {
            // The views decide most comparisons, which saves renaming the rest.
            if self.renamed_views(renaming, parts) <= least.0.views {
                least = least.min((self.renamed(renaming, parts), renaming));
            }
        }
        least
    }

    /// Returns whether a renaming leaves this key as it is.
    pub(super) fn is_kept_by(&self, renaming: Renaming, parts: &Parts) -> bool {
        self.renamed_views(renaming, parts) == self.views && self.renamed(renaming, parts) == *self
    }

    pub(super) fn renamed(&self, renaming: Renaming, parts: &Parts) -> Key {
        let names = &parts.names;
        let renamed_vote = |vote: u8| match vote {
            NO_VOTE => NO_VOTE,
            place => names.place(place.into(), renaming) as u8,
        };
        let mut open_votes = self.open_votes;
        for (place, Votes(votes)) in self.open_votes[..names.servers()].iter().enumerate() {
            open_votes[names.place(place, renaming)] = Votes(votes.map(renamed_vote));
        }

        Key {
            views: self.renamed_views(renaming, parts),
            ghost: parts.ghosts.rename(self.ghost, renaming),
            reigns: parts.members.reigns.rename(self.reigns, renaming),
            open_votes,
            ..*self
        }
    }

    fn renamed_views(&self, renaming: Renaming, parts: &Parts) -> [Id; MAX_SERVERS] {
        let mut views = self.views;
        for (place, view) in self.views[..parts.names.servers()].iter().enumerate() {
            views[parts.names.place(place, renaming)] = parts.members.rename_view(*view, renaming);
        }
        views
    }

    /// Returns the position of a group in the queue. In this order, nearly every group has all its
    /// members at its first visit. The order decides the time of a search, but never its result.
    pub(super) fn rank(&self, spent: &BudgetUse, parts: &Parts) -> Rank {
        let views = self.views[..parts.names.servers()].iter().map(|id| parts.members.view(*id));
        let sum = |of: fn(&View) -> u64| views.clone().map(of).sum();
        let (history, clients) = parts.ghosts.get(self.ghost);
        let reigns = &parts.members.reigns;

        let numbers: [u64; _] = [
            sum(|view| view.term.0),
            sum(|view| view.voted_for.is_some().into()),
            sum(|view| view.log.last_position().term.0),
            sum(|view| view.log.last_index().0),
            sum(|view| view.log.snapshot().last.index.0),
            history.leaders.len() as u64,
            clients.issued,
            reigns.entries(self.reigns),
            history.committed.len() as u64,
            history.votes.len() as u64,
            // An answer lowers the number of waiting clients.
            u64::from(u8::MAX) - clients.waiting.len() as u64,
            reigns.rounds(self.reigns),
            spent.0.into_iter().map(u64::from).sum(),
        ];
        numbers.map(|number| u8::try_from(number).unwrap_or(u8::MAX))
    }
}
