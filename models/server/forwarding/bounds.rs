//! The clients and the faults of one model.

use std::ops::Range;

/// The greatest number of clients.
pub(crate) const MAX_CLIENTS: usize = 3;

/// The number of a request, among those of all clients.
pub(crate) type RequestNumber = u8;

/// A kind of fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// The leader steps down, and answers its pending requests with errors.
    LeaderStepsDown,
    /// The leader shuts down, and says so in its errors.
    LeaderStops,
    /// The leader falls silent.
    LeaderHangs,
    /// The clients' server forgets a leader that still works.
    FalseSuspicion,
    /// The leader refuses the end of a batch, because its queue is full.
    Busy,
    /// The leader refuses the end of a batch during a transfer that then fails.
    AbortedTransfer,
    /// The leader refuses a batch, because its log is full.
    FullLog,
    /// A reply outgrows its allowance.
    GrownReply,
    /// The connection to the leader breaks, and returns.
    Disconnect,
    /// A packet is lost.
    Loss,
    /// Results travel in two packets.
    Split,
    /// The buffer for the next packet to the leader is full.
    FullBuffer,
    /// Several batches leave in one flush, and the buffer has room for only some of them.
    PartialFlush,
    /// Time passes while other things could happen.
    Delay,
    /// The cluster evicts all sessions.
    EvictedSessions,
    /// The clients' server applies so many registrations that its session is due for renewal. If no
    /// request is pending, they also evict all sessions. That may only delay later writes, so a model
    /// must ask for this fault, and its clients must have no sessions of their own.
    ManyRegistrations,
    /// The cluster forgets all replies.
    ForgottenReplies,
    /// The leader takes the sessions of servers for idle, and appends a confirmation of the replies that
    /// they keep now. The model lets it do so at any time, as if the request timeouts differed.
    ConfirmedByLeader,
    /// The clients' server restarts.
    Restart,
    /// The clients' server begins to shut down.
    Stop,
    /// A batch that has paused gets no memory for its other replies.
    Abandon,
    /// A client leaves before it has its replies.
    Cancel,
    /// A packet arrives twice. Forwarding assumes that this never happens.
    Duplicate,
    /// The leader refuses the first request of a batch, and appends the others. Forwarding assumes
    /// that this never happens.
    Gap,
}

/// The faults that forwarding tolerates, and that need no special workload.
const TOLERATED: [Fault; 19] = [
    Fault::LeaderStepsDown,
    Fault::LeaderStops,
    Fault::LeaderHangs,
    Fault::FalseSuspicion,
    Fault::Busy,
    Fault::AbortedTransfer,
    Fault::FullLog,
    Fault::GrownReply,
    Fault::Disconnect,
    Fault::Loss,
    Fault::Split,
    Fault::FullBuffer,
    Fault::Delay,
    Fault::EvictedSessions,
    Fault::ForgottenReplies,
    Fault::Restart,
    Fault::Stop,
    Fault::Abandon,
    Fault::Cancel,
];

/// What a request does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Write,
    /// A write that the client has numbered in a session of its own, as with `ONCE`.
    WriteInSession,
    Read,
}

/// A request that a client will send.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Planned {
    pub(crate) kind: Kind,
    /// Whether its reply exceeds the first allowance of its batch.
    pub(crate) is_large: bool,
}

/// The bounds of a model.
#[derive(Clone, Debug)]
#[must_use]
pub struct Bounds {
    requests: Vec<Planned>,
    /// The batches of each client, which it sends one after the other.
    pub(crate) clients: Vec<Vec<Range<RequestNumber>>>,
    pub(crate) max_faults: u8,
    /// The possible faults. Each must strike a pending request in some run.
    pub(crate) faults: Vec<Fault>,
    pub(crate) has_memory_limit: bool,
    pub(crate) has_session: bool,
    pub(crate) starts_as_leader: bool,
}

impl Bounds {
    /// Creates bounds with at most `max_faults` faults in a run, of all tolerated kinds.
    ///
    /// In `workload`, a comma separates clients, and `+` the batches of one client. `w` is a write,
    /// `o` a write in the client's own session, and `r` a read. A capital letter has a large reply.
    /// As in a server, all requests of a batch must be of one kind.
    ///
    /// # Panics
    /// If the workload has another letter, or more than three clients.
    pub fn new(workload: &str, max_faults: u8) -> Bounds {
        let mut requests = Vec::new();
        let mut add_batch = |letters: &str| {
            let first = requests.len() as RequestNumber;
            requests.extend(letters.chars().map(Planned::of_letter));
            first..requests.len() as RequestNumber
        };
        let clients =
            workload.split(',').map(|client| client.split('+').map(&mut add_batch).collect());
        let clients: Vec<Vec<_>> = clients.collect();
        assert!(clients.len() <= MAX_CLIENTS, "{workload}: expected at most {MAX_CLIENTS} clients");

        let mut faults = Vec::from(TOLERATED);
        if clients.len() > 1 {
            faults.push(Fault::PartialFlush);
        }

        Bounds {
            requests,
            clients,
            max_faults,
            faults,
            has_memory_limit: false,
            has_session: false,
            starts_as_leader: false,
        }
    }

    /// Allows only these faults.
    pub fn only(self, faults: &[Fault]) -> Bounds {
        Bounds { faults: faults.into(), ..self }
    }

    /// Leaves out these faults.
    pub fn without(mut self, faults: &[Fault]) -> Bounds {
        self.faults.retain(|fault| !faults.contains(fault));
        self
    }

    /// Gives the servers a memory limit, so that batches of writes have an allowance too.
    pub fn with_memory_limit(self) -> Bounds {
        Bounds { has_memory_limit: true, ..self }
    }

    /// Begins after the router has registered its session.
    pub fn with_session(self) -> Bounds {
        Bounds { has_session: true, ..self }
    }

    /// Begins with the clients' server as the leader.
    pub fn at_the_leader(self) -> Bounds {
        Bounds { starts_as_leader: true, ..self }
    }

    pub(crate) fn request(&self, number: RequestNumber) -> Planned {
        self.requests[usize::from(number)]
    }

    /// Returns the greatest number of attempts in a run with this number of faults.
    pub(crate) fn max_attempts(&self, faults: u8) -> usize {
        // The router registers a session, and each request may be cut once.
        let without_faults = 1 + 2 * self.requests.len();
        // A fault may cost each client a refused attempt, a new session and a retry.
        without_faults + 3 * self.clients.len() * usize::from(faults)
    }
}

impl Planned {
    fn of_letter(letter: char) -> Planned {
        let kind = match letter.to_ascii_lowercase() {
            'w' => Kind::Write,
            'o' => Kind::WriteInSession,
            'r' => Kind::Read,
            _ => panic!("request: {letter:?}; expected w, o or r"),
        };
        Planned { kind, is_large: letter.is_ascii_uppercase() }
    }
}
