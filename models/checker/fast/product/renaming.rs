//! Lets one group stand for all keys that differ only in the names of servers.
//!
//! The *canonical* key is the least one among the renamed versions of a key. Sets are renamed along
//! with their key. Several renamings can lead to the canonical key, and the group gets the sets under
//! each of them. So it does not depend on which one a step happens to take.

use super::groups::Sets;
use super::key::Key;
use super::views::{Member, ViewId};
use super::{Halt, Product};
use crate::fast::ids::{GhostId, MessageId, RenamingId, ServerPartId};
use crate::fast::state::MAX_SERVERS;
use crate::fast::summary::place_of;
use crate::fast::symmetry::Renamings;
use fixedbitset::FixedBitSet;
use quorate_cluster::Permute;
use rustc_hash::FxHashMap;

/// The remembered results of renamings.
#[derive(Default)]
pub(super) struct Renamed {
    servers: FxHashMap<(ServerPartId, RenamingId), Member>,
    ghosts: FxHashMap<(GhostId, RenamingId), GhostId>,
    messages: FxHashMap<(MessageId, RenamingId), MessageId>,
}

impl Product<'_> {
    /// Returns the canonical version of a key, and all renamings that lead to it.
    pub(super) fn canonical(&mut self, key: &Key) -> (Key, Renamings) {
        let order = |key: &Key| (key.views, key.ghost, key.reigns, key.open_votes);
        let mut least = *key;
        let mut renamings = Renamings::new();

        for renaming in self.model.steps.parts.symmetry.renamings() {
            // The views decide most comparisons, which saves renaming the rest.
            if self.rename_views(key, renaming) > least.views {
                continue;
            }
            let renamed = self.rename_key(key, renaming);
            if order(&renamed) < order(&least) {
                least = renamed;
                renamings.clear();
            }
            if renamed == least {
                renamings.push(renaming);
            }
        }
        (least, renamings)
    }

    fn rename_key(&mut self, key: &Key, renaming: RenamingId) -> Key {
        let parts = &self.model.steps.parts;
        let names = parts.symmetry.names(renaming);

        let ghost = *self.renamed.ghosts.entry((key.ghost, renaming)).or_insert_with(|| {
            parts.add_ghost(parts.ghost(key.ghost).permute(&|server| names[place_of(server)]))
        });

        let mut open_votes = key.open_votes;
        let new_place = |place: u8| place_of(names[usize::from(place)]) as u8;
        for (votes, name) in key.open_votes.iter().zip(names) {
            open_votes[place_of(*name)] = votes.map(|vote| vote.map(new_place));
        }

        Key {
            views: self.rename_views(key, renaming),
            ghost,
            budget_use: key.budget_use,
            reigns: self.reigns.rename(key.reigns, renaming),
            open_votes,
        }
    }

    pub(super) fn rename_views(
        &mut self,
        key: &Key,
        renaming: RenamingId,
    ) -> [ViewId; MAX_SERVERS] {
        let names = self.model.steps.parts.symmetry.names(renaming);
        let mut views = key.views;
        for (view, name) in key.views.iter().zip(names) {
            views[place_of(*name)] = self.rename_server(self.views.first(*view), renaming).view;
        }
        views
    }

    /// Returns the sets of a key after a renaming.
    pub(super) fn rename_sets(
        &mut self,
        key: &Key,
        sets: &Sets,
        renaming: RenamingId,
    ) -> Result<Sets, Halt> {
        if renaming == RenamingId::IDENTITY {
            return Ok(sets.clone());
        }

        let names = self.model.steps.parts.symmetry.names(renaming);
        let mut renamed = Sets::empty(names.len());
        for (place, name) in names.iter().enumerate() {
            renamed.members[place_of(*name)] =
                self.rename_members(key.views[place], &sets.members[place], renaming);
        }
        renamed.messages = self.rename_messages(&sets.messages, renaming)?;
        Ok(renamed)
    }

    pub(super) fn rename_members(
        &mut self,
        view: ViewId,
        members: &FixedBitSet,
        renaming: RenamingId,
    ) -> FixedBitSet {
        let mut renamed = FixedBitSet::new();
        for number in members.ones() {
            let member = self.rename_server(self.views.server(view, number), renaming);
            renamed.grow_and_insert(member.number);
        }
        renamed
    }

    fn rename_server(&mut self, server: ServerPartId, renaming: RenamingId) -> Member {
        let parts = &self.model.steps.parts;
        *self.renamed.servers.entry((server, renaming)).or_insert_with(|| {
            let names = parts.symmetry.names(renaming);
            let renamed = parts.server(server).server.permute(&|server| names[place_of(server)]);
            self.views.locate(parts.add_server(renamed))
        })
    }

    pub(super) fn rename_messages(
        &mut self,
        messages: &FixedBitSet,
        renaming: RenamingId,
    ) -> Result<FixedBitSet, Halt> {
        let parts = &self.model.steps.parts;
        let mut renamed = FixedBitSet::new();
        for message in messages.ones().map(MessageId::at) {
            let new = match self.renamed.messages.get(&(message, renaming)) {
                Some(known) => *known,
                None => {
                    let new = parts.rename_message(message, renaming).ok_or(Halt::TooLarge)?;
                    self.renamed.messages.insert((message, renaming), new);
                    new
                }
            };
            renamed.grow_and_insert(new.index());
        }
        Ok(renamed)
    }
}
