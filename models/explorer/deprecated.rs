//! The items of earlier releases that have been replaced.

use crate::search::Search;
use crate::target::Target;
use quorate_specification::Goal;

impl Search {
    /// Returns the goal of a search from [`Search::parse`].
    ///
    /// # Panics
    /// If [`Search::new`] has created the search, with another target than a goal.
    #[deprecated(note = "use `target`")]
    pub const fn goal(&self) -> &'static Goal {
        match self.target() {
            Target::Goal(goal) => goal,
            Target::Situation(_) => panic!("this search has no goal; use `target`"),
        }
    }
}

#[test]
#[expect(deprecated, reason = "it tests the deprecated name")]
fn a_parsed_search_has_its_goal() {
    let search = Search::parse(&format!("leader_elected\n{}", crate::NEW_RUN)).expect("a search");
    assert_eq!(search.goal().name, "leader_elected");
}
