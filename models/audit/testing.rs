//! An in-memory test cluster that passes its servers' inputs to recorders.

use quorate_cluster::{Action, Changes, Cluster, Command, Envelope, Setup};
use quorate_core::{
    Input, LogPosition, Message, Parameters, Proposal, RequestId, ServerId, Successor,
};
use quorate_runtime::Recorder;
use std::path::PathBuf;
use std::{fmt, fs};

/// Returns the recorder for one incarnation of a server.
type NewRecorder = Box<dyn Fn() -> Box<dyn Recorder<Command>>>;

/// A cluster with recorders.
pub(crate) struct RecordedCluster {
    pub(crate) cluster: Cluster,
    pub(crate) recorders: Vec<Box<dyn Recorder<Command>>>,
    parameters: Parameters,
    new_recorder: NewRecorder,
}

impl fmt::Debug for RecordedCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cluster.fmt(f)
    }
}

pub(crate) fn n(number: u32) -> ServerId {
    ServerId::new(number).expect("servers are numbered from 1")
}

impl RecordedCluster {
    pub(crate) fn new(setup: Setup, new_recorder: NewRecorder) -> RecordedCluster {
        let Setup { servers, parameters, .. } = setup;
        let cluster = Cluster::new(&setup);
        let recorders = cluster.servers.iter().map(|_| new_recorder()).collect();
        let mut recorded = RecordedCluster { cluster, recorders, parameters, new_recorder };
        (1..=servers.into()).for_each(|number| recorded.begin(n(number)));
        recorded
    }

    /// Begins the recording of a server that has started.
    pub(crate) fn begin(&mut self, id: ServerId) {
        let place = id.get() as usize - 1;
        self.recorders[place] = (self.new_recorder)();
        self.recorders[place].begin(&self.parameters, &self.cluster.servers[place].state);
    }

    /// Passes an input to the recorder of a server.
    pub(crate) fn record(&mut self, id: ServerId, input: &Input<Command>) {
        let place = id.get() as usize - 1;
        self.recorders[place].record(&self.cluster.servers[place].state, input);
        self.recorders[place].end_batch();
    }

    /// Performs an action without recording it.
    pub(crate) fn perform_secretly(&mut self, action: &Action) {
        self.cluster.perform(&self.parameters, action).expect("the action is possible");
    }

    /// Performs an action, and passes the input to the recorder of the server.
    pub(crate) fn perform(&mut self, action: &Action) {
        let input = match action {
            Action::ElectionTimeout(id) => Some((*id, Input::ElectionTimeout)),
            Action::HeartbeatTimeout(id) => Some((*id, Input::HeartbeatTimeout)),
            Action::Deliver(envelope) => Some((envelope.to, Input::Receive(envelope.clone()))),
            Action::Sync { server, count } => Some((*server, Input::Persisted(*count))),
            Action::Read { server, request } => Some((*server, Input::Read(*request))),
            Action::Propose { server, requests } => {
                let proposal =
                    |request: &RequestId| Proposal { request: *request, command: Command(0) };
                Some((*server, Input::Propose(requests.iter().map(proposal).collect())))
            }
            Action::Change { server, next } => Some((*server, Input::Change((*next).into()))),
            Action::Transfer { server, successor } => Some((*server, Input::Transfer(*successor))),
            Action::Compact { server, index } => Some((*server, Input::Compact(*index))),
            _ => None,
        };
        if let Some((id, input)) = &input {
            self.record(*id, input);
        }
        self.perform_secretly(action);
        if let Action::Crash { server, .. } = action {
            self.begin(*server);
        }
    }

    /// Finishes all writes, and delivers all messages.
    pub(crate) fn settle(&mut self) {
        self.settle_with(|_| true);
    }

    /// Finishes all writes, and delivers the messages for some servers. The others are lost.
    pub(crate) fn settle_with(&mut self, receives: impl Fn(ServerId) -> bool) {
        let handle = |sent: Envelope| match receives(sent.to) {
            true => Action::Deliver(sent),
            false => Action::Drop(sent),
        };
        loop {
            let busy =
                self.cluster.servers.iter().find(|server| !server.disk.pending_writes.is_empty());
            let sync = busy.map(|server| Action::Sync {
                server: server.state.id,
                count: server.disk.pending_writes.len(),
            });
            let message = || self.cluster.network.in_flight.keys().next().cloned();
            let Some(action) = sync.or_else(|| message().map(handle)) else { return };
            self.perform(&action);
        }
    }

    /// Elects n1, and writes some entries.
    pub(crate) fn elect_first(&mut self) {
        self.perform(&Action::ElectionTimeout(n(1)));
        self.settle();
        self.write(5);
    }

    /// Writes some entries with the leader n1.
    pub(crate) fn write(&mut self, count: u64) {
        let first = self.cluster.next_request().0;
        let requests = (first..first + count).map(RequestId).collect();
        self.perform(&Action::Propose { server: n(1), requests });
        self.settle();
    }

    /// Writes three entries with the leader n1. n2 receives them in two messages, after `change`
    /// has edited the second one.
    pub(crate) fn write_in_parts(&mut self, change: fn(&mut Message<Command>)) {
        let first = self.cluster.next_request().0;
        let requests = (first..first + 3).map(RequestId).collect();
        self.perform(&Action::Propose { server: n(1), requests });
        let whole = self.cluster.network.in_flight.keys().find(|sent| sent.to == n(2)).cloned();
        let whole = whole.expect("n1 sends the entries");
        self.perform(&Action::Drop(whole.clone()));
        let Message::AppendEntries { previous, entries, commit_index, round } = whole.message
        else {
            panic!("a leader sends entries");
        };
        let part = |previous, entries: &[_]| Message::AppendEntries {
            previous,
            entries: entries.to_vec(),
            commit_index,
            round,
        };
        let middle = LogPosition { term: entries[0].term, index: previous.index.next() };
        let mut parts = [part(previous, &entries[..1]), part(middle, &entries[1..])];
        change(&mut parts[1]);
        for message in parts {
            let part = Envelope { from: whole.from, to: whole.to, term: whole.term, message };
            self.cluster.network.send(part.clone());
            self.perform(&Action::Deliver(part));
        }
        self.settle();
    }

    /// Performs a possible action. Progress is more likely than faults. The server `isolated`
    /// receives nothing.
    pub(crate) fn perform_any(&mut self, random: &mut fastrand::Rng, isolated: ServerId) {
        match random_action(random, &self.cluster) {
            Some(Action::Deliver(envelope)) if envelope.to == isolated => {}
            Some(action) => self.perform(&action),
            None => {}
        }
    }
}

/// Returns a possible action.
fn random_action(random: &mut fastrand::Rng, cluster: &Cluster) -> Option<Action> {
    let server = n(random.u32(1..=cluster.servers.len() as u32));
    let pending = cluster.server(server).map_or(0, |server| server.disk.pending_writes.len());
    let in_flight = &cluster.network.in_flight;
    let request = cluster.next_request();
    let envelope = |random: &mut fastrand::Rng| -> Option<Envelope> {
        let place = (!in_flight.is_empty()).then(|| random.usize(..in_flight.len()))?;
        in_flight.keys().nth(place).cloned()
    };
    match random.u32(..1000) {
        0..500 => envelope(random).map(Action::Deliver),
        500..550 => envelope(random).map(Action::Drop),
        550..553 => Some(Action::ElectionTimeout(server)),
        553..600 => Some(Action::HeartbeatTimeout(server)),
        600..850 if pending > 0 => Some(Action::Sync { server, count: random.usize(1..=pending) }),
        850..853 => Some(Action::Crash { server, keep: random.usize(0..=pending) }),
        853..950 => {
            let requests = (0..random.u64(1..4)).map(|more| RequestId(request.0 + more));
            Some(Action::Propose { server, requests: requests.collect() })
        }
        950..990 => Some(Action::Read { server, request }),
        990..993 => {
            let index = cluster.server(server)?.next_snapshot()?;
            Some(Action::Compact { server, index })
        }
        993..998 => {
            let ids: Vec<ServerId> = cluster.servers.iter().map(|server| server.state.id).collect();
            let current = cluster.server(server)?.state.configuration();
            let next = Changes::Operators.after(current, &ids);
            (!next.is_empty())
                .then(|| Action::Change { server, next: next[random.usize(..next.len())] })
        }
        998..1000 => Some(Action::Transfer { server, successor: Successor::Any }),
        _ => None,
    }
}

/// A directory that is removed when dropped, even after a failure.
#[derive(Debug)]
pub(crate) struct Directory(pub(crate) PathBuf);

impl Directory {
    pub(crate) fn new(name: &str) -> Directory {
        let name = format!("quorate audit-{}-{name}", std::process::id());
        let directory = Directory(std::env::temp_dir().join(name));
        let _ = fs::remove_dir_all(&directory.0);
        fs::create_dir_all(&directory.0).expect("created");
        directory
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
