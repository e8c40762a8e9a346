//! Refuses a written start whose logs contradict its terms.
//!
//! A search from such a start can elect a second leader of one term, and report that as possible.
//! The rule is necessary for a start to arise, but not sufficient.

use quorate_cluster::Cluster;
use quorate_core::Index;
use quorate_specification::rules::{configuration_at, has_majority};

/// Fails if a log has an entry of a term that no majority has reached, so that nobody has won it.
pub(super) fn must_have_had_elections(start: &Cluster) -> Result<(), String> {
    for server in &start.servers {
        let state = &server.state;
        let mut previous_term = state.log.snapshot().last.term;

        for (index, entry) in state.log.indexed_entries() {
            let term = entry.term;
            if term == previous_term {
                continue;
            }
            previous_term = term;

            // The leader's log ended before the first entry of its term when it was elected.
            let voters = configuration_at(state, Index(index.0 - 1));
            let has_reached = |id| start.server(id).is_some_and(|it| it.state.current_term >= term);
            if !has_majority(voters, has_reached) {
                return Err(format!(
                    "{} has an entry of term {term}, but no majority has reached that term; give \
                     the voters of that election term={term} or more, and vote= if they stay in \
                     that term",
                    state.id
                ));
            }
        }
    }
    Ok(())
}
