//! Election events, from which a server's log messages are produced.
//!
//! The driver must not print these messages itself: a pipe without a reader would block the server.
//! It therefore puts events into a bounded queue, and another thread takes them. A full queue drops
//! events and counts them.

use quorate_core::{
    AbstractAction, Effects, Event, Refusal, Role, ServerId, State, StepDown, Term,
};

/// The capacity of the queue.
pub(crate) const CAPACITY: usize = 256;

/// A noteworthy event of a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ServerEvent {
    /// The server performs an abstract action of an election: it starts one, votes or wins.
    Performs(AbstractAction),
    /// The server is a follower in a new term, or of a new leader.
    Follows {
        /// The term.
        term: Term,
        /// The leader of that term, if it is known.
        leader: Option<ServerId>,
    },
    /// The server stopped leading.
    SteppedDown {
        /// The current term.
        term: Term,
        /// The reason.
        reason: StepDown,
    },
    /// The server refused a message.
    Refused {
        /// The sender that the message names.
        from: ServerId,
        /// The reason.
        reason: Refusal,
    },
}

/// A reason for which the runtime, and not the core, changes the leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ElectionCause {
    /// This follower has given up its leader, whose process has exited.
    LeaderExited(ServerId),
    /// This leader hands over to that server, because its full log gets no snapshot.
    LogIsStuck(ServerId),
}

/// The events that no thread has taken yet.
#[derive(Debug, Default)]
pub(crate) struct EventQueue {
    events: Vec<ServerEvent>,
    lost: u64,
}

impl EventQueue {
    /// Moves events into the queue. Returns whether there were any.
    pub(crate) fn add(&mut self, new: &mut Vec<ServerEvent>) -> bool {
        let has_new = !new.is_empty();
        let room = CAPACITY.saturating_sub(self.events.len());
        self.lost += new.len().saturating_sub(room) as u64;
        self.events.extend(new.drain(..).take(room));
        has_new
    }

    /// Takes all events, and the number of those that were dropped.
    pub(crate) fn take(&mut self) -> (Vec<ServerEvent>, u64) {
        (std::mem::take(&mut self.events), std::mem::take(&mut self.lost))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.events.is_empty() && self.lost == 0
    }
}

/// Derives events from the steps of the core.
pub(crate) struct EventRecorder {
    /// The term and its leader after the last step.
    leadership: (Term, Option<ServerId>),
    /// Events that are not published yet.
    pub(crate) events: Vec<ServerEvent>,
}

impl EventRecorder {
    pub(crate) fn new<C>(state: &State<C>) -> EventRecorder {
        let leadership = (state.current_term, state.leader_hint());
        EventRecorder { leadership, events: Vec::new() }
    }

    /// Records the events of one step.
    pub(crate) fn record<C>(&mut self, state: &State<C>, effects: &Effects<C>) {
        let term = state.current_term;
        for event in &effects.events {
            match event {
                Event::Performed(action @ AbstractAction::BecomeLeader { .. }) => {
                    self.events.push(ServerEvent::Performs(*action));
                }
                Event::Performed(_) | Event::ChangeRefused(_) => {}
                Event::SteppedDown(why) => {
                    self.events.push(ServerEvent::SteppedDown { term, reason: *why });
                }
                Event::Refused { from, why } => {
                    self.events.push(ServerEvent::Refused { from: *from, reason: *why });
                }
            }
        }

        let leader = state.leader_hint();
        let leadership = (term, leader);
        let stepped_down =
            effects.events.iter().any(|event| matches!(event, Event::SteppedDown(_)));
        // `SteppedDown` already says that there is no leader.
        let has_changed = leadership != self.leadership && !(stepped_down && leader.is_none());
        self.leadership = leadership;

        let action = effects.write.as_ref().map(|write| write.action);
        match action {
            Some(
                action
                @ (AbstractAction::BecomeCandidate { .. } | AbstractAction::GrantVote { .. }),
            ) => self.events.push(ServerEvent::Performs(action)),
            // A new leader has recorded `BecomeLeader`.
            _ if has_changed && matches!(state.role, Role::Follower(_)) => {
                self.events.push(ServerEvent::Follows { term, leader });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_core::{Configuration, Input, Parameters, ServerSet, step_into};

    #[test]
    fn election_is_recorded_once() {
        let id = ServerId::new(1).unwrap();
        let single = Configuration::new(ServerSet::only(id)).unwrap();
        let mut state = State::<u8>::new(id, single);
        let (mut recorder, mut effects) = (EventRecorder::new(&state), Effects::default());
        let inputs = [
            Input::ElectionTimeout,
            Input::Persisted(1),
            Input::Persisted(1),
            Input::ElectionTimeout,
        ];
        for input in inputs {
            step_into(&Parameters::default(), &mut state, input, &mut effects);
            recorder.record(&state, &effects);
            effects.clear();
        }
        let term = Term(1);
        let expected = [
            ServerEvent::Performs(AbstractAction::BecomeCandidate { server: id, term }),
            ServerEvent::Performs(AbstractAction::BecomeLeader {
                server: id,
                term,
                votes: ServerSet::only(id),
            }),
        ];
        assert_eq!(recorder.events, expected);
    }

    #[test]
    fn full_queue_keeps_the_oldest_events_and_counts_the_others() {
        let mut queue = EventQueue::default();
        let event = |term| ServerEvent::Follows { term: Term(term), leader: None };
        for round in 0..3 {
            assert!(queue.add(&mut (0..100).map(|n| event(round * 100 + n)).collect()));
        }
        assert!(!queue.add(&mut Vec::new()) && !queue.is_empty());
        let (taken, lost) = queue.take();
        assert_eq!((taken.len(), taken.last(), lost), (CAPACITY, Some(&event(255)), 44));
        assert!(queue.is_empty());
    }
}
