//! Replays one server in isolation from the others.
//!
//! A server that is replayed alone receives the messages of its recording, without proof that they
//! were sent. Its steps are the same as in the whole cluster, apart from the numbering of commands.
//!
//! **A loss of durable data never passes, although most properties need all servers.** A restart
//! must keep what was durable, and [no committed entry may change](crate::applied). Both rules rely
//! on the replay, so it also ends at a failed assertion, or at another term or index than recorded.

use crate::applied::AppliedEntries;
use crate::input::{RecordedInput, without_commands};
use crate::part::{is_bare_heartbeat_of, part_of};
use crate::recording::reader::{Event, Recording, Unreadable};
use crate::replica::Replica;
use crate::restore;
use crate::stop::Stop;
use quorate_cluster::Envelope;
use quorate_core::{Index, Message, Role, Term};
use quorate_specification::{ASSERTIONS, Violation};

/// A server that is replayed alone.
#[derive(Debug)]
pub(crate) struct Alone<'a> {
    recording: &'a mut Recording,
    replica: &'a mut Replica,
    /// The number of replayed inputs.
    pub(crate) inputs: u64,
}

impl<'a> Alone<'a> {
    /// Continues a recording from a state.
    pub(crate) const fn new(recording: &'a mut Recording, replica: &'a mut Replica) -> Alone<'a> {
        Alone { recording, replica, inputs: 0 }
    }

    /// Replays the next event. Returns the sent messages, or `None` at the end.
    ///
    /// # Errors
    /// If the recording cannot be read, or the event is impossible.
    fn advance(&mut self) -> Result<Option<Vec<Envelope>>, Stop<Violation>> {
        self.recording.peek()?;
        let Some(event) = self.recording.advance() else { return Ok(None) };
        match event {
            Event::Before(summary) if summary.has_numbers_of(&self.replica.server.state) => {}
            Event::Before(summary) => self.replica.compare_summary(&summary, &mut Vec::new())?,
            Event::Begin(beginning) => {
                self.replica.compare_durable(&beginning)?;
                *self.replica = restore::replica(&beginning.state, beginning.parameters);
            }
            Event::Input(input, version) => {
                self.inputs += 1;
                let input = version.translate(&self.replica.server.state, input.without_content());
                let result = self.replica.step(input);
                let result = result.map_err(|why| Violation { property: ASSERTIONS, why })?;
                return Ok(result.step.map(|step| step.effects.send));
            }
        }
        Ok(Some(Vec::new()))
    }

    /// Replays until the server learns that an index is committed. Returns whether it has, before
    /// the end of its recording.
    ///
    /// # Errors
    /// If the recording cannot be read, or breaks a rule.
    pub(crate) fn replay_until(
        &mut self,
        committed: Index,
        applied: &mut AppliedEntries,
    ) -> Result<bool, Stop<Violation>> {
        loop {
            applied.check(&self.replica.server.state)?;

            let is_told = |input: &RecordedInput| {
                let RecordedInput::Receive(envelope) = input else { return false };
                matches!(&envelope.message, Message::AppendEntries { commit_index, .. }
                    if *commit_index >= committed)
            };
            let next = self.recording.peek()?;
            let learns = matches!(next, Some(Event::Input(input, _)) if is_told(input));
            if learns || self.replica.server.state.commit_index >= committed {
                return Ok(true);
            }
            if self.advance()?.is_none() {
                return Ok(false);
            }
        }
    }

    /// Replays until the server sends a message. Returns whether it does, or may have done so while
    /// inputs were not recorded.
    ///
    /// # Errors
    /// If the recording cannot be read.
    pub(crate) fn may_send(
        &mut self,
        message: &quorate_core::Envelope<()>,
    ) -> Result<bool, Unreadable> {
        let term = term_of(message);
        // A server never returns to a term before the durable one.
        while self.replica.server.state.durable.term <= term {
            let next = self.recording.peek()?;
            let is_gap = matches!(next, Some(Event::Begin(it)) if self.replica.has_gap_before(it));
            let is_asked = matches!(next, Some(Event::Input(input, _)) if asks_for(input, message));
            if is_gap || (is_asked && self.is_candidate_of(term)) {
                return Ok(true);
            }
            let sent = match self.advance() {
                Ok(Some(sent)) => sent,
                // The audit reports a violation when it replays the rest of this recording.
                Ok(None) | Err(Stop::Violation(_)) => return Ok(true),
                Err(Stop::Unreadable(error)) => return Err(error),
            };
            let is_it = |sent| {
                without_commands(sent) == *message
                    || part_of(sent, message).is_some()
                    || is_bare_heartbeat_of(sent, message)
            };
            if sent.iter().any(is_it) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn is_candidate_of(&self, term: Term) -> bool {
        let state = &self.replica.server.state;
        state.current_term == term && matches!(state.role, Role::Candidate(_))
    }
}

/// Returns whether the runtime of a candidate may answer an input with a copy of this message: it is
/// a vote request, and the input is its receiver's request for a pre-vote.
fn asks_for(input: &RecordedInput, message: &quorate_core::Envelope<()>) -> bool {
    let RecordedInput::Receive(asked) = input else { return false };
    asked.from == message.to
        && matches!(asked.message, Message::RequestPreVote { .. })
        && matches!(message.message, Message::RequestVote { .. })
}

/// Returns the term in which a server sends a message.
pub(crate) fn term_of(message: &quorate_core::Envelope<()>) -> Term {
    match &message.message {
        Message::StaleTerm { current, .. } | Message::PreVoteGranted { current, .. } => *current,
        _ => message.term,
    }
}
