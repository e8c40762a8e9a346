//! Performs an [atomic step](crate::model::atomic_step) on one server, without a cluster.

use crate::model::assumptions::Scope;
use crate::model::atomic_step::{ServerAction, why_endless};
use quorate_cluster::{Action, Effects, Envelope, Permutation, Permute, Server};
use quorate_specification::guarded;
use smallvec::SmallVec;

/// An assertion has failed in a step, or the step never ends.
pub(super) struct Failed;

/// All that an atomic step shows, besides its first action and the server before and after it.
#[derive(Default, Hash)]
pub(super) struct Trace {
    effects: Effects,
    due: Vec<Due>,
}

/// A sync or a snapshot that follows at once.
#[derive(Hash)]
struct Due {
    before: Server,
    action: Action,
    effects: Effects,
}

impl Trace {
    /// Performs an action, and then the syncs and snapshots that are due. Replaces this trace by theirs.
    pub(super) fn perform(
        &mut self,
        scope: &Scope,
        server: &mut Server,
        action: &Action,
    ) -> Result<(), Failed> {
        self.effects.clear();
        self.due.clear();
        perform(scope, server, action, &mut self.effects)?;

        while let Some(due) = server.due_action(scope.bounds.sync, scope.bounds.snapshots) {
            let last = self.due.last().map_or(action, |last| &last.action);
            if why_endless(last, Some(&due), self.due.len()).is_some() {
                return Err(Failed);
            }

            let before = server.clone();
            let mut effects = Effects::default();
            perform(scope, server, &due, &mut effects)?;
            self.due.push(Due { before, action: due, effects });
        }
        Ok(())
    }

    /// Returns the effects of a step that consists of one action.
    pub(super) fn only_effects(&self) -> Option<&Effects> {
        self.due.is_empty().then_some(&self.effects)
    }

    pub(super) fn sent(&self) -> impl Iterator<Item = &Envelope> {
        self.effects.send.iter().chain(self.due.iter().flat_map(|due| &due.effects.send))
    }

    /// Returns each action of the step that has led from `before` to `after`.
    pub(super) fn actions<'a>(
        &'a self,
        before: &'a Server,
        action: &'a Action,
        after: &'a Server,
    ) -> SmallVec<ServerAction<'a>, 4> {
        let mut actions = SmallVec::new();
        let mut last = ServerAction { before, action, effects: &self.effects, after };
        for Due { before, action, effects } in &self.due {
            actions.push(ServerAction { after: before, ..last });
            last = ServerAction { before, action, effects, after };
        }
        actions.push(last);
        actions
    }
}

fn perform(
    scope: &Scope,
    server: &mut Server,
    action: &Action,
    effects: &mut Effects,
) -> Result<(), Failed> {
    let parameters = &scope.initial.setup.parameters;
    guarded(|| server.perform(parameters, action, effects)).map_err(|_| Failed)?;
    sort_messages(effects);
    Ok(())
}

/// A leader sends its messages in the order of the names, which the network ignores.
fn sort_messages(effects: &mut Effects) {
    effects.send.sort_unstable();
}

impl Permute for Trace {
    fn permute(&self, names: Permutation<'_>) -> Trace {
        let renamed = |effects: &Effects| {
            let mut effects = effects.permute(names);
            sort_messages(&mut effects);
            effects
        };
        let due = self.due.iter().map(|Due { before, action, effects }| Due {
            before: before.permute(names),
            action: action.permute(names),
            effects: renamed(effects),
        });
        Trace { effects: renamed(&self.effects), due: due.collect() }
    }
}
