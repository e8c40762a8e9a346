//! Turns what a raft-rs server does into the lines of a trace.

use raft::prelude::{ConfState, Entry, Message, MessageType};
use raft::{Raft, StateRole, Storage};

/// The last line of a trace.
pub const END: &str = r#"{"event":"end"}"#;

/// Returns the first line of a trace, for initial voters with the ids from 1 to `servers`.
pub fn header(servers: u64) -> String {
    let voters: Vec<u64> = (1..=servers).collect();
    format!(r#"{{"format":"raft-trace","version":2,"changes":"apply","voters":{voters:?}}}"#)
}

/// Writes the events of one server.
pub struct Tracer {
    id: u64,
    /// The number of the next `Ready`, which will store the states since the last one.
    seq: u64,
    /// The fields of the last state.
    last: String,
    /// The lines that have not been taken yet.
    pub lines: Vec<String>,
}

impl Tracer {
    /// Begins with a server that has just started, and reports what it has read from its disk.
    pub fn start<S: Storage>(raft: &Raft<S>) -> Tracer {
        let mut tracer = Tracer { id: raft.id, seq: 1, last: String::new(), lines: Vec::new() };
        let log = &raft.raft_log;
        let index = log.first_index() - 1;
        let base = snapshot(index, log.term(index).expect("the term of the snapshot"));
        tracer.emit("restart", &state(raft, &base, &log.all_entries()));
        tracer
    }

    /// Reports the memory. Call it after each input, such as `step`, `tick` or `apply_conf_change`.
    pub fn state<S: Storage>(&mut self, raft: &Raft<S>) {
        let unstable = &raft.raft_log.unstable;
        let base = match unstable.snapshot.as_ref().map(|installed| installed.get_metadata()) {
            Some(last) => snapshot(last.index, last.term),
            None => format!(r#""keep":{}"#, unstable.offset - 1),
        };
        let fields = state(raft, &base, &unstable.entries);
        if fields != self.last {
            self.emit("state", &format!(r#""seq":{},{fields}"#, self.seq));
            self.last = fields;
        }
    }

    /// Notes that the `Ready` with this number has taken all states so far.
    pub fn ready(&mut self, number: u64) {
        self.seq = number + 1;
    }

    /// Reports that the `Ready` with this number and all earlier ones are durable.
    pub fn sync(&mut self, number: u64) {
        self.emit("sync", &format!(r#""seq":{number}"#));
    }

    /// Reports a message, if it is a promise.
    pub fn send(&mut self, message: &Message) {
        let fields = match message.get_msg_type() {
            _ if message.reject => return,
            MessageType::MsgRequestVoteResponse => format!(r#""type":"vote","to":{}"#, message.to),
            MessageType::MsgAppendResponse => format!(r#""type":"ack","index":{}"#, message.index),
            _ => return,
        };
        self.emit("send", &format!(r#"{fields},"term":{}"#, message.term));
    }

    /// Reports an entry that the state machine receives.
    pub fn apply(&mut self, applied: &Entry) {
        self.emit("apply", &format!(r#""index":{},"entry":{}"#, applied.index, entry(applied)));
    }

    fn emit(&mut self, event: &str, fields: &str) {
        self.lines.push(format!(r#"{{"server":{},"event":"{event}",{fields}}}"#, self.id));
    }
}

fn state<S: Storage>(raft: &Raft<S>, base: &str, entries: &[Entry]) -> String {
    let role = match raft.state {
        StateRole::Leader => "leader",
        StateRole::Candidate => "candidate",
        StateRole::Follower | StateRole::PreCandidate => "follower",
    };
    let vote = if raft.vote == raft::INVALID_ID { "null".into() } else { raft.vote.to_string() };
    let (term, commit) = (raft.term, raft.raft_log.committed);
    let entries = entries.iter().map(entry).collect::<Vec<String>>().join(",");
    let members = configuration(raft.prs().conf().to_conf_state());
    format!(
        r#""term":{term},"vote":{vote},"role":"{role}","commit":{commit},{members},{base},"entries":[{entries}]"#
    )
}

fn configuration(ConfState { voters, voters_outgoing, learners, .. }: ConfState) -> String {
    format!(
        r#""configuration":{{"voters":{voters:?},"outgoing":{voters_outgoing:?},"learners":{learners:?}}}"#
    )
}

fn snapshot(index: u64, term: u64) -> String {
    format!(r#""snapshot":{{"index":{index},"term":{term}}}"#)
}

fn entry(entry: &Entry) -> String {
    let escaped = |byte: &u8| match byte.is_ascii_alphanumeric() {
        true => char::from(*byte).to_string(),
        false => format!("%{byte:02x}"),
    };
    let value: String = entry.data.iter().map(escaped).collect();
    format!(r#"{{"term":{},"value":"{value}"}}"#, entry.term)
}
