//! Methods that only programs of earlier releases call.

use crate::{History, ServerStep, State};
use quorate_core::{AbstractAction, Event};

impl History {
    /// Records the events of a step. `state` is the state after it.
    ///
    /// Without the state before the step, it must trust the commits that the core reports.
    #[doc(hidden)]
    pub fn note(&mut self, state: &State, step: &ServerStep) {
        self.note_elections(state, step);
        for event in &step.effects.events {
            if let Event::Performed(AbstractAction::Commit { term, index, .. }) = event {
                self.note_commit(state, *term, *index);
            }
        }
    }
}
