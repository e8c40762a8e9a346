//! The story that shows that `small-cluster-read` is not vacuous.
//!
//! A goal in a group of the product search may be unreachable. So this model has a scenario, which
//! must be a run within the bounds, and must reach the goals.

use crate::model::assumptions::Scope;
use crate::{PlainModel, SearchStatus, Stopper};
use quorate_specification::{ASSERTIONS, Scenario, actions_of, reachability};
use stateright::Model;

/// A scenario of `tests/scenarios`, with the goals that it must reach.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Story {
    /// The name by which `quorate replay` knows it.
    pub(crate) name: &'static str,
    text: &'static str,
    goals: &'static [&'static str],
}

/// Returns the story of the model with this name and these required goals, if it has one.
pub(super) fn of(model: &str, goals: &'static [&'static str]) -> Option<Story> {
    let text = include_str!(concat!(env!("QUORATE_SCENARIOS"), "/read_after_a_crash.txt"));
    (model == "small-cluster-read").then_some(Story { name: "read_after_a_crash", text, goals })
}

impl Story {
    /// Returns all goals that the story reaches. It judges no property, because the search does that
    /// for those that the user has selected.
    ///
    /// # Errors
    /// Says why the story is no run of the plain model within this scope, or names a required goal
    /// that it misses.
    pub(crate) fn replay_within(&self, scope: &Scope) -> Result<Vec<&'static str>, String> {
        let scenario = Scenario::parse(self.text).map_err(|error| error.to_string())?;
        let actions = actions_of(&scenario).map_err(|error| error.to_string())?;
        if scenario.setup() != scope.bounds.setup() {
            return Err("its line `setting` differs from the model".to_owned());
        }

        let status = SearchStatus::new(Stopper::default());
        let model = PlainModel::new(scope.bounds, Some(ASSERTIONS), status).in_scope(scope);
        let mut state = model.init_states().remove(0);
        for action in actions {
            let beyond_bounds = format!("`{action}` is beyond the bounds of the model");
            let mut enabled = Vec::new();
            model.actions(&state, &mut enabled);
            if !enabled.contains(&action) {
                return Err(beyond_bounds);
            }
            state = model.next_state(&state, action).ok_or(beyond_bounds)?;
        }

        let reached = reachability::in_set(model.status().reached_goals());
        let reached = Vec::from_iter(reached.map(|goal| goal.name));
        match self.goals.iter().find(|goal| !reached.contains(goal)) {
            Some(goal) => Err(format!("it does not reach the goal {goal}")),
            None => Ok(reached),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Scope, Story};
    use crate::{Bounds, NAMED};
    use quorate_cluster::SyncGranularity;

    #[test]
    fn a_story_replays_only_within_its_bounds_and_with_its_goals() {
        let models = Vec::from_iter(NAMED.iter().filter_map(|model| Some((model, model.story()?))));
        assert_eq!(models.len(), 1);

        for (model, story) in models {
            let replays = |story: Story, bounds| story.replay_within(&Scope::new(bounds)).is_ok();
            let bounds = model.bounds;
            assert!(replays(story, bounds), "{}", model.name);

            // The report says that the recorded states may be deleted.
            let actions = story.text.lines().filter(|line| !line.trim_start().starts_with('|'));
            let text = Vec::from_iter(actions).join("\n").leak();
            assert!(replays(Story { text, ..story }, bounds), "{}", model.name);

            for smaller in [
                Bounds { max_term: 1, ..bounds },
                Bounds { elections: 1, ..bounds },
                Bounds { crashes: 0, ..bounds },
                Bounds { commands: 0, ..bounds },
                Bounds { pre_vote: false, ..bounds },
                Bounds { sync: SyncGranularity::OneWrite, ..bounds },
            ] {
                assert!(!replays(story, smaller), "{smaller:?}");
            }
            let unreached = Story { goals: &["snapshot_made"], ..story };
            let why = unreached.replay_within(&Scope::new(bounds)).unwrap_err();
            assert_eq!(why, "it does not reach the goal snapshot_made");
        }
    }
}
