//! A lane: one server's inputs, in the order in which the audit replays them.

use crate::alone::Alone;
use crate::applied::AppliedEntries;
use crate::recording::reader::{Beginning, Event, Recording, Unreadable};
use crate::recording::record::Reason;
use crate::replica::Replica;
use crate::report::{Coverage, RecordedViolation};
use crate::run::Run;
use crate::stop::Stop;
use quorate_core::{Envelope, Index, Term};
use quorate_specification::Violation;

/// The number of events that a lane replays before the next lane continues. If the servers stay
/// close together, the checks compare shorter logs.
const BURST: usize = 16;

/// The recording of one server, and the replayed part.
#[derive(Debug)]
pub(crate) struct Lane {
    pub(crate) recording: Recording,
    pub(crate) coverage: Coverage,
    /// The server may have sent messages of earlier terms without a record.
    pub(crate) known_since: Term,
}

/// The state of a lane after some events.
#[derive(Debug)]
pub(crate) enum Pause {
    /// More events may follow.
    Ready,
    /// The next input is a message that is not in flight.
    Waiting(Envelope<()>),
    /// Inputs are missing before the next event.
    Gap,
    /// The recording has ended.
    Ended,
}

impl Lane {
    pub(crate) const fn new(recording: Recording) -> Lane {
        let coverage = Coverage::new(recording.server);
        Lane { recording, coverage, known_since: Term::ZERO }
    }

    /// Replays some events. Returns [`Pause::Ready`] after at least one event.
    ///
    /// # Errors
    /// If the recording cannot be read, or a property is violated.
    pub(crate) fn replay(
        &mut self,
        run: &mut Run,
        applied: &mut AppliedEntries,
        observe: &mut dyn FnMut(&mut Run),
    ) -> Result<Pause, Stop<RecordedViolation>> {
        for place in 0..BURST {
            let replayed = self.replay_event(run, applied);
            observe(run);
            match replayed.map_err(|stop| stop.locate(|violation| self.locate(violation)))? {
                Pause::Ready => {}
                pause if place == 0 => return Ok(pause),
                _ => break,
            }
        }
        Ok(Pause::Ready)
    }

    /// Replays the server alone, as [`Alone::replay_until`] does.
    pub(crate) fn replay_alone(
        &mut self,
        replica: &mut Replica,
        committed: Index,
        applied: &mut AppliedEntries,
    ) -> Result<bool, Stop<RecordedViolation>> {
        let mut alone = Alone::new(&mut self.recording, replica);
        let replayed = alone.replay_until(committed, applied);
        self.coverage.skipped += alone.inputs;

        let input = self.coverage.inputs + self.coverage.skipped;
        let locate = |violation| RecordedViolation { input, ..self.locate(violation) };
        replayed.map_err(|stop| stop.locate(locate))
    }

    /// Replays the next event, if it is possible.
    fn replay_event(
        &mut self,
        run: &mut Run,
        applied: &mut AppliedEntries,
    ) -> Result<Pause, Stop<Violation>> {
        let id = self.recording.server;
        match self.recording.peek()? {
            None => return Ok(Pause::Ended),
            Some(Event::Begin(beginning)) => {
                if run.replica(id).has_gap_before(beginning) {
                    return Ok(Pause::Gap);
                }
                let Beginning { reason, state, parameters, .. } = &**beginning;
                match reason {
                    Reason::Start => {
                        run.restart(state)?;
                        // It may have run without a recorder, and changed nothing on its disk.
                        self.known_since = state.current_term.next().unwrap_or(state.current_term);
                    }
                    Reason::Continued | Reason::Gap => run.compare(state)?,
                }
                run.set_parameters(id, *parameters);
                self.coverage.starts += u64::from(*reason == Reason::Start);
            }
            Some(Event::Before(summary)) => run.compare_summary(id, summary)?,
            Some(Event::Input(input, version)) => {
                if let Some(message) = run.missing(input) {
                    return Ok(Pause::Waiting(message.clone()));
                }
                if let Some(absent) = run.unrecorded_member(input) {
                    let path = self.recording.file().into();
                    let why = format!("no recording of {absent}, which joins the cluster here");
                    return Err(Unreadable { path, why, is_missing: true }.into());
                }
                self.coverage.inputs += 1;
                run.step(id, input, *version)?;
            }
        }
        // A resumed run does not know what a server had applied before its last restart.
        let state = run.state(id);
        applied.check(state)?;
        (self.coverage.term, self.coverage.last_index) =
            (state.current_term, state.log.last_index().0);
        self.recording.advance();
        Ok(Pause::Ready)
    }

    /// Ends the lane, and returns its coverage.
    pub(crate) fn into_coverage(mut self) -> Coverage {
        if self.recording.has_gap {
            self.coverage.missing.push("the end, because the recorder has failed".to_owned());
        }
        self.coverage
    }

    /// Returns the report on a violation by the last event.
    pub(crate) fn locate(&self, violation: Violation) -> RecordedViolation {
        let Coverage { server, inputs, .. } = self.coverage;
        RecordedViolation { violation, server, input: inputs, place: self.recording.place() }
    }
}
