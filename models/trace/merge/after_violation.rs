//! Reads the rest of all files after a violation, and gives their claims to the search for `harm`.

use super::Merge;
use super::lane::{Current, Lane};
use crate::event::Event;
use crate::harm::Claims;
use crate::header::place_of;
use crate::refusal::{APPLIED_IN_ORDER, Refusal};
use crate::report::Harm;
use crate::source::Unreadable;

/// The end of one turn of a file.
enum Turn {
    /// It has read its last line.
    Ended,
    /// Its line needs a snapshot that no server has committed yet, or cannot be followed.
    Stuck,
    /// Its line shows this harm.
    Harmful(String),
}

impl Merge<'_, '_> {
    /// Sets the harm in the report, or whether the search has read all lines.
    pub(super) fn search_harm(&mut self) -> Result<(), Unreadable> {
        // This rule is the only one that is a harm itself, and leaves no step.
        if let Some(found) = self.report.violation.as_ref()
            && found.rule == APPLIED_IN_ORDER
            && !found.is_formula
        {
            let what = found.why.clone();
            self.report.harm = Some(Harm { what, file: found.file.clone(), line: found.line });
            return Ok(());
        }

        let mut claims = self.protocol.claims();
        let mut open = Vec::from_iter(0..self.lanes.len());
        let lines = |lanes: &[Lane<'_>]| lanes.iter().map(|lane| lane.source.line).sum::<u64>();
        loop {
            let before = lines(&self.lanes);
            for lane in std::mem::take(&mut open) {
                match self.follow(lane, &mut claims)? {
                    Turn::Ended => {}
                    Turn::Stuck => open.push(lane),
                    Turn::Harmful(what) => {
                        let source = &self.lanes[lane].source;
                        let what = self.header.with_names(&what);
                        let file = source.name.clone();
                        self.report.harm = Some(Harm { what, file, line: source.line });
                        return Ok(());
                    }
                }
            }
            if lines(&self.lanes) == before {
                let is_whole = self.lanes.iter().all(|lane| lane.gap().is_none());
                self.report.is_harmless = open.is_empty() && is_whole;
                return Ok(());
            }
        }
    }

    /// Adds the claims of one file, as far as that is possible.
    fn follow(&mut self, lane: usize, claims: &mut Claims) -> Result<Turn, Unreadable> {
        loop {
            if let Some(turn) = self.follow_line(lane, claims) {
                return Ok(turn);
            }
            self.lanes[lane].current = None;
            let Some((server, event)) = self.next_event(lane)? else { return Ok(Turn::Ended) };
            self.lanes[lane].current = Some(Current::new(server, event));
        }
    }

    /// Adds the claims of the current line. Returns `None` if the next one can follow.
    fn follow_line(&mut self, lane: usize, claims: &mut Claims) -> Option<Turn> {
        let Lane { source, current, steps, .. } = &mut self.lanes[lane];
        let Current { server, event, is_lost, .. } = current.as_mut()?;
        let logs = &mut self.protocol.logs;

        let last = event.as_ref().and_then(Event::snapshot);
        let snapshot = last.map_or(Some(Default::default()), |last| claims.snapshot(last, logs));
        let (Some(snapshot), false) = (snapshot, *is_lost) else { return Some(Turn::Stuck) };

        if let Some(event) = event.take() {
            let is_restart = matches!(event, Event::Restart(_));
            match self.servers[place_of(*server)].take(event, source.line, snapshot, logs, steps) {
                Err(Refusal::Broken(broken)) if broken.rule == APPLIED_IN_ORDER => {
                    return Some(Turn::Harmful(broken.why));
                }
                // A restart has the whole state, so it needs no explanation here.
                Ok(()) | Err(Refusal::Broken(_)) => {}
                Err(Refusal::Unsupported(_)) if is_restart => {}
                Err(_) => {
                    *is_lost = true;
                    return Some(Turn::Stuck);
                }
            }
        }

        while let Some(step) = steps.pop() {
            if let Err(what) = claims.add(*server, &step, logs) {
                return Some(Turn::Harmful(what));
            }
        }
        None
    }
}
