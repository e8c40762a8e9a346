//! Checks the lines of all files in an order that the guards allow.
//!
//! What a guard needs of other servers stays true. So each file advances as far as it can, and if
//! all files wait, no other order would have passed. One file is the special case without a choice.

use crate::event::{Base, Event, Line};
use crate::frames::{Recent, label};
use crate::header::{Header, ids, place_of};
use crate::integers::exact;
use crate::logs::Log;
use crate::monitor::{Monitor, must_be_readable};
use crate::protocol::Protocol;
use crate::refusal::{Broken, Refusal};
use crate::report::{Finding, Report, ServerSummary};
use crate::server::{Server, Stored};
use crate::source::{Source, Unreadable};
use crate::step::Step;
use quorate_cluster::cold_sort;
use quorate_core::{Index, ServerId, Term};
use quorate_specification::custom::Properties;
use std::collections::{BTreeSet, VecDeque};

/// The number of events between two reports of progress.
const PROGRESS: u64 = 1 << 12;

/// The options of [`audit`].
#[derive(Default)]
#[non_exhaustive]
pub struct Options<'a> {
    /// Whether the report has frames.
    pub has_frames: bool,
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
    let mut unknown_fields = BTreeSet::new();
    for lane in &mut lanes {
        let mut header = lane.read(Header::parse)?;
        // Headers may differ in the fields that are ignored.
        header.iter_mut().for_each(|header| unknown_fields.append(&mut header.unknown_fields));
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
    Merge::new(Header { unknown_fields, ..header }, lanes, options).run()
}

/// The reason why a file has no further lines.
enum End {
    Marked,
    /// The file is cut short, or has a line that is not supported.
    Early(String),
}

/// A line that has not passed yet.
struct Current {
    server: ServerId,
    label: &'static str,
    is_restart: bool,
    /// The event, until it is translated into steps.
    event: Option<Event>,
}

/// A file, and the progress in it.
struct Lane<'a> {
    source: Source<'a>,
    current: Option<Current>,
    steps: VecDeque<Step>,
    end: Option<End>,
}

impl<'a> Lane<'a> {
    fn new(source: Source<'a>) -> Lane<'a> {
        Lane { source, current: None, steps: VecDeque::new(), end: None }
    }

    /// Parses the next line, unless the file ends.
    fn read<T>(
        &mut self,
        parse: impl FnOnce(&str) -> Result<T, Refusal>,
    ) -> Result<Option<T>, Unreadable> {
        if self.end.is_some() {
            return Ok(None);
        }
        if !self.source.advance()? {
            let why = format!(r#"{} ends without the mark {{"event":"end"}}"#, self.source.name);
            self.end = Some(End::Early(why));
            return Ok(None);
        }
        let parsed = parse(&exact(&self.source.text));
        match parsed {
            Ok(line) => Ok(Some(line)),
            Err(refusal) => self.stop(refusal).map(|_| None),
        }
    }

    /// Ends the file at its current line, unless that only breaks a rule.
    fn stop(&mut self, refusal: Refusal) -> Result<Option<Broken>, Unreadable> {
        let why = match refusal {
            Refusal::Broken(broken) => return Ok(Some(broken)),
            Refusal::Malformed(why) => return Err(self.source.malformed(&why)),
            Refusal::Unsupported(why) => format!("{}: {why}", self.source.place()),
            Refusal::Unfinished => {
                let why = "an unfinished object; expected one whole JSON object in each line";
                let (error, place) = (self.source.malformed(why), self.source.place());
                if self.source.advance()? {
                    return Err(error);
                }
                format!("{place}: the file ends within this line")
            }
        };
        (self.end, self.current) = (Some(End::Early(why)), None);
        Ok(None)
    }

    fn gap(&self) -> Option<String> {
        if let Some(End::Early(why)) = &self.end { Some(why.clone()) } else { None }
    }
}

struct Merge<'a, 'b> {
    header: Header,
    lanes: Vec<Lane<'a>>,
    options: Options<'b>,
    protocol: Protocol,
    servers: Vec<Server>,
    /// The file that has the lines of each server.
    homes: Vec<Option<usize>>,
    recent: Option<Recent>,
    monitor: Option<Monitor>,
    /// The number of events that have passed.
    passed: u64,
    report: Report,
}

impl<'a, 'b> Merge<'a, 'b> {
    fn new(header: Header, lanes: Vec<Lane<'a>>, options: Options<'b>) -> Merge<'a, 'b> {
        let protocol = Protocol::new(&header);
        let (term, log) = protocol.chosen();
        let server = |id| Server::new(id, header.configuration, Stored { term, vote: None, log });
        let servers: Vec<Server> = header.configuration.members().iter().map(server).collect();
        let committed = protocol.logs.last_index(log);
        let recent = options.has_frames.then(|| Recent::new(&servers, committed));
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
            recent,
            monitor,
            passed: 0,
            report,
        }
    }

    fn run(mut self) -> Result<Report, Unreadable> {
        loop {
            let (before, mut waiting) = (self.progress(), Vec::new());
            for lane in 0..self.lanes.len() {
                match self.advance(lane)? {
                    Some(broken) if broken.is_final => {
                        self.report.violation = self.explain(lane, broken, true);
                        return Ok(self.finish());
                    }
                    broken => waiting.extend(broken.map(|broken| (lane, broken))),
                }
            }
            if self.progress() == before {
                self.judge(waiting)?;
                return Ok(self.finish());
            }
        }
    }

    /// Returns a value that changes whenever a step passes.
    fn progress(&self) -> (u64, u64, usize) {
        let events = self.servers.iter().map(|server| server.events).sum();
        (self.passed, events, self.lanes.iter().map(|lane| lane.steps.len()).sum())
    }

    /// Checks the lines of a file until it ends or a rule is broken.
    fn advance(&mut self, lane: usize) -> Result<Option<Broken>, Unreadable> {
        loop {
            if self.lanes[lane].current.is_none() {
                let Some((server, event)) = self.next_event(lane)? else { return Ok(None) };
                self.report.applies += u64::from(matches!(event, Event::Apply(..)));
                self.report.sends +=
                    u64::from(matches!(event, Event::SendVote { .. } | Event::SendAck { .. }));
                let (label, is_restart) = (label(&event), matches!(event, Event::Restart(_)));
                self.lanes[lane].current =
                    Some(Current { server, label, is_restart, event: Some(event) });
            }
            if let Err(refusal) = self.perform(lane) {
                return self.lanes[lane].stop(refusal);
            }
            self.remember(lane);
            self.lanes[lane].current = None;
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
        let line = self.lanes[place].read(|text| Line::parse(text, &mut self.header))?;
        self.admit();
        let lane = &mut self.lanes[place];
        let (server, event) = match line {
            None => return Ok(None),
            Some(Line::Event(server, event)) => (Some(server), Some(event)),
            Some(Line::End(server)) => {
                if lane.source.advance()? {
                    let why = "a line after the end mark; expected each trace in a file of its own";
                    return Err(lane.source.malformed(why));
                }
                lane.end = Some(End::Marked);
                (server, None)
            }
        };
        let Some(server) = server else { return Ok(None) };
        let home = *self.homes[place_of(server)].get_or_insert(place);
        if home != place {
            let (name, other) = (self.header.name(server), &self.lanes[home].source.name);
            let expected = "the files of one run, and all lines of a server in one of them";
            let why = format!("server: {name:?}, as in {other}; expected {expected}");
            return Err(self.lanes[place].source.malformed(&why));
        }
        Ok(event.map(|event| (server, event)))
    }

    /// Performs what remains of the current line of a file.
    fn perform(&mut self, lane: usize) -> Result<(), Refusal> {
        let Lane { current: Some(current), steps, .. } = &mut self.lanes[lane] else {
            return Ok(());
        };
        let mut snapshot = Log::default();
        if let Some(Event::State(state) | Event::Restart(state)) = &current.event
            && let Base::Snapshot(last) = state.base
        {
            snapshot = self.protocol.snapshot(current.server, last)?;
        }
        if let Some(event) = current.event.take() {
            let server = &mut self.servers[place_of(current.server)];
            let taken = server.take(event, snapshot, &mut self.protocol.logs, steps);
            taken.inspect_err(|_| steps.clear())?;
        }
        while let Some(step) = steps.front() {
            self.protocol.perform(current.server, step)?;
            steps.pop_front();
        }
        let Some(monitor) = &mut self.monitor else { return Ok(()) };
        monitor.check(&self.servers[place_of(current.server)], current.is_restart, &self.protocol)
    }

    fn committed(&self) -> Index {
        self.protocol.logs.last_index(self.protocol.chosen().1)
    }

    /// Makes a frame of the current line of a file.
    fn remember(&mut self, lane: usize) {
        let Some(mut recent) = self.recent.take() else { return };
        if let Lane { source, current: Some(Current { server, label, .. }), .. } = &self.lanes[lane]
        {
            recent.push(source, label, &self.servers[place_of(*server)], self.committed());
        }
        self.recent = Some(recent);
    }

    /// Describes the rule that the current line of a file breaks.
    fn explain(&mut self, lane: usize, mut broken: Broken, is_shown: bool) -> Option<Finding> {
        if is_shown {
            self.remember(lane);
        }
        let Lane { source, current, steps, .. } = &self.lanes[lane];
        let server = current.as_ref()?.server;
        if let Some(step) = steps.front() {
            self.protocol.explains = true;
            if let Err(Refusal::Broken(exact)) = self.protocol.perform(server, step) {
                broken = exact;
            }
            broken.why = format!("{server} {}, but {}", step.describe(), broken.why);
        }
        Some(Finding {
            is_formula: steps.is_empty() && self.options.properties.contains(&broken.rule),
            rule: broken.rule,
            why: self.header.with_names(&broken.why) + &broken.quoted,
            server: self.header.name(server).to_owned(),
            file: source.name.clone(),
            line: source.line,
        })
    }

    /// Gives the verdict when no file can advance. Lines that wait are a violation only if no
    /// missing line could have let them pass.
    fn judge(&mut self, mut waiting: Vec<(usize, Broken)>) -> Result<(), Unreadable> {
        // The cause is most likely in the earliest term, whose followers wait for their leader.
        cold_sort(&mut waiting, |(lane, _)| {
            let Lane { current, steps, .. } = &self.lanes[*lane];
            let term = current.as_ref().map(|line| self.servers[place_of(line.server)].memory.term);
            (term, !matches!(steps.front(), Some(Step::Lead { .. } | Step::Commit { .. })))
        });
        let mut missing: Vec<String> = self.lanes.iter().filter_map(Lane::gap).collect();
        let is_late = |(lane, _): &(usize, Broken)| {
            let line = self.lanes[*lane].current.as_ref();
            line.is_some_and(|line| self.servers[place_of(line.server)].may_begin_late())
        };
        if self.protocol.leaders == 0 && !waiting.is_empty() && waiting.iter().all(is_late) {
            missing.push("the trace begins in the middle of a run, after an election".into());
        }
        let mut findings = Vec::new();
        for (lane, broken) in &waiting {
            findings.extend(self.explain(*lane, broken.clone(), findings.is_empty()));
        }
        // The rest of a file that waits can release no line, but it shows which servers it has.
        for (lane, _) in waiting {
            while self.next_event(lane)?.is_some() {}
        }
        let present = self.homes.iter().flatten().count();
        if self.report.is_merged || (present == 1 && !findings.is_empty()) {
            let voters = self.header.voters.iter().copied();
            let absent = voters.filter(|voter| self.homes[place_of(*voter)].is_none());
            missing.extend(
                absent.map(|id| self.header.with_names(&format!("no file has a line of {id}"))),
            );
        }
        if missing.is_empty() && !findings.is_empty() {
            self.report.violation = Some(findings.remove(0));
        } else if missing.is_empty() && self.protocol.leaders == 0 {
            missing.push("no server becomes leader, so the trace shows next to nothing".into());
        }
        (self.report.missing, self.report.waiting) = (missing, findings);
        Ok(())
    }

    fn finish(self) -> Report {
        let logs = &self.protocol.logs;
        let summary = |server: &Server| ServerSummary {
            name: self.header.name(server.id).to_owned(),
            events: server.events,
            restarts: server.restarts,
            term: server.memory.term.0,
            last_index: logs.last_index(server.memory.log).0,
        };
        let found = self.report.violation.as_ref();
        let frames = self.recent.as_ref().map(|recent| recent.frames(&self.header, logs, found));
        Report {
            is_direct: !self.protocol.is_proved(self.report.is_merged),
            changes: self.header.changes,
            leaders: self.protocol.leaders,
            committed: self.committed().0,
            servers: self.servers.iter().map(summary).collect(),
            frames: frames.unwrap_or_default(),
            unknown_fields: self.header.unknown_fields.iter().cloned().collect(),
            ..self.report
        }
    }
}
