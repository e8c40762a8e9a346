//! Checks the lines of all files in an order that the guards allow.
//!
//! What a guard needs of other servers stays true. So each file advances as far as it can, and if
//! all files wait, no other order would have passed. One file is the special case without a choice.

mod after_violation;
mod causes;
mod lane;
mod verdict;

use crate::event::{Event, Line};
use crate::frames::{Keep, Kind, Recent};
use crate::header::{Header, ids, join_clusters, place_of};
use crate::ignored::Ignored;
use crate::logs::Log;
use crate::monitor::{Monitor, must_be_readable};
use crate::protocol::{Departure, Protocol};
use crate::refusal::{Broken, Refusal};
use crate::report::Report;
use crate::server::{Server, Stored};
use crate::source::{Source, Unreadable};
use crate::step::Steps;
use causes::Causes;
use lane::{Current, End, Lane};
use quorate_core::{Index, ServerId, Term};
use quorate_specification::custom::Properties;
use quorate_specification::rules;
use std::collections::BTreeMap;
use std::mem;

/// The number of events between two reports of progress.
const PROGRESS: u64 = 1 << 12;

/// The options of [`audit`].
#[derive(Default)]
#[non_exhaustive]
pub struct Options<'a> {
    /// Whether the report has frames.
    pub has_frames: bool,
    /// The most steps that the frames show, 500 by default. Events that change nothing are no steps.
    pub last: Option<usize>,
    /// Formulas that must hold after each event. They need one file, in the real order.
    pub properties: Properties,
    /// Receives the number of checked events from time to time.
    pub progress: Option<&'a mut dyn FnMut(u64)>,
}

/// Checks a trace: one file with the events of all servers in their real order, or several files
/// that each have all events of some servers.
///
/// # Errors
/// Returns the first line that is no part of a trace, or why a formula cannot be evaluated.
pub fn audit(sources: Vec<Source<'_>>, options: Options<'_>) -> Result<Report, Unreadable> {
    let refused = |message| Unreadable { message, is_missing: false };
    must_be_readable(&options.properties).map_err(refused)?;
    if sources.len() > 1 && !options.properties.is_empty() {
        let why =
            "formulas with several files; expected one file with all events in their real order";
        return Err(refused(why.to_owned()));
    }
    let mut lanes: Vec<Lane<'_>> = sources.into_iter().map(Lane::new).collect();
    let mut first: Option<(Header, String)> = None;
    let mut ignored = Ignored::default();
    let mut cluster = None;
    for lane in &mut lanes {
        let mut header = lane.read(|line| {
            let mut header = Header::parse(line, ignored.clone())?;
            join_clusters(&mut cluster, header.cluster.take())?;
            Ok(header)
        })?;
        // Headers may differ in the fields that are ignored.
        if let Some(header) = &mut header {
            ignored = mem::take(&mut header.ignored);
        }
        match (header, &first) {
            (Some(header), None) => first = Some((header, lane.source.name.clone())),
            (Some(header), Some((known, name))) if header != *known => {
                let what = if header.changes == known.changes {
                    "servers or entries"
                } else {
                    "version or changes"
                };
                let why = format!("other {what} than in {name}; expected the same");
                return Err(lane.source.malformed(&why));
            }
            _ => {}
        }
    }
    let Some((header, _)) = first else {
        let mut missing: Vec<String> = lanes.iter().filter_map(Lane::gap).collect();
        missing.extend(lanes.is_empty().then(|| "there is no file".to_owned()));
        return Ok(Report { missing, is_merged: lanes.len() > 1, ..Report::default() });
    };
    Merge::new(Header { cluster, ignored, ..header }, lanes, options).run()
}

/// For each file that has stopped before its end, the rule that its current line breaks.
type Refused = BTreeMap<usize, Broken>;

/// A step outside the proved protocol, and its line.
struct Met {
    departure: Departure,
    server: ServerId,
    lane: usize,
    line: u64,
}

struct Merge<'a, 'b> {
    header: Header,
    lanes: Vec<Lane<'a>>,
    options: Options<'b>,
    protocol: Protocol,
    servers: Vec<Server>,
    /// The file that has the lines of each server.
    homes: Vec<Option<usize>>,
    causes: Causes,
    recent: Option<Recent>,
    monitor: Option<Monitor>,
    /// The first departure of each design, and those that another file may yet excuse.
    departures: Vec<Met>,
    /// The designs that no other file can excuse any more.
    certain: Vec<&'static str>,
    /// The number of events that have passed.
    passed: u64,
    report: Report,
}

impl<'a, 'b> Merge<'a, 'b> {
    fn new(header: Header, lanes: Vec<Lane<'a>>, options: Options<'b>) -> Merge<'a, 'b> {
        let protocol = Protocol::new(&header);
        let (term, log) = protocol.chosen();
        let server = |id| Server::new(id, header.configuration, Stored { term, vote: None, log });
        let servers: Vec<Server> =
            rules::members(&header.configuration).iter().map(server).collect();
        let committed = protocol.logs.last_index(log);
        let recent = options.has_frames.then(|| {
            // Each file that has a header is still at that line.
            let text = lanes.iter().find(|lane| lane.end.is_none()).map(|lane| &*lane.source.text);
            Recent::new(
                &servers,
                committed,
                text.unwrap_or_default(),
                options.last,
                lanes.len() > 1,
            )
        });
        let monitor = (!options.properties.is_empty())
            .then(|| Monitor::new(options.properties.clone(), &header, &servers, &protocol));
        let report = Report { is_merged: lanes.len() > 1, ..Report::default() };
        let homes = vec![None; servers.len()];
        Merge {
            header,
            lanes,
            options,
            protocol,
            servers,
            homes,
            causes: Causes::default(),
            recent,
            monitor,
            departures: Vec::new(),
            certain: Vec::new(),
            passed: 0,
            report,
        }
    }

    /// Advances all files as far as they can go, even after a violation in one of them. That may
    /// only follow from an earlier line of another.
    fn run(mut self) -> Result<Report, Unreadable> {
        let mut refused = Refused::new();
        loop {
            let before = self.progress();
            for lane in 0..self.lanes.len() {
                if refused.get(&lane).is_some_and(|broken| broken.is_final) {
                    continue;
                }
                refused.remove(&lane);
                match self.advance(lane) {
                    Ok(broken) => refused.extend(broken.map(|broken| (lane, broken))),
                    // A line that is no part of a trace changes nothing about a violation.
                    Err(_) if refused.values().any(|broken| broken.is_final) => {
                        self.lanes[lane].give_up();
                    }
                    Err(error) => return Err(error),
                }
            }
            if self.progress() == before && !self.stop_waiting_for_a_cause() {
                return self.judge(refused);
            }
        }
    }

    /// Lets one line pass without its cause, which no file can provide. The line of the earliest term
    /// may be the cause of the others. Returns whether a line was waiting.
    fn stop_waiting_for_a_cause(&mut self) -> bool {
        let lines = self.lanes.iter_mut().filter_map(|lane| lane.current.as_mut());
        let waiting =
            lines.filter_map(|line| Some((line.state_without_a_known_cause()?.term, line)));
        let Some((_, line)) = waiting.min_by_key(|(term, _)| *term) else { return false };
        line.needs_a_cause = false;
        true
    }

    /// Returns whether the current line of a file waits for its cause in another file.
    fn waits_for_a_cause(&mut self, lane: usize) -> bool {
        let Some(line) = &mut self.lanes[lane].current else { return false };
        let server = &self.servers[place_of(line.server)];
        let is_unexplained = |state| !self.causes.explain(server, state, &self.protocol.logs);
        let waits = line.state_without_a_known_cause().is_some_and(is_unexplained);
        line.needs_a_cause = waits;
        waits
    }

    /// Returns a value that changes whenever a step passes.
    fn progress(&self) -> (u64, u64, usize) {
        let events = self.servers.iter().map(|server| server.events).sum();
        (self.passed, events, self.lanes.iter().map(|lane| lane.steps.len()).sum())
    }

    /// Checks the lines of a file until it ends, a rule is broken, or a line waits for its cause.
    fn advance(&mut self, lane: usize) -> Result<Option<Broken>, Unreadable> {
        loop {
            if self.lanes[lane].current.is_none() {
                let Some((server, event)) = self.next_event(lane)? else { return Ok(None) };
                self.report.applies += u64::from(matches!(event, Event::Apply(..)));
                self.report.sends +=
                    u64::from(matches!(event, Event::SendVote { .. } | Event::SendAck { .. }));
                self.lanes[lane].current = Some(Current::new(server, event));
            }
            if self.waits_for_a_cause(lane) {
                return Ok(None);
            }
            if let Err(refusal) = self.perform(lane) {
                return self.lanes[lane].stop(refusal);
            }
            self.remember(lane, Keep::IfChanged);
            if let Some(line) = self.lanes[lane].current.take() {
                self.causes.note(&self.servers[place_of(line.server)], &self.protocol.logs);
            }
            self.passed += 1;
            if let Some(progress) = &mut self.options.progress
                && self.passed.is_multiple_of(PROGRESS)
            {
                progress(self.passed);
            }
        }
    }

    /// Adds the servers that the last line has named for the first time, with empty disks.
    fn admit(&mut self) {
        for id in ids(self.header.names.len()).skip(self.servers.len()) {
            let empty = Stored { term: Term::ZERO, vote: None, log: Log::default() };
            let server = Server::new(id, self.header.configuration, empty);
            self.protocol.join();
            self.recent.iter_mut().for_each(|recent| recent.join(&server));
            self.monitor.iter_mut().for_each(|monitor| monitor.join(id, &self.header));
            self.homes.push(None);
            self.servers.push(server);
        }
    }

    fn next_event(&mut self, place: usize) -> Result<Option<(ServerId, Event)>, Unreadable> {
        let (server, event) = loop {
            let line = self.lanes[place].read(|text| Line::parse(text, &mut self.header))?;
            self.admit();
            let lane = &mut self.lanes[place];
            match line {
                None => return Ok(None),
                Some(Line::RepeatedHeader) => {}
                Some(Line::Event(server, event)) => break (Some(server), Some(event)),
                Some(Line::End(server)) => {
                    if lane.source.advance()? {
                        let why =
                            "a line after the end mark; expected each trace in a file of its own";
                        return Err(lane.source.malformed(why));
                    }
                    lane.end = Some(End::Marked);
                    break (server, None);
                }
            }
        };
        let Some(server) = server else { return Ok(None) };
        let home = *self.homes[place_of(server)].get_or_insert(place);
        if home != place {
            let (name, other) = (self.header.name(server), &self.lanes[home].source.name);
            let expected = "the files of one run, and all lines of a server in one of them, \
                            even after a restart";
            let why = format!("server: {name:?}, as in {other}; expected {expected}");
            return Err(self.lanes[place].source.malformed(&why));
        }
        Ok(event.map(|event| (server, event)))
    }

    /// Performs what remains of the current line of a file.
    fn perform(&mut self, lane: usize) -> Result<(), Refusal> {
        let Lane { source, current: Some(current), steps, .. } = &mut self.lanes[lane] else {
            return Ok(());
        };
        let Current { server, kind, .. } = *current;
        let line = source.line;

        let last = current.event.as_ref().and_then(Event::snapshot);
        let snapshot = last.map(|last| self.protocol.snapshot(server, last)).transpose()?;
        let declared = current.event.as_ref().and_then(Event::snapshot_configuration);
        if let (Some(entries), Some(declared)) = (snapshot, declared) {
            self.protocol.must_have_voters(server, entries, declared)?;
        }
        if let Some(event) = current.event.take() {
            let snapshot = snapshot.unwrap_or_default();
            let logs = &mut self.protocol.logs;
            let taken = self.servers[place_of(server)].take(event, line, snapshot, logs, steps);
            taken.inspect_err(|_| *steps = Steps::default())?;
        }

        while let Some(step) = self.lanes[lane].steps.first() {
            if let Some(departure) = self.protocol.perform(server, step)? {
                self.note(Met { departure, server, lane, line });
            }
            self.lanes[lane].steps.pop();
        }

        let Some(monitor) = &mut self.monitor else { return Ok(()) };
        monitor.check(&self.servers[place_of(server)], kind == Kind::Restart, &self.protocol)
    }

    fn note(&mut self, met: Met) {
        let (design, _) = met.departure.design();
        if self.certain.contains(&design) {
            return;
        }
        if !(self.report.is_merged && met.departure.may_be_excused()) {
            self.certain.push(design);
        }
        self.departures.push(met);
    }

    fn committed(&self) -> Index {
        self.protocol.logs.last_index(self.protocol.chosen().1)
    }

    /// Offers the current line of a file as a step of the page.
    fn remember(&mut self, lane: usize, keep: Keep) {
        let committed = self.committed();
        let Some(recent) = &mut self.recent else { return };
        let Lane { source, current: Some(current), .. } = &self.lanes[lane] else { return };
        let server = &self.servers[place_of(current.server)];
        recent.push(source, current.kind, keep, server, committed, &self.protocol.logs);
    }
}
