//! Remembers the last events of a trace, and draws them as frames of the explorer.

use crate::event::{Event, Role};
use crate::header::{Header, place_of};
use crate::logs::{Entry, Log, Logs};
use crate::report::Finding;
use crate::server::{Server, Write};
use crate::source::Source;
use quorate_core::{Configuration, Index, ServerId, ServerSet};
use quorate_specification::{
    ConfigurationFrame, EntryFrame, ServerFrame, SnapshotFrame, WriteFrame,
};
use serde_json::{Value, json};
use std::collections::VecDeque;

/// The number of events, and of the entries and pending writes of a server, that are shown.
const EVENTS: usize = 200;
const ENTRIES: u64 = 24;
const WRITES: usize = 16;

/// The length of the part of a line that is shown, in bytes.
const LINE: usize = 400;

/// An event, and the state after it.
struct Moment {
    place: String,
    text: String,
    label: &'static str,
    server: Server,
    committed: Index,
}

/// The last events.
pub(crate) struct Recent {
    /// The servers and the committed index before them.
    before: (Vec<Server>, Index),
    moments: VecDeque<Moment>,
}

/// Returns the name of an event in the list of steps.
pub(crate) fn label(event: &Event) -> &'static str {
    match event {
        Event::State(state) => state.role.name(),
        Event::Restart(_) => "restart",
        Event::Sync(_) => "sync",
        Event::Apply(..) => "apply",
        Event::SendVote { .. } => "send vote",
        Event::SendAck { .. } => "send ack",
    }
}

impl Recent {
    pub(crate) fn new(servers: &[Server], committed: Index) -> Recent {
        Recent { before: (servers.to_vec(), committed), moments: VecDeque::new() }
    }

    /// Adds a server, which the earlier frames show too.
    pub(crate) fn join(&mut self, server: &Server) {
        self.before.0.push(server.clone());
    }

    /// Remembers the current line of a file.
    pub(crate) fn push(
        &mut self,
        source: &Source<'_>,
        label: &'static str,
        server: &Server,
        committed: Index,
    ) {
        if self.moments.len() == EVENTS
            && let Some(Moment { server, committed, .. }) = self.moments.pop_front()
        {
            let place = place_of(server.id);
            (self.before.0[place], self.before.1) = (server, committed);
        }
        let end = source.text.floor_char_boundary(LINE);
        let text =
            format!("{}{}", &source.text[..end], if end < source.text.len() { "..." } else { "" });
        let (place, server) = (source.place(), server.abridged(WRITES));
        self.moments.push_back(Moment { place, text, label, server, committed });
    }

    /// Returns the frames. The last event caused the violation, if there is one.
    pub(crate) fn frames(
        &self,
        header: &Header,
        logs: &Logs,
        found: Option<&Finding>,
    ) -> Vec<Value> {
        let (servers, committed) = &self.before;
        // The cluster has the configuration of its newest leader, or else of the longest log.
        let newest = |servers: &[&Server]| {
            let rank = |server: &&&Server| {
                (
                    (server.role == Role::Leader).then_some(server.memory.term),
                    logs.last_index(server.memory.log),
                )
            };
            configuration(
                header,
                servers.iter().max_by_key(rank).and_then(|server| server.configuration(logs)),
            )
        };
        let mut current: Vec<&Server> = servers.iter().collect();
        let servers: Vec<Value> =
            servers.iter().map(|server| frame(server, header, logs)).collect();
        let mut frames = vec![json!({
            "action": null, "did": [], "servers": servers, "configuration": newest(&current),
            "messages": [], "cuts": [], "can": [], "waiting": [], "violated": [], "reached": [],
            "committed": { "length": committed.0 },
        })];
        // A frame omits what did not change.
        for Moment { place, text, label, server, committed } in &self.moments {
            let mut servers = vec![Value::Null; header.names.len()];
            servers[place_of(server.id)] = frame(server, header, logs);
            current[place_of(server.id)] = server;
            let line = place.rsplit(':').next().unwrap_or_default();
            frames.push(json!({
                "action": format!("in {place}"), "did": [text], "servers": servers,
                "configuration": newest(&current),
                "change": {
                    "subject": header.name(server.id), "event": label, "detail": format!("line {line}"),
                },
                "committed": { "length": committed.0 },
            }));
        }
        if let (Some(found), Some(last)) = (found, frames.last_mut()) {
            last["violated"] = json!([[found.rule, found.why]]);
        }
        frames
    }
}

fn configuration(header: &Header, known: Option<Configuration>) -> ConfigurationFrame {
    let (voters, outgoing, learners) = known.map(Into::into).unwrap_or_default();
    let names = |set: ServerSet| set.iter().map(|id| header.name(id).to_owned()).collect();
    ConfigurationFrame {
        voters: names(voters),
        outgoing: names(outgoing),
        learners: names(learners),
    }
}

fn frame(server: &Server, header: &Header, logs: &Logs) -> Value {
    let Server { memory, disk, .. } = *server;
    let longest = logs.last_index(memory.log).max(logs.last_index(disk.log));
    let omitted = Index(longest.0.saturating_sub(ENTRIES));
    let name = |id: Option<ServerId>| id.map(|id| header.name(id).to_owned());
    let entries = |log: Log, after: Index| {
        let entries = logs.after(logs.prefix(log, longest), after).into_iter();
        let what = |entry: &Entry| match &entry.configuration {
            Some(next) => header.with_names(&format!("voters {next}")),
            None if entry.value.is_empty() => "noop".to_owned(),
            None => entry.value.to_string(),
        };
        entries.map(|entry| EntryFrame { term: entry.term.0, what: what(entry) }).collect()
    };
    let mut before = disk.log;
    let write = |Write { stored, .. }: &Write| {
        let keep = logs.common(std::mem::replace(&mut before, stored.log), stored.log).max(omitted);
        let (term, vote, does) = (stored.term.0, name(stored.vote), "not yet synced".to_owned());
        WriteFrame {
            keep: keep.0,
            snapshot: None,
            entries: entries(stored.log, keep),
            term,
            vote,
            does,
        }
    };
    let mut frame = json!(ServerFrame {
        id: header.name(server.id).to_owned(),
        role: server.role.name(),
        term: memory.term.0,
        vote: name(memory.vote),
        leader: None,
        votes: Vec::new(),
        pre_votes: Vec::new(),
        configuration: configuration(header, server.configuration(logs)),
        successor: None,
        snapshot: SnapshotFrame::default(),
        log: entries(memory.log, omitted),
        commit: server.commit.0,
        applied: server.applied.0,
        disk_snapshot: SnapshotFrame::default(),
        disk: entries(disk.log, omitted),
        disk_term: disk.term.0,
        disk_vote: name(disk.vote),
        writes: server.pending.iter().map(write).collect(),
        peers: Vec::new(),
        can: Vec::new(),
        line: format!("durable term {}, applied {}", disk.term, server.applied),
    });
    frame["omitted"] = omitted.0.into();
    frame
}
